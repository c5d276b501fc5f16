//! `suki-opt calibrate`: what it writes is a target with figures that can be, not how fast this machine is.

use crate::support::{command, run, scratch, suki_opt};
use suki_cost_model::{Isolation, Target};

#[test]
fn a_target_comes_out() {
    let path = scratch("calibrated.toml", "");
    let word = path.to_str().expect("it is UTF-8");
    let run = suki_opt(&["calibrate", "--out", word, "--name", "here", "--data", env!("CARGO_TARGET_TMPDIR")]);
    assert_eq!((run.code, run.stdout.as_str()), (0, ""));
    assert!(
        if cfg!(debug_assertions) { run.stderr.contains("is not optimized") } else { run.stderr.is_empty() },
        "{run:?}"
    );
    let target = Target::parse(&std::fs::read_to_string(&path).expect("it was written")).expect("it is a target");
    assert_eq!((target.name.as_str(), target.isolation, target.machine.share), ("here", Isolation::Process, 1.0));
    assert!(target.machine.cores >= 1.0);
    let (link, operators) = (target.link, target.operators);
    let idle = link.idle.expect("it is measured at low load, too");
    let times = [link.write_ns, link.read_ns, link.codec_ns, link.queue_ns, idle.write_ns, idle.read_ns];
    let more = [operators.stateless_ns, operators.hash_ns, operators.scan_ns, operators.tick_ns, operators.disk_ns];
    // Between a tenth of a nanosecond and ten milliseconds: anything else is a mistake in the units.
    assert!(times.iter().chain(&more).all(|ns| (0.1..=1e7).contains(ns)), "{target:?}");
    assert!(link.codec_ns_per_byte < 1_000.0 && operators.disk_delay_ns_p50 > 0.0, "{target:?}");
    let turn = link.turn;
    assert!((1.0..1e6).contains(&turn.turns_per_s) && turn.clients >= 1.0 && turn.call_ns > Some(0.0), "{turn:?}");
    suki_opt(&["examples/voting.ir", "--target", word, "--message-format", "short"]).succeeds();
}

#[test]
#[cfg(target_os = "linux")]
fn a_tmpfs_is_not_priced_as_a_disk() {
    let by_default = run(command(&["calibrate"]).env("SUKI_CACHE", "/dev/shm"));
    for run in [suki_opt(&["calibrate", "--data", "/dev/shm"]), by_default] {
        run.refuses(2, &["is on a file system in memory", "--data"]);
    }
}
