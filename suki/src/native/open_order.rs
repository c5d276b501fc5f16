//! Lets a simulation reorder the input of operators ([`suki_simulator::open_order`]). A real process creates none of these types.

use super::builder::Instance;
use super::data::Element;
use super::process::Shared;
use super::push::Push;
use super::tick::{Step, Tick};
use std::cell::RefCell;
use std::rc::Rc;
use suki_ir::{LocationId, Op, OperatorId};
use suki_runtime::Net;
use suki_simulator::open_order::{Shuffle, Siblings, begin_siblings, is_enabled, permute};

/// Passes one element to its operator. The type is erased so that shuffles are not compiled for each element type.
type Delivery = Box<dyn FnOnce(&mut Net)>;

/// The collected input of one operator.
#[derive(Clone)]
pub(super) enum Buffer {
    Outside(Rc<RefCell<Shuffle<Delivery>>>),
    InTick { operator: u32, siblings: Siblings, deliveries: Rc<RefCell<Vec<Delivery>>> },
}

impl Buffer {
    fn add(&self, delivery: Delivery, net: &mut Net) {
        match self {
            Buffer::Outside(shuffle) => {
                let refused = shuffle.borrow_mut().offer(delivery);
                refused.into_iter().for_each(|deliver| deliver(net));
            }
            Buffer::InTick { deliveries, .. } => deliveries.borrow_mut().push(delivery),
        }
    }

    fn release(&self, net: &mut Net) {
        match self {
            Buffer::Outside(shuffle) => {
                let released = shuffle.borrow_mut().release();
                released.for_each(|deliver| deliver(net));
            }
            Buffer::InTick { operator, siblings, deliveries } => {
                let mut deliveries = deliveries.take();
                permute(*operator, *siblings, &mut deliveries);
                deliveries.into_iter().for_each(|deliver| deliver(net));
            }
        }
    }

    /// Returns the step with which a fold in a tick takes its input.
    pub fn into_step(self) -> Step {
        Step::Take(Box::new(move |net: &mut Net| self.release(net)))
    }
}

/// The buffers of one instance of a location.
pub(super) struct Shuffles {
    /// Upstream operators come first.
    buffers: Vec<(OperatorId, Buffer)>,
    /// Each entry of the location, and whether its elements must be handled before those of all later entries.
    entries: Vec<(OperatorId, bool)>,
}

impl Shuffles {
    /// Creates the buffers of a location, if it has any and the current simulation reorders elements.
    pub fn of(shared: &Shared, at: LocationId) -> Option<Self> {
        let plan = &shared.plan;
        let open_orders = is_enabled().then(|| shared.open_orders.get_or_init(|| plan.open_orders()))?;
        let buffers = plan.order().filter(|id| plan.at(*id) == at).filter_map(|id| {
            let open = open_orders.get(&id)?;
            let siblings = match open.siblings {
                suki_physical::Siblings::Separable => Siblings::Separable,
                suki_physical::Siblings::Together => Siblings::Together,
                suki_physical::Siblings::Nested => Siblings::Nested,
            };
            let buffer = match plan.is_fed_in_tick(id) {
                true => Buffer::InTick { operator: id.0, siblings, deliveries: Rc::default() },
                false => Buffer::Outside(Rc::new(RefCell::new(Shuffle::new(id.0, siblings, open.may_wait)))),
            };
            Some((id, buffer))
        });
        let is_initial = |op: &Op| op.recovers().is_some() || matches!(op, Op::SourceIter { .. });
        let entries = plan.entries(at).into_iter().map(|id| (id, is_initial(plan.op(id)))).collect();
        Some(Shuffles { buffers: buffers.collect(), entries }).filter(|shuffles| !shuffles.buffers.is_empty())
    }

    /// Returns the buffer of an operator whose input is reordered.
    pub fn buffer(&self, id: OperatorId) -> Option<Buffer> {
        self.buffers.iter().find(|(other, _)| *other == id).map(|(_, buffer)| buffer.clone())
    }

    pub fn is_entry(&self, id: OperatorId) -> bool {
        self.entries.iter().any(|(entry, _)| *entry == id)
    }

    /// Replaces [`Instance::step`].
    pub fn step(&self, instance: &Instance, net: &mut Net) {
        for (id, entry) in &instance.entries {
            entry.release(net);
            if self.entries.contains(&(*id, true)) {
                self.drain(&[], net);
            }
        }
        self.drain(&instance.ticks, net);
    }

    /// Empties the buffers, and runs `ticks` until none is due.
    fn drain(&self, ticks: &[Tick], net: &mut Net) {
        let resume = |buffer: &Buffer| matches!(buffer, Buffer::Outside(shuffle) if shuffle.borrow_mut().resume());
        loop {
            self.buffers.iter().for_each(|(_, buffer)| buffer.release(net));
            begin_siblings();
            if let Some(tick) = ticks.iter().find(|tick| tick.is_due()) {
                tick.run(net);
            } else if self.buffers.iter().filter(|(_, buffer)| resume(buffer)).count() == 0 {
                return;
            }
        }
    }
}

/// An inlet that puts its elements into a buffer.
pub(super) struct Collect<T> {
    pub buffer: Buffer,
    pub next: Rc<dyn Push<T>>,
}

impl<T: Element> Push<T> for Collect<T> {
    fn push(&self, element: T, net: &mut Net) {
        let next = self.next.clone();
        self.buffer.add(Box::new(move |net: &mut Net| next.push(element, net)), net);
    }

    fn lend(&self, element: &T, net: &mut Net) {
        self.push(element.clone(), net);
    }
}

/// The first reader of an entry, which marks the beginning of the results of each element.
pub(super) struct BeginSiblings;

impl<T> Push<T> for BeginSiblings {
    fn push(&self, _: T, _: &mut Net) {
        begin_siblings();
    }

    fn lend(&self, _: &T, _: &mut Net) {
        begin_siblings();
    }
}
