//! Which part of a location has the state of a key. The elements of the key come by a hop or move that computes the part from
//! another key; that one is read from the key of the state here.

use crate::plan::Plan;
use crate::program_items::items;
use proc_macro2::{Literal, TokenStream};
use quote::quote;
use std::cell::RefCell;
use std::collections::BTreeSet;
use suki_ir::{Closure, Op, OperatorId};
use suki_rewrites::Key;
use suki_rewrites::lineage::{Absent, EntryKey, Memo, TABLES, Value, call, fields, key_of, result, substitute};

/// Finds routes.
pub(crate) struct Routes<'a> {
    plan: &'a Plan<'a>,
    memo: Memo,
    /// The structs of the program: of others no field can be read.
    structs: BTreeSet<String>,
    seen: RefCell<BTreeSet<OperatorId>>,
}

/// What the key of a state is, as a function of an element on its way here.
#[derive(Clone, Debug)]
enum Known {
    /// Fields, or a closure that may call functions of the program.
    Key(Key),
    /// A value that is made of fields, such as a struct.
    Value(Value),
}

impl<'a> Routes<'a> {
    pub fn new(plan: &'a Plan<'a>) -> Self {
        let structs = items(plan.program).into_iter().filter_map(|item| match item {
            syn::Item::Struct(item) => Some(item.ident.to_string()),
            _ => None,
        });
        Self { plan, memo: Memo::of(plan.program), structs: structs.collect(), seen: RefCell::default() }
    }

    /// The `Share` of the state of `key`, a variable, in an operator that keeps one state for each `part` of its elements.
    pub fn share(&self, id: OperatorId, part: &Key) -> TokenStream {
        let value = value_of(part).map(Known::Value);
        self.known(id, [Some(Known::Key(part.clone())), value].into_iter().flatten())
    }

    /// What tells the entries of the state of a scan that an element concerns, with its place in the keys of each table. Plans may
    /// divide these tables by it. Of several the one that this plan has them divided by, if it is known; none if the state has
    /// other parts.
    pub fn entries(&self, id: OperatorId, init: &Closure, step: &Closure) -> Option<(EntryKey, TokenStream)> {
        let is_own = TABLES.iter().any(|name| self.structs.contains(*name));
        let entries = self.memo.entries(init, step);
        let shares = entries.keys.iter().filter(|_| !is_own).map(|entry| (entry.clone(), self.share(id, &entry.key)));
        let shares: Vec<_> = shares.collect();
        let known = shares.iter().position(|(_, share)| !share.to_string().ends_with("Unknown"));
        shares.into_iter().nth(known.unwrap_or(0))
    }

    /// The same for votes, whose `key` is computed from what a member has sent.
    pub fn votes(&self, id: OperatorId, of_vote: &Closure) -> TokenStream {
        let value = called(of_vote);
        let key = substitute(&Key::whole(), &value).map(Known::Key);
        self.known(id, key.into_iter().chain([Known::Value(value)]))
    }

