//! `join`: pairs of equal keys.

use crate::native::data::{Element, Key};
use crate::native::make::{Make, Type};
use crate::native::push::{Outlet, Store};
use crate::native::site::Site;
use crate::native::store::Table;
use crate::native::untyped;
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
            return both::<K, V, W>(site, None).connect(site);
        }
        match site.builder.graph.build_side(site.id) {
            0 => beside::<K, W, V, _>(site, 1, |right, left| (left, right)),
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
        let (own, marks) = (low.clone(), position.clone());
        let sides = both::<K, V, W>(site, Some(Rc::new(move |key| own.borrow().passes(&marks(key)))));
        let (state, position) = (sides.state.clone(), position.clone());
        sides.connect(site);
        let advance = move |mark: M, _: &mut Net| {
            let mut low = low.borrow_mut();
            match &state {
                State::All(state) => low.advance(mark, &mut *state.borrow_mut(), &*position),
                State::Once(state) => low.advance(mark, &mut *state.borrow_mut(), &*position),
            }
        };
        site.inlet(2, Store(advance));
    })
    .with([untyped::lend(move |key| own(key))])
}

/// What has come on both sides.
enum State<K, V, W> {
    All(Rc<RefCell<Join<K, V, W>>>),
    /// Each side has each key once, so that a pair is forgotten when it is complete.
    Once(Rc<RefCell<UniqueJoin<K, V, W>>>),
}

impl<K, V, W> Clone for State<K, V, W> {
    fn clone(&self) -> Self {
        match self {
            State::All(state) => State::All(state.clone()),
            State::Once(state) => State::Once(state.clone()),
        }
    }
}

/// Whether a key is at or above the watermark.
type Passes<K> = Option<Rc<dyn Fn(&K) -> bool>>;

/// A join whose sides take turns.
struct Sides<K, V, W> {
    state: State<K, V, W>,
    /// None: all keys do.
    passes: Passes<K>,
    next: Rc<Outlet<(K, (V, W))>>,
}

fn both<K: Key, V: Element, W: Element>(site: &mut Site<'_, '_>, passes: Passes<K>) -> Sides<K, V, W> {
    let next = Rc::new(site.outlet());
    let state = if site.builder.graph.frees[site.id.index()] {
        State::Once(site.lasting(UniqueJoin::new()))
    } else {
        State::All(site.lasting(Join::new()))
    };
    Sides { state, passes, next }
}

impl<K: Key, V: Element, W: Element> Sides<K, V, W> {
    fn connect(self, site: &mut Site<'_, '_>) {
        let Sides { state, passes, next } = self;
        let (also_passes, also_next) = (passes.clone(), next.clone());
        let (left_guard, right_guard) = (site.key_guard(0), site.key_guard(1));
        match state {
            State::Once(state) => {
                let also = state.clone();
                let left = move |(key, value): (K, V), net: &mut Net| {
                    left_guard.check(&key, || !state.borrow().contains(&key));
                    let pair = if passes.as_ref().is_none_or(|passes| passes(&key)) {
                        state.borrow_mut().left(key, value)
                    } else {
                        None
                    };
                    if let Some(pair) = pair {
                        next.push(pair, net);
                    }
                };
                site.inlet(0, Store(left));
                let right = move |(key, value): (K, W), net: &mut Net| {
                    right_guard.check(&key, || !also.borrow().contains(&key));
                    let pair = if also_passes.as_ref().is_none_or(|passes| passes(&key)) {
                        also.borrow_mut().right(key, value)
                    } else {
                        None
                    };
                    if let Some(pair) = pair {
                        also_next.push(pair, net);
                    }
                };
                site.inlet(1, Store(right));
            }
            State::All(state) => {
                let also = state.clone();
                let left = move |(key, value): (K, V), net: &mut Net| {
                    left_guard.check(&key, || !state.borrow().contains(&key));
                    if passes.as_ref().is_none_or(|passes| passes(&key)) {
                        state.borrow_mut().left(key, value);
                        while let Some(pair) = { state.borrow_mut().pop() } {
                            next.push(pair, net);
                        }
                    }
                };
                site.inlet(0, Store(left));
                let right = move |(key, value): (K, W), net: &mut Net| {
                    right_guard.check(&key, || !also.borrow().contains(&key));
                    if also_passes.as_ref().is_none_or(|passes| passes(&key)) {
                        also.borrow_mut().right(key, value);
                        while let Some(pair) = { also.borrow_mut().pop() } {
                            also_next.push(pair, net);
                        }
                    }
                };
                site.inlet(1, Store(right));
            }
        }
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
