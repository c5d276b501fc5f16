//! The division of a state whose barrier is refused now, but which an earlier release may have run behind one.
//!
//! Only migrations use it, to merge the stored partitions into one state. Neither the planner nor the checker does.

use super::events;
use crate::Reader;
use crate::limits::SHARING_TABLES_MAX;
use std::cmp::Reverse;

impl Reader<'_> {
    /// Returns the tables that the keyed variants of a `scan` write, if a rare event uses a partial value in a way that prevents a
    /// barrier. Each table is given by the fields that lead to it, joined by dots.
    ///
    /// A barrier would have partitioned these tables. The partitions would have had copies of all others, or none of their entries.
    pub fn tables_of_refused_sharing(&self, init: &str, step: &str) -> Option<Vec<String>> {
        let (events, state) = (events(&self.subset.items, &self.element)?, self.subset.state(init, step).ok()?);
        let tables = Some(state.tables()).filter(|tables| tables.len() <= SHARING_TABLES_MAX)?;
        let divisions = (0..1_u32 << tables.len()).filter_map(|chosen| {
            let partitioned = (0..tables.len()).filter(|at| chosen >> at & 1 == 1).map(|at| tables[at].as_str());
            let (partitioned, mut state) = (Vec::from_iter(partitioned), state.clone());
            state.share_all_but(&partitioned);
            let is_keyed = |event| self.subset.with(step, |step| self.readings(step, &state, event).keyed).is_ok();
            let keyed = events.1.iter().filter(|(_, event)| is_keyed(event)).count();
            let refusal = self.subset.with(step, |step| self.summarize(step, &mut state, &events, &[])).err()?;
            (keyed > 0 && refusal.is_about_partial()).then_some((keyed, partitioned))
        });
        // A keyed variant may read a shared table, so the fewest tables that keep the variants keyed are those that they write.
        let (_, written) = divisions.max_by_key(|(keyed, partitioned)| (*keyed, Reverse(partitioned.len())))?;
        Some(written.into_iter().map(String::from).collect())
    }
}
