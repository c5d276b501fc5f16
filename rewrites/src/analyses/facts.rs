//! The e-class analysis. Every fact is a property of a stream's history, so it holds for all terms of a class.

use crate::analyses::Constraints;
pub use crate::analyses::dependency::Dependency;
use crate::analyses::dependency::{Fields, confirmed_image, keys_image};
use crate::analyses::lineage::{Known, Memo, Value};
use crate::language::{Head, Node, Payloads, PlaceId};
use crate::{HopKind, Logical};
use egg::{Analysis, DidMerge, EGraph, Id};
use std::collections::BTreeSet;
use std::rc::Rc;
use suki_ir::check::{Vocabulary, stage_type};
use suki_ir::op::ResultOrder;
use suki_ir::{LocationId, LocationKind, Op, OperatorId, Order, Program, Stream, TickId, Ty};

/// The e-graph with its facts.
pub type Graph = EGraph<Node, Context>;

/// The state of the e-class analysis: the interned payloads, the source program and caches.
#[derive(Clone, Debug)]
pub struct Context {
    /// The interned operators and places.
    pub payloads: Payloads,
    /// The cached results of lineage analysis for closures.
    pub lineage: Memo,
    /// The source program.
    pub program: Rc<Program>,
    /// The inferred stream of each operator of the source program.
    pub streams: Rc<Vec<Stream>>,
    /// A shared [`Ty::Unknown`].
    pub unknown: Rc<Ty>,
    /// The classes that are new or have changed. The saturation loop drains this list, and tries the rules on them again.
    pub learnt: Vec<Id>,
    /// The declarations that type derived streams. `None` while the source is being encoded, because its types are already known.
    pub(crate) vocabulary: Option<Rc<Vocabulary>>,
    /// The fault domain of each operator that only plans have. Their IDs follow those of the source.
    pub(crate) added: Vec<LocationId>,
    /// The locations that can restart without their state.
    pub(crate) restarting: BTreeSet<LocationId>,
    /// Result types of stateless operators, by operator and input type.
    stage_types: Known<(Op, Rc<Ty>), Rc<Ty>>,
}

impl Context {
    /// Creates the analysis state for a program, with empty caches.
    pub fn new(program: Rc<Program>, streams: &[Stream]) -> Self {
        Self {
            payloads: Payloads::default(),
            lineage: Memo::of(&program),
            restarting: suki_ir::guarantees::restarting(&program),
            program,
            streams: Rc::new(streams.to_vec()),
            unknown: Rc::new(Ty::Unknown),
            learnt: Vec::new(),
            vocabulary: None,
            added: Vec::new(),
            stage_types: Known::default(),
        }
    }

    /// Returns whether a migration retains the state of `one`, but starts `other` empty.
    pub(crate) fn outlasts(&self, one: LocationId, other: LocationId) -> bool {
        self.program.is_durable(one) && !self.program.is_durable(other)
    }
}

/// Facts about a class.
#[derive(Clone, Debug, PartialEq)]
pub enum Facts {
    /// A logical stream.
    Logical(StreamFacts),
    /// A located stream: its place and its logical class.
    Located(PlaceId, Option<Id>),
}

/// Facts about a logical stream.
#[derive(Clone, Debug, PartialEq)]
pub struct StreamFacts {
    /// The fault domain in which it arises.
    pub domain: LocationId,
    /// The tick it belongs to.
    pub clock: Option<TickId>,
    /// The order of its history.
    pub order: Order,
    /// True if it is a running value or a lattice stream, which cannot be exchanged within a fault domain.
    pub stays: bool,
    /// True if it carries events of `members` that no stateful operator has absorbed yet.
    pub has_membership: bool,
    /// The element type as far as it is known.
    pub element: Rc<Ty>,
    /// The element type that inference would find in a plan. Unlike `element`, it is also known for derived streams. It decides whether they
    /// can be sent, and affects no estimate.
    pub inferred: Rc<Ty>,
    /// The properties that rules must preserve besides the semantics.
    pub constraints: Constraints,
    /// Functional dependencies between fields, at most [`crate::limits::DEPENDENCIES_MAX`].
    pub dependencies: Vec<Dependency>,
    /// The sets of fields on which no two elements agree, at most [`crate::limits::KEYS_PER_STREAM_MAX`]. A stream with such a key has no
    /// duplicates.
    pub keys: Vec<Fields>,
    /// The fields that the program reads, if sending only these pays off. This is a hint, on which no side condition relies.
    pub kept: Option<Rc<Value>>,
    /// True if some elements come from a network operator through only stateless operators, which might run at the sender instead. This is a
    /// hint, like `kept`.
    pub arrives: bool,
    /// True if a rule has already projected the elements to the fields that are read. Another projection would save nothing, and saturation
    /// would not terminate. This is a hint, like `kept`.
    pub pared: bool,
}

