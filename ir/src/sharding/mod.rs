//! The expansion of `#[shards(count, |request| key)]`: the program runs once for each shard of the key.
//!
//! Every element gets its shard as a tag, and every `scan` gets a table with a state for each shard. No closure is analyzed. The steps
//! of one shard are then a run of the source that gets only the requests of that shard. That is no refinement of the source, so the
//! expansion is trusted, and certificates start from its result.
//!
//! `keys` checks the declarations and writes the function that computes a shard. `until` replaces operators with a watermark by scans,
//! because each shard has its own watermark. `tagging` then translates each operator.

mod code;
mod groups;
mod keys;
mod old_data;
mod tagging;
#[cfg(test)]
mod tests;
mod until;

use crate::shards::{ATTRIBUTE, Declaration, PREFIX};
use crate::text::{Fragment, canonicalize, on_a_stack};
use crate::{Clause, Closure, Code, Diagnostic, LocationKind, Op, Operator, OperatorId, Program, Span, View};

/// The release whose code an expansion has.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Edition {
    Current,
    /// Release 0.1.7. Such an expansion only provides the hashes by which the data of that release identifies its states.
    Released,
}

/// Expands a `source` without errors. The result has not been checked.
///
/// # Errors
/// Fails if a declaration is wrong, or if the program uses something that cannot be sharded.
pub(crate) fn expand(source: Program, declarations: &[Declaration], edition: Edition) -> Result<Program, Diagnostic> {
    on_a_stack(|| {
        check_declarations(&source, declarations[0].span)?;
        let mut program = source.with_facts_at_hops();
        let count = keys::add_functions(&mut program, declarations, edition)?;
        let distinct = until::replace(&mut program, edition)?;
        let mut expansion = tagging::tagged(program, count, &distinct, edition)?;
        groups::remove(&mut expansion)?;
        Ok(canonicalize(expansion))
    })
}

/// Returns the errors among the diagnostics that were `found` in an expansion. State that only the source frees is an error too.
pub(crate) fn errors(source: &Program, of_source: &[Diagnostic], found: Vec<Diagnostic>) -> Vec<Diagnostic> {
    let is_keyed = |span| {
        source.operators.iter().any(|it| matches!(it.op, Op::Join { .. } | Op::Quorum { .. }) && it.span == span)
    };
    let grows = |it: &Diagnostic, span| it.code == Code::Unbounded && it.span == span;
    let error =
        |it: Diagnostic| match it.span {
            span if grows(&it, span) && is_keyed(span) && !of_source.iter().any(|old| grows(old, span)) => {
                let error = wrong(span, "with shards, this operator is not known to free its state");
                Some(error.help(
                    "declare `#[unique(..)]` on the `let` of each input, because a closure before it hides the key",
                ))
            }
            _ => it.is_error().then_some(it),
        };
    found.into_iter().filter_map(error).collect()
}

/// Refuses the locations, views, types and names that the expansion does not support.
fn check_declarations(source: &Program, attribute: Span) -> Result<(), Diagnostic> {
    for location in &source.locations {
        match location.kind {
            LocationKind::Helper { .. } => return Err(unsupported("a `helper`", location.span)),
            _ if location.wishes.rejoin => return Err(unsupported("`#[rejoin]`", location.span)),
            _ if location.wishes.lazy => return Err(unsupported("`#[durable(lazy)]`", location.span)),
            _ => {}
        }
    }
    for (at, clause) in source.workload.iter().flat_map(|workload| workload.clauses.iter().enumerate()) {
        if let Clause::Observe { view: view @ (View::Sequence | View::PerKey), .. } = clause {
            let span = source.workload.as_ref().map_or(attribute, |workload| workload.span(at));
            return Err(unsupported(&format!("the view `{}`", view.name()), span).help("observe a `bag` or a `set`"));
        }
    }
    if crate::unique_ids::is_mentioned(source) {
        return Err(unsupported("`UniqueIds`", attribute));
    }
    let closures = source.operators.iter().flat_map(|it| it.op.closures()).map(|it| (it.text(), it.span()));
    let mut texts = source.items.iter().map(|it| (it.text.as_str(), it.span)).chain(closures);
    let is_reserved = |word: &str| word.to_lowercase().starts_with(PREFIX) && word != "suki_runtime";
    match texts.find_map(|(text, span)| Some((code::words(text).find(|word| is_reserved(word))?, span))) {
        Some((word, span)) => Err(wrong(span, format!("the name `{word}` is reserved in a program with shards"))
            .help(format!("choose a name that does not begin with `{PREFIX}`"))),
        None => Ok(()),
    }
}

fn wrong(span: Span, message: impl Into<String>) -> Diagnostic {
    Diagnostic::new(Code::WrongAttribute, span, message)
}

fn unsupported(what: &str, span: Span) -> Diagnostic {
    wrong(span, format!("a program with `#[{ATTRIBUTE}]` cannot use {what}"))
        .help("keep this state in a `scan`, or remove the attribute")
}

/// Replaces operators by chains of new ones. The last operator of a chain takes the place of the old one, so its readers need no change.
struct Editor {
    program: Program,
    /// The place of the operator that is being replaced.
    span: Span,
    /// Its [number](Operator::written).
    written: Option<usize>,
}

impl Editor {
    fn new(program: Program) -> Self {
        Self { program, span: Span::NONE, written: None }
    }

    /// Makes the following operators stand for `operator`.
    fn begin(&mut self, operator: &Operator) {
        self.span = operator.span;
        self.written = operator.written;
    }

    fn push(&mut self, op: Op, inputs: Vec<OperatorId>) -> OperatorId {
        self.program.operators.push(Operator { span: self.span, written: self.written, ..Operator::new(op, inputs) });
        OperatorId::new(self.program.operators.len() - 1)
    }

    /// Appends operators that each read the one before, and returns the last.
    fn chain(&mut self, input: OperatorId, ops: impl IntoIterator<Item = Op>) -> OperatorId {
        ops.into_iter().fold(input, |input, op| self.push(op, vec![input]))
    }

    /// Gives `id` the operation and the inputs of the newest operator, and removes that one.
    fn finish(&mut self, id: OperatorId) {
        let Operator { op, inputs, .. } = self.program.operators.pop().expect("a chain has been added");
        let operator = &mut self.program.operators[id.index()];
        (operator.op, operator.inputs) = (op, inputs);
    }

    fn closure(&self, text: &str) -> Result<Closure, Diagnostic> {
        code::quoted(text, Fragment::Closure, self.span)
    }

    fn map(&self, text: &str) -> Result<Op, Diagnostic> {
        self.closure(text).map(Op::Map)
    }
}
