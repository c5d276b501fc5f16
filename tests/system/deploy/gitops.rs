//! Services on the real cluster that `kubectl apply -k` installs and upgrades, and the commands that reach into their pods.

use super::history::{counter_in_store, linearizable_during};
use super::placement::evict;
use super::replacement::{plan_with_helpers, until_answered};
use super::{Cluster, POLL_INTERVAL, changed_file, post, post_to, post_with};
use crate::support::runs::wait_until;
use crate::support::{fresh, in_rust, numbered, root, run, scratch, utf8};
use crate::upgrade::poison::SUMS;
use harness::write;
use serde_json::{Value, json};
use std::path::{Path, PathBuf};
use std::time::Duration;

const COMPONENT: &str = "
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
- target: { kind: StatefulSet|Deployment }
  patch: |
    apiVersion: apps/v1
    kind: StatefulSet
    metadata: { name: any }
    spec:
      template:
        spec:
          serviceAccountName: ours
          tolerations: [{ key: dedicated, operator: Exists }]
          containers: [{ name: main, resources: { limits: { memory: 1Gi } } }]
- target: { kind: Job, labelSelector: app.kubernetes.io/component=rollout }
  patch: |
    apiVersion: batch/v1
    kind: Job
    metadata: { name: any }
    spec:
      template:
        spec:
          containers: [{ name: main, resources: { limits: { memory: 1Gi } } }]
- target: { kind: PodDisruptionBudget, name: .*-members }
  patch: |
    - { op: add, path: /metadata/labels/team, value: ours }
";
/// The files of a base that depend on its version.
const FILES: [&str; 2] = ["base/objects.json", "base/drafts/objects.json"];
/// The flags with which kubectl applies objects as Flux does.
const LIKE_FLUX: [&str; 3] = ["--server-side", "--force-conflicts", "--field-manager=kustomize-controller"];

/// A directory with a base, a component, and an overlay of both, and the flags with which that is applied.
struct Repository<'a>(&'a Cluster, PathBuf, &'a [&'a str]);

impl<'a> Repository<'a> {
    fn new(cluster: &'a Cluster) -> Self {
        let dir = fresh(&format!("{}-repository", cluster.name));
        for (name, text) in [("patches", COMPONENT), ("overlay", "resources: [../base]\ncomponents: [../patches]\n")] {
            write(dir.join(name).join("kustomization.yaml"), text);
        }
        cluster.kubectl(&["create", "serviceaccount", "ours"]);
        Repository(cluster, dir, &[])
    }

    /// Writes the base, and returns its [`FILES`].
    #[track_caller]
    fn write(&self, file: &Path, flags: &[&str]) -> [String; 2] {
        self.0.try_deploy(file, &[&["--kustomize", utf8(&self.1.join("base"))], flags].concat()).succeeds();
        self.read()
    }

    fn read(&self) -> [String; 2] {
        FILES.map(|file| std::fs::read_to_string(self.1.join(file)).expect("it is written"))
    }

    /// Restores the files of an `earlier` base.
    fn revert(&self, earlier: &[String; 2]) {
        FILES.iter().zip(earlier).for_each(|(file, text)| std::fs::write(self.1.join(file), text).expect("a file"));
    }

    /// Applies the overlay, and returns the name of its Job.
    fn apply(&self) -> String {
        let applied = self.0.kubectl(&[&["apply", "-k", utf8(&self.1.join("overlay")), "-o", "name"], self.2].concat());
        applied.lines().find(|name| name.starts_with("job")).expect("it has a Job").into()
    }

    /// Applies the overlay, and waits until its Job has refused to stop the service for this `reason`.
    fn assert_refused(&self, reason: &str) {
        let (ending, outcome) = self.run_job();
        assert!(outcome.contains(&format!("without stopping it, because {reason}")), "{outcome}");
        assert_eq!(ending, "PodFailurePolicy");
    }

