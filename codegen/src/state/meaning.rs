//! What streams mean, as hashes. Names of streams, and where they are computed, are not part of it.

use super::{HASH_START, hash_text, hash_tokens};
use crate::network;
use crate::plan::Plan;
use crate::program_items::{items, types_and_constants};
use proc_macro2::{TokenStream, TokenTree};
use quote::ToTokens;
use std::collections::{BTreeMap, BTreeSet};
use suki_ir::{Kind, Op, OperatorId};

/// How many operators before a stream count. Further ones tell no more streams apart, and each change would concern all that
/// is after it.
const STEPS: usize = 4;

/// The meaning of each stream.
pub(crate) struct Meanings(Vec<u64>);

impl Meanings {
    pub fn of(plan: &Plan) -> Self {
        let items = Items::of(plan);
        let ids: Vec<OperatorId> = plan.program.operator_ids().collect();
        let own: Vec<u64> = ids.iter().map(|id| own(plan, &items, *id)).collect();
        let mut meanings = own.clone();
        for _ in 0..STEPS {
            let next = ids.iter().map(|id| {
                let mut inputs: Vec<u64> =
                    plan.operator(*id).inputs.iter().map(|input| meanings[unmoved(plan, *input).index()]).collect();
                if matches!(plan.op(*id), Op::Union) {
                    inputs.sort_unstable();
                }
                inputs.iter().fold(own[id.index()], |hash, input| hash_text(hash, &input.to_string()))
            });
            meanings = next.collect();
        }
        Self(meanings)
    }

    pub fn get(&self, id: OperatorId) -> u64 {
        self.0[id.index()]
    }
}

/// The stream that `id` only moves between a member and its helpers, or gives up the order of.
pub(super) fn unmoved(plan: &Plan, mut id: OperatorId) -> OperatorId {
    // A cycle has a hop.
    while plan.op(id).kind() == Kind::Move || matches!(plan.op(id), Op::Unordered) {
        id = plan.input(id, 0);
    }
    id
}

/// The hash of an operator with its closures, and all that these call.
pub(super) fn own(plan: &Plan, items: &Items, id: OperatorId) -> u64 {
    let op = match plan.op(id) {
        Op::RecoverPart { element, log, at, .. } => {
            &Op::Recover { element: element.clone(), log: log.clone(), at: *at }
        }
        op => op,
    };
    let family = plan.location_name(plan.program.family(plan.at(id)));
    let start = hash_text(hash_text(HASH_START, op.name()), family);
    let port = match op {
        Op::Input { port, .. } | Op::Output { port, .. } => port,
        Op::PersistTo { log } | Op::Recover { log, .. } => log,
        _ => "",
    };
    let start = hash_text(start, port);
    if op.kind() == Kind::Hop {
        // Its closure says to which part an element goes.
        return start;
    }
    op.closures().into_iter().fold(start, |hash, closure| items.hash(closure.closure().into_token_stream(), hash))
}

/// The types, constants and functions of a program by name. Types and constants are without comments.
pub(super) struct Items(BTreeMap<String, TokenStream>);

impl Items {
    pub fn of(plan: &Plan) -> Self {
        let mut found = Self(BTreeMap::new());
        for item in items(plan.program) {
            match &item {
                syn::Item::Fn(function) => found.add(&function.sig.ident, function),
                syn::Item::Impl(all) => {
                    for inner in &all.items {
                        if let syn::ImplItem::Fn(method) = inner {
                            found.add(&method.sig.ident, method);
                        }
                    }
                }
                _ => {}
            }
        }
        found.0.extend(Self::types(plan).0);
        found
    }

    pub fn types(plan: &Plan) -> Self {
        let mut found = Self(BTreeMap::new());
        types_and_constants(plan.program).for_each(|(name, item)| found.add(&name, &item));
        found
    }

    /// Methods of several types may have one name.
    fn add(&mut self, name: &syn::Ident, item: &impl ToTokens) {
        self.0.entry(name.to_string()).or_default().extend(item.to_token_stream());
    }

    /// The hash of `tokens` with all items behind them.
    pub fn hash(&self, tokens: TokenStream, so_far: u64) -> u64 {
        self.with_items(tokens).into_iter().fold(so_far, |hash, tokens| hash_tokens(tokens, hash))
    }

    /// `tokens` and all items behind them.
    pub fn with_items(&self, tokens: TokenStream) -> Vec<TokenStream> {
        let items = self.behind(tokens.clone()).into_iter().map(|item| self.0[&item].clone());
        std::iter::once(tokens).chain(items).collect()
    }

    /// All items that `tokens` name, and those that they name.
    fn behind(&self, tokens: TokenStream) -> BTreeSet<String> {
        let (mut found, mut open) = (BTreeSet::new(), vec![tokens]);
        while let Some(tokens) = open.pop() {
            for token in tokens {
                match token {
                    TokenTree::Group(group) => open.push(group.stream()),
                    TokenTree::Ident(name) => {
                        let name = name.to_string();
                        if let Some(item) = self.0.get(&name).filter(|_| !found.contains(&name)) {
                            open.push(item.clone());
                            found.insert(name);
                        }
                    }
                    TokenTree::Punct(_) | TokenTree::Literal(_) => {}
                }
            }
        }
        found
    }
}

