//! A compact list of lists.

/// Numbered lists, such as the readers of each site, stored consecutively in one allocation (compressed sparse row format).
pub struct Lists {
    entries: Vec<u32>,
    ends: Vec<u32>,
}

impl Lists {
    /// Builds `count` lists. `entries` yields each entry with the number of its list, and is called twice.
    pub fn of<E: Iterator<Item = (u32, u32)>>(count: usize, entries: impl Fn() -> E) -> Self {
        // A counting sort: the length of list `i` is counted in `ends[i + 2]`. After the prefix sums, `ends[i + 1]` is its start,
        // and filling the list advances that to its end.
        let mut ends = vec![0; count + 2];
        entries().for_each(|(_, list)| ends[list as usize + 2] += 1);
        (2..ends.len()).for_each(|list| ends[list] += ends[list - 1]);
        let mut all = vec![0; ends[count + 1] as usize];
        for (entry, list) in entries() {
            let end = &mut ends[list as usize + 1];
            all[*end as usize] = entry;
            *end += 1;
        }
        Self { entries: all, ends }
    }

    /// Returns the entries of one list, in insertion order.
    pub fn list(&self, number: u32) -> &[u32] {
        &self.entries[self.ends[number as usize] as usize..self.ends[number as usize + 1] as usize]
    }
}
