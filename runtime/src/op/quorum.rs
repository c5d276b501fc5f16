//! Produces each key once, when enough members have sent it.

use super::old_data::{IGNORED_A_VOTE, Semantics};
use super::{Forget, Repeat};
use crate::sequence::Window;
use foldhash::HashMap;
use std::any::Any;
use std::hash::Hash;

/// A set of members.
pub trait Voters: Default {
    /// Adds a member; whether it is new.
    fn add(&mut self, member: u32) -> bool;

    /// Number of members.
    fn count(&self) -> u32;
}

impl Voters for u64 {
    fn add(&mut self, member: u32) -> bool {
        let bit = 1u64.checked_shl(member).unwrap_or(0);
        let is_new = *self & bit == 0 && bit != 0;
        *self |= bit;
        is_new
    }

    fn count(&self) -> u32 {
        self.count_ones()
    }
}

/// A set for clusters with more than 64 members.
#[derive(Clone, Debug, Default)]
#[cfg_attr(feature = "durable", derive(serde::Serialize, serde::Deserialize))]
pub struct Many {
    words: Vec<u64>,
    count: u32,
}

impl Voters for Many {
    fn add(&mut self, member: u32) -> bool {
        let (word, bit) = ((member / u64::BITS) as usize, 1u64 << (member % u64::BITS));
        if self.words.len() <= word {
            self.words.resize(word + 1, 0);
        }
        let is_new = self.words[word] & bit == 0;
        self.words[word] |= bit;
        self.count += u32::from(is_new);
        is_new
    }

    fn count(&self) -> u32 {
        self.count
    }
}

/// Sets of members as lists.
pub trait Members: Voters {
    /// All of them.
    fn members(&self) -> Vec<u32>;
}

impl Members for u64 {
    fn members(&self) -> Vec<u32> {
        (0..u64::BITS).filter(|member| self >> member & 1 == 1).collect()
    }
}

impl Members for Many {
    fn members(&self) -> Vec<u32> {
        let words = self.words.iter().zip((0..).step_by(u64::BITS as usize));
        words.flat_map(|(word, first)| word.members().into_iter().map(move |member| first + member)).collect()
    }
}

/// The votes for each key. A key is retained after its quorum is reached, so that late and repeated votes are ignored.
///
/// ```
/// let mut quorum: suki_runtime::op::Quorum<&str> = suki_runtime::op::Quorum::new(2, 3);
/// assert_eq!(quorum.vote("slot", 0), None);
/// assert_eq!(quorum.vote("slot", 0), None, "one member counts once");
/// assert_eq!(quorum.vote("slot", 2), Some("slot"));
/// assert_eq!(quorum.vote("slot", 1), None, "a key comes once");
/// ```
#[derive(Clone, Debug)]
#[cfg_attr(feature = "durable", derive(serde::Deserialize))]
#[cfg_attr(
    feature = "durable",
    serde(bound(deserialize = "K: Eq + Hash + serde::Deserialize<'de>, V: serde::Deserialize<'de>"))
)]
pub struct Quorum<K, V = u64> {
    pub(super) votes: HashMap<K, V>,
    pub(super) wanted: u32,
    pub(super) members: u32,
    /// The keys whose positions were the highest so far when they arrived. These are not in `votes`, and are never hashed.
    #[cfg_attr(feature = "durable", serde(skip, default = "Window::default"))]
    window: Window<(K, V)>,
    /// The index in `window` at which the next vote is expected.
    #[cfg_attr(feature = "durable", serde(skip))]
    hint: usize,
}

impl<K, V> Quorum<K, V> {
    /// Returns all keys with their voters.
    pub(super) fn entries(&self) -> impl Iterator<Item = (&K, &V)> {
        self.votes.iter().chain(self.window.iter().map(|(_, (key, voters))| (key, voters)))
    }
}

