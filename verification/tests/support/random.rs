//! SplitMix64, so that a seed always gives the same damage.

#[path = "../../semantics/src/splitmix.rs"]
mod splitmix;

/// The state of the generator, which begins as the seed.
pub struct Random(u64);

impl Random {
    pub fn of(seed: u64) -> Random {
        Random(seed)
    }

    pub fn below(&mut self, bound: usize) -> usize {
        (splitmix::next(&mut self.0) % bound.max(1) as u64) as usize
    }

    pub fn pick<'a, T>(&mut self, items: &'a [T]) -> Option<&'a T> {
        if items.is_empty() { None } else { Some(&items[self.below(items.len())]) }
    }
}
