//! Which locations are processes of their own, and how many instances they have.

use crate::{Isolation, LocalShare, Rate, Target};
use suki_ir::{AffinityKind, LocationId, LocationKind, Op, OperatorId, Program, Stream};

/// Locations that share their processes: one location, or a fused group.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Role {
    /// Ascending.
    pub locations: Vec<LocationId>,
    pub name: String,
    /// Of a fused group the largest count.
    pub members: u32,
    pub parts: u32,
    /// Operators that live there.
    pub operators: usize,
    /// The role whose first partitions share their machines with this root process.
    pub host: Option<usize>,
}

/// The roles of a program that have something to do.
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
            let family = program.family(helper);
            let mut fused = groups.iter().filter(|group| group.contains(&family)).flatten();
            if let Some(root) = roles.role(family).or_else(|| fused.find_map(|id| roles.role(*id))) {
                roles.roles[root].host = roles.role(helper).filter(|host| *host != root);
            }
        }
        roles
    }

    /// Returns each root process that shares a machine, with the role of the helper there. On one box, every process has its own
    /// share of the cores.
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

    /// The role of a location; none for clients.
    pub fn role(&self, at: LocationId) -> Option<usize> {
        self.by_location[at.index()]
    }

    /// What stays in its process of what hop or move `op` takes from `from`, where `sent.hottest` of
    /// `sent.total` leaves one member and `received.hottest` of `received.total` reaches one. It is for one partition.
    pub fn local(&self, program: &Program, op: &Op, from: LocationId, sent: Rate, received: Rate) -> LocalShare {
        let Some(to) = op.target() else { return LocalShare::NONE };
        if self.role(from).is_none() || self.role(from) != self.role(to) {
            return LocalShare::NONE;
        }
        match op {
            // Between the parts of one member.
            Op::Exchange { .. } | Op::Gather { .. } | Op::Replicate { .. } => LocalShare::ALL,
            Op::Demux { .. } if from == to => LocalShare::of_demux_within(sent, received, program.members(to)),
            _ => {
                let is_broadcast = matches!(op, Op::Broadcast { .. });
                LocalShare::of_hop((sent, program.members(from)), (received, program.members(to)), is_broadcast)
            }
        }
    }
}

/// Where an operator lives: where its first input is; none where clients do its work.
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

    /// CPU of the hottest part of a server that answers what it gets.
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
    fn parts_share_what_clients_cost() {
        assert!((load_ns(4) * 4.0 / load_ns(1) - 1.0).abs() < 1e-9);
    }
}
