//! The observed state of members.

use super::{Cluster, MemberRecord, Phase, Slot};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::fmt;
use suki_runtime_base::rejoin::{MembersStatus, Obstacle};

/// The condition of a member's processes and folders.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Health {
    /// A folder is missing or unusable, for this reason. The member is not started.
    Lost(String),
    /// A process exits at each start, with this cause.
    Failing(String),
    /// Its root process does not respond: it is starting, or stuck.
    Unreachable,
    /// A write to its disk does not complete.
    Stalled,
    /// It lacks a session with a running member.
    Connecting,
    /// It has not completed the current version, or has lost contact with a majority since.
    Behind,
    /// It has completed the current version.
    Ready,
}

/// One occupied slot.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Member {
    /// The name of its cluster.
    pub cluster: String,
    /// Its slot.
    pub slot: u32,
    /// Whether the cluster is `#[rejoin]`.
    pub can_rejoin: bool,
    /// The ID of its storage, if it is `#[rejoin]` and has a disk.
    pub id: Option<u64>,
    /// Its progress in a change.
    pub phase: Phase,
    /// Its condition.
    pub health: Health,
}

/// The facts that a platform knows about the members, each by the name of the root process.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Observation {
    /// The reports of the root processes that respond.
    pub statuses: BTreeMap<String, MembersStatus>,
    /// The reasons why members cannot start on their storage.
    pub lost: BTreeMap<String, String>,
    /// The causes with which a process of a member has exited at its last few starts.
    pub failures: BTreeMap<String, String>,
}

impl Observation {
    /// Classifies the members of all occupied slots.
    pub fn members(&self, record: &MemberRecord, clusters: &[Cluster]) -> Vec<Member> {
        let Observation { statuses, lost, failures } = self;
        let slots: Vec<_> =
            clusters.iter().flat_map(|it| record.slots(it).into_iter().map(move |(at, slot)| (it, at, slot))).collect();
        let wanted = slots.iter().filter(|(.., slot)| slot.phase != Phase::Retiring);
        let views: Vec<&MembersStatus> =
            wanted.filter_map(|(cluster, at, _)| statuses.get(&cluster.root(*at))).collect();
        let member = |&(cluster, at, slot): &(&Cluster, u32, Slot)| {
            let root = cluster.root(at);
            let reported = statuses.get(&root).map(|own| Health::of(cluster.name(), at, record.version, own, &views));
            let health = match (lost.get(&root), reported, failures.get(&root)) {
                (Some(why), ..) => Health::Lost(why.clone()),
                (_, None | Some(Health::Connecting), Some(cause)) => Health::Failing(cause.clone()),
                (_, reported, _) => reported.unwrap_or(Health::Unreachable),
            };
            let (can_rejoin, cluster) = (cluster.founders.is_some(), cluster.name().into());
            Member { cluster, slot: at, can_rejoin, id: slot.id, phase: slot.phase, health }
        };
        slots.iter().map(member).collect()
    }
}

impl Health {
    /// Classifies a member whose root process has reported `own`. `views` are the reports of all wanted members that respond.
    pub fn of(cluster: &str, slot: u32, version: u64, own: &MembersStatus, views: &[&MembersStatus]) -> Health {
        let id = own.incarnation.map(|incarnation| incarnation.id);
        let mut seen = views.iter().filter_map(|view| view.clusters.get(cluster)?.iter().find(|it| it.slot == slot));
        if own.obstacle == Some(Obstacle::Stalled) {
            return Health::Stalled;
        }
        // An observer may not have noticed yet that the previous member of the slot is gone.
        if seen.any(|seen| !seen.is_joined || seen.incarnation.map(|incarnation| incarnation.id) != id) {
            Health::Connecting
        } else if own.is_ready(version) {
            Health::Ready
        } else {
            Health::Behind
        }
    }

    /// Returns whether the member will not return without an operator.
    pub fn is_down(&self) -> bool {
        matches!(self, Health::Lost(_) | Health::Failing(_))
    }
}

impl Member {
    /// Returns `CLUSTER/SLOT`.
    pub fn name(&self) -> String {
        format!("{}/{}", self.cluster, self.slot)
    }

    /// Returns whether a folder of it is missing or unusable.
    pub fn is_lost(&self) -> bool {
        matches!(self.health, Health::Lost(_))
    }

    /// Returns whether it should stay in its slot.
    pub fn is_wanted(&self) -> bool {
        self.phase != Phase::Retiring
    }

    /// Returns its state in one word.
    pub fn status(&self) -> &'static str {
        match (&self.health, self.phase) {
            (_, Phase::Retiring) => "retiring",
            (Health::Lost(_), _) => "lost",
            (Health::Failing(_), _) => "failing",
            (Health::Stalled, _) => "stalled",
            (_, Phase::Starting | Phase::Joining) => "joining",
            (Health::Unreachable, Phase::Active) => "unreachable",
            (Health::Connecting, Phase::Active) => "connecting",
            (Health::Behind, Phase::Active) => "behind",
            (Health::Ready, Phase::Active) => "ready",
        }
    }

    /// Returns the reason why it is lost or failing.
    pub fn why(&self) -> Option<&str> {
        match &self.health {
            Health::Lost(why) | Health::Failing(why) => Some(why),
            _ => None,
        }
    }
}

impl fmt::Display for Member {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} is {}", self.name(), self.status())?;
        self.why().map_or(Ok(()), |why| write!(f, ": {why}"))
    }
}
