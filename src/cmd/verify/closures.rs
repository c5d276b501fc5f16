//! The closures of a source and of its plan, each from the server that was compiled from its own text.

use super::server::Server;
use suki_ir::{Closure, OperatorId, Program};
use suki_meaning::{Closures, FunctionId, InterpretError, Value};
use suki_runtime_base::route::{part_of_encoded, striped_part_of_encoded};

/// The bit of a function's number that selects the plan's server.
const OF_PLAN: u32 = 1 << 30;
/// The bit of a function's number that selects the variant of [`Closures::with_ids`].
const WITH_IDS: u32 = 1 << 29;
/// The function of [`Closures::router`].
const ROUTER: FunctionId = FunctionId(u32::MAX);

/// The servers of both programs. They are the same if the plan is the source.
#[derive(Clone, Copy)]
pub struct Compiled<'a> {
    /// The server of the source.
    pub source: &'a Server,
    /// The server of the plan.
    pub plan: &'a Server,
}

impl<'a> Compiled<'a> {
    /// Returns the closures of one program.
    pub fn of(server: &'a Server) -> Self {
        Compiled { source: server, plan: server }
    }

    fn server(&self, function: FunctionId) -> &'a Server {
        if function.0 & OF_PLAN == 0 { self.source } else { self.plan }
    }
}

impl Closures for Compiled<'_> {
    fn function(
        &mut self,
        program: &Program,
        id: OperatorId,
        position: usize,
        closure: &Closure,
    ) -> Result<FunctionId, InterpretError> {
        let side = if std::ptr::eq(program, &self.source.program) { 0 } else { OF_PLAN };
        let number = self.server(FunctionId(side)).closure(id, position);
        number
            .map(|number| FunctionId(side | number))
            .ok_or_else(|| InterpretError::new(format!("unknown closure `{}`", closure.text())))
    }

    fn call(&mut self, function: FunctionId, arguments: &mut [Value]) -> Result<Value, InterpretError> {
        if let (ROUTER, [key, parts, is_striped]) = (function, &*arguments) {
            let encoding: Vec<u8> = key.items().iter().filter_map(Value::as_number).map(|byte| byte as u8).collect();
            let route = if is_striped.as_number() == Some(1) { striped_part_of_encoded } else { part_of_encoded };
            return Ok(Value::number(route(&encoding, parts.as_number().unwrap_or(1) as u32).into()));
        }
        let (server, number) = (self.server(function), function.0 & !(OF_PLAN | WITH_IDS));
        let answer = if function.0 & WITH_IDS == 0 {
            server.ask(number, arguments)
        } else {
            server.step_with_ids(number, arguments)
        };
        if let Value::Sequence(mut answer) = answer?
            && let (Some(Value::Sequence(after)), Some(result)) = (answer.pop(), answer.pop())
        {
            arguments.iter_mut().zip(after).for_each(|(argument, after)| *argument = after);
            return Ok(result);
        }
        Err(InterpretError::new("closures: no result"))
    }

    fn router(&self) -> Option<FunctionId> {
        Some(ROUTER)
    }

    fn with_ids(&self, step: FunctionId) -> Option<FunctionId> {
        self.server(step).has_ids.then_some(FunctionId(step.0 | WITH_IDS))
    }
}
