//! Runs a tick, and traces the [origins](crate::origin) of its elements if its results reach an observer of siblings.

use super::StepEvent;
use super::execute::StepExecutor;
use crate::layout::{InstanceIx, Reader};
use crate::op;
use crate::origin::Origin;
use crate::{InterpretError, Store, ValueId};
use rustc_hash::FxHashMap;
use suki_ir::{Kind, Op, OperatorId, Order, Shape, TickId};

/// The elements of a stream in one tick.
type Batch = Vec<(Origin, ValueId)>;

/// A cause, or an element with its branch, that enters a tick.
type Entrant = Result<u32, (u32, u32)>;

/// Allocates the origins in one run of a tick.
#[derive(Default)]
struct Tracer {
    run: u32,
    elements: u32,
    causes: u32,
    /// By operator, input, run and element: the element that continues it.
    continued: FxHashMap<(OperatorId, usize, u32, u32), u32>,
    /// By run, and one of its causes or an element with its branch: the cause that replaces it in this tick.
    entered: FxHashMap<(u32, Entrant), u128>,
}

impl Tracer {
    /// Returns a new cause. Once the bit set is full, elements get none, and only consecutive results are siblings.
    fn cause(&mut self) -> u128 {
        self.causes += 1;
        1u128.checked_shl(self.causes - 1).unwrap_or(0)
    }

    /// Returns the origin of a new element that is computed from `inputs`.
    fn computed_from<'a>(&mut self, inputs: impl IntoIterator<Item = &'a (Origin, ValueId)>) -> Origin {
        let causes = inputs.into_iter().fold(0, |all, (origin, _)| all | origin.causes);
        let causes = if causes == 0 { self.cause() } else { causes };
        self.elements += 1;
        Origin { run: self.run, element: self.elements, causes, ..Origin::default() }
    }

    /// Returns the origin of an element after an operator that handles each of its inputs as a whole.
    fn through(&mut self, id: OperatorId, position: usize, origin: Origin) -> Origin {
        self.elements += 1;
        let element = *self.continued.entry((id, position, origin.run, origin.element)).or_insert(self.elements);
        Origin { run: self.run, element, ..origin }
    }

    /// Returns the origin of an element of a `batch` that has siblings.
    fn entering(&mut self, id: OperatorId, origin: Origin) -> Origin {
        let bits = (0..u128::BITS).filter(|bit| (origin.causes >> bit) & 1 == 1).map(Ok);
        let mut causes = 0;
        for old in bits.chain([Err((origin.element, origin.branch))]) {
            let new = self.entered.get(&(origin.run, old)).copied().unwrap_or_else(|| self.cause());
            self.entered.insert((origin.run, old), new);
            causes |= new;
        }
        Origin { causes, ..self.through(id, 0, origin) }
    }
}

