//! `suki-opt profile`: what voting carries is known beforehand. `upgrade.rs` has that of a service that runs.

use crate::support::runs::cache;
use crate::support::{command, scratch, suki_opt};
use harness::run_cleanly;
use suki_cost_model::Profile;

#[test]
fn voting_has_three_votes_for_a_request() {
    let path = scratch("voting.profile.toml", "");
    let out = path.to_str().expect("it is UTF-8");
    let args = ["profile", "examples/voting.ir", "--build", "dev", "--requests", "500", "--out", out];
    let run = run_cleanly(command(&args).env("SUKI_CACHE", cache()));
    assert_eq!((run.code, run.stdout.as_str()), (0, ""), "{run:?}");
    let next = format!("wrote {out}; plan with it: suki-opt plan examples/voting.ir --profile {out}");
    assert!(run.stderr.contains(&next), "{run:?}");
    let profile = Profile::parse(&std::fs::read_to_string(&path).expect("it was written")).expect("it is a profile");
    let of = |name: &str| (profile.streams[name].rate, profile.streams[name].bytes);
    // A request that is asked again is counted again, and so are its votes.
    let (requests, votes) = (of("requests").0.expect("it is measured"), of("votes").0.expect("it is measured"));
    assert!((1.0..1.5).contains(&requests) && (votes - 3.0 * requests).abs() < 1e-3, "{profile:?}");
    assert_eq!((of("ready").0, of("replies").0), (Some(1.0), Some(1.0)));
    // A vote is one `u64`.
    assert_eq!(of("votes").1, Some(8.0));
    suki_opt(&["examples/voting.ir", "--profile", out, "--message-format", "json"]).succeeds_quietly();
}
