//! Finite programs as Kubernetes Jobs, and the vote with which their pods end.

use super::{Cluster, assert_fails};
use crate::epochs::jobs::{PROGRAM, table};
use crate::program::Compiled;
use crate::support::runs::wait_until;
use crate::support::{empty_folder, fresh, in_rust, root, run, suki_opt, utf8};
use serde_json::{Value, json};
use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;
use suki_supervisor::{JobProcess, StopSignal};

/// Supervises a shell script as one of the processes `a` and `b`. It has finished once the file `NAME/done` exists.
fn supervise(dir: &Path, name: &str, script: &str) -> Result<String, String> {
    let data = &dir.join(name);
    fs::create_dir_all(data).expect("a folder");
    let get = |_: &str| {
        let progress =
            json!({ "is_finished": data.join("done").exists(), "rows": 2, "epochs": 1, "rounds": 0, "late": 0 });
        Ok(json!({ "progress": progress }).to_string())
    };
    let process = JobProcess {
        name,
        processes: &["a".into(), "b".into()],
        command: &["sh", "-c", &format!("cd \"$0\"; {script}; exec sleep 60"), utf8(data)].map(String::from),
        data,
        shared: &dir.join("shared"),
        get: &get,
        on_log: &|_| {},
        stop: &StopSignal::default(),
    };
    process.run().map_err(|error| format!("{error}: {}", error.details().concat()))
}

/// Lets `a` finish, checks that it waits, and then runs `b`. Returns their common result, which a restarted process also gets.
fn common_result(test: &str, script: &str) -> Result<String, String> {
    let dir = &fresh(test);
    std::thread::scope(|threads| {
        let first = threads.spawn(|| supervise(dir, "a", "touch done"));
        wait_until("the first vote", || dir.join("shared/a.finished").exists());
        std::thread::sleep(Duration::from_millis(500));
        assert!(!first.is_finished());
        let result = supervise(dir, "b", script);
        assert_eq!(first.join().expect("no panic"), result);
        assert_eq!(supervise(dir, "b", "exit 9"), result);
        result
    })
}

#[test]
fn a_job_ends_when_all_of_its_processes_have_finished() {
    let killed_once = "[ -e once ] || { touch once; kill -9 $$; }; touch done";
    assert_eq!(common_result("job-votes", killed_once), Ok("4 rows read, 1 epoch".into()));
}

#[test]
fn the_summary_of_a_job_has_the_warnings_from_before_and_after_a_restart() {
    let [stale, jump, routine, slow] = ["stale_files", "time_jump", "no_hello", "slow_table"]
        .map(|event| format!("echo '{}' >&2", json!({ "level": "warn", "process": "b", "event": event })));
    let script = format!("[ -e once ] || {{ touch once; {jump}; kill -9 $$; }}; {routine}; {slow}; touch done");
    let expected = "4 rows read, 1 epoch\nwarning: b slow table\nwarning: b may have incomplete results";
    assert_eq!(common_result("job-warnings", &script), Ok(expected.into()));
    let expected = "the results of the job are incomplete or wrong: warning: b stale files";
    assert_eq!(common_result("job-stale", &script.replace(&jump, &stale)), Err(expected.into()));
    for (first, may_repeat) in [("echo row", true), ("true", false)] {
        let script = format!("[ -e once ] || {{ touch once; {first}; kill -9 $$; }}; echo row; touch done");
        assert_eq!(common_result("job-repeats", &script).map(|it| it.contains("may repeat rows")), Ok(may_repeat));
    }
}

#[test]
fn all_processes_of_a_job_report_the_failure_of_one() {
    assert_eq!(common_result("job-failure", "echo bad row >&2; exit 1"), Err("b exited with code 1: bad row".into()));
    let killed = common_result("job-kills", "kill -9 $$").expect_err("it never finishes");
    assert!(killed.starts_with("b was killed 9 times"), "{killed}");
}

#[test]
fn a_job_whose_results_would_be_lost_is_refused() {
    let deploy = |file: &Path, flags: &[&str]| suki_opt(&[&["deploy", utf8(file), "--dry-run"], flags].concat());
    let bfs = root().join("examples/epochs/bfs.ir");
    assert_fails(&deploy(&bfs, &[]), 1, &["edges.csv", "--volume"]);
    assert_fails(&deploy(&bfs, &["--volume", "files", "--http"]), 1, &["no clients"]);
    for path in ["/tmp/distances.csv", "../data/distances.csv"] {
        let outside = super::changed_file(&bfs, "job-outside", &[("distances.csv", path)]);
        assert_fails(&deploy(&outside, &["--volume", "files"]), 1, &[path, "outside the shared volume"]);
    }
}

#[test]
fn a_workspace_has_only_the_deployment_files_that_work() {
    for (example, expected) in
        [("epochs/bfs", [false, false, false]), ("ask/cart", [false, false, true]), ("epochs/cart", [true; 3])]
    {
        let (file, out) = (format!("examples/{example}.ir"), fresh("job-workspace"));
        suki_opt(&[&file, "--max-machines", "4", "--emit", &format!("rust={}", out.display())]).succeeds();
        let found =
            ["kubernetes.json", "compose.json", "instance@.service"].map(|it| out.join("deploy").join(it).exists());
        assert_eq!(found, expected, "{example}");
    }
}

