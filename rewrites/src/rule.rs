//! The rule table: the only place where a rule can be registered.

use crate::condition::Condition;
use crate::encode::Encoded;
use crate::language::{LogicalId, Node, PlaceId};
use crate::logical::{Sort, Sorts};
use crate::place::Place;
use crate::{algebra, barrier, combiner, epochs, placement, ticks};
use egg::Id;
use serde::Serialize;
use smallvec::SmallVec;
use std::rc::Rc;
use suki_ir::OperatorId;

/// How a rule may be used.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Strength {
    /// Both sides denote the same histories for every schedule: a union in the e-graph.
    Equal,
    /// Every schedule of the right side maps to one of the left with the same outputs: one way, never a union. No
    /// algebraic rule is of this kind.
    Refines,
}

/// One rule.
#[derive(Clone, Copy, Serialize)]
pub struct Rule {
    /// The name, as users meet it in plans and certificates.
    pub name: &'static str,
    /// How it may be used.
    pub strength: Strength,
    /// What it says.
    pub statement: &'static str,
    /// When it holds, in words.
    pub condition: &'static str,
    /// Why it holds.
    pub reason: &'static str,
    /// What goes wrong without the condition.
    pub counter_example: &'static str,
    /// The name of its theorem in `verification/proofs/`.
    pub theorem: &'static str,
    /// The conditions that it needs, by name.
    pub conditions: &'static [Condition],
    /// The sorts of operators that the rule has anything to say of; none: whatever the stream is. The driver asks no
    /// other rules.
    #[serde(skip)]
    pub armed_by: &'static [Sort],
    /// How it is applied.
    #[serde(skip)]
    pub apply: Apply,
}

/// The name of the rule that replaces a channel between colocated locations by a queue.
#[doc(hidden)]
pub const FUSE: &str = "fuse";
/// The name of the rule that sends a sequence between helpers with the same key.
pub const SEND_BY_KEY: &str = "send-by-key";
/// The name of the rule that gathers the results of one element in one message.
pub const GATHER_TOGETHER: &str = "gather-together";
/// The name of the rule that partitions the results of one element with one message for each key.
pub const PARTITION_TOGETHER: &str = "partition-together";

/// Rules whose results may have closures that are not the program's. Keys that choose parts do not count: they are fields.
const INVENTIVE: [&str; 7] = [
    "push-down-tagged",
    "project-early",
    "project-before-join",
    "filter-before-join",
    "filter-before-map",
    "reorder-joins",
    "combine-early",
];

impl Rule {
    /// Whether plans may get closures by it that the program does not have. A program whose closures are compiled already, as
    /// those in Rust are, is planned without such rules.
    pub fn invents_closures(&self) -> bool {
        INVENTIVE.contains(&self.name)
    }

    /// Whether the rule has anything to say of a stream that operators of these sorts yield.
    pub fn is_armed_by(&self, sorts: Sorts) -> bool {
        self.armed_by.is_empty() || self.armed_by.iter().any(|sort| sorts.contains(*sort))
    }
}

/// How a rule is applied.
#[derive(Clone, Copy)]
pub enum Apply {
    /// To a D-node of a class: equal terms.
    Algebra(fn(&mut Encoded, &Node) -> Vec<Derived>),
    /// To a demand: ways to meet it.
    Placement(fn(&Encoded, &Demand) -> Vec<Offer>),
    /// To a whole program or plan, outside the e-graph.
    Process,
}

/// One equality that an algebraic rule derives.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Derived {
    /// The matched side.
    pub left: Side,
    /// The new side.
    pub right: Side,
}

/// One side of an equality: a node, and the nodes that its children are, as deep as the rule looks.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Side {
    /// The outermost node.
    pub outer: Node,
    /// By child: what it is. None, and what is not listed: whatever is in the child's class.
    pub inner: Vec<Option<Side>>,
}

impl Side {
    /// A node over whatever is in its children's classes.
    pub fn leaf(outer: Node) -> Self {
        Self { outer, inner: Vec::new() }
    }

