//! Which compiled operator an operator of a plan is.

use super::make::{Make, Type};
use super::op::fields::Parts;
use super::op::{first_tick, interval, partial_numbers, random};
use super::pick::Picks;
use super::serde_path::HiddenField;
use std::fmt;
use suki_ir::barrier::Step;
use suki_ir::combiner::merged_parts;
use suki_ir::projection::Layouts;
use suki_ir::{Op, OperatorId, Shape, Ty};
use suki_physical::PhysicalPlan;

/// An operator of a plan for which the program has no compiled code.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Unbound {
    /// What it is called, or what it leads to.
    pub name: String,
    /// The operator with its closures.
    pub operator: String,
    /// Why there is none.
    pub why: String,
}

impl fmt::Display for Unbound {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Unbound { name, operator, why } = self;
        write!(f, "`{name}`: `{operator}` has no compiled code: {why}")
    }
}

impl std::error::Error for Unbound {}

/// The operators of a program, by what plans say of them.
struct Source<'a> {
    physical: &'a PhysicalPlan,
    makes: &'a [Make],
}

/// By operator of `plan`: its compiled code; none for those whose results are not used. `makes` has that of the source.
///
/// # Errors
/// Operators that none of the source's is.
pub(super) fn bind(
    plan: &PhysicalPlan,
    source: &PhysicalPlan,
    makes: &[Make],
) -> Result<Vec<Option<Make>>, Vec<Unbound>> {
    let source = Source { physical: source, makes };
    let mut bound: Vec<Option<Make>> = vec![None; plan.program.operators.len()];
    let mut open: Vec<OperatorId> = plan.order().collect();
    // Types spread from operator to operator. In a cycle, one operator has to be bound before the types of its inputs are known:
    // preferably one that its closures identify, because the hops between two locations differ only in their types.
    loop {
        let before = open.len();
        open.retain(|id| {
            let inputs = input_types(plan, &bound, *id);
            if inputs.iter().all(Option::is_some) || *plan.op(*id) == Op::Barrier(Step::Version) {
                bound[id.index()] = source.find(plan, *id, &inputs);
            }
            bound[id.index()].is_none()
        });
        if open.len() < before {
            continue;
        }
        let waiting = open.iter().map(|id| (*id, input_types(plan, &bound, *id)));
        let waiting = waiting.filter(|(_, inputs)| inputs.contains(&None));
        let identified = waiting.clone().filter(|(id, inputs)| source.identifies(plan, *id, inputs));
        // Either input of a union has its type.
        let unions =
            waiting.clone().filter(|(id, inputs)| *plan.op(*id) == Op::Union && inputs.iter().any(Option::is_some));
        let guess = identified
            .chain(unions)
            .chain(waiting)
            .find_map(|(id, inputs)| Some((id, source.find(plan, id, &inputs)?)));
        let Some((id, make)) = guess else { break };
        bound[id.index()] = Some(make);
        open.retain(|other| *other != id);
    }
    let fits = |id: &OperatorId| {
        let taken = bound[id.index()].as_ref().map(|make| &make.inputs);
        let inputs = plan.inputs(*id).iter().map(|input| element(&bound, *input));
        taken.is_some_and(|taken| inputs.zip(taken).all(|(input, taken)| input.is_none_or(|input| input == *taken)))
    };
    // What only reads an operator without code is not to blame.
    let is_known = |id: &&OperatorId| plan.inputs(**id).iter().all(|input| bound[input.index()].is_some());
    let blamed: Vec<&OperatorId> = open.iter().filter(is_known).collect();
    let blamed = if blamed.is_empty() { open.iter().collect() } else { blamed };
    let misfits = plan.order().filter(|id| !open.contains(id) && !fits(id));
    let mut unbound: Vec<Unbound> =
        blamed.into_iter().copied().chain(misfits).map(|id| unbound(plan, id, &bound)).collect();
    unbound.extend(plan.order().filter_map(|id| bind_key(plan, id, bound[id.index()].as_mut()?)));
    if unbound.is_empty() { Ok(bound) } else { Err(unbound) }
}

