//! `quorum`: each key once, when enough members have sent it.

use crate::native::data::{Element, Key};
use crate::native::guard::KeyGuard;
use crate::native::kept::{Saved, Sharing, rows};
use crate::native::make::{Make, Type};
use crate::native::push::{End, Push, Store};
use crate::native::site::Site;
use crate::native::untyped;
use std::sync::Arc;
use suki_ir::Op;
use suki_runtime::keep::{KeepError, Parts};
use suki_runtime::op::{Forget, Many, Quorum, Until};
use suki_runtime::{MemberId, Net};

/// The votes so far. Those of a small cluster are bits of one word.
enum Votes<K> {
    Few(Quorum<K>),
    Many(Quorum<K, Many>),
}

impl<K: Key> Votes<K> {
    /// No votes yet.
    fn new(site: &Site<'_, '_>) -> Self {
        let wanted = if let Op::Quorum { members, .. } = site.op() { *members } else { 1 };
        let voters = site.builder.graph.voters(site.id).max(wanted);
        if voters <= u64::BITS {
            Votes::Few(Quorum::new(wanted, voters))
        } else {
            Votes::Many(Quorum::new(wanted, voters))
        }
    }

    #[inline]
    fn vote(&mut self, key: K, member: u32, frees: bool, guard: &KeyGuard) -> Option<K> {
        guard.check(&key, || match self {
            Votes::Few(votes) => !votes.contains(&key),
            Votes::Many(votes) => !votes.contains(&key),
        });
        match self {
            Votes::Few(votes) if frees => votes.vote_and_free(key, member),
            Votes::Many(votes) if frees => votes.vote_and_free(key, member),
            Votes::Few(votes) => votes.vote(key, member),
            Votes::Many(votes) => votes.vote(key, member),
        }
    }
}

impl<K: Key> Saved for Votes<K> {
    type Entry = K;

    fn keep(&mut self, parts: &mut Parts<'_>, sharing: &Sharing) -> Result<(), KeepError> {
        match self {
            Votes::Few(votes) => rows(votes, parts, sharing),
            Votes::Many(votes) => rows(votes, parts, sharing),
        }
    }
}

impl<K: Key> Forget<K> for Votes<K> {
    fn keys(&self) -> usize {
        match self {
            Votes::Few(votes) => votes.keys(),
            Votes::Many(votes) => votes.keys(),
        }
    }

    fn retain(&mut self, stays: impl FnMut(&K) -> bool) {
        match self {
            Votes::Few(votes) => votes.retain(stays),
            Votes::Many(votes) => votes.retain(stays),
        }
    }
}

/// `x.quorum(key, n)` of votes `(MemberId<C>, V)`.
pub fn quorum<C: 'static, V: Element, K: Key>(key: impl Fn(&V) -> K + Send + Sync + 'static) -> Make {
    let key = Arc::new(key);
    let own = key.clone();
    Make::new([Type::of::<(MemberId<C>, V)>()], Type::of::<K>(), move |site| {
        let (key, next) = (key.clone(), site.outlet());
        let (first, frees) = (Votes::<K>::new(site), site.builder.graph.frees[site.id.index()]);
        let guard = site.key_guard(0);
        let votes = site.lasting(first);
        let vote = move |(member, vote): &(MemberId<C>, V), net: &mut Net| {
            let reached = votes.borrow_mut().vote(key(vote), member.index(), frees, &guard);
            if let Some(reached) = reached {
                next.push(reached, net);
            }
        };
        site.inlet(0, End(vote));
    })
    .with([untyped::lend(move |vote| own(vote))])
}

/// `x.quorum(key, n).until(watermark, position)`.
pub fn quorum_until<C: 'static, V: Element, K: Key, M: Element + Ord>(
    key: impl Fn(&V) -> K + Send + Sync + 'static,
    position: impl Fn(&K) -> M + Send + Sync + 'static,
) -> Make {
    let closures = Arc::new((key, position));
    let (key, position) = (closures.clone(), closures.clone());
    Make::new([Type::of::<(MemberId<C>, V)>(), Type::of::<M>()], Type::of::<K>(), move |site| {
        let next = site.outlet();
        let (first, frees) = (Votes::<K>::new(site), site.builder.graph.frees[site.id.index()]);
        let guard = site.key_guard(0);
        let (votes, low) = (site.lasting(first), site.lasting(Until::<M>::new()));
        let (of_votes, also_votes, also_low) = (closures.clone(), votes.clone(), low.clone());
        let vote = move |(member, vote): &(MemberId<C>, V), net: &mut Net| {
            let (key, position) = &*of_votes;
            let key = key(vote);
            if !low.borrow().passes(&position(&key)) {
                return;
            }
            let reached = votes.borrow_mut().vote(key, member.index(), frees, &guard);
            if let Some(reached) = reached {
                next.push(reached, net);
            }
        };
        site.inlet(0, End(vote));
        let closures = closures.clone();
        let advance: Box<dyn Push<M>> = Box::new(Store(move |mark: M, _: &mut Net| {
            also_low.borrow_mut().advance(mark, &mut *also_votes.borrow_mut(), &closures.1);
        }));
        site.inlet_shared(1, advance.into());
    })
    .with([untyped::lend(move |vote| (key.0)(vote)), untyped::lend(move |key| (position.1)(key))])
}
