//! The four programs: nothing to say, and the types that others rely on.

use super::streams as check;
use crate::text::tests::PROGRAMS;
use crate::{infer, parse};

#[test]
fn voting() {
    check(
        include_str!("../../../../examples/voting.ir"),
        &[
            ("requests", "leader - collection unordered (ClientId, Request)"),
            ("votes", "leader - collection unordered (MemberId<participants>, Vote)"),
            ("ready", "leader - collection unordered u64"),
            ("replies", "leader - collection unordered (ClientId, u64)"),
        ],
    );
}

#[test]
fn two_pc() {
    check(
        include_str!("../../../../examples/two_pc.ir"),
        &[
            ("prepares", "participants - collection unordered Transaction"),
            ("events", "participants - collection unordered Event"),
            ("voted", "participants - keyed per-key (u64, Vote)"),
            ("votes", "participants - collection unordered Vote"),
            ("yes", "coordinator - collection unordered (MemberId<participants>, Vote)"),
            ("unanimous", "coordinator - collection unordered (u64, u64, Option<u64>)"),
            ("decisions", "participants - collection unordered Decision"),
            ("acks", "coordinator - collection unordered (MemberId<participants>, (u64, Option<u64>))"),
            ("replies", "coordinator - collection unordered (ClientId, Outcome)"),
        ],
    );
}

#[test]
fn kvs() {
    check(
        include_str!("../../../../examples/kvs.ir"),
        &[
            ("requests", "server - collection unordered (ClientId, Request)"),
            ("answered", "server - keyed per-key (u64, (ClientId, Reply))"),
            ("replies", "server - collection unordered (ClientId, Reply)"),
        ],
    );
}

#[test]
fn paxos() {
    check(
        include_str!("../../../../examples/paxos.ir"),
        &[
            ("asked", "proposers - collection unordered (u32, Task)"),
            ("shifts", "proposers - collection ordered Shift"),
            ("steps", "proposers - collection unordered Step"),
            ("accepts", "proposers - collection unordered Accept"),
            ("beats", "proposers - collection unordered (MemberId<proposers>, Control)"),
            ("votes", "proposers - collection unordered (MemberId<acceptors>, Vote)"),
            ("chosen", "proposers - collection unordered (u32, u64, Option<Command>)"),
            ("voted", "acceptors - collection unordered (MemberId<proposers>, Vote)"),
            ("answers", "acceptors - collection unordered Answer"),
            ("calls", "acceptors - collection unordered (u32, Call)"),
            ("committed", "replicas - collection unordered (MemberId<proposers>, (u32, u64, Option<Command>))"),
            ("effects", "replicas - collection unordered Effect"),
            ("pieces", "replicas - collection unordered (MemberId<replicas>, (u32, Piece))"),
            ("replies", "replicas - collection unordered (ClientId, Reply)"),
        ],
    );
}

/// Code generation and costs need them all.
#[test]
fn every_stream_of_the_programs_has_a_type() {
    for (_, text) in PROGRAMS {
        let (program, _) = parse(text);
        for (operator, stream) in program.operators.iter().zip(infer(&program).0) {
            let (op, name, ty) = (operator.op.name(), &operator.name, stream.element.to_string());
            assert!(!ty.contains('_'), "{op} {name:?}: {ty}");
        }
    }
}
