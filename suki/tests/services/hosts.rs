//! A service on three plain hosts. Each host is a directory or a namespace, which a stand-in for `ssh` enters.

use crate::processes::version;
use crate::running::{PATIENCE, block_on, command, until, within};
use crate::tally::first::TallyClient;
use harness::{Child, Run, Service, run};
use std::path::Path;
use suki::Options;

const SSH: &str = "#!/bin/sh\nwhile [ \"$1\" != -- ]; do shift; done\ncd \"$2\" && exec sh -c \"$3\"\n";

struct Hosts(Service);

impl Hosts {
    /// Creates one founder on each of the hosts `0`, `1` and `2`.
    fn new() -> Hosts {
        let hosts = Hosts(Service::stopped());
        let folder = &hosts.0.folder;
        // Written here, the script could be open in the child of another test, and so be busy.
        run(command(&hosts.0, "sh").args(["-c", "printf %s \"$0\" > ssh && chmod +x ssh", SSH])).succeeds();
        let lines = [0, 1, 2].map(|at| format!("\"nodes/{at}/0\" = \"unix:{}/{at}/port\"\n", folder.display()));
        std::fs::write(folder.join("at.toml"), format!("[addresses]\n{}", lines.concat())).expect("a file");
        (0..3).for_each(|at| hosts.check(&format!("member init {at}/data nodes/{at}"), true, "created"));
        hosts
    }

    fn start(&self, at: u8, variables: &[(&str, &str)]) -> Child {
        let flags = format!("--member {at} --membership at.toml --data {at}/data --durable yes --admin 127.0.0.1:0");
        let mut command = version(&self.0, 1);
        command.env("SUKI_PROCESS", "nodes").envs(variables.iter().copied()).args(flags.split(' '));
        Child::start(command.stderr(self.0.log_file()))
    }

    fn call(&self, line: &str) -> Run {
        let built = Path::new(env!("CARGO_BIN_EXE_suki-tally")).with_file_name("");
        let path = format!("{}:{}:/usr/bin:/bin", self.0.folder.display(), built.display());
        let mut command = version(&self.0, 1);
        command.env("PATH", path).env("SUKI_CACHE", self.0.folder.join("cache")).args(line.split(' '));
        run(&mut command)
    }

    #[track_caller]
    fn check(&self, line: &str, succeeds: bool, expected: &str) {
        let run = self.call(line);
        assert!((run.code == 0) == succeeds && run.text().contains(expected), "{run:?}");
    }

    async fn await_members(&self, expected: &str) {
        let has_statuses = async || {
            tokio::time::sleep(std::time::Duration::from_millis(300)).await;
            let text = self.call("member list data --host 0,1,2").text();
            let rows = text.lines().filter(|line| line.trim_start().starts_with("nodes/"));
            rows.filter_map(|row| row.split_whitespace().nth(1)).eq(expected.split(' '))
        };
        until(expected, has_statuses).await;
    }

    async fn client(&self) -> TallyClient {
        let options = Options { timeout: PATIENCE, ..Options::new(self.0.folder.join("at.toml")) };
        TallyClient::connect(options).await.expect("it serves")
    }
}

#[test]
#[ignore = "slow: needs root for namespaces"]
fn the_page_on_plain_hosts_works_as_printed() {
    let (running, built) = (Service::stopped(), Path::new(env!("CARGO_BIN_EXE_suki-tally")));
    std::os::unix::fs::symlink(built, running.folder.join("seats")).expect("it can be written");
    let mut command = command(&running, "timeout");
    command.args("--signal KILL 400 unshare --net --pid --mount-proc --kill-child bash".split(' '));
    command.args(
        ["../tests/services/hosts_page.sh", "../../book/src/hosts.md"]
            .map(|it| Path::new(env!("CARGO_MANIFEST_DIR")).join(it)),
    );
    command.env("PATH", format!("{}:/usr/sbin:/usr/bin:/sbin:/bin", built.with_file_name("").display()));
    run(command.env_remove("SUKI_OPT").env("SUKI_CACHE", running.folder.join("cache"))).succeeds();
}

#[test]
#[ignore = "slow: takes four backups, and waits for a lost majority"]
fn members_on_hosts_are_listed_and_backed_up() {
    let hosts = Hosts::new();
    hosts.check("certificates", true, "tls/nodes-2-0");
    let [_first, second, third] = [0, 1, 2].map(|at| hosts.start(at, &[]));
    block_on(async {
        hosts.await_members("ready ready ready").await;
        assert_eq!(hosts.client().await.key("a").add(5).await.ok(), Some(5));
        until("it is stored", async || hosts.call("state 0/data").text().contains(r#""total":5"#)).await;
        hosts.check("backup data out --host 0,1", false, "--without nodes/2");
        hosts.check("backup data out --host 0,1,gone", false, "the host gone");
        hosts.check("backup data out --host 0,1,1", false, "`nodes-1-0` on 1 conflicts");
        hosts.check("backup data out --host 0,1,2", true, "3 processes");
        hosts.check("state out", true, r#""a":{"total":5}"#);
        hosts.check("member list data --host 0,1,gone", true, "the host gone");
        drop((second, third));
        hosts.await_members("behind unreachable unreachable").await;
    });
}

#[test]
#[ignore = "slow: waits for two comparisons"]
fn replicas_without_a_majority_serve_only_if_the_operator_allows_it() {
    let hosts = Hosts::new();
    let nodes = [0, 1, 2].map(|at| hosts.start(at, &[]));
    let has_exited = |node: &mut Child| node.status().is_some();
    block_on(async {
        hosts.await_members("ready ready ready").await;
        hosts.client().await.key("a").diverge().await.expect("an answer");
        // The nodes count ticks, which take longer under load.
        within(4 * PATIENCE, "a node stops", async || hosts.0.log().contains("its state has diverged")).await;
        hosts.await_members("failing failing failing").await;
        for (mut node, at) in nodes.into_iter().zip(0..) {
            until("it stops", async || has_exited(&mut node)).await;
            node = hosts.start(at, &[]);
            until("it does not start", async || has_exited(&mut node)).await;
        }
        assert!(hosts.0.log().contains("nodes-0-0: its state has diverged"));
        hosts.check(
            "backup data out --host 0,1,2",
            false,
            r#"nodes/0/0 and nodes/1/0 differ at the key "a" of `Tally`"#,
        );

        let _nodes = [0, 1, 2].map(|at| hosts.start(at, &[("SUKI_SERVE_DIVERGED", "1")]));
        within(4 * PATIENCE, "a node warns", async || hosts.0.log().contains("diverged_but_serving")).await;
        hosts.client().await.key("a").diverge_at(0).await.expect("it overwrites the key");
        until("the replicas agree", async || hosts.call("backup data out --host 0,1,2").code == 0).await;
    });
}
