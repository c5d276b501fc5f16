//! What comes into an instance: messages, beats of timers, items, and elements from disk.

use super::code;
use super::data::Element;
use super::kept::{Kept, Sharing};
use super::push::Outlet;
use std::any::{Any, type_name};
use std::cell::{Cell, RefCell};
use std::marker::PhantomData;
use std::rc::Rc;
use suki_runtime::keep::{KeepError, Parts};
use suki_runtime::wire::WireError;
use suki_runtime::{Net, Recovered, Sender};

/// Elements that do not come from other operators of the instance.
pub(super) trait Entry {
    /// A message has arrived.
    ///
    /// # Errors
    /// It is none of this channel.
    fn receive(&self, _: Sender, _: &[u8]) -> Result<(), WireError> {
        Err(WireError::Control)
    }

    /// A client has this element for an input; false if it is of another type.
    fn offer(&self, _: &dyn Any) -> bool {
        false
    }

    /// A timer has fired; random sources take a number.
    fn fire(&self, _: fn() -> u64) {}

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

    fn keep(&self, parts: &mut Parts<'_>, sharing: &Sharing) -> Result<(), KeepError> {
        let mut encoded: Vec<Vec<u8>> = Vec::new();
        for element in &*self.arrived.borrow() {
            let mut bytes = Vec::new();
            code::encode(element, &mut bytes).map_err(|error| KeepError::new(error.to_string()))?;
            encoded.push(bytes);
        }
        let waiting = encoded.len();
        parts.rows("", &mut encoded, &|_| sharing.of(&()))?;
        for bytes in &encoded[waiting..] {
            let element =
                code::decode(bytes).map_err(|error| KeepError::new(format!("an element that waits: {error}")))?;
            self.arrived.borrow_mut().push(element);
        }
        Ok(())
    }
}

/// The receiving end of a hop or move: elements `T` that arrive as `S`.
pub(super) struct Arrival<A, T, S> {
    pub queue: Rc<Queue<S>>,
    pub arrived: A,
    pub next: Outlet<S>,
    pub of: PhantomData<fn(T)>,
}

impl<A: Fn(Sender, T) -> S, T: Element, S: Element> Entry for Arrival<A, T, S> {
    fn receive(&self, from: Sender, payload: &[u8]) -> Result<(), WireError> {
        let element = code::arriving(payload)?;
        self.queue.arrived.borrow_mut().push((self.arrived)(from, element));
        Ok(())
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

/// What a client puts into an input.
pub(super) struct Offers<T> {
    pub queue: Queue<T>,
    pub next: Outlet<T>,
}

impl<T: Element> Entry for Offers<T> {
    fn offer(&self, element: &dyn Any) -> bool {
        let element = element.downcast_ref::<T>();
        self.queue.arrived.borrow_mut().extend(element.cloned());
        element.is_some()
    }

    fn release(&self, net: &mut Net) {
        self.queue.release(&self.next, net);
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

/// Elements from elsewhere, each of them passed on once.
pub(super) struct Waiting<T, F> {
    pub queue: Queue<T>,
    /// Those that the start of the process brings.
    pub first: F,
    pub next: Outlet<T>,
}

impl<F: Fn(&Recovered) -> Result<Vec<T>, WireError>, T: Element> Entry for Waiting<T, F> {
    fn start(&self, disk: &Recovered) -> Result<(), WireError> {
        *self.queue.arrived.borrow_mut() = (self.first)(disk)?;
        Ok(())
    }

    fn release(&self, net: &mut Net) {
        self.queue.release(&self.next, net);
    }
}

/// A random source.
pub(super) struct Numbers {
    pub queue: Queue<u64>,
    pub next: Outlet<u64>,
}

impl Entry for Numbers {
    fn fire(&self, number: fn() -> u64) {
        self.queue.arrived.borrow_mut().push(number());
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
