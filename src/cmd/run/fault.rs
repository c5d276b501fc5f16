//! A process that is killed or stopped on purpose, to see how the others do without it.

use super::child::Started;
use crate::cmd::suggest::mend;
use crate::problem::Problem;
use suki_codegen::{Manifest, ProcessEntry};

/// Which process is struck, and how.
#[derive(Clone, Debug, Default, clap::Args)]
#[group(id = "fault", multiple = false)]
pub struct Args {
    /// Kill this process halfway through the run, and check that the service continues; with --data, `all` kills every
    /// process
    #[arg(long, value_name = "NAME/MEMBER/PART", conflicts_with_all = ["requests", "script"])]
    kill: Option<String>,

    /// Freeze this process (SIGSTOP) halfway through the run, and check that the service continues
    #[arg(long, value_name = "NAME/MEMBER/PART", conflicts_with_all = ["requests", "script"])]
    freeze: Option<String>,
}

/// Names all processes at once.
pub const ALL: &str = "all";

/// What is done to a process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Blow {
    /// It is ended.
    Kill,
    /// It does nothing any more, and its connections stay.
    Freeze,
}

impl Args {
    /// The process and what happens to it, where that was asked for.
    pub fn asked(&self) -> Option<(&str, Blow)> {
        let kill = self.kill.as_deref().map(|name| (name, Blow::Kill));
        kill.or(self.freeze.as_deref().map(|name| (name, Blow::Freeze)))
    }

    /// Whether there is such a process.
    pub fn check(&self, manifest: &Manifest, is_durable: bool) -> Result<(), Problem> {
        let Some((name, _)) = self.asked().filter(|asked| !is_durable || *asked != (ALL, Blow::Kill)) else {
            return Ok(());
        };
        let all: Vec<String> = manifest.instances().map(|it| it.name()).collect();
        if all.iter().any(|one| one == name) {
            return Ok(());
        }
        let known: Vec<&str> = all.iter().map(String::as_str).collect();
        Err(Problem::could_not_run(format!("no process is called `{name}`")).help(mend(
            name,
            "the program has",
            &known,
        )))
    }
}

impl Blow {
    /// Strikes the process.
    pub fn strike(self, process: &mut Started) {
        match self {
            Blow::Kill => process.kill(),
            Blow::Freeze => process.freeze(),
        }
    }
}

/// Whether two kinds of processes have roles of one family: their processes of one member fail together.
pub fn are_related(manifest: &Manifest, one: &ProcessEntry, other: &ProcessEntry) -> bool {
    let families = |process: &ProcessEntry| -> Vec<&str> {
        let roles = manifest.roles.iter().filter(|role| process.roles.contains(&role.name));
        roles.map(|role| role.family.as_str()).collect()
    };
    let others = families(other);
    families(one).iter().any(|family| others.contains(family))
}
