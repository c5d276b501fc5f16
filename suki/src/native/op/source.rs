//! `input`, `interval`, `source_iter`, `random`, `members`: elements from outside and from time.

use crate::native::data::Element;
use crate::native::entry::{Beats, Changes, Queue, Source};
use crate::native::make::{Make, Type};
use crate::native::untyped;
use std::cell::Cell;
use std::rc::Rc;
use std::sync::Arc;
use suki_runtime::Change;

/// `clients.input::<T>(port)`: runs at the clients.
pub fn input<T: Element>() -> Make {
    Make::new([], Type::of::<T>(), |site| Source::<T>::build(site, |_| Ok(Vec::new())))
}

/// `place.interval(period)`.
pub fn interval() -> Make {
    Make::new([], Type::of::<()>(), |site| {
        let next = site.readers();
        site.enters(Rc::new(Beats { count: Cell::new(0), next }));
    })
}

/// `place.random(period)`.
pub fn random() -> Make {
    Make::new([], Type::of::<u64>(), |site| Source::<u64>::build(site, |_| Ok(Vec::new())))
}

/// `place.members(cluster)`.
pub fn members<C: 'static>() -> Make {
    Make::new([], Type::of::<Change<C>>(), |site| {
        let next = site.readers();
        site.enters(Rc::new(Changes::<C> { queue: Queue::default(), next }));
    })
}

/// `place.source_iter(items)`.
pub fn source_iter<I: IntoIterator<Item: Element> + 'static>(items: impl Fn() -> I + Send + Sync + 'static) -> Make {
    let items = Arc::new(items);
    let own = items.clone();
    Make::new([], Type::of::<I::Item>(), move |site| {
        let items = own.clone();
        Source::build(site, move |_| Ok(items().into_iter().collect()));
    })
    .with([untyped::init(move || items().into_iter().collect::<Vec<_>>())])
}
