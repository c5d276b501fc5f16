//! Keys with arrays that serde cannot serialize. Generated code has a codec for them only in elements, structs and enums.

use crate::Subset;
use crate::items::Items;
use suki_ir::check::{Vocabulary, stage_type};
use suki_ir::{Closure, Op, Program, Span, Ty};

/// The length of the longest array that serde supports.
const LENGTH_MAX: u64 = 32;

/// Returns the vocabulary of a program in which the length of some array is not known to be supported.
pub(crate) fn vocabulary_if_long(program: &Program, items: &Items) -> Option<Vocabulary> {
    let is_long = |length: &str| {
        let known = length.parse().ok().or_else(|| items.numbers.get(length).copied());
        known.is_none_or(|length| length > LENGTH_MAX)
    };
    let before_brackets = crate::texts::rust_texts(program).flat_map(|text| text.rsplit(']').skip(1));
    let mut lengths = before_brackets.filter_map(|text| Some(text.rsplit('[').next()?.rsplit_once(';')?.1.trim()));
    lengths.any(is_long).then(|| Vocabulary::of(program))
}

fn is_supported(ty: &Ty) -> bool {
    match ty {
        Ty::Array(item, length) => length.is_some_and(|length| length <= LENGTH_MAX) && is_supported(item),
        Ty::Tuple(items) | Ty::Path(_, items) => items.iter().all(is_supported),
        Ty::Ref(item) => is_supported(item),
        Ty::Unknown => true,
    }
}

impl Subset {
    /// Returns whether generated code can serialize the result of the closure that `key` returns, for an `element`.
    pub fn can_serialize_key(&self, element: &Ty, key: impl FnOnce() -> String) -> bool {
        self.long_arrays.as_ref().is_none_or(|vocabulary| {
            match stage_type(vocabulary, &Op::KeyBy(Closure::from_canonical(key(), Span::NONE)), element) {
                Ty::Tuple(pair) => pair.first().is_none_or(is_supported),
                other => is_supported(&other),
            }
        })
    }
}
