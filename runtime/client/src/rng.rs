//! Random numbers for workloads, the same on every machine for the same seed, client and element.

/// Draws numbers for one element of a workload (SplitMix64: Steele, Lea and Flood, OOPSLA 2014).
///
/// ```
/// use suki_runtime_client::rng::Rng;
///
/// let draw = || Rng::new(7, 1, 42).below(10);
/// assert_eq!(draw(), draw());
/// assert!(draw() < 10);
/// ```
#[derive(Clone, Debug)]
pub struct Rng {
    state: u64,
    /// A second upper bound of all bounded numbers.
    narrow: u64,
    prefers_extremes: bool,
}

/// The golden ratio in 64 bits: what SplitMix64 adds for each number.
const STEP: u64 = 0x9e37_79b9_7f4a_7c15;

impl Rng {
    /// Numbers for element `i` of `client`, under `seed`.
    pub fn new(seed: u64, client: u64, i: u64) -> Self {
        Self {
            state: mix(mix(mix(seed).wrapping_add(client)).wrapping_add(i)),
            narrow: u64::MAX,
            prefers_extremes: false,
        }
    }

    /// Limits bounded numbers to values below `narrow` as well: with few keys, requests conflict more often.
    pub fn within(self, narrow: u64) -> Self {
        Self { narrow: narrow.max(1), ..self }
    }

    /// Makes a quarter of all bounded numbers 0, and another quarter the largest possible. A workload that draws a length then gets
    /// empty and maximal values.
    pub fn with_extremes(self, prefers_extremes: bool) -> Self {
        Self { prefers_extremes, ..self }
    }

    /// Any number.
    pub fn next_u64(&mut self) -> u64 {
        self.state = self.state.wrapping_add(STEP);
        mix(self.state)
    }

    /// A number below `bound`; 0 when `bound` is 0.
    pub fn below(&mut self, bound: u64) -> u64 {
        let (drawn, bound) = (self.next_u64(), bound.min(self.narrow));
        match (self.prefers_extremes, drawn % 4) {
            (true, 0) => 0,
            (true, 1) => bound.saturating_sub(1),
            // Multiplies and takes the high half: no division, and a negligible bias.
            _ => ((u128::from(drawn) * u128::from(bound)) >> 64) as u64,
        }
    }

    /// Any bytes, as many as are asked for.
    pub fn bytes<const N: usize>(&mut self) -> [u8; N] {
        let mut bytes = [0; N];
        for chunk in bytes.chunks_mut(8) {
            let drawn = self.next_u64().to_le_bytes();
            chunk.copy_from_slice(&drawn[..chunk.len()]);
        }
        bytes
    }
}

fn mix(z: u64) -> u64 {
    let z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    let z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    z ^ (z >> 31)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn elements_are_independent_and_repeatable() {
        let first = |seed, client, i| Rng::new(seed, client, i).next_u64();
        assert_eq!(first(1, 2, 3), first(1, 2, 3));
        let all: std::collections::BTreeSet<u64> = (0..10)
            .flat_map(|a| (0..10).flat_map(move |b| (0..10).map(move |c| (a, b, c))))
            .map(|(a, b, c)| first(a, b, c))
            .collect();
        assert_eq!(all.len(), 1_000, "no two of them agree");
    }

    #[test]
    fn numbers_are_below_and_even() {
        let mut rng = Rng::new(0, 0, 0);
        let mut times = [0_u32; 10];
        (0..10_000).for_each(|_| times[rng.below(10) as usize] += 1);
        assert!(times.iter().all(|times| (800..1_200).contains(times)), "{times:?}");
        assert_eq!((rng.below(1), rng.below(0)), (0, 0));
    }

    #[test]
    fn bytes_fill_any_length() {
        assert_ne!(Rng::new(0, 0, 0).bytes::<19>()[16..], [0; 3]);
        assert_eq!(Rng::new(0, 0, 0).bytes(), [0_u8; 0]);
    }
}
