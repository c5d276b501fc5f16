//! `unique`: each element once.

use crate::native::data::Key;
use crate::native::make::{Make, Type};
use crate::native::push::Sift;
use suki_runtime::Net;
use suki_runtime::op::Unique;

/// `x.unique()`.
pub fn unique<T: Key>() -> Make {
    Make::new([Type::of::<T>()], Type::of::<T>(), |site| {
        let (seen, next) = (site.state::<Unique<T>>(0), site.outlet::<T>());
        let guard = site.key_guard(0);
        let f = move |element: &T, _: &mut Net| {
            let is_new = seen.borrow_mut().insert(element);
            guard.check(element, || is_new);
            is_new
        };
        site.inlet(0, Sift { f, next });
    })
}
