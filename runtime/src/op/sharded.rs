//! The state of one shard of an operator with `until`. Each shard has its own watermark, so the expansion of `#[shards]` keeps these
//! states in a `scan`.
//!
//! Each is an [`Until`] with the table of its operator. It is serialized as the watermark and a map from each position and key to its
//! entry, a form that stored data depends on.

use super::quorum::Members;
use super::unique_join::Side;
use super::{Forget, Join, Many, Quorum, Repeat, UniqueJoin, Until, Voters};
use foldhash::HashMap;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use std::collections::BTreeMap;
use std::hash::{Hash, Hasher};

/// A key with its position. Only the key is compared, because equal keys may have different positions.
#[derive(Clone, Debug)]
struct Positioned<P, K> {
    position: P,
    key: K,
}

impl<P, K: PartialEq> PartialEq for Positioned<P, K> {
    fn eq(&self, other: &Self) -> bool {
        self.key == other.key
    }
}

impl<P, K: Eq> Eq for Positioned<P, K> {}

impl<P, K: Hash> Hash for Positioned<P, K> {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        self.key.hash(hasher);
    }
}

/// Removes the entry with the key of `at`, if it is below the watermark or `is_finished`.
///
/// [`Until`] frees such entries only from time to time, and a snapshot does not record when. They must therefore never be found.
fn remove_expired<P: Ord + Clone, K: Hash + Eq, V>(
    entries: &mut HashMap<Positioned<P, K>, V>,
    at: &Positioned<P, K>,
    low: &Until<P>,
    is_finished: impl Fn(&V) -> bool,
) {
    if entries.get_key_value(at).is_some_and(|(first, entry)| !low.passes(&first.position) || is_finished(entry)) {
        entries.remove(at);
    }
}

/// The serialized form of a state whose entries have the type `V`.
type Stored<P, K, V> = (Option<P>, BTreeMap<(P, K), V>);

/// Serializes a state as a [`Stored`].
fn serialize<'a, P, K, V, S>(
    low: &Until<P>,
    entries: impl Iterator<Item = (&'a Positioned<P, K>, V)>,
    to: S,
) -> Result<S::Ok, S::Error>
where
    P: Ord + Serialize + 'a,
    K: Ord + Serialize + 'a,
    V: Serialize,
    S: Serializer,
{
    (&low.low, BTreeMap::from_iter(entries.map(|(at, entry)| ((&at.position, &at.key), entry)))).serialize(to)
}

/// The state of `quorum(..).until(..)` or `unique().until(..)`.
#[derive(Clone, Debug)]
pub struct QuorumUntil<P, K> {
    low: Until<P>,
    votes: Quorum<Positioned<P, K>, Many>,
}

impl<P: Clone, K: Hash + Eq + Clone> Default for QuorumUntil<P, K> {
    fn default() -> Self {
        // Each vote sets these numbers.
        Self { low: Until::default(), votes: Quorum::new(1, u32::MAX) }
    }
}

impl<P: Ord + Clone, K: Hash + Eq + Clone> QuorumUntil<P, K> {
    /// Raises the watermark.
    pub fn advance(&mut self, low: P) {
        self.low.advance(low, &mut self.votes, |at| at.position.clone());
    }

    /// Counts the vote of a member, unless its position is below the watermark. Returns the key if it now has `wanted` votes.
    ///
    /// With the meaning of a `repeat`, these are the votes of all members, and the key is then freed.
    pub fn vote(&mut self, position: P, key: K, member: u32, wanted: u32, repeat: Option<Repeat<'_>>) -> Option<K> {
        if !self.low.passes(&position) {
            return None;
        }
        let at = Positioned { position, key };
        // A snapshot may contain complete keys too.
        remove_expired(&mut self.votes.votes, &at, &self.low, |voters| repeat.is_some() && voters.count() >= wanted);
        self.votes.wanted = wanted;
        self.votes.members = if repeat.is_some() { wanted } else { u32::MAX };
        self.votes.vote_at(&(), at, member, repeat, |_| {}).map(|at| at.key)
    }
}

impl<P: Ord + Serialize, K: Ord + Serialize> Serialize for QuorumUntil<P, K> {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        serialize(&self.low, self.votes.entries().map(|(at, voters)| (at, voters.members())), to)
    }
}

impl<'de, P, K> Deserialize<'de> for QuorumUntil<P, K>
where
    P: Ord + Clone + Deserialize<'de>,
    K: Ord + Hash + Clone + Deserialize<'de>,
{
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        let (low, entries) = Stored::<P, K, Vec<u32>>::deserialize(from)?;
        let mut state = Self::default();
        state.low.low = low;
        for ((position, key), members) in entries {
            let voters = state.votes.votes.entry(Positioned { position, key }).or_default();
            members.into_iter().for_each(|member| _ = voters.add(member));
        }
        Ok(state)
    }
}

/// The state of `join(..).until(..)`.
///
/// If the keys are declared unique, each call has the meaning of a [`Repeat`], and the join frees its pairs.
#[derive(Clone, Debug)]
pub struct JoinUntil<P, K, L, R> {
    low: Until<P>,
    tables: Tables<Positioned<P, K>, L, R>,
}

