//! The `defer_tick`s of a local tick show their contents to the progress protocol, which warns of them at the end of a job.

#![allow(missing_docs, reason = "the marker types are private to the tests")]

use crate::native::Executable;
use crate::native::process::Process as NativeProcess;
use crate::prelude::*;
use std::cell::RefCell;
use std::rc::Rc;
use suki_ir::Op;
use suki_runtime::host::Host;
use suki_runtime::staged::{Handle, Operators};
use suki_runtime::wire::WireError;
use suki_runtime::{Net, Node, Recovered, Sender};

#[suki::process]
struct A;
#[suki::tick(A)]
struct Turn;
#[suki::epoch(A, whole)]
struct Job;

#[suki::flow]
fn deferring(a: A, turn: Turn, job: Job) {
    let rows = a.source_iter(|| vec![4u64, 5, 6]).batch(turn);
    let _rows = rows.defer_tick().all_ticks().batch(job).write_to(suki::csv("rows"));
    let _largest = rows.max().defer_tick().all_ticks().batch(job).write_to(suki::csv("largest"));
    let _none = rows.filter(|row| *row > 6).max().defer_tick().all_ticks().batch(job).write_to(suki::csv("none"));
}

/// A process that the test can inspect while a [`Host`] runs it.
struct Observed(Rc<RefCell<NativeProcess>>);

impl Node for Observed {
    fn receive(&mut self, channel: u16, _: Sender, _: &[u8]) -> Result<(), WireError> {
        Err(WireError::Channel(channel))
    }

    fn start(&mut self, disk: &Recovered) -> Result<(), WireError> {
        self.0.borrow_mut().start(disk)
    }

    fn turn(&mut self, net: &mut Net) {
        self.0.borrow_mut().turn(net);
    }
}

#[test]
fn a_local_tick_shows_the_number_of_its_deferred_elements() {
    let flow = crate::build(deferring).unwrap_or_else(|problems| panic!("{problems}"));
    let executable = Executable::new("deferring", &flow.program, &flow.makes).expect("all code is there");
    let place = executable.plan().places().next().expect("it has a process");
    let process = Rc::new(RefCell::new(executable.process(place, || 0)));
    let node = Box::new(Observed(process.clone()));
    let mut host = Host::start(executable.plan(), place, 1, node, &Recovered::default(), &[]).expect("it starts");
    host.turn(|_, _| {});
    let mut counts = Vec::new();
    for id in flow.program.operator_ids().filter(|id| matches!(flow.program.operator(*id).op, Op::DeferTick { .. })) {
        process.borrow_mut().visit(id.0, &mut |handle| {
            if let Handle::Queue(count) = handle {
                counts.push(count);
            }
        });
    }
    counts.sort_unstable();
    assert_eq!(counts, [0, 1, 3]);
}
