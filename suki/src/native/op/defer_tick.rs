//! `defer_tick` and `first_tick`: what a tick knows of those before it.

use crate::native::data::Element;
use crate::native::make::{Make, Type};
use crate::native::site::Site;
use crate::native::store::{Batch, Held, Slot};
use crate::native::untyped;
use std::rc::Rc;
use std::sync::Arc;
use suki_runtime::staged::Handle;

/// In a tick, `x.defer_tick()` of a batch, an optional or a keyed stream.
pub fn defer_tick<T: Element>() -> Make {
    Make::new([Type::of::<T>()], Type::of::<T>(), |site| {
        if site.builder.plan.is_value(site.id) {
            return value::<T>(site, None);
        }
        if site.builder.plan.is_carried(site.id) {
            return super::scope::carried::<T>(site);
        }
        let (now, next) = (Rc::new(Batch::<T>::new(false)), Rc::new(Batch::<T>::new(false)));
        site.lasts(now.clone());
        site.publish::<T>(now.clone());
        let (own, shown) = (next.clone(), now.clone());
        site.shows(move |visit| visit(Handle::Queue(shown.len())));
        site.at_end(move || {
            now.clear();
            now.swap(&own);
        });
        site.later(move |site| site.inlet_shared(0, next));
    })
}

/// In a tick, `x.defer_tick(init)` of a singleton.
pub fn defer_tick_or<T: Element>(init: impl Fn() -> T + Send + Sync + 'static) -> Make {
    let init = Arc::new(init);
    let own = init.clone();
    Make::new([Type::of::<T>()], Type::of::<T>(), move |site| value(site, Some(own())))
        .with([untyped::init(move || init())])
}

fn value<T: Element>(site: &mut Site<'_, '_>, first: Option<T>) {
    if site.builder.plan.is_carried(site.id) {
        return super::scope::carried_value(site, first);
    }
    let (now, next) = (Rc::new(Slot::new(first)), Rc::new(Slot::<T>::new(None)));
    site.lasts(now.clone());
    site.publish::<T>(now.clone());
    site.publish_special(now.clone());
    let (own, shown) = (next.clone(), now.clone());
    site.shows(move |visit| visit(Handle::Queue(usize::from(shown.is_some()))));
    site.at_end(move || {
        now.clear();
        now.swap(&own);
    });
    site.later(move |site| site.inlet_shared(0, next));
}

/// `tick.first_tick()`.
pub fn first_tick() -> Make {
    Make::new([], Type::of::<()>(), |site| {
        let first = Rc::new(Slot::new(Some(())));
        site.lasts(first.clone());
        site.publish::<()>(first.clone());
        site.publish_special(first.clone());
        site.at_end(move || first.unset());
    })
}
