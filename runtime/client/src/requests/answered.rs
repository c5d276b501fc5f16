//! The requests that were answered recently, by which a client tells a repeated reply from a wrong one.

use crate::limits::ANSWERED_MAX;
use rustc_hash::FxHashMap;
use std::collections::VecDeque;

/// A request that has been answered.
pub(super) struct Answered<Q> {
    pub i: u64,
    pub key: Option<u64>,
    /// The request, if it has no key.
    pub request: Option<Q>,
    /// The number of other attempts, each of which may be answered too.
    pub copies: u64,
    /// The hash of the reply, if another attempt may be answered too.
    pub reply: Option<u64>,
}

/// The latest answered requests. The *ordinal* of a request is the number of those that were answered before it.
pub(super) struct RecentAnswers<Q> {
    recent: VecDeque<Answered<Q>>,
    /// The ordinal of the first of `recent`.
    first: u64,
    /// The retried requests that have left `recent`, with their ordinals. Any number of processes may still answer each attempt.
    retried: VecDeque<(u64, Answered<Q>)>,
    /// The latest ordinal of each key, among those below `indexed`. It is filled only when a reply is repeated, which is rare
    /// in most programs and frequent under overload.
    by_key: FxHashMap<u64, u64>,
    indexed: u64,
    /// Whether some request had no key, so that only the workload can match it with a reply.
    has_keyless: bool,
}

impl<Q> Default for RecentAnswers<Q> {
    fn default() -> Self {
        Self {
            recent: VecDeque::new(),
            first: 0,
            retried: VecDeque::new(),
            by_key: FxHashMap::default(),
            indexed: 0,
            has_keyless: false,
        }
    }
}

impl<Q> RecentAnswers<Q> {
    /// Adds a request. Returns whether it has displaced one that may still be answered.
    #[inline(always)]
    pub fn add(&mut self, answered: Answered<Q>) -> bool {
        let mut has_displaced = false;
        if self.recent.len() == ANSWERED_MAX {
            if let Some(oldest) = self.recent.pop_front().filter(|oldest| oldest.copies > 0) {
                has_displaced = self.retried.len() == ANSWERED_MAX && self.retried.pop_front().is_some();
                self.retried.push_back((self.first, oldest));
            }
            self.first += 1;
        }
        self.has_keyless |= answered.key.is_none();
        self.recent.push_back(answered);
        has_displaced
    }

    /// Finds request `i`, starting with the latest.
    pub fn by_number(&mut self, i: u64) -> Option<&mut Answered<Q>> {
        let retried = self.retried.iter_mut().map(|(_, answered)| answered);
        retried.chain(&mut self.recent).rev().find(|answered| answered.i == i)
    }

    /// Finds the latest request that has `key`, or that has no key and `is_answered` by the reply.
    ///
    /// If all requests have keys, this takes amortized constant time for the repeated answers to a retried request.
    pub fn find(&mut self, key: Option<u64>, is_answered: impl Fn(&Q) -> bool) -> Option<&Answered<Q>> {
        if !self.has_keyless {
            self.index();
            let ordinal = *self.by_key.get(&key?)?;
            if let Some(offset) = ordinal.checked_sub(self.first) {
                return self.recent.get(offset as usize);
            }
            match self.retried.binary_search_by_key(&ordinal, |(ordinal, _)| *ordinal) {
                Ok(at) => return Some(&self.retried[at].1),
                Err(0) => return None,
                // That request is forgotten, but an earlier one may have had the same key.
                Err(_) => {}
            }
        }
        let all = self.retried.iter().map(|(_, answered)| answered).chain(&self.recent);
        all.rev().find(|answered| answered.request.as_ref().map_or(key.is_some() && answered.key == key, &is_answered))
    }

    /// Adds the requests since the last call to `by_key`, which is rebuilt when most of its entries are outdated.
    fn index(&mut self) {
        if self.by_key.len() > 4 * ANSWERED_MAX {
            self.by_key.clear();
            self.indexed = 0;
        }
        let new_retried = self.retried.partition_point(|(ordinal, _)| *ordinal < self.indexed);
        let retried = self.retried.range(new_retried..).map(|(ordinal, answered)| (*ordinal, answered));
        let new_recent = self.indexed.max(self.first);
        let recent = (new_recent..).zip(self.recent.range((new_recent - self.first) as usize..));
        self.by_key.extend(retried.chain(recent).filter_map(|(ordinal, answered)| Some((answered.key?, ordinal))));
        self.indexed = self.first + self.recent.len() as u64;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rng::Rng;

    /// Compares each search with a scan, while keys repeat and requests leave both lists.
    #[test]
    fn the_index_finds_the_latest_request_with_a_key() {
        let mut rng = Rng::new(7, 0, 0);
        let mut answers = RecentAnswers::<()>::default();
        let mut found = 0;
        for i in 0..40_000 {
            answers.add(Answered { i, key: Some(rng.below(30_000)), request: None, copies: rng.below(2), reply: None });
            if rng.below(40) == 0 {
                let key = Some(rng.below(30_000));
                let all = answers.retried.iter().map(|(_, answered)| answered).chain(&answers.recent);
                let expected = all.rev().find(|answered| answered.key == key).map(|answered| answered.i);
                assert_eq!(answers.find(key, |()| false).map(|answered| answered.i), expected, "after {i} answers");
                found += usize::from(expected.is_some());
            }
        }
        assert!(found > 100, "only {found} searches had a result");
    }
}
