//! From a program to D-terms.
//!
//! Feedback is cut at hops: every hop that lies on a cycle becomes a variable with one definition. So does every hop that may
//! lose elements: what is behind it is a function of what has arrived. Moves of a plan
//! disappear and helpers stand for their family, so a plan encodes to the logic of its source.

mod constraints;
mod declared;
mod delivery;
mod lazy;
pub(crate) mod live_fields;
mod logs;
mod merges;
mod placement_index;
mod structure;
mod union;
mod unread_order;
mod wanted;

use crate::condition::{Condition, Conditions};
use crate::facts::{Context, Facts, Graph};
use crate::language::{Head, LogicalId, Node, PlaceId};
use crate::limits::UNIONS_PASSED_MAX;
use crate::lineage::{Known, Value};
use crate::ticks::{Edges, Split};
use crate::{HopKind, Key, Logical, Role};
pub use constraints::{Constraints, opaque_hops, twins};
use egg::Id;
use placement_index::PlacementIndex;
use rustc_hash::{FxHashMap, FxHashSet};
use std::collections::BTreeSet;
use std::rc::Rc;
pub(crate) use structure::dependences;
pub use structure::variables;
use structure::{Crossing, TickOperators, home_op, is_made_by_entry, own_equality, recovering, shared, ticks};
use suki_ir::check::{Closedness, Transparency, Vocabulary};
use suki_ir::delivery::Delivery;
use suki_ir::{Kind, LocationId, LocationKind, Op, OperatorId, Order, Program, Shape, Stream, TickId, Ty};

/// A program in the e-graph.
pub struct Encoded {
    /// The e-graph.
    pub graph: Graph,
    /// How many nodes are of the program itself: the first of the graph. All others are derived.
    pub written: usize,
    /// The class of each operator's stream; none for operators that no output needs.
    pub classes: Vec<Option<Id>>,
    /// The classes of all sinks, in order of the operators, and of logs and inspections that nothing reads; then of
    /// unneeded operators that may decide the type of an open stream.
    pub sinks: Vec<Id>,
    /// Each feedback variable with the class of its definition, ascending.
    pub definitions: Vec<(OperatorId, Id)>,
    /// The conditions that rules must obey.
    pub conditions: Conditions,
    /// Whether plans may have no closures but those of the program: then keys are fields.
    pub keeps_closures: bool,
    /// Whether requests come through a gateway. A gateway is a single client, so a `ClientId` spreads no work.
    pub has_gateway: bool,
    /// The items of the program.
    pub vocabulary: Vocabulary,
    /// Types whose equality is written by hand, which makes them no keys.
    pub own_equality: BTreeSet<String>,
    /// What may leave tick groups.
    pub edges: Edges,
    pub(crate) barriers: crate::barrier::Barriers,
    asked: FxHashMap<(Role, Id), Vec<PlaceId>>,
    /// By place and stateless operator: where what comes in must be for its result to be there.
    before: Known<(PlaceId, LogicalId, Id), Option<PlaceId>>,
    /// The unions that each stateless operator has been tried before.
    passed: FxHashMap<Head, FxHashSet<Id>>,
    /// Locations that come back with their logs.
    recovering: FxHashSet<LocationId>,
    delivery: Delivery,
    /// Classes whose readers are not rewritten.
    frozen: Vec<Id>,
    unread_orders: Vec<unread_order::UnreadOrder>,
    settled: PlacementIndex,
    /// The operators whose closures do not decide their result types.
    undecided: FxHashMap<Op, Closedness>,
    transparency: Transparency,
    transparent: Known<Rc<Ty>, bool>,
    /// By stages and input type: whether they cannot panic.
    total: Known<(Vec<Op>, Rc<Ty>), bool>,
}

impl Encoded {
    /// The source program, with the closures of [`twins`] marked.
    pub fn program(&self) -> &Program {
        &self.graph.analysis.program
    }

    /// What inference found for each operator of the source program.
    pub fn streams(&self) -> &[Stream] {
        &self.graph.analysis.streams
    }

    /// The head of a node of sort D.
    pub fn logical(&self, node: &Node) -> Option<&Logical> {
        match node.head {
            Head::Logical(id) => Some(self.graph.analysis.payloads.logical(id)),
            _ => None,
        }
    }

