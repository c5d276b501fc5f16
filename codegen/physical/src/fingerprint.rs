//! Hashes of plans, channels and state. Handshakes send them and snapshots store them, so **their results must never change**.
//!
//! Each back end has its own recipe for channels and state, because generated code knows the types that rustc inferred, while
//! native operators know only those that the program states.

use crate::{Channel, PhysicalPlan};
use proc_macro2::TokenStream;
use quote::ToTokens;
use std::collections::BTreeMap;
use suki_ir::locks::{LockedScan, Wiring};
use suki_ir::old_data::handler_part::HandlerPart;
use suki_ir::shards::shard_function;
use suki_ir::state::{Items, hash_tokens, types_and_constants};
use suki_ir::{HASH_START, LocationId, Op, OperatorId, hash_text};
use syn::Expr;
use syn::visit::Visit;

/// Returns the hash of the canonical text of a plan, without `#[agree]`, `#[accept]` and the assignment to machines, which no process reads.
///
/// Release 0.1.5 may have migrated an index of IDs behind a barrier to the wrong partitions. Such a plan therefore has another hash
/// than in that release, so that its stored state is migrated once more. So has a plan that locks many keys, because the replay of
/// that release's logs would send other messages than their receivers have logged.
pub fn plan(plan: &PhysicalPlan) -> u64 {
    let written = plan.written();
    let mut hashed = written.without_inert_facts();
    hashed.metadata.cores.clear();
    let hash = hash_text(HASH_START, &hashed.to_string());
    let is_affected =
        suki_ir::unique_ids::scans(written).into_iter().any(|id| suki_ir::barrier::is_behind_barrier(written, id));
    let mut locked = written.operators.iter().filter_map(|operator| LockedScan::of(&operator.op));
    let hash = if locked.any(|scan| scan.may_have_many_keys()) { hash_text(hash, "many keys") } else { hash };
    if is_affected { hash_text(hash, "layout 2") } else { hash }
}

/// Returns for each input with shards a hash of their number and their key.
///
/// A key that only selects fields depends on no other item. Any other key may depend on the types and functions that it can reach, and
/// on every implementation of a trait.
pub(crate) fn shards(plan: &PhysicalPlan) -> BTreeMap<String, u64> {
    let of_input = |operator: &suki_ir::Operator| {
        let Op::Input { port, .. } = &operator.op else { return None };
        let (name, all) = (shard_function(&plan.program, port)?, suki_ir::state::items(&plan.program));
        let (items, mut function) =
            (Items::with_associated_constants(&plan.program), name.parse::<TokenStream>().ok()?);
        if all.iter().any(|item| matches!(item, syn::Item::Fn(it) if it.sig.ident == name && it.block.stmts.first().is_some_and(only_selects))) {
            return Some((port.clone(), combined(items.function_hashes(function).values())));
        }
        let is_trait = |item: &&syn::Item| matches!(item, syn::Item::Impl(block) if block.trait_.is_some());
        function.extend(all.iter().filter(is_trait).map(ToTokens::to_token_stream));
        Some((port.clone(), items.hash(function, HASH_START)))
    };
    plan.program.operators.iter().filter_map(of_input).collect()
}

/// Returns whether a statement consists of nothing but variables, fields, patterns, tuples and clones.
fn only_selects(statement: &syn::Stmt) -> bool {
    struct Finder(bool);
    impl Visit<'_> for Finder {
        fn visit_expr(&mut self, expr: &Expr) {
            self.0 &= match expr {
                Expr::MethodCall(call) => call.method == "clone",
                Expr::Unary(unary) => matches!(unary.op, syn::UnOp::Deref(_)),
                Expr::Path(_) | Expr::Field(_) | Expr::Reference(_) | Expr::Paren(_) => true,
                other => matches!(other, Expr::Tuple(_) | Expr::Block(_) | Expr::Match(_)),
            };
            syn::visit::visit_expr(self, expr);
        }
    }
    let mut finder = Finder(true);
    finder.visit_stmt(statement);
    finder.0
}

/// Combines the fingerprints of channels.
pub fn combined<'a>(channels: impl IntoIterator<Item = &'a u64>) -> u64 {
    channels.into_iter().fold(HASH_START, |hash, channel| hash_text(hash, &channel.to_string()))
}

