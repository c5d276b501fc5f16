//! The health of the program as the gateway sees it, for `/health` and `/metrics`.

use serde_json::{Value, json};
use std::sync::Arc;
use std::time::{Duration, Instant};
use suki_runtime::client::application::{Connection, MemberStatus};
use tokio::sync::Mutex;

/// How long the result of a survey is reused. It bounds the load that probes put on the processes.
const FRESH: Duration = Duration::from_millis(500);

/// The result of one survey of the processes.
#[derive(Default)]
pub struct Health {
    /// The reason why calls would fail.
    pub problem: Option<String>,
    pub members: Vec<MemberStatus>,
}

impl Health {
    async fn of(connection: &Connection) -> Health {
        let members = connection.survey().await;
        let has_none = |location: &&str| !members.iter().any(|it| it.location == *location && it.is_reachable);
        let locations = || members.iter().map(|member| member.location);
        let lacks_leader = |location: &&str| {
            let own = members.iter().filter(|member| member.location == *location);
            own.filter_map(|member| member.is_leader).max() == Some(false)
        };
        let problem = connection
            .outage()
            .or_else(|| locations().find(has_none).map(|it| format!("no member of {it} responds")))
            .or_else(|| locations().find(lacks_leader).map(|it| format!("{it} has no leader that reaches a majority")))
            .or_else(|| {
                let MemberStatus { location, member, .. } = members.iter().find(|it| it.is_suspended)?;
                Some(format!("{location}/{member} has suspended a shard after an overdue write: see `admin overdue`"))
            });
        Health { problem, members }
    }

    /// Returns the number of commands by which a replica is behind the most advanced one of its location.
    pub fn lag(&self, replica: &MemberStatus) -> Option<u64> {
        let peers = self.members.iter().filter(|member| member.location == replica.location);
        Some(peers.filter_map(|member| member.applied).max()? - replica.applied?)
    }

    /// Returns the body of `/health`.
    pub fn json(&self) -> Value {
        let name = |member: &MemberStatus| format!("{}/{}", member.location, member.member);
        let leader = self.members.iter().find(|member| member.is_leader == Some(true)).map(name);
        let reachable: Vec<String> = self.members.iter().filter(|member| member.is_reachable).map(name).collect();
        json!({ "healthy": self.problem.is_none(), "error": self.problem, "leader": leader, "reachable": reachable })
    }
}

/// Surveys the processes on demand, one survey at a time.
pub struct Monitor {
    connection: Option<Arc<Connection>>,
    last: Mutex<Option<(Instant, Arc<Health>)>>,
}

impl Monitor {
    pub fn new(connection: Option<Arc<Connection>>) -> Self {
        Monitor { connection, last: Mutex::default() }
    }

    /// Returns a recent result.
    pub async fn health(&self) -> Arc<Health> {
        let Some(connection) = &self.connection else { return Arc::default() };
        let mut last = self.last.lock().await;
        if let Some((_, health)) = last.as_ref().filter(|(at, _)| at.elapsed() < FRESH) {
            return Arc::clone(health);
        }
        let health = Arc::new(Health::of(connection).await);
        *last = Some((Instant::now(), Arc::clone(&health)));
        health
    }
}
