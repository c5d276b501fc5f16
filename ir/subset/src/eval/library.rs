//! The listed methods of the standard library. Each is deterministic, ends, and panics only as its [`Needs`] state.
//!
//! No method of a number takes `&mut self`: a step may call them on a number in its state. A method is listed only for
//! the numbers that have it, because a trait could define it for the others.

use crate::items::is_listed;
use crate::types::{Container, Type};
use Shape::{Bool, Closure, Free, Int, Item, Items, Iter, Key, Opt, Owned, Pair, Pattern, Ref, Text, This, Unit, Val};

/// The type of a parameter or result, in terms of the receiver's type.
#[derive(Clone, Copy)]
pub(super) enum Shape {
    /// The receiver's type without references.
    This,
    /// Its first and second type argument.
    Key,
    Val,
    /// The type of the items of an iterator, option or collection.
    Item,
    /// That type behind one reference.
    Owned,
    /// The method's own type parameter.
    Free,
    Bool,
    Char,
    Text,
    Unit,
    Int(&'static str),
    Ref(&'static Shape),
    Opt(&'static Shape),
    Iter(&'static Shape),
    List(&'static Shape),
    Fallible(&'static Shape),
    Pair(&'static Shape, &'static Shape),
    /// A string or a `char`.
    Pattern,
    /// A collection or an iterator with items of the type `Free`.
    Items,
    Closure(&'static [Shape], &'static Shape),
}

/// The condition under which a method is listed or cannot panic.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Needs {
    Nothing,
    /// It panics on overflow.
    Overflow,
    /// Its argument must be a positive constant.
    Positive,
    /// Its argument, a size to allocate, must be a constant.
    Constant,
    /// Its two arguments must be ascending constants.
    Bounds,
    /// The receiver, or its items, must have derived comparisons.
    Comparable,
    /// The keys of the map or set must be keys in the sense of the subset.
    Keys,
    /// The stated result type must be a listed collection.
    Collection,
    /// The stated result type must be a number.
    Number,
}

pub(super) struct Method {
    names: &'static str,
    pub takes: &'static [Shape],
    pub gives: Shape,
    pub needs: Needs,
}

const fn total(names: &'static str, takes: &'static [Shape], gives: Shape) -> Method {
    needing(Needs::Nothing, names, takes, gives)
}

const fn needing(needs: Needs, names: &'static str, takes: &'static [Shape], gives: Shape) -> Method {
    Method { names, takes, gives, needs }
}

const SIZE: Shape = Int("usize");
const U32: Shape = Int("u32");
const STR: Shape = Ref(&Text);
const TEST: Shape = Closure(&[Item], &Bool);
const TEST_BORROWED: Shape = Closure(&[Ref(&Item)], &Bool);

const INTEGERS: &[Method] = &[
    total("min max saturating_add saturating_mul saturating_sub wrapping_add wrapping_mul wrapping_sub", &[This], This),
    total("checked_add checked_div checked_mul checked_rem checked_sub", &[This], Opt(&This)),
    total("rotate_left rotate_right saturating_pow wrapping_pow wrapping_shl wrapping_shr", &[U32], This),
    total("reverse_bits swap_bytes wrapping_neg", &[], This),
    total("count_ones leading_zeros trailing_zeros", &[], U32),
    total("to_string", &[], Text),
    needing(Needs::Overflow, "pow", &[U32], This),
    needing(Needs::Positive, "div_euclid rem_euclid", &[This], This),
    needing(Needs::Bounds, "clamp", &[This, This], This),
    total("checked_ilog10 checked_ilog2", &[], Opt(&U32)),
];

const SIGNED: &[Method] = &[
    needing(Needs::Overflow, "abs", &[], This),
    total("is_negative is_positive", &[], Bool),
    total("signum", &[], This),
];

const UNSIGNED: &[Method] = &[
    needing(Needs::Positive, "div_ceil", &[This], This),
    total("abs_diff", &[This], This),
    total("is_multiple_of", &[This], Bool),
    total("is_power_of_two", &[], Bool),
];

const FLOATS: &[Method] = &[total("abs ceil floor round sqrt trunc", &[], This), total("is_finite is_nan", &[], Bool)];

const ASCII: &[Method] = &[
    total(
        "is_ascii is_ascii_alphabetic is_ascii_alphanumeric is_ascii_digit is_ascii_hexdigit is_ascii_lowercase is_ascii_uppercase is_ascii_whitespace",
        &[],
        Bool,
    ),
    total("to_ascii_lowercase to_ascii_uppercase", &[], This),
];

const LETTERS: &[Method] = &[
    total("is_alphabetic is_alphanumeric is_lowercase is_numeric is_uppercase is_whitespace", &[], Bool),
    total("to_string", &[], Text),
];

const TEXTS: &[Method] = &[
    total("to_ascii_lowercase to_ascii_uppercase to_lowercase to_uppercase", &[], Text),
    total("trim trim_end trim_start", &[], STR),
    total("trim_end_matches trim_matches trim_start_matches", &[Pattern], STR),
    total("strip_prefix strip_suffix", &[Pattern], Opt(&STR)),
    total("rsplit_once split_once", &[Pattern], Opt(&Pair(&STR, &STR))),
    total("contains ends_with starts_with", &[Pattern], Bool),
    total("eq_ignore_ascii_case", &[STR], Bool),
    total("find rfind", &[Pattern], Opt(&SIZE)),
    total("replace", &[Pattern, STR], Text),
    total("len", &[], SIZE),
    total("is_ascii is_empty", &[], Bool),
    total("as_bytes", &[], Ref(&Shape::List(&Int("u8")))),
    total("bytes", &[], Iter(&Int("u8"))),
    total("chars", &[], Iter(&Shape::Char)),
    total("char_indices", &[], Iter(&Pair(&SIZE, &Shape::Char))),
    total("lines split_whitespace", &[], Iter(&STR)),
    total("rsplit split", &[Pattern], Iter(&STR)),
    total("splitn", &[SIZE, Pattern], Iter(&STR)),
    total("push", &[Shape::Char], Unit),
    total("push_str", &[STR], Unit),
    total("make_ascii_lowercase make_ascii_uppercase", &[], Unit),
    needing(Needs::Constant, "repeat", &[SIZE], Text),
    needing(Needs::Number, "parse", &[], Shape::Fallible(&Free)),
];

const OPTIONS: &[Method] = &[
    total("is_none is_some", &[], Bool),
    total("is_none_or is_some_and", &[TEST], Bool),
    total("as_ref", &[], Opt(&Ref(&Item))),
    total("cloned copied", &[], Opt(&Owned)),
    total("unwrap_or", &[Item], Item),
    total("or", &[This], This),
    total("filter", &[TEST_BORROWED], This),
    total("map", &[Closure(&[Item], &Free)], Opt(&Free)),
    total("and_then", &[Closure(&[Item], &Opt(&Free))], Opt(&Free)),
    total("map_or", &[Free, Closure(&[Item], &Free)], Free),
    total("unwrap_or_else", &[Closure(&[], &Item)], Item),
    total("or_else", &[Closure(&[], &This)], This),
    total("map_or_else", &[Closure(&[], &Free), Closure(&[Item], &Free)], Free),
];

const TEXT_OPTIONS: &[Method] = &[total("as_deref", &[], Opt(&STR))];

const RESULTS: &[Method] = &[
    total("is_err is_ok", &[], Bool),
    total("is_ok_and", &[TEST], Bool),
    total("ok", &[], Opt(&Key)),
    total("unwrap_or", &[Key], Key),
];

const COLLECTIONS: &[Method] = &[total("len", &[], SIZE), total("is_empty", &[], Bool)];

const SEQUENCES: &[Method] = &[total("iter", &[], Iter(&Ref(&Item))), total("into_iter", &[], Iter(&Item))];

const LISTS: &[Method] = &[
    total("first last", &[], Opt(&Ref(&Item))),
    total("get", &[SIZE], Opt(&Ref(&Item))),
    total("push", &[Item], Unit),
    total("to_vec", &[], Shape::List(&Item)),
    total("reverse", &[], Unit),
    needing(Needs::Comparable, "contains", &[Ref(&Item)], Bool),
    needing(Needs::Comparable, "dedup sort sort_unstable", &[], Unit),
];

const TEXT_LISTS: &[Method] = &[total("concat", &[], Text), total("join", &[STR], Text)];

const SETS: &[Method] = &[needing(Needs::Keys, "contains", &[Ref(&Key)], Bool)];

const MAPS: &[Method] = &[
    needing(Needs::Keys, "contains_key", &[Ref(&Key)], Bool),
    needing(Needs::Keys, "get", &[Ref(&Key)], Opt(&Ref(&Val))),
];

const SORTED_MAPS: &[Method] = &[
    total("iter", &[], Iter(&Pair(&Ref(&Key), &Ref(&Val)))),
    total("keys", &[], Iter(&Ref(&Key))),
    total("values", &[], Iter(&Ref(&Val))),
];

const ITERATORS: &[Method] = &[
    total("into_iter rev", &[], This),
    total("skip take", &[SIZE], This),
    total("filter skip_while take_while", &[TEST_BORROWED], This),
    total("cloned copied", &[], Iter(&Owned)),
    total("enumerate", &[], Iter(&Pair(&SIZE, &Item))),
    total("chain", &[Items], This),
    total("zip", &[Items], Iter(&Pair(&Item, &Free))),
    total("map", &[Closure(&[Item], &Free)], Iter(&Free)),
    total("filter_map", &[Closure(&[Item], &Opt(&Free))], Iter(&Free)),
    total("flat_map", &[Closure(&[Item], &Items)], Iter(&Free)),
    total("fold", &[Free, Closure(&[Free, Item], &Free)], Free),
    total("all any", &[TEST], Bool),
    total("position", &[TEST], Opt(&SIZE)),
    total("find", &[TEST_BORROWED], Opt(&Item)),
    total("find_map", &[Closure(&[Item], &Opt(&Free))], Opt(&Free)),
    total("count", &[], SIZE),
    total("last next", &[], Opt(&Item)),
    total("nth", &[SIZE], Opt(&Item)),
    needing(Needs::Comparable, "max min", &[], Opt(&Item)),
    needing(Needs::Collection, "collect", &[], Free),
    needing(Needs::Number, "sum", &[], Free),
];

const MEMBERS: &[Method] = &[total("index", &[], U32)];
const CLIENTS: &[Method] = &[total("number", &[], Int("u64"))];

/// Finds a listed method of a type.
pub(super) fn find(receiver: &Type, name: &str) -> Option<&'static Method> {
    let tables: &[&[Method]] = match receiver.peeled() {
        Type::Int(Some("u8")) => &[INTEGERS, UNSIGNED, ASCII],
        Type::Int(Some(name)) if name.starts_with('u') => &[INTEGERS, UNSIGNED],
        Type::Int(Some(_)) => &[INTEGERS, SIGNED],
        Type::Int(None) => &[INTEGERS],
        Type::Float(_) => &[FLOATS],
        Type::Char => &[LETTERS, ASCII],
        Type::Text => &[TEXTS],
        Type::Id("MemberId") => &[MEMBERS],
        Type::Id("ClientId") => &[CLIENTS],
        Type::Std(container, arguments) => match container {
            Container::Option if arguments[0] == Type::Text => &[OPTIONS, SEQUENCES, TEXT_OPTIONS],
            Container::Option => &[OPTIONS, SEQUENCES],
            Container::Result => &[RESULTS],
            Container::Vec | Container::Array if *arguments[0].peeled() == Type::Text => {
                &[COLLECTIONS, SEQUENCES, LISTS, TEXT_LISTS]
            }
            Container::Vec | Container::Array => &[COLLECTIONS, SEQUENCES, LISTS],
            Container::VecDeque => &[COLLECTIONS, SEQUENCES],
            Container::BTreeSet => &[COLLECTIONS, SEQUENCES, SETS],
            Container::BTreeMap => &[COLLECTIONS, MAPS, SORTED_MAPS],
            // Hashed collections are not iterated: their order is not a function of their value.
            Container::HashSet => &[COLLECTIONS, SETS],
            Container::HashMap => &[COLLECTIONS, MAPS],
            Container::Iterator => &[ITERATORS],
        },
        _ => &[],
    };
    tables.iter().copied().flatten().find(|method| is_listed(method.names, name))
}

/// Returns the type of the items of a value whose iteration ends and is deterministic.
pub(super) fn item(ty: &Type) -> Option<Type> {
    match ty.container()? {
        Container::HashMap | Container::HashSet | Container::Result => None,
        Container::BTreeMap => Some(Type::Tuple(ty.peeled().children().to_vec())),
        _ => Some(ty.argument(0)),
    }
}

impl Shape {
    /// Instantiates the shape for a receiver and for the method's type parameter.
    pub fn of(&self, receiver: &Type, free: &Type) -> Type {
        let inner = |shape: &Shape| shape.of(receiver, free);
        match self {
            This => receiver.peeled().clone(),
            Key | Item => receiver.argument(0),
            Val => receiver.argument(1),
            Owned => match receiver.argument(0) {
                Type::Ref(item) => *item,
                item => item,
            },
            Free => free.clone(),
            Bool => Type::Bool,
            Shape::Char => Type::Char,
            Text => Type::Text,
            Unit => Type::UNIT,
            Int(name) => Type::Int(Some(name)),
            Ref(shape) => inner(shape).reference(),
            Opt(shape) => Type::of(Container::Option, inner(shape)),
            Iter(shape) => Type::of(Container::Iterator, inner(shape)),
            Shape::List(shape) => Type::of(Container::Vec, inner(shape)),
            Shape::Fallible(shape) => Type::of(Container::Result, inner(shape)),
            Pair(a, b) => Type::Tuple(vec![inner(a), inner(b)]),
            Pattern | Items | Closure(..) => Type::Other,
        }
    }

    /// Returns the type that an argument of this shape gives to the method's type parameter.
    pub fn free(&self, argument: &Type) -> Type {
        match self {
            Free => argument.clone(),
            Opt(inner) => inner.free(&argument.argument(0)),
            Closure(_, result) => result.free(argument),
            Items => item(argument).unwrap_or(Type::Other),
            _ => Type::Infer,
        }
    }
}