    /// Applies the overlay, and waits until its Job has ended. Deletes it, and returns the reason for its end and the recorded outcome.
    fn run_job(&self) -> (String, String) {
        let job = self.apply();
        self.0.kubectl(&["wait", &job, "--for=jsonpath={.status.conditions[0].status}=True", "--timeout=10m"]);
        let ending = self.0.kubectl(&["get", &job, "-o", "jsonpath={.status.conditions[0].reason}"]);
        self.0.kubectl(&["delete", &job, "--ignore-not-found"]);
        (ending, self.outcome())
    }

    fn outcome(&self) -> String {
        self.0.kubectl(&["get", "service", self.0.name, "-o", "jsonpath={.metadata.annotations.suki-opt/rollout}"])
    }

    fn wait_for_failure(&self, message: &str) {
        wait_until(message, || {
            std::thread::sleep(POLL_INTERVAL);
            self.outcome().contains(message)
        });
    }

    /// Applies the overlay, and waits until its Job has completed.
    #[track_caller]
    fn roll_out(&self) {
        let (ending, outcome) = self.run_job();
        assert!(ending == "CompletionsReached" && outcome.ends_with("is running"), "{ending}: {outcome}");
    }
}

impl Cluster {
    /// Returns a field of the pod of each process.
    fn of_pods(&self, field: &str) -> Vec<String> {
        let read = |pod: &String| self.kubectl(&["get", pod, "-o", &format!("jsonpath={{{field}}}")]);
        self.pods().iter().map(read).collect()
    }

    #[track_caller]
    fn assert_patched(&self) {
        let fields =
            [".spec.serviceAccountName", ".spec.tolerations[0].key", ".spec.containers[0].resources.limits.memory"];
        assert_eq!(fields.map(|field| self.of_pods(field)), ["ours", "dedicated", "1Gi"].map(|value| [value; 3]));
        let budget = format!("poddisruptionbudget/{}-nodes-members", self.name);
        assert_eq!(self.kubectl(&["get", &budget, "-o", "jsonpath={.metadata.labels.team}"]), "ours");
    }

    /// Returns the number of UDP datagrams that each gateway has sent. All of them are DNS queries.
    fn dns_queries(&self) -> Vec<u64> {
        let selector = "app.kubernetes.io/component=gateway";
        let uids = self.kubectl(&["get", "pods", "-l", selector, "-o", "jsonpath={.items[*].metadata.uid}"]);
        let sent_by = |uid: &str| {
            let read = |process: &Path, file| std::fs::read_to_string(process.join(file)).ok();
            let processes = std::fs::read_dir("/proc").ok()?.flatten().map(|entry| entry.path());
            let mut own = processes.filter(|it| read(it, "cgroup").is_some_and(|groups| groups.contains(uid)));
            let counters = own.find_map(|process| read(&process, "net/snmp"))?;
            let mut rows = counters.lines().filter(|line| line.starts_with("Udp:")).map(str::split_whitespace);
            rows.next()?.zip(rows.next()?).find(|(name, _)| *name == "OutDatagrams")?.1.parse().ok()
        };
        uids.split(' ').map(|uid| sent_by(uid).expect("the pod has a process on this host")).collect()
    }
}

