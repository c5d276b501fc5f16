//! What elements are told apart by, and put in order by, must have one equality and one order everywhere.

use super::data::{Data, KeyFlaw};
use super::graph::Graph;
use super::transfer::component;
use crate::op::{Reads, builtin_aggregate};
use crate::{Code, Diagnostic, Op, OperatorId, Ty};

/// Reports keys and orders by types that have none.
pub(super) fn check(graph: &Graph, data: &Data, types: &[Ty], broken: &[bool]) -> Vec<Diagnostic> {
    let sound = graph.program.operator_ids().filter(|id| !broken[id.index()]);
    sound
        .filter_map(|id| {
            let of = |position| graph.input(id, position).map_or(Ty::Unknown, |input| types[input.index()].clone());
            match &graph.op(id).op {
                Op::KeyBy(_) => key(graph, data, id, &component(&types[id.index()], 0)),
                Op::Join { .. } | Op::AntiJoin => key(graph, data, id, &component(&of(0), 0)),
                Op::Quorum { .. } => key(graph, data, id, &types[id.index()]),
                Op::Unique | Op::Delta => key(graph, data, id, &of(0)),
                Op::Sort => order(graph, data, id, &of(0)),
                op @ builtin_aggregate!() if op.builtin_aggregate()?.reads == Reads::Order => {
                    order(graph, data, id, &of(0))
                }
                // These tell no elements apart.
                Op::Input { .. } | Op::Interval { .. } | Op::SourceIter { .. } | Op::Random { .. } => None,
                Op::Recover { .. } | Op::RecoverPart { .. } | Op::FirstTick(_) | Op::Output { .. } => None,
                Op::Send { .. } | Op::Broadcast { .. } | Op::Demux { .. } => None,
                Op::Exchange { .. } | Op::Gather { .. } | Op::Replicate { .. } => None,
                Op::Map(_) | Op::Filter(_) | Op::FilterMap(_) | Op::FlatMap(_) | Op::Union => None,
                Op::Values | Op::Keys | Op::Entries | Op::Unordered | Op::Inspect(_) | Op::PersistTo { .. } => None,
                Op::Members { .. } | Op::Ready | Op::Read { .. } | Op::Write(_) => None,
                Op::Window { .. } | Op::Late | Op::NextRound | Op::Number { .. } => None,
                Op::CrossProduct | Op::ArrivalOrder | Op::Scan { .. } | Op::Deal { .. } | Op::Merge => None,
                Op::Fold { .. } | Op::Reduce(_) | builtin_aggregate!() | Op::First | Op::Last | Op::Enumerate => None,
                Op::Batch(_) | Op::Snapshot(_) | Op::AllTicks | Op::AllTicksAtomic | Op::EndAtomic => None,
                Op::Persist | Op::UnwrapOr | Op::DeferTick { .. } | Op::Barrier(_) => None,
                Op::CrossSingleton | Op::FilterIfSome | Op::FilterIfNone => None,
            }
        })
        .collect()
}

/// Warns of keys whose type is not known: no plan divides state by them. Not for programs with errors, of which unknown
/// types may follow.
pub(super) fn unknown(graph: &Graph, types: &[Ty]) -> Vec<Diagnostic> {
    let of = |id| graph.input(id, 0).map_or(&Ty::Unknown, |input| &types[input.index()]);
    let unknown = |id: OperatorId| {
        let key = match &graph.op(id).op {
            Op::KeyBy(_) => component(&types[id.index()], 0),
            Op::Join { .. } | Op::AntiJoin => component(of(id), 0),
            Op::Quorum { .. } => types[id.index()].clone(),
            _ => return None,
        };
        let input = graph.input(id, 0).filter(|_| key.has_unknown() && !graph.is_meant(id))?;
        let (name, stream) = (graph.op(id).op.name(), graph.describe(input));
        let help = match graph.op(id).op.closures().first() {
            Some(_) if !of(id).has_unknown() => "annotate the closure: `|element| -> T { .. }`".to_string(),
            _ => format!("annotate {stream}: `let name: (T, ..) = ..`"),
        };
        let message = format!("cannot infer the key type of `{name}`");
        let label = match key {
            Ty::Unknown => String::from("its state cannot be partitioned by this key"),
            key => format!("only `{key}` is known, so its state cannot be partitioned by this key"),
        };
        Some(Diagnostic::new(Code::UnknownKey, graph.span(id), message).label(label).help(help))
    };
    graph.program.operator_ids().filter_map(unknown).collect()
}

fn key(graph: &Graph, data: &Data, id: OperatorId, ty: &Ty) -> Option<Diagnostic> {
    let name = graph.op(id).op.name();
    let (message, suggestion) = match data.traits(ty).key? {
        KeyFlaw::Part(part) => (
            format!("`{name}` compares elements by `{ty}`, but `{part}` has no reliable equality"),
            match part.as_str() {
                "f32" | "f64" => format!("use an integer, or convert the `{part}` with `x.to_bits()`"),
                _ => String::from("use a `BTreeMap`, a `BTreeSet` or a sorted `Vec`"),
            },
        ),
        KeyFlaw::OwnEquality(declared) => (
            format!("`{name}` compares elements by `{ty}`, but `{declared}` implements equality by hand"),
            format!("remove the `impl` so that it is derived, or use the relevant fields of `{declared}`"),
        ),
    };
    Some(Diagnostic::new(Code::NoKeyType, graph.span(id), message).label("expected a key type").help(suggestion))
}

fn order(graph: &Graph, data: &Data, id: OperatorId, ty: &Ty) -> Option<Diagnostic> {
    let name = graph.op(id).op.name();
    let part = data.traits(ty).order?;
    let suggestion = match part.as_str() {
        "f32" | "f64" => "convert it with `float_key` of `std::analytics`, which also has `float_sums`",
        _ => "use a `BTreeMap`, a `BTreeSet` or a sorted `Vec`",
    };
    Some(
        Diagnostic::new(
            Code::NoKeyType,
            graph.span(id),
            format!("`{name}` orders values of `{ty}`, but `{part}` has no total order"),
        )
        .label("expected a type that implements `Ord`")
        .help(suggestion),
    )
}
