//! Unique keys: the fields that identify an element, and for how long they do.
//!
//! The back ends free the state of joins and quorums on this evidence, so a false key loses results. One pass applies the
//! [`KeyEffect`] of each operator. It assumes nothing about the elements that return on a cycle, so it needs no induction.
//!
//! A key makes a value that contains it unique only if the equality of that value is derived. Another equality may ignore the key.

use super::closure::copies::{Copies, Passing};
use super::closure::lineage::Path;
use super::graph::Graph;
use super::place::{Clock, Place};
use super::retries::retried_by_clients;
use super::transparency::Opaque;
use super::{Transparency, Vocabulary};
use crate::guarantees::restarting;
use crate::guarantees::transfer::{KeyEffect, Transfer};
use crate::{Closure, Fact, LocationId, LocationKind, OperatorId, Program, Shape, Ty};
use std::cell::{OnceCell, RefCell};
use std::collections::{BTreeMap, BTreeSet};

/// The largest number of keys of one stream.
const KEYS_MAX: usize = 4;

/// The paths of fields on which no two elements agree.
type Fields = Vec<Path>;

/// The period within which a key does not repeat.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Scope {
    /// One tick, epoch or round.
    Tick,
    /// The key rests on state that is not durable, and ends when a migration starts all such state empty.
    Deployment,
    /// The key rests on an operator's state, and ends when a restart loses that state.
    Incarnation,
    /// The whole run, as the author declares.
    Run,
}

impl Scope {
    /// Returns whether an operator can rely on such a key. It cannot if its state survives the migration that ends the key.
    fn suffices(self, is_durable: bool) -> bool {
        self != Scope::Deployment || !is_durable
    }
}

#[derive(Clone)]
struct Key {
    fields: Fields,
    scope: Scope,
    /// The result of [`Equality::compared_from`] for the elements of its stream. [`Keys::of`] sets it.
    compared_from: usize,
}

impl Key {
    fn new(fields: Fields, scope: Scope) -> Self {
        Self { fields, scope, compared_from: usize::MAX }
    }
}

/// The keys of one stream.
#[derive(Clone, Default)]
struct StreamKeys {
    keys: Vec<Key>,
    /// True if clients may retry elements. Two elements with the same key are then copies of each other.
    has_retries: bool,
}

/// The types of a program, as far as they decide whether values with different keys are different.
struct Equality<'a> {
    program: &'a Program,
    vocabulary: &'a Vocabulary,
    transparency: &'a OnceCell<Transparency>,
}

impl Equality<'_> {
    fn transparency(&self) -> &Transparency {
        self.transparency.get_or_init(|| Transparency::of(self.program, self.vocabulary))
    }

    /// Returns the least depth in a `ty` from which all values that contain one of the `fields` compare it. The whole has depth 0.
    fn compared_from(&self, ty: &Ty, fields: &[Path]) -> usize {
        let compares =
            |part: Ty| matches!(part, Ty::Tuple(_)) || self.transparency().compares_fields(self.vocabulary, &part);
        let of_path =
            |path: &Path| (1..=path.len()).rfind(|end| !compares(type_at(self.vocabulary, ty, &path[..end - 1])));
        fields.iter().filter_map(of_path).max().unwrap_or(0)
    }
}

impl StreamKeys {
    /// Moves each key to other fields, or drops it.
    fn moved(&self, to: impl Fn(&Fields) -> Option<Fields>) -> Self {
        let keys = self.keys.iter().filter_map(|key| Some(Key::new(to(&key.fields)?, key.scope)));
        Self { keys: keys.collect(), has_retries: self.has_retries }
    }

    /// Drops the keys that end with `scope`.
    fn outlasting(mut self, scope: Scope) -> Self {
        self.keys.retain(|key| key.scope > scope);
        self
    }

    /// Returns the longest scope in which the component `part` is a key, apart from retries.
    fn scope_of(&self, part: &str) -> Option<Scope> {
        let is_within = |key: &&Key| key.fields.iter().all(|path| path.first().is_some_and(|first| first == part));
        self.keys.iter().filter(is_within).filter(|key| key.compared_from <= 1).map(|key| key.scope).max()
    }
}

