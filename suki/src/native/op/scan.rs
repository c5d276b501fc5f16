//! `scan`: a state that goes through all elements, one for each key of a keyed stream.

use crate::native::data::{Element, Key, State};
use crate::native::kept::{Partitioner, Saved, Scanned};
use crate::native::make::{Make, Type};
use crate::native::push::{Each, Outlet};
use crate::native::untyped;
use crate::transparency::is_transparent;
use std::cell::RefCell;
use std::sync::Arc;
use suki_ir::state::has_pure_initializer;
use suki_runtime::Net;
use suki_runtime::keep::{InitialValue, KeepError, Parts, Savable};
use suki_runtime::op::{InOrder, Keyed};

/// `x.scan(init, step)`.
pub fn scan<T: Element, S: State, U: Element>(
    init: impl Fn() -> S + Send + Sync + 'static,
    step: impl Fn(&mut S, T, &mut Vec<U>) + Send + Sync + 'static,
) -> Make {
    let closures = Arc::new((init, step));
    let (init, step) = (closures.clone(), closures.clone());
    Make::new([Type::of::<T>()], Type::of::<U>(), move |site| {
        let (closures, state, out) =
            (closures.clone(), site.lasting(Scanned((closures.0)())), RefCell::new(Vec::new()));
        let guard = site.scan_guard(std::any::type_name::<S>()).map(RefCell::new);
        let f = move |element: T, next: &Outlet<U>, net: &mut Net| {
            let mut made = out.take();
            let step = |state: &mut S| (closures.1)(state, element, &mut made);
            match &guard {
                Some(guard) => guard.borrow_mut().step(&mut state.borrow_mut().0, step),
                None => step(&mut state.borrow_mut().0),
            }
            made.drain(..).for_each(|made| next.push(made, net));
            out.replace(made);
        };
        let next = site.outlet();
        site.inlet(0, Each { f, next });
    })
    .with([untyped::init(move || (init.0)()), untyped::step(move |state, x, out| (step.1)(state, x, out))])
}

impl<T: Element> Saved for InOrder<T> {
    type Entry = (u64, std::collections::BTreeMap<u64, T>);

    fn keep(&mut self, parts: &mut Parts<'_>, _: &Partitioner) -> Result<(), KeepError> {
        parts.part("", self)
    }
}

/// Creates the `scan` in which `x.in_order(slot)` ends.
pub(crate) fn in_order<T: Element>() -> Make {
    let step = |state: &mut InOrder<T>, (slot, element): (u64, T), out: &mut Vec<T>| {
        out.extend(std::iter::successors(state.add(slot, element), |_| state.pop()));
    };
    Make::new([Type::of::<(u64, T)>()], Type::of::<T>(), |site| {
        let state = site.lasting(InOrder::default());
        let f = move |(slot, element): (u64, T), next: &Outlet<T>, net: &mut Net| {
            let mut due = state.borrow_mut().add(slot, element);
            while let Some(element) = due {
                next.push(element, net);
                due = state.borrow_mut().pop();
            }
        };
        let next = site.outlet();
        site.inlet(0, Each { f, next });
    })
    .with([untyped::init(InOrder::<T>::default), untyped::step(step)])
}

/// The states of a keyed `scan`.
struct KeyedStates<K, S> {
    table: Keyed<K, S>,
    /// The initializer, unless it has side effects.
    init: Option<Box<dyn Fn() -> S>>,
    frees_keys: bool,
}

impl<K: Key, S: State> Saved for KeyedStates<K, S> {
    type Entry = <Keyed<K, S> as Saved>::Entry;

    fn keep(&mut self, parts: &mut Parts<'_>, partitioner: &Partitioner) -> Result<(), KeepError> {
        InitialValue { init: self.init.as_deref(), frees_keys: self.frees_keys }.keep("", parts)?;
        Saved::keep(&mut self.table, parts, partitioner)
    }
}

/// `x.scan(init, step)` of a keyed stream. If `S` is transparent, a key is freed when its state is back at the initial value.
pub fn keyed_scan<K: Key, V: Element, S: State, U: Element>(
    init: impl Fn() -> S + Send + Sync + 'static,
    step: impl Fn(&mut S, V, &mut Vec<U>) + Send + Sync + 'static,
) -> Make {
    let closures = Arc::new((init, step));
    let (init, step) = (closures.clone(), closures.clone());
    Make::new([Type::of::<(K, V)>()], Type::of::<(K, U)>(), move |site| {
        let is_pure = has_pure_initializer(&site.builder.plan.program, site.id);
        let frees_keys = is_transparent::<S>() && is_pure;
        let init = is_pure.then(|| closures.clone()).map(|it| Box::new(move || (it.0)()) as Box<dyn Fn() -> S>);
        let states = site.lasting(KeyedStates { table: Keyed::<K, S>::new(), init, frees_keys });
        let closures = closures.clone();
        let out = RefCell::new(Vec::new());
        let guard = site.key_guard(0);
        let f = move |(key, value): (K, V), next: &Outlet<(K, U)>, net: &mut Net| {
            let (init, step) = &*closures;
            let mut made = out.take();
            let init = || {
                guard.check(&key, || true);
                init()
            };
            let step = |state: &mut S| step(state, value, &mut made);
            if frees_keys {
                states.borrow_mut().table.update(&key, init, step);
            } else {
                step(states.borrow_mut().table.state(&key, init));
            }
            made.drain(..).for_each(|made| next.push((key.clone(), made), net));
            out.replace(made);
        };
        let next = site.outlet();
        site.inlet(0, Each { f, next });
    })
    .with([untyped::init(move || (init.0)()), untyped::step(move |state, x, out| (step.1)(state, x, out))])
}
