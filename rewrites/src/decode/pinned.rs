//! Connects the operators of scopes, which the e-graph has as sources, to their inputs.

use super::{Decoder, Wire};
use crate::Origin;
use egg::Id;
use rustc_hash::FxHashMap;
use suki_ir::scope::is_pinned;

impl Decoder<'_> {
    /// Gives these operators their inputs. All roots must have been written, and no definition of a variable.
    pub(super) fn connect_scopes(&mut self) {
        let (encoded, space) = (self.encoded, self.space);
        let roots: FxHashMap<Id, Wire> =
            space.roots.iter().map(|root| (space.sites[*root].stream, self.done[root])).collect();
        for Origin { plan, source } in &self.origins {
            if is_pinned(encoded.program(), encoded.streams(), *source) {
                let inputs =
                    encoded.program().operator(*source).inputs.iter().filter_map(|id| encoded.classes[id.index()]);
                self.wires[plan.index()] = inputs.map(|class| roots[&encoded.graph.find(class)]).collect();
            }
        }
    }
}
