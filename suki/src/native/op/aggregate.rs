//! Adapters that run the aggregate functions of the runtime on unkeyed and keyed streams.

use super::{fields, partial};
use crate::native::data::{Element, Key};
use crate::native::make::{Make, Type};
use crate::native::push::{Push, Store};
use crate::native::untyped;
use std::borrow::Cow;
use std::sync::Arc;
use suki_runtime::Net;
use suki_runtime::op::aggregate::{self as function, Aggregate};

/// An inlet that passes owned and borrowed elements to one function, without cloning them.
struct Inlet<F>(F);

impl<T: Clone, F: Fn(Cow<'_, T>)> Push<T> for Inlet<F> {
    fn push(&self, element: T, _: &mut Net) {
        self.0(Cow::Owned(element));
    }

    fn lend(&self, element: &T, _: &mut Net) {
        self.0(Cow::Borrowed(element));
    }
}

/// Aggregates all elements into one value.
pub fn aggregate<T: Element, A: Element>(function: impl Aggregate<T, Value = A> + Send + Sync + 'static) -> Make {
    let function = Arc::new(function);
    let make = Make::new([Type::of::<T>()], Type::of::<A>(), move |site| {
        let (function, for_empty, wakes) = (function.clone(), function.clone(), site.wakes());
        let slot = site.slot(move || for_empty.empty());
        let add = move |element: Cow<'_, T>| {
            if slot.is_some() {
                slot.change(|value| function.add(value, element));
            } else {
                slot.set(function.first(element));
            }
            wakes.wake();
        };
        site.inlet::<T>(0, Inlet(add));
    });
    Make { partial: partial::unkeyed::<A>, ..make }
}

/// Aggregates the values of each key.
pub fn keyed_aggregate<K: Key, V: Element, A: Element>(
    function: impl Aggregate<V, Value = A> + Send + Sync + 'static,
) -> Make {
    let function = Arc::new(function);
    let make = Make::new([Type::of::<(K, V)>()], Type::of::<(K, A)>(), move |site| {
        let (function, wakes, table) = (function.clone(), site.wakes(), site.table::<K, A>());
        let guard = site.key_guard(0);
        let add = move |(key, value): (K, V), _: &mut Net| {
            guard.check(&key, || !table.0.borrow().contains(&key));
            table.0.borrow_mut().aggregate(&*function, key, value);
            wakes.wake();
        };
        site.inlet(0, Store(add));
    });
    Make { partial: partial::keyed::<K, A>, ..make }
}

/// Returns two handles to a closure: one for its untyped form, and one for the operator.
fn shared<F>(closure: F) -> (Arc<F>, Arc<F>) {
    let closure = Arc::new(closure);
    (closure.clone(), closure)
}

/// `x.fold(init, step)`.
pub fn fold<T: Element, A: Element>(
    init: impl Fn() -> A + Send + Sync + 'static,
    step: impl Fn(&mut A, T) + Send + Sync + 'static,
) -> Make {
    let ((init, own_init), (step, own_step)) = (shared(init), shared(step));
    let start = init.clone();
    let merging = move |parts| {
        let start = start.clone();
        aggregate(function::fold(move || start(), move |merged, partial: A| fields::merge(&parts, merged, &partial)))
    };
    let make = aggregate(function::fold(move || own_init(), move |value, x| own_step(value, x)));
    Make { merging: Some(Arc::new(merging)), ..make }
        .with([untyped::init(move || init()), untyped::change(move |value, x| step(value, x))])
}

/// `x.fold(init, step)` of a keyed stream.
pub fn keyed_fold<K: Key, V: Element, A: Element>(
    init: impl Fn() -> A + Send + Sync + 'static,
    step: impl Fn(&mut A, V) + Send + Sync + 'static,
) -> Make {
    let ((init, own_init), (step, own_step)) = (shared(init), shared(step));
    let start = init.clone();
    let merging = move |parts| {
        let start = start.clone();
        let step = move |merged: &mut A, (_, partial): (K, A)| fields::merge(&parts, merged, &partial);
        keyed_aggregate::<K, (K, A), A>(function::fold(move || start(), step))
    };
    let make = keyed_aggregate::<K, V, A>(function::fold(move || own_init(), move |value, x| own_step(value, x)));
    Make { merging: Some(Arc::new(merging)), ..make }
        .with([untyped::init(move || init()), untyped::change(move |value, x| step(value, x))])
}

/// `x.reduce(step)`.
pub fn reduce<T: Element>(step: impl Fn(&mut T, T) + Send + Sync + 'static) -> Make {
    let (step, own) = shared(step);
    aggregate(function::reduce(move |value, x| own(value, x))).with([untyped::change(move |value, x| step(value, x))])
}

/// `x.reduce(step)` of a keyed stream.
pub fn keyed_reduce<K: Key, V: Element>(step: impl Fn(&mut V, V) + Send + Sync + 'static) -> Make {
    let (step, own) = shared(step);
    keyed_aggregate::<K, V, V>(function::reduce(move |value, x| own(value, x)))
        .with([untyped::change(move |value, x| step(value, x))])
}

/// In a tick, `x.first()`.
pub fn first<T: Element>() -> Make {
    aggregate(function::select::<T>(|_, _| false))
}

/// In a tick, `x.last()`.
pub fn last<T: Element>() -> Make {
    aggregate(function::select::<T>(|_, _| true))
}

/// Defines the released shorthands for [`aggregate`] and [`keyed_aggregate`]. New aggregates need none.
macro_rules! shorthands {
    ($($name:ident, $keyed:ident $(: $bound:ident)?;)*) => {$(
        #[doc = concat!("`x.", stringify!($name), "()`.")]
        pub fn $name<T: Element $(+ $bound)?>() -> Make {
            aggregate(function::$name::<T>())
        }

        #[doc = concat!("`x.", stringify!($name), "()` of a keyed stream.")]
        pub fn $keyed<K: Key, V: Element $(+ $bound)?>() -> Make {
            keyed_aggregate::<K, V, _>(function::$name())
        }
    )*};
}

shorthands! { count, keyed_count; max, keyed_max: Ord; min, keyed_min: Ord; }
