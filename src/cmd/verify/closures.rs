//! The closures of a program, which a process of their own calls on request.

use super::server::Shared;
use crate::cmd::read::Text;
use crate::cmd::{cache, generate};
use crate::problem::Problem;
use crate::ui::Ui;
use std::collections::HashMap;
use suki_ir::{Closure, OperatorId, Program};
use suki_meaning::{Closures, FunctionId, InterpretError, NativeClosures, Value};

/// Asks for the names of all closures.
const NAMES: u32 = u32::MAX;
/// Asks for an element of the workload.
const ELEMENT: u32 = u32::MAX - 1;
/// Of which seed elements are.
const SEED: u64 = 1;
/// Functions of the plan's own closures have numbers from here on.
const OF_PLAN: u32 = 1 << 30;
/// Functions that need no compiled code have numbers from here on.
const PLAIN: u32 = 1 << 31;

/// Keys by operator and position of the closure.
type Keys = HashMap<(OperatorId, usize), Key>;

/// Closures on request.
pub struct OnRequest {
    server: Shared,
    /// That of closures which planning has rewritten, if there are any.
    of_plan: Option<Shared>,
    /// By text, place and types: the function of the source's closure.
    known: HashMap<String, FunctionId>,
    /// By text alone, for plans in which less is known of a type, or which send by a key; none where several are alike.
    alike: HashMap<String, Option<FunctionId>>,
    /// Keys of plans, which only take elements apart.
    plain: NativeClosures,
    /// What is known of the program that is asked about: which one, and what its closures are called here.
    asked: Option<(*const Program, Keys)>,
}

impl OnRequest {
    /// Those of `program`, which was parsed from `source` and which `server` serves.
    pub fn of(server: Shared, program: &Program, source: &Text, ui: &Ui) -> Result<Self, Problem> {
        let (known, alike, plain) = (HashMap::new(), HashMap::new(), NativeClosures::default());
        let mut closures = OnRequest { server: server.clone(), of_plan: None, known, alike, plain, asked: None };
        closures.add(&server, 0, program, source, ui)?;
        Ok(closures)
    }

    /// Whether `plan` has closures that the source has not, and that do more than take elements apart.
    pub fn lacks_any(&mut self, plan: &Program) -> bool {
        let mut closures = plan.operator_ids().flat_map(|id| {
            let of = plan.operator(id).op.closures();
            of.into_iter().enumerate().map(move |(position, closure)| (id, position, closure))
        });
        closures.any(|(id, position, closure)| self.function(plan, id, position, closure).is_err())
    }

    /// Adds the closures of `plan`, which was parsed from `text` and which `server` serves.
    pub fn add_plan(&mut self, server: Shared, plan: &Program, text: &Text, ui: &Ui) -> Result<(), Problem> {
        self.add(&server, OF_PLAN, plan, text, ui)?;
        self.of_plan = Some(server);
        Ok(())
    }

    /// Adds those closures of `program` that are not known yet, with numbers from `first` on.
    fn add(&mut self, server: &Shared, first: u32, program: &Program, source: &Text, ui: &Ui) -> Result<(), Problem> {
        let failed = |trouble: InterpretError| Problem::could_not_run(format!("closures: {trouble}"));
        let names = server.ask(NAMES, &[]).map_err(failed)?;
        let before = self.alike.clone();
        let positions: HashMap<String, u32> = (0u32..)
            .zip(names.items())
            .filter_map(|(number, name)| match name {
                Value::Text(name) => Some((name.clone(), number)),
                _ => None,
            })
            .collect();
        let called = generate::closure_names(program, source, &cache::root(), ui)?;
        let keys = keys(program);
        for (id, names) in called {
            for (position, name) in names.iter().enumerate() {
                if let (Some(key), Some(number)) = (keys.get(&(id, position)), positions.get(name)) {
                    let function = FunctionId(first + *number);
                    self.known.entry(key.full()).or_insert(function);
                    if !before.contains_key(&key.written) {
                        let alike = self.alike.entry(key.written.clone());
                        alike.and_modify(|other| *other = None).or_insert(Some(function));
                    }
                }
            }
        }
        Ok(())
    }

