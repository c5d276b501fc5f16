//! Conventions for combiners: the ticks that a plan adds for partial aggregation.
//!
//! A combiner reduces each batch of a stream to partial results, which the program's own aggregate then merges. It consists of
//! ordinary operators. The back ends and the reference interpreter recognize it by the names and closures defined here.

mod merge;

pub use merge::{CONTENT, Combine, FieldPath, ITEMS, VALUES, field_access, merged_parts, merging_step};

use crate::{Kind, Op, OperatorId, Program, Stream};

/// The start of the name of a combiner's tick.
pub const TICK_PREFIX: &str = "combiner_";
/// The suffix that turns the name of an aggregate into the name of its copy in a combiner.
pub const PARTIAL_SUFFIX: &str = "_partial";

/// The `flat_map` closure that turns a partial result into a collection.
pub const LIFT: &str = "|partial| [partial]";
/// The `key_by` closure for pairs of a key and a partial result.
pub const REKEY: &str = "|(key, _)| key.clone()";
/// The initializer of a `fold` that adds partial counts.
pub const ZERO: &str = "|| 0u64";
/// The step of a `fold` that adds partial counts.
pub const SUM: &str = "#[commutative] |merged, partial| *merged += partial";
/// The step of a keyed `fold` that adds partial counts.
pub const KEYED_SUM: &str = "#[commutative] |merged, (_, partial)| *merged += partial";

fn is_inside(program: &Program, stream: &Stream) -> bool {
    stream.clock.is_some_and(|tick| program.tick(tick).name.starts_with(TICK_PREFIX))
}

/// Returns whether an operator takes partial results out of a combiner. Those of one instance stay in order.
pub fn is_exit(program: &Program, streams: &[Stream], id: OperatorId) -> bool {
    let operator = program.operator(id);
    operator.op == Op::AllTicks && operator.inputs.iter().any(|input| is_inside(program, &streams[input.index()]))
}

/// Returns the aggregate in a combiner whose partial results `id` merges. It has the operator and the key that the source
/// program has in place of `id`.
pub fn partial_of(program: &Program, streams: &[Stream], id: OperatorId) -> Option<OperatorId> {
    let merge = program.operator(id);
    let name = merge.name.as_deref().filter(|_| merge.op.kind() == Kind::Aggregate)?;
    program.operator_ids().find(|other| {
        let partial = program.operator(*other);
        partial.name.as_deref().and_then(|own| own.strip_suffix(PARTIAL_SUFFIX)) == Some(name)
            && partial.op.kind() == Kind::Aggregate
            && is_inside(program, &streams[other.index()])
    })
}
