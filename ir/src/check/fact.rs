//! Facts: the fields that they name must exist, and what they speak of must fit.

use super::Vocabulary;
use super::field::FieldSearch;
use super::graph::Graph;
use crate::fact::Constrained;
use crate::reach::marked;
use crate::suggest::closest;
use crate::{Code, Diagnostic, Fact, Kind, Op, OperatorId, Ty};

/// Reports facts that cannot be about the stream that they stand at.
pub(super) fn check(graph: &Graph, vocabulary: &Vocabulary, types: &[Ty]) -> Vec<Diagnostic> {
    let mut diagnostics = Vec::new();
    let has_retries = super::retries::undeclared_retries(graph);
    for id in graph.program.operator_ids() {
        diagnostics.extend(unique_despite_retries(graph, id).filter(|_| has_retries[id.index()]));
        for fact in &graph.op(id).facts {
            match fact {
                Fact::Fd { .. } | Fact::Agree { .. } | Fact::Unique(_) => {
                    let Constrained { attribute, determinant, dependent } =
                        fact.constrained().expect("it names fields");
                    let (names, ty) = (determinant.iter().chain(dependent.unwrap_or_default()), &types[id.index()]);
                    diagnostics.extend(names.filter_map(|name| field(graph, vocabulary, id, ty, attribute, name)));
                }
                Fact::Routed | Fact::FixedAddress => diagnostics.extend(of_input(graph, id, fact)),
                Fact::Balanced => diagnostics.extend(balanced(graph, id)),
                Fact::AtLeastOnce => diagnostics.extend(at_least_once(graph, id)),
                Fact::Lossy => diagnostics.extend(of_hop(graph, id, "lossy", &[Kind::Hop])),
                Fact::Synced => diagnostics.extend(of_hop(graph, id, "synced", &[Kind::Hop])),
                Fact::Volatile => diagnostics.extend(volatile(graph, id)),
                Fact::Piggyback => diagnostics.extend(of_hop(graph, id, "piggyback", &[Kind::Hop, Kind::Move])),
                Fact::Selectivity(share) => diagnostics.extend(selectivity(graph, id, *share)),
                Fact::InFlight(most) => diagnostics.extend(in_flight(graph, id, *most)),
                Fact::Keys(0) => diagnostics.push(out_of_range(graph, id, fact, "expected 1 or more")),
                Fact::HotKey(share) if !(0.0..=1.0).contains(share) => {
                    diagnostics.push(out_of_range(graph, id, fact, "expected a share from 0 to 1, such as 0.1"));
                }
                Fact::Rate(_) | Fact::Bytes(_) | Fact::Keys(_) | Fact::HotKey(_) | Fact::Accept(_) => {}
            }
        }
    }
    diagnostics
}

fn out_of_range(graph: &Graph, id: OperatorId, fact: &Fact, help: &str) -> Diagnostic {
    let message = format!("`{}` is not valid for {}", crate::text::fact_text(fact), graph.describe(id));
    Diagnostic::new(Code::MisplacedFact, graph.span(id), message).label("out of range").help(help)
}

fn field(
    graph: &Graph,
    vocabulary: &Vocabulary,
    id: OperatorId,
    ty: &Ty,
    fact: &str,
    name: &str,
) -> Option<Diagnostic> {
    let stream = graph.describe(id);
    match vocabulary.find_field(ty, name) {
        FieldSearch::Found(_) | FieldSearch::Unknown => None,
        FieldSearch::Ambiguous => Some(
            Diagnostic::new(
                Code::UnknownField,
                graph.span(id),
                format!("`#[{fact}]` is ambiguous: `{name}` matches several fields of {stream}"),
            )
            .label(format!("has type `{ty}`"))
            .help("map the stream to a type in which the name is unique"),
        ),
        FieldSearch::Absent(names) => {
            let names: Vec<&str> = names.iter().map(String::as_str).collect();
            let help = match closest(name, names.iter().copied()) {
                Some(near) => format!("did you mean `{near}`?"),
                None if names.is_empty() => String::from("the elements have no fields"),
                None => format!("available fields: `{}`", names.join("`, `")),
            };
            let message = format!("`#[{fact}]` refers to `{name}`, which is not a field of {stream}");
            Some(
                Diagnostic::new(Code::UnknownField, graph.span(id), message)
                    .label(format!("has type `{ty}`"))
                    .help(help),
            )
        }
    }
}

fn at_least_once(graph: &Graph, id: OperatorId) -> Option<Diagnostic> {
    let is_input = |id: OperatorId| matches!(graph.op(id).op, Op::Input { .. });
    let hop = graph.op(id).op.kind() == Kind::Hop && graph.input(id, 0).is_some_and(is_input);
    if hop || is_input(id) {
        return None;
    }
    let message = format!("`#[at_least_once]` applies to client inputs, but {} is not one", graph.describe(id));
    Some(
        Diagnostic::new(Code::MisplacedFact, graph.span(id), message)
            .label("expected an input, or the network operator that follows it")
            .help("put it on `let x = clients.input::<T>(\"port\").send(..);`"),
    )
}

