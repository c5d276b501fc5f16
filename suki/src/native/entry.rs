//! What comes into an instance: messages, beats of timers, items, and elements from disk.

use super::code;
use super::data::Element;
use super::kept::{Kept, Partitioner, twin};
use super::push::Outlet;
use super::site::Site;
use std::any::{Any, type_name};
use std::cell::{Cell, RefCell};
use std::marker::PhantomData;
use std::rc::Rc;
use suki_runtime::keep::{KeepError, Parts};
use suki_runtime::wire::{Run, WireError};
use suki_runtime::{Change, Net, Recovered, Sender};

/// Elements that do not come from other operators of the instance.
pub(super) trait Entry {
    /// Decodes the messages of a run.
    ///
    /// # Errors
    /// Fails if one is not a message of this channel.
    fn receive(&self, _: Sender, _: &mut Run<'_>) -> Result<(), WireError> {
        Err(WireError::Control)
    }

    /// A client has this element for an input; false if it is of another type.
    fn offer(&self, _: &dyn Any) -> bool {
        false
    }

    /// A timer has fired; random sources take a number.
    fn fire(&self, _: fn() -> u64) {}

    /// The cluster that the operator observes has changed.
    fn observe(&self, _: &Change<()>) {}

    /// The process starts, with what is on its disk.
    ///
    /// # Errors
    /// A record has another type.
    fn start(&self, _: &Recovered) -> Result<(), WireError> {
        Ok(())
    }

    /// What was written in the last turn is on disk.
    fn persisted(&self) {}

    /// Passes on everything that is there.
    fn release(&self, net: &mut Net);

    /// The turn is over: what it has sent to this process itself may arrive in the next one.
    fn settle(&self) {}

    /// What may be there between two turns.
    fn kept(&self) -> Option<&dyn Kept> {
        None
    }
}

/// Elements on their way to an operator.
pub(super) struct Queue<T> {
    arrived: RefCell<Vec<T>>,
    /// Sent in this turn by the process itself.
    own: RefCell<Vec<T>>,
}

impl<T> Default for Queue<T> {
    fn default() -> Self {
        Queue { arrived: RefCell::default(), own: RefCell::default() }
    }
}

impl<T> Queue<T> {
    /// An element from a location of this process; it arrives in the next turn.
    pub fn push_own(&self, element: T, net: &mut Net) {
        self.own.borrow_mut().push(element);
        net.again();
    }

    fn release(&self, next: &Outlet<T>, net: &mut Net) {
        if self.arrived.borrow().is_empty() {
            return;
        }
        let mut taken = std::mem::take(&mut *self.arrived.borrow_mut());
        for element in taken.drain(..) {
            next.push(element, net);
        }
        *self.arrived.borrow_mut() = taken;
    }

    fn settle(&self) {
        self.arrived.borrow_mut().append(&mut self.own.borrow_mut());
    }
}

/// Its elements are saved in the encoding of messages, which they have anyway: so no more code is compiled for each hop.
impl<T: Element> Kept for Queue<T> {
    fn entry(&self) -> &'static str {
        type_name::<T>()
    }

    fn keep(&self, parts: &mut Parts<'_>, partitioner: &Partitioner) -> Result<(), KeepError> {
        let mut encoded = Vec::new();
        for element in &*self.arrived.borrow() {
            let mut bytes = Vec::new();
            if let Err(error) = code::encode(element, &mut bytes) {
                return Err(KeepError::new(error.to_string()));
            }
            encoded.push(bytes);
        }
        for bytes in keep_encoded(encoded, parts, partitioner)? {
            match code::decode(&bytes) {
                Ok(element) => self.arrived.borrow_mut().push(element),
                Err(error) => return Err(KeepError::new(format!("cannot decode a queued element: {error}"))),
            }
        }
        Ok(())
    }

    fn reset(&self, initial: &dyn Kept) {
        self.arrived.swap(&twin::<Self>(initial).arrived);
    }
}

/// Saves the `encoded` elements of a queue, or returns those that are loaded.
fn keep_encoded(
    mut encoded: Vec<Vec<u8>>,
    parts: &mut Parts<'_>,
    partitioner: &Partitioner,
) -> Result<Vec<Vec<u8>>, KeepError> {
    let waiting = encoded.len();
    parts.table("", &mut encoded, &|_| partitioner.of(&()))?;
    Ok(encoded.split_off(waiting))
}

