//! The bytes of a simulated file, in the page cache and on the medium.

use std::collections::BTreeSet;

/// The smallest unit that is written atomically.
const SECTOR_BYTES: usize = 512;

#[derive(Clone, Debug, Default)]
pub struct Contents {
    cached: Vec<u8>,
    stored: Vec<u8>,
    /// The sectors that the next sync writes.
    dirty: BTreeSet<usize>,
}

impl Contents {
    pub fn bytes(&self) -> &[u8] {
        &self.cached
    }

    pub fn is_synced(&self) -> bool {
        self.cached == self.stored
    }

    pub fn write(&mut self, bytes: &[u8], at: usize) {
        let end = at + bytes.len();
        self.set_len(end.max(self.cached.len()));
        self.cached[at..end].copy_from_slice(bytes);
        self.dirty.extend(at / SECTOR_BYTES..end.div_ceil(SECTOR_BYTES));
    }

    pub fn set_len(&mut self, length: usize) {
        if length > self.cached.len() {
            self.dirty.extend(self.cached.len() / SECTOR_BYTES..length.div_ceil(SECTOR_BYTES));
        }
        resize(&mut self.cached, length);
    }

    pub fn sync(&mut self) {
        self.write_back(self.cached.len(), &mut || true);
    }

    /// Marks the dirty sectors as clean without storing them, as Linux does.
    pub fn fail_sync(&mut self) {
        self.dirty.clear();
    }

    pub fn store_all_but_first_sector(&mut self) {
        self.dirty.pop_first();
        self.sync();
    }

    /// Stores a random part of the unsynced changes. `draw` returns a number below its argument.
    pub fn tear(&mut self, draw: &mut dyn FnMut(usize) -> usize) {
        let (old, new) = (self.stored.len(), self.cached.len());
        let length = [old, new, new, old + draw(new.saturating_sub(old) + 1)][draw(4)];
        self.write_back(length, &mut || draw(3) > 0);
    }

    /// Discards the page cache.
    pub fn lose_power(&mut self) {
        self.cached.clone_from(&self.stored);
        self.dirty.clear();
    }

    fn write_back(&mut self, length: usize, is_written: &mut dyn FnMut() -> bool) {
        resize(&mut self.stored, length);
        for sector in std::mem::take(&mut self.dirty) {
            let (start, end) =
                (sector * SECTOR_BYTES, ((sector + 1) * SECTOR_BYTES).min(length).min(self.cached.len()));
            if start < end && is_written() {
                self.stored[start..end].copy_from_slice(&self.cached[start..end]);
            }
        }
    }
}

/// Resizes with zeros. [`Vec::resize`] is much slower in unoptimized builds.
fn resize(bytes: &mut Vec<u8>, length: usize) {
    bytes.truncate(length);
    bytes.extend_from_slice(&vec![0; length - bytes.len()]);
}
