//! Snapshots of a state that leaves no room for a second copy.

use super::*;
use crate::turn_log::memory::{copy_still_fits, fits_copy};

const MIB: u64 = 1 << 20;

#[test]
fn a_copy_must_fit_into_every_limit() {
    let decide = |files: &[(&str, String)], decision: fn(&Path) -> bool| {
        let root = Folder::new("limits");
        let machine = ("proc/meminfo", "MemTotal:  16000000 kB\nMemAvailable:  8000000 kB\n".to_string());
        let own = ("proc/self/status", "VmRSS:\t  999999 kB\nRssAnon:\t  102400 kB\n".to_string());
        for (path, text) in [machine, own].iter().chain(files) {
            let path = root.0.path().join(path);
            std::fs::create_dir_all(path.parent().expect("it is in the root")).expect("the directory can be created");
            std::fs::write(path, text).expect("the file can be written");
        }
        decision(root.0.path())
    };
    let fits = |files: &[(&str, String)]| decide(files, fits_copy);
    let continues = |total_kib: u64, free_kib: u64| {
        decide(&[("proc/meminfo", format!("MemTotal: {total_kib} kB\nMemAvailable: {free_kib} kB\n"))], copy_still_fits)
    };
    assert!(continues(300_000, 90_000) && continues(16_000_000, 500_000) && !continues(300_000, 50_000));
    // A slice of systemd limits its units together.
    let slice = |file, limit: &str, used_mib: u64| {
        fits(&[
            ("proc/self/cgroup", "0::/a.slice/b.service\n".into()),
            ("sys/fs/cgroup/a.slice/b.service/memory.max", "max\n".into()),
            (file, format!("{limit}\n")),
            ("sys/fs/cgroup/a.slice/memory.stat", format!("anon_thp 0\nanon {}\nfile {}\n", used_mib * MIB, 900 * MIB)),
        ])
    };
    let (max, high) = ("sys/fs/cgroup/a.slice/memory.max", "sys/fs/cgroup/a.slice/memory.high");
    let limit = |mib: u64| (mib * MIB).to_string();
    assert!(fits(&[]) && slice(max, "max", 100) && slice(max, &limit(400), 100));
    assert!(!slice(max, &limit(160), 100) && !slice(high, &limit(160), 100));
    assert!(!slice(max, &limit(550), 300), "three such processes cannot all be copied");
    // A container without a namespace for control groups sees its own group at the top.
    assert!(!fits(&[
        ("proc/self/cgroup", "5:cpu,cpuacct:/pod/c\n4:memory:/pod/c\n0::/\n".into()),
        ("sys/fs/cgroup/memory/memory.limit_in_bytes", limit(160)),
        ("sys/fs/cgroup/memory/memory.stat", format!("rss 0\ntotal_rss {}\n", 100 * MIB)),
    ]));
    assert!(!fits(&[("proc/meminfo", "MemTotal: 200000 kB\nMemAvailable: 90000 kB\n".into())]));
}

#[test]
#[ignore = "slow: syncs many files"]
fn a_process_that_saves_itself_recovers_its_state_and_messages() {
    let mut snapshots = 0;
    for seed in 0..5_u64 {
        let (calm, struck) = (Folder::new(&format!("whole-{seed}")), Folder::new(&format!("itself-{seed}")));
        let start = || {
            Running::<Adder>::with(&PLAN, &Options { settle: None, ..struck.options() }).expect("the folder is intact")
        };
        let (mut expect, mut running) = (Running::start(&calm).expect("it is new"), start());
        let mut random = Rng::new(seed, 0, 0);
        for _ in 0..60 {
            let (client, number) = (random.below(3), random.below(1_000));
            expect.add(client, number);
            expect.add(client, 1);
            running.add(client, number);
            // The snapshot finds a request without a turn, and a control frame between the replies.
            let at = running.arrive(client, 1);
            running.net.clients.queue(at).expect("it has a session").outbox.append_control(frame::ACKNOWLEDGE, &[0; 8]);
            let is_saved = save_if_pending(&mut running.node, &mut running.net);
            snapshots += u32::from(is_saved);
            if is_saved && random.below(2) == 0 {
                drop(running);
                running = start();
            }
            running.rest();
            assert_eq!(running.state(), expect.state(), "seed {seed}");
        }
        settle_last(&mut running.node, &mut running.net).expect("the state can be saved");
        let extent = crate::folder::Folder::new(&struck.0.path().join("data"), "adder/0/0")
            .extent()
            .expect("the folder is intact");
        assert!(extent.snapshot == Some(extent.last) && !struck.file("turns.0").exists(), "{extent:?}");
    }
    assert!(snapshots > 10, "{snapshots} snapshots");
}

/// Retains a mebibyte for each request, all in one entry of its snapshot. Half of it is in one string.
#[derive(Default)]
struct Hoard {
    texts: Vec<String>,
}

impl Node for Hoard {
    fn receive(&mut self, _: u16, _: Sender, _: &[u8]) -> Result<(), WireError> {
        self.texts.extend((0..16).map(|_| "x".repeat(32 << 10)));
        self.texts[0].push_str(&"y".repeat(512 << 10));
        Ok(())
    }

    fn turn(&mut self, _: &mut Net) {}

    fn keep(&mut self, parts: &mut Parts<'_>) -> Result<(), KeepError> {
        parts.part("texts", &mut self.texts)
    }
}

/// Runs itself again in a control group of 160 MiB, where it saves and loads a state of 128 MiB.
#[test]
#[ignore = "slow: needs the right to create a memory control group"]
fn a_state_near_the_memory_limit_is_saved_and_loaded() {
    const GROUP: &str = "SUKI_TEST_GROUP";
    let Some(group) = std::env::var_os(GROUP) else {
        let membership = std::fs::read_to_string("/proc/self/cgroup").expect("this is Linux");
        let own = |prefix| membership.lines().find_map(|line| Some(line.split_once(prefix)?.1));
        let (parent, limit) = match own(":memory:") {
            Some(path) => (format!("/sys/fs/cgroup/memory{path}"), "memory.limit_in_bytes"),
            None => (format!("/sys/fs/cgroup{}", own("0::").unwrap_or_default()), "memory.max"),
        };
        let group = Path::new(&parent).join(format!("suki-test-{}", std::process::id()));
        std::fs::create_dir(&group).expect("a control group can be created");
        let status = std::fs::write(group.join(limit), (160 * MIB).to_string()).and_then(|()| {
            let mut test = Command::new(std::env::current_exe()?);
            test.args(["--ignored", "a_state_near_the_memory_limit"]).env(GROUP, &group).status()
        });
        std::fs::remove_dir(&group).expect("the control group is empty");
        return assert!(status.as_ref().is_ok_and(|status| status.success()), "{status:?}");
    };
    std::fs::write(Path::new(&group).join("cgroup.procs"), "0").expect("the process can join the group");
    let folder = Folder::roomy("hoard");
    let mut running = Running::<Hoard>::with(&PLAN, &folder.options()).expect("it is new");
    (0..128).for_each(|number| running.add(1, number));
    settle_last(&mut running.node, &mut running.net).expect("no second process is needed");
    drop(running);
    let running = Running::<Hoard>::with(&PLAN, &folder.options()).expect("the folder is intact");
    let bytes: usize = running.node.texts.iter().map(String::len).sum();
    assert!(bytes as u64 == 128 * MIB && !folder.file("turns.0").exists());
}
