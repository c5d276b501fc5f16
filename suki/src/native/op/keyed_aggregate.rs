//! `fold`, `reduce`, `count`, `max`, `min` of keyed streams: a value for each key.

use crate::native::data::{Element, Key};
use crate::native::make::{Make, Type};
use crate::native::push::Store;
use crate::native::untyped;
use std::sync::Arc;
use suki_runtime::Net;
use suki_runtime::op::Groups;

/// A table that takes each element.
fn table<K: Key, V: Element, A: Element>(take: impl Fn(&mut Groups<K, A>, K, V) + Send + Sync + 'static) -> Make {
    let take = Arc::new(take);
    Make::new([Type::of::<(K, V)>()], Type::of::<(K, A)>(), move |site| {
        let (take, wakes, table) = (take.clone(), site.wakes(), site.table::<K, A>());
        let guard = site.key_guard(0);
        let take = move |(key, value): (K, V), _: &mut Net| {
            guard.check(&key, || !table.0.borrow().contains(&key));
            take(&mut table.0.borrow_mut(), key, value);
            wakes.wake();
        };
        site.inlet(0, Store(take));
    })
}

/// `x.fold(init, step)` of a keyed stream.
pub fn keyed_fold<K: Key, V: Element, A: Element>(
    init: impl Fn() -> A + Send + Sync + 'static,
    step: impl Fn(&mut A, V) + Send + Sync + 'static,
) -> Make {
    let closures = Arc::new((init, step));
    let (own, init, step) = (closures.clone(), closures.clone(), closures);
    table(move |table: &mut Groups<K, A>, key, value| (own.1)(table.state(key, &own.0), value))
        .with([untyped::init(move || (init.0)()), untyped::change(move |value, x| (step.1)(value, x))])
}

/// `x.reduce(step)` of a keyed stream.
pub fn keyed_reduce<K: Key, V: Element>(step: impl Fn(&mut V, V) + Send + Sync + 'static) -> Make {
    let step = Arc::new(step);
    let own = step.clone();
    table(move |table: &mut Groups<K, V>, key, value| table.reduce(key, value, &*own))
        .with([untyped::change(move |value, x| step(value, x))])
}

/// `x.count()` of a keyed stream.
pub fn keyed_count<K: Key, V: Element>() -> Make {
    table(|table: &mut Groups<K, u64>, key, _: V| *table.state(key, || 0) += 1)
}

/// `x.max()` of a keyed stream.
pub fn keyed_max<K: Key, V: Element + Ord>() -> Make {
    let larger = |max: &mut V, next| {
        if *max < next {
            *max = next;
        }
    };
    table(move |table: &mut Groups<K, V>, key, value| table.reduce(key, value, larger))
}

/// `x.min()` of a keyed stream.
pub fn keyed_min<K: Key, V: Element + Ord>() -> Make {
    let smaller = |min: &mut V, next| {
        if *min > next {
            *min = next;
        }
    };
    table(move |table: &mut Groups<K, V>, key, value| table.reduce(key, value, smaller))
}