/// Combines the fingerprints of the channels that clients use, given those of all `channels`.
pub fn clients(plan: &PhysicalPlan, channels: &[u64]) -> u64 {
    let is_port = |channel: &Channel| plan.is_external(channel.from) || plan.is_external(channel.to);
    combined(plan.topology.channels.iter().zip(channels).filter_map(|(channel, hash)| is_port(channel).then_some(hash)))
}

/// Returns the fingerprint of each channel of generated code: its position, endpoints, key and `element` type.
pub fn generated_channels(plan: &PhysicalPlan, element: impl Fn(OperatorId) -> TokenStream) -> Vec<u64> {
    let (items, topology) = (Items::types(&plan.program), &plan.topology);
    // Versions with different shards would give one shard number to different keys, so they must not exchange messages.
    let start = combined(shards(plan).values());
    let fingerprint = |channel: &Channel| {
        let mut hash = start;
        let mut add = |text: &str| hash = hash_text(hash_text(hash, text), ";");
        add(&format!("{} {} {}", channel.number, channel.name, operator(plan, channel)));
        for at in [channel.from, channel.to] {
            add(&format!("{} {} {}", at.index(), plan.location_name(at), topology.members(at)));
            if let Some(number) = topology.roles[at.index()].process {
                let process = &topology.processes[usize::from(number)];
                add(&format!("{number} {} {} {}", process.name, process.members, process.parts));
            }
        }
        let key = channel.key().map(|key| key.closure().into_token_stream());
        for tokens in key.into_iter().chain([element(channel.id)]).chain(locks(plan, channel)) {
            items.with_items(tokens).into_iter().for_each(|tokens| add(&hash_tokens(tokens, HASH_START).to_string()));
        }
        hash
    };
    topology.channels.iter().map(fingerprint).collect()
}

/// Returns the fingerprint of the state of a generated location: the `declarations` of its fields and inputs, the types of the
/// program, and its key closures.
pub fn generated_state(plan: &PhysicalPlan, at: LocationId, mut declarations: TokenStream) -> u64 {
    declarations.extend(types(plan));
    for id in plan.order().filter(|id| plan.at(*id) == at) {
        if let Op::KeyBy(key) | Op::Quorum { key, .. } = plan.op(id) {
            key.closure().to_tokens(&mut declarations);
        }
    }
    hash_tokens(declarations, HASH_START)
}

/// The fingerprints of a plan that runs on native operators.
#[derive(Clone, Debug)]
pub struct Native {
    /// The fingerprint of each channel: its position, endpoints, key and element type.
    pub channels: Vec<u64>,
    /// The element type, with its definitions, of each operator that sends, writes a log or recovers one.
    pub elements: BTreeMap<OperatorId, String>,
    types: u64,
}

impl Native {
    /// Computes the fingerprints of a plan.
    pub fn of(plan: &PhysicalPlan) -> Self {
        let (items, topology) = (Items::types(&plan.program), &plan.topology);
        // A type that is not fully known may change with any part of the program.
        let unknown = format!("plan {:x}", self::plan(plan));
        let element = |id: OperatorId| {
            let ty = plan.streams[id.index()].element.to_string();
            let is_known = !ty.split(|letter: char| !letter.is_alphanumeric() && letter != '_').any(|word| word == "_");
            (id, ty.parse().ok().filter(|_| is_known).map_or_else(|| unknown.clone(), |ty| items.text(ty)))
        };
        let logs = topology.logs.iter().flat_map(|log| log.readers.iter().copied().chain([log.id]));
        let elements: BTreeMap<_, _> = topology.channels.iter().map(|it| it.id).chain(logs).map(element).collect();
        let endpoint = |role: u16| {
            let at = LocationId::new(role.into());
            let process = topology.roles[at.index()].process.map(|number| {
                let process = &topology.processes[usize::from(number)];
                (number, &process.name, process.members, process.parts)
            });
            (role, plan.location_name(at), topology.members(at), process)
        };
        let fingerprint = |channel @ Channel { id, number, name, .. }: &Channel| {
            let (op, ends) = (operator(plan, channel), channel.roles.map(endpoint));
            let keys: Vec<&str> = channel.key().iter().map(|key| key.text()).collect();
            hash_text(HASH_START, &format!("{number} {name} {op} {ends:?} {keys:?} {}", elements[id]))
        };
        let channels = topology.channels.iter().map(fingerprint).collect();
        Self { channels, elements, types: hash_tokens(types(plan), HASH_START) }
    }

