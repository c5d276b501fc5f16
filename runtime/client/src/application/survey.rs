//! Asks all processes of a program for their [status](crate::status), each on a connection of its own.

use crate::handshake::{Access, greet};
use crate::status::Status;
use crate::wire::hello::{From, Question};
use crate::{Place, Plan};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::task::JoinSet;

/// The time in which a process must answer.
const ANSWER_MAX: Duration = Duration::from_secs(1);

/// The state of a process or cluster member, with its helpers.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct MemberStatus {
    /// The name of its location.
    pub location: &'static str,
    /// Its index in the cluster.
    pub member: u32,
    /// Whether all of its processes have answered. A vacant slot has none that could.
    pub is_reachable: bool,
    /// Whether it leads a replicated log; `None` if it is unreachable or cannot lead.
    pub is_leader: Option<bool>,
    /// The commands of replicated logs that it has applied; `None` if it is unreachable or no replica.
    pub applied: Option<u64>,
    /// Whether a shard of its service waits for the verdict on an overdue write.
    pub is_suspended: bool,
}

/// Returns the state of every member and slot of `plan`.
pub(super) async fn survey(plan: &'static Plan, access: &Arc<Access>) -> Vec<MemberStatus> {
    let mut asked = JoinSet::new();
    for place in plan.places().filter(|place| access.may_know(plan, *place)) {
        let access = Arc::clone(access);
        asked.spawn(async move {
            let greeted =
                tokio::time::timeout(ANSWER_MAX, greet::<Status>(plan, &access, place, From::Asker(Question::Status)))
                    .await;
            // A process of another release or plan refuses the question, which shows that it runs.
            let answer = greeted.ok().and_then(Result::ok).map(|(.., answer)| answer);
            (plan.root_of(place), answer.map(Result::unwrap_or_default))
        });
    }
    let mut members = BTreeMap::<Place, Option<Status>>::new();
    for (root, status) in asked.join_all().await {
        let all = members.entry(root).or_insert(Some(Status::default()));
        *all = all.zip(status).map(|(all, status)| all.and(status));
    }
    let member = |(root, status): (Place, Option<Status>)| MemberStatus {
        location: plan.processes[usize::from(root.process)].name,
        member: root.member,
        is_reachable: status.is_some(),
        is_leader: status.and_then(|status| status.is_leader),
        applied: status.and_then(|status| status.applied),
        is_suspended: status.is_some_and(|status| status.is_suspended),
    };
    members.into_iter().map(member).collect()
}
