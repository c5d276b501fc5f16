//! Equality saturation: a work list over egg's e-graph, which applies the algebraic rules first, and then the placement rules.
//!
//! egg's `Runner` would search the whole e-graph in every iteration. Here a logical class is visited when it is new or a child has
//! changed, and a located class once, or again when its stream is demanded by a new key. `tests/brute_force/runner.rs` checks that
//! both find the same nodes.

mod algebra;
mod ground;
mod placement;
mod rule_index;

pub use ground::ground;
pub(crate) use placement::located_class;

use crate::stop::Stop;
use egg::Id;
use rule_index::RuleIndex;
use rustc_hash::FxHashSet;
use serde::Serialize;
use std::rc::Rc;
use suki_rewrites::analyses::Encoded;
use suki_rewrites::analyses::facts::Facts;
use suki_rewrites::analyses::space::Space;
use suki_rewrites::analyses::spread::Shared;
use suki_rewrites::language::{Derived, Need};
use suki_rewrites::rules::Rule;

/// A saturated e-graph.
pub struct Saturated {
    /// The encoded program, with all nodes that the rules added.
    pub encoded: Encoded,
    /// Every equality that a rule derived, with the rule's name, in order.
    pub derivations: Vec<(&'static str, Derived)>,
    /// The located classes, as sites with their choices.
    pub space: Space,
    /// The number of logical and located e-nodes.
    pub nodes: usize,
    /// The number of logical and located e-classes.
    pub classes: usize,
    /// The reason why saturation ended.
    pub stop: Stop,
    /// The extent to which the streams of each location were explored, in the order of the locations.
    pub coverage: Vec<Coverage>,
}

impl Saturated {
    /// Returns the sites of a plan with `numbered` helpers, or else those of the e-graph.
    pub(crate) fn space_or<'a>(&'a self, numbered: &'a Option<Rc<Space>>) -> &'a Space {
        numbered.as_deref().unwrap_or(&self.space)
    }
}

/// The number of streams of a location that saturation explored completely, at all places where they are demanded.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Coverage {
    /// The name of the location.
    pub location: String,
    /// The number of its streams, including those that algebraic rules added.
    pub streams: usize,
    /// The number of those streams whose exploration reached no limit.
    pub explored: usize,
}

/// Applies `rules` to a program until they add nothing new, or it has `nodes_max` e-nodes.
///
/// The algebraic rules may use half of them. At the limit, streams are still placed at their root processes, but not at helpers.
pub fn saturate(rules: &[Rule], encoded: Encoded, nodes_max: usize) -> Saturated {
    let mut driver = Driver {
        armed: RuleIndex::of(rules),
        encoded,
        nodes_max,
        work: 0,
        derivations: Vec::new(),
        inadmissible: FxHashSet::default(),
        shared: Shared::default(),
        queue: Vec::new(),
        stop: Stop::Saturated,
        cut_short: FxHashSet::default(),
    };
    driver.algebra();
    driver.encoded.settle();
    let roots = driver.placement();
    let (nodes, classes) = (driver.encoded.graph.total_number_of_nodes(), driver.encoded.graph.number_of_classes());
    let coverage = driver.coverage();
    let mut space = Space::of(&driver.encoded, &roots);
    ground(&mut space);
    if driver.encoded.keep_siblings_together(&mut space) {
        ground(&mut space);
    }
    Saturated {
        encoded: driver.encoded,
        derivations: driver.derivations,
        space,
        nodes,
        classes,
        stop: driver.stop,
        coverage,
    }
}

/// The state of a saturation in progress.
struct Driver<'a> {
    armed: RuleIndex<'a>,
    encoded: Encoded,
    nodes_max: usize,
    /// The work of the algebraic rules so far, which [`crate::limits::ALGEBRA_WORK_MAX`] limits.
    work: usize,
    derivations: Vec<(&'static str, Derived)>,
    /// The demands for streams at places where they cannot be.
    inadmissible: FxHashSet<Need>,
    shared: Shared,
    /// The located classes to visit. The newest comes first, because its data is probably still in the cache.
    queue: Vec<(Id, Need, placement::Trigger)>,
    stop: Stop,
    /// Streams at which a limit was reached.
    cut_short: FxHashSet<Id>,
}

impl Driver<'_> {
    fn coverage(&self) -> Vec<Coverage> {
        let graph = &self.encoded.graph;
        let cut_short: FxHashSet<Id> = self.cut_short.iter().map(|stream| graph.find(*stream)).collect();
        let mut found = vec![(0, 0); self.encoded.program().locations.len()];
        for class in graph.classes() {
            let Facts::Logical(facts) = &class.data else { continue };
            let (streams, explored) = &mut found[facts.domain.index()];
            *streams += 1;
            *explored += usize::from(!cut_short.contains(&class.id));
        }
        let named = self.encoded.program().locations.iter().zip(found);
        let used = named.filter(|(_, (streams, _))| *streams > 0);
        used.map(|(location, (streams, explored))| Coverage { location: location.name.clone(), streams, explored })
            .collect()
    }
}