    /// Returns a function that the source's server offers beside the closures.
    pub fn server_function(
        &self,
        name: &str,
    ) -> Result<impl Fn(&[Value]) -> Result<Value, InterpretError> + use<>, InterpretError> {
        let (server, wanted) = (self.server.clone(), Value::Text(name.into()));
        let number = server.ask(NAMES, &[])?.items().iter().position(|it| *it == wanted);
        let number = number.ok_or_else(|| InterpretError::new(format!("closures: `{name}` is missing")))?;
        Ok(move |arguments: &[Value]| {
            let result = server.ask(number as u32, arguments)?.items().first().cloned();
            result.ok_or_else(|| InterpretError::new("closures: no result"))
        })
    }

    /// Draws element `i` of the workload, and returns it with the input that it goes to.
    pub fn element(&self, i: u64) -> Result<(String, Value), InterpretError> {
        self.drawn(i, SEED)
    }

    /// Draws element `i` of the workload from `seed`.
    pub fn drawn(&self, i: u64, seed: u64) -> Result<(String, Value), InterpretError> {
        match self.server.ask(ELEMENT, &[Value::number(i), Value::number(seed)])?.items() {
            [Value::Text(port), element] => Ok((port.clone(), element.clone())),
            _ => Err(InterpretError::new("expected a port and a value")),
        }
    }
}

impl Closures for OnRequest {
    fn function(
        &mut self,
        program: &Program,
        id: OperatorId,
        position: usize,
        closure: &Closure,
    ) -> Result<FunctionId, InterpretError> {
        if self.asked.as_ref().is_none_or(|(of, _)| *of != std::ptr::from_ref(program)) {
            self.asked = Some((program, keys(program)));
        }
        let key = self.asked.as_ref().and_then(|(_, keys)| keys.get(&(id, position)));
        let known = key.and_then(|key| {
            let alike = || self.alike.get(&key.written).copied().flatten();
            self.known.get(&key.full()).copied().or_else(alike)
        });
        if let Some(known) = known {
            return Ok(known);
        }
        let FunctionId(number) = self.plain.function(program, id, position, closure)?;
        Ok(FunctionId(PLAIN + number))
    }

    fn call(&mut self, function: FunctionId, arguments: &mut [Value]) -> Result<Value, InterpretError> {
        if function.0 >= PLAIN {
            return self.plain.call(FunctionId(function.0 - PLAIN), arguments);
        }
        let answer = match (&self.of_plan, function.0.checked_sub(OF_PLAN)) {
            (Some(server), Some(number)) => server.ask(number, arguments)?,
            _ => self.server.ask(function.0, arguments)?,
        };
        let [result, after] = answer.items() else { return Err(InterpretError::new("closures: no result")) };
        arguments.clone_from_slice(after.items());
        Ok(result.clone())
    }
}

/// What tells the closures of a program apart, in source and plan alike.
struct Key {
    /// Its text, and whose member it may ask for.
    written: String,
    /// What it is for, and the types that it is given.
    place: String,
}

impl Key {
    fn full(&self) -> String {
        format!("{} {}", self.place, self.written)
    }
}

fn keys(program: &Program) -> HashMap<(OperatorId, usize), Key> {
    let (streams, _) = suki_ir::infer(program);
    let mut keys = HashMap::new();
    for id in program.operator_ids() {
        let operator = program.operator(id);
        let given: Vec<String> =
            operator.inputs.iter().map(|input| streams[input.index()].element.to_string()).collect();
        let at = program.family(streams[id.index()].at);
        for (position, closure) in operator.op.closures().into_iter().enumerate() {
            let mut written = closure.text().to_string();
            // A plan with locks has its own routing keys, which return encodings.
            if operator.op.target().is_some() && suki_ir::locks::are_used(program) {
                written.push_str(" encoded");
            }
            if closure.text().contains("self_id") {
                written.push_str(&program.location(at).name);
            }
            let place = format!("{} {position} [{}]", operator.op.name(), given.join(", "));
            keys.insert((id, position), Key { written, place });
        }
    }
    keys
}
