//! Equality saturation: a work list over egg's e-graph, which applies the algebraic rules first, and then the placement rules.
//!
//! egg's `Runner` would search the whole e-graph in every iteration. Here a logical class is visited when it is new or a child has
//! changed, and a located class once, or again when its stream is demanded by a new key. `tests/brute_force/runner.rs` checks that
//! both find the same nodes.

mod algebra;
mod armed;
mod ground;
mod placement;

pub use ground::ground;
pub(crate) use placement::located_class;

use crate::stop::Stop;
use armed::Armed;
use egg::Id;
use rustc_hash::FxHashSet;
use serde::Serialize;
use std::rc::Rc;
use suki_rewrites::analyses::Encoded;
use suki_rewrites::analyses::facts::Facts;
use suki_rewrites::analyses::space::Space;
use suki_rewrites::analyses::spread::Shared;
use suki_rewrites::language::{Derived, Need};
use suki_rewrites::limits::NODES_MAX;
use suki_rewrites::rules;
use suki_rewrites::rules::Rule;

/// A saturated e-graph.
pub struct Saturated {
    /// The program with all that the algebra found.
    pub encoded: Encoded,
    /// Every equality that a rule derived, with the rule's name, in order.
    pub derivations: Vec<(&'static str, Derived)>,
    /// The located part.
    pub space: Space,
    /// E-nodes of both sorts.
    pub nodes: usize,
    /// E-classes of both sorts.
    pub classes: usize,
    /// Why it ended.
    pub stop: Stop,
    /// How much of each location of the program was worked off, in the order of the locations.
    pub coverage: Vec<Coverage>,
}

impl Saturated {
    /// Returns the sites of a plan with `numbered` helpers, or else those of the e-graph.
    pub(crate) fn space_or<'a>(&'a self, numbered: &'a Option<Rc<Space>>) -> &'a Space {
        numbered.as_deref().unwrap_or(&self.space)
    }
}

/// How many of the streams of a location the rules were asked about at all the places that they lead to.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Coverage {
    /// The location.
    pub location: String,
    /// Its streams, with those that the algebra found.
    pub streams: usize,
    /// Those of them that no limit cut short.
    pub explored: usize,
}

/// Applies all rules to a program until nothing new comes out of them or a limit is reached.
pub fn saturate(encoded: Encoded) -> Saturated {
    saturate_within(encoded, NODES_MAX)
}

/// [`saturate`] with another limit of e-nodes. Half of them are for the algebra; at the limit streams are still placed
/// where the program has them, and nowhere else.
pub fn saturate_within(encoded: Encoded, nodes_max: usize) -> Saturated {
    saturate_by(rules(), encoded, nodes_max)
}

/// [`saturate_within`] under other rules than those of the table: for tests that show what a wrong one leads to.
pub fn saturate_by(rules: &[Rule], encoded: Encoded, nodes_max: usize) -> Saturated {
    let mut driver = Driver {
        armed: Armed::of(rules),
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

struct Driver<'a> {
    armed: Armed<'a>,
    encoded: Encoded,
    nodes_max: usize,
    /// What the algebra has looked at, over and over: classes, and what rules derived.
    work: usize,
    derivations: Vec<(&'static str, Derived)>,
    /// The demands for streams at places where they cannot be.
    inadmissible: FxHashSet<Need>,
    shared: Shared,
    /// Sites to look at, the newest first: what was just made is near.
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
            let (streams, explored) = &mut found[facts.family.index()];
            *streams += 1;
            *explored += usize::from(!cut_short.contains(&class.id));
        }
        let named = self.encoded.program().locations.iter().zip(found);
        let used = named.filter(|(_, (streams, _))| *streams > 0);
        used.map(|(location, (streams, explored))| Coverage { location: location.name.clone(), streams, explored })
            .collect()
    }
}
