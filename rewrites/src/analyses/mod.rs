//! The e-graph of a program, and the facts that rules may assume. This layer reads only the [language](crate::language).
//!
//! [`encode()`](encode::encode) builds an [`Encoded`] program, which owns the e-graph and the results of all analyses. An analysis never
//! sees that owner. It gets a `Source` or a `View` of the e-graph, and the earlier results that it needs, and returns a type of its own.
//! The module `stages` runs the analyses in this order:
//!
//! | result | content | computed |
//! | --- | --- | --- |
//! | [`lineage`] | keys through closures | on demand |
//! | [`facts`] | egg's analysis, which holds for all equal terms: types, order, keys and [dependencies](dependency) | with each node |
//! | `SourceFacts` | the guarantees of each stream, siblings, commits and transparent types | from the source's operators |
//! | `WrittenFacts` | the classes that must stay as written, and the free and unread orders | before the algebraic rules |
//! | [`barrier`] | the places for barriers | by [`Encoded::find_barriers`], from predicted rates |
//! | `PlacementIndex` | logs, gaps, delivery, packing, locks, splits and observable order | by [`Encoded::settle`], after those rules |
//!
//! Observable order is analyzed in several stages. Barriers depend on whether an order is observable at all, and then let more scans
//! read it by key.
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
mod hoisting;
mod key_order;
mod key_width;
pub(crate) mod keys;
pub mod layout;
mod lazy;
pub mod lineage;
pub(crate) mod live_fields;
pub(crate) mod locks;
mod logs;
mod merges;
mod motion;
mod observed;
mod queries;
mod reach;
mod rejection;
pub(crate) mod senders;
mod siblings;
mod source;
pub mod space;
pub mod spread;
mod stages;
pub mod ticks;
mod types;
mod view;

use crate::Logical;
use crate::analyses::combiner::Combiners;
use crate::analyses::facts::Graph;
use crate::analyses::ticks::Edges;
use crate::language::condition::Conditions;
use crate::language::{Head, Node};
pub use constraints::{Constraints, opaque_hops, twins};
use demands::Progress;
pub(crate) use demands::moved;
use egg::Id;
pub(crate) use encode::structure::dependences;
pub use encode::variables;
use facts::{Facts, StreamFacts};
pub use hoisting::hoist_stages;
pub use key_order::{OrderKey, order_key, order_keys};
pub use motion::private_stages;
pub(crate) use observed::Observed;
pub(crate) use reach::reached;
pub use rejection::Rejection;
use stages::{PlacementIndex, SourceFacts, WrittenFacts};
use std::collections::BTreeSet;
use suki_ir::check::Vocabulary;
use suki_ir::{LocationId, Op, OperatorId, Program};
use types::Types;
use view::View;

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
    /// True if requests come through a gateway. A gateway is a single client, so partitioning by `ClientId` spreads no work.
    pub has_gateway: bool,
    /// The groups of locations whose helpers may be fused, so that a `send` by an unchanged key stays in its process.
    pub fusable: Vec<Vec<LocationId>>,
    /// The groups of locations that may be fused.
    pub colocated: Vec<Vec<LocationId>>,
    /// The types and other items that the program declares.
    pub vocabulary: Vocabulary,
    /// The types with a handwritten equality, which therefore cannot be keys.
    pub own_equality: BTreeSet<String>,
    /// The stateless operators that may move out of their tick groups.
    pub edges: Edges,
    pub(crate) barriers: crate::analyses::barrier::Barriers,
    pub(crate) combiners: Combiners,
    /// The names that the states have in the source, and so in every plan.
    pub(crate) state_names: std::collections::BTreeMap<OperatorId, String>,
    /// For each operator, whether the rules for scopes place it.
    pub(crate) is_inside: Vec<bool>,
    /// The source program if it has scopes, kept until [`Self::settle`] analyzes them under the final settings.
    unsettled: Option<Program>,
    pub(crate) scopes: Option<crate::analyses::epochs::Scopes>,
    pub(crate) source_facts: SourceFacts,
    pub(crate) written_facts: WrittenFacts,
    pub(crate) settled: PlacementIndex,
    pub(crate) progress: Progress,
}

impl Encoded {
    /// Returns the e-graph and the settings, without the results of analyses.
    #[inline]
    pub(crate) fn view(&self) -> View<'_> {
        let Self { graph, classes, definitions, vocabulary, .. } = self;
        let Self { written, conditions, keeps_closures, has_gateway, .. } = *self;
        View { graph, written, classes, definitions, vocabulary, conditions, keeps_closures, has_gateway }
    }

    /// Returns whether some plan makes `one` durable, perhaps by fusion, while `other` need not be.
    pub(crate) fn may_outlast(&self, one: LocationId, other: LocationId) -> bool {
        let fusable = self.colocated.iter().filter(|group| group.contains(&one)).flatten();
        one != other && fusable.chain([&one]).any(|at| self.graph.analysis.outlasts(*at, other))
    }

    /// Returns the restrictions that types put on each class.
    pub(crate) fn types(&self) -> Types<'_> {
        Types { view: self.view(), facts: &self.source_facts.types }
    }

    /// Adds constraints to a stream.
    pub(crate) fn constrain(&mut self, stream: Id, more: Constraints) {
        update(self, stream, |facts| facts.constraints = facts.constraints.and(more));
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

    /// Interns a logical operator, and returns its head.
    pub fn intern(&mut self, logical: Logical) -> Head {
        Head::Logical(self.graph.analysis.payloads.intern_logical(logical))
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