impl Facts {
    /// Returns the facts of a logical stream.
    ///
    /// # Panics
    /// Panics if the class is a located class.
    pub fn stream(&self) -> &StreamFacts {
        match self {
            Facts::Logical(facts) => facts,
            Facts::Located(..) => panic!("expected a logical class, found a located one"),
        }
    }
}

impl Analysis<Node> for Context {
    type Data = Facts;

    fn make(graph: &mut Graph, node: &Node, _id: Id) -> Facts {
        match node.head {
            Head::Logical(id) => {
                let logical = graph.analysis.payloads.logical(id);
                let facts = logical_facts(graph, logical, &node.children);
                let passed_on = matches!(logical, Logical::Stateless(_) | Logical::Forget | Logical::Union);
                let arrives = matches!(logical, Logical::Hop { .. }) || (passed_on && facts.arrives);
                let keys = keys(graph, logical, &node.children);
                let pared = is_projected(graph, logical, &node.children);
                let inferred = inferred(graph, logical, &node.children);
                // A stream without its order is yielded by the same operator of a plan.
                let constraints = if *logical == Logical::Forget { facts.constraints } else { Constraints::default() };
                Facts::Logical(StreamFacts { keys, kept: None, arrives, pared, inferred, constraints, ..facts })
            }
            Head::At(place)
            | Head::Execute(place, _)
            | Head::Refer(place, _)
            | Head::Enter(_, place, _)
            | Head::Move(_, place)
            | Head::Widen(_, place) => Facts::Located(place, node.children.first().map(|stream| graph.find(*stream))),
        }
    }

    fn modify(graph: &mut Graph, class: Id) {
        graph.analysis.learnt.push(class);
    }

    fn merge(&mut self, a: &mut Facts, b: Facts) -> DidMerge {
        match (a, b) {
            (Facts::Logical(a), Facts::Logical(b)) => merge_streams(a, b),
            (Facts::Located(place, stream), Facts::Located(other, demanded)) => {
                assert_eq!(*place, other, "one class has two placements");
                let known = match (*stream, demanded) {
                    (Some(a), Some(b)) => Some(a.min(b)),
                    (a, b) => a.or(b),
                };
                let changed = DidMerge(known != *stream, known != demanded);
                *stream = known;
                changed
            }
            _ => panic!("one class has both a logical and a located stream"),
        }
    }
}

fn merge_streams(a: &mut StreamFacts, b: StreamFacts) -> DidMerge {
    assert_eq!((a.domain, a.clock), (b.domain, b.clock), "one history is in two fault domains or clocks");
    if *a == b {
        return DidMerge(false, false);
    }
    let before = a.clone();
    a.order = a.order.max(b.order);
    a.stays |= b.stays;
    a.has_membership |= b.has_membership;
    if a.element != b.element {
        a.element = Rc::new(a.element.merged(&b.element));
    }
    if a.inferred != b.inferred {
        a.inferred = Rc::new(a.inferred.merged(&b.inferred));
    }
    a.constraints = a.constraints.and(b.constraints);
    for dependency in &b.dependencies {
        if !a.dependencies.contains(dependency) && a.dependencies.len() < crate::limits::DEPENDENCIES_MAX {
            a.dependencies.push(dependency.clone());
        }
    }
    a.dependencies.sort();
    for key in &b.keys {
        if !a.keys.contains(key) && a.keys.len() < crate::limits::KEYS_PER_STREAM_MAX {
            a.keys.push(key.clone());
        }
    }
    a.keys.sort();
    a.arrives |= b.arrives;
    a.pared |= b.pared;
    if a.kept.is_none() {
        a.kept.clone_from(&b.kept);
    }
    DidMerge(*a != before, *a != b)
}

