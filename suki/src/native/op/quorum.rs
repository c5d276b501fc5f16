//! `quorum`: each key once, when enough members have sent it.

use crate::native::data::{Element, Key};
use crate::native::guard::RepeatGuard;
use crate::native::kept::{Partitioner, Saved, rows};
use crate::native::make::{Make, Type};
use crate::native::push::End;
use crate::native::site::Site;
use crate::native::untyped;
use crate::native::watermark::Bound;
use std::cell::RefCell;
use std::rc::Rc;
use std::sync::Arc;
use suki_ir::{Op, Ty};
use suki_runtime::keep::{KeepError, Parts, Table};
use suki_runtime::op::{Many, Quorum, Until, Voters};
use suki_runtime::{MemberId, Net};

impl<K: Key, S: 'static> Saved for Quorum<K, S>
where
    Self: Table<Key = K>,
{
    type Entry = K;

    fn keep(&mut self, parts: &mut Parts<'_>, partitioner: &Partitioner) -> Result<(), KeepError> {
        rows(self, parts, partitioner)
    }
}

/// `x.quorum(key, n)` of votes `(MemberId<C>, V)`.
pub fn quorum<C: 'static, V: Element, K: Key>(key: impl Fn(&V) -> K + Send + Sync + 'static) -> Make {
    let key = Arc::new(key);
    let own = key.clone();
    Make::new([Type::of::<(MemberId<C>, V)>()], Type::of::<K>(), move |site| {
        build::<C, V, K, _>(site, key.clone(), |_| ());
    })
    .with([untyped::lend(move |vote| own(vote))])
}

/// `x.quorum(key, n).until(watermark, position)`.
pub fn quorum_until<C: 'static, V: Element, K: Key, M: Element + Ord>(
    key: impl Fn(&V) -> K + Send + Sync + 'static,
    position: impl Fn(&K) -> M + Send + Sync + 'static,
) -> Make {
    let (key, position) = (Arc::new(key), Arc::new(position));
    let (own_key, own_position) = (key.clone(), position.clone());
    Make::new([Type::of::<(MemberId<C>, V)>(), Type::of::<M>()], Type::of::<K>(), move |site| {
        build::<C, V, K, _>(site, key.clone(), |site| (site.lasting(Until::<M>::new()), position.clone()));
    })
    .with([untyped::lend(move |vote| own_key(vote)), untyped::lend(move |key| own_position(key))])
}

/// Builds a quorum. `bound` runs after the votes are registered, because snapshots depend on the order of states.
fn build<C: 'static, V: Element, K: Key, B: Bound<K>>(
    site: &mut Site<'_, '_>,
    key: Arc<impl Fn(&V) -> K + 'static>,
    bound: impl FnOnce(&mut Site<'_, '_>) -> B,
) {
    let wanted = if let Op::Quorum { members, .. } = site.op() { *members } else { 1 };
    let voters = voters(site).unwrap_or(u32::MAX).max(wanted);
    // The votes of a small cluster are the bits of one word.
    if voters <= u64::BITS {
        connect::<C, V, K, u64>(site.lasting(Quorum::new(wanted, voters)), bound(site), key, site);
    } else {
        connect::<C, V, K, Many>(site.lasting(Quorum::new(wanted, voters)), bound(site), key, site);
    }
}

fn connect<C: 'static, V: Element, K: Key, S: Voters + 'static>(
    votes: Rc<RefCell<Quorum<K, S>>>,
    bound: impl Bound<K>,
    key: Arc<impl Fn(&V) -> K + 'static>,
    site: &mut Site<'_, '_>,
) {
    let next = site.outlet();
    let guard = site.key_guard(0);
    let on_repeat = site.builder.plan.frees(site.id).then(|| site.repeat_guard(0));
    let has_window = site.builder.plan.has_window(site.id);
    bound.clone().connect(site, 1, votes.clone());
    let vote = move |(member, vote): &(MemberId<C>, V), net: &mut Net| {
        let (key, member) = (key(vote), member.index());
        let Some(position) = bound.position(&key) else { return };
        let check = |key: &K| guard.check(key, || true);
        let frees = on_repeat.as_ref().map(RepeatGuard::repeat);
        let reached = if has_window {
            votes.borrow_mut().vote_at(&position, key, member, frees, check)
        } else {
            votes.borrow_mut().vote_at(&(), key, member, frees, check)
        };
        if let Some(reached) = reached {
            next.push(reached, net);
        }
    };
    site.inlet(0, End(vote));
}

/// Returns the number of members that can vote, if the program states the type of the votes.
fn voters(site: &Site<'_, '_>) -> Option<u32> {
    let plan = site.builder.plan;
    let Ty::Tuple(vote) = &plan.streams[plan.input(site.id, 0).index()].element else { return None };
    let Ty::Path(_, cluster) = vote.first()? else { return None };
    Some(plan.topology.members(plan.program.location_named(&cluster.first()?.to_string())?))
}
