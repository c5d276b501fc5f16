//! Rules, statements and changes in plain words.

use suki_driver::alternatives::Change;
use suki_ir::connectors::written_name;
use suki_ir::{Op, OperatorId, Order, Program, Retries, Stream};
use suki_optimizer::RuleUse;
use suki_rewrites::language::condition::Condition;

/// Rules whose uses say the same to a reader: what an operator needs to be where it is.
const ORDINARY: &str = "implement";

/// Describes what uses of the rule `name` do to a program.
pub fn effect(name: &str) -> &'static str {
    let effect = suki_rewrites::rules().iter().find(|rule| rule.name == name).and_then(|rule| rule.effect);
    effect.unwrap_or("operators and messages that are unchanged or follow their inputs")
}

/// What a condition of the rules forbids, and what a program can say so that it does not stand in the way.
pub fn condition(condition: Condition) -> (&'static str, &'static str) {
    match condition {
        Condition::StateInFamily => ("state stays in its fault domain", "move it to its own location, with send"),
        Condition::OrderOnWire => {
            ("ordered streams are not partitioned", "unordered() where order does not matter, key_by for order per key")
        }
        Condition::KeyDetermined => {
            ("state is partitioned only by a function of its key", "#[unique(..)] or #[fd(a -> b)], if it holds")
        }
        Condition::SameKeyBothSides => {
            ("both sides of a join are partitioned by the same key", "join by a key that both sides have")
        }
        Condition::OneOracleOneMachine => {
            ("each order is chosen at one instance", "key_by before arrival_order, if only the order per key matters")
        }
        Condition::TickGroupWhole => ("a tick is not split", "the work that needs no atomicity outside the tick"),
        Condition::StutterInvariant => (
            "an element that a tick drops may still trigger it",
            "filter before batch, or make a tick without input emit and change nothing",
        ),
        Condition::WatermarkEverywhere => ("a watermark reaches every partition", "a less frequent watermark"),
        Condition::CanonicalKey => (
            "a key has a known type, and equal keys have equal encodings",
            "a key of integers, strings, or structs of them, with a type annotation at the `let` if needed",
        ),
        Condition::ClientsDoNotChange => {
            ("clients keep sending to one address", "no #[fixed_address], if clients may choose the instance by a key")
        }
        Condition::OneOutputPerInput => (
            "work moves to the sender only with at most one output per input",
            "map or filter_map instead of flat_map before the send",
        ),
        Condition::OwnIdStays => ("a closure that reads its ID stays put", "pass the ID as a field of the element"),
        Condition::InductiveFacts => {
            ("facts about feedback are not inferred", "declare the fact on the feedback stream")
        }
        Condition::SenderOrder => (
            "each sender's elements reach stateful operators in order",
            "unordered() after the send, if that order does not matter",
        ),
        Condition::WatermarkBehindData => (
            "a watermark does not overtake its data",
            "in_order() before a watermark that comes from the operator's own results; for any other watermark, unordered() on the data, if late elements may be dropped",
        ),
        Condition::SiblingsTogether => (
            "a tick or scan sees all results of one element or none",
            "unordered() after the flat_map, scan or join, or on each branch of the fork, if it may see only some of them",
        ),
        Condition::CommitsCoverState => (
            "a synced result waits for all state that its input reaches",
            "one key for all state of an input, or #[volatile] on state that need not survive a crash",
        ),
        Condition::RequestsFirst => (
            "a caller who repeats a key cannot get the result of another",
            "`.unordered()` before the requests fork; or keys from `.arrival_order().enumerate().unordered()`, and no #[unique] before the \
             join's requests",
        ),
        Condition::ItemsFirst => (
            "recovered elements and the items of source_iter come before all inputs",
            "put the items in the initial state of the scan, or in a join",
        ),
        Condition::AuthorAllowsFusion => ("fault domains are fused only with the author's consent", "colocate(a, b);"),
        Condition::ClosedTypes => {
            ("operators whose types are inferred from their readers stay as written", "a type annotation at the `let`")
        }
        Condition::TransparentTypes => (
            "only types with a lossless encoding are sent or routed",
            "#[transparent] on the type, if every value survives encoding",
        ),
        Condition::TotalClosures => (
            "a closure that may panic stays where it is written",
            "avoid unwrap, indexing and division by a variable, or put the operator before the send or join",
        ),
        Condition::GapsUnobservable => (
            "after a crash of its sender, a sequence that was sent has no gaps",
            "unordered() before the send, if a later element may arrive without an earlier one",
        ),
        Condition::ReadersDistribute => (
            "a merge is partitioned only on a single path to a lattice output",
            "output the merged value itself, or keep one lattice value per key",
        ),
        Condition::StateIsFreed => {
            ("a plan does not retain state that the program frees", "filter both inputs before the join")
        }
    }
}