    fn known(&self, id: OperatorId, keys: impl Iterator<Item = Known>) -> TokenStream {
        let parts = self.plan.program.parts(self.plan.at(id));
        if parts <= 1 {
            return quote!(suki_runtime::keep::Share::All);
        }
        let inputs = &self.plan.operator(id).inputs;
        let found =
            keys.flat_map(|key| inputs.iter().map(move |input| (key.clone(), *input))).find_map(|(key, input)| {
                self.seen.borrow_mut().clear();
                self.behind(input, &key)
            });
        match found {
            Some(Found::Copies) => quote!(suki_runtime::keep::Share::All),
            Some(Found::Route(route)) => {
                let parts = Literal::u32_unsuffixed(parts);
                quote!(suki_runtime::keep::Share::of(#route, #parts))
            }
            None => quote!(suki_runtime::keep::Share::Unknown),
        }
    }

    /// How elements of `id` have come here, as a function of their `key`.
    fn behind(&self, id: OperatorId, key: &Known) -> Option<Found> {
        if !self.seen.borrow_mut().insert(id) {
            return None;
        }
        let op = self.plan.op(id);
        let before = |key: &Known| self.behind(self.plan.input(id, 0), key);
        match op {
            Op::Send { key: Some(route), .. }
            | Op::Broadcast { key: Some(route), .. }
            | Op::Demux { key: Some(route), .. }
            | Op::RecoverPart { key: route, .. }
            | Op::Exchange { key: route, .. } => self.within(key, &key_of(route)).map(Found::Route),
            Op::Replicate { .. } => Some(Found::Copies),
            Op::Union => {
                let found: Vec<Found> =
                    self.plan.operator(id).inputs.iter().filter_map(|input| self.behind(*input, key)).collect();
                found.into_iter().reduce(|one, other| if matches!(one, Found::Copies) { other } else { one })
            }
            Op::ArrivalOrder
            | Op::Unique
            | Op::Inspect(_)
            | Op::Batch(_)
            | Op::AllTicks
            | Op::Persist
            | Op::Delta
            | Op::Sort
            | Op::AntiJoin
            | Op::FilterIfSome
            | Op::FilterIfNone
            | Op::PersistTo { .. } => before(key),
            // Their results have the keys of their arguments.
            Op::Join { .. } | Op::Scan { .. } | Op::Fold { .. } | Op::Reduce(_) | Op::Count | Op::Max | Op::Min => {
                key.reads_first().then(|| before(key)).flatten()
            }
            Op::Quorum { key: of_vote, .. } => before(&key.over(&called(of_vote))?),
            Op::Map(_)
            | Op::Filter(_)
            | Op::FilterMap(_)
            | Op::KeyBy(_)
            | Op::Entries
            | Op::Unordered
            | Op::Keys
            | Op::Values => before(&match key {
                Known::Key(key) => Known::Key(self.memo.pull_back(key, std::slice::from_ref(op))?),
                Known::Value(value) => Known::Value(over(value, &result(op))),
            }),
            _ => None,
        }
    }

    /// `wanted` as an expression of the variable `key`, whose value is `known` of the same element.
    fn within(&self, known: &Known, wanted: &Key) -> Option<TokenStream> {
        match (known, wanted) {
            (Known::Key(known), wanted) if known == wanted => Some(quote!(key)),
            (_, Key::Path(path)) => {
                let position = match known {
                    Known::Key(key) => value_of(key).and_then(|known| self.position(&known, path)),
                    Known::Value(known) => self.position(known, path),
                };
                let fields = position?.into_iter().map(|field| match field.parse::<usize>() {
                    Ok(index) => {
                        let index = syn::Index::from(index);
                        quote!(#index)
                    }
                    Err(_) => {
                        let name = crate::print::ident(&field);
                        quote!(#name)
                    }
                });
                Some(quote!(&key #(.#fields)*))
            }
            (_, Key::Tuple(items)) => {
                let items = items.iter().map(|item| self.within(known, item)).collect::<Option<Vec<_>>>()?;
                Some(if items.is_empty() { quote!(&()) } else { quote!(&(#(#items,)*)) })
            }
            (_, Key::Closure(_)) => None,
        }
    }

    /// Where a field of the element is in what is known of it.
    fn position(&self, known: &Value, field: &[String]) -> Option<Vec<String>> {
        let inside = |name: String, value: &Value| Some([vec![name], self.position(value, field)?].concat());
        match known {
            Value::Field(path) => field.strip_prefix(path.as_slice()).map(<[String]>::to_vec),
            Value::Tuple(items) => items.iter().enumerate().find_map(|(index, item)| inside(index.to_string(), item)),
            Value::Made { name, fields } if self.structs.contains(name) => {
                fields.iter().find_map(|(field, value)| inside(field.clone(), value))
            }
            Value::Made { .. } | Value::Unknown => None,
        }
    }
}

impl Known {
    /// Whether it reads the first component of an element only.
    fn reads_first(&self) -> bool {
        let is_first = |path: &[String]| path.first().is_some_and(|first| first == "0");
        match self {
            Known::Key(key) => fields(key).is_some_and(|fields| fields.iter().all(|path| is_first(path))),
            Known::Value(Value::Field(path)) => is_first(path),
            Known::Value(_) => false,
        }
    }

    /// The same of an element that is `value` of another one.
    fn over(&self, value: &Value) -> Option<Known> {
        match self {
            Known::Key(key) => substitute(key, value).map(Known::Key),
            Known::Value(own) => Some(Known::Value(over(own, value))),
        }
    }
}

enum Found {
    /// Each part has all of them.
    Copies,
    /// An expression for the key that the part is computed from.
    Route(TokenStream),
}

/// What the closure of a quorum makes of an element with the member that has sent it.
fn called(of_vote: &Closure) -> Value {
    call(&of_vote.closure(), &Value::argument().field("1"), Absent::Counts)
}

/// A key as a value; none for a closure.
fn value_of(key: &Key) -> Option<Value> {
    match key {
        Key::Path(path) => Some(Value::Field(path.clone())),
        Key::Tuple(items) => items.iter().map(value_of).collect::<Option<_>>().map(Value::Tuple),
        Key::Closure(_) => None,
    }
}

/// `value` of an element that is itself `element` of another one.
fn over(value: &Value, element: &Value) -> Value {
    match value {
        Value::Field(path) => element.at(path),
        Value::Tuple(items) => Value::Tuple(items.iter().map(|item| over(item, element)).collect()),
        Value::Made { name, fields } => {
            let fields = fields.iter().map(|(field, value)| (field.clone(), over(value, element)));
            Value::Made { name: name.clone(), fields: fields.collect() }
        }
        Value::Unknown => Value::Unknown,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Source;
    use crate::types::Types;

    /// The share of the state of the operator that defines `stream`, a function of `key`.
    #[track_caller]
    fn check(program: &str, part: &str, expect: &str) {
        let text = format!(
            "struct Vote {{ id: u64, slot: u64 }} process p; cluster c[3]; external clients; helper h of p[4];
             let asked = clients.input::<Vote>(\"a\").send(h, |x| x.1.id.clone());
             {program}
             clients.output(\"b\", seen.map(|x| (ClientId::new(0), x)));"
        );
        let (program, diagnostics) = suki_ir::parse(&text);
        assert!(diagnostics.iter().all(|diagnostic| !diagnostic.is_error()), "{diagnostics:?}");
        let types = Types::empty(&program);
        let plan = Plan::new(&program, &types, Source { name: "a.ir", text: &text });
        let seen = program.operator_ids().find(|id| program.operator(*id).name.as_deref() == Some("seen"));
        let part = if part.is_empty() { Key::whole() } else { Key::Path(vec![part.into()]) };
        let found = suki_ir::text::tokens(Routes::new(&plan).share(seen.expect("it is there"), &part));
        assert_eq!(found.strip_prefix("suki_runtime::keep::Share::"), Some(expect));
    }

    #[test]
    fn routes_are_read_from_keys() {
        check("let seen = asked.map(|(_, vote)| vote.id).unique();", "", "of(key, 4)");
        check("let seen = asked.map(|(_, vote)| vote).unique();", "", "of(&key.id, 4)");
        check("let seen = asked.map(|(_, vote)| Vote { id: 0, slot: vote.id }).unique();", "", "of(&key.slot, 4)");
        check("let seen = asked.map(|(_, vote)| (vote.slot, vote.id)).unique();", "", "of(&key.1, 4)");
        let seen = "let pairs = asked.map(|(c, vote)| ((vote.slot, vote.id), c)); let seen = pairs.join(pairs);";
        check(seen, "0", "of(&key.1, 4)");
    }

    #[test]
    fn what_cannot_be_read_is_not_guessed() {
        check("let seen = asked.map(|(_, vote)| vote.slot).unique();", "", "Unknown");
        check("let seen = asked.map(|(_, vote)| vote.id % 2).unique();", "", "Unknown");
    }
}
