//! The locations of the flow of services, and the elements of its streams.
//!
//! Types with `#[suki::data]` begin with `Service`, because a closure of any program finds such types by name.

use super::Services;
use super::agenda::{Due, Lane, Message, Run};
use super::arguments::Encoded;
use super::call::Envelope;
use super::divergence::Sample;
use super::suspension::Progress;
use crate::{ClientId, MemberId};
use serde::{Deserialize, Serialize};

/// The prefix of the client IDs of schedulers. The IDs of real clients have 63 bits.
const SCHEDULER_PREFIX: u64 = 0xffff << 48;

#[suki::cluster(3, rejoin, slots = 7, durable = lazy)]
pub(crate) struct Nodes;
#[suki::external(name = "clients")]
pub(crate) struct Callers;

/// A request of a client. The client computes `shard`, so that a plan can let it address the right partition.
#[suki::data(partial)]
pub(crate) struct ServiceRequest {
    pub seq: u64,
    pub acked: u64,
    pub attempt: u64,
    pub shard: u32,
    pub envelope: Envelope,
}

impl ServiceRequest {
    /// Checks that the client has computed the shard correctly.
    pub fn is_at_own_shard(&self) -> bool {
        self.shard == u32::from(self.envelope.call.shard())
    }
}

/// An entry of the replicated log, or a read.
#[suki::data(partial)]
pub(crate) struct ServiceCommand {
    pub seq: u64,
    pub acked: u64,
    pub attempt: u64,
    /// The clock of the node that has accepted it.
    pub now_ms: u64,
    pub shard: u8,
    pub action: Action,
}

impl ServiceCommand {
    /// Accepts a request, and stamps it with the time.
    pub fn accept(ServiceRequest { seq, acked, attempt, shard, envelope }: ServiceRequest) -> Self {
        let (now_ms, action) = now_ms().map_or((0, Action::Untimed), |now_ms| (now_ms, Action::Call(envelope)));
        ServiceCommand { seq, acked, attempt, now_ms, shard: shard as u8, action }
    }

    /// Returns whether it needs no slot in the log, like a call of a public method on `&self`.
    pub fn is_read(&self) -> bool {
        let Action::Call(envelope) = &self.action else { return matches!(self.action, Action::Untimed) };
        Services::current().is_read(&envelope.call)
    }

    /// Returns whether it is answered by the local replica, without the log.
    pub fn is_poll(&self) -> bool {
        matches!(self.action, Action::Poll(_) | Action::Sample { .. } | Action::Progress { .. })
    }
}

/// Returns the time in milliseconds since 1970, once the nodes have agreed on it. It is virtual in a simulation.
pub(super) fn now_ms() -> Option<u64> {
    suki_simulator::probe::now_ms().or_else(Services::turn_ms)
}

/// The contents of a command.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) enum Action {
    Call(Envelope),
    Poll(Box<Poll>),
    /// A chore. Only earlier releases read `is_retry`, which their stored logs must have.
    Chore {
        chore: Box<Chore>,
        is_retry: bool,
    },
    /// Replaces a call that has arrived before the node knows the time. It gets no response, so its client retries.
    Untimed,
    /// Asks the local replica, which is that of `member`, for its last sample.
    Sample {
        member: u32,
    },
    /// Asks the local replica, which is that of `member`, for its progress. A suspended one reports that in place of its sample instead.
    Progress {
        member: u32,
    },
}

/// A scheduler's query for the work that is due in a shard.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Poll {
    pub scheduler: u64,
    /// The lanes whose chores are in flight, each with its mark. They are left out of the answer.
    pub in_flight: Vec<(Lane, u64)>,
    /// The time at which the scheduler will poll again anyway.
    pub wake_ms: Option<u64>,
}

/// A command of a scheduler. Chores may be lost or repeated, so each one is idempotent.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) enum Chore {
    RunTimers,
    /// Applies messages from another shard. `first` is the number of the first one in their channel.
    Deliver {
        from: u8,
        first: u64,
        messages: Vec<Message>,
    },
    /// Frees the messages to another shard whose numbers are below `next`.
    Acknowledge {
        to: u8,
        next: u64,
    },
    /// Assigns the next attempt of each due effect to this scheduler.
    StartEffects {
        scheduler: u64,
    },
    /// Ends an attempt at an effect. Earlier releases report a failure without a `result`.
    FinishEffect {
        effect: u64,
        attempt: u32,
        result: Option<Encoded>,
    },
    /// Sets the time of the shard back to that of this command, if it is still `from_ms`.
    Rewind {
        from_ms: u64,
    },
    /// Resumes the replicas at which the call at `position` has exceeded the time limit.
    Verdict {
        position: u64,
        is_skipped: bool,
    },
    /// Ends an attempt that has failed.
    FailEffect {
        effect: u64,
        attempt: u32,
        why: String,
    },
}

/// The result of a command.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Applied {
    pub response: Option<Response>,
    pub report: Option<Box<ShardReport>>,
}

/// The answer to a client.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Response {
    /// The number of writes in the shard up to and including this call. The check of a workload compares it with real time.
    pub position: u64,
    pub is_write: bool,
    pub outcome: Outcome,
}

/// The fate of a call that has not panicked.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) enum Outcome {
    Returned(Encoded),
    KeyReused,
    Rejected(String),
}

/// A notification from a shard to a scheduler.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct ShardReport {
    pub shard: u8,
    /// The time at which work is due.
    pub wake_ms: Option<u64>,
    pub news: Option<ShardNews>,
}

/// The result of a poll or a chore.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) enum ShardNews {
    Due(Vec<Due>),
    Delivered { from: u8, next: u64 },
    Started { scheduler: u64, runs: Vec<Run> },
    Ahead { stored_ms: u64 },
    Sampled { member: u32, sample: Sample },
    Progressed { member: u32, progress: Progress },
}

crate::transparent!(Envelope, Action, Applied, Response, ShardReport);

/// Returns the client ID under which a scheduler submits commands. `start` distinguishes the starts of its member.
pub(super) fn scheduler_id(member: MemberId<Nodes>, start: u64) -> ClientId {
    ClientId::new(SCHEDULER_PREFIX | (start << 8) | u64::from(member.index()))
}

/// Returns the node of a scheduler, or `None` for a real client.
pub(crate) fn scheduler_at(client: ClientId) -> Option<MemberId<Nodes>> {
    (client.number() >= SCHEDULER_PREFIX).then(|| MemberId::new(u32::from(client.number() as u8)))
}
