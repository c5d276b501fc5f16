//! Operators, one in each file. Outside ticks an operator gets one element at a time, in a tick it gets batches.
//!
//! Each file defines the results of its operator from its inputs and its state, which is one value. Order, time and
//! location are handled elsewhere.

mod aggregate;
mod anti_join;
mod batch;
mod cross_product;
mod cross_singleton;
mod deal;
mod defer_tick;
mod delta;
mod enumerate;
mod filter;
mod filter_if;
mod filter_map;
mod first;
mod first_tick;
mod flat_map;
mod join;
mod key_by;
mod lattice;
mod map;
mod merge;
mod persist;
mod quorum;
mod route;
mod scan;
mod snapshot;
mod sort;
mod unique;
mod unwrap_or;

use crate::closures::{CallResult, FunctionId};
use crate::{EvalContext, InterpretError, ValueId};
use aggregate::any_aggregate;
pub(crate) use lattice::grown as lattice_grown;
pub(crate) use route::addresses;
use suki_ir::{Op, Order, Ty};

/// A closure of an operator.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Function {
    pub id: FunctionId,
    /// Whether it uses `self_id()`; it then takes the member as its first argument.
    pub asks: bool,
}

/// An operator with its closures resolved, without its state.
#[derive(Clone, Debug)]
pub(crate) struct ResolvedOperator {
    pub op: Op,
    /// An unknown closure is an error only when it is called: no code is generated for unused operators.
    pub functions: Vec<Result<Function, InterpretError>>,
    /// Whether its first argument is a keyed stream.
    pub keyed: bool,
    /// The order of its result.
    pub order: Order,
    /// For a snapshot: the operator that computes the running value.
    pub running: Option<Box<ResolvedOperator>>,
    /// For a `merge`: whether only snapshots read it.
    pub joins_later: bool,
    /// For a `deal`: the number of members.
    pub among: u32,
    /// The number of partitions to which it sends, or else among which its state is divided, and whether they are striped.
    pub partitions: (u32, bool),
    /// The element type of its first argument.
    pub element: Ty,
}

/// Evaluates one operator at one member.
pub(crate) struct Evaluator<'a, 'c> {
    pub context: &'a mut EvalContext<'c>,
    pub operator: &'a ResolvedOperator,
    /// The member of the source program.
    pub me: ValueId,
}

impl Evaluator<'_, '_> {
    /// Calls the closure at `position`. The arguments are returned without the member.
    pub fn call(&mut self, position: usize, arguments: &[ValueId]) -> Result<CallResult, InterpretError> {
        let function = self.operator.functions[position].clone()?;
        if !function.asks {
            return self.context.call(function.id, arguments);
        }
        let called = self.context.call(function.id, &[&[self.me], arguments].concat())?;
        Ok(CallResult { result: called.result, arguments: called.arguments[1..].into() })
    }

    /// Returns [`ResolvedOperator::partitions`] as the arguments of a function.
    fn partitions(&mut self) -> [ValueId; 2] {
        let (count, is_striped) = self.operator.partitions;
        [count.into(), is_striped.into()].map(|number| self.context.store.number(number))
    }

    /// The result of calling the closure at `position`.
    pub fn result(&mut self, position: usize, arguments: &[ValueId]) -> Result<ValueId, InterpretError> {
        Ok(self.call(position, arguments)?.result)
    }
}

/// Whether the operator has state between elements or ticks; `ticks`: it runs in a tick.
pub(crate) fn keeps(op: &Op, ticks: bool) -> bool {
    match op {
        Op::Join { .. } | Op::CrossProduct | Op::Unique => !ticks,
        Op::Quorum { .. } | Op::Scan { .. } | Op::Deal { .. } | Op::Merge | Op::Batch(_) | Op::Snapshot(_) => true,
        Op::Persist | Op::Delta | Op::DeferTick { .. } | Op::FirstTick(_) | Op::Barrier(_) => true,
        _ => false,
    }
}

type Results = Result<Vec<ValueId>, InterpretError>;

