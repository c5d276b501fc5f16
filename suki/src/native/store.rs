//! What is there during a tick: batches, values and tables.

use super::data::{Element, Key, Ref};
use super::kept::{Kept, Partitioner, twin};
use super::push::Push;
use std::any::type_name;
use std::cell::{Cell, RefCell};
use std::rc::Rc;
use suki_runtime::Net;
use suki_runtime::keep::{KeepError, Parts};
use suki_runtime::op::Groups;

/// Elements that an operator in a tick can read.
pub(super) trait Source<T> {
    /// There is one more reader.
    fn read(&self) {}
    /// Whether there are none.
    fn is_empty(&self) -> bool;
    /// Passes all of them to a reader.
    fn feed(&self, to: &dyn Push<T>, net: &mut Net);
}

/// The elements of a stream, whatever their type is.
pub(super) trait Held {
    /// Whether there are some.
    fn has_any(&self) -> bool;
    /// Forgets them.
    fn clear(&self);
}

/// The elements of a stream in one tick, or in all ticks so far.
pub(super) struct Batch<T> {
    elements: RefCell<Vec<T>>,
    /// Whether they stay from tick to tick.
    lasts: bool,
    readers: Cell<u32>,
}

impl<T> Batch<T> {
    pub fn new(lasts: bool) -> Self {
        Batch { elements: RefCell::default(), lasts, readers: Cell::new(0) }
    }

    /// Passes on all elements, which are gone then.
    pub fn drain(&self, to: &dyn Push<T>, net: &mut Net) {
        let mut taken = std::mem::take(&mut *self.elements.borrow_mut());
        for element in taken.drain(..) {
            to.push(element, net);
        }
        *self.elements.borrow_mut() = taken;
    }

    pub fn elements(&self) -> std::cell::Ref<'_, Vec<T>> {
        self.elements.borrow()
    }

    pub fn len(&self) -> usize {
        self.elements.borrow().len()
    }

    /// Takes the elements of another batch instead of its own.
    pub fn swap(&self, other: &Batch<T>) {
        self.elements.swap(&other.elements);
    }

    pub fn sort(&self)
    where
        T: Ord,
    {
        self.elements.borrow_mut().sort();
    }
}

impl<T: Element> Held for Batch<T> {
    fn has_any(&self) -> bool {
        !self.elements.borrow().is_empty()
    }

    fn clear(&self) {
        self.elements.borrow_mut().clear();
    }
}

impl<T: Element> Push<T> for Batch<T> {
    #[inline]
    fn push(&self, element: T, _: &mut Net) {
        self.elements.borrow_mut().push(element);
    }

    fn lend(&self, element: &T, _: &mut Net) {
        self.elements.borrow_mut().push(element.clone());
    }
}

impl<T: Element> Source<T> for Batch<T> {
    fn read(&self) {
        self.readers.set(self.readers.get() + 1);
    }

    fn is_empty(&self) -> bool {
        !self.has_any()
    }

    fn feed(&self, to: &dyn Push<T>, net: &mut Net) {
        if !self.lasts && self.readers.get() == 1 {
            self.drain(to, net);
        } else {
            for element in &*self.elements.borrow() {
                to.lend(element, net);
            }
        }
    }
}

impl<T: Element> Kept for Batch<T> {
    fn entry(&self) -> &'static str {
        type_name::<T>()
    }

    fn keep(&self, parts: &mut Parts<'_>, partitioner: &Partitioner) -> Result<(), KeepError> {
        self.elements.keep(parts, partitioner)
    }

    fn reset(&self, initial: &dyn Kept) {
        self.swap(twin(initial));
    }
}

/// One value, or none.
pub(super) struct Slot<T> {
    /// A value that is no longer there keeps its memory for the next one.
    value: RefCell<Option<Rc<T>>>,
    is_some: Cell<bool>,
}

