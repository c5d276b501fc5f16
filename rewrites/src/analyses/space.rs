//! The located classes of a saturated e-graph, as arrays for extraction.

use crate::analyses::Encoded;
use crate::language::{FUSE, Head, Implementation, Node};
use crate::{Logical, Place, Role};
use egg::Id;
use rustc_hash::FxHashMap;
use smallvec::SmallVec;
use std::rc::Rc;

/// The position of a site in [`Space::sites`].
pub type SiteIndex = usize;

/// The search space of extraction: all sites with their choices.
#[derive(Clone, Debug, Default)]
pub struct Space {
    /// The located classes that some demand has reached.
    pub sites: Vec<Site>,
    /// The sites that a plan must fill: one for each sink.
    pub roots: Vec<SiteIndex>,
}

impl Space {
    /// Reads the located classes of an e-graph.
    ///
    /// Sites and choices are in the order in which they were added, because ties between plans depend on it.
    pub fn of(encoded: &Encoded, roots: &[Id]) -> Self {
        let graph = &encoded.graph;
        let (mut sites, mut index) = (Vec::new(), FxHashMap::default());
        let nodes = || graph.nodes().iter().enumerate().map(|(position, node)| (Id::from(position), node));
        for (id, node) in nodes() {
            if let Head::At(place) = node.head {
                index.insert(graph.find(id), sites.len());
                let (place, stream) = (graph.analysis.payloads.place(place), graph.find(node.children[0]));
                sites.push(Site { place, stream, choices: Vec::with_capacity(graph[id].nodes.len() - 1) });
            }
        }
        let site_of = |class: &Id| index[&graph.find(*class)];
        for (id, node) in nodes().filter(|(_, node)| !matches!(node.head, Head::Logical(_) | Head::At(_))) {
            let (site, needs): (_, Needs) = (site_of(&id), node.children[1..].iter().map(site_of).collect());
            let means = implementation_of(encoded, node, needs.first().map(|need| sites[*need].stream));
            // An exchange between two unpartitioned helpers reads its own class. Extraction adds it when it numbers the helpers.
            if matches!(means, Implementation::Refer(_)) || !needs.contains(&site) {
                // A queue follows the channel that it replaces, and so wins the same ties.
                let (choices, rule) = (&mut sites[site].choices, encoded.progress.offered_by[usize::from(id)]);
                let is_replaced = |it: &Choice| (&it.means, &it.needs) == (&means, &needs);
                let channel = if rule == FUSE { choices.iter().position(is_replaced) } else { None };
                choices.insert(channel.map_or(choices.len(), |at| at + 1), Choice { means, needs, rule });
            }
        }
        Self { sites, roots: roots.iter().map(site_of).collect() }
    }
}

/// Returns the implementation that a located node stands for. `input` is the logical class of its first operand.
fn implementation_of(encoded: &Encoded, node: &Node, input: Option<Id>) -> Implementation {
    match node.head {
        Head::Execute(_, id) => Implementation::Execute(id),
        Head::Enter(.., id) => Implementation::Enter(id),
        Head::Widen(..) => Implementation::Widen,
        Head::Refer(_, variable) => Implementation::Refer(variable),
        // A plan writes the queue between fused locations as the network operator that it replaces.
        Head::Move(..) if input != Some(encoded.graph.find(node.children[0])) => {
            let hop =
                encoded.graph[node.children[0]].nodes.iter().find_map(|hop| match (hop.head, encoded.logical(hop)) {
                    (Head::Logical(id), Some(Logical::Hop { .. }))
                        if input == Some(encoded.graph.find(hop.children[0])) =>
                    {
                        Some(id)
                    }
                    _ => None,
                });
            Implementation::Enter(hop.expect("only `fuse` moves a stream out of its fault domain"))
        }
        Head::Move(..) => Implementation::Move,
        Head::Logical(_) | Head::At(_) => unreachable!("the node implements nothing"),
    }
}

/// A located class as extraction sees it: a stream at a place.
#[derive(Clone, Debug)]
pub struct Site {
    /// The place.
    pub place: Rc<Place>,
    /// The logical class of the stream.
    pub stream: Id,
    /// The choices that implement the site, in a fixed order.
    pub choices: Vec<Choice>,
}

/// One way to implement a site: a node of its located class.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Choice {
    /// The operation that produces the stream.
    pub means: Implementation,
    /// The sites that it reads. For [`Implementation::Refer`] this is the definition, which may come later than the site.
    pub needs: Needs,
    /// The rule that offered it. This field is last because it is the slowest to compare.
    pub rule: &'static str,
}

/// The sites that a choice reads, which are nearly always one or two.
pub type Needs = SmallVec<[SiteIndex; 2]>;

impl Choice {
    /// Returns the rule that a certificate names for the choice at `role`. Fusion is a declaration of the plan, so a queue has the rule
    /// of the channel that it replaces.
    pub fn certified_rule(&self, role: Role) -> &'static str {
        match role {
            _ if self.rule != FUSE => self.rule,
            Role::Root(_) => crate::language::ENTER,
            Role::Solo(..) => crate::language::DECOUPLE,
            Role::Split(..) => crate::language::PARTITION,
        }
    }

    /// Returns the sites that must be filled before this one. A feedback variable has none.
    pub fn strong_needs(&self) -> &[SiteIndex] {
        match self.means {
            Implementation::Refer(_) => &[],
            _ => &self.needs,
        }
    }
}

/// The result of extraction: one choice for each site that the plan uses.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Selection {
    /// For each site, the position in [`Site::choices`], or `None` if the plan does not use the site.
    pub chosen: Vec<Option<usize>>,
}

impl Selection {
    /// Returns the choice at a site, if the plan uses the site.
    pub fn at<'a>(&self, space: &'a Space, site: SiteIndex) -> Option<&'a Choice> {
        self.chosen[site].map(|choice| &space.sites[site].choices[choice])
    }

    /// Lists the sites that the plan uses, in ascending order.
    pub fn sites(&self) -> impl Iterator<Item = SiteIndex> + '_ {
        (0..self.chosen.len()).filter(|site| self.chosen[*site].is_some())
    }
}