/// Reports `#[unique]` on a stream that has the retries of an input without `#[at_least_once]`.
fn unique_despite_retries(graph: &Graph, id: OperatorId) -> Option<Diagnostic> {
    graph.op(id).facts.iter().any(|it| matches!(it, Fact::Unique(_))).then(|| {
        let message = format!("{} is declared `#[unique]`, but its clients retry", graph.describe(id));
        Diagnostic::new(Code::NoRetries, graph.span(id), message)
            .label("`retry_after` sends these elements again")
            .help("add `#[at_least_once]` to the input")
    })
}

fn of_hop(graph: &Graph, id: OperatorId, fact: &str, kinds: &[Kind]) -> Option<Diagnostic> {
    if kinds.contains(&graph.op(id).op.kind()) {
        return None;
    }
    let message = format!("`#[{fact}]` applies to network operators, but {} is not one", graph.describe(id));
    Some(
        Diagnostic::new(Code::MisplacedFact, graph.span(id), message)
            .label("expected `send`, `broadcast` or `demux`")
            .help("put it on `let x = y.send(..);`"),
    )
}

fn volatile(graph: &Graph, id: OperatorId) -> Option<Diagnostic> {
    (graph.op(id).op.kind() == Kind::Sink).then(|| {
        Diagnostic::new(Code::MisplacedFact, graph.span(id), "`#[volatile]` does not apply to an output")
            .help("put it on the `let` of a stream")
    })
}

/// How many elements come out for each that goes in is known of some operators.
fn selectivity(graph: &Graph, id: OperatorId, share: f64) -> Option<Diagnostic> {
    let name = graph.op(id).op.name();
    let (possible, label) = match &graph.op(id).op {
        Op::Map(_) | Op::Inspect(_) | Op::KeyBy(_) | Op::ArrivalOrder | Op::Unordered | Op::PersistTo { .. } => {
            (share == 1.0, "one output per input")
        }
        Op::Filter(_) | Op::FilterMap(_) | Op::Unique => (share <= 1.0, "at most one output per input"),
        _ => (true, ""),
    };
    if possible {
        return None;
    }
    let message = format!("`#[selectivity({share:?})]` is impossible for `{name}`");
    Some(
        Diagnostic::new(Code::MisplacedFact, graph.span(id), message)
            .label(format!("yields {label}"))
            .help("put it on the operator that drops or adds elements, in a separate `let`"),
    )
}

/// Elements of a stream that never leads back to itself are on no way around.
fn in_flight(graph: &Graph, id: OperatorId, most: u64) -> Option<Diagnostic> {
    let (label, help) = if !marked(graph.program, graph.inputs(id), |id| graph.inputs(id))[id.index()] {
        ("not part of a cycle", "put it on a stream that is part of a cycle")
    } else if most == 0 {
        ("would allow no elements", "expected 1 or more")
    } else {
        return None;
    };
    let message = format!("`#[in_flight({most})]` is not valid for {}", graph.describe(id));
    Some(Diagnostic::new(Code::MisplacedFact, graph.span(id), message).label(label).help(help))
}

/// How clients send an input is said of the hop that it arrives by.
fn of_input(graph: &Graph, id: OperatorId, fact: &Fact) -> Option<Diagnostic> {
    let stream = graph.describe(id);
    let message = match (graph.program.hop_of(id, fact), fact) {
        (Some(_), Fact::FixedAddress) if graph.op(id).facts.contains(&Fact::Routed) => {
            let message = format!("`#[fixed_address]` conflicts with `#[routed]` on {stream}");
            let help = "remove one of them; without `#[fixed_address]`, clients choose the instance";
            return Some(Diagnostic::new(Code::MisplacedFact, graph.span(id), message).help(help));
        }
        (Some(_), _) => return None,
        (None, Fact::FixedAddress) => {
            format!("`#[fixed_address]` applies to the network operator after an input, but {stream} is not one")
        }
        (None, _) => format!("`#[routed]` applies to the network operator after an input, but {stream} is not one"),
    };
    Some(
        Diagnostic::new(Code::MisplacedFact, graph.span(id), message)
            .label("expected a network operator directly after an input")
            .help("put it on `let x = clients.input::<T>(\"port\").send(..);`"),
    )
}

fn balanced(graph: &Graph, id: OperatorId) -> Option<Diagnostic> {
    if graph.program.hop_of(id, &Fact::Balanced).is_some() {
        return None;
    }
    let message = format!("`#[balanced]` applies to `demux`, but {} is not one", graph.describe(id));
    Some(
        Diagnostic::new(Code::MisplacedFact, graph.span(id), message)
            .label("expected `demux`")
            .help("put it on `let x = y.demux(..);`"),
    )
}
