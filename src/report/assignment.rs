//! The machines of a plan with their processes.

use serde::Serialize;
use std::fmt;
use suki_cost_model::{Target, machines_on, role_includes};
use suki_driver::CostedProgram;

/// Equal machines.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct MachineGroup {
    /// The number of these machines.
    pub machines: u64,
    /// The processes on each. Idle root processes are omitted.
    pub processes: Vec<ProcessGroup>,
}

/// The processes of one location on a machine.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct ProcessGroup {
    /// The location, or the fused locations joined by `+`.
    pub location: String,
    /// The number of processes.
    pub count: usize,
}

impl MachineGroup {
    /// Lists the machines of a program on `target`. The result is empty unless it uses several cores of a machine.
    pub fn all(costed: &CostedProgram<'_>, target: &Target) -> Vec<Self> {
        let (program, roles) = (costed.program, &costed.estimate.roles);
        let machines = machines_on(program, &costed.streams, target);
        let mut all: Vec<Self> = Vec::new();
        for machine in &machines {
            let processes = Vec::from_iter(machine.processes.iter().filter_map(|it| {
                let role = roles.iter().find(|role| {
                    it.locations.iter().any(|at| role_includes(&role.name, &program.location(*at).name))
                })?;
                Some(ProcessGroup { location: role.name.clone(), count: it.parts.len() })
            }));
            let count = machine.members.len() as u64;
            match all.iter_mut().find(|known| known.processes == processes) {
                Some(known) => known.machines += count,
                None => all.push(Self { machines: count, processes }),
            }
        }
        let is_shared = machines.iter().any(|it| it.cores() > 1);
        all.retain(|it| is_shared && !it.processes.is_empty());
        all
    }
}

/// Lists the processes on each machine, as in `leader, 3 x leader_helper`.
impl fmt::Display for MachineGroup {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let describe = |ProcessGroup { location, count }: &ProcessGroup| match count {
            1 => location.clone(),
            _ => format!("{count} x {location}"),
        };
        f.write_str(&Vec::from_iter(self.processes.iter().map(describe)).join(", "))
    }
}