/// The form of each channel: the hash of all that its two ends must have alike, which are its place in the plan, its elements,
/// and how these find their receiver.
pub(crate) fn forms(plan: &Plan) -> Vec<u64> {
    let (items, processes) = (Items::types(plan), network::processes(plan));
    let form = |(number, id): (usize, OperatorId)| {
        let mut hash = HASH_START;
        let mut add = |text: &str| hash = hash_text(hash_text(hash, text), ";");
        add(&format!("{number} {} {}", network::channel_name(plan, id), plan.op(id).name()));
        for at in [plan.from(id), network::target(plan, id)] {
            add(&format!("{} {} {}", at.index(), plan.location_name(at), plan.program.members(at)));
            if let Some(at) = processes.iter().position(|process| process.locations.contains(&at)) {
                let process = &processes[at];
                add(&format!("{at} {} {} {}", process.name, process.members, process.parts));
            }
        }
        let closures = plan.op(id).closures().into_iter().map(|closure| closure.closure().into_token_stream());
        for tokens in closures.chain([plan.types.element(id).into_token_stream()]) {
            let named = items.behind(tokens.clone());
            add(&hash_tokens(tokens, HASH_START).to_string());
            named.iter().for_each(|item| add(&hash_tokens(items.0[item].clone(), HASH_START).to_string()));
        }
        hash
    };
    network::channels(plan).into_iter().enumerate().map(form).collect()
}

/// The hash of the forms of all channels.
pub(crate) fn all_forms(plan: &Plan) -> u64 {
    forms(plan).into_iter().fold(HASH_START, |hash, form| hash_text(hash, &form.to_string()))
}

/// The hash of all that clients depend on.
pub(crate) fn clients(plan: &Plan) -> u64 {
    let is_outside = |id: OperatorId| [plan.from(id), network::target(plan, id)].iter().any(|at| plan.is_external(*at));
    let all = network::channels(plan).into_iter().zip(forms(plan));
    all.filter(|(id, _)| is_outside(*id)).fold(HASH_START, |hash, (_, form)| hash_text(hash, &form.to_string()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Source;
    use crate::types::Types;

    const TEXT: &str = "struct Ask { id: u64 } struct Other { all: u8 } process p; process q; external clients;
        let asked = clients.input::<Ask>(\"a\").send(p);
        let told = asked.filter(|(_, ask)| ask.id > 3).map(|(client, ask)| (client, ask.id)).unique().send(q);
        clients.output(\"b\", told);";

    fn with<T>(text: &str, found: impl Fn(&Plan) -> T) -> T {
        let (program, diagnostics) = suki_ir::parse(text);
        assert!(diagnostics.iter().all(|diagnostic| !diagnostic.is_error()), "{diagnostics:?}");
        let types = Types::inferred(&program).expect("nothing in it needs rustc");
        found(&Plan::new(&program, &types, Source { name: "a.ir", text }))
    }

    /// The channels whose form changes with the program, and whether clients have to.
    #[track_caller]
    fn check(from: &str, to: &str, channels: &[usize], clients_change: bool) {
        let text = TEXT.replace(from, to);
        assert_ne!(text, TEXT);
        let (before, after) = (with(TEXT, forms), with(&text, forms));
        let changed: Vec<usize> = (0..before.len()).filter(|at| before[*at] != after[*at]).collect();
        assert_eq!((&changed[..], with(TEXT, clients) != with(&text, clients)), (channels, clients_change), "{to}");
    }

    #[test]
    fn what_others_see_has_a_form() {
        check("ask.id > 3", "ask.id > 4", &[], false);
        check("struct Other { all: u8 }", "/** All. */ struct Other { all: u64 }", &[], false);
        check("Ask { id: u64 }", "Ask { id: u64, by: u64 }", &[0], true);
        check("(client, ask.id)", "(client, ask)", &[1, 2], true);
        check("told", "said", &[1], false);
    }

    #[test]
    fn streams_mean_the_same_wherever_they_are() {
        let meaning = |text: &str| {
            with(text, |plan| {
                let is_unique = |id: &OperatorId| matches!(plan.op(*id), Op::Unique);
                Meanings::of(plan).get(plan.program.operator_ids().find(is_unique).expect("there is one"))
            })
        };
        let moved = TEXT
            .replace("process q;", "process q; helper h of p[4];")
            .replace("send(p)", "send(h, |x| x.1.id.clone())")
            .replace("told", "said");
        assert_eq!(meaning(TEXT), meaning(&moved));
        assert_ne!(meaning(TEXT), meaning(&TEXT.replace("> 3", "> 4")));
    }
}
