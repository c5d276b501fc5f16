//! A tick behind a barrier. Its shared values are functions of the sequence of rare events, or of a maximum, however these are batched.
//!
//! Each tick of a partition then stands for a tick of the source with the same frequent elements, and each rare event for a tick of
//! its own, which leaves the partitioned streams unaffected.

use super::require;
use crate::barrier::{Barrier, Emitters};
use crate::conditions::{Placing, synchronized_paths};
use crate::encode::{View, children_first};
use crate::operators::{TermKind, properties};
use std::collections::{BTreeMap, BTreeSet};
use suki_certificate::Distribution;
use suki_ir::reach::reached;
use suki_ir::{Kind, Op, OperatorId, Order, Shape, TickId};
use suki_subset::Value;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Flow {
    /// Partitioned, and empty for each key that has no input in this tick.
    Fresh,
    /// Partitioned, and may depend on earlier ticks.
    Kept,
    /// The `persist` before the shared maximum.
    Candidates,
    /// The rare events of this tick.
    Events,
    /// The rare events of all ticks so far.
    History,
    /// A shared value.
    Value,
}

impl Flow {
    fn is_shared(self) -> bool {
        matches!(self, Flow::Events | Flow::History | Flow::Value)
    }
}

fn reads_value(op: &Op) -> bool {
    matches!(op, Op::CrossSingleton | Op::FilterIfSome | Op::FilterIfNone)
}