#[cfg(feature = "durable")]
impl<K: serde::Serialize, V: serde::Serialize> serde::Serialize for Quorum<K, V> {
    fn serialize<S: serde::Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        struct Votes<'a, K, V>(&'a Quorum<K, V>);
        impl<K: serde::Serialize, V: serde::Serialize> serde::Serialize for Votes<'_, K, V> {
            fn serialize<S: serde::Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
                to.collect_map(Vec::from_iter(self.0.entries()))
            }
        }
        use serde::ser::SerializeStruct;
        let mut fields = to.serialize_struct("Quorum", 3)?;
        fields.serialize_field("votes", &Votes(self))?;
        fields.serialize_field("wanted", &self.wanted)?;
        fields.serialize_field("members", &self.members)?;
        fields.end()
    }
}

/// Returns a position as a number, if its type is one of the usual unsigned integers. The compiler removes the tests.
#[inline(always)]
fn number<P: Any>(position: &P) -> Option<u64> {
    let position: &dyn Any = position;
    let narrow = || position.downcast_ref::<u32>().map(|it| u64::from(*it));
    let index = || position.downcast_ref::<usize>().map(|it| *it as u64);
    position.downcast_ref().copied().or_else(narrow).or_else(index)
}

impl<K: Hash + Eq + Clone, V: Voters> Quorum<K, V> {
    /// No votes yet; `wanted` of `members` are a quorum.
    pub fn new(wanted: u32, members: u32) -> Self {
        Self { votes: HashMap::default(), wanted, members, window: Window::default(), hint: 0 }
    }

    /// Whether `key` has votes.
    #[inline]
    pub fn contains(&self, key: &K) -> bool {
        self.votes.contains_key(key)
    }

    /// Counts the vote of a member; returns the key if this vote completes the quorum.
    #[inline]
    pub fn vote(&mut self, key: K, member: u32) -> Option<K> {
        self.vote_at(&(), key, member, None, |_| {})
    }

    /// Counts a vote for a key at `position`, and calls `check` if the key is new.
    ///
    /// With `frees`, the key is freed once all members have voted for it, and its value states what a second vote of one member means.
    /// Another full round of votes returns the key again. The caller must know that none follows, or that it has no effect.
    ///
    /// Equal keys must have equal positions, so pass `&()` unless their equality is derived. The methods without a position do not find
    /// the keys that this one has added.
    #[inline(always)]
    pub fn vote_at<P: Any>(
        &mut self,
        position: &P,
        key: K,
        member: u32,
        frees: Option<Repeat<'_>>,
        check: impl FnOnce(&K),
    ) -> Option<K> {
        let position = number(position);
        let repeat = frees.unwrap_or(Repeat::Allowed);
        let frees = frees.is_some() || Semantics::QuorumsForget.applies();
        if frees && self.wanted <= 1 && self.members <= 1 {
            check(&key);
            return Some(key);
        }
        let found = position.and_then(|position| self.window.get_near(position, &mut self.hint));
        let (voters, windowed_at) = match found {
            Some((first, voters)) if *first == key => (Some(voters), position),
            _ if self.votes.is_empty() => (None, None),
            _ => (self.votes.get_mut(&key), None),
        };
        let Some(voters) = voters else {
            check(&key);
            let (mut voters, result) = (V::default(), (self.wanted <= 1).then(|| key.clone()));
            voters.add(member);
            match position.filter(|position| self.window.is_above_all(*position)) {
                Some(position) => self.window.push(position, (key, voters)),
                None => drop(self.votes.insert(key, voters)),
            }
            return result;
        };
        if self.wanted >= self.members && voters.count() >= self.wanted {
            IGNORED_A_VOTE.set(true);
        }
        if !voters.add(member) {
            if repeat != Repeat::Allowed {
                repeat.record();
            }
            return None;
        }
        if voters.count() != self.wanted {
            return None;
        }
        if frees && self.wanted >= self.members {
            match windowed_at {
                Some(position) => drop(self.window.remove(position)),
                None => drop(self.votes.remove(&key)),
            }
        }
        Some(key)
    }
}

impl<K: Hash + Eq, V> Forget<K> for Quorum<K, V> {
    fn keys(&self) -> usize {
        self.votes.len() + self.window.len()
    }

