//! Writes the placement of scopes as a program: picks the keys of its partitions, and adds the channels between its places.

use crate::analyses::epochs::graph::{Edge, Graph, Node, Place};
use crate::analyses::epochs::{Choice, FILE_NAME, NAME, Space, demands};
use crate::analyses::space::Selection;
use crate::analyses::{combiner, space};
use crate::limits::SCOPE_PARTS_MAX;
use crate::{Certificate, Distribution, Encoded, FORMAT_VERSION, Key, Origin, Placement, Role};
use std::collections::BTreeMap;
use suki_ir::scope::split;
use suki_ir::{Fact, Kind, Location, LocationId, LocationKind, Op, Operator, OperatorId, Program, Span, Stream};

/// A plan whose operators are not yet in the order of its text.
#[derive(Clone, Debug)]
pub struct Draft {
    /// The plan.
    pub program: Program,
    /// The location, shape and type of each operator's result. Orders are those of the source.
    pub streams: Vec<Stream>,
    /// For each operator, the operator of the source whose elements or partial results it yields.
    pub origins: Vec<OperatorId>,
    /// For each operator that yields partial results, the number of instances that compute them.
    pub partials: Vec<Option<u32>>,
    /// For each operator, the rule that allows its place (`None` if it is unchanged), and the distribution of its result.
    pub(crate) claims: Vec<(Option<&'static str>, Distribution)>,
    /// The names that the source gives to the states, by the position of their operators.
    state_names: BTreeMap<u32, String>,
}

impl Draft {
    /// Writes the scopes of a selection, with the rest of the program unchanged. Returns `None` if there are no scopes.
    pub fn of(
        encoded: &Encoded,
        space: &space::Space,
        selection: &Selection,
        parts: &BTreeMap<Role, u32>,
    ) -> Option<Self> {
        let scopes = encoded.scopes.as_ref()?;
        let parts = |domain| {
            parts.get(&crate::analyses::epochs::helper(domain)).copied().unwrap_or(0).clamp(2, SCOPE_PARTS_MAX)
        };
        Some(scopes.space.draft(&scopes.choice(space, selection), &parts))
    }

    /// Declares the rate of an operator's result for the cost model.
    pub fn set_rate(&mut self, id: OperatorId, rate: f64) {
        let name = fresh(&self.program, self.program.operator(id).op.name(), 1);
        let operator = &mut self.program.operators[id.index()];
        operator.name.get_or_insert(name);
        operator.facts.retain(|fact| !matches!(fact, Fact::Rate(_) | Fact::Selectivity(_)));
        operator.facts.push(Fact::Rate(rate));
    }