/// The elements of a join. No key is in both tables.
#[derive(Clone, Debug)]
struct Tables<K, L, R> {
    /// The elements of a join that retains its pairs, and those that were loaded and have not been used since.
    all: Join<K, L, R>,
    /// The elements of a join that frees its pairs.
    unmatched: UniqueJoin<K, L, R>,
}

impl<K: Hash + Eq, L, R> Forget<K> for Tables<K, L, R> {
    fn keys(&self) -> usize {
        self.all.keys() + self.unmatched.keys()
    }

    fn retain(&mut self, mut stays: impl FnMut(&K) -> bool) {
        self.all.retain(&mut stays);
        self.unmatched.retain(stays);
    }
}

impl<K: Hash + Eq + Clone, L, R> Tables<K, L, R> {
    /// Returns the join that frees its pairs, with the loaded elements of `key` that still wait for a partner.
    fn unmatched(&mut self, key: &K) -> &mut UniqueJoin<K, L, R> {
        if let Some((key, (lefts, rights))) = self.all.sides.remove_entry(key)
            && lefts.len() != rights.len()
        {
            let has_more_lefts = lefts.len() > rights.len();
            let mut elements = Vec::from_iter(lefts.into_iter().map(Side::Left));
            elements.extend(rights.into_iter().map(Side::Right));
            if !has_more_lefts {
                elements.reverse();
            }
            elements.into_iter().for_each(|element| self.unmatched.restore(key.clone(), element));
        }
        &mut self.unmatched
    }
}

impl<P, K, L, R> Default for JoinUntil<P, K, L, R> {
    fn default() -> Self {
        Self { low: Until::default(), tables: Tables { all: Join::default(), unmatched: UniqueJoin::default() } }
    }
}

impl<P: Ord + Clone, K: Hash + Eq + Clone, L: Clone, R: Clone> JoinUntil<P, K, L, R> {
    /// Raises the watermark.
    pub fn advance(&mut self, low: P) {
        self.low.advance(low, &mut self.tables, |at| at.position.clone());
    }

    /// Adds an element to the left side, unless its position is below the watermark, and returns its pairs.
    pub fn left(&mut self, position: P, key: K, left: L, repeat: Option<Repeat<'_>>) -> Vec<(K, (L, R))> {
        let at = self.without_expired(Positioned { position, key });
        let mut freed = None;
        match repeat {
            _ if !self.low.passes(&at.position) => {}
            Some(repeat) => freed = self.tables.unmatched(&at).left(at, left, repeat),
            None => self.tables.all.left(at, left),
        }
        self.pairs(freed)
    }

    /// Adds an element to the right side, unless its position is below the watermark, and returns its pairs.
    pub fn right(&mut self, position: P, key: K, right: R, repeat: Option<Repeat<'_>>) -> Vec<(K, (L, R))> {
        let at = self.without_expired(Positioned { position, key });
        let mut freed = None;
        match repeat {
            _ if !self.low.passes(&at.position) => {}
            Some(repeat) => freed = self.tables.unmatched(&at).right(at, right, repeat),
            None => self.tables.all.right(at, right),
        }
        self.pairs(freed)
    }

    fn without_expired(&mut self, at: Positioned<P, K>) -> Positioned<P, K> {
        remove_expired(&mut self.tables.all.sides, &at, &self.low, |_| false);
        remove_expired(&mut self.tables.unmatched.open, &at, &self.low, |_| false);
        at
    }

    fn pairs(&mut self, freed: Option<(Positioned<P, K>, (L, R))>) -> Vec<(K, (L, R))> {
        let retained = std::iter::from_fn(|| self.tables.all.pop());
        freed.into_iter().chain(retained).map(|(at, pair)| (at.key, pair)).collect()
    }
}

impl<P: Ord + Serialize, K: Ord + Serialize, L: Serialize, R: Serialize> Serialize for JoinUntil<P, K, L, R> {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        let retained = self.tables.all.sides.iter().map(|(at, (lefts, rights))| (at, (&lefts[..], &rights[..])));
        let unmatched = self.tables.unmatched.open.iter().map(|(at, side)| match side {
            Side::Left(left) => (at, (std::slice::from_ref(left), &[][..])),
            Side::Right(right) => (at, (&[][..], std::slice::from_ref(right))),
            Side::Conflict(conflict) => (at, (&conflict.lefts[..], &conflict.rights[..])),
        });
        serialize(&self.low, retained.chain(unmatched), to)
    }
}

