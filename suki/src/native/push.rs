//! How elements get from one operator to the next.

use super::data::Element;
use std::rc::Rc;
use suki_runtime::Net;

/// Takes the elements of a stream.
///
/// Outside ticks an element goes through all operators that it reaches before the next one does, as in the program's
/// meaning. No operator gets an element while it passes one on: every cycle leads through a queue.
pub(super) trait Push<T> {
    /// Takes an element; what leaves the process goes into `net`.
    fn push(&self, element: T, net: &mut Net);

    /// The same for an element that others need, too: it is copied where it stays or changes hands.
    fn lend(&self, element: &T, net: &mut Net);
}

/// The readers of a stream, in the order in which they get an element.
pub(super) enum Outlet<T> {
    /// Most streams have one.
    One(Rc<dyn Push<T>>),
    Many(Vec<Rc<dyn Push<T>>>),
}

impl<T> Outlet<T> {
    pub fn new(readers: Vec<Rc<dyn Push<T>>>) -> Self {
        match &*readers {
            [one] => Outlet::One(one.clone()),
            _ => Outlet::Many(readers),
        }
    }

    /// What takes elements for all of them.
    pub fn shared(self) -> Rc<dyn Push<T>>
    where
        T: 'static,
    {
        match self {
            Outlet::One(one) => one,
            Outlet::Many(_) => Rc::new(self),
        }
    }

    /// The last reader gets the element itself.
    #[inline]
    pub fn push(&self, element: T, net: &mut Net) {
        match self {
            Outlet::One(one) => one.push(element, net),
            Outlet::Many(readers) => {
                if let Some((last, others)) = readers.split_last() {
                    for reader in others {
                        reader.lend(&element, net);
                    }
                    last.push(element, net);
                }
            }
        }
    }

    #[inline]
    pub fn lend(&self, element: &T, net: &mut Net) {
        match self {
            Outlet::One(one) => one.lend(element, net),
            Outlet::Many(readers) => readers.iter().for_each(|reader| reader.lend(element, net)),
        }
    }
}

impl<T> Push<T> for Outlet<T> {
    #[inline]
    fn push(&self, element: T, net: &mut Net) {
        Outlet::push(self, element, net);
    }

    fn lend(&self, element: &T, net: &mut Net) {
        Outlet::lend(self, element, net);
    }
}

/// An operator that makes new elements of each one: a function of the element and of what comes after it.
pub(super) struct Each<F, U> {
    pub f: F,
    pub next: Outlet<U>,
}

impl<T: Element, U, F: Fn(T, &Outlet<U>, &mut Net)> Push<T> for Each<F, U> {
    #[inline]
    fn push(&self, element: T, net: &mut Net) {
        (self.f)(element, &self.next, net);
    }

    fn lend(&self, element: &T, net: &mut Net) {
        self.push(element.clone(), net);
    }
}

/// An operator that passes on the elements for which a function is true.
pub(super) struct Sift<F, T> {
    pub f: F,
    pub next: Outlet<T>,
}

impl<T, F: Fn(&T, &mut Net) -> bool> Push<T> for Sift<F, T> {
    #[inline]
    fn push(&self, element: T, net: &mut Net) {
        if (self.f)(&element, net) {
            self.next.push(element, net);
        }
    }

    #[inline]
    fn lend(&self, element: &T, net: &mut Net) {
        if (self.f)(element, net) {
            self.next.lend(element, net);
        }
    }
}

/// Where elements end: a function that only looks at them.
pub(super) struct End<F>(pub F);

impl<T, F: Fn(&T, &mut Net)> Push<T> for End<F> {
    #[inline]
    fn push(&self, element: T, net: &mut Net) {
        (self.0)(&element, net);
    }

    #[inline]
    fn lend(&self, element: &T, net: &mut Net) {
        (self.0)(element, net);
    }
}

/// Where elements end: a function that keeps them.
pub(super) struct Store<F>(pub F);

impl<T: Element, F: Fn(T, &mut Net)> Push<T> for Store<F> {
    #[inline]
    fn push(&self, element: T, net: &mut Net) {
        (self.0)(element, net);
    }

    #[inline]
    fn lend(&self, element: &T, net: &mut Net) {
        (self.0)(element.clone(), net);
    }
}
