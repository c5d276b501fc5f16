//! The operators that `suki_runtime::staged` drives: the files, entries, deferred streams and numbers of scopes.

use crate::native::data::Element;
use crate::native::kept::{Partitioner, Saved, Scanned};
use crate::native::make::{Make, Type};
use crate::native::push::{End, Outlet, Store};
use crate::native::site::Site;
use crate::native::store::{Batch, Held, Slot};
use crate::native::untyped;
use crate::{Data, SinkConnector, SourceConnector};
use std::cell::Cell;
use std::rc::Rc;
use std::sync::Arc;
use suki_ir::{Op, Order, TickKind};
use suki_runtime::Net;
use suki_runtime::keep::{KeepError, Parts};
use suki_runtime::staged::{Action, Contents, Handle, Rows, Windows};

/// `place.read_from::<T>(source)` of a file that feeds an epoch.
pub fn read<T: Data, C: SourceConnector>(source: impl Fn() -> C + Send + Sync + 'static) -> Make {
    Make::new([], Type::of::<T>(), move |site| {
        let (source, next) = (site.lasting(Scanned(source())), site.readers::<T>());
        site.performs(move |_, net| {
            let rows = source.borrow_mut().0.elements::<T>();
            let count = rows.len();
            rows.into_iter().for_each(|row| next.push(row, net));
            count
        });
    })
}

/// `x.write_to(sink)` in an epoch. The physical plan gives its readers the input instead.
pub fn write<T: Data, C: SinkConnector>(sink: impl Fn() -> C + Send + Sync + 'static) -> Make {
    Make::new([Type::of::<T>()], Type::of::<T>(), move |site| {
        let sink = sink();
        let rows = site.lasting(sink.rows::<T>().expect("only files and standard output are written by epoch"));
        let own = rows.clone();
        site.inlet(0, End(move |element: &T, _: &mut Net| sink.add_row(&mut own.borrow_mut(), element)));
        site.shows(move |visit| visit(Handle::Rows(&mut rows.borrow_mut())));
    })
}

/// `x.window(pane, time)`.
pub fn window<T: Element>(time: impl Fn(&T) -> u64 + Send + Sync + 'static) -> Make {
    let time = Arc::new(time);
    let own = time.clone();
    Make::new([Type::of::<T>()], Type::of::<T>(), move |site| {
        let plan = site.builder.plan;
        let kind = site.op().tick().map(|tick| plan.program.tick_kind(tick));
        let Some(TickKind::Windows { size_ms, late_after_ms, .. }) = kind else { return };
        let windows = site.lasting(Windows::<T>::new(size_ms, late_after_ms));
        let [late, judged_late]: [Outlet<T>; 2] = [(); 2].map(|()| site.readers_where(|op| *op == Op::Late));
        let is_split = plan.is_split_window(site.id);
        let timely: Outlet<T> = site.readers_where(|op| *op != Op::Late);
        let (time, offered, taken) = (own.clone(), windows.clone(), windows.clone());
        let offer = move |element: T, net: &mut Net| {
            if is_split {
                return offered.borrow_mut().hold(time(&element), element);
            }
            let refused = offered.borrow_mut().offer(time(&element), element);
            refused.into_iter().for_each(|element| late.push(element, net));
        };
        site.inlet(0, Store(offer));
        site.performs(move |action, net| {
            if let Action::Admit { window, .. } = action {
                let elements = taken.borrow_mut().take(window);
                elements.into_iter().for_each(|element| timely.push(element, net));
            } else if let Action::Judge { .. } = action {
                let elements = taken.borrow_mut().judge();
                elements.into_iter().for_each(|element| judged_late.push(element, net));
            }
            0
        });
        site.shows(move |visit| visit(windows.borrow_mut().handle()));
    })
    .with([untyped::lend(move |element| time(element))])
}

/// `windowed.late()`.
pub fn late<T: Element>() -> Make {
    let make = super::union::<T>();
    Make { inputs: vec![Type::of::<T>()], ..make }
}