    /// Whether some output needs the operator.
    pub fn is_needed(&self, operator: OperatorId) -> bool {
        self.classes[operator.index()].is_some()
    }

    /// Whether the stream defines a feedback variable: then it is executed as the hop that buffers the cycle.
    pub fn is_definition(&self, stream: Id) -> bool {
        self.settled.definitions.contains(&self.graph.find(stream))
    }

    /// Whether it is a hop that may lose elements.
    pub(crate) fn may_be_lost(&self, hop: OperatorId) -> bool {
        self.program().may_lose(self.streams(), hop)
    }

    /// The ways to split a tick group by a key.
    pub fn splits(&self, tick: TickId) -> &[Split] {
        self.settled.splits.get(tick.index()).map_or(&[], Vec::as_slice)
    }

    /// The class that defines a variable.
    pub fn definition(&self, variable: OperatorId) -> Option<Id> {
        let position = self.definitions.binary_search_by_key(&variable, |(variable, _)| *variable).ok()?;
        Some(self.definitions[position].1)
    }

    /// The head for a logical operator.
    pub fn intern(&mut self, logical: Logical) -> Head {
        Head::Logical(self.graph.analysis.payloads.intern_logical(logical))
    }

    /// Whether the stream is a hop that the client library may route.
    pub fn is_routed(&self, stream: Id) -> bool {
        self.settled.routed.contains(&self.graph.find(stream))
    }

    /// The key by which all elements of one client are together; none where elements do not say whose they are.
    pub fn client_key(&self, stream: Id) -> Option<Key> {
        let Ty::Tuple(fields) = self.graph[stream].data.stream().element.peeled() else { return None };
        let says = matches!(fields.first(), Some(Ty::Path(name, _)) if name == "ClientId");
        says.then(|| Key::Path(vec!["0".to_string()]))
    }

    /// Whether an operator may be tried before a union: as it has been, or as long as there have been few.
    pub(crate) fn pass(&mut self, operator: Head, union: Id) -> bool {
        let passed = self.passed.entry(operator).or_default();
        passed.contains(&union) || (passed.len() < UNIONS_PASSED_MAX && passed.insert(union))
    }

    /// Whether a location comes back with its log after a crash: what it had been told before is told again, and what it
    /// had said it says again.
    pub(crate) fn recovers(&self, location: LocationId) -> bool {
        self.recovering.contains(&location)
    }
}

/// Encodes `program`, whose `streams` are those that [`suki_ir::infer`] found without errors.
///
/// ```
/// let (program, _) = suki_ir::parse(
///     r#"
///     process server;
///     external clients;
///     let requests = clients.input::<u64>("requests").send(server);
///     clients.output("replies", requests);
///     "#,
/// );
/// let (streams, _) = suki_ir::infer(&program);
/// let encoded = suki_rewrites::encode(&program, &streams);
/// assert_eq!(encoded.sinks.len(), 1);
/// // input, hop, sink
/// assert_eq!(encoded.graph.number_of_classes(), 3);
/// ```
pub fn encode(program: &Program, streams: &[Stream]) -> Encoded {
    encode_with(program, streams, Conditions::all())
}

