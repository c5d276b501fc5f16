//! Writes the operators of barriers.

use super::{Decoder, Wire};
use crate::analyses::barrier::{Flow, NAME, Results, SharedScan, SharedTick};
use crate::analyses::space::{Choice, SiteIndex};
use crate::limits::{RAISES_RATE, RARE_RATE_STEPS};
use crate::{Distribution, Placement};
use std::collections::BTreeMap;
use suki_ir::barrier::Step;
use suki_ir::{Fact, Op, Operator, OperatorId};
use suki_subset::Gathering;

fn rate_fact(rate: f64) -> Fact {
    Fact::Rate((rate * RARE_RATE_STEPS).round() / RARE_RATE_STEPS)
}

impl Decoder<'_> {
    /// Writes the operand of `choice` that the site `need` provides. Rare events get a channel to all partitions.
    pub(super) fn operand(&mut self, site: SiteIndex, choice: &Choice, need: SiteIndex) -> Wire {
        let (role, input) = (self.space.sites[site].place.role, self.emit(need));
        if choice.rule != NAME || self.space.sites[need].place.role == role {
            return input;
        }
        let op = Op::Replicate { to: self.helpers.location(role) };
        let id = self.push("replicate", op, vec![input], Distribution::Replicated);
        self.assign_name(id, self.space.sites[need].stream, true);
        Wire::Operator(id)
    }

    /// Writes the ordered input of a scan behind a barrier, from its frequent operands and the `replicate` of each rare one.
    pub(super) fn events(&mut self, scan: &SharedScan, operands: &[Wire], spread: &Distribution) -> Wire {
        let (frequent, rare) = operands.split_at(scan.frequent.len());
        // All rare events share the first channel. The other ones become unions at the root process.
        if let Wire::Operator(first) = rare[0] {
            for other in &rare[1..] {
                let Wire::Operator(other) = *other else { continue };
                let earlier = std::mem::replace(&mut self.wires[first.index()][0], Wire::Operator(other));
                self.wires[other.index()].insert(0, earlier);
                self.plan.operators[other.index()].op = Op::Union;
                self.placements[other.index()] =
                    Placement { rule: "implement-union".into(), distribution: Distribution::One };
                for id in [first, other] {
                    self.streams[id.index()] = None;
                    self.suggestions.remove(&id);
                    self.plan.operators[id.index()].facts.clear();
                }
            }
        }
        let union = frequent[1..].iter().chain([&rare[0]]).fold(frequent[0], |left, right| {
            Wire::Operator(self.push(NAME, Op::Union, vec![left, *right], spread.clone()))
        });
        let order = Wire::Operator(self.push(NAME, Op::ArrivalOrder, vec![union], spread.clone()));
        for (wire, written) in [(union, scan.union), (order, scan.order)] {
            if let (Wire::Operator(id), Some(class)) = (wire, self.encoded.classes[written.index()]) {
                self.assign_name(id, self.encoded.graph.find(class), false);
            }
        }
        self.origin(OperatorId::new(self.plan.operators.len() - 1), scan.order);
        order
    }

    /// Adds the barriers to a plan whose operators have their inputs.
    pub(super) fn add_barriers(&mut self) {
        let barriers = &self.encoded.barriers;
        for scan in &barriers.scans {
            self.add_to_scan(scan);
        }
        for tick in &barriers.ticks {
            if self.plan.parts(self.plan.tick(tick.tick).at) > 1 {
                self.add_to_tick(tick);
            }
        }
    }

    fn add_to_scan(&mut self, shared: &SharedScan) -> Option<()> {
        let order = self.planned(shared.order)?;
        let scan = self.plan.operator_ids().find(|id| self.plan.operator(*id).inputs == [order])?;
        let events = *self.plan.operator(self.input(order)).inputs.last()?;
        let (own, signals) = self.announce(events, &shared.rare)?;
        let mut results = scan;
        if let Results::Gathered(gathering) = &shared.results {
            results = self.gather(shared, gathering, [scan, events, own])?;
        } else if let Results::Muted(unmuted) = &shared.results {
            let mut end = self.add(Op::Barrier(Step::End), &[events]);
            if let Some(filter) = unmuted {
                let sweeps = self.add(Op::Filter(filter.clone()), &[events]);
                let early = self.add(Op::Barrier(Step::End), &[sweeps]);
                end = self.add(Op::Union, &[end, early]);
            }
            let marks = self.add(Op::Union, &[own, end]);
            results = self.insert_after(results, Step::Mute, Some(marks));
        }
        self.insert_after(results, Step::Hold, Some(signals));
        Some(())
    }

    /// Puts the operators that merge partial results between a scan and its readers, and returns the last one.
    fn gather(&mut self, shared: &SharedScan, gathering: &Gathering, inputs: [OperatorId; 3]) -> Option<OperatorId> {
        let ([scan, events, _], encoded) = (inputs, self.encoded);
        let helper = self.plan.operator(events).op.target()?;
        let result = encoded.graph.analysis.lineage.subset().qualified(&encoded.streams()[shared.scan.index()].element);
        let operators = gathering.operators(&result, helper, self.plan.parts(helper));
        let last = OperatorId::new(self.plan.operators.len() + operators.len() - 1);
        self.redirect(scan, last);
        let (mut ids, rate) = (inputs.to_vec(), self.rate_of(&shared.rare));
        for Operator { op, inputs, name, annotation, .. } in operators {
            let facts = match name.as_deref() {
                Some("barrier_partials") => vec![rate_fact(rate * f64::from(self.plan.parts(helper)))],
                Some("barrier_merged") => vec![rate_fact(rate)],
                Some("barrier_packed") => vec![Fact::Selectivity(1.0)],
                _ => Vec::new(),
            };
            let id = self.add(op, &Vec::from_iter(inputs.iter().map(|input| ids[input.index()])));
            let added = &mut self.plan.operators[id.index()];
            (added.name, added.annotation, added.facts) = (name, annotation, facts);
            ids.push(id);
        }
        let sizes = self.plan.operator(scan).facts.iter().filter(|fact| matches!(fact, Fact::Bytes(_)));
        self.plan.operators[last.index()].facts = sizes.cloned().collect();
        Some(last)
    }

    fn add_to_tick(&mut self, shared: &SharedTick) -> Option<()> {
        let (encoded, mut planned) = (self.encoded, BTreeMap::new());
        let is_exit = |id: &OperatorId| matches!(encoded.program().operator(*id).op, Op::AllTicks | Op::EndAtomic);
        for (written, _) in shared.flows.iter().filter(|(id, flow)| flow.is_shared() && !is_exit(id)) {
            let yields =
                |id: &OperatorId| self.streams[id.index()].is_some_and(|it| encoded.view().is_class_of(*written, it));
            for id in self.plan.operator_ids().filter(yields).collect::<Vec<_>>() {
                self.placements[id.index()] = Placement { rule: NAME.into(), distribution: Distribution::Replicated };
                planned.entry(*written).or_insert(id);
            }
        }
        let sources: Vec<OperatorId> =
            shared.sources.iter().map(|id| planned.get(id).copied()).collect::<Option<_>>()?;
        let channel = |source: &OperatorId| match self.plan.operator(*source).op {
            Op::Snapshot(_) => self.input(self.input(*source)),
            _ => self.input(*source),
        };
        let channels: Vec<OperatorId> = sources.iter().map(channel).collect();
        let signals = match shared.rare.len() {
            1 => self.announce(channels[0], &shared.rare)?.1,
            2.. => {
                let events = self.sequence(&channels, &shared.rare);
                self.announce(events, &shared.rare)?.1
            }
            0 => {
                let (source, input) = (sources[0], self.input(sources[0]));
                let at = self.plan.tick(shared.tick).at;
                let values = self.add(Op::AllTicks, &[source]);
                let instances = self.plan.parts(at) * self.plan.members(at);
                self.plan.operators[values.index()].name = Some("barrier_values".into());
                self.plan.operators[values.index()].facts.push(Fact::Rate(f64::from(instances) / RAISES_RATE.recip()));
                let own = self.add(Op::Barrier(Step::Raise), &[values]);
                let (received, signals) = self.exchange_signals(own, Op::Replicate { to: at });
                let versions = self.add(Op::Barrier(Step::Version), &[received]);
                let batch = self.add(Op::Batch(shared.tick), &[versions]);
                self.plan.operators[input.index()].inputs = vec![self.add(Op::Union, &[self.input(input), batch])];
                signals
            }
        };
        for (exit, flow) in shared.flows.iter().filter(|(id, _)| is_exit(id)) {
            let Some(mut results) = self.planned(*exit) else { continue };
            if *flow == Flow::Events {
                results = self.insert_after(results, Step::Once, None);
            }
            self.insert_after(results, Step::Hold, Some(signals));
        }
        Some(())
    }

    /// Puts the events of a `replicate` in order, and counts them. Returns the signals of each partition itself, and all signals.
    fn announce(&mut self, events: OperatorId, rare: &[OperatorId]) -> Option<(OperatorId, OperatorId)> {
        let replicate = Some(self.plan.operator(events).op.clone()).filter(|op| matches!(op, Op::Replicate { .. }))?;
        self.plan.operators[events.index()].inputs = vec![self.add(Op::ArrivalOrder, &[self.input(events)])];
        self.label_events(events, rare);
        let own = self.add(Op::Barrier(Step::Begin), &[events]);
        Some((own, self.exchange_signals(own, replicate).1))
    }

    /// Gives a name and the rate of the source's streams `rare` to the operator `events`.
    pub(super) fn label_events(&mut self, events: OperatorId, rare: &[OperatorId]) {
        self.plan.operators[events.index()].name.get_or_insert_with(|| "barrier_events".into());
        let rate = self.rate_of(rare);
        let facts = &mut self.plan.operators[events.index()].facts;
        facts.retain(|fact| !matches!(fact, Fact::Rate(_) | Fact::Selectivity(_)));
        facts.push(rate_fact(rate));
    }

    /// Returns the rate of the streams `rare`. The source may state it only after their events have entered a tick.
    fn rate_of(&self, rare: &[OperatorId]) -> f64 {
        rare.iter().filter_map(|id| self.shared_events(*id)).map(self.rates).sum()
    }

    /// Sends the signals `own` to all partitions. Returns the signals that a partition receives, and their union with its own.
    fn exchange_signals(&mut self, own: OperatorId, replicate: Op) -> (OperatorId, OperatorId) {
        let received = self.add(replicate, &[own]);
        let signals = self.add(Op::Union, &[own, received]);
        for (id, name) in [(own, "barrier_own"), (received, "barrier_received"), (signals, "barrier_signals")] {
            self.plan.operators[id.index()].name = Some(name.into());
        }
        (received, signals)
    }

    /// Puts a step between a stream and its readers.
    fn insert_after(&mut self, stream: OperatorId, step: Step, signals: Option<OperatorId>) -> OperatorId {
        self.redirect(stream, OperatorId::new(self.plan.operators.len()));
        self.add(Op::Barrier(step), &Vec::from_iter(std::iter::once(stream).chain(signals)))
    }

    /// Makes the readers of the stream `old` read `new`.
    fn redirect(&mut self, old: OperatorId, new: OperatorId) {
        let inputs = self.plan.operators.iter_mut().flat_map(|operator| &mut operator.inputs);
        inputs.filter(|input| **input == old).for_each(|input| *input = new);
    }

    pub(super) fn add(&mut self, op: Op, inputs: &[OperatorId]) -> OperatorId {
        let id = self.push(NAME, op, Vec::new(), Distribution::Any);
        self.plan.operators[id.index()].inputs = inputs.to_vec();
        id
    }

    pub(super) fn input(&self, id: OperatorId) -> OperatorId {
        self.plan.operator(id).inputs[0]
    }

    /// Returns the operator of the plan that has the origin `written`.
    fn planned(&self, written: OperatorId) -> Option<OperatorId> {
        self.origins.iter().find(|origin| origin.source == written).map(|origin| origin.plan)
    }
}

/// Returns whether `split-behind-barrier` placed an operator at a helper with only one partition. Such a plan is useless and invalid.
pub fn is_degenerate(decoded: &super::Decoded) -> bool {
    decoded.placements.iter().any(|placement| {
        placement.rule == crate::analyses::barrier::NAME && placement.distribution == Distribution::One
    })
}
