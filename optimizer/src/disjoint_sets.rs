//! A union-find structure whose representatives do not depend on the order of unions.

use petgraph::unionfind::UnionFind;

/// A partition of the numbers below a limit. The smallest member represents each set, because callers sort by representative.
pub(crate) struct DisjointSets {
    sets: UnionFind<usize>,
    /// The smallest member of each root's set.
    smallest: Vec<usize>,
}

impl DisjointSets {
    pub fn new(count: usize) -> Self {
        Self { sets: UnionFind::new(count), smallest: (0..count).collect() }
    }

    pub fn find(&mut self, member: usize) -> usize {
        self.smallest[self.sets.find_mut(member)]
    }

    pub fn union(&mut self, one: usize, other: usize) {
        let smallest = self.find(one).min(self.find(other));
        self.sets.union(one, other);
        self.smallest[self.sets.find_mut(one)] = smallest;
    }
}
