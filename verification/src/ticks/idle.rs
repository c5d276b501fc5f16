//! Tick groups to which a tick without input makes no difference.

use super::remainder::{Remainder, remainder};
use crate::encode::children_first;
use crate::operators::{Idles, Properties, Silent, properties};
use std::collections::{BTreeMap, BTreeSet};
use suki_ir::{Op, OperatorId, Program, Shape, Stream, TickId};
use suki_subset::Subset;

/// By tick of the source, whether its group yields nothing and keeps its state when nothing comes.
pub fn idle_ticks(source: &Program, streams: &[Stream], subset: &Subset) -> Vec<bool> {
    let group = |tick| Group { source, streams, subset, tick: TickId::new(tick) };
    (0..source.ticks.len()).map(|tick| group(tick).is_idle()).collect()
}

struct Group<'a> {
    source: &'a Program,
    streams: &'a [Stream],
    subset: &'a Subset,
    tick: TickId,
}

impl Group<'_> {
    fn has(&self, id: OperatorId) -> bool {
        self.streams[id.index()].group() == Some(self.tick)
    }

    fn is_idle(&self) -> bool {
        let count = self.source.operators.len();
        let defers = |id: OperatorId| self.properties(id).idles == Idles::IfKept;
        let inside = |node: usize| {
            // What goes round is read in the next tick only.
            if defers(OperatorId::new(node)) {
                return Vec::new();
            }
            let inputs = self.source.operators[node].inputs.iter().filter(|input| self.has(**input));
            inputs.map(|input| input.index()).collect()
        };
        let Ok(order) = children_first(count, inside) else { return false };
        // What yields nothing when nothing comes, and what then yields the same again.
        let (mut silent, mut steady) = (BTreeSet::new(), BTreeSet::new());
        // What then yields exactly what a `defer_tick` does.
        let mut kept = BTreeMap::new();
        let inside = self.source.operator_ids().filter(|id| self.has(*id) && defers(*id));
        let remainders: Vec<Remainder> =
            inside.filter_map(|id| remainder(self.source, self.streams, self.subset, id)).collect();
        for id in order.into_iter().map(OperatorId::new) {
            let inputs = &self.source.operator(id).inputs;
            if !self.has(id) && !inputs.iter().any(|input| self.has(*input)) {
                continue;
            }
            if !self.is_harmless(id, &silent, &steady) {
                return false;
            }
            // Without news, of no group that waits something is made.
            let waits = |known: &&Remainder| known.chosen == id && kept.get(&known.all) == Some(&known.defer);
            if self.is_silent(id, &silent) || remainders.iter().any(|known| waits(&known)) {
                silent.insert(id);
            } else if self.properties(id).silent == Silent::Steady
                || !inputs.is_empty() && inputs.iter().all(|input| steady.contains(input)) && !self.opens_value(id)
            {
                steady.insert(id);
            }
            let remains = |known: &&Remainder| {
                let all_wait = silent.contains(&known.chosen) && kept.get(&known.all) == Some(&known.defer);
                all_wait && self.source.operator(known.defer).inputs[0] == id
            };
            let remaining = remainders.iter().find(remains).map(|known| known.defer);
            if let Some(defer) = remaining.or_else(|| self.hands_on(id, &silent, &kept)) {
                kept.insert(id, defer);
            }
        }
        let keeps = |id: OperatorId| kept.get(&self.source.operator(id).inputs[0]) == Some(&id);
        self.source.operator_ids().filter(|id| self.has(*id) && defers(*id)).all(keeps)
    }

    /// The `defer_tick` whose elements the operator yields, no more and no fewer, in a tick without input.
    fn hands_on(
        &self,
        id: OperatorId,
        silent: &BTreeSet<OperatorId>,
        kept: &BTreeMap<OperatorId, OperatorId>,
    ) -> Option<OperatorId> {
        let operator = self.source.operator(id);
        match (&operator.op, operator.inputs.as_slice()) {
            (Op::DeferTick { .. }, _) => Some(id),
            (Op::Union | Op::AntiJoin, [all, none]) if silent.contains(none) => kept.get(all).copied(),
            (Op::Union, [none, all]) if silent.contains(none) => kept.get(all).copied(),
            _ => None,
        }
    }

    /// Whether it makes elements of a value. They are there in the first tick, even if nothing comes, and in none before.
    fn opens_value(&self, id: OperatorId) -> bool {
        let operator = self.source.operator(id);
        let is_value = |id: &OperatorId| self.streams[id.index()].shape == Shape::Singleton;
        matches!(operator.op, Op::FlatMap(_)) && operator.inputs.iter().any(is_value)
    }

    fn properties(&self, id: OperatorId) -> &'static Properties {
        properties(&self.source.operator(id).op)
    }

    /// Whether an idle tick neither changes what the operator keeps nor lets anything out.
    fn is_harmless(&self, id: OperatorId, silent: &BTreeSet<OperatorId>, steady: &BTreeSet<OperatorId>) -> bool {
        let first = |of: &BTreeSet<OperatorId>| of.contains(&self.source.operator(id).inputs[0]);
        match self.properties(id).idles {
            // What goes round is known at the end.
            Idles::Always | Idles::IfKept => true,
            Idles::IfSilent => first(silent),
            Idles::IfSteady => first(steady),
            Idles::Never => false,
        }
    }

    fn is_silent(&self, id: OperatorId, silent: &BTreeSet<OperatorId>) -> bool {
        let inputs = &self.source.operator(id).inputs;
        let is_value = self.streams[id.index()].shape == Shape::Singleton;
        let nothing = |position: usize| inputs.get(position).is_some_and(|input| silent.contains(input));
        match self.properties(id).silent {
            Silent::Always => true,
            Silent::First => nothing(0) && !is_value,
            Silent::Both => nothing(0) && nothing(1),
            Silent::Either => nothing(0) || nothing(1),
            Silent::Steady | Silent::Never => false,
        }
    }
}
