//! The rules and their table. This layer reads the [language](crate::language) and the [analyses](crate::analyses).
//!
//! Each rule is one module in the folder of its group:
//!
//! - `algebra` merges the classes of equal logical terms.
//! - `decoupling` runs an operator in a process of its choice, and connects the processes.
//! - `partitioning` runs an operator on many processes, and divides its input among them.
//! - `fusion` replaces a channel by a queue in one process.
//!
//! No rule reads the table, which is the only place where one can be registered.
//!
//! Each module shows a fragment of a program before and after its rule. A placement rule rarely applies alone, so its example also
//! has the helper and the channels that other rules add. Unless it is sent elsewhere, a stream is at the process `server`.

pub(crate) mod algebra;
pub(crate) mod decoupling;
mod fusion;
pub(crate) mod partitioning;
pub(crate) mod placement;
mod rejections;
mod rule;

pub use placement::admissible;
pub use rule::{Apply, Rule, Strength};

/// A property that excludes a rule from some plans. The rule's row in the table declares it.
#[derive(PartialEq)]
enum Property {
    /// The rule may add closures. Partitioning keys do not count, because they only select fields.
    InventsClosures,
    /// The rule moves, narrows, adds or removes a state, so a migration lacks elements that another plan or version needs.
    PinsState,
}

macro_rules! table {
    ($($group:ident::$rule:ident $([$($property:ident),+])?,)*) => {
        const RULES: &[Rule] = &[$($group::$rule::RULE),*];
        const GROUPS: &[&str] = &[$(stringify!($group)),*];
        const PROPERTIES: &[&[Property]] = &[$(&[$($(Property::$property),+)?]),*];
    };
}

// If two plans cost the same, extraction prefers the one whose rule comes first.
table! {
    algebra::fuse_stateless,
    algebra::push_down,
    algebra::push_down_tagged [InventsClosures],
    algebra::forget_early,
    algebra::forget_before_hop,
    algebra::project_early [InventsClosures],
    algebra::project_before_join [InventsClosures, PinsState],
    algebra::filter_before_join [InventsClosures, PinsState],
    algebra::filter_before_map [InventsClosures],
    algebra::reorder_joins [InventsClosures, PinsState],
    algebra::stateless_before_union,
    algebra::unique_elimination [PinsState],
    algebra::unique_early [PinsState],
    algebra::combine_early [InventsClosures, PinsState],
    algebra::map_across_batch,
    algebra::filter_across_batch,
    algebra::stateless_across_all_ticks,
    decoupling::source,
    // Listed before `stateless`, so that stateless operators stay in their tick if moving them out gains nothing.
    decoupling::region,
    decoupling::stateless,
    decoupling::union,
    partitioning::join,
    partitioning::join_replicated,
    partitioning::quorum,
    partitioning::unique,
    partitioning::scan,
    partitioning::lock_keys [InventsClosures],
    partitioning::order_by_key,
    partitioning::arrival_order,
    decoupling::whole,
    partitioning::merge,
    partitioning::running,
    partitioning::cross_replicated,
    decoupling::persist,
    partitioning::recover,
    decoupling::inspect,
    partitioning::split_by_key,
    partitioning::split_stateless_tick,
    partitioning::split_behind_barrier,
    decoupling::sink,
    decoupling::variable,
    decoupling::enter,
    decoupling::decouple,
    partitioning::partition,
    partitioning::partition_together,
    partitioning::send_by_key,
    partitioning::gather,
    partitioning::gather_together,
    partitioning::replicate,
    partitioning::widen,
    partitioning::combine_before_send,
    partitioning::split_epoch,
    partitioning::split_file,
    fusion::fuse,
}

/// Returns all rules, the algebraic ones first.
pub fn rules() -> &'static [Rule] {
    RULES
}

impl Rule {
    /// Returns `"decoupling"`, `"partitioning"`, `"fusion"` or `"algebra"`, or `None` for a rule that is not in the table.
    pub fn group(&self) -> Option<&'static str> {
        Some(GROUPS[self.row()?])
    }

    /// Returns whether the rule may add closures that the program does not have. A program whose closures are already compiled, such
    /// as one in Rust, is planned without these rules.
    pub fn invents_closures(&self) -> bool {
        self.has(&Property::InventsClosures)
    }

    /// Returns whether a plan that uses the rule still stores exactly the states of its source.
    pub fn keeps_states(&self) -> bool {
        !self.has(&Property::PinsState)
    }

    fn has(&self, property: &Property) -> bool {
        self.row().is_some_and(|row| PROPERTIES[row].contains(property))
    }

    fn row(&self) -> Option<usize> {
        RULES.iter().position(|rule| rule.name == self.name)
    }
}
