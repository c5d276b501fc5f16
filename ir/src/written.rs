//! The record of a program as its author has written it, from which each state gets its identity.
//!
//! Expansions and plans number the names of streams and items, so those names cannot identify a state across edits. A front end
//! therefore records the [`Statement`] of each operator before it expands shards. Plans carry the record of their source.

use crate::{OperatorId, Program};
use std::collections::BTreeMap;
use std::sync::Arc;
use suki_names::definitions::{Definition, WrittenNames};

/// The statement that an operator was written in.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Statement {
    /// The outermost `let` or the quoted name of an output, followed by the name and the inner `let` of each flow that is called.
    pub path: Vec<String>,
    /// A number that distinguishes the calls of flows, and statements that have the same path. It is no part of an identity.
    pub instance: usize,
    /// Whether it belongs to a flow of the library.
    pub is_library: bool,
    /// The key by which a protocol in Rust divides its state. The protocol's own closures do not show it.
    pub protocol_key: Option<WrittenClosure>,
}

/// A closure of a program in Rust. Its text in the program depends on the other closures, and lacks some of what it captures.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WrittenClosure {
    /// Its source text.
    pub text: String,
    /// The values and types that it captures, and the module in which it looks up each other name.
    pub captures: Vec<Definition>,
}

impl Statement {
    /// Returns the segment of a path that stands for the output `port`. No `let` can have this name.
    pub fn output(port: &str) -> String {
        format!("{port:?}")
    }
}

/// The facts that a front end knows about a program, and that its text does not show.
#[derive(Debug, Default)]
pub struct Notes {
    /// The statement of each operator, by [`Operator::written`](crate::Operator::written).
    pub statements: Vec<Arc<Statement>>,
    /// The written names of the items that a flow has brought under other names.
    pub item_names: WrittenNames,
    /// The functions and types that a program in Rust has outside its flows.
    pub definitions: Vec<Definition>,
    /// The closures of a program in Rust, by the start of their span.
    pub closures: BTreeMap<u32, WrittenClosure>,
}

/// A program before the expansion of its shards, with the notes of its front end.
#[derive(Debug)]
pub struct Record {
    /// The program. Its flows have been expanded.
    pub program: Program,
    /// The notes of the front end.
    pub notes: Notes,
    /// The expansion of its shards, if it has any.
    pub expansion: Option<Program>,
    /// The expansion that release 0.1.7 has made, if the program can have data of that release.
    pub released_expansion: Option<Program>,
}

/// The origin of a [`Program`]. Like a span, it is no part of the program's text, and does not affect equality.
#[derive(Clone, Default)]
pub enum Written {
    /// No front end has read the program.
    #[default]
    Unknown,
    /// It is a stored plan of an earlier release, which is built again to save its state.
    Rebuilt,
    /// The record of its source.
    Recorded(Arc<Record>),
}

impl Written {
    /// Returns the record, if there is one.
    pub fn record(&self) -> Option<&Record> {
        if let Self::Recorded(record) = self { Some(record) } else { None }
    }
}

impl Program {
    /// Returns the program with a record of itself, which has the `notes` of its front end.
    pub fn with_record(self, notes: Notes) -> Self {
        let record = Record { program: self.clone(), notes, expansion: None, released_expansion: None };
        Self { written: Written::Recorded(Arc::new(record)), ..self }
    }

    /// Returns this expansion of the shards of `program` with a record of both.
    pub(crate) fn with_record_of(self, program: Program, notes: Notes, released_expansion: Option<Program>) -> Self {
        let record = Record { program, notes, expansion: Some(self.clone()), released_expansion };
        Self { written: Written::Recorded(Arc::new(record)), ..self }
    }
}

impl Program {
    /// Returns the operator that the author has written, if `id` is a part of its expansion for shards.
    pub fn authored(&self, id: OperatorId) -> Option<Authored<'_>> {
        let record = self.written.record().filter(|record| record.expansion.is_some())?;
        let number = self.operator(id).written?;
        let id = record.program.operator_ids().find(|id| record.program.operator(*id).written == Some(number))?;
        Some(Authored { record, id })
    }
}

/// An operator of a program before the expansion of its shards.
#[derive(Clone, Copy, Debug)]
pub struct Authored<'a> {
    /// The record of that program.
    pub record: &'a Record,
    /// Its number in [`Record::program`].
    pub id: OperatorId,
}

impl Authored<'_> {
    /// Returns the name of the operator.
    pub fn name(&self) -> &'static str {
        crate::connectors::written_name(&self.record.program.operator(self.id).op)
    }

    /// Returns the name of its `let`, or its output.
    pub fn statement(&self) -> String {
        let name = self.record.statement(self.id).path.first().cloned().unwrap_or_default();
        if name.starts_with('"') { format!("output {name}") } else { name }
    }
}

impl Record {
    /// Returns the statement of an operator of [`Record::program`].
    pub fn statement(&self, id: OperatorId) -> &Statement {
        let number = self.program.operator(id).written.expect("a front end numbers all of its operators");
        &self.notes.statements[number]
    }
}

impl PartialEq for Written {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl std::fmt::Debug for Written {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Written")
    }
}