    fn retain(&mut self, mut stays: impl FnMut(&K) -> bool) {
        self.votes.retain(|key, _| stays(key));
        self.window.retain(|(key, _)| stays(key));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Positions mostly ascend, some have two keys, and a watermark follows them.
    #[test]
    fn positions_change_no_result() {
        for seed in 0..24 {
            let mut rng = crate::client::rng::Rng::new(seed, 0, 0);
            let (wanted, frees, spacing) = (1 + seed as u32 % 3, seed % 2 == 0, [1, 1 << 50][seed as usize / 12]);
            let (mut windowed, mut hashed) = (Quorum::<(u64, bool)>::new(wanted, 3), Quorum::<_>::new(wanted, 3));
            for step in 0..2_000 {
                let (key, member) = (((step / 5 + rng.below(4)) * spacing, rng.below(8) == 0), rng.below(3) as u32);
                let mut is_new = false;
                let found = windowed.vote_at(&key.0, key, member, frees.then_some(Repeat::Allowed), |_| is_new = true);
                assert_eq!(is_new, !hashed.contains(&key));
                assert_eq!(
                    found,
                    if frees {
                        hashed.vote_at(&(), key, member, Some(Repeat::Allowed), |_| {})
                    } else {
                        hashed.vote(key, member)
                    }
                );
                if step % 300 == 0 {
                    [&mut windowed, &mut hashed].into_iter().for_each(|it| it.retain(|old| old.0 >= key.0));
                }
                assert_eq!(windowed.keys(), hashed.keys());
            }
            assert!(windowed.window.len() > 0);
            let stored: Option<Quorum<_>> = crate::wire::whole(crate::wire::pieces(&windowed, usize::MAX));
            assert_eq!(stored.map(|it| it.votes), Some(hashed.votes));
        }
    }

    #[test]
    fn a_quorum_of_all_is_freed() {
        let mut quorum = Quorum::<u64>::new(3, 3);
        assert_eq!(
            [0, 1, 2].map(|member| quorum.vote_at(&(), 7, member, Some(Repeat::Allowed), |_| {})),
            [None, None, Some(7)]
        );
        assert_eq!(quorum.keys(), 0);
    }

    #[test]
    fn a_second_vote_is_reported_if_a_fact_excludes_it() {
        for (repeat, reports) in [(Repeat::Allowed, None), (Repeat::Violation("ready"), Some(1))] {
            let mut quorum = Quorum::<u64>::new(2, 2);
            let found = [0, 0, 1].map(|member| quorum.vote_at(&(), 7, member, Some(repeat), |_| {}));
            assert_eq!(found, [None, None, Some(7)]);
            assert_eq!(crate::op::violation::take().remove("ready"), reports);
        }
    }

    #[test]
    fn a_second_round_of_votes_is_ignored() {
        let mut quorum = Quorum::<u64>::new(2, 2);
        assert_eq!([0, 1, 0, 1].map(|member| quorum.vote(7, member)), [None, Some(7), None, None]);
        // `unique().until(..)` is a quorum of one.
        let mut unique = Quorum::<u64>::new(1, 1);
        assert_eq!([7, 7].map(|key| unique.vote(key, 0)), [Some(7), None]);
    }

    #[test]
    fn late_votes_do_not_count_anew() {
        let mut quorum = Quorum::<u64>::new(2, 4);
        assert_eq!(
            [0, 1, 2, 3].map(|member| quorum.vote_at(&(), 7, member, Some(Repeat::Allowed), |_| {})),
            [None, Some(7), None, None]
        );
    }

    #[test]
    fn large_clusters_count_alike() {
        let mut small = Quorum::<u64>::new(3, 64);
        let mut large = Quorum::<u64, Many>::new(3, 64);
        for member in [63, 5, 63, 5, 40, 2] {
            assert_eq!(small.vote(1, member), large.vote(1, member));
        }
        let mut huge = Quorum::<u64, Many>::new(2, 10_000);
        assert_eq!(huge.vote(1, 9_999), None);
        assert_eq!(huge.vote(1, 64), Some(1));
    }
}
