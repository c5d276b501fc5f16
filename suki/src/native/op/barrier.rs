//! The operators of a barrier, which plans add to streams of any type.

use crate::native::data::{Element, State};
use crate::native::kept::{Partitioner, Saved};
use crate::native::make::{Make, Type};
use crate::native::push::{Each, End, Outlet, Sift};
use crate::native::site::Site;
use std::cell::{Cell, RefCell};
use std::rc::Rc;
use suki_ir::barrier::Step;
use suki_runtime::Net;
use suki_runtime::keep::{KeepError, Parts};
use suki_runtime::op::barrier::{Hold, Signal, Version};

/// The state of a barrier, with the name of its snapshot section. It belongs to no stream, and is not migrated.
struct Transient<S>(S, String);

impl<S: State> Saved for Transient<S> {
    type Entry = S;

    fn keep(&mut self, parts: &mut Parts<'_>, _: &Partitioner) -> Result<(), KeepError> {
        if parts.is_migration() { Ok(()) } else { parts.part(&self.1, &mut self.0) }
    }
}

fn transient<S: State>(site: &mut Site<'_, '_>, state: S) -> Rc<RefCell<Transient<S>>> {
    let name = format!("barrier {}", site.id.0);
    site.lasting(Transient(state, name))
}

/// Returns the operator for a first input of type `T`.
pub(in crate::native) fn step<T: Element>(step: Step) -> Make {
    let (element, signal) = (Type::of::<T>(), Type::of::<Signal>());
    match step {
        Step::Begin | Step::End => Make::new([element], signal, move |site| {
            let signal = signal_of_event(site, step);
            site.inlet(0, End(move |_: &T, net: &mut Net| signal(net)));
        }),
        Step::Raise => raise(),
        Step::Version => super::map(|(_, version): Signal| version),
        Step::Hold => Make::new([element, signal], element, hold::<T>),
        Step::Mute => Make::new([element, signal], element, |site| {
            let is_muted = mute(site);
            drop_while::<T>(site, is_muted);
        }),
        Step::Once => Make::new([element], element, |site| {
            let is_muted = Rc::new(Cell::new(site.builder.me.part > 0));
            drop_while::<T>(site, is_muted);
        }),
    }
}

fn signal_of_event(site: &mut Site<'_, '_>, step: Step) -> Box<dyn Fn(&mut Net)> {
    let (part, next) = (site.builder.me.part, site.outlet::<Signal>());
    let version = (step == Step::Begin).then(|| transient(site, Version::default()));
    Box::new(move |net: &mut Net| {
        let number = version.as_ref().map_or(0, |version| version.borrow_mut().0.advance());
        next.push((part, number), net);
    })
}

fn raise() -> Make {
    Make::new([Type::of::<u64>()], Type::of::<Signal>(), |site| {
        let (part, version, next) = (site.builder.me.part, transient(site, Version::default()), site.outlet());
        let f = move |value: u64, next: &Outlet<Signal>, net: &mut Net| {
            if version.borrow_mut().0.raise(value) {
                next.push((part, value), net);
            }
        };
        site.inlet(0, Each { f, next });
    })
}

fn hold<T: Element>(site: &mut Site<'_, '_>) {
    let parts = site.builder.plan.topology.parts(site.builder.at);
    let hold = transient(site, Hold::<T>::new(parts));
    let (held, next) = (hold.clone(), site.outlet());
    let f = move |element: T, next: &Outlet<T>, net: &mut Net| {
        let free = held.borrow_mut().0.offer(element);
        if let Some(element) = free {
            next.push(element, net);
        }
    };
    site.inlet(0, Each { f, next });
    let next = site.outlet::<T>();
    let release = move |signal: &Signal, net: &mut Net| {
        hold.borrow_mut().0.signal(*signal);
        let pop = || hold.borrow_mut().0.pop();
        while let Some(element) = pop() {
            next.push(element, net);
        }
    };
    site.inlet(1, End(release));
}

/// Returns a flag that is set during each event, except at the first partition. It is clear between turns.
fn mute(site: &mut Site<'_, '_>) -> Rc<Cell<bool>> {
    let is_muted = Rc::new(Cell::new(false));
    let flag = is_muted.clone();
    site.inlet(1, End(move |signal: &Signal, _: &mut Net| flag.set(matches!(signal, (1.., 1..)))));
    is_muted
}

fn drop_while<T: Element>(site: &mut Site<'_, '_>, is_muted: Rc<Cell<bool>>) {
    let next = site.outlet::<T>();
    site.inlet(0, Sift { f: move |_: &T, _: &mut Net| !is_muted.get(), next });
}
