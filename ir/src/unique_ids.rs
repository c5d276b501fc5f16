//! The runtime's type `UniqueIds`, which a program can name without an import.

use crate::reach::reached;
use crate::state::Items;
use crate::{Kind, LocationId, Op, OperatorId, Program};
use quote::ToTokens;
use std::collections::BTreeSet;

/// The name of the type.
pub const TYPE: &str = "UniqueIds";

/// Returns whether an item or a closure of `program` has the name [`TYPE`]. The program may have declared it itself.
pub fn is_mentioned(program: &Program) -> bool {
    let closures = program.operators.iter().flat_map(|operator| operator.op.closures());
    let mut texts = program.items.iter().map(|item| item.text.as_str()).chain(closures.map(|closure| closure.text()));
    texts.any(has_name)
}

fn has_name(text: &str) -> bool {
    text.contains(TYPE)
        && text.split(|letter: char| !letter.is_alphanumeric() && letter != '_').any(|word| word == TYPE)
}

/// Lists the scans whose state may contain a source of IDs: its initializer or its stated type names [`TYPE`], directly or through items.
pub fn scans(program: &Program) -> BTreeSet<OperatorId> {
    let Some(items) = is_mentioned(program).then(|| Items::of(program)) else { return BTreeSet::new() };
    let has_ids = |id: &OperatorId| {
        let Op::Scan { init, step } = &program.operator(*id).op else { return false };
        let mut tokens = init.parsed().to_token_stream();
        tokens.extend(step.parsed().map(|step| step.inputs.first().to_token_stream()));
        items.with_items(tokens).iter().any(|tokens| has_name(&tokens.to_string()))
    };
    program.operator_ids().filter(has_ids).collect()
}

/// Lists the operators whose state the elements of `recovers` may rebuild, including those sources.
///
/// These elements also cross channels, unless the receiver is declared durable and so keeps its own state.
pub fn replaying(program: &Program, recovers: &[OperatorId]) -> BTreeSet<OperatorId> {
    let readers = program.consumers();
    // The checks also read programs whose locations have not all been resolved.
    let known = |at: LocationId| (at.index() < program.locations.len()).then_some(at);
    let rebuilds = |id: &OperatorId| {
        let op = &program.operator(*id).op;
        let receiver = op.target().and_then(known).and_then(|to| known(program.root_of(to)));
        op.kind() != Kind::Hop || receiver.is_some_and(|at| !program.location(at).wishes.durable)
    };
    reached(recovers.iter().copied(), |id| readers[id.index()].iter().copied().filter(rebuilds))
}
