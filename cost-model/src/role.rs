//! Groups locations into roles, and counts their instances and machines.

use crate::{Isolation, LocalShare, Rate, Target};
use suki_ir::{AffinityKind, LocationId, LocationKind, Op, OperatorId, Program, Stream};

/// A set of locations that run in the same processes: one location, or a fused group.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Role {
    /// The locations, in ascending order.
    pub locations: Vec<LocationId>,
    pub name: String,
    /// The number of members; in a fused group, the largest.
    pub members: u32,
    pub parts: u32,
    /// The number of operators that run in this role.
    pub operators: usize,
    /// The role whose first partitions share their machines with this root process.
    pub host: Option<usize>,
}

/// The roles of a program. Clients and unused locations have none.
pub(crate) struct Roles {
    pub roles: Vec<Role>,
    by_location: Vec<Option<usize>>,
}

impl Roles {
    pub fn of(program: &Program, streams: &[Stream]) -> Self {
        let mut operators = vec![0; program.locations.len()];
        let mut used = vec![false; program.locations.len()];
        for id in program.operator_ids() {
            if let Some(at) = lives_at(program, streams, id) {
                operators[at.index()] += 1;
                used[at.index()] = true;
            }
            if let Op::Read { at, .. } = program.operator(id).op {
                used[program.family(at).index()] = true;
            }
            if let Some(to) = program.operator(id).op.target() {
                used[to.index()] = true;
            }
        }
        let groups = program.groups(AffinityKind::Fuse);
        let mut roles = Roles { roles: Vec::new(), by_location: vec![None; program.locations.len()] };
        for id in program.location_ids() {
            if roles.by_location[id.index()].is_some() || program.location(id).kind == LocationKind::External {
                continue;
            }
            let group = groups.iter().find(|group| group.contains(&id)).cloned().unwrap_or_else(|| vec![id]);
            let group: Vec<LocationId> = group.into_iter().filter(|id| used[id.index()]).collect();
            if !group.contains(&id) {
                continue;
            }
            for location in &group {
                roles.by_location[location.index()] = Some(roles.roles.len());
            }
            let names: Vec<&str> = group.iter().map(|id| program.location(*id).name.as_str()).collect();
            roles.roles.push(Role {
                name: names.join("+"),
                members: group.iter().map(|id| program.members(*id)).max().unwrap_or(0),
                parts: group.iter().map(|id| program.parts(*id)).max().unwrap_or(1),
                operators: group.iter().map(|id| operators[id.index()]).sum(),
                locations: group,
                host: None,
            });
        }
        for helper in program.location_ids().filter(|id| program.location(*id).wishes.with_root) {
            // The root process may run only locations that are fused with the helper's own.
            let domain = program.family(helper);
            let mut fused = groups.iter().filter(|group| group.contains(&domain)).flatten();
            if let Some(root) = roles.role(domain).or_else(|| fused.find_map(|id| roles.role(*id))) {
                roles.roles[root].host = roles.role(helper).filter(|host| *host != root);
            }
        }
        roles
    }

    /// Returns each root process that shares a machine, with the role of the helper there. There are none on a single-machine target,
    /// where every process has its own share of the cores.
    pub fn sharing(&self, target: &Target) -> impl Iterator<Item = (usize, usize)> + '_ {
        let has_machines = target.isolation == Isolation::Machine;
        self.roles.iter().enumerate().filter(move |_| has_machines).filter_map(|(root, role)| Some((root, role.host?)))
    }

    /// Returns the number of machines of each role. A shared machine counts for the helper.
    pub fn machines(&self, target: &Target) -> Vec<u64> {
        let mut machines: Vec<u64> = self.roles.iter().map(|it| u64::from(it.members) * u64::from(it.parts)).collect();
        for (root, host) in self.sharing(target) {
            machines[root] = machines[root].saturating_sub(self.roles[host].members.into());
        }
        machines
    }

    /// Returns the role of a location, or `None` for clients and unused locations.
    pub fn role(&self, at: LocationId) -> Option<usize> {
        self.by_location[at.index()]
    }

    /// Returns the share of the messages of `op`, a network operator or an exchange at `from`, that stay in their process.
    ///
    /// `sent` and `received` are the rates of its input and its result. The share assumes that the receiver has one partition.
    pub fn local(&self, program: &Program, op: &Op, from: LocationId, sent: Rate, received: Rate) -> LocalShare {
        let Some(to) = op.target() else { return LocalShare::NONE };
        if self.role(from).is_none() || self.role(from) != self.role(to) {
            return LocalShare::NONE;
        }
        match op {
            // These operators connect only the partitions of one member.
            Op::Exchange { .. } | Op::Gather { .. } | Op::Replicate { .. } => LocalShare::ALL,
            Op::Demux { .. } if from == to => LocalShare::of_demux_within(sent, received, program.members(to)),
            _ => {
                let is_broadcast = matches!(op, Op::Broadcast { .. });
                LocalShare::of_hop((sent, program.members(from)), (received, program.members(to)), is_broadcast)
            }
        }
    }
}

/// Returns the location that runs an operator: that of its first input, or its own for a source. Returns `None` if it is external.
pub(crate) fn lives_at(program: &Program, streams: &[Stream], id: OperatorId) -> Option<LocationId> {
    let operator = program.operator(id);
    let at = operator.inputs.first().map_or(streams[id.index()].at, |input| streams[input.index()].at);
    (program.location(at).kind != LocationKind::External).then_some(at)
}

#[cfg(test)]
mod tests {
    use crate::testing::{Draft, f};
    use crate::{Flush, Target};
    use suki_ir::Op;

    /// Returns the CPU time of the hottest partition of a server that replies to each request.
    fn load_ns(parts: u32) -> f64 {
        let mut draft = Draft::default();
        let clients = draft.clients();
        let server = draft.process("server");
        let part = draft.helper("part", server, parts);
        let input = draft.input(clients);
        let answers = draft.ops([Op::Send { to: part, key: Some(f()) }, Op::Map(f())], input);
        draft.output(answers);
        draft.estimate(&Target::shipped("emulated-cluster").unwrap(), Flush::Turn).roles[0].load_ns
    }

    #[test]
    fn partitions_share_the_cost_of_clients() {
        assert!((load_ns(4) * 4.0 / load_ns(1) - 1.0).abs() < 1e-9);
    }
}