/// `scope.number()`.
pub fn number() -> Make {
    Make::new([], Type::of::<u64>(), |site| {
        let slot = Rc::new(Slot::new(Some(0_u64)));
        site.publish::<u64>(slot.clone());
        site.publish_special(slot.clone());
        site.performs(move |action, _| {
            if let Action::Close { number, .. } = action {
                slot.set(number);
            }
            0
        });
    })
}

/// Returns the flag that tells an `all_ticks` to discard the results of the current window, if it has one.
pub(super) fn muted(site: &mut Site<'_, '_>) -> Option<Rc<Cell<bool>>> {
    let muted = site.builder.plan.can_be_muted(site.id).then(Rc::<Cell<bool>>::default)?;
    let own = muted.clone();
    site.performs(move |action, _| {
        if let Action::Mute { is_muted, .. } = action {
            own.set(is_muted);
        }
        0
    });
    Some(muted)
}

/// Builds a `batch` in a scope: the queue in front of an epoch, or the input of a stage, which may wait for many turns.
pub(super) fn batch<T: Element>(site: &mut Site<'_, '_>, tick: suki_ir::TickId) {
    if site.builder.plan.is_value(site.id) {
        let slot = Rc::new(Slot::<T>::new(None));
        site.lasts(slot.clone());
        site.publish::<T>(slot.clone());
        site.publish_special(slot.clone());
        site.builder.tick(tick).batches.push(slot.clone());
        return site.inlet_shared(0, slot);
    }
    let batch = Rc::new(Batch::<T>::new(false));
    site.lasts(batch.clone());
    site.inlet_shared(0, batch.clone());
    if !site.builder.plan.enters_epoch(site.id) {
        site.publish::<T>(batch.clone());
        return site.builder.tick(tick).batches.push(batch);
    }
    let (own, next) = (batch.clone(), site.readers::<T>());
    site.performs(move |action, net| {
        if let Action::Admit { .. } = action {
            own.drain(&next, net);
        }
        0
    });
    site.shows(move |visit| visit(Handle::Queue(batch.len())));
}

/// Builds a `defer_tick` or `next_round` of a collection in a scope.
pub(super) fn carried<T: Element>(site: &mut Site<'_, '_>) {
    let (now, next) = (Rc::new(Batch::<T>::new(false)), Rc::new(Batch::<T>::new(false)));
    site.lasts(now.clone());
    site.lasts_as(NEXT, next.clone());
    site.publish::<T>(now.clone());
    site.inlet_shared(0, next.clone());
    let own = next.clone();
    site.after_each_time(move || {
        now.clear();
        now.swap(&own);
    });
    if site.builder.plan.is_carrier(site.id) {
        let is_ordered = site.builder.plan.streams[site.id.index()].order == Order::Total;
        site.shows(move |visit| visit(Handle::Carried(Contents { elements: &next.elements(), is_ordered }.summary())));
    } else {
        site.shows(move |visit| visit(Handle::Queue(next.len())));
    }
}

/// Builds a `defer_tick` of a value in a scope.
pub(super) fn carried_value<T: Element>(site: &mut Site<'_, '_>, first: Option<T>) {
    let (now, next) = (Rc::new(Slot::new(first)), Rc::new(Slot::<T>::new(None)));
    site.lasts(now.clone());
    site.lasts_as(NEXT, next.clone());
    site.publish::<T>(now.clone());
    site.publish_special(now.clone());
    site.inlet_shared(0, next.clone());
    let own = next.clone();
    site.shows(move |visit| {
        visit(Handle::Carried(Contents { elements: own.get().as_deref().as_slice(), is_ordered: false }.summary()));
    });
    site.after_each_time(move || {
        now.clear();
        now.swap(&next);
    });
}

/// The section of a snapshot with the elements for the next epoch or round.
const NEXT: &str = "next";

impl Saved for Rows {
    type Entry = Self;

    fn keep(&mut self, parts: &mut Parts<'_>, _: &Partitioner) -> Result<(), KeepError> {
        parts.part("", self)
    }
}

impl<T: Element> Saved for Windows<T> {
    type Entry = Self;

    fn keep(&mut self, parts: &mut Parts<'_>, partitioner: &Partitioner) -> Result<(), KeepError> {
        Windows::keep(self, "", partitioner.is_split_window, parts)
    }
}
