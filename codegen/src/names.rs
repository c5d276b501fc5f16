//! The names of fields, channels and crates. Users' code and stored data depend on them.

use crate::stored_names::NUMBERED_STREAMS;
use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
pub(crate) use suki_calls::identifier;
use suki_ir::{HASH_START, LocationId, Op, OperatorId, Program, hash_text};
use suki_physical::{PhysicalPlan, Process};

/// The crates that a workspace may have or link, whatever its program is.
const OTHER_CRATES: &str = "messages closures closure_server client simulated simulation simulator suki_simulator \
    runtime suki_runtime suki_runtime_base suki_runtime_client core alloc std serde test proc_macro";
/// Names that Cargo allows for a library, but not for an executable.
const CARGO_DIRECTORIES: [&str; 4] = ["build", "deps", "examples", "incremental"];

/// A set of names that hands out each name once.
#[derive(Clone, Default)]
pub(crate) struct Namespace(RefCell<BTreeSet<String>>);

impl<S: ToString> FromIterator<S> for Namespace {
    fn from_iter<I: IntoIterator<Item = S>>(taken: I) -> Self {
        Self(RefCell::new(taken.into_iter().map(|name| name.to_string()).collect()))
    }
}

impl Namespace {
    pub fn has(&self, name: &str) -> bool {
        self.0.borrow().contains(name)
    }

    /// Returns `wanted`, with a number if that name is taken.
    pub fn unused(&self, wanted: &str) -> String {
        suki_ir::syntax::unused_name(wanted, "_", |name| self.has(name))
    }

    /// Returns an [unused](Self::unused) name, which is taken from then on.
    pub fn claim(&self, wanted: &str) -> String {
        let name = self.unused(wanted);
        self.0.borrow_mut().insert(name.clone());
        name
    }
}

/// A name for each operator, unique among them.
pub(crate) struct Names {
    operators: Vec<String>,
    taken: Namespace,
}

impl Names {
    /// Uses the names of streams; other operators are named after the stream that they lead to.
    pub fn of(program: &Program) -> Self {
        let operators = suki_ir::state::names(program, &NUMBERED_STREAMS, identifier);
        Self { taken: operators.iter().collect(), operators }
    }

    /// The operator's name.
    pub fn get(&self, id: OperatorId) -> &str {
        &self.operators[id.index()]
    }

    /// The name of a buffer, a watermark or one of several closures of the operator.
    pub fn part(&self, id: OperatorId, part: &str) -> String {
        let name = format!("{}_{part}", self.get(id));
        if self.taken.has(&name) { self.unused(&format!("{name}_of_{}", id.0)) } else { name }
    }

    /// Returns a name that no operator has, for a field that belongs to none.
    pub fn unused(&self, wanted: &str) -> String {
        self.taken.unused(wanted)
    }

    /// Returns the field of `Outputs` for each channel, log and `ready`, which is also the name of a channel.
    pub fn outgoing(&self, plan: &PhysicalPlan) -> BTreeMap<OperatorId, String> {
        let program = &plan.program;
        let port =
            |id: OperatorId| if let Op::Output { port, .. } = plan.op(id) { Some(identifier(port)) } else { None };
        let ports = Namespace::from_iter(program.operator_ids().filter_map(port));
        let (mut counts, mut locations) = (BTreeMap::<String, u32>::new(), BTreeMap::<LocationId, Namespace>::new());
        let name = |id: OperatorId| {
            let wanted = match (port(id), plan.op(id)) {
                // Ports may differ only in characters that identifiers lack.
                (Some(name), _) => match *counts.entry(name.clone()).and_modify(|count| *count += 1).or_insert(1) {
                    1 => name,
                    count => format!("{name}_{count}"),
                },
                (None, op) if op.target().is_none() && !matches!(op, Op::PersistTo { .. } | Op::Ready) => return None,
                (None, op) if op.idiom() == Some(suki_ir::Idiom::LockChannel) => {
                    format!("{}{}", self.get(id), suki_runtime_base::control::quarantine::LOCKS_SUFFIX)
                }
                (None, op) if ports.has(self.get(id)) => self.part(id, op.name()),
                (None, _) => self.get(id).to_string(),
            };
            Some((id, locations.entry(plan.from(id)).or_default().claim(&wanted)))
        };
        program.operator_ids().filter_map(name).collect()
    }
}

/// The names of the crates of locations and processes.
pub(crate) struct Crates {
    locations: Vec<String>,
    taken: Namespace,
}

impl Crates {
    /// Names each crate after its location, if Cargo accepts that name and no other crate has it.
    pub fn of(program: &Program) -> Self {
        let connectors = crate::connectors::are_used(program).then_some("connectors");
        let others = Vec::from_iter(OTHER_CRATES.split(' ').chain(connectors));
        let names = || program.locations.iter().map(|location| location.name.as_str());
        let taken = Namespace::from_iter(names().chain(others.iter().copied()));
        let is_allowed = |letter: char| letter.is_ascii_alphanumeric() || letter == '_';
        let locations = names().map(|name| match name {
            _ if others.contains(&name) => taken.claim(&format!("{name}_location")),
            _ if name.chars().all(is_allowed) => name.to_string(),
            // The hash keeps two such names apart, whatever other locations the program has.
            _ => taken.claim(&format!(
                "{}_{:08x}",
                name.replace(|it| !is_allowed(it), "_"),
                hash_text(HASH_START, name) as u32
            )),
        });
        Self { locations: locations.collect(), taken }
    }

    pub fn get(&self, at: LocationId) -> &str {
        &self.locations[at.index()]
    }

    /// Returns the name of a process's executable. Unless it is that of its only location, the process has a crate of its own.
    pub(crate) fn claim_process(&self, process: &Process) -> String {
        match Vec::from_iter(process.locations.iter().map(|at| self.get(*at)))[..] {
            [name] if CARGO_DIRECTORIES.contains(&name) => self.taken.claim(&format!("{name}_location")),
            [name] => name.to_string(),
            ref names => self.taken.claim(&names.join("_")),
        }
    }
}
