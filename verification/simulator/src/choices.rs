//! The stream of choices that determines a simulation.
//!
//! It is drawn from a seed and recorded, or replayed from a record. Beyond the end of a record every choice is 0, which
//! always is the simplest one: no fault, the shortest delay, the oldest first. So a shorter record gives a simpler
//! simulation.

use suki_runtime::client::rng::Rng;

/// The source of choices, and those made so far.
#[derive(Debug)]
pub struct Choices {
    source: Source,
    taken: Vec<u32>,
}

#[derive(Debug)]
enum Source {
    Seed(Rng),
    Replay(Vec<u32>),
}

impl Choices {
    /// Draws choices from a seed.
    pub fn of_seed(seed: u64) -> Self {
        Choices { source: Source::Seed(Rng::new(seed, 0, 0)), taken: Vec::new() }
    }

    /// Replays a record.
    pub fn replay(record: Vec<u32>) -> Self {
        Choices { source: Source::Replay(record), taken: Vec::new() }
    }

    /// A number below `bound`. With a bound of 0 or 1 there is no choice, and nothing is recorded.
    #[inline]
    pub fn below(&mut self, bound: u32) -> u32 {
        if bound <= 1 {
            return 0;
        }
        let choice = match &mut self.source {
            Source::Seed(rng) => rng.below(u64::from(bound)) as u32,
            Source::Replay(record) => record.get(self.taken.len()).map_or(0, |choice| choice % bound),
        };
        self.taken.push(choice);
        choice
    }

    /// True in `permille` of 1,000 cases.
    #[inline]
    pub fn chance(&mut self, permille: u32) -> bool {
        permille > 0 && self.below(1_000) >= 1_000 - permille.min(999)
    }

    /// One of `values`, the first of which is the simplest.
    pub fn pick<T: Copy>(&mut self, values: &[T]) -> T {
        values[self.below(values.len() as u32) as usize]
    }

    /// Makes a replay continue with `choices`, and then with zeros.
    pub fn continue_with(&mut self, choices: &[u32]) {
        if let Source::Replay(record) = &mut self.source {
            record.resize(self.taken.len(), 0);
            record.extend(choices);
        }
    }

    /// Returns the number of choices made so far.
    pub fn count(&self) -> usize {
        self.taken.len()
    }

    /// All choices made so far.
    pub fn into_taken(self) -> Vec<u32> {
        self.taken
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_record_gives_the_same_again_and_then_zeros() {
        let mut drawn = Choices::of_seed(7);
        let first: Vec<u32> = (2..40).map(|bound| drawn.below(bound)).collect();
        assert!(first.iter().any(|choice| *choice > 0));
        let mut replayed = Choices::replay(drawn.into_taken());
        let again: Vec<u32> = (2..40).map(|bound| replayed.below(bound)).collect();
        assert_eq!(first, again);
        assert_eq!((replayed.below(1_000), replayed.chance(999)), (0, false));
    }

    #[test]
    fn chances_are_as_often_as_they_say() {
        let mut choices = Choices::of_seed(1);
        let often = (0..10_000).filter(|_| choices.chance(100)).count();
        assert!((800..1_200).contains(&often), "{often}");
    }
}
