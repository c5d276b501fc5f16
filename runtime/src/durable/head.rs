//! Whose state a file has.

use crate::ids::random_id;
use crate::{Place, Plan, Recovered};
use serde::{Deserialize, Serialize};
use twox_hash::XxHash3_64;

/// The beginning of each file.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Head {
    /// The name of the process.
    process: String,
    /// The hash of the plan that began the file.
    plan: u64,
    /// The hash of its processes, channels, timers and logs.
    shape: u64,
    /// The process keeps it for ever: it is how peers know that nothing is lost.
    pub incarnation: u64,
    /// By log: how many elements were there before the first turn. `recover` gives only these.
    pub recovered: Vec<u64>,
}

impl Head {
    /// The head of a process that starts for the first time.
    pub fn new(plan: &Plan, me: Place, recovered: &Recovered) -> Head {
        Head {
            process: plan.name(me),
            plan: plan.hash,
            shape: shape(plan),
            incarnation: random_id(),
            recovered: recovered.counts(),
        }
    }

    /// The same head for a process that goes on with the sessions of `before`.
    pub fn following(self, before: &Head) -> Head {
        Head { incarnation: before.incarnation, ..self }
    }

    /// The head of the next file of the same process.
    pub fn next(&self, plan: &Plan) -> Head {
        Head { plan: plan.hash, ..self.clone() }
    }

    /// The name of the process.
    pub fn process(&self) -> &str {
        &self.process
    }

    /// Its kind: the name without member and part.
    pub fn kind(&self) -> &str {
        self.process.split('/').next().unwrap_or_default()
    }

    /// The hash of the plan that began the file.
    pub fn plan(&self) -> u64 {
        self.plan
    }

    /// Whether the process may go on with the file. What it says in each turn is compared as well. `has_same_forms`: all
    /// channels have the forms that they had.
    pub fn fits(&self, plan: &Plan, me: Place, has_same_forms: bool) -> Result<(), String> {
        let is_split = plan.processes.iter().any(|process| process.parts > 1);
        if self.process != plan.name(me) {
            return Err(format!("it is the state of {}", self.process));
        }
        // With other keys, the state of one part would belong to another.
        if self.shape != shape(plan) || (self.plan != plan.hash && is_split && !has_same_forms) {
            return Err(
                "it is the state of another plan of the program. `suki-opt upgrade` takes it over; or start the \
                        processes of that one, or choose another --data"
                    .into(),
            );
        }
        Ok(())
    }
}

/// The hash of everything in a plan that entries refer to.
fn shape(plan: &Plan) -> u64 {
    let roles: Vec<_> = plan.roles.iter().map(|role| (role.name, role.process, role.members, role.parts)).collect();
    let channels: Vec<_> = plan.channels.iter().map(|channel| (channel.name, channel.from, channel.to)).collect();
    let timers: Vec<_> = plan.timers.iter().map(|timer| (timer.name, timer.role)).collect();
    XxHash3_64::oneshot(format!("{:?}", (plan.processes, roles, channels, timers, plan.logs)).as_bytes())
}
