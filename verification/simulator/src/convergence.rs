//! The latest lattice value that each observer has received from each process. Once the system is quiet they must be
//! equal.

use crate::oracle::{Oracle, Violation};
use std::collections::BTreeMap;

/// By channel and client: the latest value from each process.
#[derive(Debug, Default)]
pub struct LatestValues {
    /// By channel: whether its observer joins what it receives; none: not known yet.
    joined: Vec<Option<bool>>,
    last: BTreeMap<(u16, u32), BTreeMap<u32, Vec<u8>>>,
    changes: u64,
}

impl LatestValues {
    /// Records a value that a process sends to a client; `joins` says whether the client joins the values of this
    /// channel.
    #[inline]
    pub fn record(&mut self, channel: u16, from: u32, client: u32, payload: &[u8], joins: impl FnOnce() -> bool) {
        let at = channel as usize;
        if self.joined.len() <= at {
            self.joined.resize(at + 1, None);
        }
        if *self.joined[at].get_or_insert_with(joins) {
            let last = self.last.entry((channel, client)).or_default().entry(from).or_default();
            if last != payload {
                self.changes += 1;
                last.clear();
                last.extend_from_slice(payload);
            }
        }
    }

    /// Forgets the values of a process that has lost its state.
    pub fn forget(&mut self, from: u32) {
        self.last.values_mut().for_each(|last| drop(last.remove(&from)));
    }

    /// How often a value differed from the one before it; none if no channel has values that are joined.
    pub fn changes(&self) -> Option<u64> {
        (!self.last.is_empty()).then_some(self.changes)
    }

    /// Checks that all processes which are still up have sent equal values; `senders` lists the processes of a channel.
    ///
    /// # Errors
    /// Two processes have sent different values.
    pub fn agree(
        &self,
        senders: impl Fn(u16) -> Vec<u32>,
        name: impl Fn(u32) -> String,
        show: impl Fn(u16, &[u8]) -> String,
    ) -> Result<(), Violation> {
        for ((channel, _), last) in &self.last {
            let sent = |sender: u32| last.get(&sender).map_or("nothing".into(), |point| show(*channel, point));
            let senders = senders(*channel);
            let Some((first, others)) = senders.split_first() else { continue };
            if let Some(other) = others.iter().find(|other| last.get(other) != last.get(first)) {
                let (one, two) = (name(*first), name(*other));
                let why = format!("{one} converged to {}, but {two} to {}", sent(*first), sent(*other));
                return Err(Violation::new(Oracle::Converged, why));
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_points_count() {
        let check = |sent: &[(u32, u8)], expect: bool| {
            let mut latest_values = LatestValues::default();
            sent.iter().for_each(|(from, point)| latest_values.record(3, *from, 0, &[*point], || true));
            latest_values.record(1, 0, 0, &[9], || false);
            let agree =
                latest_values.agree(|_| vec![0, 1], |sender| sender.to_string(), |_, point| format!("{point:?}"));
            assert_eq!(agree.is_ok(), expect, "{agree:?}");
        };
        check(&[], true);
        check(&[(0, 1), (1, 2), (0, 2)], true);
        check(&[(0, 1), (1, 2)], false);
        check(&[(0, 1)], false);
        check(&[(0, 1), (1, 1), (7, 2)], true);
    }
}
