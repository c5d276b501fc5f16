//! What the numbers in a snapshot's network stand for.

use crate::Plan;
use serde::{Deserialize, Serialize};

/// The names of a plan's processes, locations and logs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Names {
    /// All processes, as in [`Plan::places`](crate::Plan::places).
    pub places: Vec<String>,
    /// All locations but those of clients.
    pub roles: Vec<Role>,
    /// The names of the logs.
    pub logs: Vec<String>,
}

/// A location.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Role {
    /// The name of the location in the plan.
    pub name: String,
    /// The location that it helps; itself if it is no helper.
    #[serde(rename = "home")]
    pub root: String,
    /// The number of its members.
    pub members: u32,
    /// The kind of process that it is in.
    pub process: String,
}

/// A process of an earlier plan.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct EarlierPlace {
    /// The name of its kind of process.
    pub name: String,
    /// The index of that kind in the earlier plan.
    pub process: u16,
    /// The number of its partition.
    pub part: u32,
}

impl Names {
    /// Collects the names in `plan`.
    pub fn of(plan: &Plan) -> Names {
        let root = |index: u16| plan.roles.get(index as usize).map_or("?", |role| role.name).to_string();
        let roles = plan.roles.iter().filter_map(|role| {
            let process = plan.processes.get(role.process? as usize)?.name.to_string();
            Some(Role { name: role.name.into(), root: root(role.domain), members: role.members, process })
        });
        Names {
            places: plan.places().map(|place| plan.name(place)).collect(),
            roles: roles.collect(),
            logs: plan.logs.iter().map(|log| log.name.into()).collect(),
        }
    }

    /// The name of the root process of a process.
    pub fn root_of(&self, place: &str) -> String {
        let (kind, member, _) = split(place);
        let role = self.roles.iter().find(|role| role.process == kind);
        let root = role.and_then(|role| self.roles.iter().find(|root| root.name == role.root));
        root.map_or_else(|| place.into(), |root| format!("{}/{member}/0", root.process))
    }

    /// All processes that have the same root process as this one.
    pub fn domain_of(&self, place: &str) -> Vec<EarlierPlace> {
        let mut kinds: Vec<&str> = self.places.iter().map(|name| split(name).0).collect();
        kinds.dedup();
        let root = self.root_of(place);
        let domain = self.places.iter().filter(|name| self.root_of(name) == root).filter_map(|name| {
            let (kind, _, part) = split(name);
            let process = kinds.iter().position(|known| *known == kind)? as u16;
            Some(EarlierPlace { name: name.clone(), process, part: part.parse().ok()? })
        });
        domain.collect()
    }

    /// The number of members of a location of the source program.
    pub fn members(&self, root: &str) -> Option<u32> {
        self.roles.iter().find(|role| role.name == root).map(|role| role.members)
    }
}

/// The kind, the member and the part in the name of a process.
fn split(place: &str) -> (&str, &str, &str) {
    let mut pieces = place.split('/');
    [(); 3].map(|()| pieces.next().unwrap_or_default()).into()
}