impl Placing<'_> {
    pub(super) fn shared_tick(
        &self,
        logic: &View<'_>,
        readers: &[Vec<OperatorId>],
        barrier: &Barrier,
    ) -> Result<BTreeSet<OperatorId>, String> {
        let mut covered = BTreeSet::new();
        let sources = barrier.sources.iter().map(|origin| self.entry(readers, *origin, &mut covered));
        let sources: Vec<OperatorId> = sources.collect::<Result<_, _>>()?;
        let source = sources[0];
        let tick = self.stream(source).group().ok_or("the rare events enter no tick")?;
        require(self.view.program.tick(tick).at == self.stream(source).at, "a tick group is in two places")?;
        require(
            sources.iter().all(|id| self.stream(*id).group() == Some(tick)),
            "the rare events enter several ticks",
        )?;
        let flows = self.flows(readers, tick, &sources)?;
        if *self.op(source) == Op::Max {
            self.raises_without_order(logic, &flows, source)?;
        }
        let with = |wanted: Flow| flows.iter().filter(move |(_, flow)| **flow == wanted).map(|(id, _)| *id);
        let is_per_element = |id: OperatorId| {
            let op = self.op(id);
            op.kind() == Kind::Stateless || reads_value(op) || matches!(op, Op::Batch(_) | Op::AllTicks)
        };
        let has_keys = with(Flow::Kept).next().is_some() || !with(Flow::Fresh).all(is_per_element);
        require(
            !has_keys || self.idle_ticks[tick.index()],
            "a partitioned tick group is affected by ticks without input",
        )?;
        // A value of the atomic region lags by one tick, so together with any other value it would show how events were batched.
        let is_atomic = flows.keys().any(|id| *self.op(*id) == Op::AllTicksAtomic);
        require(
            !is_atomic || sources.len() == 1 && with(Flow::History).next().is_none(),
            "the shared values depend on the batching of events",
        )?;
        let is_exit = |id: &OperatorId| properties(self.op(*id)).term == TermKind::Exit;
        let emitters = |id: &OperatorId| (*id, if flows[id].is_shared() { Emitters::First } else { Emitters::All });
        let exits: BTreeMap<OperatorId, Emitters> = flows.keys().filter(|id| is_exit(id)).map(emitters).collect();
        require(
            exits == barrier.held,
            "the barrier does not hold exactly the results of its tick, each from the right partitions",
        )?;
        let bundles = synchronized_paths(logic);
        let fresh_inputs = |id| self.inputs(id).iter().copied().filter(|input| flows.get(input) == Some(&Flow::Fresh));
        let readers_of_value = reached(with(Flow::Fresh).filter(|id| reads_value(self.op(*id))), fresh_inputs);
        for (id, flow) in flows.iter().map(|(id, flow)| (*id, *flow)) {
            let (op, claim, origin) = (self.op(id), self.distribution(id), self.view.origins[id.index()]);
            let is_entry = properties(op).term == TermKind::Entry;
            let has_key = matches!(claim, Distribution::Hash(_));
            if is_entry && !has_key && bundles.iter().any(|(ends, _)| origin.is_some_and(|it| ends.contains(&it))) {
                return Err("one sender's elements may enter the tick out of order, over different paths".into());
            }
            let is_unordered = origin.is_some_and(|origin| self.written[origin.index()].order == Order::None);
            match flow {
                _ if flow.is_shared() && !is_exit(&id) => {
                    require(*claim == Distribution::Replicated, "a shared stream is not replicated")?
                }
                _ if *claim == Distribution::Replicated => return Err("a partitioned stream is not replicated".into()),
                _ if has_key => {
                    require(has_keys && matches!(flow, Flow::Fresh | Flow::Kept), "the stream has no key")?;
                    self.keyed_behind_barrier(id, tick)?;
                    // The shared value has no key, so it shows the order of requests with different keys.
                    if is_entry && readers_of_value.contains(&id) {
                        require(is_unordered, "a later element of a sequence may read an older shared state")?;
                        self.keeps_each_sender_together(logic, id)?;
                    }
                }
                Flow::Fresh | Flow::Kept if matches!(op, Op::Batch(_)) => {
                    require(is_unordered, "an ordered input of the tick is partitioned without a key")?;
                    self.scattered(self.inputs(id)[0])?;
                    self.keeps_each_sender_together(logic, id)?;
                }
                _ if is_exit(&id) => {
                    require(is_unordered, "an ordered result of the tick is partitioned without a key")?
                }
                Flow::Fresh | Flow::Kept => require(is_per_element(id), "state is partitioned without a key")?,
                Flow::Candidates | Flow::Events | Flow::History | Flow::Value => {}
            }
        }
        covered.extend(flows.into_keys());
        Ok(covered)
    }

    /// Returns the first operator in a tick that one origin of versions reaches. Adds a running value on the way to `covered`.
    fn entry(
        &self,
        readers: &[Vec<OperatorId>],
        origin: OperatorId,
        covered: &mut BTreeSet<OperatorId>,
    ) -> Result<OperatorId, String> {
        let first = if *self.op(origin) == Op::Max { origin } else { readers[origin.index()][0] };
        if self.stream(first).group().is_some() {
            return Ok(first);
        }
        let is_running = matches!(self.stream(first).shape, Shape::RunningSingleton | Shape::RunningOptional);
        let is_copied = *self.distribution(first) == Distribution::Replicated;
        require(is_running && is_copied && readers[first.index()].len() == 1, "the rare events enter no tick")?;
        covered.insert(first);
        Ok(readers[first.index()][0])
    }

    /// Checks the inputs that contribute to the shared `maximum`. One that has an order must have no key and no other use: a later
    /// request could otherwise read a maximum that lacks an earlier one.
    fn raises_without_order(
        &self,
        logic: &View<'_>,
        flows: &BTreeMap<OperatorId, Flow>,
        maximum: OperatorId,
    ) -> Result<(), String> {
        let is_batch = |id: &OperatorId| matches!(self.op(*id), Op::Batch(_));
        let is_partitioned = |id: &OperatorId| flows.get(id).is_some_and(|flow| !flow.is_shared());
        let inputs = |id| self.inputs(id).iter().copied().filter(move |input| !is_batch(&id) && is_partitioned(input));
        // The partitioned streams of the tick from which the given ones are computed.
        let upstream = |streams: Vec<OperatorId>| reached(streams.into_iter().filter(is_partitioned), inputs);
        let exits = flows.keys().copied().filter(|id| properties(self.op(*id)).term == TermKind::Exit);
        let requests = upstream(exits.collect());
        let has_key = |id: &OperatorId| matches!(self.distribution(*id), Distribution::Hash(_));
        let is_spread = |id: &OperatorId| is_batch(id) && (requests.contains(id) || has_key(id));
        require(
            !upstream(self.inputs(maximum).to_vec())
                .into_iter()
                .filter(is_spread)
                .any(|id| self.enters_in_order(logic, id)),
            "requests that contribute to the shared maximum have an order",
        )
    }

    /// Checks an operator whose result is partitioned by a key.
    fn keyed_behind_barrier(&self, id: OperatorId, tick: TickId) -> Result<(), String> {
        self.keys.over(&self.stream(self.inputs(id)[0]).element);
        match self.op(id) {
            Op::CrossSingleton => {
                let before = self.keys.of(self.hash(self.inputs(id)[0])?, &Value::Element)?;
                // The key must not read the shared value, for which `()` stands.
                let pair = Value::tuple(vec![Value::Element, Value::tuple(Vec::new())]);
                require(
                    !matches!(self.hash(id)?, suki_certificate::Key::Closure(_)),
                    "the key may read the shared value",
                )?;
                self.keys.pulled_back(self.hash(id)?, &pair, &before)?;
                self.keys.determined_by_first(self.hash(id)?)
            }
            Op::FilterIfSome | Op::FilterIfNone => self.same_key(id),
            _ => self.of_group(id, tick, "split-by-key"),
        }
    }

    /// Classifies the operators of a tick group, and its exits. All shared streams derive from `sources`.
    fn flows(
        &self,
        readers: &[Vec<OperatorId>],
        tick: TickId,
        sources: &[OperatorId],
    ) -> Result<BTreeMap<OperatorId, Flow>, String> {
        const MIXED: &str = "the tick uses its shared state in a way that depends on batching or partitioning";
        let is_inside = |id: &OperatorId| self.stream(*id).group() == Some(tick);
        let inside = |id: OperatorId| self.inputs(id).iter().copied().filter(is_inside);
        let is_deferred = |id: OperatorId| properties(self.op(id)).term == TermKind::Deferred;
        let needs = |node: usize| {
            let id = OperatorId::new(node);
            inside(id).filter(|_| !is_deferred(id)).map(OperatorId::index).collect()
        };
        let order = children_first(self.view.program.operators.len(), needs).map_err(|_| MIXED)?;
        let mut flows = BTreeMap::new();
        for id in order.into_iter().map(OperatorId::new).filter(|id| is_inside(id) || inside(*id).next().is_some()) {
            let inputs: Vec<Flow> = inside(id).filter_map(|input| flows.get(&input).copied()).collect();
            let flow = match self.op(id) {
                Op::Batch(_) if sources.contains(&id) => Some(Flow::Events),
                Op::Snapshot(_) | Op::Max if sources.contains(&id) => Some(Flow::Value),
                Op::Persist if *self.op(sources[0]) == Op::Max && self.inputs(sources[0]) == [id] => {
                    (inputs == [Flow::Fresh]).then_some(Flow::Candidates)
                }
                Op::DeferTick { init: None } => Some(Flow::Kept),
                _ => self.flow(id, &inputs, &readers[id.index()]),
            };
            flows.insert(id, flow.ok_or(MIXED)?);
        }
        let defers_shared = |id: &OperatorId| is_deferred(*id) && inside(*id).any(|input| flows[&input].is_shared());
        require(!flows.keys().any(defers_shared), MIXED)?;
        Ok(flows)
    }

    /// Returns the flow of an operator whose inputs within the tick have the flows `inputs`, if that use is allowed.
    fn flow(&self, id: OperatorId, inputs: &[Flow], readers: &[OperatorId]) -> Option<Flow> {
        use Flow::{Events, Fresh, History, Kept, Value};
        let (op, stream) = (self.op(id), self.stream(id));
        let keeps_value = matches!(op, Op::Map(_) | Op::Filter(_) | Op::FilterMap(_));
        let is_stage = keeps_value || matches!(op, Op::FlatMap(_) | Op::Unordered);
        let is_partitioned = inputs.iter().all(|flow| matches!(flow, Fresh | Kept))
            && matches!(stream.shape, Shape::Collection | Shape::Keyed)
            && stream.atomic.is_none();
        // Each partition has another value of such an aggregate, but no reader can tell.
        let is_constant = |reader: &OperatorId| matches!(self.op(*reader), Op::Map(f) if self.keys.subset.over(&stream.element).is_constant(f.text()));
        let is_unread = || op.kind() == Kind::Aggregate && readers.iter().all(is_constant);
        match (op, inputs) {
            (_, [flow @ (Events | History)]) if is_stage => Some(*flow),
            (Op::AllTicks | Op::AllTicksAtomic | Op::EndAtomic, [Events]) | (Op::Union, [Events, Events]) => {
                Some(Events)
            }
            (Op::Persist, [Events]) => Some(History),
            (Op::KeyBy(_), [History]) | (Op::Values | Op::Keys | Op::Entries, [Value]) => Some(History),
            (_, [Events]) if op.kind() == Kind::Aggregate && stream.atomic.is_some() => Some(Value),
            (_, [History]) if op.kind() == Kind::Aggregate || matches!(op, Op::First | Op::Last) => Some(Value),
            (_, [Value]) if keeps_value || matches!(op, Op::Snapshot(_)) => Some(Value),
            (_, [Value, Value]) if reads_value(op) || *op == Op::UnwrapOr => Some(Value),
            (_, [Fresh | Events]) if stream.shape == Shape::Singleton && (op.is_constant_fold() || is_unread()) => {
                Some(Value)
            }
            (_, [Fresh, Value]) if reads_value(op) => Some(Fresh),
            _ if !is_partitioned => None,
            (Op::Batch(_), []) | (Op::Union, [Fresh, Fresh]) | (Op::AntiJoin, [Fresh, _]) => Some(Fresh),
            (Op::Join { .. }, [Fresh, _] | [_, Fresh]) | (Op::AllTicks | Op::Scan { .. } | Op::Unique, [Fresh]) => {
                Some(Fresh)
            }
            (_, [Fresh]) if matches!(op.kind(), Kind::Stateless | Kind::Aggregate) => Some(Fresh),
            _ => (op.kind() != Kind::Effect).then_some(Kept),
        }
    }
}
