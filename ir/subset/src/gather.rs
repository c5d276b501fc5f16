//! The operators by which a barrier gathers the partial results of rare events, and merges those of each version.
//!
//! A first `scan` sees the results of a partition between marks for the begin and the end of each rare event. It passes on ordinary
//! results, and packs those of a gathered event into one message with its version. An `exchange` by version brings the messages of
//! all partitions to a second `scan`, which emits nothing before it has merged all of them. Every partition takes the same branches
//! in a rare event, so the messages of one version have equally many results, which differ only in their partial values.

use crate::monoid::Monoid;
use crate::names::Resolved;
use crate::{Subset, Value};
use suki_ir::barrier::Step;
use suki_ir::{Closure, LocationId, Op, Operator, OperatorId, Quoted, Span, Ty};

/// The variables of the closures, and the standard names that they use.
const VARIABLES: &str = "count earlier kind merged missing other out part partial pending result version x";
const STANDARD: &str = "Err None Ok Option Result Some Vec";

/// The step of the first `scan`. A mark is a version, or else the kind of the current event, or else the end of that event.
const PACK: &str = "|(version, kind, partial), x, out| match x {
    Ok(result) if *version == 0 => out.push(Ok(result)),
    Ok(result) => partial.push(result),
    Err((0, 0)) if *kind == 0 => { out.extend(partial.drain(..).map(Ok)); *version = 0; }
    Err((0, 0)) => { out.push(Err((*version, *kind, partial.split_off(0)))); *version = 0; *kind = 0; }
    Err((0, other)) => *kind = other,
    Err((other, _)) => *version = other,
}";

/// One step from a result to one of its fields.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Selector {
    Component { index: usize, length: usize },
    Field { constructor: String, name: String },
}

impl Selector {
    pub fn select(&self, value: &Value) -> Value {
        match self {
            Selector::Component { index, .. } => value.field(&index.to_string()),
            Selector::Field { constructor, name } if constructor.contains("::") => value.payload(constructor, name),
            Selector::Field { name, .. } => value.field(name),
        }
    }

    /// Returns a pattern that matches the field against `inner`.
    fn pattern(&self, inner: &str) -> String {
        match self {
            Selector::Component { index, length } => {
                format!("({}{inner}, {})", "_, ".repeat(*index), "_, ".repeat(length - index - 1))
            }
            Selector::Field { constructor, name } => {
                let raw = if syn::parse_str::<syn::Member>(name).is_ok() { "" } else { "r#" };
                format!("{constructor} {{ {raw}{name}: {inner}, .. }}")
            }
        }
    }
}

/// A partial value in the results of an event.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Merge {
    pub path: Vec<Selector>,
    pub monoid: Monoid,
}

/// The rare events whose results a barrier gathers, and their merges.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Gathering {
    /// The expression for the event within an element `x`.
    pub(crate) event: String,
    /// The variants, whose *kind* is their position, counted from 1.
    pub(crate) variants: Vec<(String, Vec<Merge>)>,
    /// Whether the sums of the source wrap.
    pub(crate) wraps: bool,
}

fn canonical(text: &str) -> String {
    text.parse().map_or_else(|_| text.to_string(), suki_ir::text::tokens)
}

impl Gathering {
    /// The number of streams that the [`operators`](Self::operators) read: the `scan`, the rare events, and their `barrier_begin`.
    pub const INPUTS: usize = 3;

    /// Lists the operators for results of the [qualified](Subset::qualified) type `result`, at a helper with `parts` partitions.
    ///
    /// They are numbered after the [`INPUTS`](Self::INPUTS), in the order in which a depth-first search from the last one leaves
    /// them. The last one yields the results of the source.
    pub fn operators(&self, result: &Ty, helper: LocationId, parts: u32) -> Vec<Operator> {
        let closure = |text: &str| Closure::from_canonical(canonical(text), Span::NONE);
        let scan = |init: &str, step: &str| Op::Scan { init: closure(init), step: closure(step) };
        let (mut kinds, mut merges) = (String::new(), String::new());
        for ((variant, own), kind) in self.variants.iter().zip(1..) {
            kinds += &format!("{variant} {{ .. }} => Some(Err((0u64, {kind}usize))),");
            for Merge { path, monoid } in own {
                let [merged, part] = ["merged", "part"]
                    .map(|name| path.iter().rev().fold(name.to_string(), |inner, step| step.pattern(&inner)));
                let statement = monoid.statement(self.wraps);
                merges += &format!("if let ({kind}, {merged}, {part}) = (kind, &mut *result, other) {{ {statement} }}");
            }
        }
        let merge = format!(
            "|pending, (version, kind, mut partial), out| {{
                let mut missing = {}u32;
                if let Some((count, earlier)) = pending.remove(&version) {{
                    missing = count - 1;
                    for (result, other) in partial.iter_mut().zip(&earlier) {{ {merges} }}
                }}
                if missing == 0 {{ out.extend(partial); }} else {{ pending.insert(version, (missing, partial)); }}
            }}",
            parts.saturating_sub(1)
        );
        let pending = format!("|| std::collections::BTreeMap::<u64, (u32, Vec<{result}>)>::new()");
        let message = format!("(u64, usize, Vec<{result}>)");
        let plain = |op: Op, inputs: &[usize]| Operator::new(op, inputs.iter().copied().map(OperatorId::new).collect());
        let named = |name: &str, ty: &str, operator: Operator| Operator {
            name: Some(format!("barrier_{name}")),
            annotation: Some(Quoted::from_canonical(canonical(ty), Span::NONE)),
            ..operator
        };
        let [results, events, begin] = [0, 1, 2];
        let pack = scan(&format!("|| (0u64, 0usize, Vec::<{result}>::new())"), PACK);
        vec![
            plain(Op::Map(closure("|x| Ok(x)")), &[results]),
            plain(Op::Barrier(Step::End), &[events]),
            plain(Op::Union, &[begin, 4]),
            plain(Op::Map(closure("|x| Err((x.1, 0usize))")), &[5]),
            plain(Op::FilterMap(closure(&format!("|x| match {} {{ {kinds} _ => None }}", self.event))), &[events]),
            plain(Op::Union, &[6, 7]),
            named("marked", &format!("Result<{result}, (u64, usize)>"), plain(Op::Union, &[3, 8])),
            plain(Op::ArrivalOrder, &[9]),
            named("packed", &format!("Result<{result}, {message}>"), plain(pack, &[10])),
            // Without a name it is printed as the last reader, which gets the results without a copy.
            plain(Op::FilterMap(closure("|x| x.ok()")), &[11]),
            plain(Op::Filter(closure("|x| x.is_err()")), &[11]),
            named("partials", &message, plain(Op::FilterMap(closure("|x| x.err()")), &[13])),
            plain(Op::Exchange { to: helper, key: closure("|x| x.0.clone()") }, &[14]),
            plain(Op::ArrivalOrder, &[15]),
            named("merged", &result.to_string(), plain(scan(&pending, &merge), &[16])),
            named("results", &result.to_string(), plain(Op::Union, &[12, 17])),
        ]
    }
}

impl Subset {
    /// Returns whether the names in the operators of a [`Gathering`] have their usual meaning.
    pub fn can_gather(&self) -> bool {
        let is_standard = |name: &str| self.items.names.resolve(&[name.into()]) == Resolved::Std(name.into());
        VARIABLES.split(' ').all(|name| self.can_bind(name))
            && STANDARD.split(' ').all(is_standard)
            && !self.items.names.is_declared("std")
            && !self.items.extends("wrapping_add saturating_add ok err is_err is_some is_none")
            && self.clones_exactly()
    }
}
