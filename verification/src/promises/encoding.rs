//! A plan adds, crosses and routes channels only for types whose encoding loses nothing.

use super::{Classified, Compared, Instance};
use crate::algebra::Equality;
use crate::kernel::terms::TermId;
use crate::refusal::Refusal;
use std::cell::LazyCell;
use suki_certificate::Logical;
use suki_ir::check::Transparency;
use suki_ir::check::transparency::Opaque;
use suki_ir::{AffinityKind, Kind, LocationKind, Op, OperatorId};

impl Compared<'_> {
    pub(super) fn check_encoding(&self) -> Vec<Refusal> {
        let (source, plan) = (self.source.view, self.plan.view);
        let transparency = LazyCell::new(|| Transparency::of(source.program, source.vocabulary));
        let opaque = |side: &Classified<'_>, id: OperatorId| -> Option<Opaque> {
            transparency.check_channel(&side.view.streams[id.index()].element).err()
        };
        let mut refusals = Vec::new();
        for id in plan.program.operator_ids() {
            let op = &plan.program.operator(id).op;
            // The key of a hop or log is computed before encoding, and must name the part that needs the decoded value.
            let is_routed = plan.program.parts(plan.streams[id.index()].at) > 1;
            let action = match op.kind() {
                Kind::Move => "sent",
                Kind::Hop if is_routed => "routed by its sender",
                // A hop within one process does not encode its elements.
                Kind::Hop if self.changes_processes(id) => "sent between different processes than in the source",
                Kind::Source if is_routed && matches!(op, Op::RecoverPart { .. }) => "recovered by a key",
                _ => continue,
            };
            let is_new = op.kind() == Kind::Move || op.kind() == Kind::Hop && self.changes_processes(id);
            let routed = || transparency.check(&plan.streams[id.index()].element).err();
            if let Some(opaque) = if is_new { opaque(&self.plan, id) } else { routed() } {
                refusals.push(self.misplaced(id, format!("the stream cannot be {action}: {opaque}")));
            }
        }
        // A hop that neither program has is only a step of the proof, and may be taken for the identity.
        let in_either = |hop: TermId| {
            let of = |side: &Classified<'_>| side.members(self.class(hop)).iter().find_map(|id| opaque(side, *id));
            of(&self.source).or_else(|| of(&self.plan))
        };
        for instance in &self.instances {
            if let Some(opaque) = self.crossed_hops(instance).into_iter().find_map(in_either) {
                refusals.push(instance.refusal(format!("the channel may change its elements: {opaque}")));
            }
        }
        refusals
    }

    /// Returns whether the plan fuses the ends of a hop, or gives an end of a location's hop to itself to a helper.
    fn changes_processes(&self, hop: OperatorId) -> bool {
        let plan = self.plan.view;
        let ends = [plan.program.operator(hop).inputs[0], hop].map(|id| plan.streams[id.index()].at);
        let domains = ends.map(|at| plan.program.root_of(at));
        if domains[0] == domains[1] {
            return ends != domains;
        }
        plan.program.groups(AffinityKind::Fuse).iter().any(|group| domains.iter().all(|at| group.contains(at)))
    }

    /// Returns the hops that an instance takes for the identity.
    fn crossed_hops(&self, instance: &Instance<'_>) -> Vec<TermId> {
        let is_hop = |term: &TermId| matches!(self.terms.head(*term), Logical::Hop { .. });
        match Equality::named(instance.rule) {
            // Discarding an order does not look at the elements.
            Ok(Equality::ForgetBeforeHop) => Vec::new(),
            Ok(rule) if rule.crosses_hop() => {
                instance.sides.iter().filter_map(|side| self.spine(*side).find(is_hop)).collect()
            }
            // Distinct elements may be equal once they are decoded. The child is the smaller term.
            Ok(Equality::UniqueElimination) => {
                let keeps_keys = |term: &TermId| match self.terms.head(*term) {
                    Logical::Hop { from, .. } => {
                        let sender = self.source.view.program.locations.get(from.index());
                        sender.is_some_and(|sender| sender.kind == LocationKind::Process)
                    }
                    Logical::Stateless(_) | Logical::Forget | Logical::ArrivalOrder { .. } | Logical::Effect { .. } => {
                        true
                    }
                    _ => false,
                };
                self.spine(instance.sides[0].min(instance.sides[1])).take_while(keeps_keys).filter(is_hop).collect()
            }
            _ => Vec::new(),
        }
    }
}
