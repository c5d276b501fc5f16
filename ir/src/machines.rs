//! The assignment of a plan's processes to machines.
//!
//! A machine runs processes of one fault domain only, so failures stay as independent as in the source. Each process needs a core.
//! By default it gets a machine too, but the plan's [metadata](SharedCores) may allow a fault domain more processes on each.
//!
//! The fault domain then gets the fewest machines that suffice. They are filled evenly, with the root process first, and then the
//! partitions of each helper in order. The assignment changes no behavior, so the certificate does not cover it.

use crate::metadata::SharedCores;
use crate::{AffinityKind, LocationId, Op, Program, Stream, dataflow};
use std::collections::BTreeSet;
use std::ops::Range;

/// A machine that each of several members has.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Machine {
    /// The first location of the fault domain.
    pub domain: LocationId,
    /// The members that have such a machine.
    pub members: Range<u32>,
    /// Its position among the machines of one member.
    pub number: u32,
    /// The processes on it, with the root process first.
    pub processes: Vec<Processes>,
}

/// The processes of one kind on a machine.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Processes {
    /// The locations that they run: one, or several that are fused.
    pub locations: Vec<LocationId>,
    /// Their partitions.
    pub parts: Range<u32>,
    /// Whether each has a core of its own. A root process has none if it is idle, or if a helper is `#[with_root]`.
    pub has_core: bool,
}

impl Machine {
    /// Returns the number of cores in use.
    pub fn cores(&self) -> u32 {
        self.processes.iter().filter(|it| it.has_core).map(|it| it.parts.len() as u32).sum()
    }
}

/// Returns the first location of the fault domain that contains `at`.
pub fn domain_of(program: &Program, at: LocationId) -> LocationId {
    let root = program.root_of(at);
    let fused = program.groups(AffinityKind::Fuse).into_iter().find(|group| group.contains(&root));
    fused.into_iter().flatten().min().unwrap_or(root)
}

/// Returns for each location whether it runs an operator, or deals the input of one.
pub fn busy_locations(program: &Program, streams: &[Stream]) -> Vec<bool> {
    let mut is_busy = vec![false; program.locations.len()];
    for (operator, stream) in program.operators.iter().zip(streams) {
        let reader = if let Op::Read { at, .. } = operator.op { Some(program.root_of(at)) } else { None };
        [stream.at].into_iter().chain(reader).chain(operator.op.target()).for_each(|at| is_busy[at.index()] = true);
    }
    is_busy
}

/// Returns the number of cores that `plan` allows on each machine of a fault `domain`.
fn allowed_cores(plan: &Program, domain: LocationId) -> u32 {
    let shared = plan.metadata.cores.iter().find(|it| it.domain == plan.location(domain).name);
    shared.map_or(1, |it| it.cores.max(1))
}

/// Replaces the assignment of `plan`. `cores` returns the number of cores that a fault domain may use on each machine.
pub fn assign(plan: &mut Program, cores: impl Fn(&Program, LocationId) -> u32) {
    let helpers = plan.location_ids().filter(|at| plan.root_of(*at) != *at);
    let domains = BTreeSet::from_iter(helpers.map(|at| domain_of(plan, at)));
    let all =
        domains.into_iter().map(|at| SharedCores { domain: plan.location(at).name.clone(), cores: cores(plan, at) });
    plan.metadata.cores = all.filter(|it| it.cores > 1).collect();
}

/// Lists the machines of `plan`, by fault domain. None uses more than the `cores_max` of its domain.
pub fn machines(plan: &Program, streams: &[Stream], cores_max: impl Fn(LocationId) -> u32) -> Vec<Machine> {
    let is_busy = busy_locations(plan, streams);
    let kind = |locations: Vec<LocationId>| Kind {
        domain: domain_of(plan, locations[0]),
        members: locations.iter().map(|at| plan.members(*at)).max().unwrap_or(0),
        parts: locations.iter().map(|at| plan.parts(*at)).max().unwrap_or(1),
        is_root: plan.root_of(locations[0]) == locations[0],
        busy_members: locations.iter().filter(|at| is_busy[at.index()]).map(|at| plan.members(*at)).max().unwrap_or(0),
        hosts_root: locations.iter().any(|at| plan.location(*at).wishes.with_root),
        locations,
    };
    let mut kinds = Vec::from_iter(dataflow::processes(plan).into_iter().map(kind));
    kinds.sort_by_key(|it| (it.domain, !it.is_root));
    let mut all = Vec::new();
    for kinds in kinds.chunk_by(|one, other| one.domain == other.domain) {
        let allowed = allowed_cores(plan, kinds[0].domain);
        let cores = if allowed > 1 { allowed.min(cores_max(kinds[0].domain)).max(1) } else { 1 };
        // Fused locations may differ in their numbers of members, so later members may have fewer processes.
        let mut start = 0;
        for end in BTreeSet::from_iter(kinds.iter().flat_map(|it| [it.members, it.busy_members]).filter(|end| *end > 0))
        {
            all.extend(fill(&Vec::from_iter(kinds.iter().filter(|it| it.members >= end)), start..end, cores));
            start = end;
        }
    }
    all
}

