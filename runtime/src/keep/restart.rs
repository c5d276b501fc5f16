//! Checks that an edited program divides its state among partitions as the saved version did.
//!
//! An edit of a closure can change that division without changing a channel. A restart reads only the snapshot of its own
//! partition, so it accepts only entries that are known to belong there.

use super::accumulators::{self, Accumulator};
use super::verbatim::{decoded, encoded};
use super::{KeepError, Mode, Parts, SectionHeader, Share};
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::collections::BTreeSet;

/// The reason why a restart refuses a state that is divided differently.
pub(super) const REDIVIDED: &str =
    "its entries may now be divided among partitions in another way: run `suki-opt upgrade`";

/// Returns the name of the section that lists the partitioned tables of a stream whose other tables are copied.
fn section(stream: &str) -> String {
    format!("the partitioned tables of {stream}, version 1")
}

/// Returns whether an entry may belong to another partition than the `restarted` one. If its key does not show the partition, any
/// edit of the operators that have placed it may move it.
pub(super) fn may_move(share: Share, restarted: u32, is_edited: bool) -> bool {
    match share {
        Share::Part(part) => part != restarted,
        Share::All => false,
        Share::Unknown => is_edited,
    }
}

impl Parts<'_> {
    /// Implements [`Parts::tables`] outside a migration.
    pub(super) fn own_tables<T: Serialize + DeserializeOwned>(
        &mut self,
        name: &str,
        state: &mut T,
        take: impl Fn(&mut T, T, &mut dyn FnMut(Share) -> bool),
        partitioned: Option<Vec<String>>,
        declared: Vec<Accumulator>,
    ) -> Result<(), KeepError> {
        let title = self.stream.map(SectionHeader::from);
        self.part(name, state)?;
        let Some(title) = title else { return Ok(()) };
        let from = match (&mut self.mode, &partitioned) {
            (Mode::Save(to), Some(tables)) => return to.value(&section(&title.name), tables),
            (Mode::Load(from), _) if from.is_take_over() && !from.is_same_plan && from.is_saved(&title) => from,
            _ => return Ok(()),
        };
        if BTreeSet::from_iter(from.list::<Accumulator>(&title, accumulators::section)?)
            != BTreeSet::from_iter(declared)
        {
            from.refuse_state(&title, "its partitions now accumulate other numbers: run `suki-opt upgrade`".into());
        }
        let Some(own) = from.restarted else { return Ok(()) };
        let (before, is_edited) = (from.record::<Vec<String>>(&title, section)?, !from.is_unedited(&title));
        // Without the list, any table may have been partitioned.
        let mut is_redivided =
            partitioned.is_some_and(|now| before.is_none_or(|all| all.iter().any(|it| !now.contains(it))));
        let copy = || encoded(&*state).and_then(|it| decoded::<T>(&it)).map_err(|it| KeepError::new(it.to_string()));
        take(&mut copy()?, copy()?, &mut |share| {
            is_redivided |= may_move(share, own, is_edited);
            false
        });
        if is_redivided {
            from.refuse_state(&title, REDIVIDED.into());
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::REDIVIDED;
    use crate::keep::loading::Loading;
    use crate::keep::tests::{described, written};
    use crate::keep::{KeepError, Parts, Share, Stream, take};
    use std::collections::BTreeMap;

    static SCAN: Stream = described("n", "scan", "", "");

    /// Saves the first partition with one version of `keep`, and restarts it with another.
    fn is_refused<V>([old, new]: [V; 2], keep: fn(V, &mut Parts<'_>) -> Result<(), KeepError>) -> bool {
        let mut loading = Loading::earlier(written(|parts| keep(old, parts)), &[&SCAN]);
        loading.restarted = Some(0);
        keep(new, &mut Parts::load(&mut loading)).expect("the types fit");
        loading.refused().inspect(|why| assert!(why.ends_with(REDIVIDED), "{why}")).is_some()
    }

    fn tables((partitioned, owner): (&[&str], u32), parts: &mut Parts<'_>) -> Result<(), KeepError> {
        parts.of(&SCAN);
        if !partitioned.is_empty() {
            parts.copies_outside(partitioned);
        }
        let mut state = (BTreeMap::from([(1_u8, 2_u8)]), BTreeMap::from([(3_u8, 4_u8)]));
        parts.tables("n", &mut state, |into, from, is_own| take(&mut into.0, from.0, |_| is_own(Share::Part(owner))))
    }

    fn rows(share: Share, parts: &mut Parts<'_>) -> Result<(), KeepError> {
        parts.of(&SCAN);
        parts.table("n", &mut BTreeMap::from([(1_u8, 2_u8)]), &|_| share)
    }

    #[test]
    fn a_restart_cannot_copy_a_partitioned_table() {
        let both: &[&str] = &["0", "1"];
        assert!(!is_refused([(both, 0), (both, 0)], tables));
        assert!(is_refused([(both, 0), (&both[..1], 0)], tables));
        assert!(is_refused([(&both[..0], 0), (&both[..1], 0)], tables), "0.1.5 has saved no list");
    }

    #[test]
    fn a_restart_cannot_move_entries() {
        let first: &[&str] = &["0"];
        assert!(is_refused([(first, 0), (first, 1)], tables));
        assert!(!is_refused([0, 0].map(Share::Part), rows));
        assert!(is_refused([0, 1].map(Share::Part), rows));
        assert!(is_refused([Share::Unknown; 2], rows));
    }
}
