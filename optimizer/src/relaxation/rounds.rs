//! Fixed-point iteration over all ways. A way on a cycle is evaluated again only after one of its inputs has changed.

use super::Relaxation;
use crate::problem::{SiteId, WayId};

impl Relaxation<'_> {
    /// Calls `fill` for every way and its site, until a fixed point is reached.
    ///
    /// `fill` returns whether it lowered the value of the site. It must compute the same value again unless an input of the way has
    /// been lowered.
    pub(super) fn fill_all(&self, mut fill: impl FnMut(SiteId, WayId) -> bool) {
        // For each circular way of the group, whether one of its inputs was lowered since its last evaluation.
        let mut pending = Vec::new();
        for (acyclic, circular) in self.acyclic.iter().zip(&self.circular) {
            // Evaluate the acyclic ways first, so that most circular ways need only one evaluation.
            for (site, way) in acyclic {
                fill(*site, *way);
            }
            pending.clear();
            pending.resize(circular.len(), true);
            let mut changed = true;
            while std::mem::take(&mut changed) {
                for (position, (site, way)) in circular.iter().enumerate() {
                    if std::mem::take(&mut pending[position]) && fill(*site, *way) {
                        self.circular_readers[*site].iter().for_each(|reader| pending[*reader as usize] = true);
                        changed = true;
                    }
                }
            }
        }
    }
}
