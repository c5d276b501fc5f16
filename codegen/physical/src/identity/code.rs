//! The Rust code of a written program: the hashes of its operators, and the definitions that they reach.

use quote::{ToTokens, quote};
use std::collections::BTreeSet;
use suki_ir::state::items;
use suki_ir::written::Record;
use suki_ir::{HASH_START, Op, OperatorId, Program, hash_text};
use suki_names::definitions::{
    Definition, DefinitionKind, WrittenNames, definitions, hash_code, mentions, reached_definitions,
};

/// The code of a program.
pub(super) struct Code<'a> {
    record: &'a Record,
    /// The definitions in the program's own items.
    own: Vec<Definition>,
    /// By operator: the hash of its name, its parameters and its closures, and the names that those closures mention.
    operators: Vec<(u64, Vec<String>)>,
    /// The hash of all types, and of the code that compares their values.
    pub types: u64,
}

impl<'a> Code<'a> {
    pub fn of(record: &'a Record) -> Self {
        let (program, written) = (&record.program, &record.notes.item_names);
        let own = definitions(&items(program), written);
        let is_of_type = |it: &&Definition| matches!(it.kind, DefinitionKind::Type | DefinitionKind::Comparison);
        let types = combined(HASH_START, own.iter().chain(&record.notes.definitions).filter(is_of_type));
        let operators = program.operators.iter().map(|it| describe(program, &it.op, written)).collect();
        Self { record, own, operators, types }
    }

    /// Returns the hash of an operator with its closures.
    pub fn hash(&self, id: OperatorId) -> u64 {
        self.operators[id.index()].0
    }

    /// Returns the names that the closures of an operator mention.
    pub fn mentions(&self, id: OperatorId) -> &[String] {
        &self.operators[id.index()].1
    }

    /// Returns the hash of an operator with its closures and with all definitions that these reach.
    pub fn hash_with_definitions(&self, id: OperatorId) -> u64 {
        match self.mentions(id) {
            [] => self.hash(id),
            mentions => combined(self.hash(id), self.reached(mentions, |_| true)),
        }
    }

    /// Lists the definitions that code with these `mentions` reaches through those that it `follows`.
    pub fn reached<'s>(
        &'s self,
        mentions: impl IntoIterator<Item = &'s String>,
        follows: impl Fn(&Definition) -> bool,
    ) -> BTreeSet<&'s Definition> {
        reached_definitions(&Vec::from_iter(self.own.iter().chain(&self.record.notes.definitions)), mentions, follows)
    }
}

/// Returns whether a definition may be missing from the hashes that 0.1.7 has stored.
pub(super) fn is_unlisted(definition: &Definition) -> bool {
    definition.kind != DefinitionKind::Code || definition.names.iter().any(|name| name.contains("::"))
}

/// Hashes definitions, whatever their order.
fn combined<'a>(start: u64, definitions: impl IntoIterator<Item = &'a Definition>) -> u64 {
    let hashes = BTreeSet::from_iter(definitions.into_iter().map(|it| it.hash));
    hashes.into_iter().fold(start, |hash, next| hash_text(hash, &format!("{next};")))
}

fn describe(program: &Program, op: &Op, written: &WrittenNames) -> (u64, Vec<String>) {
    let parameter = match op {
        Op::Input { port, .. } | Op::Output { port, .. } => port.clone(),
        Op::PersistTo { log } | Op::Recover { log, .. } => log.clone(),
        Op::Interval { period_ms, .. } | Op::Random { period_ms, .. } => period_ms.to_string(),
        Op::Quorum { members, .. } => members.to_string(),
        Op::Members { of, .. } => program.location(*of).name.clone(),
        _ => op.target().map(|to| program.location(to).name.clone()).unwrap_or_default(),
    };
    let mut hash = hash_text(HASH_START, &format!("{} {parameter}", op.name()));
    let mut names = Vec::new();
    for closure in op.closures() {
        let closure = syn::ExprClosure { attrs: Vec::new(), ..closure.closure() };
        let syn::ExprClosure { inputs, output, body, .. } = &closure;
        hash = hash_text(hash, &hash_code(quote!(|#inputs| #output #body), written).to_string());
        names.extend(mentions(suki_names::Code::Closure(&closure), closure.to_token_stream()));
    }
    (hash, names)
}