    /// Returns the plan as its text reads back, and its certificate. `written` is the certificate of the source as its own plan.
    pub fn finish(mut self, written: &Certificate) -> (Program, Certificate) {
        // The span identifies each operator after it has been reordered.
        for (operator, start) in self.program.operators.iter_mut().zip(0..) {
            operator.span = Span { start, end: start };
        }
        let wanted = self.state_names.iter().map(|(at, name)| (*at, name));
        let mut plan = super::names::with_state_names(self.program, wanted.collect(), suki_ir::canonicalize);
        let (mut origins, mut placements) = (Vec::new(), Vec::new());
        for (operator, id) in plan.operators.iter_mut().zip((0..).map(OperatorId)) {
            let index = std::mem::replace(&mut operator.span, Span::NONE).start as usize;
            let (source, (rule, distribution)) = (self.origins[index], self.claims[index].clone());
            origins.push(Origin { plan: id, source });
            placements.push(Placement {
                rule: rule.unwrap_or(&written.placements[source.index()].rule).into(),
                distribution,
            });
        }
        let (terms, instances, variables) = Default::default();
        (plan, Certificate { version: FORMAT_VERSION, terms, instances, variables, origins, placements })
    }
}

/// Returns a name that `program` does not use: `stem` with a number from `first` on, where 0 stands for none.
fn fresh(program: &Program, stem: &str, first: u32) -> String {
    let declared = program.locations.iter().map(|at| &at.name).chain(program.ticks.iter().map(|tick| &tick.name));
    let taken = declared.chain(program.operators.iter().flat_map(|operator| &operator.name));
    let mut names = (first..u32::MAX).map(|number| if number == 0 { stem.into() } else { format!("{stem}_{number}") });
    names.find(|name| taken.clone().all(|other| other != name)).expect("a program has fewer names than that")
}

impl Space<'_> {
    /// Writes the plan for a choice. `parts` returns the number of partitions of a location's helper, which is at least 2.
    pub fn draft(&self, choice: &Choice, parts: &dyn Fn(LocationId) -> u32) -> Draft {
        let graph = Graph::of(self, choice);
        let mut program = Program::clone(&self.source);
        let mut helpers = BTreeMap::new();
        for of in graph.helpers() {
            let name = fresh(&program, &format!("{}_helper", program.location(of).name), 0);
            helpers.insert(of, LocationId::new(program.locations.len()));
            program.locations.push(Location::new(name, LocationKind::Helper { of, parts: parts(of) }));
        }
        program.operators.clear();
        let (streams, origins, partials, claims) = Default::default();
        let demanded = demands::of(self, choice, &graph).expect("a choice has no conflicting keys");
        let mut writer = Writer {
            space: self,
            graph: &graph,
            choice,
            helpers,
            wanted: demanded.clone(),
            demanded,
            ids: vec![OperatorId(0); graph.positions()],
            channels: BTreeMap::new(),
            draft: Draft { program, streams, origins, partials, claims, state_names: BTreeMap::new() },
        };
        while writer.propagate_keys() {}
        // The inputs come last, because a `defer_tick` may precede its own.
        graph.nodes().for_each(|(position, _)| writer.add_node(position));
        graph.nodes().for_each(|(position, _)| writer.connect(position));
        let (draft, names) = (writer.draft, suki_ir::state::named_states(&self.source, &self.streams));
        let written = (0..).zip(&draft.origins).zip(&draft.program.operators);
        let written = written.filter(|((_, source), it)| self.source.operator(**source).op.name() == it.op.name());
        let state_names = written.filter_map(|((at, source), _)| Some((at, names.get(source)?.clone()))).collect();
        Draft { state_names, ..draft }
    }
}

struct Writer<'a> {
    space: &'a Space<'a>,
    graph: &'a Graph,
    choice: &'a Choice,
    helpers: BTreeMap<LocationId, LocationId>,
    /// For each node at a helper, the key by which a reader there prefers its result to be partitioned.
    wanted: Vec<Option<Key>>,
    /// For each node, the key that its result must have because no channel can establish it afterwards.
    demanded: Vec<Option<Key>>,
    /// The operator of the plan for each node.
    ids: Vec<OperatorId>,
    /// The channel for each node, destination and key.
    channels: BTreeMap<(usize, Place, Option<Key>), OperatorId>,
    draft: Draft,
}

