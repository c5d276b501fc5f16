//! The closures and the processes of a program, compiled, in a process of their own that answers requests.

use crate::build::cargo::Profile;
use crate::build::compile::{Building, Place};
use crate::build::{cache, generate, panic_place};
use crate::problem::Problem;
use crate::text::Text;
use crate::ui::Ui;
use std::cell::RefCell;
use std::collections::HashMap;
use std::io::{BufReader, Read, Write};
use std::path::{Path, PathBuf};
use std::process::{ChildStdin, ChildStdout, Command, Stdio};
use suki_codegen::CLOSURE_SERVER;
use suki_ir::{Op, OperatorId, Program};
use suki_meaning::{InterpretError, Value, bytes};
use suki_supervisor::reason;
use suki_supervisor::{ChildProcess, RunDirectory, StopSignal};

/// The request for the names of all functions.
const NAMES: u32 = u32::MAX;
/// The request for an element of the workload.
const ELEMENT: u32 = u32::MAX - 1;
/// The request for a step that may issue IDs.
const STEP_WITH_IDS: u32 = u32::MAX - 4;
/// The status of an answer that describes a panic.
const PANICKED: u8 = 2;

/// A program with the process that runs its code.
pub struct Server {
    /// The program.
    pub program: Program,
    /// The operator of each channel of the generated code, followed by those of the logs.
    pub channels: Vec<OperatorId>,
    /// The operator of each timer of the generated code.
    pub timers: Vec<OperatorId>,
    /// Whether steps may depend on their partition, as those with `UniqueIds` or locks do.
    pub has_ids: bool,
    role: &'static str,
    text: Text,
    workspace: PathBuf,
    /// The number of each function, by its name.
    functions: HashMap<Value, u32>,
    /// The names of each operator's closures.
    closures: HashMap<OperatorId, Vec<String>>,
    /// The errors of earlier panics, by their descriptions. Shrinking repeats a panic many times.
    panics: RefCell<HashMap<String, InterpretError>>,
    pipes: RefCell<(ChildStdin, BufReader<ChildStdout>)>,
    _process: ChildProcess,
    _folder: RunDirectory,
}

impl Server {
    /// Compiles and starts the server of `program`, which was parsed from `source`. Its `role` for `file` is `source` or `plan`.
    pub fn start(
        file: &Path,
        role: &'static str,
        program: Program,
        source: &Text,
        profile: Profile,
        ui: &Ui,
    ) -> Result<Self, Problem> {
        let failed = |what: String| Problem::could_not_run(format!("closures: {what}"));
        let asked = StopSignal::listen()?;
        let folder = RunDirectory::new()?;
        let workspace = cache::folder(file, &format!("{role}-closures"), None);
        let building = Building::start(workspace.clone(), Place::Cache, &asked, ui, |cache| {
            let emit: generate::Emit = |program, types, options| suki_codegen::closures(program, types, options.source);
            generate::with(&program, source, cache, ui, emit)
        })?;
        folder.install(
            &building.build(&[source], profile, "the closure server: ", &asked, ui)?,
            &[CLOSURE_SERVER.to_string()],
        )?;
        drop(building);
        // Nothing polls for signals while states are explored, so the listener ends here.
        asked.check()?;
        drop(asked);
        let mut command = Command::new(folder.executable(CLOSURE_SERVER));
        command.stdout(Stdio::piped());
        let started = ChildProcess::spawn(CLOSURE_SERVER.into(), command, folder.log(CLOSURE_SERVER));
        let mut process = started.map_err(|error| failed(reason(&error)))?;
        let (Some(requests), Some(answers)) = (process.child.stdin.take(), process.child.stdout.take()) else {
            return Err(failed("cannot open pipes to the process".into()));
        };
        let (types, named) = (generate::types(&program, source, &cache::root(), ui)?, generate::named(source));
        let (channels, timers) = suki_codegen::numbers(&program, &types, named);
        let server = Server {
            channels,
            timers,
            has_ids: suki_ir::unique_ids::is_mentioned(&program) || suki_ir::locks::are_used(&program),
            role,
            text: source.clone(),
            workspace,
            functions: HashMap::new(),
            closures: suki_codegen::closure_names(&program, &types, named).into_iter().collect(),
            panics: RefCell::default(),
            pipes: RefCell::new((requests, BufReader::new(answers))),
            program,
            _process: process,
            _folder: folder,
        };
        let names = server.ask(NAMES, &[]).map_err(|error| failed(error.to_string()))?;
        Ok(Server { functions: names.items().iter().cloned().zip(0..).collect(), ..server })
    }