impl Cluster {
    /// Creates the volume claim `files`, and returns its directory on this host.
    fn shared_volume(&self) -> PathBuf {
        use std::os::unix::fs::PermissionsExt;
        let (dir, name) =
            (empty_folder(&format!("{}-files", self.name)), format!("{}-{}", self.name, std::process::id()));
        fs::set_permissions(&dir, PermissionsExt::from_mode(0o777)).expect("it exists");
        let (modes, size) = (["ReadWriteMany"], json!({ "storage": "1Gi" }));
        let volume = json!({ "accessModes": modes, "capacity": size, "hostPath": { "path": dir } });
        let claim = json!({ "accessModes": modes, "resources": { "requests": size }, "storageClassName": "", "volumeName": name });
        let objects = json!([
            { "apiVersion": "v1", "kind": "PersistentVolume", "metadata": { "name": name }, "spec": volume },
            { "apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": { "name": "files" }, "spec": claim },
        ]);
        self.create("files", &objects);
        dir
    }

    fn job_state(&self) -> Value {
        self.suki_opt(&["status", self.name, "--message-format", "json"]).json()["job"]["state"].take()
    }
}

#[test]
#[ignore = "slow: needs a Kubernetes cluster"]
fn a_partitioned_job_writes_each_row_once_although_pods_are_deleted_on_kubernetes() {
    const END: u64 = 400_000;
    let (cluster, flags) = (Cluster::new("notes"), ["--volume", "files", "--plan", "source"]);
    let files = cluster.shared_volume();
    let write = |name: &str, text: &str| fs::write(files.join(name), text).expect("a file");
    let (program, window) = (files.join("job.ir"), |start: u64| files.join(format!("sorted/{start}.csv")));
    write("job.ir", PROGRAM);
    write("notes.csv", "time,text\n1,a\nnoon,b\n");
    assert_fails(&cluster.try_deploy(&program, &flags), 1, &["notes has failed", "notes.csv", "noon"]);
    cluster.kubectl(&["wait", "jobs", "--all", "--for=condition=Failed", "--timeout=2m"]);
    assert_fails(&cluster.suki_opt(&["status", "notes"]), 1, &["noon"]);
    assert_fails(&cluster.try_deploy(&program, &flags), 2, &["append its rows to `late.csv` a second time"]);
    if files.join("late.csv").exists() {
        fs::rename(files.join("late.csv"), files.join("late.old")).expect("it is ours");
    }
    assert_eq!(cluster.suki_opt(&["undeploy", "notes"]).code, 0);

    let starts = || (0..END).step_by(1_000);
    write("notes.csv", &table(&mut starts().flat_map(|start| (start..start + 1_000).rev())));
    let finished = std::thread::scope(|threads| {
        let deploy = threads.spawn(|| cluster.deploy(&program, &flags));
        for (job, how) in [("notes-h-0-1", "--wait"), ("notes-p-0-0", "--force")] {
            let next = starts().find(|start| !window(*start).exists()).expect("the job has not finished");
            wait_until("more windows", || window(next + 5_000).exists() || deploy.is_finished());
            assert!(cluster.kubectl(&["delete", "pod", "-l", &format!("job-name={job}"), how]).contains("deleted"));
            assert_eq!(cluster.job_state(), "running");
            assert!(!window(END - 1_000).exists());
        }
        deploy.join().expect("the job succeeds")
    });
    assert_eq!((&finished["processes"], &finished["summary"][0]), (&json!(4), &json!("400000 rows read, 400 epochs")));

    // A pod that starts after all others have ended needs none of them.
    cluster.kubectl(&["wait", "jobs", "--all", "--for=condition=Complete", "--timeout=2m"]);
    let job = cluster.kubectl(&["apply", "view-last-applied", "job/notes-p-0-0", "-o", "json"]);
    cluster.kubectl(&["delete", "job/notes-p-0-0"]);
    cluster.create("again", &json!([serde_json::from_str::<Value>(&job).expect("it is JSON")]));
    cluster.kubectl(&["wait", "job/notes-p-0-0", "--for=condition=Complete", "--timeout=2m"]);
    assert_eq!(cluster.job_state(), "finished");

    assert_eq!(cluster.suki_opt(&["undeploy", "notes"]).code, 0);
    assert_eq!(cluster.kubectl(&["get", "jobs,pods,pvc,secrets", "-o", "name"]), "persistentvolumeclaim/files\n");
    let sorted = fs::read_dir(files.join("sorted")).expect("it exists").flatten();
    assert_eq!(sorted.filter(|file| file.file_name() != ".writer.lock").count(), starts().count());
    for start in starts() {
        assert!(fs::read_to_string(window(start)).ok() == Some(table(&mut (start..start + 1_000))), "{start}");
    }
}

#[test]
#[ignore = "slow: needs a Kubernetes cluster"]
fn a_planned_job_in_rust_runs_again_with_new_input_on_kubernetes() {
    let (cluster, program) = (Cluster::new("words"), in_rust("suki-epochs"));
    let files = cluster.shared_volume();
    let plan = files.join("words.plan");
    Compiled::example("suki-epochs", &plan).plan("4");
    let deploy = |claim| run(cluster.command(&program, &["--without-tls", "--volume", claim]).env("SUKI_PLAN", &plan));
    assert_fails(&deploy("other"), 2, &["`other`: it does not exist"]);
    assert_fails(&deploy("files"), 1, &["words has failed", "book.txt"]);
    for (text, expected) in [("to be or\nnot to be\n", "be\t2\nnot\t1\nor\t1\nto\t2\n"), ("be\n", "be\t1\n")] {
        fs::write(files.join("book.txt"), text).expect("a file");
        let finished = deploy("files").succeeds().json();
        assert!(finished["processes"].as_u64() > Some(2), "{finished}");
        let printed = finished["summary"][1].as_str().and_then(|line| line.strip_prefix("standard output is in "));
        assert_eq!(fs::read_to_string(files.join(printed.expect("it is named"))).expect("it exists"), expected);
    }
}
