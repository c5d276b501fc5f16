//! The `.ir` text: its syntax, and canonical printing.
//!
//! Reading goes in steps, each in its file: tokens (`lex`), limits on tokens (`bounds`), statements
//! (`split`), declarations (`declare`, `scopes`, `items`), chains as written (`chain`, `flow`) and last
//! operators with ids (`lower`). Printing is `print`, layout `format`; `GRAMMAR.md` has an example for each construct.

mod attributes;
mod binding;
mod bounds;
mod canonicalize;
mod chain;
pub mod connectors;
mod constants;
mod cursor;
mod declare;
mod flow;
mod format;
mod fragment;
mod groups;
mod includes;
mod item_text;
mod items;
mod lex;
mod literal;
mod lower;
mod metadata;
mod names;
mod narrow;
mod operators;
mod placed;
mod print;
mod punctuation;
mod reader;
mod scopes;
mod skeleton;
mod spacing;
mod split;
mod statement;
#[cfg(test)]
pub(crate) mod tests;
mod tokens;
mod trees;
mod workload;

use crate::positions::written_out;
use crate::reading::{Reading, read};
use crate::source::Sources;
use crate::{Diagnostic, Program};
pub use canonicalize::canonicalize;
pub use format::{format, wrap_long_lines};
pub(crate) use fragment::{Fragment, canonical_text};
pub use includes::Load;
pub(crate) use item_text::format as item_text;
pub use lex::{Delimiter, Lexeme, Lexical, lexemes};
pub(crate) use narrow::narrowed;
pub(crate) use operators::takes_arguments;
pub(crate) use print::{affinity_word, clause_text};
pub(crate) use reader::Read;
pub(crate) use scopes::declaration;
pub(crate) use statement::fact as fact_text;
use std::cell::Cell;
pub use tokens::tokens;

/// The names of all operators, as they are written.
pub fn operator_names() -> impl Iterator<Item = &'static str> {
    operators::all().map(|operator| operator.name)
}

/// Stack for reading a text; the limits on nesting keep what a text can use far below it.
const STACK_BYTES: usize = 16 << 20;

/// Reads a program. It is usable when no diagnostic is an error; otherwise it has its docs and Rust
/// items only.
///
/// All errors of the text are found in one run, in textual order. No text makes it panic. Other files that it uses are
/// not there; [`read`] finds them.
///
/// ```
/// let (program, diagnostics) = suki_ir::parse(
///     "process leader; external clients;
///      let requests = clients.input::<u64>(\"requests\").send(leader);
///      clients.output(\"replies\", requests.map(|(client, id)| (client, id + 1)));",
/// );
/// assert!(diagnostics.is_empty());
/// assert_eq!(program.operators.len(), 4);
/// ```
pub fn parse(text: &str) -> (Program, Vec<Diagnostic>) {
    let (mut sources, mut none) = (Sources::of("", text), |_: &str| Err("imports are not available here".to_string()));
    let Read { program, diagnostics, lacks_names, shards, notes } = parsed(&mut sources, &mut none);
    // Shards are expanded only in a program that has passed the checks.
    if !shards.is_empty() {
        let Reading { program, mut diagnostics, .. } = read("", text, &mut none);
        diagnostics.retain(|found| found.is_error() && !found.code.is_loss());
        return (usable(program, &diagnostics), diagnostics);
    }
    let program = usable(program, &diagnostics);
    (if lacks_names { canonicalize(program) } else { program }.with_record(notes), diagnostics)
}

/// Reads a text with the files that it uses, without asking what follows from it.
pub(crate) fn parsed(sources: &mut Sources, load: &mut Load) -> Read {
    on_a_stack(|| {
        let mut read = reader::Reader::default().read(sources, load);
        crate::shards::declare_group(&mut read.program);
        read
    })
}

/// The program in full, or what remains of it when there are errors: ids of what is missing would lead nowhere, so nothing
/// that refers to anything.
pub(crate) fn usable(program: Program, diagnostics: &[Diagnostic]) -> Program {
    if !diagnostics.iter().any(Diagnostic::is_error) {
        return written_out(program);
    }
    let Program { docs, items, .. } = program;
    Program { docs, items, ..Program::default() }
}

thread_local! {
    /// Whether this thread has the stack that a text needs.
    static HAS_STACK: Cell<bool> = const { Cell::new(false) };
}

/// Runs `read` where the stack has a known size. What syn remembers of texts for its places goes with the thread.
///
/// Reading a text does this by itself. Whoever reads thousands saves their threads by reading some hundreds within
/// one call.
///
/// ```
/// use suki_ir::{parse, text::on_a_stack};
/// let sound = on_a_stack(|| ["process p;", "process"].map(|text| parse(text).1.is_empty()));
/// assert_eq!(sound, [true, false]);
/// ```
pub fn on_a_stack<T: Send>(read: impl FnOnce() -> T + Send) -> T {
    if HAS_STACK.get() {
        return read();
    }
    std::thread::scope(|scope| {
        let worker = std::thread::Builder::new().name("text".into()).stack_size(STACK_BYTES);
        let read = || {
            HAS_STACK.set(true);
            read()
        };
        match worker.spawn_scoped(scope, read) {
            Ok(worker) => worker.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic)),
            Err(error) => panic!("cannot start the parser thread: {error}"),
        }
    })
}
