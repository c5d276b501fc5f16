//! The e-graph of a program, and the facts that rules may assume. This layer reads only the [language](crate::language).
//!
//! [`encode()`](encode::encode) builds an [`Encoded`] program, which owns the results of all analyses. Each row reads only earlier ones:
//!
//! | result | content | inputs |
//! | --- | --- | --- |
//! | [`lineage`] | keys through closures | closures and items |
//! | [`facts`] | egg's analysis, which holds for all equal terms: types, order, keys and [dependencies](dependency) | the e-graph |
//! | `SourceFacts` | the guarantees of each stream, siblings and commits | the source's operators |
//! | `FreeSend` | the sequences that a crash may leave with gaps | the guarantees, and the keys of scans |
//! | `Observed` | the part of each order that can change a result | the source's nodes |
//! | [`barrier`] | the places for barriers | observable order and predicted rates |
//! | `PlacementIndex` | the restrictions of each class: gaps, logs, locks and delivery | the e-graph after the algebraic rules |
//!
//! [`Encoded::settle`] computes the last row. `Observed` is then computed again, because barriers and locks let more scans read by key.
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
#[doc(hidden)]
pub mod handlers;
mod hoisting;
mod key_order;
mod key_width;
pub(crate) mod keys;
#[doc(hidden)]
pub mod layout;
mod lazy;
pub mod lineage;
pub(crate) mod live_fields;
pub(crate) mod locks;
pub(crate) mod logs;
mod merges;
mod motion;
mod observed;
mod placement_index;
mod rejection;
mod siblings;
mod source;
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
#[doc(hidden)]
pub use hoisting::hoist_stages;
#[doc(hidden)]
pub use key_order::order_key;
pub(crate) use logs::reached;
pub(crate) use observed::Observed;
use placement_index::PlacementIndex;
pub use rejection::Rejection;
use rustc_hash::{FxHashMap, FxHashSet};
use source::{Source, SourceFacts};
use std::cell::RefCell;
use std::collections::BTreeSet;
use std::rc::Rc;
use suki_ir::check::{Closedness, Vocabulary};
use suki_ir::{Closure, LocationId, Op, OperatorId, Program, Stream, TickId, Ty};

/// A program in the e-graph, with the results of its analyses.
pub struct Encoded {
    /// The e-graph.
    pub graph: Graph,
    /// The number of nodes that encode the source program. They come first in the graph, and all later nodes are derived.
    pub written: usize,
    /// The class of each operator's stream, or `None` if no output needs the operator.
    pub classes: Vec<Option<Id>>,
    /// The classes that every plan must compute. First come the sinks and the unread logs and inspections, in operator order. Then come the
    /// operators of scopes and their inputs, and last the unneeded operators that may decide the type of an open stream.
    pub sinks: Vec<Id>,
    /// The feedback variables in ascending order, each with the class of its definition.
    pub definitions: Vec<(OperatorId, Id)>,
    /// The conditions that rules must obey.
    pub conditions: Conditions,
    /// True if plans may use only the closures that the program already has. Partitioning keys must then be fields.
    pub keeps_closures: bool,
    /// True if closures may be compiled with overflow checks, so that arithmetic can panic. Implied by `keeps_closures`.
    pub checks_overflow: bool,
    /// True if requests come through a gateway. A gateway is a single client, so partitioning by `ClientId` spreads no work.
    pub has_gateway: bool,
    /// The groups of locations whose helpers may be fused, so that a `send` by an unchanged key stays in its process.
    pub fusable: Vec<Vec<LocationId>>,
    /// The groups of locations that may be fused.
    #[doc(hidden)]
    pub colocated: Vec<Vec<LocationId>>,
    /// The types and other items that the program declares.
    pub vocabulary: Vocabulary,
    /// The types with a handwritten equality, which therefore cannot be keys.
    pub own_equality: BTreeSet<String>,
    /// The stateless operators that may move out of their tick groups.
    pub edges: Edges,
    pub(crate) barriers: crate::analyses::barrier::Barriers,
    pub(crate) combiners: Combiners,
    /// For each operator, whether the rules for scopes place it.
    pub(crate) is_inside: Vec<bool>,
    /// The source program if it has scopes, kept until [`Self::settle`] analyzes them under the final settings.
    unsettled: Option<Program>,
    pub(crate) scopes: Option<crate::analyses::epochs::Scopes>,
    source_facts: SourceFacts,
    /// The operators whose closures do not decide their result types.
    undecided: FxHashMap<Op, Closedness>,
    /// The classes whose readers must not be rewritten.
    frozen: Vec<Id>,
    free_sends: Vec<gaps::FreeSend>,
    /// The streams that arrive in a free order which the receiver does not read.
    unread_orders: FxHashSet<OperatorId>,
    settled: PlacementIndex,
    pub(crate) progress: Progress,
    caches: Caches,
}

