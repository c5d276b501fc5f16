//! Transfers the names and facts of the source to the equal streams of a plan.

use crate::analyses::Encoded;
use crate::analyses::reached;
use crate::{Logical, Origin};
use egg::Id;
use rustc_hash::{FxHashMap, FxHashSet};
use std::collections::{BTreeMap, BTreeSet};
use std::mem::discriminant;
use suki_ir::check::Closedness;
use suki_ir::combiner::PARTIAL_SUFFIX;
use suki_ir::state::{NARROWED_JOIN, identifier};
use suki_ir::{Fact, HASH_START, Kind, Op, Operator, OperatorId, Program, hash_text};

/// The source operators that yield each class, and the names that the plan has used.
pub(super) struct Names {
    by_class: FxHashMap<Id, Vec<OperatorId>>,
    /// The selectivities that the source declares, by operator.
    selectivities: FxHashMap<Op, Fact>,
    taken: FxHashSet<String>,
}

impl Names {
    pub fn of(encoded: &Encoded) -> Self {
        let mut by_class: FxHashMap<Id, Vec<OperatorId>> = FxHashMap::default();
        for (operator, class) in encoded.program().operator_ids().zip(&encoded.classes) {
            if let Some(class) = class {
                by_class.entry(encoded.graph.find(*class)).or_default().push(operator);
            }
        }
        for (variable, definition) in &encoded.definitions {
            by_class.entry(encoded.graph.find(*definition)).or_default().push(*variable);
        }
        // A stream without its order has the same elements.
        let without =
            Vec::from_iter(by_class.iter().map(|(class, of)| (encoded.view().without_order(*class), of.clone())));
        for (class, of) in without {
            by_class.entry(class).or_insert(of);
        }
        let mut selectivities = FxHashMap::default();
        for operator in &encoded.program().operators {
            if let Some(stated) = operator.facts.iter().find(|fact| matches!(fact, Fact::Selectivity(_))) {
                selectivities.entry(operator.op.clone()).or_insert_with(|| stated.clone());
            }
        }
        Self { by_class, selectivities, taken: FxHashSet::default() }
    }

    /// Gives `operator`, which yields the stream of class `stream`, the name and the facts of the source's operator.
    /// An exchange (`moved`) gets only the facts that hold at every place. Returns the source's name if the operator does not
    /// get it, because it is an exchange or the name is taken.
    pub fn assign_name(
        &mut self,
        encoded: &Encoded,
        operator: &mut Operator,
        stream: Id,
        moved: bool,
    ) -> Option<String> {
        if matches!(operator.op, Op::Join { .. }) && !self.knows(stream) {
            // The `_` silences warnings about growth, which concern the written joins and are reported there.
            let name = self.joined(encoded, stream).map(|name| format!("_{}", name.trim_start_matches('_')));
            operator.name = name.filter(|name| self.taken.insert(name.clone()));
        }
        let sources = self.by_class.get(&stream).map_or(&[][..], Vec::as_slice);
        let same_op = |id: &&OperatorId| encoded.program().operator(**id).op.name() == operator.op.name();
        let source = sources.iter().find(same_op).or(sources.first())?;
        let source = encoded.program().operator(*source);
        let kept = |fact: &&Fact| match fact {
            Fact::Routed
            | Fact::FixedAddress
            | Fact::Balanced
            | Fact::Selectivity(_)
            | Fact::AtLeastOnce
            | Fact::Piggyback => !moved && source.op.name() == operator.op.name(),
            Fact::Keys(_) | Fact::HotKey(_) => !moved,
            // These facts belong to one network operator of the source, not to others that carry the same stream.
            Fact::Lossy | Fact::Synced => false,
            Fact::Agree { .. } | Fact::Accept(_) => false,
            Fact::Volatile => !moved && !encoded.is_definition(stream),
            Fact::Rate(_) | Fact::Bytes(_) | Fact::InFlight(_) | Fact::Fd { .. } | Fact::Unique(_) => true,
        };
        operator.facts = source.facts.iter().filter(kept).cloned().collect();
        if !moved {
            let is_needed = encoded.constraints(stream).closedness != Closedness::Closed;
            let of_any = || sources.iter().find_map(|id| encoded.program().operator(*id).annotation.clone());
            operator.annotation = source.annotation.clone().or_else(|| of_any().filter(|_| is_needed));
        }
        let name = source.name.clone()?;
        if moved || !self.taken.insert(name.clone()) {
            return Some(name);
        }
        operator.name = Some(name);
        None
    }