fn logical_facts(graph: &Graph, logical: &Logical, children: &[Id]) -> StreamFacts {
    let program = &graph.analysis.program;
    let child = |index: usize| graph[children[index]].data.stream();
    let make = |domain, clock, order| StreamFacts {
        domain,
        clock,
        order,
        stays: false,
        has_membership: false,
        element: graph.analysis.unknown.clone(),
        inferred: graph.analysis.unknown.clone(),
        constraints: Constraints::default(),
        dependencies: Vec::new(),
        keys: Vec::new(),
        kept: None,
        arrives: false,
        pared: false,
    };
    match logical {
        Logical::Source { origin, .. } if origin.index() >= program.operators.len() => {
            make(graph.analysis.added[origin.index() - program.operators.len()], None, Order::None)
        }
        Logical::Source { origin, op }
            if op.kind() != suki_ir::Kind::Source
                || suki_ir::scope::is_pinned(program, &graph.analysis.streams, *origin) =>
        {
            let stream = &graph.analysis.streams[origin.index()];
            make(program.root_of(stream.at), None, stream.order)
        }
        Logical::Source { op, .. } => {
            let known = op.properties();
            let order = if known.order == ResultOrder::Total { Order::Total } else { Order::None };
            let at = op.stands_at().unwrap_or(LocationId(0));
            StreamFacts { has_membership: matches!(op, Op::Members { .. }), ..make(at, None, order) }
        }
        // A variable has only the facts that its network operator guarantees for any input.
        Logical::Variable { origin } => {
            let to = program.operator(*origin).op.target().map_or(LocationId(0), |to| program.root_of(to));
            make(to, None, Order::None)
        }
        Logical::Hop { kind, from, to } => {
            let from_process = matches!(program.location(*from).kind, LocationKind::Process);
            let order = match (from_process, child(0).order, kind) {
                // Each member gets one key.
                (true, Order::PerKey, HopKind::Demux) => Order::Total,
                (true, order, _) => order,
                (false, ..) => Order::None,
            };
            let dependencies = match (from_process, kind) {
                (false, _) => Vec::new(),
                (true, HopKind::Send | HopKind::Broadcast) => child(0).dependencies.clone(),
                // `demux` strips the destination from each element.
                (true, HopKind::Demux) => crate::analyses::dependency::image(&child(0).dependencies, &Op::Values),
            };
            StreamFacts { dependencies, stays: child(0).stays, ..make(*to, None, order) }
        }
        Logical::Stateless(stages) => stateless_facts(&graph.analysis, child(0), stages),
        Logical::Union => {
            let any = |is: fn(&StreamFacts) -> bool| (0..children.len()).any(|index| is(child(index)));
            StreamFacts {
                has_membership: any(|child| child.has_membership),
                arrives: any(|child| child.arrives),
                stays: any(|child| child.stays),
                ..make(child(0).domain, None, Order::None)
            }
        }
        Logical::Keyed(_) | Logical::Whole(Op::CrossProduct) => make(child(0).domain, None, Order::None),
        Logical::Whole(_) => StreamFacts { stays: true, ..make(child(0).domain, None, Order::None) },
        Logical::Forget => StreamFacts { order: Order::None, ..child(0).clone() },
        Logical::Scan { .. } => StreamFacts {
            has_membership: false,
            element: graph.analysis.unknown.clone(),
            dependencies: Vec::new(),
            ..child(0).clone()
        },
        Logical::ArrivalOrder { keyed, .. } => {
            let order = if *keyed { Order::PerKey } else { Order::Total };
            StreamFacts { order, ..child(0).clone() }
        }
        Logical::Deal { .. } => {
            StreamFacts { element: graph.analysis.unknown.clone(), dependencies: Vec::new(), ..child(0).clone() }
        }
        Logical::Effect { .. } => child(0).clone(),
        Logical::Region { tick, .. } => make(program.root_of(program.tick(*tick).at), Some(*tick), Order::None),
        Logical::Trigger { batch } => make(child(0).domain, tick_of(graph, *batch), Order::None),
        Logical::Project { .. } => {
            StreamFacts { element: child(0).element.clone(), ..make(child(0).domain, None, child(0).order) }
        }
        Logical::Argument { batch: origin } | Logical::Deferred { defer: origin } => {
            let tick = tick_of(graph, *origin);
            let at = tick.map_or(LocationId(0), |tick| program.root_of(program.tick(tick).at));
            make(at, tick, Order::None)
        }
        Logical::InTick(Op::FirstTick(tick)) => {
            make(program.root_of(program.tick(*tick).at), Some(*tick), Order::Total)
        }
        // The order inside a tick is known only for the operators of the source.
        Logical::InTick(_) => make(child(0).domain, child(0).clock, Order::None),
        Logical::Sink { .. } => child(0).clone(),
    }
}

