//! Operations that have begun and not yet returned, and sets of them.

use super::spec::Spec;

pub(super) struct Pending<S: Spec> {
    pub request: S::Request,
    /// `None` if it was never answered, and so may or may not have taken effect.
    pub value: Option<S::Value>,
}

impl<S: Spec> Pending<S> {
    /// Returns the state after this operation, or `None` if its result in `state` differs from the observed one.
    pub fn effect(&self, spec: &S, state: &S::State) -> Option<S::State> {
        let mut after = state.clone();
        let value = spec.apply(&mut after, &self.request);
        match &self.value {
            Some(answered) => (*answered == value).then_some(after),
            // An unanswered operation without effect is the same as none.
            None => (after != *state).then_some(after),
        }
    }

    /// Returns whether this operation has its observed result in `state`, and leaves the state unchanged.
    pub fn is_no_op(&self, spec: &S, state: &S::State) -> bool {
        self.value.is_some() && self.effect(spec, state).is_some_and(|after| after == *state)
    }
}

/// A bit set of the positions of pending operations. The first 64 need no allocation.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Positions {
    first: u64,
    /// Never ends with zero, so that equal sets compare equal.
    rest: Vec<u64>,
}

impl Positions {
    #[inline]
    pub fn has(&self, position: usize) -> bool {
        let word = if position < 64 { self.first } else { self.rest.get(position / 64 - 1).copied().unwrap_or(0) };
        word & (1 << (position % 64)) != 0
    }

    pub fn insert(&mut self, position: usize) {
        self.rest.resize(self.rest.len().max(position / 64), 0);
        *self.word_mut(position) |= 1 << (position % 64);
    }

    pub fn remove(&mut self, position: usize) {
        if self.has(position) {
            *self.word_mut(position) &= !(1 << (position % 64));
            self.trim();
        }
    }

    pub fn count(&self) -> u32 {
        self.first.count_ones() + self.rest.iter().map(|word| word.count_ones()).sum::<u32>()
    }

    #[inline]
    pub fn is_subset(&self, other: &Positions) -> bool {
        self.first & !other.first == 0
            && self.rest.len() <= other.rest.len()
            && self.rest.iter().zip(&other.rest).all(|(own, other)| own & !other == 0)
    }

    pub fn intersect(&mut self, other: &Positions) {
        self.first &= other.first;
        self.rest.truncate(other.rest.len());
        self.rest.iter_mut().zip(&other.rest).for_each(|(own, other)| *own &= other);
        self.trim();
    }

    fn trim(&mut self) {
        while self.rest.last() == Some(&0) {
            self.rest.pop();
        }
    }

    fn word_mut(&mut self, position: usize) -> &mut u64 {
        if position < 64 { &mut self.first } else { &mut self.rest[position / 64 - 1] }
    }
}
