//! Infers types with rustc: a small program has streams without contents, whose methods have the types of operators.
//!
//! Only its printing runs: rustc infers the types, and `main` prints a line for each. Each statement has its own lines,
//! so that errors of rustc can be mapped to the program.

mod codecs;
mod read;
mod standard;
mod statement;

use crate::program_items::Declared;
use crate::{connectors, messages};
use codecs::Codecs;
use quote::ToTokens;
use statement::Statements;
use suki_ir::dataflow::inputs_first;
use suki_ir::{OperatorId, Program, Span};

/// The stream types of the probe.
pub(crate) const STREAM_TYPES: &str = include_str!("../../templates/stream_types.rs");

/// What items of the library call of the runtime, without contents.
const RUNTIME: &str = "pub mod suki_runtime {
    pub mod wire {
        pub fn pieces<T>(_: &T, _: usize) -> Vec<Vec<u8>> { Vec::new() }
        pub fn whole<T>(_: impl IntoIterator<Item = Vec<u8>>) -> Option<T> { None }
    }
    pub mod poison {
        #[derive(Clone, Debug, Default, PartialEq, Eq, Hash, PartialOrd, Ord)]
        pub struct Guarded<S>(S);
        impl<S> Guarded<S> {
            pub fn new(state: S) -> Self { Guarded(state) }
            pub fn into_inner(self) -> S { self.0 }
            pub fn apply<R, T>(&mut self, _: R, _: impl Fn(&mut S, R) -> T) -> Option<T> { None }
        }
        impl<S> std::ops::Deref for Guarded<S> {
            type Target = S;
            fn deref(&self) -> &S { &self.0 }
        }
        pub fn catch<T>(_: impl FnOnce() -> T) -> Option<T> { None }
        pub fn fail(_: crate::rt::ClientId, _: u64) {}
    }
    pub mod idempotency {
        #[derive(Clone, Copy)]
        pub struct Tag { pub key: (u64, u16), pub fingerprint: u64 }
        impl Tag { pub fn of(_: u64, _: u64) -> Option<Self> { None } }
        pub struct KeyReused;
        #[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
        pub struct IdempotencyTable<K, V>(Vec<(K, V)>);
        impl<K, V> Default for IdempotencyTable<K, V> { fn default() -> Self { IdempotencyTable(Vec::new()) } }
        impl<K, V> IdempotencyTable<K, V> {
            pub fn find(&self, _: &K, _: u64, _: u64) -> Option<Result<&V, KeyReused>> { None }
            pub fn insert(&mut self, _: K, _: u64, _: V, _: u64) {}
            pub fn expire(&mut self, _: u64, _: usize) {}
        }
        pub fn attempts(_: u64) -> u64 { 0 }
        pub fn acknowledged(_: u64, _: u64) -> u64 { 0 }
        pub fn reused(_: u64) -> u64 { 0 }
    }
    pub mod release {
        pub const CLOSED: u64 = u64::MAX;
        pub fn expect(_: crate::rt::ClientId, _: u64) {}
        pub fn not_retained(_: crate::rt::ClientId, _: u64) {}
    }
    pub mod status {
        pub fn leads<Log>(_: bool) {}
        pub fn applied<Log>(_: u64, _: u64) {}
    }
    pub mod sequence {
        #[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
        pub struct SequenceMap<V>(std::collections::BTreeMap<u64, V>);
        impl<V> Default for SequenceMap<V> { fn default() -> Self { SequenceMap(Default::default()) } }
        impl<V> SequenceMap<V> {
            pub fn new() -> Self { Self::default() }
            pub fn len(&self) -> usize { 0 }
            pub fn is_empty(&self) -> bool { true }
            pub fn keys(&self) -> impl DoubleEndedIterator<Item = &u64> { self.0.keys() }
            pub fn values(&self) -> impl DoubleEndedIterator<Item = &V> { self.0.values() }
            pub fn into_values(self) -> impl Iterator<Item = V> { self.0.into_values() }
            pub fn get(&self, _: &u64) -> Option<&V> { None }
            pub fn get_mut(&mut self, _: &u64) -> Option<&mut V> { None }
            pub fn remove(&mut self, _: &u64) -> Option<V> { None }
            pub fn get_or_insert_with(&mut self, key: u64, init: impl FnOnce() -> V) -> &mut V { self.0.entry(key).or_insert_with(init) }
            pub fn insert(&mut self, _: u64, _: V) -> Option<V> { None }
            pub fn remove_below(&mut self, _: u64) {}
        }
    }
    pub mod op {
        pub enum Repeat { Allowed, Violation(&'static str) }
        pub mod sharded {
            #[derive(Clone, Debug)]
            pub struct QuorumUntil<P, K>(Vec<(P, K)>);
            impl<P, K> QuorumUntil<P, K> {
                pub fn default() -> Self { QuorumUntil(Vec::new()) }
                pub fn advance(&mut self, _: P) {}
                pub fn vote(&mut self, _: P, _: K, _: u32, _: u32, _: Option<super::Repeat>) -> Option<K> { None }
            }
            #[derive(Clone, Debug)]
            pub struct JoinUntil<P, K, L, R>(Vec<(P, K, L, R)>);
            impl<P, K, L, R> JoinUntil<P, K, L, R> {
                pub fn default() -> Self { JoinUntil(Vec::new()) }
                pub fn advance(&mut self, _: P) {}
                pub fn left(&mut self, _: P, _: K, _: L, _: Option<super::Repeat>) -> Vec<(K, (L, R))> { Vec::new() }
                pub fn right(&mut self, _: P, _: K, _: R, _: Option<super::Repeat>) -> Vec<(K, (L, R))> { Vec::new() }
            }
        }
    }
    pub mod route {
        #[derive(Clone, Debug)]
        pub struct AnyKey;
        pub fn any_key<K>(_: K) -> AnyKey { AnyKey }
        pub fn part_of<K>(_: &K, _: u32) -> u32 { 0 }
        pub fn part_of_encoded(_: &[u8], _: u32) -> u32 { 0 }
        pub fn stable_hash<T, K>(_: &T, _: impl FnOnce(&T) -> K) -> u64 { 0 }
    }
}";

/// The types of `ask`, without contents.
const ASK: &str = "#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct Undecided;
pub struct AskState<T, Request, Reply>(Vec<(T, Request, Reply)>);
impl<T, Request, Reply> AskState<T, Request, Reply> {
    pub fn default() -> Self { AskState(Vec::new()) }
    pub fn ask(&mut self, _: [&str; 3], _: Option<T>, _: impl Fn(u64, &T) -> Request, _: impl Fn(&Reply) -> u64)
        -> Vec<(T, Result<Reply, Undecided>)> { Vec::new() }
}";

/// The source of IDs, without contents.
const UNIQUE_IDS: &str = "#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct UniqueIds;
impl UniqueIds { pub fn new() -> Self { UniqueIds } pub fn next(&mut self) -> u64 { 0 } }";

/// The types of locks, without contents.
const LOCKS: &str = "#[derive(Clone)]
pub struct KeyLockMessage<E>(E);
impl<E> KeyLockMessage<E> { pub fn start(event: E) -> Self { KeyLockMessage(event) } pub fn route(&self) {} }
#[derive(Clone)]
pub struct KeyLockEffect<E, U>(E, U);
impl<E, U> KeyLockEffect<E, U> {
    pub fn into_result(self) -> Option<U> { None }
    pub fn into_message(self) -> Option<KeyLockMessage<E>> { None }
}
pub struct KeyLocks<E>(Vec<E>);
impl<E> KeyLocks<E> {
    pub fn default() -> Self { KeyLocks(Vec::new()) }
    pub fn step<S, U, K>(
        &mut self, _: &mut S, _: KeyLockMessage<E>, _: &mut Vec<KeyLockEffect<E, U>>, _: impl Fn(&mut S, E, &mut Vec<U>),
        _: impl Fn(&E) -> K, _: impl Fn(&E, &mut KeyLocks<()>), _: impl Fn(&mut S, u8) -> &mut dyn std::any::Any,
    ) {}
    pub fn lock<L>(&mut self, _: L) {}
    pub fn entry<L, K>(&mut self, _: L, _: u8, _: K) {}
}";

/// The lattices of the runtime.
const LATTICES: &str = include_str!("../../embedded/runtime/src/lattice.rs");

/// The lattices without serde and tests.
pub(crate) fn lattices() -> String {
    let code = LATTICES.split("#[cfg(test)]").next().unwrap_or(LATTICES);
    let mut file = match syn::parse_file(code) {
        Ok(file) => file,
        Err(_) => return String::new(),
    };
    file.attrs.clear();
    file.items
        .retain(|item| !matches!(item, syn::Item::Use(used) if used.to_token_stream().to_string().contains("serde")));
    for item in &mut file.items {
        if let syn::Item::Struct(item) = item {
            item.attrs.retain(|attribute| !crate::versions::is_for_serde(attribute));
        }
    }
    file.to_token_stream().to_string().replace(", Serialize , Deserialize", "")
}

/// A Rust program that prints the types of a program.
#[derive(Clone, Debug)]
pub struct TypeProbe {
    /// One file, to be compiled with `rustc --edition 2024` under the crate name [`TypeProbe::CRATE_NAME`] and run.
    /// If the program has dependencies, it needs those and `serde`.
    pub text: String,
    /// By line of the text: its origin in the program.
    lines: Vec<Span>,
    /// The operators whose types are printed.
    operators: Vec<OperatorId>,
}

impl TypeProbe {
    /// The required crate name; printed types begin with it.
    pub const CRATE_NAME: &'static str = "suki_mirror";
}

/// Probes that differ only in comments have the same hash, since they print the same types.
impl std::hash::Hash for TypeProbe {
    fn hash<H: std::hash::Hasher>(&self, hasher: &mut H) {
        crate::stamp::hash_tokens(&self.text, hasher);
    }
}

/// The type probe of a checked program.
pub fn type_probe(program: &Program) -> TypeProbe {
    let (mut text, codecs, lattices) = (Text::default(), Codecs::of(program), lattices());
    text.push(Span::NONE, "mod rt {");
    text.push(Span::NONE, STREAM_TYPES);
    text.push(Span::NONE, &codecs.implementations("struct ClientId; struct MemberId<L>;"));
    text.push(Span::NONE, "}");
    text.push(Span::NONE, "mod lattice {");
    text.push(Span::NONE, &lattices);
    text.push(Span::NONE, &codecs.implementations(&lattices));
    text.push(Span::NONE, "}");
    text.push(Span::NONE, "mod connectors {");
    text.push(Span::NONE, connectors::PROBE);
    text.push(Span::NONE, "}");
    text.push(Span::NONE, "mod program {");
    text.push(Span::NONE, "use crate::connectors::*;");
    text.push(Span::NONE, "use crate::rt::{ClientId, MemberId};");
    text.push(Span::NONE, "use crate::lattice::*;");
    // The program's items must not hide what the stand-ins below name. Names that begin with `__` belong to the probe.
    text.push(Span::NONE, "use self::__runtime::*; mod __runtime {");
    text.push(Span::NONE, &codecs.imports());
    let uses = |path: &str| {
        let mut closures = program.operators.iter().flat_map(|operator| operator.op.closures());
        program.items.iter().any(|item| item.text.contains(path))
            || closures.any(|closure| closure.text().contains(path))
    };
    let modules = ["wire", "sequence", "route", "op"];
    let names_runtime = modules.iter().any(|module| uses(&format!("suki_runtime::{module}::")))
        || crate::workspace::uses_guards(program);
    if names_runtime {
        text.push(Span::NONE, RUNTIME);
    }
    if suki_ir::ask::is_used(program) {
        text.push(Span::NONE, ASK);
    }
    if suki_ir::unique_ids::is_mentioned(program) {
        text.push(Span::NONE, UNIQUE_IDS);
    }
    if suki_ir::locks::are_used(program) {
        text.push(Span::NONE, LOCKS);
    }
    text.push(Span::NONE, if names_runtime { "} use self::__runtime::suki_runtime;" } else { "}" });
    let runtime = Declared::of(program).runtime;
    if let Some(names) = runtime {
        text.push(Span::NONE, &names.definitions());
        text.push(Span::NONE, &codecs.implementations(&names.definitions()));
        for (ty, name) in names.types().into_iter().filter(|(ty, name)| ty.long_name != *name) {
            text.push(Span::NONE, &format!("use self::{name} as {};", ty.long_name));
        }
    }
    for location in &program.locations {
        // The probe's `Change` derives its traits, so it needs them of its argument.
        let derives = runtime.map_or("", |_| "#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)] ");
        text.push(location.span, &format!("{derives}pub enum {} {{}}", location.name));
    }
    for (item, span) in messages::probe_items(program) {
        text.push(span, &item);
        text.push(span, &codecs.implementations(&item));
    }
    text.push(Span::NONE, "pub fn __main() {");
    let order = inputs_first(program, |_| true);
    let mut statements = Statements::new(program);
    for id in &order {
        statements.forwards(*id, &mut text);
        statements.operator(*id, &mut text);
    }
    text.push(Span::NONE, "}");
    text.push(Span::NONE, "}");
    text.push(Span::NONE, "fn main() { program::__main() }");
    TypeProbe { text: text.text, lines: text.lines, operators: order }
}

/// Lines with their origin.
#[derive(Default)]
struct Text {
    text: String,
    lines: Vec<Span>,
}

impl Text {
    /// Adds lines that all come from `span`.
    fn push(&mut self, span: Span, lines: &str) {
        for line in lines.lines() {
            self.text.push_str(line);
            self.text.push('\n');
            self.lines.push(span);
        }
    }
}
