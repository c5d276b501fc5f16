//! Groups locations into roles, and counts their instances and machines.

use crate::{Isolation, LocalShare, Rate, Target};
use suki_ir::machines::{Machine, Processes, busy_locations};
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
    /// The role whose first partitions share their cores with this root process.
    pub host: Option<usize>,
}

/// The roles of a program. Clients and unused locations have none.
pub(crate) struct Roles {
    pub roles: Vec<Role>,
    by_location: Vec<Option<usize>>,
    /// The machines of the roles, if they are known and separate.
    pub machines: Vec<Machine>,
}

impl Roles {
    pub fn of(program: &Program, streams: &[Stream]) -> Self {
        let mut operators = vec![0; program.locations.len()];
        let used = busy_locations(program, streams);
        for at in program.operator_ids().filter_map(|id| lives_at(program, streams, id)) {
            operators[at.index()] += 1;
        }
        let groups = program.groups(AffinityKind::Fuse);
        let mut roles =
            Roles { roles: Vec::new(), by_location: vec![None; program.locations.len()], machines: Vec::new() };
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
            let domain = program.root_of(helper);
            let mut fused = groups.iter().filter(|group| group.contains(&domain)).flatten();
            if let Some(root) = roles.role(domain).or_else(|| fused.find_map(|id| roles.role(*id))) {
                roles.roles[root].host = roles.role(helper).filter(|host| *host != root);
            }
        }
        roles
    }

    /// Returns each root process that shares a core, with the role of the helper there. There are none on a single-machine target,
    /// where every process has its own share of the cores.
    pub fn sharing(&self, target: &Target) -> impl Iterator<Item = (usize, usize)> + '_ {
        let has_machines = target.isolation == Isolation::Machine;
        self.roles.iter().enumerate().filter(move |_| has_machines).filter_map(|(root, role)| Some((root, role.host?)))
    }

    /// Returns for each role the number of machines of each member. A shared machine counts for the first role that has a core there.
    /// On a single-machine target, each process counts.
    pub(crate) fn machine_counts(&self) -> Vec<Vec<u32>> {
        if self.machines.is_empty() {
            return self.roles.iter().map(|it| vec![it.parts; it.members as usize]).collect();
        }
        let mut counts = Vec::from_iter(self.roles.iter().map(|it| vec![0; it.members as usize]));
        for Machine { members, processes, .. } in &self.machines {
            if let Some(role) = processes.iter().filter(|it| it.has_core).find_map(|it| self.role_of(it)) {
                counts[role][members.start as usize..members.end as usize].iter_mut().for_each(|count| *count += 1);
            }
        }
        counts
    }

    /// Returns the role of some processes, or `None` if they are idle.
    pub fn role_of(&self, processes: &Processes) -> Option<usize> {
        processes.locations.iter().find_map(|at| self.role(*at))
    }

    /// Returns the share of the partitions of `at` that a member runs on `machine`. It is 0 if the machine uses only one core.
    pub(crate) fn share_on(&self, machine: &Machine, at: LocationId) -> f64 {
        let here = machine.processes.iter().find(|it| it.locations.contains(&at)).filter(|_| machine.cores() > 1);
        here.zip(self.role(at)).map_or(0.0, |(it, role)| it.parts.len() as f64 / f64::from(self.roles[role].parts))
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
    use crate::testing::Fixture;
    use crate::{Flush, Target};

    /// Returns the CPU time of the hottest partition of a server that replies to each request.
    fn load_ns(parts: u32) -> f64 {
        let plan = Fixture::untyped(&format!(
            r#"process server; helper part of server[{parts}];
            clients.output("out", clients.input::<u64>("in").send(part, |x| x.1).map(|x| x));"#
        ));
        plan.estimate(&Target::shipped("emulated-cluster").unwrap(), Flush::Turn).roles[0].load_ns
    }

    #[test]
    fn partitions_share_the_cost_of_clients() {
        assert!((load_ns(4) * 4.0 / load_ns(1) - 1.0).abs() < 1e-9);
    }
}
