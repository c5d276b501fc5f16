//! The operators that a plan adds around an aggregate to combine its input, for the closures of [`suki_ir::combiner`].

use super::{entries, flat_map, fold, key_by, keyed_fold, max, values};
use crate::native::data::{Element, Key};
use crate::native::make::Make;
use suki_ir::{Idiom, Op};

/// Returns an operator for partial results of type `A`.
pub(super) fn unkeyed<A: Element>(op: &Op) -> Option<Make> {
    (op.idiom()? == Idiom::Lift).then(|| flat_map(|partial: A| [partial]))
}

/// Returns an operator for partial results of type `A` with keys of type `K`.
pub(super) fn keyed<K: Key, A: Element>(op: &Op) -> Option<Make> {
    match op {
        Op::Values => Some(values::<K, A>()),
        Op::Entries => Some(entries::<K, A>()),
        _ if op.idiom()? == Idiom::Rekey => Some(key_by(|(key, _): &(K, A)| key.clone())),
        _ if op.idiom()? == Idiom::KeyedSum => {
            Some(keyed_fold::<K, (K, u64), u64>(|| 0, |merged, (_, partial)| *merged += partial))
        }
        _ => None,
    }
}

/// Returns an operator for partial counts and watermarks of type `u64`.
pub(in crate::native) fn numbers(op: &Op) -> Option<Make> {
    match op {
        Op::Max => Some(max::<u64>()),
        _ if op.idiom()? == Idiom::Sum => Some(fold(|| 0_u64, |merged, partial: u64| *merged += partial)),
        _ => unkeyed::<u64>(op),
    }
}
