//! Every lasting state that an input reaches is on disk before a result of that input passes a `#[synced]` hop or `ready`.
//!
//! Such a *commit* waits for the log of each process that its element has passed, and for no other. A process logs an input once
//! for all its own states. So no exchange may lie between a state and the point at which an input gets a second result.

use super::{Broken, Classes, Flow, Graph, reached};
use crate::conditions::Keys;
use crate::conditions::volatility::Volatility;
use std::collections::BTreeSet;
use suki_ir::{Fact, Kind, LocationId, Op, OperatorId};

/// The commits and lasting states of one lazy fault domain.
struct Domain<'a> {
    graph: &'a Graph<'a>,
    commits: BTreeSet<OperatorId>,
    states: BTreeSet<OperatorId>,
    before_commit: BTreeSet<OperatorId>,
    /// The states, and the streams that reach one without passing a volatile stream.
    up_to_state: BTreeSet<OperatorId>,
}

/// Returns the operators of the plan that a commit does not wait for, although it does in the source.
pub(super) fn uncovered(source: &Graph<'_>, plan: &Graph<'_>, classes: &Classes, keys: &Keys<'_>) -> Vec<Broken> {
    let (program, mut broken) = (plan.view.program, Vec::new());
    for at in program.location_ids().filter(|at| program.location(*at).wishes.lazy) {
        let domain = Domain::of(plan, at);
        let written = Domain::of(source, plan.view.domains[at.index()]);
        let mut refuse = |ids: Vec<OperatorId>, reason: &str| {
            broken.extend(ids.into_iter().map(|id| (id, format!("a synced result or `ready` {reason}"))));
        };
        refuse(domain.exchanges_beside_commits(keys), "may leave before the state behind this exchange is on disk");
        refuse(domain.apart_from_unrelated(), "relies on one log for all state, but this operator has another");
        for hop in written.shared().filter(|id| source.flow(*id) == Flow::Hop) {
            let is_copy = |id: &OperatorId| plan.flow(*id) == Flow::Hop && classes.are_equal(hop, *id);
            let copies = Vec::from_iter(domain.before_commit.union(&domain.up_to_state).copied().filter(is_copy));
            if copies.len()
                > source.ids().filter(|id| classes.source[id.index()] == classes.source[hop.index()]).count()
            {
                refuse(copies, "waits for only one copy of this input");
            }
        }
    }
    broken
}

impl<'a> Domain<'a> {
    fn of(graph: &'a Graph<'a>, at: LocationId) -> Self {
        let (program, volatility) = (graph.view.program, Volatility::of(graph.view));
        let reads_here = |id: &OperatorId| {
            graph.inputs(*id).first().is_some_and(|input| program.root_of(graph.view.streams[input.index()].at) == at)
        };
        let is_commit = |id: &OperatorId| match graph.flow(*id) {
            Flow::Hop => program.operator(*id).facts.contains(&Fact::Synced),
            _ => *graph.op(*id) == Op::Ready,
        };
        let is_lasting = |id: &OperatorId| !volatility.is_volatile(*id);
        // Other stateful operators must be volatile at a lazy location.
        let is_state = |id: &OperatorId| graph.flow(*id) == Flow::Scan || *graph.op(*id) == Op::Merge;
        let commits: BTreeSet<OperatorId> = graph.ids().filter(reads_here).filter(is_commit).collect();
        let states: BTreeSet<OperatorId> = graph.ids().filter(reads_here).filter(is_state).filter(is_lasting).collect();
        let before_commit = reached(commits.iter().map(|id| graph.inputs(*id)[0]), |id| graph.local_inputs(id));
        let up_to_state = reached(states.iter().copied(), |id| graph.local_inputs(id).filter(is_lasting));
        Self { graph, commits, states, before_commit, up_to_state }
    }

    /// Lists the streams that lead both to a commit and to a state.
    fn shared(&self) -> impl Iterator<Item = OperatorId> {
        self.before_commit.intersection(&self.up_to_state).copied()
    }

    /// Returns the exchanges that take one result of an input to a state, while another result may be committed.
    fn exchanges_beside_commits(&self, keys: &Keys<'_>) -> Vec<OperatorId> {
        let graph = self.graph;
        let towards_state = |id| graph.local_readers(id).filter(|reader| self.up_to_state.contains(reader));
        let leads_to_commit = |id: &OperatorId| {
            self.commits.contains(id) || graph.flow(*id) != Flow::Hop && self.before_commit.contains(id)
        };
        // A filter whose elements bypass all state may select the requests that commit earlier ones.
        let requests = reached(self.states.iter().copied(), |id| graph.local_inputs(id));
        let mut beside = Vec::new();
        for id in self.shared() {
            let has_rival = |reader: &OperatorId| {
                let is_apart =
                    |other: &OperatorId| requests.contains(other) && graph.are_exclusive(keys, id, [*reader, *other]);
                let committing = graph.readers[id.index()].iter().filter(|other| leads_to_commit(other));
                committing.filter(|other| *other == reader || !is_apart(other)).count()
                    > usize::from(leads_to_commit(reader))
            };
            beside.extend(towards_state(id).filter(|reader| has_rival(reader) || !self.is_one_to_one(id)));
            beside.extend((graph.op(id).name() == "replicate").then_some(id));
        }
        reached(beside, towards_state).into_iter().filter(|id| graph.flow(*id) == Flow::Move).collect()
    }

    /// Returns whether an operator yields at most one element for each input, and remembers none.
    fn is_one_to_one(&self, id: OperatorId) -> bool {
        let op = self.graph.op(id);
        match op.kind() {
            Kind::Stateless => op.name() != "flat_map",
            Kind::Ordered => self.graph.flow(id) == Flow::Choice,
            Kind::Keyed | Kind::Aggregate | Kind::InTick => false,
            Kind::Source | Kind::Hop | Kind::Move | Kind::Effect | Kind::Boundary | Kind::Sink => true,
        }
    }

    /// Returns the states and commits outside the root process, if a state has no input in common with any commit, or a synced
    /// hop none with any state. Only a common log relates these.
    fn apart_from_unrelated(&self) -> Vec<OperatorId> {
        let graph = self.graph;
        let related = reached(self.shared(), |id| graph.local_readers(id));
        let synced = self.commits.iter().filter(|id| graph.flow(**id) == Flow::Hop);
        let all = synced.chain(&self.states).copied();
        if self.commits.is_empty()
            || self.states.is_empty()
            || all.clone().all(|id| related.contains(&graph.inputs(id)[0]))
        {
            return Vec::new();
        }
        let place = |id: &OperatorId| graph.view.streams[graph.inputs(*id)[0].index()].at;
        all.filter(|id| graph.view.program.root_of(place(id)) != place(id)).collect()
    }
}
