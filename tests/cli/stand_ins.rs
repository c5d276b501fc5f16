//! Commands that start `kubectl` or `ssh`. Shell scripts stand in for both, and reach no other host.

use crate::support::{Run, command, copy_executable, empty_folder, run, scratch, suki_opt, utf8};
use harness::{Child, Process, Signal, wait_until};
use serde_json::json;
use std::path::{Path, PathBuf};
use std::process::Command;

/// A directory with a stand-in, which comes first in the path of commands.
struct Bin(PathBuf);

impl Bin {
    fn new(test: &str, program: &str, script: &str) -> Bin {
        let folder = empty_folder(&format!("stand-in-{test}"));
        let text = format!("#!/bin/sh\necho \"$*\" >> \"${{0%/*}}/calls\"\n{script}\n");
        copy_executable(&scratch(&format!("stand-in-{test}.sh"), text), &folder.join(program));
        std::os::unix::fs::symlink(env!("CARGO_BIN_EXE_suki-opt"), folder.join("suki-opt")).expect("it is new");
        Bin(folder)
    }

    /// Returns a kubectl with the contexts `production` and `my test`. In both, `kvs` has been undeployed, and has kept its data.
    fn kubectl(test: &str) -> Bin {
        let objects = suki_opt(&["deploy", "examples/kvs.ir", "--plan", "source", "--dry-run"]).json();
        let record = json!({ "data": { "manifest.json": objects["items"][0]["data"]["manifest.json"] } });
        let script = format!(
            r#"case "$*" in
            *current-context*) echo production;;
            *get-contexts*) printf 'production\nmy test\n';;
            *'config view'*) echo live;;
            *'get configmap kvs '*) printf %s '{record}';;
            esac"#
        );
        Bin::new(test, "kubectl", &script)
    }

    fn with_path(&self, mut command: Command) -> Command {
        command.env("PATH", format!("{}:/usr/bin:/bin", self.0.display()));
        command
    }

    fn run(&self, args: &[&str]) -> Run {
        run(&mut self.with_path(command(args)))
    }

    /// Runs a command `line` as a user would paste it, but without a terminal.
    fn paste(&self, line: &str) -> Run {
        run(self.with_path(Command::new("sh")).args(["-c", line]).stdin(std::process::Stdio::null()))
    }

    fn calls(&self) -> Vec<String> {
        std::fs::read_to_string(self.0.join("calls")).unwrap_or_default().lines().map(Into::into).collect()
    }

    /// Returns the calls of kubectl that may change the cluster.
    fn changes(&self) -> Vec<String> {
        let is_query = |call: &String| ["config ", " get ", " can-i "].iter().any(|query| call.contains(query));
        self.calls().into_iter().filter(|call| !is_query(call)).collect()
    }
}

/// Returns the command in a message that begins with `start`.
#[track_caller]
fn advised<'a>(message: &'a str, start: &str) -> &'a str {
    message.split('`').find(|piece| piece.starts_with(start)).unwrap_or_else(|| panic!("no `{start}` in {message}"))
}

#[test]
fn pasted_advice_deletes_only_the_deployment_that_it_was_given_for() {
    let bin = Bin::kubectl("advice");
    let status = bin.run(&["status", "kvs", "--context", "my test", "-n", "staging"]);
    let advice = advised(&status.stderr, "suki-opt undeploy");
    assert_eq!(advice, "suki-opt undeploy kvs --delete-data --context 'my test' --namespace staging");

    bin.paste(&format!("{advice} --yes")).succeeds();
    let changes = bin.changes();
    assert!(changes.iter().any(|call| call.contains(" delete persistentvolumeclaims")), "{changes:#?}");
    assert!(changes.iter().all(|call| call.starts_with("--context my test --namespace staging ")), "{changes:#?}");
}

#[test]
fn advice_names_the_context_that_was_current() {
    let status = Bin::kubectl("current").run(&["status", "kvs"]);
    let advice = advised(&status.stderr, "suki-opt undeploy");
    assert!(advice.ends_with(" --context production --namespace live"), "{advice}");
}

#[test]
fn without_a_terminal_data_is_deleted_only_with_yes() {
    let bin = Bin::kubectl("no-terminal");
    let refused = bin.run(&["undeploy", "kvs", "--delete-data"]);
    refused.refuses(2, &["all data of kvs in the namespace `live` of the context `production`", "--yes"]);
    bin.paste("echo y | suki-opt undeploy kvs --delete-data").exits(2, "without a confirmation");
    assert_eq!(bin.changes(), [""; 0]);
}

