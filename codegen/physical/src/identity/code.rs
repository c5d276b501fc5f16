//! The Rust code of a written program: the hashes of its operators, and the definitions that they reach.

use quote::{ToTokens, quote};
use std::collections::BTreeSet;
use suki_ir::state::items;
use suki_ir::written::{Record, WrittenClosure};
use suki_ir::{Closure, HASH_START, Op, OperatorId, hash_text};
use suki_names::definitions::{Definition, DefinitionKind, definitions, hash_code, mentions, reached_definitions};

/// The code of a program.
pub(super) struct Code<'a> {
    record: &'a Record,
    /// The definitions in the program's own items.
    own: Vec<Definition>,
    operators: Vec<Fragment<'a>>,
    /// The hash of all types, and of the code that compares or converts their values.
    pub types: u64,
}

/// An operator with its closures, or an expression in one of them.
pub(super) struct Fragment<'a> {
    pub hash: u64,
    pub mentions: Vec<String>,
    /// The definitions that only this fragment sees.
    pub captures: Vec<&'a Definition>,
}

impl<'a> Code<'a> {
    pub fn of(record: &'a Record) -> Self {
        use DefinitionKind::{Alias, Comparison, Import, Type};
        let Record { program, notes, .. } = record;
        let mut own = definitions(&items(program), &[], &notes.item_names);
        // The text of a program in Rust has the first constant of each name. Its closures have recorded their own.
        own.retain(|it| notes.closures.is_empty() || it.kind != DefinitionKind::Code);
        let all = Vec::from_iter(own.iter().chain(&notes.definitions));
        let of_types = all.iter().filter(|it| matches!(it.kind, Type | Alias | Import | Comparison));
        let types = combined(HASH_START, reached_definitions(&all, of_types.flat_map(|it| &it.names), |_| true));
        let operators = program.operators.iter().map(|it| describe(record, &it.op)).collect();
        Self { record, own, operators, types }
    }

    pub fn operator(&self, id: OperatorId) -> &Fragment<'a> {
        &self.operators[id.index()]
    }

    /// Returns the hash of an operator with its closures, and with the values that these capture.
    pub fn hash(&self, id: OperatorId) -> u64 {
        let Fragment { hash, captures, .. } = self.operator(id);
        combined(*hash, captures.iter().copied())
    }

    /// Returns the hash of an operator with its closures and with all definitions that these reach.
    pub fn hash_with_definitions(&self, id: OperatorId) -> u64 {
        let Fragment { hash, mentions, captures } = self.operator(id);
        combined(*hash, self.reached(mentions, captures, |_| true))
    }

    /// Lists the `captures` and the other definitions that code with these `mentions` reaches through those that it `follows`.
    pub fn reached<'s>(
        &'s self,
        mentions: impl IntoIterator<Item = &'s String>,
        captures: &[&'s Definition],
        follows: impl Fn(&Definition) -> bool,
    ) -> BTreeSet<&'s Definition> {
        let mut mentions = mentions.into_iter().peekable();
        if mentions.peek().is_none() {
            return BTreeSet::new();
        }
        reached_definitions(&Vec::from_iter(self.all().chain(captures.iter().copied())), mentions, follows)
    }

    /// Returns whether the program defines a type with this name.
    pub fn has_type(&self, name: &str) -> bool {
        self.all().any(|it| it.kind == DefinitionKind::Type && it.names == [name])
    }

    fn all(&self) -> impl Iterator<Item = &Definition> {
        self.own.iter().chain(&self.record.notes.definitions)
    }
}

/// A closure as it was written.
pub(super) struct Parsed<'a> {
    pub closure: syn::ExprClosure,
    pub captures: &'a [Definition],
}

impl<'a> Parsed<'a> {
    pub fn of(record: &'a Record, closure: &Closure) -> Self {
        let written = record.notes.closures.get(&closure.span().start).and_then(Self::of_written);
        written.unwrap_or_else(|| Self { closure: closure.closure(), captures: &[] })
    }

    pub fn of_written(written: &'a WrittenClosure) -> Option<Self> {
        let Ok(syn::Expr::Closure(closure)) = syn::parse_str(&written.text) else { return None };
        Some(Self { closure, captures: &written.captures })
    }
}

/// Hashes definitions, whatever their order.
pub(super) fn combined<'a>(start: u64, definitions: impl IntoIterator<Item = &'a Definition>) -> u64 {
    let hashes = BTreeSet::from_iter(definitions.into_iter().map(|it| it.hash));
    hashes.into_iter().fold(start, |hash, next| hash_text(hash, &format!("{next};")))
}

fn describe<'a>(record: &'a Record, op: &Op) -> Fragment<'a> {
    let (program, written) = (&record.program, &record.notes.item_names);
    let parameter = match op {
        Op::Input { port, .. } | Op::Output { port, .. } => port.clone(),
        Op::PersistTo { log } | Op::Recover { log, .. } => log.clone(),
        Op::Interval { period_ms, .. } | Op::Random { period_ms, .. } => period_ms.to_string(),
        Op::Quorum { members, .. } => members.to_string(),
        Op::Members { of, .. } => program.location(*of).name.clone(),
        _ => op.target().map(|to| program.location(to).name.clone()).unwrap_or_default(),
    };
    let mut hash = hash_text(HASH_START, &format!("{} {parameter}", op.name()));
    let (mut names, mut all_captures) = (Vec::new(), Vec::new());
    for closure in op.closures() {
        let Parsed { closure, captures } = Parsed::of(record, closure);
        let closure = syn::ExprClosure { attrs: Vec::new(), ..closure };
        all_captures.extend(captures);
        let syn::ExprClosure { inputs, output, body, .. } = &closure;
        hash = hash_text(hash, &hash_code(quote!(|#inputs| #output #body), written).to_string());
        names.extend(mentions(suki_names::Code::Closure(&closure), closure.to_token_stream()));
    }
    Fragment { hash, mentions: names, captures: all_captures }
}