/// The network operators that have lost a key because of its type.
type Losses = BTreeMap<OperatorId, Opaque>;

/// The keys of every stream. Those of a stream in a tick may hold only for that tick.
pub(super) struct Keys {
    streams: Vec<StreamKeys>,
    /// Whether each stream is at a durable location.
    is_durable: Vec<bool>,
    losses: Losses,
    transparency: OnceCell<Transparency>,
}

impl Keys {
    /// Reads the facts of a program, and follows them through its operators.
    pub fn of(graph: &Graph, vocabulary: &Vocabulary, places: &[Place], types: &[Ty]) -> Self {
        let (restarting, transparency) = (restarting(graph.program), OnceCell::new());
        let equality = Equality { program: graph.program, vocabulary, transparency: &transparency };
        let pass = Pass { graph, vocabulary, places, types, restarting, equality, losses: RefCell::default() };
        let mut all = vec![StreamKeys::default(); places.len()];
        let retried = retried_by_clients(graph);
        for id in graph.order.iter().copied() {
            let derived = graph.input(id, 0).map(|input| pass.derived(&all, id, input)).unwrap_or_default();
            let declared = pass.declared(id);
            let compared =
                |key: Key| Key { compared_from: pass.equality.compared_from(&types[id.index()], &key.fields), ..key };
            // A declared key holds only apart from retries, even behind an operator that has lost all keys.
            all[id.index()] = StreamKeys {
                has_retries: derived.has_retries
                    || graph.op(id).facts.contains(&Fact::AtLeastOnce)
                    || !declared.is_empty() && retried.contains(&id),
                keys: declared.into_iter().chain(derived.keys).take(KEYS_MAX).map(compared).collect(),
            };
        }
        let is_durable = graph.program.operator_ids().map(|id| pass.is_durable(id)).collect();
        let losses = pass.losses.into_inner();
        Self { streams: all, is_durable, losses, transparency }
    }

    /// Returns the flaw of a type for which a network operator on the way to `id` has lost a key.
    pub(crate) fn loss_before(&self, graph: &Graph, id: OperatorId) -> Option<&Opaque> {
        let mut path = std::iter::successors(Some(id), |id| graph.input(*id, 0)).take(self.streams.len());
        path.find_map(|hop| self.losses.get(&hop))
    }

    /// Returns whether no two elements agree on their component `part`.
    pub(crate) fn are_unique(&self, id: OperatorId, part: &str) -> bool {
        let scope = self.streams[id.index()].scope_of(part);
        !self.has_retries(id) && scope.is_some_and(|it| it.suffices(self.is_durable[id.index()]))
    }

    /// Returns whether no two elements are equal, apart from retries.
    pub(crate) fn are_different(&self, id: OperatorId) -> bool {
        self.streams[id.index()].keys.iter().any(|key| key.compared_from == 0)
    }

    /// Returns whether the stream is known to have the retries of clients.
    pub(crate) fn has_retries(&self, id: OperatorId) -> bool {
        self.streams[id.index()].has_retries
    }

    /// Returns whether no member sends two votes to `quorum` for which its closure `quorum_key` gives equal results.
    pub(crate) fn votes_once(
        &self,
        graph: &Graph,
        vocabulary: &Vocabulary,
        types: &[Ty],
        quorum: OperatorId,
        quorum_key: &Closure,
    ) -> bool {
        let Some(votes) = graph.input(quorum, 0) else { return false };
        let equality = Equality { program: graph.program, vocabulary, transparency: &self.transparency };
        let vote = field_type(vocabulary, &types[votes.index()], "1");
        quorum_key.parsed().filter(|_| !self.has_retries(votes)).is_some_and(|closure| {
            let copies = Copies::of(vocabulary, &vote, &closure, Passing::Borrowed);
            let lasts = |key: &&Key| key.scope.suffices(self.is_durable[votes.index()]);
            self.streams[votes.index()]
                .keys
                .iter()
                .filter(lasts)
                .filter_map(|key| copies.find(&for_one_member(&key.fields)))
                .any(|fields| equality.compared_from(&types[quorum.index()], &fields) == 0)
        })
    }