/// Handles one element outside of ticks, or one that enters a tick.
pub(crate) fn outside(evaluator: &mut Evaluator, slot: &mut ValueId, position: usize, x: ValueId) -> Results {
    match &evaluator.operator.op {
        Op::Map(_) => map::each(evaluator, x),
        Op::Filter(_) => filter::each(evaluator, x),
        Op::FilterMap(_) => filter_map::each(evaluator, x),
        Op::FlatMap(_) => flat_map::each(evaluator, x),
        Op::KeyBy(_) => key_by::each(evaluator, x),
        Op::Values => Ok(vec![evaluator.context.store.component(x, 1)]),
        Op::Keys => Ok(vec![evaluator.context.store.component(x, 0)]),
        Op::Join { .. } => join::outside(evaluator, slot, position, x),
        Op::Quorum { .. } => quorum::outside(evaluator, slot, position, x),
        Op::CrossProduct => cross_product::outside(evaluator, slot, position, x),
        Op::Unique => unique::outside(evaluator, slot, x),
        Op::Scan { .. } => scan::outside(evaluator, slot, x),
        Op::Deal { .. } => deal::outside(evaluator, slot, x),
        Op::Merge => merge::outside(evaluator, slot, x),
        Op::Batch(_) => batch::outside(evaluator, slot, x),
        Op::Snapshot(_) => snapshot::outside(evaluator, slot, x),
        // The reader keeps the state: two snapshots may have seen different elements.
        any_aggregate!() => Ok(vec![x]),
        Op::Union | Op::Inspect(_) | Op::Unordered | Op::ArrivalOrder | Op::PersistTo { .. } => Ok(vec![x]),
        Op::AllTicks | Op::AllTicksAtomic | Op::EndAtomic | Op::Entries => Ok(vec![x]),
        Op::Input { .. } | Op::Interval { .. } | Op::SourceIter { .. } | Op::Random { .. } => Ok(vec![x]),
        Op::Send { .. } | Op::Broadcast { .. } | Op::Demux { .. } | Op::Output { .. } => Ok(vec![x]),
        Op::Exchange { .. } | Op::Gather { .. } | Op::Replicate { .. } => Ok(vec![x]),
        // The founders are the only members here, and `members` is never told of them.
        Op::Members { .. } | Op::Ready => Ok(vec![x]),
        Op::Read { .. } | Op::Write(_) => Ok(vec![x]),
        // `scopes` defines these, because they depend on the epoch.
        Op::Window { .. } | Op::Late | Op::Number { .. } | Op::NextRound => Ok(Vec::new()),
        // The machine runs barriers, because they depend on the partition.
        Op::Barrier(_) => Ok(Vec::new()),
        Op::Recover { .. }
        | Op::RecoverPart { .. }
        | Op::FirstTick(_)
        | Op::Persist
        | Op::First
        | Op::Last
        | Op::Sort
        | Op::Delta
        | Op::AntiJoin
        | Op::Enumerate
        | Op::UnwrapOr
        | Op::DeferTick { .. }
        | Op::CrossSingleton
        | Op::FilterIfSome
        | Op::FilterIfNone => Ok(Vec::new()),
    }
}

/// Handles all elements of one tick.
pub(crate) fn inside(evaluator: &mut Evaluator, slot: &mut ValueId, inputs: &[Vec<ValueId>]) -> Results {
    match &evaluator.operator.op {
        Op::Batch(_) => batch::inside(evaluator, slot),
        Op::Snapshot(_) => snapshot::inside(evaluator, slot),
        Op::FirstTick(_) => first_tick::inside(evaluator, slot),
        any_aggregate!() => aggregate::inside(evaluator, &inputs[0]),
        Op::First => Ok(first::first(&inputs[0])),
        Op::Last => Ok(first::last(&inputs[0])),
        Op::Persist => persist::inside(evaluator, slot, &inputs[0]),
        Op::Sort => sort::inside(evaluator, &inputs[0]),
        Op::Delta => delta::inside(evaluator, slot, &inputs[0]),
        Op::AntiJoin => anti_join::inside(evaluator, &inputs[0], &inputs[1]),
        Op::Enumerate => enumerate::inside(evaluator, &inputs[0]),
        Op::UnwrapOr => Ok(unwrap_or::inside(&inputs[0], &inputs[1])),
        Op::DeferTick { .. } | Op::NextRound => defer_tick::inside(evaluator, slot),
        Op::CrossSingleton => cross_singleton::inside(evaluator, &inputs[0], &inputs[1]),
        Op::FilterIfSome => Ok(filter_if::some(&inputs[0], &inputs[1])),
        Op::FilterIfNone => Ok(filter_if::none(&inputs[0], &inputs[1])),
        Op::Join { .. } => join::inside(evaluator, &inputs[0], &inputs[1]),
        Op::CrossProduct => cross_product::inside(evaluator, &inputs[0], &inputs[1]),
        Op::Unique => unique::inside(evaluator, &inputs[0]),
        // All other operators work as outside, and keep their state between ticks.
        _ => {
            let mut made = Vec::new();
            for (position, input) in inputs.iter().enumerate() {
                for x in input {
                    made.extend(outside(evaluator, slot, position, *x)?);
                }
            }
            Ok(made)
        }
    }
}

/// Updates the state at the end of a tick.
pub(crate) fn end_of_tick(evaluator: &mut Evaluator, slot: &mut ValueId, inputs: &[Vec<ValueId>]) {
    if matches!(evaluator.operator.op, Op::DeferTick { .. }) {
        *slot = evaluator.context.store.list(&inputs[0]);
    }
}

/// The initial state.
pub(crate) fn start(evaluator: &mut Evaluator) -> Result<ValueId, InterpretError> {
    match &evaluator.operator.op {
        Op::DeferTick { init: Some(_) } => defer_tick::start(evaluator),
        _ => Ok(crate::Store::EMPTY),
    }
}
