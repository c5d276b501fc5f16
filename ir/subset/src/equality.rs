//! The equality of types: whether it is derived, and which parts of a key it fixes.

use crate::items::Items;
use crate::limits::DEPTH_MAX;
use crate::{Container, Reader, Type, Value};
use rustc_hash::FxHashSet;

impl Items {
    /// Returns whether values of a type are equal exactly if their encodings are.
    pub fn is_key(&self, ty: &Type) -> bool {
        self.is_derived(ty, false, &mut FxHashSet::default(), DEPTH_MAX)
    }

    /// Returns whether a struct derives its equality, order and hash. It cannot if it contains a float or a hash table.
    ///
    /// The text of a program in Rust has no `impl` blocks, and one instance of a generic struct may have its own. Other fields without an
    /// equality, such as a `BinaryHeap`, are refused as keys by the checks of the program.
    fn compares_fields(&self, ty: &Type) -> bool {
        let prevents = |ty: &Type| matches!(ty, Type::Float(_) | Type::Std(Container::HashMap | Container::HashSet, _));
        matches!(ty, Type::Own(name) if self.data.get(name).is_some_and(|data| !data.has_own_equality && !data.is_generic))
            && !self.has_part(ty, |_| true, prevents)
    }

    /// Returns whether comparing values of a type runs no code of the program or of another crate.
    pub fn is_comparable(&self, ty: &Type) -> bool {
        self.is_derived(ty, true, &mut FxHashSet::default(), DEPTH_MAX)
    }

    fn is_derived<'a>(&'a self, ty: &'a Type, floats: bool, seen: &mut FxHashSet<&'a str>, depth: u32) -> bool {
        let Some(depth) = depth.checked_sub(1) else { return false };
        match ty {
            Type::Other | Type::Infer => false,
            Type::Std(Container::HashMap | Container::HashSet | Container::Iterator | Container::Result, _) => false,
            Type::Float(_) => floats,
            Type::Own(name) if !seen.insert(name) => true,
            Type::Own(name) => self.data.get(name).is_some_and(|data| {
                let mut fields = data.constructors.iter().flat_map(|(_, fields)| fields);
                // A type with a float derives no `Ord`, and the text of a program in Rust does not show one that is written by hand.
                !data.has_own_equality && fields.all(|(_, ty)| self.is_derived(ty, false, seen, depth))
            }),
            other => other.children().iter().all(|child| self.is_derived(child, floats, seen, depth)),
        }
    }
}

impl Reader<'_> {
    /// Returns whether two elements whose keys are equal have the same `value`. The key is the field `group` of the element, or all of it.
    ///
    /// That holds for any function of a key with a [hashable](Self::hashable) type. Otherwise `value` may read only hashable fields, and
    /// each struct around them must have a derived equality. Equal keys then have equal fields, whatever the other fields are.
    pub fn follows_from_equality(&self, group: &Value, value: &Value) -> bool {
        match value {
            _ if self.is_compared(group, value) && self.hashable(value).is_ok() => true,
            Value::Element | Value::Unknown(_) => false,
            _ => value.parts().into_iter().all(|part| self.follows_from_equality(group, part)),
        }
    }

    /// Returns whether `value` is `group`, or a field that the equality of `group` compares.
    fn is_compared(&self, group: &Value, value: &Value) -> bool {
        let compares_fields = |of: &Value| match self.type_of(of).peeled() {
            ty @ Type::Own(_) => self.subset.items.compares_fields(ty),
            ty => matches!(ty, Type::Tuple(_)),
        };
        value == group || matches!(value, Value::Field(of, _) if compares_fields(of) && self.is_compared(group, of))
    }
}
