//! `deal`: members in turn.

use crate::native::data::Element;
use crate::native::entry::Entry;
use crate::native::kept::{Partitioner, Saved};
use crate::native::make::{Make, Type};
use crate::native::push::{Each, Outlet};
use crate::native::site::Site;
use std::cell::RefCell;
use suki_runtime::keep::{KeepError, Parts};
use suki_runtime::op::Dealer;
use suki_runtime::{Change, MemberId, Net};

/// `x.deal(cluster)`.
pub fn deal<C: 'static, T: Element>() -> Make {
    Make::new([Type::of::<T>()], Type::of::<(MemberId<C>, T)>(), |site| {
        let (choose, next) = (chooser(site), site.outlet());
        let f = move |element: T, next: &Outlet<(MemberId<C>, T)>, net: &mut Net| {
            next.push((MemberId::new(choose()), element), net);
        };
        site.inlet(0, Each { f, next });
    })
}

/// Returns the function that chooses the next member.
fn chooser(site: &mut Site<'_, '_>) -> Box<dyn Fn() -> u32> {
    let plan = site.builder.plan;
    let members = site.op().among().map_or(1, |among| plan.program.members(among)).max(1);
    if plan.observed(site.id).is_none() {
        let turn = site.lasting(0u32);
        return Box::new(move || turn.replace_with(|turn| (*turn + 1) % members));
    }
    let dealer = site.lasting(Dealer::new(members));
    site.enters(dealer.clone());
    Box::new(move || dealer.borrow_mut().deal())
}

impl Entry for RefCell<Dealer> {
    fn observe(&self, change: &Change<()>) {
        self.borrow_mut().observe(change);
    }

    fn release(&self, _: &mut Net) {}
}

impl Saved for Dealer {
    type Entry = Dealer;

    fn keep(&mut self, parts: &mut Parts<'_>, _: &Partitioner) -> Result<(), KeepError> {
        parts.part("", self)
    }
}