    /// A node whose first child is `inner`.
    pub fn over(outer: Node, inner: Side) -> Self {
        Self { outer, inner: vec![Some(inner)] }
    }

    /// The nodes below the outermost.
    pub fn below(&self) -> Vec<&Node> {
        self.inner.iter().flatten().flat_map(|inner| std::iter::once(&inner.outer).chain(inner.below())).collect()
    }
}

/// A stream wanted at a place, as rules are asked for it.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Demand {
    /// Where: shared by all that is wanted there.
    pub place: Rc<Place>,
    /// The number of the place.
    pub place_id: PlaceId,
    /// The class of the stream, of sort D.
    pub stream: Id,
}

impl Demand {
    /// Another stream, wanted at the same place.
    pub fn beside(&self, stream: Id) -> Need {
        Need { place: self.place_id, stream }
    }
}

/// A stream wanted at a place, as offers have it: [`Encoded::demand`] says more.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Need {
    /// The number of the place.
    pub place: PlaceId,
    /// The class of the stream, of sort D.
    pub stream: Id,
}

/// One way to meet a demand.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Offer {
    /// What is done.
    pub means: Means,
    /// What that needs in turn: nearly always one or two streams.
    pub needs: SmallVec<[Need; 2]>,
}

/// What is done to meet a demand.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Means {
    /// Execute the operator at the demand's place.
    Execute(LogicalId),
    /// Receive the hop from the need's place.
    Enter(LogicalId),
    /// Move the stream from the need's place, within the family.
    Move,
    /// Use the stream as the need's place has it.
    Widen,
    /// Read the feedback variable; the need is its definition and may come later.
    Refer(OperatorId),
}

/// All rules, algebra first.
pub fn rules() -> &'static [Rule] {
    const RULES: &[Rule] = &[
        algebra::fuse_stateless::RULE,
        algebra::push_down::RULE,
        algebra::push_down_tagged::RULE,
        algebra::forget_early::RULE,
        algebra::forget_before_hop::RULE,
        algebra::project_early::RULE,
        algebra::project_before_join::RULE,
        algebra::filter_before_join::RULE,
        algebra::filter_before_map::RULE,
        algebra::reorder_joins::RULE,
        algebra::stateless_before_union::RULE,
        algebra::unique_elimination::RULE,
        algebra::unique_early::RULE,
        algebra::combine_early::RULE,
        ticks::map_across_batch::RULE,
        ticks::filter_across_batch::RULE,
        ticks::stateless_across_all_ticks::RULE,
        placement::source::RULE,
        // Before stateless operators: of two plans that cost the same, the one that leaves them in their tick.
        placement::region::RULE,
        placement::stateless::RULE,
        placement::union::RULE,
        placement::join::RULE,
        placement::join_replicated::RULE,
        placement::quorum::RULE,
        placement::unique::RULE,
        placement::scan::RULE,
        placement::arrival_order::RULE,
        placement::whole::RULE,
        placement::merge::RULE,
        placement::running::RULE,
        placement::cross_replicated::RULE,
        placement::persist::RULE,
        placement::recover::RULE,
        placement::inspect::RULE,
        ticks::split_by_key::RULE,
        ticks::split_stateless_tick::RULE,
        barrier::RULE,
        placement::sink::RULE,
        placement::variable::RULE,
        placement::enter::RULE,
        placement::decouple::RULE,
        placement::partition::RULE,
        placement::partition_together::RULE,
        placement::send_by_key::RULE,
        placement::gather::RULE,
        placement::gather_together::RULE,
        placement::replicate::RULE,
        placement::widen::RULE,
        combiner::RULE,
        epochs::RULE,
        epochs::FILE_RULE,
        placement::fuse::RULE,
    ];
    RULES
}

#[cfg(test)]
mod tests {
    use super::{INVENTIVE, rules};

    #[test]
    fn inventive_rules_exist() {
        for name in INVENTIVE {
            assert!(rules().iter().any(|rule| rule.name == name && rule.invents_closures()), "{name}");
        }
    }
}