/// Encodes with some conditions dropped: for tests that show what they are for.
pub fn encode_with(program: &Program, streams: &[Stream], conditions: Conditions) -> Encoded {
    let vocabulary = Vocabulary::of(program);
    let constraints = constraints::constraints(program, &vocabulary, conditions);
    let mut program = program.clone();
    let undecided = constraints::mark_twins(&mut program, &constraints);
    let program = Rc::new(program);
    let mut encoder = Encoder {
        graph: Graph::new(Context::new(program.clone(), streams)),
        kept: live_fields::live_fields(&program, streams, &vocabulary),
        types: FxHashSet::default(),
        variables: variables(&program, streams),
        ticks: ticks(&program, streams),
        delivery: Delivery::of(&program, streams),
        classes: vec![None; program.operators.len()],
        definitions: Vec::new(),
        constraints,
        conditions,
        vocabulary,
        program,
    };
    let consumers = encoder.program.consumers();
    let mut sinks = Vec::new();
    for id in encoder.program.operator_ids() {
        let op = &encoder.program.operator(id).op;
        let unread_effect =
            op.kind() == Kind::Effect && consumers[id.index()].is_empty() && streams[id.index()].group().is_none();
        if op.kind() == Kind::Sink || unread_effect {
            sinks.push(encoder.build(id));
        }
    }
    encoder.define_variables();
    while let Some(id) = constraints::unneeded_reader(&encoder.program, streams, &encoder.constraints, &encoder.classes)
    {
        sinks.push(encoder.build(id));
        encoder.define_variables();
    }
    encoder.graph.rebuild();
    encoder.graph.analysis.vocabulary = Some(Rc::new(encoder.vocabulary.clone()));
    let lineage = &encoder.graph.analysis.lineage;
    let edges = Edges::of(&encoder.program, streams, lineage, &encoder.constraints, conditions);
    let encoded = Encoded {
        written: encoder.graph.nodes().len(),
        graph: encoder.graph,
        classes: encoder.classes,
        sinks,
        definitions: encoder.definitions,
        conditions,
        keeps_closures: false,
        has_gateway: false,
        own_equality: own_equality(&encoder.program),
        transparency: Transparency::of(&encoder.program, &encoder.vocabulary),
        transparent: Known::default(),
        total: Known::default(),
        undecided,
        vocabulary: encoder.vocabulary,
        edges,
        barriers: Default::default(),
        asked: FxHashMap::default(),
        before: Known::default(),
        passed: FxHashMap::default(),
        recovering: recovering(&encoder.program),
        delivery: encoder.delivery,
        frozen: Vec::new(),
        unread_orders: Vec::new(),
        settled: PlacementIndex::default(),
    };
    Encoded { frozen: encoded.frozen_classes(), unread_orders: unread_order::unread_orders(&encoded), ..encoded }
}

struct Encoder {
    graph: Graph,
    program: Rc<Program>,
    variables: Vec<bool>,
    ticks: Vec<TickOperators>,
    delivery: Delivery,
    classes: Vec<Option<Id>>,
    definitions: Vec<(OperatorId, Id)>,
    constraints: Vec<Constraints>,
    conditions: Conditions,
    vocabulary: Vocabulary,
    /// What is read of each operator's elements, where that is worth to be sent alone.
    kept: Vec<Option<Rc<Value>>>,
    /// The element types so far: many streams share one.
    types: FxHashSet<Rc<Ty>>,
}

impl Encoder {
    /// The class of `root`, with everything below it, in an order that a deep program cannot overflow the stack with.
    fn build(&mut self, root: OperatorId) -> Id {
        let mut stack = vec![root];
        while let Some(&id) = stack.last() {
            if self.classes[id.index()].is_some() {
                stack.pop();
                continue;
            }
            let missing: Vec<OperatorId> =
                self.needs(id).into_iter().filter(|need| self.classes[need.index()].is_none()).collect();
            if missing.is_empty() {
                let class = self.term(id);
                self.seed(id, class);
                self.classes[id.index()] = Some(class);
                stack.pop();
            } else {
                stack.extend(missing);
            }
        }
        self.classes[root.index()].expect("built above")
    }

    /// The operators whose classes the term of `id` is made of.
    fn needs(&self, id: OperatorId) -> Vec<OperatorId> {
        let operator = self.program.operator(id);
        match self.crossing(id) {
            Some(Crossing::Leaves) => {
                let parts = self.region_of(id).map_or_else(Vec::new, |tick| self.region_parts(tick));
                parts.into_iter().chain(operator.inputs.iter().copied()).collect()
            }
            // Its definition belongs to the region.
            Some(Crossing::Kept) => Vec::new(),
            Some(Crossing::Enters) | None if self.variables[id.index()] => Vec::new(),
            Some(Crossing::Enters) | None => operator.inputs.clone(),
        }
    }

    fn crossing(&self, id: OperatorId) -> Option<Crossing> {
        structure::crossing(&self.program, &self.graph.analysis.streams, id)
    }

    fn region_of(&self, output: OperatorId) -> Option<TickId> {
        self.ticks.iter().position(|tick| tick.outputs.contains(&output)).map(TickId::new)
    }

    /// What a tick is made of: what enters, and the bodies of deferred values.
    fn region_parts(&self, tick: TickId) -> Vec<OperatorId> {
        let operators = &self.ticks[tick.index()];
        let all = operators.batches.iter().chain(&operators.deferred);
        all.map(|id| self.program.operator(*id).inputs[0]).collect()
    }