/// [`condition`] for a program, which may not have what its words speak of.
pub fn condition_in(program: &Program, of: Condition) -> (&'static str, &'static str) {
    let (what, how) = condition(of);
    let decides = program.operators.iter().any(|operator| operator.op == Op::ArrivalOrder);
    match of {
        Condition::OneOracleOneMachine if !decides => {
            ("a global aggregate is computed at one instance", "aggregate per key: key_by before it")
        }
        _ => (what, how),
    }
}

/// The rules used, those of [`ORDINARY`] counted together at the end.
pub fn uses(rules: &[RuleUse]) -> Vec<(&'static str, usize)> {
    let (ordinary, notable): (Vec<&RuleUse>, Vec<&RuleUse>) =
        rules.iter().partition(|rule| rule.name.starts_with("implement-") || ["enter", "refer"].contains(&rule.name));
    let mut uses: Vec<(&str, usize)> = notable.iter().map(|rule| (rule.name, rule.times)).collect();
    let together = ordinary.iter().map(|rule| rule.times).sum();
    if together > 0 {
        uses.push((ORDINARY, together));
    }
    uses
}

/// Describes the order of a stream.
pub fn order(stream: &Stream) -> &'static str {
    match stream.order {
        Order::Total => "ordered",
        Order::PerKey => "ordered per key",
        Order::None => "unordered",
    }
}

/// Describes how often each element of a stream arrives.
pub fn retries(stream: &Stream) -> &'static str {
    match stream.retries {
        Retries::ExactlyOnce => "exactly once",
        Retries::AtLeastOnce => "at least once",
    }
}

/// Words with commas, and `and` before the last.
pub fn in_a_row(words: &[String]) -> String {
    match words {
        [before @ .., last] if !before.is_empty() => format!("{} and {last}", before.join(", ")),
        _ => words.concat(),
    }
}

/// Describes what the author gives up with an `unordered()` after `operator`.
pub fn unordered_promise(program: &Program, operator: OperatorId) -> String {
    let mut promise = format!("the output order of `{}` does not matter", written_name(&program.operator(operator).op));
    if suki_rewrites::encode(program, &suki_ir::infer(program).0, Default::default()).carries_siblings(operator) {
        promise += ", and a tick or scan may see only some results of one element";
    }
    promise
}

/// Lists the single changes of which `change` consists.
pub fn parts(change: &Change) -> &[Change] {
    if let Change::Together { changes } = change { changes } else { std::slice::from_ref(change) }
}

/// How the statement begins that an operator stands in.
pub fn statement(program: &Program, operator: OperatorId) -> String {
    let consumers = program.consumers();
    let mut at = operator;
    for _ in 0..program.operators.len() {
        let operator = program.operator(at);
        match (&operator.name, &operator.op, consumers[at.index()].first()) {
            (Some(name), ..) => return format!("let {name}"),
            (None, Op::Output { port, .. }, _) => return format!("output({port:?}, ..)"),
            (None, _, Some(next)) => at = *next,
            (None, _, None) => break,
        }
    }
    program.operator(operator).op.name().to_string()
}