#[test]
#[ignore = "slow: needs a Kubernetes cluster"]
fn kubectl_alone_installs_and_upgrades_a_store_on_kubernetes() {
    let (cluster, example) = (Cluster::new("gitops"), root().join("examples/store.ir"));
    let (repository, flags) = (Repository::new(&cluster), ["--http", "--plan", "source"]);
    let version = |changes: &[(&str, &str)]| changed_file(&example, "store-deployed", changes);
    let original = repository.write(&version(&[]), &flags);
    repository.roll_out();
    cluster.assert_patched();

    // The period is long enough for the queries of one rare attempt at all vacant slots.
    let (before, seconds) = (cluster.dns_queries(), 60);
    std::thread::sleep(Duration::from_secs(seconds));
    let idle = Vec::from_iter(cluster.dns_queries().iter().zip(&before).map(|(now, before)| now - before));
    println!("the gateways sent {before:?} DNS queries to start, and {idle:?} in {seconds} idle seconds");
    assert!(idle.len() == 2 && !before.contains(&0) && idle.iter().all(|queries| *queries < seconds));

    let filtered = version(&[(".demux(nodes);", ".demux(nodes).filter(|(_, request)| request.key.len() < 200);")]);
    let (first, uids) = (cluster.of_pods(".spec.containers[0].image"), || cluster.of_pods(".metadata.uid"));
    let second = repository.write(&filtered, &["--context", "test", "--no-stop"]);
    linearizable_during(counter_in_store(cluster.gateway()), || {
        repository.roll_out();
        let images = cluster.of_pods(".spec.containers[0].image");
        assert!(images.iter().all(|image| second[0].contains(image) && !first.contains(image)), "{images:?}");
        let restarts = cluster.kubectl(&["get", "pods", "-o", "jsonpath={..containerStatuses..restartCount}"]);
        assert!(restarts.split(' ').all(|count| count == "0"), "{restarts}");

        // Without TLS, the new processes could not connect to the old ones.
        let before = uids();
        repository.write(&filtered, &["--context", "test", "--without-tls"]);
        repository.assert_refused("the use of TLS changes");
        assert_eq!(uids(), before);
        cluster.kubectl(&["delete", "pod", "gitops-nodes-0-0-0"]);
        wait_until("the pod waits", || {
            cluster
                .kubectl(&["get", "pods"])
                .lines()
                .any(|it| it.starts_with("gitops-nodes-0") && it.contains("Init:0/1"))
        });
        std::thread::sleep(Duration::from_secs(10));
        assert_eq!(cluster.of_pods(".status.phase"), ["Pending", "Running", "Running"]);

        // Other code needs a copy of the state, which the missing pod cannot provide.
        repository.revert(&original);
        repository.apply();
        repository.wait_for_failure("its state cannot be checked");

        repository.revert(&second);
        repository.roll_out();
        assert_eq!(uids()[1..], before[1..]);

        // `deploy` continues with the same patches, and gives them to a new member too.
        cluster.deploy(&filtered, &["--no-stop", "--patches", utf8(&repository.1.join("patches"))]);
        cluster.member("replace", &["nodes/1"]);
        cluster.assert_patched();
    });
}

/// The namespace requires memory limits, and the bases are applied on the server.
#[test]
#[ignore = "slow: needs a Kubernetes cluster"]
fn a_refused_base_with_fewer_machines_leaves_the_majority_protected_on_kubernetes() {
    let (cluster, store, plan) = (Cluster::new("shrunk"), in_rust("suki-store"), plan_with_helpers("shrunk"));
    let repository = Repository(&cluster, Repository::new(&cluster).1, &LIKE_FLUX);
    cluster.kubectl(&["create", "quota", "limits", "--hard=limits.memory=100Gi"]);
    let deploy = |flag: &str, dir: &str| {
        let dir = repository.1.join(dir);
        let mut deploy = cluster.command(&store, &["--http", "--without-tls", "--context", "test", flag, utf8(&dir)]);
        run(deploy.env("SUKI_PLAN", &plan)).succeeds();
    };
    deploy("--kustomize", "base");
    let planned = repository.read();
    repository.roll_out();
    assert!(cluster.pods().len() >= 6);

    repository.write(&store, &["--context", "test", "--plan", "source"]);
    repository.assert_refused("the process");
    assert!(evict(&cluster, "shrunk-nodes-0-0-0", false));
    wait_until("the evicted pod waits for its admission", || {
        std::thread::sleep(POLL_INTERVAL);
        cluster.kubectl(&["get", "pod", "shrunk-nodes-0-0-0", "--ignore-not-found"]).contains("Init:0/1")
    });
    assert!(!evict(&cluster, "shrunk-nodes-1-0-0", true));

    repository.revert(&planned);
    repository.roll_out();
    assert!(evict(&cluster, "shrunk-nodes-1-0-0", true));

    // `deploy` removes the fields that another manager has applied.
    deploy("--patches", "patches");
    assert_eq!(cluster.kubectl(&["get", "statefulsets,deployments", "-o", "jsonpath={..initContainers}"]), "");
}

