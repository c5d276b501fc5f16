//! Checkpoints for a state machine whose requests each change one key, so that a rollback does not depend on the other keys.
//!
//! A small state is encoded before each request. The encoding of a larger one is retained with a journal, until that journal is larger
//! than the encoding, or would take too long to replay. The amortized cost of a request is therefore independent of the state's size.

use std::any::Any;
use std::collections::BTreeMap;
use std::time::{Duration, Instant};

/// The size up to which an encoding is not retained.
const SMALL_BYTES: usize = 512;
/// The time that the requests in a journal may take, for each byte of its checkpoint.
const REPLAY_NS_PER_BYTE: u64 = 100;
/// The time after which all checkpoints are freed.
const LIFETIME: Duration = Duration::from_secs(60);

/// The checkpoints of all keys, with journals of requests of type `R`.
pub struct KeyedCheckpoints<R> {
    small: SavedState,
    large: BTreeMap<String, Checkpoint<R>>,
    oldest: Option<Instant>,
}

/// The state of a key before a request.
#[derive(Default)]
pub struct SavedState {
    /// Its encoding, which also measures its size.
    pub encoded: Vec<u8>,
    /// Its clone, if the encoding may not restore it.
    pub clone: Option<Box<dyn Any>>,
}

struct Checkpoint<R> {
    state: SavedState,
    journal: Vec<R>,
    journal_bytes: usize,
    journal_time: Duration,
}

/// The form in which the state of a key was saved.
#[derive(Clone, Copy, Debug)]
pub enum Saved {
    /// It is encoded until the next request.
    Small,
    /// It has a retained checkpoint. The request has begun at this time.
    Large(Instant),
}

impl<R> Default for KeyedCheckpoints<R> {
    fn default() -> Self {
        KeyedCheckpoints { small: SavedState::default(), large: BTreeMap::new(), oldest: None }
    }
}

impl<R> KeyedCheckpoints<R> {
    /// Begins a request, which must end with [`commit`](Self::commit) or [`roll_back`](Self::roll_back).
    #[inline]
    pub fn save(&mut self, key: &str, save: impl FnOnce(&mut SavedState)) -> Saved {
        if !self.large.contains_key(key) {
            self.small.encoded.clear();
            save(&mut self.small);
            if self.small.encoded.len() <= SMALL_BYTES {
                return Saved::Small;
            }
            let mut state = std::mem::take(&mut self.small);
            state.encoded.shrink_to_fit();
            let new = Checkpoint { state, journal: Vec::new(), journal_bytes: 0, journal_time: Duration::ZERO };
            self.large.insert(key.into(), new);
            self.oldest.get_or_insert_with(Instant::now);
        }
        Saved::Large(Instant::now())
    }

    /// Ends a request that has returned. `bytes` is the memory that its copy allocates.
    #[inline]
    pub fn commit(&mut self, saved: Saved, key: &str, bytes: usize, request: impl FnOnce() -> R) {
        let Saved::Large(began) = saved else { return };
        let Some(checkpoint) = self.large.get_mut(key) else { return };
        checkpoint.journal_bytes += size_of::<R>() + bytes;
        checkpoint.journal_time += began.elapsed();
        let size = checkpoint.state.encoded.len();
        if checkpoint.journal_bytes > size
            || checkpoint.journal_time > Duration::from_nanos(size as u64 * REPLAY_NS_PER_BYTE)
        {
            self.large.remove(key);
        } else {
            checkpoint.journal.push(request());
        }
    }

    /// Ends a request that has failed. Returns an earlier state, and the requests that lead from it to the saved one.
    pub fn roll_back(&mut self, saved: Saved, key: &str) -> Option<(SavedState, Vec<R>)> {
        match saved {
            Saved::Small => Some((std::mem::take(&mut self.small), Vec::new())),
            Saved::Large(_) => self.large.remove(key).map(|checkpoint| (checkpoint.state, checkpoint.journal)),
        }
    }

    /// Frees the checkpoints if they are old. Call it regularly between requests.
    pub fn expire(&mut self) {
        if self.oldest.is_some_and(|oldest| oldest.elapsed() > LIFETIME) {
            *self = Self::default();
        }
    }
}