/// Infers the element type of a node that a rule may derive.
pub(crate) fn inferred(graph: &Graph, logical: &Logical, children: &[Id]) -> Rc<Ty> {
    let context = &graph.analysis;
    let child = |index: usize| graph[children[index]].data.stream().inferred.clone();
    match (logical, &context.vocabulary) {
        (Logical::Forget, _) => child(0),
        (Logical::Union | Logical::Project { .. }, Some(_)) => child(0),
        (Logical::Keyed(Op::Unique) | Logical::Whole(Op::Merge), Some(_)) => child(0),
        (Logical::Stateless(stages), Some(vocabulary)) => stages.iter().fold(child(0), |input, stage| {
            context.stage_types.get(&(stage.clone(), input.clone()), || Rc::new(stage_type(vocabulary, stage, &input)))
        }),
        (Logical::Hop { kind: HopKind::Send | HopKind::Broadcast, from, .. }, Some(_)) => {
            let from = context.program.location(*from);
            let sender = match from.kind {
                LocationKind::Cluster { .. } => Ty::Path("MemberId".into(), vec![Ty::path(&from.name)]),
                LocationKind::External => Ty::path("ClientId"),
                LocationKind::Process | LocationKind::Helper { .. } => return child(0),
            };
            Rc::new(Ty::Tuple(vec![sender, (*child(0)).clone()]))
        }
        _ => context.unknown.clone(),
    }
}

/// Returns the unique keys that an operator establishes, or preserves from its input.
fn keys(graph: &Graph, logical: &Logical, children: &[Id]) -> Vec<Fields> {
    let of_input = children.first().map(|child| graph[*child].data.stream().keys.clone());
    let kept = kept_keys(&graph.analysis, logical, of_input.unwrap_or_default());
    let unique = matches!(logical, Logical::Keyed(Op::Unique | Op::Quorum { .. }));
    kept.into_iter().chain(unique.then(|| vec![Vec::new()])).collect()
}

/// Returns the unique keys of an operator's first input that also hold for its result.
pub(crate) fn kept_keys(context: &Context, logical: &Logical, keys: Vec<Fields>) -> Vec<Fields> {
    match logical {
        Logical::Forget | Logical::ArrivalOrder { .. } | Logical::Effect { .. } | Logical::Keyed(Op::Unique) => keys,
        Logical::Stateless(stages) => stages.iter().fold(keys, |keys, stage| keys_image(keys, stage, &context.lineage)),
        // A sender that restarts has forgotten which elements it has emitted.
        Logical::Hop { kind: HopKind::Send | HopKind::Broadcast, from, to }
            if context.program.location(*from).kind == LocationKind::Process
                && !context.restarting.contains(from)
                && !context.outlasts(*to, *from) =>
        {
            keys
        }
        _ => Vec::new(),
    }
}

fn is_projected(graph: &Graph, logical: &Logical, children: &[Id]) -> bool {
    let passed_on = match logical {
        Logical::Stateless(stages) => stages.iter().all(|stage| matches!(stage, Op::Filter(_))),
        Logical::Hop { .. } | Logical::Forget | Logical::Union => true,
        _ => false,
    };
    passed_on && children.iter().all(|child| graph[*child].data.stream().pared)
}

fn tick_of(graph: &Graph, inside: OperatorId) -> Option<TickId> {
    let named = graph.analysis.program.operator(inside).op.tick();
    named.or(graph.analysis.streams[inside.index()].clock)
}

fn stateless_facts(context: &Context, input: &StreamFacts, stages: &[Op]) -> StreamFacts {
    let mut facts = input.clone();
    for stage in stages {
        facts.order = match stage.properties().order {
            ResultOrder::Same => facts.order,
            ResultOrder::PerKey => facts.order.min(Order::PerKey),
            // No stateless operator creates an order.
            ResultOrder::None | ResultOrder::Total | ResultOrder::Chosen => Order::None,
            ResultOrder::Hop | ResultOrder::Exchange => Order::None,
            ResultOrder::Gather | ResultOrder::Replicate => Order::None,
        };
        if !matches!(stage, Op::Filter(_) | Op::Entries | Op::Unordered) {
            facts.dependencies = confirmed_image(&facts.dependencies, stage, &context.lineage, &facts.element);
            facts.element = context.unknown.clone();
        }
    }
    facts
}