#[test]
#[ignore = "slow: needs a Kubernetes cluster"]
fn a_service_in_rust_is_rolled_by_kubectl_and_administered_on_kubernetes() {
    let (cluster, program) = (Cluster::new("tally"), in_rust("suki-tally"));
    let (repository, flags) = (Repository::new(&cluster), ["--http", "--without-tls", "--plan", "source"]);
    let add = |amount: u32| post_to(&cluster.gateway(), "Tally/a/add", &json!({ "amount": amount }));
    repository.write(&program, &flags);
    repository.roll_out();
    assert_eq!(add(5), Ok(json!(5)));
    let address = cluster.gateway();
    let counter = |count: Option<u64>| {
        let (method, body) = if count.is_some() { ("add", json!({ "amount": 1 })) } else { ("total", json!({})) };
        let key = count.map(|count| count.to_string());
        let header = Vec::from_iter(key.as_deref().map(|key| ("Idempotency-Key", key)));
        until_answered(|| post_with(&address, &format!("Tally/b/{method}"), &header, &body)).as_u64().expect("a number")
    };
    linearizable_during(counter, || {
        repository.write(&numbered(&program, "gitops", 1), &flags);
        repository.assert_refused("the executable of the service changes");
        repository.write(&program, &[&flags[..], &["--env", "MARK=$(1)"]].concat());
        repository.roll_out();
    });
    assert_eq!(cluster.of_pods(".spec.containers[0].env[2].name"), ["MARK"; 3]);
    assert_eq!(add(2), Ok(json!(7)));

    cluster.suki_opt(&["admin", "keys", "--deployed", "tally", "--key", "a"]).prints(0, &["\"total\":7"]);
    cluster.suki_opt(&["admin", "retry", "--deployed", "tally", "failed/7/42"]).exits(1, "cannot retry failed/7/42");
    assert_eq!(cluster.suki_opt(&["undeploy", "tally", "--delete-data", "--yes"]).code, 0);
    let kinds = "all,networkpolicies,serviceaccounts,rolebindings,roles";
    assert_eq!(cluster.kubectl(&["get", kinds, "-l", "app.kubernetes.io/name=tally", "-o", "name"]), "");
}

#[test]
#[ignore = "slow: needs a Kubernetes cluster"]
fn a_message_that_keeps_crashing_a_process_is_skipped_on_kubernetes() {
    let cluster = Cluster::new("sums");
    cluster.deploy(&scratch("deployed_sums.ir", SUMS), &["--http", "--without-tls", "--plan", "source"]);
    let add = |by: u64| post(&cluster.gateway(), &json!({ "by": by, "is_guarded": false })).map(|it| it["sum"].clone());
    assert_eq!(add(4), Ok(json!(1_025)));
    assert!(add(0).is_err());
    wait_until("the kubelet backs off", || {
        cluster.phase("sums-store-0-0-0") == "Running" && cluster.kubectl(&["get", "pods"]).contains("CrashLoopBackOff")
    });
    let mut held = Value::Null;
    wait_until("a held message", || {
        held = cluster.operate(&["quarantine", "list"], &[])["messages"][0].take();
        !held.is_null()
    });
    assert_eq!([&held["process"], &held["status"], &held["why"]], ["store/0/0", "held", "attempt to divide by zero"]);
    let id = held["id"].as_str().expect("an ID");
    cluster.suki_opt(&["quarantine", "skip", "--deployed", "sums", id]).exits(2, "sums in the namespace");
    cluster.suki_opt(&["quarantine", "skip", "--deployed", "sums", id, "--yes"]).succeeds();
    cluster.kubectl(&["rollout", "status", "statefulset/sums-store-0-0", "--timeout=3m"]);
    assert_eq!(add(4), Ok(json!(2_050)));
}
