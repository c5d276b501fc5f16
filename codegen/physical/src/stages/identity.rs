//! Semantic hashes of the streams in scopes, by which a migration recognizes their state.
//!
//! A plan adds channels, moves operators across them and splits aggregates, and `recent` is a long chain of equal operators. The hash
//! of a stream therefore covers all operators before it that every plan has, each with its distance.

use std::collections::{BTreeSet, VecDeque};
use suki_ir::state::{Items, own_meaning};
use suki_ir::{HASH_START, Idiom, Kind, Op, OperatorId, Program, Stream, hash_text};

/// By written operator: its own hash, unless plans may add or remove it.
#[derive(Clone, Debug)]
pub(super) struct Identities(Vec<Option<u64>>);

impl Identities {
    pub fn of(program: &Program, streams: &[Stream]) -> Self {
        let items = Items::of(program);
        // The location of an operator depends on the plan.
        let unplaced: Vec<Stream> = streams
            .iter()
            .map(|it| Stream {
                at: it.scope.map_or(it.at, |scope| program.tick(program.epoch_of(scope)).at),
                ..it.clone()
            })
            .collect();
        let own =
            |id| (!depends_on_plan(&program.operator(id).op)).then(|| own_meaning(program, &unplaced, &items, id));
        Self(program.operator_ids().map(own).collect())
    }

    /// Returns the hash of a written stream.
    pub fn get(&self, program: &Program, id: OperatorId) -> u64 {
        let (mut open, mut seen, mut found) = (VecDeque::from([(id, 0_u32)]), BTreeSet::new(), BTreeSet::new());
        while let Some((id, distance)) = open.pop_front() {
            if !seen.insert(id) {
                continue;
            }
            let (operator, own) = (program.operator(id), self.0[id.index()]);
            found.extend(own.map(|own| (distance, own)));
            // Partial aggregation repeats an aggregate and its key.
            if own.is_none() || operator.op.kind() == Kind::Aggregate || matches!(operator.op, Op::KeyBy(_)) {
                operator.inputs.iter().for_each(|input| open.push_front((*input, distance)));
            } else {
                open.extend(operator.inputs.iter().map(|input| (*input, distance + 1)));
            }
        }
        found.iter().fold(HASH_START, |hash, (distance, own)| hash_text(hash, &format!("{distance} {own}")))
    }
}

fn depends_on_plan(op: &Op) -> bool {
    matches!(op, Op::Unordered | Op::Entries | Op::Values)
        || matches!(op.kind(), Kind::Hop | Kind::Move)
        || matches!(op.idiom(), Some(Idiom::Lift | Idiom::Rekey | Idiom::Sum | Idiom::KeyedSum | Idiom::Merge))
}