    fn class(&self, id: OperatorId) -> Id {
        self.classes[id.index()].expect("needed operators are built first")
    }

    fn add(&mut self, logical: Logical, children: Vec<Id>) -> Id {
        let head = Head::Logical(self.graph.analysis.payloads.intern_logical(logical));
        self.graph.add(Node { head, children: children.into() })
    }

    fn term(&mut self, id: OperatorId) -> Id {
        let program = self.program.clone();
        let operator = program.operator(id);
        if self.variables[id.index()] {
            return self.add(Logical::Variable { origin: id }, Vec::new());
        }
        let op = home_op(&program, &operator.op);
        if let Some(kind) = HopKind::of(&op) {
            return self.hop(id, kind);
        }
        let in_group = self.graph.analysis.streams[id.index()].group().is_some();
        let inputs = |encoder: &Self| operator.inputs.iter().map(|input| encoder.class(*input)).collect::<Vec<Id>>();
        match self.crossing(id) {
            Some(Crossing::Kept) => return self.add(Logical::Deferred { defer: id }, Vec::new()),
            Some(Crossing::Enters) => return self.add(Logical::Argument { batch: id }, inputs(self)),
            Some(Crossing::Leaves) => return self.project(id, self.class(operator.inputs[0])),
            None => {}
        }
        let inputs = inputs(self);
        match op.kind() {
            Kind::Move => inputs[0],
            Kind::Effect => self.add(Logical::Effect { origin: id, op }, inputs),
            _ if in_group => self.add(Logical::InTick(op), inputs),
            Kind::Source => self.add(Logical::Source { origin: id, op }, inputs),
            Kind::Sink => {
                // Members answer with what they have: but for maps, spreading it would only make the search longer.
                let from = self.program.location(self.graph.analysis.streams[operator.inputs[0].index()].at);
                let is_whole =
                    from.kind != LocationKind::Process && !is_made_by_entry(&self.graph.analysis, operator.inputs[0]);
                let seen = self.program.shows_order(&op) || is_whole;
                let inputs = if seen { inputs } else { self.all_forgotten(&operator.inputs) };
                self.add(Logical::Sink { origin: id, op }, inputs)
            }
            Kind::Stateless if op == Op::Union => self.union(&operator.inputs),
            Kind::Stateless => self.add(Logical::Stateless(vec![op]), inputs),
            Kind::Keyed => {
                let children = self.all_forgotten(&operator.inputs);
                self.add(Logical::Keyed(op), children)
            }
            Kind::Ordered => self.ordered(id, op, inputs),
            Kind::Aggregate => self.add(Logical::Whole(op), inputs),
            // No rule implements it outside of a tick, so that there is no plan with it.
            Kind::Hop | Kind::Boundary | Kind::InTick => self.add(Logical::InTick(op), inputs),
        }
    }

    /// An operator with one state for all of its input.
    fn ordered(&mut self, id: OperatorId, op: Op, inputs: Vec<Id>) -> Id {
        let keyed = self.keyed(id);
        match op {
            Op::ArrivalOrder => self.add(Logical::ArrivalOrder { origin: id, keyed }, inputs),
            Op::Scan { .. } => self.add(Logical::Scan { op, keyed }, inputs),
            Op::Deal { .. } => self.add(Logical::Deal { origin: id, op }, inputs),
            // Functions of bags.
            _ => {
                let children = self.all_forgotten(&self.program.operator(id).inputs.clone());
                self.add(Logical::Whole(op), children)
            }
        }
    }

    fn keyed(&self, id: OperatorId) -> bool {
        self.graph.analysis.streams[id.index()].shape == Shape::Keyed
    }

    fn hop(&mut self, id: OperatorId, kind: HopKind) -> Id {
        let operator = self.program.operator(id);
        let input = operator.inputs[0];
        let from = self.program.family(self.graph.analysis.streams[input.index()].at);
        let to = operator.op.target().map_or(from, |to| self.program.family(to));
        // The order of a member counts only where some state depends on it.
        let is_process = self.program.location(from).kind == LocationKind::Process;
        let is_read = self.delivery.by_sender[id.index()] && self.conditions.hold(Condition::SenderOrder);
        let child = if is_process || is_read { self.class(input) } else { self.forgotten(input) };
        self.add(Logical::Hop { kind, from, to }, vec![child])
    }