/// What an operator yields, if that is known.
fn element(bound: &[Option<Make>], id: OperatorId) -> Option<Type> {
    bound[id.index()].as_ref().map(|make| make.element)
}

fn input_types(plan: &PhysicalPlan, bound: &[Option<Make>], id: OperatorId) -> Vec<Option<Type>> {
    plan.inputs(id).iter().map(|input| element(bound, *input)).collect()
}

impl Source<'_> {
    /// Returns the operators of the source that an operator of the plan may be, given the known types of its inputs.
    fn candidates(&self, plan: &PhysicalPlan, id: OperatorId, inputs: &[Option<Type>]) -> Vec<OperatorId> {
        let fits = |other: &OperatorId| {
            let taken = &self.makes[other.index()].inputs;
            is_same(plan, id, self.physical, *other)
                && inputs.iter().zip(taken).all(|(input, taken)| input.is_none_or(|input| input == *taken))
        };
        self.physical.program.operator_ids().filter(fits).collect()
    }

    /// Returns whether the closures of an operator determine its types.
    fn identifies(&self, plan: &PhysicalPlan, id: OperatorId, inputs: &[Option<Type>]) -> bool {
        let types = |other: OperatorId| (&self.makes[other.index()].inputs, self.makes[other.index()].element);
        !plan.is_channel(id)
            && !plan.op(id).closures().is_empty()
            && self.candidates(plan, id, inputs).windows(2).all(|pair| types(pair[0]) == types(pair[1]))
    }

    /// Returns the operators that merge partial results as the `fold` at `id` does, one for each `fold` with its initializer.
    fn merges(&self, plan: &PhysicalPlan, id: OperatorId) -> Vec<Make> {
        let Op::Fold { init, step } = plan.op(id) else { return Vec::new() };
        let is_keyed = plan.shape(plan.input(id, 0)) == Shape::Keyed;
        let accumulator = match &plan.streams[id.index()].element {
            Ty::Tuple(pair) if is_keyed => &pair[1],
            other => other,
        };
        let parts: Option<Parts> = merged_parts(step, is_keyed).and_then(|parts| {
            let layouts = Layouts::of(&plan.program);
            parts.into_iter().map(|(path, combine)| Some((layouts.positions(accumulator, &path)?, combine))).collect()
        });
        let merge = |other: OperatorId| match self.physical.op(other) {
            Op::Fold { init: own, .. } if own == init => {
                Some(self.makes[other.index()].merging.as_ref()?(parts.clone()?))
            }
            _ => None,
        };
        self.physical.program.operator_ids().filter_map(merge).collect()
    }

    fn find(&self, plan: &PhysicalPlan, id: OperatorId, inputs: &[Option<Type>]) -> Option<Make> {
        let op = plan.op(id);
        match op {
            Op::Interval { .. } => return Some(interval()),
            Op::Random { .. } => return Some(random()),
            // It stands in a cycle, and its types are fixed.
            Op::Barrier(Step::Version) => return Type::of::<u64>().plain(op),
            Op::Barrier(_) => return (*inputs.first()?)?.plain(op),
            Op::FirstTick(_) => return Some(first_tick()),
            _ => {}
        }
        let mut candidates = self.candidates(plan, id, inputs);
        // Without a plan, each operator runs its own closures. Otherwise the operator with the same name is preferred.
        let own = std::ptr::eq(plan, self.physical).then_some(id);
        let name = &plan.program.operator(id).name;
        candidates.sort_by_key(|other| (Some(*other) != own, self.physical.program.operator(*other).name != *name));
        if let Some(found) = candidates.first() {
            return Some(self.makes[found.index()].clone());
        }
        let mut partials = self
            .makes
            .iter()
            .filter_map(|make| (make.partial)(op))
            .chain(partial_numbers(op))
            .chain(self.merges(plan, id));
        if let Some(found) = partials.find(|make| make.inputs.iter().copied().map(Some).eq(inputs.iter().copied())) {
            return Some(found);
        }
        let crosses = op.kind() == suki_ir::Kind::Hop;
        if crosses && plan.tag(plan.from(id)).is_some() {
            return None;
        }
        inputs.iter().flatten().next().and_then(|input| input.plain(op))
    }
}

