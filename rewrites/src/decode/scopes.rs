//! Copies the operators of scopes from their [`Draft`], and connects them to the rest of the plan at root processes.

use super::{Decoder, Wire};
use crate::analyses::space::SiteIndex;
use crate::decode::Draft;
use crate::rules::decoupling::{region, source};
use egg::Id;
use rustc_hash::FxHashMap;
use suki_ir::{Kind, OperatorId};

impl Decoder<'_> {
    /// Writes the operators of scopes, which come first in the plan, and then the roots that they read.
    pub(super) fn add_scopes(&mut self, draft: &Draft) {
        let (encoded, space) = (self.encoded, self.space);
        let origin = |id: OperatorId| draft.origins[id.index()];
        let inside = Vec::from_iter(draft.program.operator_ids().filter(|id| encoded.is_inside[origin(*id).index()]));
        let mut at_root = FxHashMap::default();
        for id in inside.iter().copied() {
            let (operator, (rule, distribution)) = (draft.program.operator(id), draft.claims[id.index()].clone());
            let unchanged = if operator.op.kind() == Kind::Source { source::RULE.name } else { region::RULE.name };
            let copy = self.push_copy(rule.unwrap_or(unchanged), operator, Vec::new(), distribution);
            self.origin(copy, origin(id));
            let at = draft.streams[id.index()].at;
            at_root.extend((draft.program.root_of(at) == at).then_some((origin(id), copy)));
        }
        for site in self.selection.sites().filter(|site| matches!(space.sites[*site].place.role, crate::Role::Root(_)))
        {
            // Only the streams that leave a scope are read through this table, and these are at the root process.
            let copy = encoded
                .scoped(space.sites[site].stream)
                .map(|(id, _)| at_root.get(&id).map_or(OperatorId(0), |it| *it));
            self.done.extend(copy.map(|copy| (site, Wire::Operator(copy))));
        }
        let roots: FxHashMap<Option<Id>, SiteIndex> =
            space.roots.iter().map(|root| (Some(space.sites[*root].stream), *root)).collect();
        for (copy, id) in inside.iter().enumerate() {
            let wire = |input: &OperatorId| match inside.binary_search(input) {
                Ok(position) => Wire::Operator(OperatorId::new(position)),
                Err(_) => self.emit(roots[&encoded.class(origin(*input))]),
            };
            self.wires[copy] = draft.program.operator(*id).inputs.iter().map(wire).collect();
        }
    }
}