    /// Names a reordered join after its inputs, so that a migration does not give it the state of a join in another order.
    fn joined(&self, encoded: &Encoded, stream: Id) -> Option<String> {
        if let Some(written) = self.by_class.get(&encoded.graph.find(stream)) {
            return Some(
                suki_ir::state::names(encoded.program(), &[], |_| "output".into())
                    .swap_remove(written[0].index())
                    .replace("r#", ""),
            );
        }
        let [join] = &encoded.graph[stream].nodes[..] else { return None };
        let Logical::Keyed(Op::Join { until: None }) = encoded.logical(join)? else { return None };
        Some(format!("{}_with_{}", self.joined(encoded, join.children[0])?, self.joined(encoded, join.children[1])?))
    }

    /// Names each join that stores other elements than in the source after the closures that the plan has put before it. A migration
    /// then gives it no state that has passed other ones. `streams` has the class of each operator of the plan.
    pub fn mark_narrowed_joins(&self, source: &Program, plan: &mut Program, streams: &[Option<Id>]) {
        let written = |id: OperatorId| self.by_class.get(&streams[id.index()]?);
        let is_join = |of: &Program, id: OperatorId| matches!(of.operator(id).op, Op::Join { .. });
        let is_new = |id: &OperatorId| match written(*id) {
            Some(equal) => !equal.iter().any(|id| is_join(source, *id)),
            // A reordered join has its name already.
            None => streams[id.index()].is_some() && plan.operator(*id).name.is_none(),
        };
        let names = std::cell::LazyCell::new(|| suki_ir::state::names(plan, &[], |_| "output".into()));
        let name = |join: OperatorId| {
            let inputs = |id| plan.operator(id).inputs.iter().copied().filter(|it| written(*it).is_none()).collect();
            let before = reached([join], inputs).into_iter().map(|id| &plan.operator(id).op);
            let added =
                before.filter(|op| op.kind() == Kind::Stateless && source.operators.iter().all(|it| it.op != **op));
            let texts = BTreeSet::from_iter(added.flat_map(Op::closures).map(|closure| closure.text()));
            let (hash, own) =
                (texts.into_iter().fold(HASH_START, hash_text) as u32, names[join.index()].replace("r#", ""));
            (join, format!("{NARROWED_JOIN}{hash:08x}_{own}").replace("__", "_0_"))
        };
        let named = Vec::from_iter(plan.operator_ids().filter(|id| is_join(plan, *id)).filter(is_new).map(name));
        drop(names);
        named.into_iter().for_each(|(join, name)| plan.operators[join.index()].name = Some(name));
    }

    /// Returns the name that the source gives to the state of `op`, an operator of the plan that yields `stream`.
    pub fn state_name<'a>(&self, encoded: &'a Encoded, op: &Op, stream: Id) -> Option<&'a String> {
        let is_written = |id: &&OperatorId| {
            let written = &encoded.program().operator(**id).op;
            // Behind a combiner, another aggregate may merge the partial results.
            written.name() == op.name() || [written.kind(), op.kind()] == [Kind::Aggregate; 2]
        };
        self.by_class.get(&stream)?.iter().filter(is_written).find_map(|id| encoded.state_names.get(id))
    }

    /// Reserves a name, and returns whether it was free.
    pub fn claim(&mut self, name: &str) -> bool {
        self.taken.insert(name.into())
    }

    /// Returns whether some operator of the source yields the stream.
    pub fn knows(&self, stream: Id) -> bool {
        self.by_class.contains_key(&stream)
    }

    /// Returns whether the operator `source` of the source yields the stream.
    pub fn is_result_of(&self, stream: Id, source: OperatorId) -> bool {
        self.by_class.get(&stream).is_some_and(|all| all.contains(&source))
    }

    /// Gives a stateless operator the selectivity that the source declares for the same operator.
    pub fn stage_facts(&self, operator: &mut Operator) {
        operator.facts.extend(self.selectivities.get(&operator.op).cloned());
    }
}