/// Whether two operators do the same with elements of the same types, wherever they are.
fn is_same(plan: &PhysicalPlan, id: OperatorId, source: &PhysicalPlan, other: OperatorId) -> bool {
    let (op, known) = (plan.op(id), source.op(other));
    let op = if let Op::Read { .. } | Op::Write(_) = op { &suki_ir::scope::split::with_mark(op, false) } else { op };
    let is_keyed = |plan: &PhysicalPlan, id: OperatorId| {
        let first = plan.inputs(id).first();
        first.is_some_and(|input| plan.shape(*input) == Shape::Keyed)
    };
    let sender = |plan: &PhysicalPlan, id: OperatorId| {
        let from = plan.from(id);
        plan.tag(from).map(|_| plan.location_name(plan.program.root_of(from)).to_string())
    };
    match (op, known) {
        (Op::Input { port, .. }, Op::Input { port: known, .. }) => port == known,
        (Op::Members { of, .. }, Op::Members { of: known, .. }) => {
            plan.location_name(*of) == source.location_name(*known)
        }
        (Op::Recover { log, .. } | Op::RecoverPart { log, .. }, Op::Recover { log: known, .. }) => log == known,
        (Op::Send { .. } | Op::Broadcast { .. }, Op::Send { .. } | Op::Broadcast { .. })
        | (Op::Demux { .. }, Op::Demux { .. }) => sender(plan, id) == sender(source, other),
        (Op::DeferTick { init }, Op::DeferTick { init: known }) if init.is_some() != known.is_some() => false,
        (Op::Snapshot(_), Op::Snapshot(_)) => plan.shape(plan.input(id, 0)) == source.shape(source.input(other, 0)),
        _ => {
            op.name() == known.name()
                && is_keyed(plan, id) == is_keyed(source, other)
                && op.closures().len() == known.closures().len()
                && op
                    .closures()
                    .iter()
                    .zip(known.closures())
                    .all(|(closure, known)| *closure == known || closure.with_cost_ns(None) == known.with_cost_ns(None))
        }
    }
}

/// What is wrong with an operator that was not found, or does not fit.
fn unbound(plan: &PhysicalPlan, id: OperatorId, bound: &[Option<Make>]) -> Unbound {
    let inputs = plan.inputs(id).iter().map(|input| element(bound, *input).map_or("?", |ty| ty.name));
    let types = inputs.collect::<Vec<_>>().join("`, `");
    let fix = "plan again with `--for-rust`, which creates no new closures";
    described(plan, id, format!("the program has no equivalent operator for `{types}`; {fix}"))
}

/// Sets the partitioning key of an operator. Returns the problem if serde cannot select that key.
fn bind_key(plan: &PhysicalPlan, id: OperatorId, make: &mut Make) -> Option<Unbound> {
    let key = match plan.op(id) {
        Op::RecoverPart { key, .. } => key,
        _ if plan.is_channel(id) => plan.topology.channel(id).key()?,
        _ => return None,
    };
    let by_variant = || Layouts::of(&plan.program).key_by_variant(key, &plan.streams[id.index()].element);
    let Some(written) = Picks::of(key).or_else(|| by_variant().map(Picks::from)) else {
        return Some(described(plan, id, "its partitioning key must consist of fields of the element".into()));
    };
    match written.resolved(make.element.name) {
        Ok(resolved) => {
            make.is_key_translated = resolved != written;
            make.key = Some(resolved);
            None
        }
        Err(HiddenField(field)) => {
            Some(described(plan, id, format!("its partitioning key reads `{field}`, which serde may omit or convert")))
        }
    }
}

fn described(plan: &PhysicalPlan, id: OperatorId, why: String) -> Unbound {
    let operator = plan.program.operator(id);
    let closures: Vec<&str> = operator.op.closures().iter().map(|closure| closure.text()).collect();
    // An operator without a name stands in the chain that leads to the next one with a name.
    let names = plan.program.operators[id.index()..].iter().find_map(|operator| operator.name.clone());
    Unbound {
        name: names.unwrap_or_else(|| format!("operator {}", id.index())),
        operator: format!("{}({})", operator.op.name(), closures.join(", ")),
        why,
    }
}
