//! The role of a program in a check, and the guarantees that a source loses because its plan partitions a state.

use suki_ir::{LocationId, Op, OperatorId, Program, Shape, Stream, TickId};

/// The role of a program in a check.
#[derive(Clone, Copy)]
pub(crate) enum Role<'a> {
    /// A program by itself. It may do whatever the language allows.
    Program,
    /// The source of this plan. It has no order across the keys of any state that the plan partitions.
    SourceOf(&'a Program),
    /// A plan. Its processes keep the results of one element together even after `unordered()`, which plans may add, and keep the
    /// order of a `flat_map`, which unpacks the results of several elements.
    Plan,
}

/// The states that a plan partitions.
#[derive(Default)]
pub(super) struct Partitioned<'a> {
    /// The locations at which partitions order or batch a stream without keys.
    locations: Vec<&'a str>,
    /// The locations that have partitions.
    domains: Vec<&'a str>,
    /// The location of each `scan` and tick, its step or name, and whether it runs at partitions.
    states: Vec<(&'a str, &'a str, bool)>,
}

impl<'a> Partitioned<'a> {
    pub fn of(role: Role<'a>) -> Self {
        let Role::SourceOf(plan) = role else { return Self::default() };
        let (streams, mut found) = (suki_ir::infer(plan).0, Self::default());
        let helpers = plan.location_ids().filter(|at| plan.parts(*at) > 1);
        found.domains.extend(helpers.map(|at| domain(plan, at)));
        found.states.extend(plan.ticks.iter().map(|it| (domain(plan, it.at), it.name.as_str(), plan.parts(it.at) > 1)));
        for (id, stream) in plan.operator_ids().zip(&streams) {
            let (at, is_partitioned) = (domain(plan, stream.at), plan.parts(stream.at) > 1);
            if let Op::Scan { step, .. } = &plan.operator(id).op {
                found.states.push((at, step.text(), is_partitioned));
            }
            if is_partitioned && is_unkeyed_choice(plan, &streams, id) {
                found.locations.push(at);
            }
        }
        found
    }

    /// Returns whether an operator of the source may ignore the order of each sender, because it orders elements of unknown keys.
    pub(crate) fn waives_sender_order(&self, source: &Program, streams: &[Stream], id: OperatorId) -> bool {
        self.locations.contains(&domain(source, streams[id.index()].at)) && is_unkeyed_choice(source, streams, id)
    }

    /// Returns whether the plan partitions a `scan` of the source.
    pub fn has_scan(&self, source: &Program, streams: &[Stream], id: OperatorId) -> bool {
        let at = domain(source, streams[id.index()].at);
        matches!(&source.operator(id).op, Op::Scan { step, .. } if self.has(at, step.text()))
    }

    /// Returns whether the plan partitions a tick of the source, and all state of that tick has a key.
    pub(crate) fn has_keyed_tick(&self, source: &Program, streams: &[Stream], tick: TickId) -> bool {
        let is_value = |it: &Stream| it.clock == Some(tick) && matches!(it.shape, Shape::Singleton | Shape::Optional);
        self.has(domain(source, source.tick(tick).at), &source.tick(tick).name) && !streams.iter().any(is_value)
    }

    /// Looks up a state. One that the plan has rewritten counts as partitioned if its location has partitions.
    fn has(&self, at: &str, name: &str) -> bool {
        let mut copies = self.states.iter().filter(|(other, text, _)| (*other, *text) == (at, name)).peekable();
        if copies.peek().is_none() { self.domains.contains(&at) } else { copies.any(|(.., is_split)| *is_split) }
    }
}

fn domain(program: &Program, at: LocationId) -> &str {
    &program.location(program.root_of(at)).name
}

/// Returns whether an operator fixes an order or a tick for a stream that has no keys.
fn is_unkeyed_choice(program: &Program, streams: &[Stream], id: OperatorId) -> bool {
    matches!(program.operator(id).op, Op::ArrivalOrder | Op::Batch(_)) && streams[id.index()].shape != Shape::Keyed
}