/// Returns `plan` in the canonical form that `sorted` produces, in which each state has its name from `wanted`.
///
/// The name of an operator without a `let` depends on the text around it, so it is spelled out if the plan would give another.
/// Operators are identified by their position in `plan`, which is also the start of their span.
pub(super) fn with_state_names(
    mut plan: Program,
    mut wanted: BTreeMap<u32, &String>,
    sorted: impl Fn(Program) -> Program,
) -> Program {
    loop {
        let result = sorted(plan.clone());
        let named = result.operators.iter().zip(suki_ir::state::names(&result, &[], identifier));
        let mut wrong = named.filter(|(it, name)| wanted.get(&it.span.start).is_some_and(|own| *own != name));
        let Some((at, name)) = wrong.next().and_then(|(it, _)| wanted.remove_entry(&it.span.start)) else {
            return result;
        };
        let partial = plan.operators[at as usize].name.take().map(|old| old + PARTIAL_SUFFIX);
        for other in &mut plan.operators {
            other.name.take_if(|other| other == name);
            if partial.is_some() && other.name == partial {
                other.name = Some(format!("{name}{PARTIAL_SUFFIX}"));
            }
        }
        plan.operators[at as usize].name = Some(name.clone());
    }
}

/// Gives each operator the `#[synced]` and `#[volatile]` of its origin in the source.
pub(super) fn preserve_durability(source: &Program, plan: &mut Program, origins: &[Origin]) {
    for origin in origins {
        let facts = &mut plan.operators[origin.plan.index()].facts;
        for fact in
            source.operator(origin.source).facts.iter().filter(|fact| matches!(fact, Fact::Synced | Fact::Volatile))
        {
            if !facts.contains(fact) {
                facts.push(fact.clone());
            }
        }
    }
}

/// Removes `#[in_flight]` from the copies of a stream that lead out of its cycle, where the fact is invalid.
pub(super) fn confine_in_flight(plan: &mut Program) {
    let is_limit = |fact: &Fact| matches!(fact, Fact::InFlight(_));
    let inputs = |id: OperatorId| plan.operator(id).inputs.clone();
    let limited = plan.operator_ids().filter(|id| plan.operator(*id).facts.iter().any(is_limit));
    let outside: Vec<OperatorId> = limited.filter(|id| !reached(inputs(*id), inputs).contains(id)).collect();
    for id in outside {
        plan.operators[id.index()].facts.retain(|fact| !is_limit(fact));
    }
}

/// Preserves the key distributions that the source declares of streams that the plan has rewritten away.
///
/// Such a fact prices the partitions of a whole fault domain, so it moves to the first network operator that leads to them.
pub(super) fn preserve_key_facts(encoded: &Encoded, plan: &mut Program) {
    for (source, stream) in encoded.program().operators.iter().zip(encoded.streams()) {
        for fact in source.facts.iter().filter(|fact| matches!(fact, Fact::Keys(_) | Fact::HotKey(_))) {
            if plan.operators.iter().any(|operator| operator.name == source.name && operator.facts.contains(fact)) {
                continue;
            }
            let domain = encoded.program().root_of(stream.at);
            let is_entry = |operator: &Operator| {
                operator.op.target().is_some_and(|to| plan.root_of(to) == domain && plan.parts(to) > 1)
                    && operator.facts.iter().all(|other| discriminant(other) != discriminant(fact))
            };
            if let Some(entry) = plan.operators.iter().position(is_entry) {
                plan.operators[entry].facts.push(fact.clone());
            }
        }
    }
}
