//! `merge`: the join of all points so far.

use crate::native::data::Element;
use crate::native::kept::{Kept, Partitioner, twin};
use crate::native::make::{Make, Type};
use crate::native::push::Store;
use crate::native::site::Site;
use crate::native::store::Slot;
use std::rc::Rc;
use suki_runtime::Net;
use suki_runtime::keep::{KeepError, Parts};
use suki_runtime::lattice::Lattice;

/// Takes a point into the join; whether it has grown.
pub(super) fn grow<T: Element + Lattice>(join: &Slot<T>, point: T) -> bool {
    if join.is_some() {
        return join.change(|join| join.merge(point)).unwrap_or(false);
    }
    join.set(point);
    true
}

/// The join of all points so far.
pub(super) fn slot<T: Element + Lattice>(site: &mut Site<'_, '_>) -> Rc<Slot<T>> {
    site.slot_kept_as(|| None, |slot| Rc::new(Merged(slot)))
}

/// A join as it is saved: those of several parts are merged.
struct Merged<T>(Rc<Slot<T>>);

impl<T: Element + Lattice> Kept for Merged<T> {
    fn entry(&self) -> &'static str {
        std::any::type_name::<T>()
    }

    fn keep(&self, parts: &mut Parts<'_>, partitioner: &Partitioner) -> Result<(), KeepError> {
        let mut join = self.0.get().map(|join| T::clone(&join));
        parts.table("", &mut join, &|_| partitioner.of(&()))?;
        if let Some(join) = join {
            self.0.set(join);
        }
        Ok(())
    }

    fn reset(&self, initial: &dyn Kept) {
        self.0.swap(&twin::<Self>(initial).0);
    }
}

/// `x.merge()`.
pub fn merge<T: Element + Lattice>() -> Make {
    Make::new([Type::of::<T>()], Type::of::<T>(), |site| {
        let (next, wakes, join) = (site.readers::<T>(), site.wakes(), slot::<T>(site));
        let take = move |point: T, net: &mut Net| {
            if grow(&join, point) {
                wakes.wake();
                if let Some(join) = join.get() {
                    next.lend(&join, net);
                }
            }
        };
        site.inlet(0, Store(take));
    })
}
