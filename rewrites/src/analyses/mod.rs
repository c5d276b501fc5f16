//! The e-graph of a program, and the facts that rules may assume. This layer reads only the [language](crate::language).
//!
//! [`encode()`](encode::encode) builds an [`Encoded`] program, which owns the results of all analyses. They are of three kinds:
//!
//! - [`facts`] is egg's analysis. It holds for all equal terms: types, order, and [functional dependencies](dependency).
//! - [`lineage`] follows keys through closures.
//! - All others depend on the readers of a stream, so equal terms need not share them. They are tables beside the e-graph, which
//!   [`Encoded::settle`] computes after the algebraic rules: observable order, siblings, gaps, logs, and the places for
//!   [barriers](barrier) and [combiners](combiner).
//!
//! [`space`] presents the located classes to extraction.

pub mod barrier;
pub mod combiner;
mod commits;
mod constraints;
mod delivery;
mod demands;
pub mod dependency;
pub mod encode;
pub mod epochs;
pub mod facts;
mod gaps;
pub(crate) mod keys;
mod lazy;
pub mod lineage;
pub(crate) mod live_fields;
pub(crate) mod logs;
mod merges;
mod motion;
mod observed;
mod placement_index;
mod rejection;
mod siblings;
pub mod space;
pub mod spread;
pub mod ticks;

use crate::analyses::combiner::Combiners;
use crate::analyses::facts::Graph;
use crate::analyses::lineage::Known;
use crate::analyses::ticks::{Edges, Split};
use crate::language::condition::Conditions;
use crate::language::{Head, LogicalId, Node, PlaceId};
use crate::limits::UNIONS_PASSED_MAX;
use crate::{Key, Logical, Role};
pub use constraints::{Constraints, opaque_hops, twins};
pub(crate) use demands::moved;
use egg::Id;
pub(crate) use encode::structure::dependences;
pub use encode::variables;
use facts::{Facts, StreamFacts};
pub(crate) use logs::reached;
pub(crate) use observed::Observed;
use placement_index::PlacementIndex;
pub use rejection::Rejection;
use rustc_hash::{FxHashMap, FxHashSet};
use std::cell::RefCell;
use std::collections::BTreeSet;
use std::rc::Rc;
use suki_ir::check::{Closedness, Transparency, Vocabulary};
use suki_ir::delivery::Delivery;
use suki_ir::{LocationId, Op, OperatorId, Program, Stream, TickId, Ty};

/// A program in the e-graph.
pub struct Encoded {
    /// The e-graph.
    pub graph: Graph,
    /// How many nodes are of the program itself: the first of the graph. All others are derived.
    pub written: usize,
    /// The class of each operator's stream; none for operators that no output needs.
    pub classes: Vec<Option<Id>>,
    /// The classes of all sinks, in order of the operators, and of logs and inspections that nothing reads; then of scopes and
    /// their inputs; then of
    /// unneeded operators that may decide the type of an open stream.
    pub sinks: Vec<Id>,
    /// Each feedback variable with the class of its definition, ascending.
    pub definitions: Vec<(OperatorId, Id)>,
    /// The conditions that rules must obey.
    pub conditions: Conditions,
    /// Whether plans may have no closures but those of the program: then keys are fields.
    pub keeps_closures: bool,
    /// Whether closures may be compiled with overflow checks, so that arithmetic can panic. Implied by `keeps_closures`.
    pub checks_overflow: bool,
    /// Whether requests come through a gateway. A gateway is a single client, so a `ClientId` spreads no work.
    pub has_gateway: bool,
    /// The groups of locations whose helpers may be fused, so that a `send` by an unchanged key stays in its process.
    pub fusable: Vec<Vec<LocationId>>,
    /// The groups of locations that may be fused.
    #[doc(hidden)]
    pub colocated: Vec<Vec<LocationId>>,
    /// The items of the program.
    pub vocabulary: Vocabulary,
    /// Types whose equality is written by hand, which makes them no keys.
    pub own_equality: BTreeSet<String>,
    /// What may leave tick groups.
    pub edges: Edges,
    pub(crate) barriers: crate::analyses::barrier::Barriers,
    pub(crate) combiners: Combiners,
    /// By operator: whether the rules for scopes place it.
    pub(crate) is_inside: Vec<bool>,
    /// A source with scopes, until [`Self::settle`] analyzes them under the final settings.
    unsettled: Option<Program>,
    pub(crate) scopes: Option<crate::analyses::epochs::Scopes>,
    /// The name of the rule that has added each located node, by the node's ID.
    pub(crate) offered_by: Vec<&'static str>,
    motion: motion::Motion,
    asked: FxHashMap<(Role, Id), Vec<PlaceId>>,
    /// The streams for which a rule has rejected a demand, with the reasons.
    pub(crate) rejected: RefCell<FxHashSet<(Id, Rejection)>>,
    /// By place and stateless operator: where what comes in must be for its result to be there.
    before: Known<(PlaceId, LogicalId, Id), Option<PlaceId>>,
    /// The unions that each stateless operator has been tried before.
    passed: FxHashMap<Head, FxHashSet<Id>>,
    /// Locations that come back with their logs.
    recovering: FxHashSet<LocationId>,
    pub(crate) delivery: Delivery,
    siblings: siblings::Siblings,
    commits: commits::Commits,
    /// Classes whose readers are not rewritten.
    frozen: Vec<Id>,
    free_sends: Vec<gaps::FreeSend>,
    settled: PlacementIndex,
    /// The operators whose closures do not decide their result types.
    undecided: FxHashMap<Op, Closedness>,
    pub(crate) transparency: Transparency,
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

    /// Lists the logical classes with a node that reads the logical class `stream`.
    pub(crate) fn readers(&self, stream: Id) -> impl Iterator<Item = Id> {
        let is_logical = |parent: &Id| matches!(self.graph.id_to_node(*parent).head, Head::Logical(_));
        self.graph[stream].parents().filter(is_logical).map(|parent| self.graph.find(parent))
    }

    /// Returns the canonical class of an operator's stream, if some output needs it.
    pub(crate) fn class(&self, id: OperatorId) -> Option<Id> {
        self.classes[id.index()].map(|class| self.graph.find(class))
    }

    /// Adds a class for an operator of `family` that only plans have. Its rule of placement knows the inputs.
    pub(crate) fn add_opaque(&mut self, op: Op, domain: LocationId) -> Id {
        let origin = OperatorId::new(self.classes.len() + self.graph.analysis.added.len());
        self.graph.analysis.added.push(domain);
        let head = self.intern(Logical::Source { origin, op });
        self.graph.add(Node { head, children: Default::default() })
    }

    /// Returns whether the origin of a node is an operator that only plans have.
    pub fn is_added(&self, origin: OperatorId) -> bool {
        origin.index() >= self.classes.len()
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

/// Changes the facts of a class.
pub(crate) fn update(encoded: &mut Encoded, class: Id, change: impl FnOnce(&mut StreamFacts)) {
    let mut facts = encoded.graph[class].data.stream().clone();
    change(&mut facts);
    if facts != *encoded.graph[class].data.stream() {
        encoded.graph.set_analysis_data(class, Facts::Logical(facts));
    }
}