/// The receiving end of a hop or move: elements `T` that arrive as `S`.
pub(super) struct Arrival<A, T, S> {
    pub queue: Rc<Queue<S>>,
    pub arrived: A,
    pub next: Outlet<S>,
    /// Whether a message is a run of elements, as in a scope.
    pub has_runs: bool,
    pub of: PhantomData<fn(T)>,
}

impl<A: Fn(Sender, T) -> S, T: Element, S: Element> Entry for Arrival<A, T, S> {
    fn receive(&self, from: Sender, run: &mut Run<'_>) -> Result<(), WireError> {
        let (queue, arrived) = (&mut *self.queue.arrived.borrow_mut(), |element| (self.arrived)(from, element));
        run.for_each(|payload| {
            if self.has_runs {
                queue.extend(code::decode::<Vec<T>>(payload)?.into_iter().map(arrived));
            } else {
                queue.push(arrived(code::arriving(payload)?));
            }
            Ok(())
        })
    }

    fn release(&self, net: &mut Net) {
        self.queue.release(&self.next, net);
    }

    fn settle(&self) {
        self.queue.settle();
    }

    fn kept(&self) -> Option<&dyn Kept> {
        Some(&*self.queue)
    }
}

/// A timer.
pub(super) struct Beats {
    pub count: Cell<u32>,
    pub next: Outlet<()>,
}

impl Entry for Beats {
    fn fire(&self, _: fn() -> u64) {
        self.count.set(self.count.get() + 1);
    }

    fn release(&self, net: &mut Net) {
        (0..self.count.take()).for_each(|_| self.next.push((), net));
    }
}

/// The changes of the cluster `C`.
pub(super) struct Changes<C> {
    pub queue: Queue<Change<C>>,
    pub next: Outlet<Change<C>>,
}

impl<C> Entry for Changes<C> {
    fn observe(&self, change: &Change<()>) {
        self.queue.arrived.borrow_mut().push(change.cast());
    }

    fn release(&self, net: &mut Net) {
        self.queue.release(&self.next, net);
    }
}

/// The elements of an input, a random source, a constant or a recovered log.
pub(super) struct Source<T> {
    queue: Queue<T>,
    first: Box<First<T>>,
    next: Outlet<T>,
}

/// Computes the elements that a source has when the process starts.
type First<T> = dyn Fn(&Recovered) -> Result<Vec<T>, WireError>;

impl<T: Element> Source<T> {
    /// Builds a source that starts with the elements of `first`.
    pub fn build(site: &mut Site<'_, '_>, first: impl Fn(&Recovered) -> Result<Vec<T>, WireError> + 'static) {
        site.enters(Rc::new(Source { queue: Queue::default(), first: Box::new(first), next: site.readers() }));
    }
}

impl<T: Element> Entry for Source<T> {
    fn offer(&self, element: &dyn Any) -> bool {
        let element = element.downcast_ref::<T>();
        self.queue.arrived.borrow_mut().extend(element.cloned());
        element.is_some()
    }

    fn fire(&self, random: fn() -> u64) {
        self.offer(&random());
    }

    fn start(&self, disk: &Recovered) -> Result<(), WireError> {
        *self.queue.arrived.borrow_mut() = (self.first)(disk)?;
        Ok(())
    }

    fn release(&self, net: &mut Net) {
        self.queue.release(&self.next, net);
    }
}

/// Elements that are passed on once they are on disk.
pub(super) struct Written<T> {
    /// Its own ones are on their way to the disk.
    pub queue: Rc<Queue<T>>,
    pub next: Outlet<T>,
}

impl<T: Element> Written<T> {
    pub fn write(&self, log: u16, element: T, net: &mut Net) {
        net.persist(log, &element);
        self.queue.own.borrow_mut().push(element);
    }
}

impl<T: Element> Entry for Written<T> {
    fn persisted(&self) {
        self.queue.settle();
    }

    fn release(&self, net: &mut Net) {
        self.queue.release(&self.next, net);
    }

    fn kept(&self) -> Option<&dyn Kept> {
        Some(&*self.queue)
    }
}
