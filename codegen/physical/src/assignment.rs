//! The machines of a plan with their processes, as `manifest.json` lists them.

use crate::manifest::{Instance, Manifest};
use serde::{Deserialize, Serialize};
use suki_ir::Program;
use suki_ir::machines::{Processes, machines};

/// A machine of a plan.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Machine {
    /// `LOCATION/MEMBER/NUMBER`, where the location is that of the fault domain.
    pub name: String,
    /// The names of its processes in the membership.
    pub processes: Vec<String>,
}

/// The machines of a plan.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Assignment {
    /// The machines of the members that run when the service is created.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub machines: Vec<Machine>,
}

impl Assignment {
    /// Returns the assignment of `plan`, whose processes the `manifest` names. It is empty unless the plan shares machines.
    pub fn of(plan: &Program, manifest: &Manifest) -> Self {
        if plan.metadata.cores.is_empty() {
            return Self::default();
        }
        Self::on(&machines(plan, &suki_ir::infer(plan).0, |_| u32::MAX), plan, manifest)
    }

    /// Names the processes on the `machines` of `plan`, even if each machine has only one.
    pub fn on(machines: &[suki_ir::machines::Machine], plan: &Program, manifest: &Manifest) -> Self {
        let names = |Processes { locations, parts, .. }: &Processes, member| {
            let kind = manifest.processes.iter().find(|kind| kind.roles.contains(&plan.location(locations[0]).name));
            Vec::from_iter(parts.clone().filter_map(|part| Some(Instance { kind: kind?, member, part }.name())))
        };
        let mut all = Vec::new();
        for machine in machines {
            all.extend(machine.members.clone().map(|member| Machine {
                name: format!("{}/{member}/{}", plan.location(machine.domain).name, machine.number),
                processes: machine.processes.iter().flat_map(|it| names(it, member)).collect(),
            }));
        }
        all.retain(|machine| !machine.processes.is_empty());
        Self { machines: all }
    }

    /// Returns the machine of a process, and the position of the process there.
    pub fn place_of(&self, process: &str) -> Option<(&Machine, usize)> {
        self.machines.iter().find_map(|it| Some((it, it.processes.iter().position(|name| name == process)?)))
    }

    /// Returns the contents of `manifest.json`: the `manifest`, followed by the fields of this assignment.
    pub fn json_with(&self, manifest: &Manifest) -> String {
        #[derive(Serialize)]
        struct File<'a> {
            #[serde(flatten)]
            manifest: &'a Manifest,
            #[serde(flatten)]
            assignment: &'a Assignment,
        }
        serde_json::to_string_pretty(&File { manifest, assignment: self }).expect("it has only string keys") + "\n"
    }
}