impl StepExecutor<'_, '_, '_> {
    /// Runs a tick: every operator once in dependency order, then the outputs.
    pub fn tick(&mut self, tick: TickId, instance: InstanceIx) -> Result<(), InterpretError> {
        let layout = &self.machine.layout;
        self.log_event(StepEvent::Tick { tick, instance });
        self.lane = Store::UNIT;
        self.touch(instance);
        if let Some(slot) = layout.due.get(&(tick, instance)) {
            self.state.0[*slot] = Store::EMPTY;
        }
        let order = &layout.ticks[tick.index()].order;
        let is_traced = layout.observers.traced.contains(&tick);
        let mut tracer = Tracer { run: self.new_origin().run, ..Tracer::default() };
        let mut made: FxHashMap<OperatorId, Batch> = FxHashMap::default();
        for id in order {
            let inputs = layout.program.operator(*id).inputs.iter();
            let inputs: Vec<&[_]> = inputs.map(|input| made.get(input).map_or(&[][..], Vec::as_slice)).collect();
            let mut results: Batch = if is_traced {
                self.traced(*id, instance, &inputs, &mut tracer)?
            } else {
                self.results(*id, instance, &inputs)?.into_iter().map(|x| (Origin::default(), x)).collect()
            };
            let shape = layout.streams[id.index()].shape;
            if layout.operators[id.index()].order == Order::None && matches!(shape, Shape::Collection | Shape::Keyed) {
                results.sort_by_key(|(_, x)| *x);
            }
            made.insert(*id, results);
        }
        for id in order.iter().filter(|id| matches!(layout.op(**id), Op::DeferTick { .. })) {
            let inputs = [values(&made[&layout.input(*id, 0)])];
            self.with_slot(*id, instance, |evaluator, slot| {
                op::end_of_tick(evaluator, slot, &inputs);
                Ok(())
            })?;
        }
        let is_version = |id: &OperatorId| {
            layout.readers[id.index()].iter().any(|exit| suki_ir::barrier::leaves_first(layout.program, exit.id))
        };
        let (versions, others): (Vec<&OperatorId>, Vec<_>) =
            order.iter().partition(|id| *layout.op(**id) == Op::Max && is_version(id));
        for id in versions.into_iter().chain(others) {
            let leaves = |reader: &&Reader| layout.streams[reader.id.index()].clock != Some(tick);
            for reader in layout.readers[id.index()].iter().filter(leaves) {
                for (origin, x) in &made[id] {
                    let origin = if is_traced { tracer.through(reader.id, 0, *origin) } else { *origin };
                    self.pending.push((reader.id, reader.position, instance, *x, origin));
                }
            }
        }
        self.run()
    }

    /// Runs an operator of a tick.
    fn results(
        &mut self,
        id: OperatorId,
        instance: InstanceIx,
        inputs: &[&[(Origin, ValueId)]],
    ) -> Result<Vec<ValueId>, InterpretError> {
        let inputs: Vec<Vec<ValueId>> = inputs.iter().map(|input| values(input)).collect();
        self.with_slot(id, instance, |evaluator, slot| op::inside(evaluator, slot, &inputs))
    }

    /// Runs an operator of a tick, and finds the origin of each result.
    fn traced(
        &mut self,
        id: OperatorId,
        instance: InstanceIx,
        inputs: &[&[(Origin, ValueId)]],
        tracer: &mut Tracer,
    ) -> Result<Batch, InterpretError> {
        let op = self.machine.layout.op(id);
        if !matches!(op.kind(), Kind::Stateless | Kind::Effect) && !matches!(op, Op::Scan { .. }) {
            let results = self.results(id, instance, inputs)?;
            return Ok(self.attributed(id, inputs, results, tracer));
        }
        let mut made = Vec::new();
        for (position, input) in inputs.iter().enumerate() {
            for (origin, x) in *input {
                let origin = match op {
                    Op::Union => tracer.through(id, position, *origin),
                    Op::Unordered if !self.machine.layout.is_plan => {
                        Origin { causes: tracer.cause(), ..self.detached(*origin) }
                    }
                    _ => *origin,
                };
                let results =
                    self.with_slot(id, instance, |evaluator, slot| op::outside(evaluator, slot, position, *x))?;
                made.extend(results.into_iter().map(|x| (origin, x)));
            }
        }
        Ok(made)
    }

    /// Finds the origins of the `results` of an operator that handles its inputs as a whole.
    fn attributed(
        &mut self,
        id: OperatorId,
        inputs: &[&[(Origin, ValueId)]],
        results: Vec<ValueId>,
        tracer: &mut Tracer,
    ) -> Batch {
        let (layout, store) = (&self.machine.layout, &self.context.store);
        let (op, first) = (layout.op(id), inputs.first().copied().unwrap_or_default());
        let is_value = matches!(layout.streams[id.index()].shape, Shape::Singleton | Shape::Optional);
        let part = |x: ValueId, position: usize| store.component(x, position);
        let mut unused = first.to_vec();
        let attribute = |x: ValueId| {
            let origin = match op {
                Op::Batch(_) => {
                    let (origin, x) = store.unmarked(x);
                    let origin = match origin {
                        Some(origin) => tracer.entering(id, origin),
                        None => tracer.computed_from([]),
                    };
                    return (origin, x);
                }
                Op::Snapshot(_) | Op::DeferTick { .. } => tracer.computed_from([]),
                _ if is_value => tracer.computed_from(inputs.iter().copied().flatten()),
                _ if op.kind() == Kind::Aggregate => {
                    tracer.computed_from(first.iter().filter(|(_, input)| part(*input, 0) == part(x, 0)))
                }
                Op::Join { .. } | Op::CrossProduct => {
                    let is_side = |side: usize, input: ValueId| match op {
                        Op::CrossProduct => input == part(x, side),
                        _ => (part(input, 0), part(input, 1)) == (part(x, 0), part(part(x, 1), side)),
                    };
                    let sides = (0..2).flat_map(|side| inputs[side].iter().filter(move |(_, it)| is_side(side, *it)));
                    tracer.computed_from(sides)
                }
                // The other operators yield elements of their first input, or pair them with a value.
                _ => {
                    let input = match op {
                        Op::CrossSingleton => part(x, 0),
                        Op::Enumerate => part(x, 1),
                        _ => x,
                    };
                    match unused.iter().rposition(|(_, other)| *other == input).map(|at| unused.remove(at)) {
                        Some((origin, _)) if *op != Op::Sort => origin,
                        found => tracer.computed_from(&found),
                    }
                }
            };
            (origin, x)
        };
        // `persist` yields the new elements last.
        let mut made: Batch = results.into_iter().rev().map(attribute).collect();
        made.reverse();
        made
    }
}

fn values(batch: &[(Origin, ValueId)]) -> Vec<ValueId> {
    batch.iter().map(|(_, x)| *x).collect()
}
