//! Seeded random numbers, for the generator and for compiled cases.

// A symbolic link, because the harness is compiled from a flat copy of this directory.
#[path = "splitmix.rs"]
mod splitmix;

/// A SplitMix64 generator.
pub struct Random(u64);

impl Random {
    /// Starts the sequence of `seed`.
    pub fn new(seed: u64) -> Self {
        Self(seed)
    }

    /// Returns a number from 0 up to, but not including, `bound`.
    pub fn below(&mut self, bound: u64) -> u64 {
        splitmix::next(&mut self.0) % bound
    }

    /// Returns one of `choices`.
    pub fn pick<'a, T>(&mut self, choices: &'a [T]) -> &'a T {
        &choices[self.below(choices.len() as u64) as usize]
    }
}