/// One kind of process.
struct Kind {
    locations: Vec<LocationId>,
    domain: LocationId,
    members: u32,
    parts: u32,
    is_root: bool,
    /// The number of members whose process has work. The others run only idle locations of a fused group.
    busy_members: u32,
    hosts_root: bool,
}

/// Distributes the processes that each of the `members` has over machines with at most `cores_max` cores.
fn fill(kinds: &[&Kind], members: Range<u32>, cores_max: u32) -> Vec<Machine> {
    let is_busy = |it: &Kind| members.start < it.busy_members;
    let host = kinds.iter().position(|it| it.hosts_root && is_busy(it));
    let has_core = |it: &Kind| is_busy(it) && !(it.is_root && host.is_some());
    let cores_of = |kinds: &[&Kind]| kinds.iter().filter(|it| has_core(it)).map(|it| it.parts).sum::<u32>();
    let count = cores_of(kinds).div_ceil(cores_max).max(1);
    let size = cores_of(kinds).div_ceil(count).max(1);
    let empty = |number| Machine { domain: kinds[0].domain, members: members.clone(), number, processes: Vec::new() };
    let mut machines = Vec::from_iter((0..count).map(empty));
    for (position, kind) in kinds.iter().enumerate() {
        let processes = |parts| Processes { locations: kind.locations.clone(), parts, has_core: has_core(kind) };
        if !has_core(kind) {
            let core = cores_of(&kinds[..host.unwrap_or(0)]);
            machines[(core / size) as usize].processes.push(processes(0..kind.parts));
            continue;
        }
        let first = cores_of(&kinds[..position]);
        for number in first / size..(first + kind.parts).div_ceil(size) {
            let parts = (number * size).saturating_sub(first)..kind.parts.min((number + 1) * size - first);
            machines[number as usize].processes.push(processes(parts));
        }
    }
    machines
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Describes the machines of a cluster `c` with the helper `h`, whose requests enter at `entry`.
    fn described(helper: &str, entry: &str, cores: u32, cores_max: u32) -> Vec<String> {
        let (mut plan, _) = crate::parse(&format!(
            r#"process p; cluster c[2]; {helper}; external clients;
            let all = clients.input::<u64>("in").send(p){entry};
            clients.output("out", all.send(p).map(|x| x.1));"#
        ));
        let (streams, errors) = crate::infer(&plan);
        assert!(!errors.iter().any(crate::Diagnostic::is_error), "{errors:?}");
        assign(&mut plan, |_, _| cores);
        let plan = crate::parse(&plan.to_string()).0;
        let name = |it: &Processes| format!("{}{:?}", plan.location(it.locations[0]).name, it.parts);
        let describe = |it: &Machine| {
            format!("{} x {}", it.members.len(), Vec::from_iter(it.processes.iter().map(name)).join(" "))
        };
        machines(&plan, &streams, |_| cores_max).iter().skip(1).map(describe).collect()
    }

    const AT_ROOT: &str = ".broadcast(c).exchange(h, |x| x.1)";

    #[test]
    fn the_fewest_machines_are_filled_evenly() {
        assert_eq!(described("helper h of c[3]", AT_ROOT, 4, 4), ["2 x c0..1 h0..3"]);
        assert_eq!(described("helper h of c[5]", AT_ROOT, 4, 4), ["2 x c0..1 h0..2", "2 x h2..5"]);
    }

    #[test]
    fn a_machine_has_one_process_unless_the_plan_and_the_target_allow_more() {
        for (cores, cores_max) in [(1, 4), (4, 1)] {
            assert_eq!(
                described("helper h of c[2]", AT_ROOT, cores, cores_max),
                ["2 x c0..1", "2 x h0..1", "2 x h1..2"]
            );
        }
    }

    #[test]
    fn an_idle_or_hosted_root_process_needs_no_core() {
        assert_eq!(described("#[with_root] helper h of c[4]", AT_ROOT, 4, 4), ["2 x c0..1 h0..4"]);
        assert_eq!(described("helper h of c[2]", ".broadcast(h, |x| x.1)", 1, 1), ["2 x c0..1 h0..1", "2 x h1..2"]);
    }
}
