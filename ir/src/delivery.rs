//! Delivery order that a program relies on beyond the [`Order`] of its streams.
//!
//! A stream that several senders feed has no order as a whole, but the elements of each sender are still in order. And two
//! streams that are derived from one stay in step, although no type says so. [`Delivery::of`] finds both. The optimizer, the
//! reference interpreter and the simulator read it; the certificate checker has an analysis of its own.

mod bundle;

use crate::connectors::is_write;
#[doc(inline)]
pub use crate::guarantees::collects_sequences;
use crate::guarantees::{self, Guarantees};
use crate::op::Matters;
use crate::reach::{marked, reached};
use crate::{Kind, Op, OperatorId, Order, Program, Stream, key_order};
pub use bundle::Bundle;
use std::collections::BTreeSet;

/// Returns whether `op` fixes the order in which its elements arrive: an `arrival_order` or a `write_to`.
pub fn fixes_order(op: &Op) -> bool {
    *op == Op::ArrivalOrder || is_write(op)
}

/// The delivery guarantees that the operators of a program depend on.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Delivery {
    /// By operator: whether its stream keeps the order of each sender for some state downstream, and has no stronger order.
    /// Each key of an `ordered_by` counts as a sender.
    pub by_sender: Vec<bool>,
    /// By operator: whether it must get such a stream in that order.
    pub takes_in_order: Vec<bool>,
    /// Paths that fork from one stream and meet again at a tick or at an operator with `until`.
    pub bundles: Vec<Bundle>,
}

impl Delivery {
    /// Analyzes a program or plan without errors, whose operators yield `streams`.
    ///
    /// ```
    /// let (program, _) = suki_ir::parse(
    ///     r#"process server; external clients;
    ///     let writes = clients.input::<u64>("writes").send(server);
    ///     let reads = clients.input::<u64>("reads").send(server);
    ///     clients.output("numbered", writes.arrival_order().enumerate().map(|(n, (client, _))| (client, n)));
    ///     clients.output("echoes", reads);"#,
    /// );
    /// let delivery = suki_ir::delivery::Delivery::of(&program, &suki_ir::infer(&program).0);
    /// let keeps = |name| program.operators.iter().zip(&delivery.by_sender).any(|(operator, keeps)| {
    ///     *keeps && operator.name.as_deref() == Some(name)
    /// });
    /// assert!(keeps("writes") && !keeps("reads"));
    /// ```
    pub fn of(program: &Program, streams: &[Stream]) -> Self {
        Self::without(program, streams, |_| false)
    }

    /// Analyzes a program in which the `waived` operators do not depend on the order of each sender.
    pub fn without(program: &Program, streams: &[Stream], waived: impl Fn(OperatorId) -> bool) -> Self {
        let graph = Graph::of(program, streams);
        let mut by_sender = Vec::from_iter(program.operator_ids().map(|id| graph.guarantees[id].by_sender));
        let bundles = bundle::bundles(&graph, &by_sender);
        let read = program.operator_ids().filter(|id| graph.reads_order(*id) && !waived(*id));
        let read = read.filter_map(|id| graph.first(id));
        let forks = bundles.iter().flat_map(|bundle| bundle.roots.iter().copied());
        let needed = marked(program, read.chain(forks), |id| graph.order_source(id).filter(|_| !waived(id)));
        by_sender.iter_mut().zip(&needed).for_each(|(keeps, needed)| *keeps &= needed);
        let takes = |id: OperatorId| {
            let depends = || graph.reads_order(id) || needed[id.index()] && graph.order_source(id).is_some();
            graph.first(id).is_some_and(|input| by_sender[input.index()]) && !waived(id) && depends()
        };
        let by_key = graph.keys_in_order();
        let takes_keys = |id: OperatorId| graph.inputs(id).iter().any(|input| by_key[input.index()]);
        let takes_in_order = program.operator_ids().map(|id| takes(id) || takes_keys(id)).collect();
        by_sender.iter_mut().zip(by_key).for_each(|(keeps, by_key)| *keeps |= by_key);
        Self { takes_in_order, by_sender, bundles }
    }

    /// Returns whether the channel of a hop, move or output delivers the elements of each sending instance in order.
    pub fn is_fifo(&self, streams: &[Stream], channel: OperatorId) -> bool {
        streams[channel.index()].order != Order::None || self.by_sender[channel.index()]
    }

    /// Returns whether a reader of `stream` leads only to a watermark. It gets each element after the other readers, so that a
    /// watermark does not overtake the element that it is made of.
    pub fn is_late(&self, stream: OperatorId, reader: OperatorId, position: usize) -> bool {
        self.bundles.iter().any(|bundle| bundle.late.contains(&(stream, reader, position)))
    }
}