    /// Returns whether `function` gives a different result for each distinct element of the stream `id`, whose type is `ty`.
    pub fn identifies(&self, vocabulary: &Vocabulary, ty: &Ty, id: OperatorId, function: &syn::ExprClosure) -> bool {
        let is_copied = |key: &Key| Copies::of(vocabulary, ty, function, Passing::Borrowed).find(&key.fields).is_some();
        self.streams[id.index()].keys.iter().any(is_copied)
    }
}

struct Pass<'a> {
    graph: &'a Graph<'a>,
    vocabulary: &'a Vocabulary,
    places: &'a [Place],
    types: &'a [Ty],
    restarting: BTreeSet<LocationId>,
    equality: Equality<'a>,
    losses: RefCell<Losses>,
}

impl Pass<'_> {
    /// Returns the keys that the author declares. An `#[fd]` is no key, because many elements may agree on both of its sides.
    fn declared(&self, id: OperatorId) -> Vec<Key> {
        let path = |name: &String| self.vocabulary.field_path(&self.types[id.index()], name);
        let fields = |fact: &Fact| if let Fact::Unique(names) = fact { names.iter().map(path).collect() } else { None };
        self.graph.op(id).facts.iter().filter_map(fields).map(|fields| Key::new(fields, Scope::Run)).collect()
    }

    fn is_durable(&self, id: OperatorId) -> bool {
        let domain = self.places[id.index()].at.and_then(|at| self.graph.root_of(at));
        domain.is_some_and(|(at, _)| self.graph.program.is_durable(at))
    }

    fn derived(&self, known: &[StreamKeys], id: OperatorId, input: OperatorId) -> StreamKeys {
        let (before, place) = (&known[input.index()], self.places[id.index()]);
        // This is how long the operator's own state lasts.
        let scope = match place.clock {
            Clock::Inside(_) => Scope::Tick,
            _ if self.is_durable(id) => Scope::Incarnation,
            _ => Scope::Deployment,
        };
        let first = |scope| Key::new(vec![vec![String::from("0")]], scope);
        let distinct = || Key::new(whole(&self.types[id.index()]), scope);
        let mapped = |closure: &Closure, passing| {
            let closure = (!before.keys.is_empty()).then(|| closure.parsed()).flatten();
            let copies = closure.map(|it| Copies::of(self.vocabulary, &self.types[input.index()], &it, passing));
            before.moved(|fields| copies.as_ref()?.find(fields))
        };
        // A retry may get another partner, and is then no longer a copy.
        let paired = |part| before.moved(|fields| (!before.has_retries).then(|| within(part, fields)));
        match Transfer::of(&self.graph.op(id).op).keys {
            KeyEffect::Lost => StreamKeys::default(),
            KeyEffect::Kept => before.clone(),
            KeyEffect::Mapped(closure) => mapped(closure, Passing::Owned),
            KeyEffect::MappedIfSome(closure) => mapped(closure, Passing::OwnedToOption),
            KeyEffect::Grouped => before.moved(|fields| Some(within("1", fields))),
            KeyEffect::Ungrouped => before.moved(|fields| fields.iter().map(|path| inside("1", path)).collect()),
            KeyEffect::Paired(part) => paired(part),
            // Each key counts from zero.
            KeyEffect::Numbered if place.shape == Some(Shape::Keyed) => StreamKeys::default(),
            KeyEffect::Numbered => {
                StreamKeys { keys: [vec![first(scope)], paired("1").keys].concat(), has_retries: false }
            }
            KeyEffect::Deduplicated => {
                let limit = if before.has_retries { scope } else { Scope::Run };
                let kept = before.keys.iter().map(|key| Key::new(key.fields.clone(), key.scope.min(limit)));
                StreamKeys { keys: kept.chain([distinct()]).collect(), has_retries: false }
            }
            KeyEffect::Distinct => StreamKeys { keys: vec![distinct()], has_retries: false },
            KeyEffect::Joined => {
                let sides = || self.graph.inputs(id).take(2).map(|side| &known[side.index()]);
                let shortest = sides().map(|side| side.scope_of("0")).min().flatten();
                let shortest = shortest.filter(|scope| scope.suffices(self.is_durable(id)));
                StreamKeys { keys: Vec::from_iter(shortest.map(first)), has_retries: sides().any(|it| it.has_retries) }
            }
            // Even a declared key holds only for one epoch or round.
            KeyEffect::LeftTick if self.graph.scope(self.places[input.index()].clock).is_some() => {
                StreamKeys::default()
            }
            KeyEffect::LeftTick => before.clone().outlasting(Scope::Tick),
            KeyEffect::Refused => self.graph.input(input, 0).map(|all| known[all.index()].clone()).unwrap_or_default(),
            KeyEffect::Sent => self.arrived(id, input, before.clone()),
            KeyEffect::Addressed => self.arrived(id, input, before.moved(|fields| Some(for_one_member(fields)))),
        }
    }

    /// Returns the keys behind the network operator `hop`. The ID of a member becomes part of them, but that of a client does not.
    fn arrived(&self, hop: OperatorId, input: OperatorId, sent: StreamKeys) -> StreamKeys {
        let sender = self.places[input.index()].at.and_then(|from| self.graph.root_of(from));
        // The next incarnation of a member may be sent the same input again.
        let Some((from, kind)) = sender.filter(|(from, _)| !self.graph.program.rejoins(*from)) else {
            return StreamKeys::default();
        };
        let sent = if self.restarting.contains(&from) { sent.outlasting(Scope::Incarnation) } else { sent };
        sent.moved(|fields| {
            let fields = match kind {
                LocationKind::External => within("1", fields),
                LocationKind::Cluster { .. } => [within("1", fields), vec![vec![String::from("0")]]].concat(),
                LocationKind::Process | LocationKind::Helper { .. } => fields.clone(),
            };
            let Some(flaw) = fields.iter().find_map(|path| self.flaw_in_transit(hop, path)) else {
                return Some(fields);
            };
            self.losses.borrow_mut().insert(hop, flaw);
            None
        })
    }

    /// Returns the reason why different values of a field may arrive as equal ones, unless they are known not to.
    fn flaw_in_transit(&self, hop: OperatorId, path: &Path) -> Option<Opaque> {
        let transparency = self.equality.transparency();
        let part = |depth: usize| type_at(self.vocabulary, &self.types[hop.index()], &path[..depth]);
        let outer = path.iter().enumerate().find_map(|(depth, field)| transparency.flaw_at(&part(depth), field));
        outer.or_else(|| transparency.check(&part(path.len())).err())
    }
}

