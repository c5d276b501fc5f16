//! Finds the statement that each operator of a program in Rust was written in.
//!
//! A `let` reports its name only after its operators have been created. It then claims each operator and each call of a flow that
//! leads to its stream, unless an earlier statement of the same function has done so. An output claims them likewise.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use suki_ir::written::{Statement, WrittenClosure};
use suki_ir::{Code, Op, OperatorId, Program};

/// One call of a flow function.
struct Call {
    function: &'static str,
    caller: Option<usize>,
    is_library: bool,
    /// See [`Statement::protocol_key`].
    key: Option<WrittenClosure>,
}

/// Something that a statement can claim.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Part {
    Operator(OperatorId),
    Call(usize),
}

/// The calls and statements of a program under construction. A call is identified by its position.
#[derive(Default)]
pub(super) struct Statements {
    calls: Vec<Call>,
    /// The call in which each operator was created.
    creators: Vec<Option<usize>>,
    /// The name of the statement that has claimed a part, and the number of that statement.
    claims: BTreeMap<Part, (String, usize)>,
    /// The `let`s of streams that are defined later.
    promised: Vec<Binding>,
    /// The parts whose statement accepts a loss.
    accepted: BTreeSet<(Part, Code)>,
}

/// A `let` of a stream.
pub(super) struct Binding {
    pub stream: OperatorId,
    pub name: &'static str,
    /// The call that it belongs to.
    pub call: Option<usize>,
    /// The losses that it accepts.
    pub losses: Vec<Code>,
}

/// Divides the attributes of a statement into the losses that it accepts, and its other facts.
///
/// A malformed `#[accept]` stays among the facts, whose parser reports it.
pub(super) fn split_acceptances(attributes: &[&'static str]) -> (Vec<Code>, Vec<&'static str>) {
    let loss = |attribute: &str| {
        let text: String = attribute.split_whitespace().collect();
        Code::find(text.strip_prefix("#[accept(")?.strip_suffix(")]")?).filter(|code| code.is_loss())
    };
    let losses = attributes.iter().filter_map(|attribute| loss(attribute)).collect();
    let facts = attributes.iter().copied().filter(|attribute| loss(attribute).is_none()).collect();
    (losses, facts)
}

impl Statements {
    /// Records that a flow function begins.
    pub fn entered(&mut self, function: &'static str, caller: Option<usize>, is_library: bool) {
        self.calls.push(Call { function, caller, is_library, key: None });
    }

    /// Records the key of the protocol that the running `call` builds.
    pub fn keyed_by(&mut self, key: WrittenClosure, call: Option<usize>) {
        if let Some(call) = call {
            self.calls[call].key = Some(key);
        }
    }

    /// Records that the running `call` has created the last operator of `program`, in a statement that accepts `losses`.
    pub fn created(&mut self, program: &Program, call: Option<usize>, losses: &[Code]) {
        let id = OperatorId::new(self.creators.len());
        self.creators.push(call);
        self.accept(program, id, call, losses);
        if let Op::Output { port, .. } = &program.operator(id).op {
            self.claim(program, id, Statement::output(port), call);
        }
    }

    /// Records a `let`.
    pub fn bound(&mut self, program: &Program, binding: Binding) {
        let Binding { stream, name, call, .. } = binding;
        if stream.index() < self.creators.len() {
            self.accept(program, stream, call, &binding.losses);
            self.claim(program, stream, name.into(), call);
        } else {
            self.promised.push(binding);
        }
    }

    /// Returns the statement of each operator. `later` has the definition of each stream that was promised.
    pub fn finish(&mut self, program: &Program, later: &BTreeMap<OperatorId, OperatorId>) -> Vec<Arc<Statement>> {
        for binding in std::mem::take(&mut self.promised) {
            if let Some(stream) = later.get(&binding.stream) {
                self.bound(program, Binding { stream: *stream, ..binding });
            }
        }
        program.operator_ids().map(|id| Arc::new(self.statement(id))).collect()
    }

    /// Returns whether the statement of an operator accepts `loss`, or a statement that calls its flow does.
    pub fn accepts(&self, id: OperatorId, loss: Code) -> bool {
        let creator = self.creators.get(id.index()).copied().flatten();
        let mut parts = self.callers(creator).map(Part::Call).chain([Part::Operator(id)]);
        parts.any(|part| self.accepted.contains(&(part, loss)))
    }

    /// Records `losses` for the parts that lead to `stream`, and that no earlier statement has claimed.
    fn accept(&mut self, program: &Program, stream: OperatorId, call: Option<usize>, losses: &[Code]) {
        let mut open = Vec::from_iter((!losses.is_empty()).then_some(stream));
        let mut seen = BTreeSet::new();
        while let Some(id) = open.pop() {
            let part = self.part(id, call).filter(|part| !self.claims.contains_key(part) && seen.insert(id));
            let Some(part) = part else { continue };
            self.accepted.extend(losses.iter().map(|loss| (part, *loss)));
            open.extend(&program.operator(id).inputs);
        }
    }

    fn claim(&mut self, program: &Program, stream: OperatorId, name: String, call: Option<usize>) {
        let number = self.claims.len();
        let mut open = vec![stream];
        let mut seen = BTreeSet::new();
        while let Some(id) = open.pop() {
            let Some(part) = self.part(id, call).filter(|_| seen.insert(id)) else { continue };
            if self.claims.entry(part).or_insert_with(|| (name.clone(), number)).1 == number {
                open.extend(&program.operator(id).inputs);
            }
        }
    }

    /// Returns the part of `call` that contains an operator, if it does.
    fn part(&self, id: OperatorId, call: Option<usize>) -> Option<Part> {
        let creator = *self.creators.get(id.index())?;
        if creator == call {
            return Some(Part::Operator(id));
        }
        self.callers(creator).find(|inner| self.calls[*inner].caller == call).map(Part::Call)
    }

    /// Lists `call` and the calls around it, from the inside.
    fn callers(&self, call: Option<usize>) -> impl Iterator<Item = usize> {
        std::iter::successors(call, |it| self.calls[*it].caller)
    }

    fn statement(&self, id: OperatorId) -> Statement {
        let creator = self.creators[id.index()];
        let own = self.claims.get(&Part::Operator(id));
        let mut path = Vec::from_iter(own.map(|(name, _)| name.clone()));
        for call in self.callers(creator).filter(|it| self.calls[*it].caller.is_some()) {
            path.push(self.calls[call].function.into());
            path.extend(self.claims.get(&Part::Call(call)).map(|(name, _)| name.clone()));
        }
        // The outermost function names whatever no statement has claimed.
        if path.is_empty() {
            path.extend(creator.map(|call| self.calls[call].function.into()));
        }
        path.reverse();
        // The operators of a call's result have no statement of their own.
        let instance = own.map_or_else(|| self.claims.len() + creator.unwrap_or(0), |(_, number)| *number);
        let is_library = creator.is_some_and(|it| self.calls[it].is_library);
        let protocol_key = self.callers(creator).find_map(|it| self.calls[it].key.clone());
        Statement { path, instance, is_library, protocol_key }
    }
}