    /// Returns the number of a closure of an operator.
    pub fn closure(&self, id: OperatorId, position: usize) -> Option<u32> {
        self.function(self.closures.get(&id)?.get(position)?)
    }

    fn function(&self, name: &str) -> Option<u32> {
        self.functions.get(&Value::Text(name.into())).copied()
    }

    /// Returns the channel of an output.
    pub fn output(&self, name: &str) -> Option<u64> {
        let is_port =
            |id: &OperatorId| matches!(&self.program.operator(*id).op, Op::Output { port, .. } if port == name);
        self.channels.iter().position(is_port).map(|channel| channel as u64)
    }

    /// Calls a function that the server offers beside the closures.
    pub fn call(&self, name: &str, arguments: &[Value]) -> Result<Value, InterpretError> {
        let number =
            self.function(name).ok_or_else(|| InterpretError::new(format!("closures: `{name}` is missing")))?;
        self.ask(number, arguments)?.items().first().cloned().ok_or_else(|| InterpretError::new("closures: no result"))
    }

    /// Draws request `i` of the workload from `seed`, and returns it after the input that it goes to.
    pub fn request(&self, i: u64, seed: u64) -> Result<(String, Value), InterpretError> {
        match self.ask(ELEMENT, &[Value::number(i), Value::number(seed)])?.items() {
            [Value::Text(port), element] => Ok((port.clone(), element.clone())),
            _ => Err(InterpretError::new("expected a port and a value")),
        }
    }

    /// Calls the step of a `scan` with the arguments of [`suki_meaning::Closures::with_ids`].
    pub fn step_with_ids(&self, step: u32, arguments: &[Value]) -> Result<Value, InterpretError> {
        self.ask(STEP_WITH_IDS, &[arguments, &[Value::number(step.into())]].concat())
    }

    /// Asks for what has this number, and waits for the answer.
    pub fn ask(&self, number: u32, arguments: &[Value]) -> Result<Value, InterpretError> {
        let mut request = number.to_le_bytes().to_vec();
        bytes::put(&Value::Sequence(arguments.to_vec()), &mut request);
        let mut frame = Vec::new();
        bytes::put_u32(request.len(), &mut frame);
        frame.extend(request);
        let ended = |error: std::io::Error| InterpretError::new(format!("closures: {}", reason(&error)));
        let (requests, answers) = &mut *self.pipes.borrow_mut();
        requests.write_all(&frame).map_err(ended)?;
        let mut length = [0; 4];
        answers.read_exact(&mut length).map_err(ended)?;
        let mut answer = vec![0; u32::from_le_bytes(length) as usize];
        answers.read_exact(&mut answer).map_err(ended)?;
        let Some((status, mut rest)) = answer.split_first() else {
            return Err(InterpretError::new("closures: empty response"));
        };
        let located = |panic: &String| {
            InterpretError::panic(format!(
                "the {} {}",
                self.role,
                panic_place::relocate(panic, &self.workspace, &self.text)
            ))
        };
        match *status {
            0 => bytes::get(&mut rest),
            PANICKED => {
                Err(self.panics.borrow_mut().entry(bytes::get_text(&mut rest)?).or_insert_with_key(located).clone())
            }
            _ => Err(InterpretError::new(bytes::get_text(&mut rest)?)),
        }
    }
}

/// Returns whether a server did not compile only because types lack the traits of serde, which it needs for every closure.
pub fn lacks_serde(problem: &Problem) -> bool {
    let mut errors = problem.notes.iter().filter(|line| line.starts_with("error")).peekable();
    let is_of_serde = |line: &String| line.starts_with("error[E0277]") && line.to_lowercase().contains("serialize");
    errors.peek().is_some() && errors.all(is_of_serde)
}

/// Explains a problem that [`lacks_serde`], with the first stream of `program` that has such a type.
pub fn why_lacks_serde(problem: &Problem, program: &Program, source: &Text, ui: &Ui) -> String {
    let culprit = || {
        let ty = problem.notes.iter().find_map(|line| line.split_once("the trait bound `")?.1.split_once(": "))?.0;
        let name = ty.split('<').next()?.rsplit("::").next()?;
        let types = generate::types(program, source, &cache::root(), ui).ok()?;
        let operators = program.operator_ids().filter(|id| types.mentions(*id, name)).map(|id| program.operator(id));
        let operator = operators.min_by_key(|operator| operator.name.is_none())?;
        Some(format!("the type `{ty}` in `{}`", operator.name.as_deref().unwrap_or(operator.op.name())))
    };
    let culprit = culprit().unwrap_or_else(|| "the type of a stream or a state".into());
    format!("{culprit} lacks serde, which only the interpreter needs")
}