/// The key of elements of which no two are equal.
fn whole(ty: &Ty) -> Fields {
    match ty {
        Ty::Tuple(items) => {
            let fields = items.iter().enumerate().filter(|(_, item)| **item != Ty::unit());
            fields.map(|(i, _)| vec![i.to_string()]).collect()
        }
        _ => vec![Path::new()],
    }
}

/// The key of what stands in the component `part` of a pair.
fn within(part: &str, key: &Fields) -> Fields {
    key.iter().map(|path| [part.to_string()].into_iter().chain(path.iter().cloned()).collect()).collect()
}

/// The path inside the component `part`.
fn inside(part: &str, path: &Path) -> Option<Path> {
    let (first, rest) = path.split_first()?;
    (first == part).then(|| rest.to_vec())
}

/// The key of a pair `(member, element)`, once the member is fixed.
fn for_one_member(key: &Fields) -> Fields {
    key.iter().filter_map(|path| if path.is_empty() { Some(Path::new()) } else { inside("1", path) }).collect()
}

/// Returns the type of the part of `ty` at `path`.
pub(super) fn type_at(vocabulary: &Vocabulary, ty: &Ty, path: &[String]) -> Ty {
    path.iter().fold(ty.clone(), |part, field| field_type(vocabulary, &part, field))
}

pub(super) fn field_type(vocabulary: &Vocabulary, ty: &Ty, field: &str) -> Ty {
    let fields = vocabulary.fields_of(ty).unwrap_or_default();
    fields.into_iter().find(|(name, _)| name == field).map_or(Ty::Unknown, |(_, ty)| ty)
}
