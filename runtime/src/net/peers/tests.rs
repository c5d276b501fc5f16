//! Tests which incarnations of a peer are accepted.

use super::*;
use crate::Role;
use crate::net::tests::EMPTY;
use crate::tests::{channel, process};

const fn role(name: &'static str, process: u16, domain: u16) -> Role {
    Role { name, process: Some(process), members: 1, parts: 1, domain, restartable: true }
}

/// A location with a helper, and another process; all of them recover.
static PLAN: Plan = Plan {
    processes: &[process("home"), process("part"), process("other")],
    roles: &[role("home", 0, 0), role("part", 1, 0), role("other", 2, 2)],
    channels: &[channel("told", 0, 2)],
    ..EMPTY
};

#[test]
fn who_comes_back_is_another() {
    let mut peers = Peers::new(&PLAN, Place { process: 0, member: 0, part: 0 });
    let [_, part, other] = &mut peers[..] else { panic!("there are three") };
    (part.met, other.met) = (Some(1), Some(1));
    assert_eq!((part.check(1), other.check(1)), (Ok(()), Ok(())));
    assert_eq!(part.check(2), Err(Refusal::Incarnation), "a family recovers as a whole");
    assert_eq!(other.check(2), Ok(()));
    other.state = State::Failed;
    assert_eq!((other.check(1), other.check(2)), (Err(Refusal::Fenced), Ok(())));
}
