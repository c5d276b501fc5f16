//! Agreement on a write that exceeds the time limit, or [crashes](watchdog::crashes) its process.
//!
//! Durations differ between nodes, so no replica may decide alone. The watchdog restarts a node whose write is overdue. When the command
//! comes back, the replica *suspends* its shard: it holds that command and all later ones, and answers no call. The schedulers exchange
//! the [`Progress`] of their replicas, and the leader puts a verdict into the log. The call fails like one that panics if all members
//! know that it has never returned. If it has returned at any, it may have been acknowledged, so the others run it without a limit.
//! If a member is absent or [cannot know](Fate::Unknown), as after a crash, the shard waits for the verdict of the operator.
//!
//! **Invariant:** every replica that is suspended at a call follows the first verdict on it in the log.

use super::command::{Action, Chore, ServiceCommand};
use super::migration::Loss;
use super::{Phase, Services, admin};
use serde::{Deserialize, Deserializer, Serialize};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use suki_runtime::log::{Level, Logger};
use suki_runtime::watchdog::{self, Fate, overdue};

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
    let (position, is_skipped) = match &command.action {
        Action::Chore { chore, .. } => {
            let Chore::Verdict { position, is_skipped } = **chore else { return None };
            (position, is_skipped)
        }
        action => admin::verdict(action)?,
    };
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

    /// Returns the held commands, of which the first has the overdue call.
    pub fn held(&self) -> &VecDeque<ServiceCommand> {
        &self.held
    }

    /// Returns the progress of a shard at `position`.
    pub fn progress(&self, position: u64, now_ms: u64) -> Progress {
        let Some((call, command)) = self.awaited.zip(self.held.front()) else {
            return Progress { passed: position, awaited: None, fate: Fate::Unknown };
        };
        // A time in the future proves nothing, because the clocks have been set back.
        let fate = watchdog::fate(command.shard, call, if command.now_ms <= now_ms { command.now_ms } else { 0 });
        Progress { passed: call - u64::from(fate != Fate::Ended), awaited: self.awaited, fate }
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
    /// Its knowledge of the awaited call.
    pub(super) fate: Fate,
}

/// The last reports that a scheduler has heard, by shard and member.
#[derive(Default)]
pub(super) struct Votes(BTreeMap<u8, BTreeMap<u32, Progress>>);

impl Votes {
    /// Takes a report. Returns the verdict that its replica awaits, if the reports so far determine it.
    pub fn add(
        &mut self,
        shard: u8,
        member: u32,
        progress: Progress,
        (version, voters): &(u64, BTreeSet<u32>),
    ) -> Option<Chore> {
        let reports = self.0.entry(shard).or_default();
        let previous = reports.insert(member, progress);
        let position = progress.awaited?;
        if previous.is_none_or(|previous| (previous.awaited, previous.fate) != (progress.awaited, progress.fate)) {
            let wait = match progress.fate {
                Fate::Unknown => "that member cannot rule out that it was acknowledged",
                Fate::Ended | Fate::Unfinished(_) => "the shard waits for the reports of all members",
            };
            let why = format!(
                "a write has exceeded the time limit or crashed its node, and {wait}. If `admin overdue` keeps listing \
                 overdue/{shard}/{position}, cancel or retry it"
            );
            Logger::here().line(Level::Warn, "shard_suspended", &[("peer", &format!("nodes/{member}")), ("why", &why)]);
        }
        let has_ended = reports.values().any(|report| report.passed >= position);
        // The report of another version may come from the previous member in that slot.
        let vote = (Some(position), Fate::Unfinished(*version));
        let is_overdue = |voter| reports.get(voter).is_some_and(|report| (report.awaited, report.fate) == vote);
        (has_ended || voters.iter().all(is_overdue)).then_some(Chore::Verdict { position, is_skipped: !has_ended })
    }
}