    /// Returns the fingerprint of the state of a process, given the name, section, operator and key of each piece.
    pub fn state<'a>(&self, pieces: impl Iterator<Item = [&'a str; 4]>) -> u64 {
        pieces.fold(self.types, |hash, piece| hash_text(hash, &format!("{};", piece.join(" "))))
    }
}

/// Returns the code that gives the messages of locks their meaning, if `channel` carries them.
///
/// These messages contain encoded entries, and their position in the list of an event's keys. Their own type shows neither.
fn locks(plan: &PhysicalPlan, channel: &Channel) -> Option<TokenStream> {
    plan.op(channel.id).idiom().filter(|idiom| *idiom == suki_ir::Idiom::LockChannel)?;
    let wiring = Wiring::all(&plan.program).into_iter().find(|wiring| wiring.channel == channel.id)?;
    let scan = LockedScan::of(plan.op(wiring.scan))?;
    let protocol = scan.may_have_many_keys().then(|| quote::quote!(many_keys));
    let LockedScan { init, step, keys, tables, .. } = scan;
    let mut tokens = TokenStream::from_iter([init, keys, tables].map(|it| it.closure().into_token_stream()));
    tokens.extend(step.closure().inputs.first().map(ToTokens::to_token_stream));
    tokens.extend(types(plan));
    tokens.extend(protocol);
    Some(tokens)
}

/// Returns the name of a channel's operator, with the way in which the receiver assigns keys to partitions, and fields to the parts of
/// its handlers. A process can replace another one without a migration only if these are the same.
fn operator(plan: &PhysicalPlan, channel: &Channel) -> String {
    let there = plan.order().filter(|id| plan.program.root_of(plan.at(*id)) == plan.program.root_of(channel.to));
    let shares = String::from_iter(there.filter_map(|id| Some(HandlerPart::of(plan.op(id))?.share())));
    format!("{}{}{shares}", plan.op(channel.id).name(), plan.topology.partitions(channel.to).marker())
}

fn types(plan: &PhysicalPlan) -> TokenStream {
    types_and_constants(&plan.program).map(|(_, item)| item.into_token_stream()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use suki_ir::locks;

    /// Returns the fingerprint of the channel of a scan with locks, after a change of its text.
    fn of_locks(from: &str, to: &str) -> Option<u64> {
        let texts =
            ["|| Books::default()", "|books, x, out| out.push(x)", "|x| x.1", "|x, keys| keys.lock(&x.1)", "|s, _| s"];
        let [init, step, route, keys, tables] = texts.map(locks::closure);
        let scan = LockedScan { init, step, route, keys, tables }.op("(ClientId, u64)");
        let [init, step] = [0, 1].map(|at| scan.closures()[at].to_string());
        let text = format!(
            "struct Account {{ balance: u32 }} type Books = std::collections::BTreeMap<u64, Account>;
            process p; external clients; helper h of p[2];
            let effects = clients.input::<u64>(\"in\").send(h, |x| x.1).map({}).union(sent).arrival_order().scan({init}, {step});
            let sent = effects.filter_map({}).send(h, {});
            clients.output(\"out\", effects.filter_map({}));",
            locks::START,
            locks::MESSAGES,
            locks::ROUTE,
            locks::RESULTS
        );
        let plan = PhysicalPlan::of(&suki_ir::parse(&text.replace(from, to)).0);
        let channel = plan.topology.channels.iter().position(|channel| locks(&plan, channel).is_some());
        channel.map(|at| generated_channels(&plan, |_| TokenStream::new())[at])
    }

    #[test]
    fn messages_of_locks_depend_on_the_listed_keys_and_the_types_of_entries() {
        let unchanged = of_locks("process", "process").expect("it has such a channel");
        assert_eq!(of_locks("out.push(x)", "out.extend([x])"), Some(unchanged));
        assert_ne!(of_locks("lock(&x.1)", "lock(&x.0)"), Some(unchanged));
        assert_ne!(of_locks("u32", "u64"), Some(unchanged));
    }
}