/// The record of the rules that saturation has tried.
#[derive(Default)]
pub(crate) struct Progress {
    /// The name of the rule that has added each located node, by the node's ID.
    pub offered_by: Vec<&'static str>,
    /// The streams for which a rule has rejected a demand, with the reasons.
    pub rejected: RefCell<FxHashSet<(Id, Rejection)>>,
    /// The places that have been demanded for a stream, by role.
    asked: FxHashMap<(Role, Id), Vec<PlaceId>>,
    /// For each stateless operator, the unions that rules have tried to push it through.
    passed: FxHashMap<Head, FxHashSet<Id>>,
}

/// The results of queries that rules repeat.
#[derive(Default)]
struct Caches {
    /// The cache of [`Encoded::omitted_fields`].
    omitted_fields: RefCell<FxHashMap<Id, FxHashMap<Key, u32>>>,
    /// The cache of [`Encoded::key_type`], keyed by closure and element type.
    key_types: Known<(Closure, Rc<Ty>), Ty>,
    /// The cache of [`Encoded::before`], keyed by demanded place, stateless operator and input class.
    before: Known<(PlaceId, LogicalId, Id), Option<PlaceId>>,
    transparent: Known<Rc<Ty>, bool>,
    /// The cache of [`Encoded::are_total`], keyed by stages and input type.
    total: Known<(Vec<Op>, Rc<Ty>), bool>,
}

impl Encoded {
    /// Returns the source program, with the closures of [`twins`] marked.
    pub fn program(&self) -> &Program {
        &self.graph.analysis.program
    }

    /// Returns the inferred stream of each operator of the source program.
    pub fn streams(&self) -> &[Stream] {
        &self.graph.analysis.streams
    }

    fn source(&self) -> Source<'_> {
        let (subset, conditions) = (self.graph.analysis.lineage.subset(), self.conditions);
        Source { program: self.program(), streams: self.streams(), subset, conditions, classes: &self.classes }
    }

    /// Returns the operator of a logical node, or `None` for a located node.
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

    /// Adds a leaf class for an operator in `domain` that only plans have. The operator's placement rule supplies its inputs.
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

    /// Returns whether some output needs the operator.
    pub fn is_needed(&self, operator: OperatorId) -> bool {
        self.classes[operator.index()].is_some()
    }

    /// Returns whether the stream defines a feedback variable. It then runs as the network operator that buffers the cycle.
    pub fn is_definition(&self, stream: Id) -> bool {
        self.settled.definitions.contains(&self.graph.find(stream))
    }

    /// Returns whether `hop` is a network operator that may lose elements.
    pub(crate) fn may_be_lost(&self, hop: OperatorId) -> bool {
        self.program().may_lose(self.streams(), hop)
    }

    /// Returns the ways to partition a tick group by key.
    pub fn splits(&self, tick: TickId) -> &[Split] {
        self.settled.splits.get(tick.index()).map_or(&[], Vec::as_slice)
    }

    /// Returns the class that defines a feedback variable.
    pub fn definition(&self, variable: OperatorId) -> Option<Id> {
        let position = self.definitions.binary_search_by_key(&variable, |(variable, _)| *variable).ok()?;
        Some(self.definitions[position].1)
    }

    /// Interns a logical operator, and returns its head.
    pub fn intern(&mut self, logical: Logical) -> Head {
        Head::Logical(self.graph.analysis.payloads.intern_logical(logical))
    }

    /// Returns whether the stream is the result of a network operator that the client library may route by key.
    pub fn is_routed(&self, stream: Id) -> bool {
        self.settled.routed.contains(&self.graph.find(stream))
    }

    /// Returns the key that keeps all elements of one client together, or `None` if the elements do not start with a `ClientId`.
    pub fn client_key(&self, stream: Id) -> Option<Key> {
        let Ty::Tuple(fields) = self.graph[stream].data.stream().element.peeled() else { return None };
        let has_client_id = matches!(fields.first(), Some(Ty::Path(name, _)) if name == "ClientId");
        has_client_id.then(|| Key::Path(vec!["0".to_string()]))
    }

    /// Returns whether a rule may try to push `operator` through `union`, and records the attempt.
    ///
    /// Each operator may be tried on at most [`UNIONS_PASSED_MAX`] different unions. Repeated attempts are always allowed.
    pub(crate) fn pass(&mut self, operator: Head, union: Id) -> bool {
        let passed = self.progress.passed.entry(operator).or_default();
        passed.contains(&union) || (passed.len() < UNIONS_PASSED_MAX && passed.insert(union))
    }

    /// Returns whether a location can restart without its state. It may then repeat its earlier output.
    pub(crate) fn restarts(&self, location: LocationId) -> bool {
        self.graph.analysis.restarting.contains(&location)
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
