//! The costs of the operators of scopes.

use super::{Charge, Charges, Prices};
use suki_cost_model::scopes::{dealing_ns, work_ns};
use suki_cost_model::{Rate, op_ns};
use suki_ir::{Op, OperatorId};
use suki_rewrites::Role;
use suki_rewrites::analyses::combiner;
use suki_rewrites::analyses::epochs::{FILE_NAME, Form};
use suki_rewrites::analyses::space::{Choice, Site, Space};
use suki_rewrites::language::Implementation;

/// The cost of the markers at each end of a channel, per unit of workload. Epochs are assumed to be long, so it only decides between
/// otherwise equal plans: for fewer channels, and for those outside loops.
const MARKERS_NS: f64 = 0.02;

impl Charges {
    /// Returns the charges for a choice, or `None` if its stream does not belong to a scope.
    pub(super) fn in_scope(&self, space: &Space, prices: &Prices, site: &Site, choice: &Choice) -> Option<Vec<Charge>> {
        let Prices { encoded, rates, target, flush, .. } = *prices;
        let (id, form) = encoded.scoped(site.stream)?;
        let (operator, role) = (encoded.program().operator(id), site.place.role);
        let each_ns = |op: &Op| op_ns(target, flush, op) + work_ns(target, op, &encoded.streams()[id.index()]);
        let cpu = |role: Role, elements: OperatorId, ns: f64| {
            self.cpu(role, rates.of(elements), ns, site).map(|charge| Charge { every_part: false, ..charge })
        };
        let run_at =
            |role: Role| operator.inputs.iter().filter_map(move |input| cpu(role, *input, each_ns(&operator.op)));
        let depth = encoded.streams()[id.index()].scope.map_or(0, |scope| encoded.program().enclosing(scope).count());
        let markers = |from: &Site| {
            let ns = MARKERS_NS * depth.pow(2) as f64;
            [from, site]
                .map(|end| self.cpu(end.place.role, Rate { total: 1.0, hottest: 1.0 }, ns, end))
                .into_iter()
                .flatten()
        };
        Some(match (choice.rule, &choice.means, &operator.op) {
            (FILE_NAME | combiner::NAME, means, op) => {
                let input = &space.sites[choice.needs[0]];
                let (from, is_merge) = (input.place.role, choice.rule == combiner::NAME);
                let stream = if is_merge { site.stream } else { input.stream };
                let sites = [input, site].map(|it| Site { place: it.place.clone(), stream, choices: Vec::new() });
                let ends = Space { sites: sites.into(), roots: Vec::new() };
                let means = if let Implementation::Enter(_) = means { means.clone() } else { Implementation::Move };
                let channel = Choice { means, needs: [0].into_iter().collect(), rule: choice.rule };
                let mut charges = self.message(&ends, prices, &ends.sites[1], &channel);
                if is_merge {
                    let merge_ns = each_ns(if let Op::Fold { .. } = op { &Op::Count } else { op });
                    charges.extend(cpu(from, id, each_ns(&Op::Entries)));
                    charges.extend(cpu(role, id, each_ns(&Op::Entries) + merge_ns));
                    // At worst, each partition has a partial result for each key. They share the calls of other messages.
                    let partitions = self.role(from).filter(|_| from.is_split());
                    charges.iter_mut().filter(|it| it.shared.is_none()).for_each(|it| it.for_each_part_of = partitions);
                }
                charges.into_iter().chain(run_at(from)).chain(markers(input)).collect()
            }
            (_, Implementation::Execute(_), op @ Op::Read { .. }) => {
                let dealt_ns = dealing_ns(target, flush, rates.bytes[id.index()]);
                let ns = match form {
                    Form::Blocks => dealt_ns,
                    _ if role.is_split() => dealt_ns + each_ns(op),
                    _ => each_ns(op),
                };
                Vec::from_iter(cpu(role, id, ns))
            }
            (_, means, _) if matches!(means, Implementation::Execute(_)) || form == Form::Carried => {
                run_at(role).collect()
            }
            (_, Implementation::Move | Implementation::Enter(_), _) => self
                .message(space, prices, site, choice)
                .into_iter()
                .chain(markers(&space.sites[choice.needs[0]]))
                .collect(),
            _ => Vec::new(),
        })
    }
}
