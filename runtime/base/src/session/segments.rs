//! Immutable parts of a send queue. They are never moved, and several queues can share one.

use std::cell::RefCell;
use std::collections::VecDeque;
use std::sync::Arc;

/// The capacity of a buffer that will become a segment.
const CAPACITY_BYTES: usize = 64 << 10;

/// The most buffers that are retained for reuse.
const SPARES_MAX: usize = 64;

thread_local! {
    /// The buffers of former segments. The allocator would return many of them to the system, and each page would then fault again.
    static SPARES: RefCell<Vec<Vec<u8>>> = const { RefCell::new(Vec::new()) };
}

/// Whole frames.
#[derive(Clone, Debug)]
pub struct Segment(Arc<Vec<u8>>);

impl Segment {
    /// The length from which a buffer is full. Most frames that cross it still fit into its capacity.
    pub const FULL_BYTES: usize = CAPACITY_BYTES - CAPACITY_BYTES / 8;

    /// Empties `frames` into a segment. Short contents are copied, because they would retain a large buffer.
    pub fn take(frames: &mut Vec<u8>) -> Segment {
        if frames.len() >= CAPACITY_BYTES / 2 {
            let spare = SPARES.with_borrow_mut(Vec::pop).unwrap_or_else(|| Vec::with_capacity(CAPACITY_BYTES));
            return Segment(Arc::new(std::mem::replace(frames, spare)));
        }
        Segment(Arc::new(frames.drain(..).as_slice().to_vec()))
    }

    /// Returns the contents of the segment.
    pub fn bytes(&self) -> &[u8] {
        &self.0
    }

    /// Frees one of the buffers that are retained for reuse. Regular calls let an idle process return them all.
    pub fn free_spare() {
        SPARES.with_borrow_mut(Vec::pop);
    }
}

impl Drop for Segment {
    fn drop(&mut self) {
        if let Some(buffer) = Arc::get_mut(&mut self.0).filter(|buffer| buffer.capacity() == CAPACITY_BYTES) {
            buffer.clear();
            // The thread may be ending.
            let _ = SPARES.try_with(|spares| {
                let mut spares = spares.borrow_mut();
                if spares.len() < SPARES_MAX {
                    spares.push(std::mem::take(buffer));
                }
            });
        }
    }
}

/// A queue of segments. Offsets count from the start of the first one.
#[derive(Debug, Default)]
pub(super) struct Segments {
    /// Each segment, after the total length of all that were ever before it.
    all: VecDeque<(u64, Segment)>,
    removed: u64,
    /// The length of all segments.
    pub bytes: usize,
}

impl Segments {
    pub fn push(&mut self, segment: Segment) {
        let start = self.removed + self.bytes as u64;
        self.bytes += segment.bytes().len();
        self.all.push_back((start, segment));
    }

    /// Removes the segments that end at or before `offset`, and returns their length.
    pub fn remove_before(&mut self, offset: usize) -> usize {
        let count = self.all.drain(..self.index(offset)).map(|(_, segment)| segment.bytes().len()).sum();
        self.removed += count as u64;
        self.bytes -= count;
        count
    }

    /// Returns the bytes from `offset` on.
    pub fn slices(&self, offset: usize) -> impl Iterator<Item = &[u8]> {
        let first = self.removed + offset as u64;
        self.all
            .range(self.index(offset)..)
            .map(move |(start, it)| &it.bytes()[first.saturating_sub(*start) as usize..])
    }

    /// Returns the index of the segment that has the byte at `offset`, or else their number.
    fn index(&self, offset: usize) -> usize {
        if offset >= self.bytes {
            return self.all.len();
        }
        self.all.partition_point(|(start, _)| *start <= self.removed + offset as u64) - 1
    }
}
