//! Sources of nondeterministic choices.

use crate::InterpretError;
use std::fmt;
use std::str::FromStr;

/// Chooses between alternatives.
pub trait Choices {
    /// A number below `among`, which is not 0.
    fn choose(&mut self, among: usize) -> usize;
}

/// Choices drawn from a seed.
#[derive(Clone, Debug)]
pub struct Seeded(u64);

impl Seeded {
    /// The choices of a seed.
    pub fn new(seed: u64) -> Self {
        Seeded(seed)
    }

    /// The next number (splitmix64).
    pub fn next_u64(&mut self) -> u64 {
        crate::splitmix::next(&mut self.0)
    }
}

impl Choices for Seeded {
    fn choose(&mut self, among: usize) -> usize {
        usize::try_from(self.next_u64() % among.max(1) as u64).unwrap_or(0)
    }
}

/// Recorded choices; beyond their end the first alternative. The text form is `3.0.1`.
///
/// ```
/// use suki_meaning::{Choices, Recorded};
/// let mut choices: Recorded = "3.0.1".parse().unwrap();
/// assert_eq!([choices.choose(4), choices.choose(4), choices.choose(4), choices.choose(4)], [3, 0, 1, 0]);
/// assert_eq!(choices.to_string(), "3.0.1");
/// ```
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Recorded {
    stream: Vec<u16>,
    at: usize,
}

impl Recorded {
    /// Replays these choices.
    pub fn new(stream: Vec<u16>) -> Self {
        Recorded { stream, at: 0 }
    }
}

impl Choices for Recorded {
    fn choose(&mut self, among: usize) -> usize {
        let choice = self.stream.get(self.at).map_or(0, |choice| usize::from(*choice));
        self.at += 1;
        choice % among.max(1)
    }
}

impl fmt::Display for Recorded {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let written: Vec<String> = self.stream.iter().map(u16::to_string).collect();
        f.write_str(&written.join("."))
    }
}

impl FromStr for Recorded {
    type Err = InterpretError;

    fn from_str(text: &str) -> Result<Self, InterpretError> {
        let parts = text.split('.').filter(|part| !part.is_empty());
        let stream: Result<Vec<u16>, _> = parts.map(str::parse).collect();
        let stream = stream
            .map_err(|error| InterpretError::new(format!("choices must be numbers separated by dots: {error}")))?;
        Ok(Recorded::new(stream))
    }
}
