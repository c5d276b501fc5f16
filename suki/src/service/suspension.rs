//! Agreement on a write that exceeds the time limit.
//!
//! Durations differ between nodes, so no replica may decide alone. The watchdog restarts a node whose write is overdue. When the command
//! comes back, the replica *suspends* its shard: it holds that command and all later ones, and answers no call. The schedulers exchange
//! the [`Progress`] of their replicas, and the leader puts a verdict into the log. The call fails like one that panics if it is overdue at
//! all members. If it has returned at any, it may have been acknowledged, so the others run it without a limit.
//!
//! **Invariant:** every replica that is suspended at a call follows the first verdict on it in the log.

use super::command::{Action, Chore, ServiceCommand};
use super::migration::Loss;
use super::{Phase, Services};
use serde::{Deserialize, Deserializer, Serialize};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use suki_runtime::log::{Level, Logger};
use suki_runtime::watchdog::overdue;

/// The part of a shard that concerns overdue writes. It differs between replicas while one of them is suspended.
#[derive(Default, Serialize, Deserialize)]
pub(super) struct Suspension {
    /// The position of the call that needs a verdict.
    awaited: Option<u64>,
    held: VecDeque<ServiceCommand>,
    /// By position: whether the call is skipped. One command can have several overdue calls.
    verdicts: BTreeMap<u64, bool>,
}

fn verdict_on(awaited: u64, command: &ServiceCommand) -> Option<bool> {
    let Action::Chore { chore, .. } = &command.action else { return None };
    let Chore::Verdict { position, is_skipped } = **chore else { return None };
    (position == awaited).then_some(is_skipped)
}

impl Suspension {
    pub fn awaited(&self) -> Option<u64> {
        self.awaited
    }

    /// Returns whether the next command of a shard at `position` must be held.
    #[inline]
    pub fn blocks(&mut self, shard: u8, position: u64) -> bool {
        while self.awaited.is_none() {
            let Some(call) = overdue::find(shard, position, |call| !self.verdicts.contains_key(&call)) else {
                return false;
            };
            match self.held.iter().find_map(|command| verdict_on(call, command)) {
                Some(is_skipped) => _ = self.verdicts.insert(call, is_skipped),
                None => self.awaited = Some(call),
            }
        }
        true
    }

    /// Holds a command. The awaited verdict ends the suspension.
    pub fn hold(&mut self, command: ServiceCommand) {
        if let Some(call) = self.awaited
            && let Some(is_skipped) = verdict_on(call, &command)
        {
            self.verdicts.insert(call, is_skipped);
            self.awaited = None;
        }
        self.held.push_back(command);
    }

    /// Takes the first held command, if a shard at `position` may apply it.
    pub fn release(&mut self, position: u64) -> Option<ServiceCommand> {
        let shard = self.held.front()?.shard;
        if self.blocks(shard, position) { None } else { self.held.pop_front() }
    }

    /// Takes the verdict on a call: whether it is skipped.
    pub fn take_verdict(&mut self, position: u64) -> Option<bool> {
        self.verdicts.remove(&position)
    }

    /// Returns the progress of a shard at `position`.
    pub fn progress(&self, shard: u8, position: u64) -> Progress {
        let passed = self.awaited.map_or(position, |call| call - u64::from(!overdue::has_returned(shard, call)));
        Progress { passed, awaited: self.awaited }
    }

    /// Deserializes a suspension, and reports to a migration the commands that another version has accepted.
    pub fn deserialize_checked<'de, D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        let suspension = Self::deserialize(from)?;
        if Services::phase() == Phase::Migration && !suspension.held.is_empty() {
            Loss::Suspended.record("previous-version".into(), suspension.held.len() as u64);
        }
        Ok(suspension)
    }
}

/// The report of one replica on a shard.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) struct Progress {
    /// The position up to which all calls have ended there.
    pub(super) passed: u64,
    pub(super) awaited: Option<u64>,
}

/// The last reports that a scheduler has heard, by shard and member.
#[derive(Default)]
pub(super) struct Votes(BTreeMap<u8, BTreeMap<u32, Progress>>);

impl Votes {
    /// Takes a report. Returns the verdict that its replica awaits, if the reports so far determine it.
    pub fn add(&mut self, shard: u8, member: u32, progress: Progress, voters: &BTreeSet<u32>) -> Option<Chore> {
        let reports = self.0.entry(shard).or_default();
        let previous = reports.insert(member, progress);
        let position = progress.awaited?;
        if previous.is_none_or(|previous| previous.awaited != progress.awaited) {
            let why =
                format!("a write has exceeded the time limit, so shard {shard} waits for the reports of all members");
            Logger::here().line(Level::Warn, "shard_suspended", &[("peer", &format!("nodes/{member}")), ("why", &why)]);
        }
        let has_ended = reports.values().any(|report| report.passed >= position);
        let is_overdue = |voter| reports.get(voter).is_some_and(|report| report.awaited == Some(position));
        (has_ended || voters.iter().all(is_overdue)).then_some(Chore::Verdict { position, is_skipped: !has_ended })
    }
}