    /// The input of an operator that does not see its order. A watermark is read as a running maximum: its order
    /// does not matter either.
    fn forgotten(&mut self, input: OperatorId) -> Id {
        let class = self.class(input);
        match self.graph.analysis.streams[input.index()].order {
            Order::None => class,
            Order::PerKey | Order::Total => self.add(Logical::Forget, vec![class]),
        }
    }

    fn all_forgotten(&mut self, inputs: &[OperatorId]) -> Vec<Id> {
        inputs.iter().map(|input| self.forgotten(*input)).collect()
    }

    fn project(&mut self, id: OperatorId, body: Id) -> Id {
        let Some(tick) = self.region_of(id) else { unreachable!("checked programs leave only ticks that they are in") };
        let children = self.region_parts(tick).into_iter().map(|part| self.class(part)).collect::<Vec<_>>();
        let TickOperators { batches, deferred, .. } = self.ticks[tick.index()].clone();
        let mut parts = Vec::new();
        for (batch, stream) in batches.iter().zip(&children) {
            parts.push(self.add(Logical::Trigger { batch: *batch }, vec![*stream]));
        }
        // A deferred value is defined by its operator over its input, a body like any other.
        for (defer, body) in deferred.iter().zip(&children[batches.len()..]) {
            let op = self.program.operator(*defer).op.clone();
            parts.push(self.add(Logical::InTick(op), vec![*body]));
        }
        let region = self.add(Logical::Region { tick, batches, deferred }, parts);
        self.add(Logical::Project { output: id }, vec![body, region])
    }

    /// Adds what inference and the author know of an operator's stream to its class.
    fn seed(&mut self, id: OperatorId, class: Id) {
        let Facts::Logical(mut facts) = self.graph[class].data.clone() else { return };
        let stream = &self.graph.analysis.streams[id.index()];
        facts.order = facts.order.max(stream.order);
        facts.stays |= match stream.shape {
            Shape::Lattice | Shape::RunningSingleton | Shape::RunningOptional | Shape::RunningKeyed => true,
            Shape::Collection | Shape::Keyed | Shape::Singleton | Shape::Optional => false,
        };
        if *facts.element != stream.element {
            facts.element = shared(&mut self.types, facts.element.merged(&stream.element));
        }
        facts.inferred = facts.element.clone();
        facts.constraints = facts.constraints.and(self.constraints[id.index()]);
        if facts.kept.is_none() {
            facts.kept.clone_from(&self.kept[id.index()]);
        }
        self.declared(id, &mut facts);
        if self.graph[class].data != Facts::Logical(facts.clone()) {
            self.graph.set_analysis_data(class, Facts::Logical(facts));
        }
    }

    /// Builds the definition of every variable that is reached, and of those that these reach.
    fn define_variables(&mut self) {
        let variables: Vec<OperatorId> = self.program.operator_ids().filter(|id| self.variables[id.index()]).collect();
        let mut defined: FxHashSet<OperatorId> = self.definitions.iter().map(|(variable, _)| *variable).collect();
        loop {
            let reached = |id: &&OperatorId| self.classes[id.index()].is_some() && !defined.contains(*id);
            let open: Vec<OperatorId> = variables.iter().filter(reached).copied().collect();
            if open.is_empty() {
                break;
            }
            for id in open {
                let Some(kind) = HopKind::of(&self.program.operator(id).op) else { unreachable!("only hops are cut") };
                self.build(self.program.operator(id).inputs[0]);
                let definition = self.hop(id, kind);
                self.definitions.push((id, definition));
                self.share_facts(id, definition);
                defined.insert(id);
            }
        }
        self.definitions.sort();
    }

    /// The definition has the type of its variable; what else holds of it says nothing about the variable.
    fn share_facts(&mut self, id: OperatorId, definition: Id) {
        self.seed(id, definition);
        if !self.conditions.hold(Condition::InductiveFacts) {
            let variable = self.class(id);
            let (mut own, of) = (self.graph[variable].data.clone(), self.graph[definition].data.stream().clone());
            if let Facts::Logical(own) = &mut own {
                own.dependencies.extend(of.dependencies);
            }
            self.graph.set_analysis_data(variable, own);
        }
    }
}
