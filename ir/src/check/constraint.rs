//! The facts that a simulation checks: `#[unique]`, `#[fd]` and `#[agree]`, with the fields that it has to compare.

use super::data::Data;
use super::{Vocabulary, retried_streams};
use crate::fact::Constrained;
use crate::{Fact, Kind, Op, OperatorId, Program, Ty};

/// The names of the fields that lead to a part of an element. The empty path is the whole element.
type Path = Vec<String>;

/// A declared fact, as a check of the elements of one stream.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Constraint {
    /// The fact and its stream, as [`declared_constraints`] names them.
    pub name: String,
    /// The stream whose elements are checked. It may be a neighbor of the one that has the fact.
    pub stream: OperatorId,
    /// Whether the elements of all members are compared with one another. Otherwise each process compares its own.
    pub spans_members: bool,
    /// Whether the elements have crossed the network, so that a restart of their receiver does not excuse a conflict.
    pub spans_restarts: bool,
    /// The fields that determine the others.
    pub determinant: Vec<Path>,
    /// The determined fields; none if no two elements may have the same determinant.
    pub dependent: Option<Vec<Path>>,
    /// Whether some field is not in the known part of the type, so that its path is only its name.
    pub has_unknown_field: bool,
}

/// Lists the facts about the values of elements, each with its operator and its name in reports.
pub fn declared_constraints(program: &Program) -> impl Iterator<Item = (OperatorId, &Fact, String)> {
    program.operator_ids().zip(&program.operators).flat_map(|(id, operator)| {
        operator.facts.iter().filter(|fact| fact.constrained().is_some()).map(move |fact| {
            let stream = match (&operator.name, &operator.op) {
                (_, Op::Output { port, .. } | Op::Input { port, .. }) => format!("{port:?}"),
                (Some(name), _) => format!("`{name}`"),
                (None, op) => format!("`{}` number {}", op.name(), id.index()),
            };
            (id, fact, format!("{} of {stream}", crate::text::fact_text(fact)))
        })
    })
}

/// Returns the checks of all facts. `element` gives the type of a stream, `repeats` whether a process may compute its elements twice,
/// and `rejoins` whether it is at a `#[rejoin]` cluster.
///
/// Fields are compared by their encodings. A fact is left out if one of them contains a hash table, whose encoding may vary.
pub fn constraints(
    program: &Program,
    element: impl Fn(&Vocabulary, OperatorId) -> Ty,
    repeats: impl Fn(OperatorId) -> bool,
    rejoins: impl Fn(OperatorId) -> bool,
) -> Vec<Constraint> {
    if declared_constraints(program).next().is_none() {
        return Vec::new();
    }
    let (vocabulary, retried, readers) = (Vocabulary::of(program), retried_streams(program), program.consumers());
    let (data, mut found) = (Data::of(&vocabulary), Vec::new());
    for (id, fact, name) in declared_constraints(program) {
        let Constrained { determinant, dependent, .. } = fact.constrained().expect("it names fields");
        let (ty, op, stream) = (element(&vocabulary, id), &program.operator(id).op, producer(program, id));
        let mut has_unknown_field = false;
        let mut paths = |names: &[String]| {
            Vec::from_iter(names.iter().map(|name| {
                vocabulary.field_path(&ty, name).unwrap_or_else(|| {
                    has_unknown_field = true;
                    // A stream with a sender or a receiver has the program's type second.
                    let is_pair = matches!(&ty, Ty::Tuple(items) if items.len() == 2);
                    is_pair.then(|| "1".into()).into_iter().chain([name.clone()]).collect()
                })
            }))
        };
        let (mut determinant, mut dependent) = (paths(determinant), dependent.map(paths));
        if dependent.is_none() && (retried.contains(&id) || repeats(stream)) {
            // A key may then occur again, but only in a copy of its element.
            dependent = Some(vec![Path::new()]);
        }
        let is_hashed =
            |path: &Path| vocabulary.field_type(&ty, path).is_some_and(|it| data.traits(&it).hashed.is_some());
        if determinant.iter().chain(dependent.iter().flatten()).any(is_hashed) {
            continue;
        }
        let is_output = matches!(op, Op::Output { .. });
        if is_output && !fact.is_agreement() {
            // The fact holds at each client, for the replies of all members.
            determinant.push(vec!["0".into()]);
        }
        let spans_members = is_output || fact.is_agreement();
        let is_hop = |id: &OperatorId| program.operator(*id).op.kind() == Kind::Hop;
        let spans_restarts = is_hop(&id);
        let constraint =
            Constraint { name, stream, spans_members, spans_restarts, determinant, dependent, has_unknown_field };
        let hops = readers[id.index()].iter().copied().filter(is_hop);
        let at_receivers = Vec::from_iter(hops.filter_map(|hop| constraint.behind(program, hop)));
        if matches!(op, Op::Input { .. }) {
            // Clients run no operators.
            found.extend(at_receivers);
            continue;
        }
        found.push(constraint);
        if rejoins(id) && !spans_members {
            // A member forgets its elements in a crash, but those that have arrived still bind it.
            found.extend(at_receivers.into_iter().map(|mut constraint| {
                constraint.determinant.push(vec!["0".into()]);
                constraint
            }));
        }
    }
    found
}

/// Returns the operator that makes the elements of `id`. The ones in between only store them.
fn producer(program: &Program, id: OperatorId) -> OperatorId {
    let only_stores =
        |op: &Op| matches!(op, Op::Batch(_) | Op::Sort | Op::DeferTick { init: None } | Op::Output { .. });
    let before = |id: &OperatorId| Some(program.operator(*id)).filter(|it| only_stores(&it.op)).map(|it| it.inputs[0]);
    // A cycle of `defer_tick` has no producer.
    std::iter::successors(Some(id), before).take(program.operators.len()).last().unwrap_or(id)
}

impl Constraint {
    /// Returns this check for the receivers of `hop`, whose sender is a client or a member.
    fn behind(&self, program: &Program, hop: OperatorId) -> Option<Self> {
        // An element arrives as a pair with its sender, which takes the place of the member that a `demux` has read.
        let moved = |path: &Path| match (&program.operator(hop).op, path.first()) {
            (Op::Demux { .. }, Some(first)) => (first == "1").then(|| path.clone()),
            _ => Some([&["1".into()], &path[..]].concat()),
        };
        let all = |paths: &Vec<Path>| paths.iter().map(moved).collect::<Option<Vec<_>>>();
        let dependent = match &self.dependent {
            Some(paths) => Some(all(paths)?),
            None => None,
        };
        let determinant = all(&self.determinant)?;
        Some(Constraint { stream: hop, spans_restarts: true, determinant, dependent, ..self.clone() })
    }
}