/// Returns for each operator whether its stream carries the order of an [`ordered_by`](key_order) to an operator that can observe it.
pub fn keys_in_order(program: &Program, streams: &[Stream]) -> Vec<bool> {
    match program.operators.iter().any(|operator| key_order::key(&operator.op).is_some()) {
        true => Graph::of(program, streams).keys_in_order(),
        false => vec![false; streams.len()],
    }
}

/// Returns whether `id` is an output whose clients may rely on its order, as a whole or for each key.
pub fn is_ordered_output(program: &Program, streams: &[Stream], id: OperatorId) -> bool {
    let (op @ Op::Output { .. }, [input]) = (&program.operator(id).op, &program.operator(id).inputs[..]) else {
        return false;
    };
    program.shows_order(op)
        && (streams[input.index()].order != Order::None || keys_in_order(program, streams)[input.index()])
}

struct Graph<'a> {
    program: &'a Program,
    streams: &'a [Stream],
    readers: Vec<Vec<OperatorId>>,
    guarantees: Guarantees,
}

impl<'a> Graph<'a> {
    fn of(program: &'a Program, streams: &'a [Stream]) -> Self {
        // Orders do not depend on the number of a closure's results.
        Self {
            program,
            streams,
            readers: program.consumers(),
            guarantees: Guarantees::of(program, streams, &|_| false),
        }
    }

    fn op(&self, id: OperatorId) -> &Op {
        &self.program.operator(id).op
    }

    fn inputs(&self, id: OperatorId) -> &[OperatorId] {
        &self.program.operator(id).inputs
    }

    fn first(&self, id: OperatorId) -> Option<OperatorId> {
        self.inputs(id).first().copied()
    }

    fn is_ordered(&self, id: OperatorId) -> bool {
        let stream = &self.streams[id.index()];
        stream.order != Order::None && !stream.shape.is_running()
    }

    /// Whether an operator outside ticks handles the elements of its only input one by one, and keeps their order.
    fn keeps_order(&self, id: OperatorId) -> bool {
        guarantees::keeps_order(self.op(id), &self.streams[id.index()])
    }

    /// See [`keys_in_order`]. A network operator observes the order, because a crash leaves a prefix. So do a recovered log and a sink.
    fn keys_in_order(&self) -> Vec<bool> {
        let readers = |id: OperatorId| self.readers[id.index()].iter().copied();
        let carrying = BTreeSet::from_iter(self.program.operator_ids().filter(|id| self.guarantees[*id].by_key));
        let observes = |id: OperatorId| match self.op(id) {
            op @ Op::Output { .. } => self.program.shows_order(op),
            Op::PersistTo { .. } => {
                self.program.operator_ids().any(|it| writer(self.program, self.streams, it) == Some(id))
            }
            op => fixes_order(op) || matches!(op, Op::Batch(_) | Op::Snapshot(_)),
        };
        let last = carrying.iter().filter(|id| self.op(**id).kind() == Kind::Hop || readers(**id).any(observes));
        let needed = reached(last.copied(), |id| self.inputs(id).iter().copied().filter(|it| carrying.contains(it)));
        self.program.operator_ids().map(|id| needed.contains(&id)).collect()
    }

    /// Whether the order of an operator's first input can change what the operator does.
    fn reads_order(&self, id: OperatorId) -> bool {
        let op = self.op(id);
        let has_order = self.first(id).is_some_and(|input| self.is_ordered(input));
        match op {
            Op::Batch(_) | Op::Snapshot(_) => true,
            Op::Inspect(_) => has_order,
            Op::KeyBy(_) => key_order::key(op).is_some(),
            Op::Output { .. } => has_order && self.program.shows_order(op),
            Op::Fold { step, .. } | Op::Reduce(step) => !step.has_attribute("commutative"),
            _ => op.properties().needs_order != Matters::Never,
        }
    }

    /// The stream that an operator's result has its order from.
    fn order_source(&self, id: OperatorId) -> Option<OperatorId> {
        writer(self.program, self.streams, id)
            .or(self.first(id).filter(|_| self.keeps_order(id) || *self.op(id) == Op::ArrivalOrder))
    }
}

/// Returns the `persist_to` of the log that `recover` replays.
pub fn writer(program: &Program, streams: &[Stream], recover: OperatorId) -> Option<OperatorId> {
    let (name, at) = program.operator(recover).op.recovers()?;
    let writes = |op: &Op| matches!(op, Op::PersistTo { log } if log == name);
    program.operator_ids().find(|id| writes(&program.operator(*id).op) && streams[id.index()].at == at)
}