impl Writer<'_> {
    /// Returns the key by which a node at a helper must have an input partitioned, if it must.
    fn required_key(&self, position: usize, input: usize) -> Option<Key> {
        let own = self.enforced_key(position);
        demands::input_key(self.space, self.graph, (position, input), own.as_ref())
            .filter(|_| self.graph[position].place.is_split)
    }

    /// Returns the key that a node at a helper gives its result, with an exchange of its inputs if necessary.
    fn enforced_key(&self, position: usize) -> Option<Key> {
        let (node, wanted) = (&self.graph[position], self.wanted[position].clone());
        self.demanded[position].clone().or_else(|| match &node.operator.op {
            Op::Unique | Op::Delta => wanted.or_else(|| Some(Key::whole())),
            // Carried streams are decided before their inputs. An exchange before a loop needs no markers in each round.
            Op::DeferTick { .. } | Op::NextRound | Op::Batch(_) => {
                wanted.filter(|_| self.graph[node.inputs[0].from].can_send)
            }
            _ => None,
        })
    }

    /// Returns the key of an input that saves a later exchange, or that the node requires.
    fn preferred_key(&self, position: usize, input: usize) -> Option<Key> {
        let own = self.enforced_key(position).or_else(|| self.wanted[position].clone());
        demands::input_key(self.space, self.graph, (position, input), own.as_ref())
    }

    /// Passes the keys that nodes prefer to their inputs at the same helper. Returns whether any node got a new key.
    fn propagate_keys(&mut self) -> bool {
        let mut has_changed = false;
        for (position, node) in self.graph.nodes().rev().filter(|(_, node)| node.place.is_split) {
            for (input, Edge { from, .. }) in node.inputs.iter().enumerate() {
                let is_open = !self.choice.has_keys || self.graph[*from].is_partial;
                if is_open && self.graph[*from].result == node.place && self.wanted[*from].is_none() {
                    self.wanted[*from] = self.preferred_key(position, input);
                    has_changed |= self.wanted[*from].is_some();
                }
            }
        }
        has_changed
    }

    /// Returns whether a node that is written already has its result at `place`, partitioned by `key`.
    fn is_partitioned(&self, position: usize, place: Place, key: &Key) -> bool {
        let distribution = &self.draft.claims[self.ids[position].index()].1;
        self.graph[position].result == place && matches!(distribution, Distribution::Hash(own) if own == key)
    }

    fn distribution(&self, position: usize) -> Distribution {
        let node = &self.graph[position];
        let has_preferred_key = |(input, edge): (usize, &Edge)| {
            let is_routed = self.graph[edge.from].result != node.place;
            self.preferred_key(position, input)
                .is_some_and(|key| is_routed || self.is_partitioned(edge.from, node.place, &key))
        };
        let passes_key = match &node.operator.op {
            _ if !node.place.is_split => return Distribution::One,
            Op::Number { .. } => return Distribution::Replicated,
            op => op.kind() == Kind::Stateless || *op == Op::AllTicks,
        };
        let key = demands::group_key(self.graph, position, 0).or_else(|| self.enforced_key(position)).or_else(|| {
            self.wanted[position]
                .clone()
                .filter(|_| passes_key && node.inputs.iter().enumerate().all(has_preferred_key))
        });
        key.map_or(Distribution::Any, Distribution::Hash)
    }

    fn location(&self, place: Place) -> LocationId {
        if place.is_split { self.helpers[&place.domain] } else { place.domain }
    }

    fn push(
        &mut self,
        operator: Operator,
        like: &Node,
        place: Place,
        claim: (Option<&'static str>, Distribution),
    ) -> OperatorId {
        let partial = like.is_partial.then(|| {
            let copy = self.graph.nodes().find(|(_, node)| node.step.is_partial && node.step.id == like.step.id);
            copy.map_or(1, |(_, copy)| self.draft.program.parts(self.location(copy.place)))
        });
        self.draft.streams.push(Stream { at: self.location(place), ..like.stream.clone() });
        self.draft.program.operators.push(operator);
        self.draft.origins.push(like.step.id);
        self.draft.partials.push(partial);
        self.draft.claims.push(claim);
        OperatorId::new(self.draft.claims.len() - 1)
    }

    fn add_node(&mut self, position: usize) {
        let node = &self.graph[position];
        let merges = node.inputs.iter().any(|edge| self.graph[edge.from].is_partial);
        let mut operator = node.operator.clone();
        let is_of_file = node.is_formatted
            || node.place.is_split && matches!(operator.op, Op::Read { .. } | Op::Window { .. } | Op::Late);
        operator.op = split::relocated(split::with_mark(&operator.op, is_of_file), self.location(node.place));
        let rule = match (node.is_partial || merges, node.is_early) {
            _ if is_of_file => Some(FILE_NAME),
            (true, _) => Some(combiner::NAME),
            (false, true) => Some(crate::rules::algebra::push_down::RULE.name),
            (false, false) => node.place.is_split.then_some(NAME),
        };
        let claim = (rule, self.distribution(position));
        self.ids[position] = self.push(operator, node, node.result, claim);
    }

    fn connect(&mut self, position: usize) {
        let (node, id) = (&self.graph[position], self.ids[position]);
        if node.is_formatted {
            let rows = self.formatted_rows(node.inputs[0], node.place);
            return self.draft.program.operators[id.index()].inputs.push(rows);
        }
        for (input, edge) in node.inputs.iter().enumerate() {
            let from = &self.graph[edge.from];
            let is_in_place = match self.required_key(position, input) {
                Some(key) => self.is_partitioned(edge.from, node.place, &key),
                None => from.result == node.place,
            };
            let key = || self.preferred_key(position, input).or_else(|| self.spreading_key(*edge));
            let key = if node.place.is_split && !is_in_place { key() } else { None };
            let read = if is_in_place { self.ids[edge.from] } else { self.channel(*edge, node.place, key) };
            self.draft.program.operators[id.index()].inputs.push(read);
        }
    }

    /// Returns the key that routes an edge to a reader that needs none.
    fn spreading_key(&self, edge: Edge) -> Option<Key> {
        let from = &self.graph[edge.from];
        let chosen = self.choice.spreading_keys.get(&edge.hop.unwrap_or(from.step.id)).filter(|_| !from.is_partial);
        chosen.or(from.spreading_key.as_ref()).cloned()
    }

    /// Adds the channels that take the input of a `write_to` at `root` to its partitions and back, and returns the last one.
    fn formatted_rows(&mut self, edge: Edge, root: Place) -> OperatorId {
        let (from, helper) = (&self.graph[edge.from], Place { is_split: true, ..root });
        let key = from.spreading_key.clone();
        let spread = if from.result == helper {
            self.ids[edge.from]
        } else if from.result == root || from.result.is_split {
            self.channel(edge, helper, key)
        } else {
            // Only the process that deals the rows can restore their order.
            let arrived = self.channel(edge, root, None);
            self.add_channel(arrived, from, helper, key)
        };
        self.add_channel(spread, from, root, None)
    }

    /// Adds a channel to `to` for an operator of the plan, which has the elements of the node `like`.
    fn add_channel(&mut self, input: OperatorId, like: &Node, to: Place, key: Option<Key>) -> OperatorId {
        let crosses = self.draft.program.root_of(self.draft.streams[input.index()].at) != to.domain;
        let (at, closure) = (self.location(to), key.as_ref().map(|key| combiner::closure(&key.to_closure_text())));
        let (op, rule) = match closure {
            key if crosses => (Op::Send { to: at, key }, crate::rules::decoupling::enter::RULE.name),
            Some(key) => (Op::Exchange { to: at, key }, crate::rules::partitioning::partition::RULE.name),
            None => (Op::Gather { to: at }, crate::rules::partitioning::gather::RULE.name),
        };
        let claim = (Some(rule), key.map_or(Distribution::One, Distribution::Hash));
        let id = self.push(Operator::new(op, vec![input]), like, to, claim);
        self.draft.origins[id.index()] = self.draft.origins[input.index()];
        id
    }

    /// Returns the channel that takes an input to `to`. It has a key exactly if that is a helper.
    fn channel(&mut self, edge: Edge, to: Place, key: Option<Key>) -> OperatorId {
        let from = &self.graph[edge.from];
        let crosses = from.result.domain != to.domain;
        // Two `send`s of one stream to one location are two streams of the source.
        let hop = edge.hop.filter(|_| crosses);
        let identity = (hop.map_or(edge.from, OperatorId::index), to, key.clone());
        if let Some(known) = self.channels.get(&identity) {
            return *known;
        }
        let id = self.add_channel(self.ids[edge.from], from, to, key);
        let is_first = |hop: &OperatorId| self.channels.keys().all(|(known, ..)| *known != hop.index());
        if let Some(written) = hop.filter(is_first).map(|hop| self.space.source.operator(hop)) {
            let operator = &mut self.draft.program.operators[id.index()];
            *operator = Operator { op: operator.op.clone(), inputs: operator.inputs.clone(), ..written.clone() };
        }
        self.draft.origins[id.index()] = hop.unwrap_or(from.step.id);
        self.channels.insert(identity, id);
        id
    }
}
