//! Names in generated code, from the names of the program.

pub(crate) use suki_calls::identifier;
use suki_ir::{Op, Operator, OperatorId, Program};
use suki_physical::Process;

/// Names of streams that fields and crates of generated code cannot have.
const RESERVED: &[&str] = &["me", "log", "inputs", "outputs", "state", "own_id", "new", "step"];
/// Names of locations that crates of the workspace cannot have.
const RESERVED_CRATES: &[&str] = &[
    "messages",
    "closures",
    "closure_server",
    "client",
    "simulated",
    "simulation",
    "simulator",
    "suki_simulator",
    "runtime",
    "suki_runtime",
    "suki_runtime_base",
    "suki_runtime_client",
    "core",
    "alloc",
    "std",
    "serde",
    "test",
    "proc_macro",
];
/// Names that Cargo allows for a library, but not for an executable.
const RESERVED_EXECUTABLES: &[&str] = &["build", "deps", "examples", "incremental"];

/// A name for each operator, unique among them.
pub(crate) struct Names(Vec<String>);

impl Names {
    /// Uses the names of streams; other operators are named after the stream that they lead to.
    pub fn of(program: &Program) -> Self {
        Self(suki_ir::state::names(program, RESERVED, identifier))
    }

    /// The operator's name.
    pub fn get(&self, id: OperatorId) -> &str {
        &self.0[id.index()]
    }
}

/// The name of a location's crate.
pub(crate) fn crate_name(location: &str) -> String {
    let reserved = RESERVED_CRATES.contains(&location);
    if reserved { format!("{location}_location") } else { location.to_string() }
}

/// Returns the name of a process's crate.
pub(crate) fn process_name(program: &Program, process: &Process) -> String {
    let name = process.locations.iter().map(|at| crate_name(&program.location(*at).name)).collect::<Vec<_>>().join("_");
    if RESERVED_EXECUTABLES.contains(&name.as_str()) { format!("{name}_location") } else { name }
}

/// Returns the identifier of a channel or log. The names of ports are reserved for ports.
pub(crate) fn channel_name(program: &Program, names: &Names, id: OperatorId) -> String {
    let port = |of: &Operator| if let Op::Output { port, .. } = &of.op { Some(identifier(port)) } else { None };
    let count = |among: &[Operator], name: &str| among.iter().filter_map(port).filter(|port| port == name).count();
    match port(program.operator(id)) {
        // Ports may differ only in characters that identifiers lack.
        Some(name) => match count(&program.operators[..id.index()], &name) {
            0 => name,
            same => format!("{name}_{}", same + 1),
        },
        None if program.operator(id).op.idiom() == Some(suki_ir::Idiom::LockChannel) => {
            format!("{}{}", names.get(id), suki_runtime_base::control::quarantine::LOCKS_SUFFIX)
        }
        None if count(&program.operators, names.get(id)) > 0 => names.part(id, program.operator(id).op.name()),
        None => names.get(id).to_string(),
    }
}

impl Names {
    /// The name of a buffer, a watermark or one of several closures of the operator.
    pub fn part(&self, id: OperatorId, part: &str) -> String {
        let name = format!("{}_{part}", self.get(id));
        if self.0.contains(&name) { format!("{name}_of_{}", id.0) } else { name }
    }
}