impl<T> Slot<T> {
    pub fn new(first: Option<T>) -> Self {
        Slot { is_some: Cell::new(first.is_some()), value: RefCell::new(first.map(Rc::new)) }
    }

    /// Replaces the value.
    pub fn set(&self, value: T) {
        let mut held = self.value.borrow_mut();
        match held.as_mut().and_then(Rc::get_mut) {
            Some(old) => *old = value,
            None => *held = Some(Rc::new(value)),
        }
        self.is_some.set(true);
    }

    /// Takes the value away.
    pub fn unset(&self) {
        self.is_some.set(false);
        if std::mem::needs_drop::<T>() {
            self.value.take();
        }
    }

    /// Takes the value of another slot instead of its own.
    pub fn swap(&self, other: &Slot<T>) {
        self.value.swap(&other.value);
        self.is_some.swap(&other.is_some);
    }

    pub fn is_some(&self) -> bool {
        self.is_some.get()
    }

    /// The value, shared.
    pub fn get(&self) -> Option<Rc<T>> {
        if self.is_some() { self.value.borrow().clone() } else { None }
    }
}

impl<T: Clone> Slot<T> {
    /// Changes the value in place, if there is one; whoever has a reference keeps the old one.
    pub fn change<R>(&self, change: impl FnOnce(&mut T) -> R) -> Option<R> {
        if !self.is_some() {
            return None;
        }
        self.value.borrow_mut().as_mut().map(|value| change(Rc::make_mut(value)))
    }
}

impl<T: Element> Push<T> for Slot<T> {
    fn push(&self, element: T, _: &mut Net) {
        self.set(element);
    }

    fn lend(&self, element: &T, _: &mut Net) {
        self.set(element.clone());
    }
}

impl<T: Element> Source<T> for Slot<T> {
    fn is_empty(&self) -> bool {
        !self.is_some()
    }

    fn feed(&self, to: &dyn Push<T>, net: &mut Net) {
        if let Some(value) = self.get() {
            to.lend(&value, net);
        }
    }
}

impl<T: Element> Kept for Slot<T> {
    fn entry(&self) -> &'static str {
        type_name::<T>()
    }

    fn keep(&self, parts: &mut Parts<'_>, _: &Partitioner) -> Result<(), KeepError> {
        let mut value = self.get().map(Ref::of);
        parts.part("", &mut value)?;
        self.is_some.set(value.is_some());
        self.value.replace(value.map(Ref::into_shared));
        Ok(())
    }

    fn reset(&self, initial: &dyn Kept) {
        self.swap(twin(initial));
    }
}

impl<T: Element> Held for Slot<T> {
    fn has_any(&self) -> bool {
        self.is_some()
    }

    fn clear(&self) {
        self.unset();
    }
}

/// A value for each key.
pub(super) struct Table<K, A>(pub RefCell<Groups<K, A>>);

impl<K: Key, A: Element> Kept for Table<K, A> {
    fn entry(&self) -> &'static str {
        self.0.entry()
    }

    fn keep(&self, parts: &mut Parts<'_>, partitioner: &Partitioner) -> Result<(), KeepError> {
        self.0.keep(parts, partitioner)
    }

    fn reset(&self, initial: &dyn Kept) {
        self.0.swap(&twin::<Self>(initial).0);
    }
}

impl<K: Key, A: Element> Source<(K, A)> for Table<K, A> {
    fn is_empty(&self) -> bool {
        self.0.borrow().iter().next().is_none()
    }

    fn feed(&self, to: &dyn Push<(K, A)>, net: &mut Net) {
        for (key, value) in self.0.borrow().iter() {
            to.push((key.clone(), value.clone()), net);
        }
    }
}

/// Finds whether a key is there.
pub(super) trait Contains<K> {
    fn contains(&self, key: &K) -> bool;
}

impl<K: Key, A> Contains<K> for Table<K, A> {
    fn contains(&self, key: &K) -> bool {
        self.0.borrow().contains(key)
    }
}
