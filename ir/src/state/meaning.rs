//! What streams mean, as hashes. Names of streams, and where they are computed, are not part of it.

use super::Items;
use crate::{HASH_START, Kind, Op, OperatorId, Program, Shape, Stream, TickKind, hash_text};
use quote::ToTokens;

/// How many operators before a stream count. Further ones tell no more streams apart, and each change would concern all that
/// is after it.
const STEPS: usize = 4;

/// The meaning of each stream.
#[derive(Debug)]
pub struct Meanings(Vec<u64>);

impl Meanings {
    /// Those of a program with these `streams`.
    pub fn of(program: &Program, streams: &[Stream]) -> Self {
        let items = Items::of(program);
        let own: Vec<u64> = program.operator_ids().map(|id| own_meaning(program, streams, &items, id)).collect();
        let mut meanings = own.clone();
        for _ in 0..STEPS {
            let next = program.operators.iter().zip(&own).map(|(operator, own)| {
                let mut inputs: Vec<u64> =
                    operator.inputs.iter().map(|input| meanings[unmoved(program, *input).index()]).collect();
                if matches!(operator.op, Op::Union) {
                    inputs.sort_unstable();
                }
                inputs.iter().fold(*own, |hash, input| hash_text(hash, &input.to_string()))
            });
            meanings = next.collect();
        }
        Self(meanings)
    }

    /// That of one stream.
    pub fn get(&self, id: OperatorId) -> u64 {
        self.0[id.index()]
    }
}

/// The stream that `id` only moves between a member and its helpers, or gives up the order of.
pub fn unmoved(program: &Program, mut id: OperatorId) -> OperatorId {
    // A cycle has a hop.
    while program.operator(id).op.kind() == Kind::Move || matches!(program.operator(id).op, Op::Unordered) {
        id = program.operator(id).inputs[0];
    }
    id
}

/// The hash of an operator with its closures, and all that these call.
pub fn own_meaning(program: &Program, streams: &[Stream], items: &Items, id: OperatorId) -> u64 {
    let op = match &program.operator(id).op {
        Op::RecoverPart { element, log, at, .. } => {
            &Op::Recover { element: element.clone(), log: log.clone(), at: *at }
        }
        op @ (Op::Read { .. } | Op::Write(_)) => &crate::scope::split::with_mark(op, false),
        op => op,
    };
    let domain = &program.location(program.root_of(streams[id.index()].at)).name;
    let start = hash_text(hash_text(HASH_START, op.name()), domain);
    let port = match op {
        Op::Input { port, .. } | Op::Output { port, .. } => port,
        Op::PersistTo { log } | Op::Recover { log, .. } => log,
        Op::Members { of, .. } => &program.location(*of).name,
        // The state of a window depends on its length.
        Op::Window { tick, .. } => match program.tick_kind(*tick) {
            TickKind::Windows { size_ms, .. } => &size_ms.to_string(),
            _ => "",
        },
        _ => "",
    };
    let start = hash_text(start, port);
    if op.kind() == Kind::Hop {
        // Its closure says to which part an element goes.
        return start;
    }
    let closures = op.closures().into_iter().map(|closure| closure.with_distinction(None).closure());
    closures.fold(start, |hash, closure| items.hash(closure.into_token_stream(), hash))
}

/// Returns the closure that computes the keys of a state, or an empty text if no operator directly before the state has one.
///
/// The text begins with `exchanged ` if the elements change their process in between. A snapshot may have no text in that case.
pub fn key_text(program: &Program, streams: &[Stream], id: OperatorId) -> String {
    let operator = program.operator(id);
    let is_keyed = matches!(streams[id.index()].shape, Shape::Keyed | Shape::RunningKeyed);
    match &operator.op {
        Op::Quorum { key, members, .. } => format!("{}, {members} votes", key.with_distinction(None)),
        op if is_keyed || matches!(op, Op::Join { .. }) => {
            let (mut before, mut prefix) = (program.operator(operator.inputs[0]), "");
            while matches!(before.op, Op::ArrivalOrder | Op::Unordered) || before.op.kind() == Kind::Move {
                prefix = if before.op.kind() == Kind::Move { "exchanged " } else { prefix };
                before = program.operator(before.inputs[0]);
            }
            if let Op::KeyBy(key) = &before.op {
                format!("{prefix}{}", key.with_distinction(None))
            } else {
                String::new()
            }
        }
        _ => String::new(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_is_found_before_an_exchange() {
        let text = "process p; helper h of p[2]; let x = p.interval(1s).key_by(|_| 0).exchange(h, |x| x.0).count();";
        let program = crate::parse(text).0;
        assert_eq!(key_text(&program, &crate::infer(&program).0, OperatorId(3)), "exchanged |_| 0");
    }

    /// The same source may get the attribute in a later version, whose state must still be recognized.
    #[test]
    fn the_attribute_distinct_changes_neither_hashes_nor_keys() {
        let describe = |mark: &str| {
            let text = format!("process p; let x = p.interval(1s).key_by({mark} move |_| 0).count();");
            let program = crate::text::tests::sound(&text);
            let (streams, count) = (crate::infer(&program).0, OperatorId(2));
            (Meanings::of(&program, &streams).get(count), key_text(&program, &streams, count))
        };
        assert_eq!(describe("#[distinct(2)]"), describe(""));
        assert_ne!(describe("#[cost_ns(2)]"), describe(""));
    }
}
