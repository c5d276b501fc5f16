//! `join`: pairs of equal keys.

use crate::native::data::{Element, Key};
use crate::native::make::{Make, Type};
use crate::native::push::{Outlet, Store};
use crate::native::site::Site;
use crate::native::store::Table;
use crate::native::untyped;
use crate::native::watermark::Bound;
use std::cell::RefCell;
use std::rc::Rc;
use std::sync::Arc;
use suki_runtime::Net;
use suki_runtime::hashed::HashMap;
use suki_runtime::op::{Join, UniqueJoin, Until};

/// `x.join(y)`.
pub fn join<K: Key, V: Element, W: Element>() -> Make {
    Make::new([Type::of::<(K, V)>(), Type::of::<(K, W)>()], Type::of::<(K, (V, W))>(), |site| {
        if site.gets_new(0) && site.gets_new(1) {
            return symmetric::<K, V, W>(site, ());
        }
        match site.builder.plan.ticks[site.id].build_side {
            Some(0) => beside::<K, W, V, _>(site, 1, |right, left| (left, right)),
            _ => beside::<K, V, W, _>(site, 0, |left, right| (left, right)),
        }
    })
}

/// `x.join(y).until(watermark, position)`.
pub fn join_until<K: Key, V: Element, W: Element, M: Element + Ord>(
    position: impl Fn(&K) -> M + Send + Sync + 'static,
) -> Make {
    let position = Arc::new(position);
    let own = position.clone();
    let inputs = [Type::of::<(K, V)>(), Type::of::<(K, W)>(), Type::of::<M>()];
    Make::new(inputs, Type::of::<(K, (V, W))>(), move |site| {
        let low = site.lasting(Until::<M>::new());
        symmetric::<K, V, W>(site, (low, position.clone()));
    })
    .with([untyped::lend(move |key| own(key))])
}

/// Builds a join that stores both inputs. If each input has each key only once, it drops a pair after it has matched.
fn symmetric<K: Key, V: Element, W: Element>(site: &mut Site<'_, '_>, bound: impl Bound<K>) {
    let next = Rc::new(site.outlet::<(K, (V, W))>());
    if site.builder.plan.frees(site.id) {
        let join = Sides { state: site.lasting(UniqueJoin::<K, V, W>::new()), bound, next };
        let [on_left, on_right] = [0, 1].map(|position| site.repeat_guard(position));
        let left = move |state: &mut UniqueJoin<K, V, W>, key, value| state.left(key, value, on_left.repeat());
        let right = move |state: &mut UniqueJoin<K, V, W>, key, value| state.right(key, value, on_right.repeat());
        join.input(site, 0, UniqueJoin::contains, left, |_| None);
        join.input(site, 1, UniqueJoin::contains, right, |_| None);
        join.bound.connect(site, 2, join.state);
    } else {
        let join = Sides { state: site.lasting(Join::<K, V, W>::new()), bound, next };
        let left = |state: &mut Join<K, V, W>, key, value| {
            state.left(key, value);
            state.pop()
        };
        let right = |state: &mut Join<K, V, W>, key, value| {
            state.right(key, value);
            state.pop()
        };
        join.input(site, 0, Join::contains, left, Join::pop);
        join.input(site, 1, Join::contains, right, Join::pop);
        join.bound.connect(site, 2, join.state);
    }
}

/// The parts of a symmetric join that its inputs share.
struct Sides<S, B, P> {
    state: Rc<RefCell<S>>,
    bound: B,
    next: Rc<Outlet<P>>,
}

impl<S: 'static, B, P: Element> Sides<S, B, P> {
    /// Connects the input at `position`. `add` stores an element and returns its first pair, and `pop` returns the others.
    fn input<K: Key, X: Element>(
        &self,
        site: &mut Site<'_, '_>,
        position: usize,
        contains: impl Fn(&S, &K) -> bool + 'static,
        add: impl Fn(&mut S, K, X) -> Option<P> + 'static,
        pop: impl Fn(&mut S) -> Option<P> + 'static,
    ) where
        B: Bound<K>,
    {
        let (state, bound, next, guard) =
            (self.state.clone(), self.bound.clone(), self.next.clone(), site.key_guard(position));
        let push = move |(key, value): (K, X), net: &mut Net| {
            guard.check(&key, || !contains(&state.borrow(), &key));
            let mut pair = if bound.passes(&key) { add(&mut state.borrow_mut(), key, value) } else { None };
            while let Some(found) = pair {
                next.push(found, net);
                pair = pop(&mut state.borrow_mut());
            }
        };
        site.inlet(position, Store(push));
    }
}

/// In a tick, elements of the argument at `probe` are looked up in the other one, which is complete by then.
fn beside<K: Key, P: Element, B: Element, R: Element>(site: &mut Site<'_, '_>, probe: usize, pair: fn(P, B) -> R) {
    let next = site.outlet::<(K, R)>();
    if let Some(table) = site.special::<Rc<Table<K, B>>>(1 - probe) {
        let look_up = move |(key, value): (K, P), net: &mut Net| {
            let found = table.0.borrow().get(&key).cloned();
            if let Some(found) = found {
                next.push((key, pair(value, found)), net);
            }
        };
        return site.inlet(probe, Store(look_up));
    }
    let others = site.state::<HashMap<K, Vec<B>>>(1 - probe);
    if !site.gets_new(1 - probe) {
        site.skip_if_empty::<(K, P)>(probe);
    }
    let own = others.clone();
    let add = move |(key, value): (K, B), _: &mut Net| own.borrow_mut().entry(key).or_default().push(value);
    site.inlet(1 - probe, Store(add));
    let look_up = move |(key, value): (K, P), net: &mut Net| {
        for other in others.borrow().get(&key).into_iter().flatten() {
            next.push((key.clone(), pair(value.clone(), other.clone())), net);
        }
    };
    site.inlet(probe, Store(look_up));
}