/// `script` of util-linux provides the terminal.
#[test]
fn on_a_terminal_data_is_deleted_only_after_the_answer_yes() {
    let bin = Bin::kubectl("terminal");
    let question = "Delete all data of kvs in the namespace `live` of the context `production`?";
    let answer =
        |text| bin.paste(&format!("echo {text} | script -qec 'suki-opt undeploy kvs --delete-data' /dev/null"));
    for text in ["", "n"] {
        answer(text).prints(2, &[question, "nothing has changed"]);
        assert_eq!(bin.changes(), [""; 0]);
    }
    answer("y").prints(0, &[question, "deleted its data"]);
}

#[test]
fn advised_paths_are_quoted() {
    let missing = suki_opt(&["plan", "examples/echo.ir", "--target", "my $target.toml"]);
    assert_eq!(advised(&missing.stderr, "suki-opt calibrate"), "suki-opt calibrate --out 'my $target.toml'");
}

/// The greeting has no final line break. The remote `suki-opt` is a script that begins the dialogue of a backup, and then fails.
#[test]
fn a_backup_skips_the_greeting_of_a_login_shell() {
    let ssh = r#"printf 'Welcome\nto a'; for line; do :; done; PATH="${0%/*}/remote" exec /bin/sh -c "$line""#;
    let bin = Bin::new("greeting", "ssh", ssh);
    let remote = "#!/bin/sh\necho suki-cut-1; read -r request; echo \"$3 got $request\" >&2; exit 1\n";
    std::fs::create_dir(bin.0.join("remote")).expect("it is new");
    copy_executable(&scratch("stand-in-remote.sh", remote), &bin.0.join("remote/suki-opt"));
    let mut backup = bin.with_path(command(&["backup", "it's data", utf8(&bin.0.join("out")), "--host", "a"]));
    run(backup.env("SUKI_CACHE", bin.0.join("cache"))).exits(2, "it's data got pause");
}

/// Both hosts have one address, so the command ends after it has probed them.
#[test]
fn bench_checks_a_host_and_copies_to_it_with_one_login() {
    let ssh = r#"printf welcome; for line; do :; done; HOME="${0%/*}" exec sh -c "$line""#;
    let bin = Bin::new("logins", "ssh", ssh);
    let host = |name: &str| format!("{{ ssh = '{name}', address = '127.0.0.1' }}");
    let hosts = scratch("stand-in-hosts.toml", format!("servers = [{}]\nclients = [{}]", host("a"), host("b")));
    bin.run(&["bench", "examples/echo.ir", "--hosts", utf8(&hosts)]).exits(2, "a and b have the same address");
    let logins = bin.calls().iter().filter(|call| call.contains(" -- a ")).count();
    assert_eq!(logins, 2, "one login copies the agent, and one starts it");
    let store = bin.0.join(".cache/suki-bench");
    let size = |path: &Path| path.metadata().expect("it exists").len();
    let stored = Vec::from_iter(store.read_dir().expect("it exists").flatten().map(|file| size(&file.path())));
    assert_eq!(stored, [size(env!("CARGO_BIN_EXE_suki-opt").as_ref())]);
    std::fs::remove_dir_all(store).expect("it is ours");
}

/// Sends a `signal` to a command whose `program` hangs, and checks that this child ends too.
#[track_caller]
fn check_child_ends(program: &str, args: &[&str], signal: Signal) {
    let bin = Bin::new(&format!("{program}-{}", signal.as_raw()), program, "for _ in $(seq 600); do sleep 1; done");
    let mut command = Child::start(&mut bin.with_path(command(args)));
    wait_until("the start of the child", || !bin.calls().is_empty());
    assert!(!Process::mentioning(&bin.0).is_empty());
    command.stop(signal);
    wait_until("the end of the child", || Process::mentioning(&bin.0).is_empty());
}

#[test]
fn kubectl_ends_with_a_killed_command() {
    check_child_ends("kubectl", &["status", "kvs"], Signal::KILL);
}

#[test]
fn ssh_ends_with_a_terminated_command() {
    check_child_ends("ssh", &["member", "list", "data", "--host", "a"], Signal::TERM);
}