impl<'de, P, K, L, R> Deserialize<'de> for JoinUntil<P, K, L, R>
where
    P: Ord + Deserialize<'de>,
    K: Ord + Hash + Deserialize<'de>,
    L: Deserialize<'de>,
    R: Deserialize<'de>,
{
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        let (low, entries) = Stored::<P, K, (Vec<L>, Vec<R>)>::deserialize(from)?;
        let mut state = Self::default();
        state.low.low = low;
        for ((position, key), (lefts, rights)) in entries {
            let sides = state.tables.all.sides.entry(Positioned { position, key }).or_default();
            sides.0.extend(lefts);
            sides.1.extend(rights);
        }
        Ok(state)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::op::violation;
    use crate::wire::{pieces, whole};
    use serde::de::DeserializeOwned;

    const UNIQUE: Option<Repeat<'static>> = Some(Repeat::Violation("replies"));

    /// Reads a state from the `stored` value, and checks that it is written back unchanged.
    #[track_caller]
    fn loaded<T: Serialize + DeserializeOwned>(stored: &impl Serialize) -> T {
        let state = whole(pieces(stored, usize::MAX)).expect("it is a state");
        assert_eq!(pieces(&state, usize::MAX), pieces(stored, usize::MAX));
        state
    }

    #[test]
    fn equal_keys_at_different_positions_are_one_key() {
        let mut seen = QuorumUntil::default();
        let votes = [(1, 71), (2, 71), (3, 72)].map(|(position, key)| seen.vote(position, key, 0, 1, None));
        assert_eq!(votes, [Some(71), None, Some(72)]);
        let mut join = JoinUntil::default();
        assert_eq!([join.left(1, 71, 'a', None), join.right(2, 71, 'B', None)], [vec![], vec![(71, ('a', 'B'))]]);
    }

    #[test]
    fn the_watermark_frees_keys_and_ignores_later_elements() {
        let mut quorum = QuorumUntil::default();
        let mut join = JoinUntil::<_, _, _, ()>::default();
        for slot in 0..100 {
            quorum.vote(slot, slot, 0, 2, None);
            join.left(slot, slot, (), UNIQUE.filter(|_| slot % 2 == 0));
        }
        quorum.advance(99);
        join.advance(99);
        assert_eq!([quorum.vote(98, 98, 1, 1, None), quorum.vote(99, 99, 1, 2, None)], [None, Some(99)]);
        assert_eq!([join.right(98, 98, (), UNIQUE).len(), join.right(99, 99, (), None).len()], [0, 1]);
        assert_eq!([quorum.votes.entries().count(), join.tables.keys()], [1, 1]);
    }

    #[test]
    fn an_entry_below_the_watermark_is_not_found_before_it_is_freed() {
        let mut seen = QuorumUntil::default();
        let mut join = JoinUntil::default();
        seen.vote(1, 71, 0, 1, None);
        join.left(1, 71, 'a', None);
        seen.advance(2);
        join.advance(2);
        assert_eq!((seen.vote(2, 71, 0, 1, None), join.right(2, 71, 'B', None)), (Some(71), vec![]));
    }

    #[test]
    fn a_quorum_of_all_members_frees_its_key_and_reports_a_second_vote() {
        let stored: Stored<u64, u64, Vec<u32>> = (None, [((7, 7), vec![0, 1])].into());
        let mut quorum: QuorumUntil<u64, u64> = loaded(&stored);
        let votes = [0, 0, 1, 0, 1].map(|member| quorum.vote(7, 7, member, 2, UNIQUE));
        assert_eq!(votes, [None, None, Some(7), None, Some(7)]);
        assert_eq!((violation::take().remove("replies"), quorum.votes.keys()), (Some(1), 0));
    }

    #[test]
    fn stored_votes_continue() {
        let stored: Stored<u64, u64, Vec<u32>> = (Some(4), [((5, 50), vec![0, 70]), ((6, 60), vec![1])].into());
        let mut quorum: QuorumUntil<u64, u64> = loaded(&stored);
        let votes = [(3, 30, 0), (5, 50, 70), (5, 50, 2)]
            .map(|(position, key, member)| quorum.vote(position, key, member, 3, None));
        assert_eq!(votes, [None, None, Some(50)]);
    }

    #[test]
    fn a_join_with_unique_keys_pairs_no_repeated_key_even_after_a_restart() {
        let mut join = JoinUntil::<u64, u64, char, char>::default();
        for left in ['a', 'b'] {
            join.left(7, 7, left, UNIQUE);
        }
        assert_eq!(violation::take().remove("replies"), Some(1));
        let mut join: JoinUntil<u64, u64, char, char> = loaded(&join);
        assert_eq!(['B', 'A'].map(|right| join.right(7, 7, right, UNIQUE).len()), [0, 0]);
        join.left(7, 7, 'c', UNIQUE);
        assert_eq!(join.right(7, 7, 'C', UNIQUE), [(7, ('c', 'C'))]);
    }

    #[test]
    fn a_stored_pair_is_not_matched_again_if_keys_are_unique() {
        let entries = [((1, 1), (vec!['a'], vec!['A'])), ((2, 2), (vec!['b'], vec![]))];
        let stored: Stored<u64, u64, (Vec<char>, Vec<char>)> = (None, entries.into());
        let mut join: JoinUntil<u64, u64, char, char> = loaded(&stored);
        assert_eq!([1, 2].map(|key| join.right(key, key, 'X', UNIQUE)), [vec![], vec![(2, ('b', 'X'))]]);
    }
}
