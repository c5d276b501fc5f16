//! Builds the [`Manifest`] of a plan.

use crate::plan::Plan;
use suki_ir::{LocationId, Op, OperatorId, connectors};
pub use suki_physical::manifest::*;
use suki_physical::{Channel, Process, fingerprint};

/// Returns the manifest of a plan.
pub(crate) fn of(plan: &Plan) -> Manifest {
    let program = plan.program;
    let name = |at| plan.location_name(at).to_string();
    let processes = plan.topology.processes.iter().map(|process| ProcessEntry {
        durable: process.is_durable,
        rejoin: process.rejoin,
        wishes: resources(plan, process),
        name: process.name.clone(),
        members: process.members,
        parts: process.parts,
        roles: process.locations.iter().map(|at| name(*at)).collect(),
    });
    let roles = program.location_ids().map(|at| RoleEntry {
        name: name(at),
        crate_name: (!plan.is_external(at)).then(|| plan.crates.get(at).to_string()),
        domain: name(program.root_of(at)),
        is_cluster: plan.is_cluster(at),
        members: plan.topology.members(at),
        parts: plan.topology.parts(at),
        restartable: plan.topology.roles[at.index()].is_restartable,
        inspects: !plan.is_external(at) && plan.inspects(at),
    });
    let timers = plan.topology.timers.iter().map(|timer| TimerEntry {
        name: timer.name.clone(),
        role: name(plan.at(timer.id)),
        period_ms: timer.period_ms,
        is_random: matches!(plan.op(timer.id), Op::Random { .. }),
    });
    let logs = plan.topology.logs.iter().map(|log| LogEntry {
        name: log.name.clone(),
        field: plan.names.get(log.id).to_string(),
        role: name(plan.at(log.id)),
    });
    let hops = plan.hops().iter().map(|hop| HopEntry {
        signature: hop.signature.map_or(String::new(), |signature| format!("{signature:016x}")),
        is_ordered: hop.is_ordered,
        variants: hop.variants.iter().map(|variant| format!("{:016x}", variant.signature)).collect(),
    });
    Manifest {
        format: Manifest::FORMAT,
        program: plan.source.stem().to_string(),
        hash: format!("{:016x}", fingerprint::plan(plan)),
        forms: format!("{:016x}", fingerprint::combined(plan.fingerprints())),
        processes: processes.collect(),
        roles: roles.collect(),
        channels: plan.topology.channels.iter().map(|it| channel(plan, it)).collect(),
        hops: hops.collect(),
        timers: timers.collect(),
        logs: logs.collect(),
        ports: plan.order().filter_map(|id| port(plan, id)).collect(),
    }
}

/// Returns the resources of a process. A helper inherits the requests of its location, unless it has its own.
fn resources(plan: &Plan, process: &Process) -> ResourceRequest {
    let program = plan.program;
    let wishes = || {
        let pair = |at: &LocationId| [*at, program.root_of(*at)].map(|at| &program.location(at).wishes);
        process.locations.iter().map(pair)
    };
    let programs: Vec<connectors::Use> = program
        .operator_ids()
        .filter(|id| process.locations.contains(&plan.at(*id)))
        .flat_map(|id| connectors::uses_of(plan.op(id)))
        .collect();
    ResourceRequest {
        programs_cpu_milli: programs.iter().filter_map(|used| used.cpu_milli).fold(0, u32::saturating_add),
        programs_memory_mib: programs.iter().filter_map(|used| used.memory_mib).fold(0, u32::saturating_add),
        // Fused locations need the resources of all of them.
        cpu_milli: wishes().filter_map(|[own, root]| own.cpu_milli.or(root.cpu_milli)).reduce(u32::saturating_add),
        memory_mib: wishes().filter_map(|[own, root]| own.memory_mib.or(root.memory_mib)).reduce(u64::saturating_add),
        machine: wishes().find_map(|[own, root]| own.machine.clone().or_else(|| root.machine.clone())),
        region: process.locations.iter().find_map(|at| program.region_list(*at)).map(Into::into),
        durable: program.names_durable() && process.is_durable,
        with_root: wishes().any(|[own, _]| own.with_root),
    }
}

fn channel(plan: &Plan, channel: &Channel) -> ChannelEntry {
    let id = channel.id;
    let kind = match plan.op(id) {
        Op::Send { .. } => ChannelKind::Send,
        Op::Broadcast { .. } => ChannelKind::Broadcast,
        Op::Demux { .. } => ChannelKind::Demux,
        Op::Exchange { .. } => ChannelKind::Exchange,
        Op::Gather { .. } => ChannelKind::Gather,
        Op::Replicate { .. } => ChannelKind::Replicate,
        _ => ChannelKind::Reply,
    };
    ChannelEntry {
        name: channel.name.clone(),
        from: plan.location_name(channel.from).to_string(),
        to: plan.location_name(channel.to).to_string(),
        kind,
        keyed: channel.key().is_some(),
        ordered: plan.is_ordered(id),
        lossy: channel.is_lossy,
        element: written(&plan.wire_type(id)),
        place: plan.source.place(plan.operator(id).span),
    }
}

fn port(plan: &Plan, id: OperatorId) -> Option<PortEntry> {
    let role = |at| plan.location_name(at).to_string();
    match plan.op(id) {
        Op::Input { port, at, .. } => {
            // Operators between a port and a hop run at the client.
            let hops = plan.topology.channels.iter().filter(|hop| plan.is_external(hop.from));
            let fed = hops.filter(|hop| plan.leads_to(id, hop.id)).map(|hop| hop.number).collect();
            let element = written(plan.types.element(id));
            Some(PortEntry { name: port.clone(), role: role(*at), is_input: true, element, channels: fed })
        }
        Op::Output { port, to } => Some(PortEntry {
            name: port.clone(),
            role: role(*to),
            is_input: false,
            element: written(&plan.wire_type(id)),
            channels: vec![plan.topology.channel(id).number],
        }),
        _ => None,
    }
}

/// A type as text.
fn written(ty: &syn::Type) -> String {
    suki_ir::text::tokens(crate::stored_names::stored(ty))
}

impl Plan<'_> {
    /// Whether results of `id` reach `target` within the location.
    fn leads_to(&self, id: OperatorId, target: OperatorId) -> bool {
        self.edges(id)
            .iter()
            .any(|edge| edge.reader == target || (!self.is_channel(edge.reader) && self.leads_to(edge.reader, target)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Source;
    use crate::types::Types;

    const TEXT: &str = "process p; process q; external clients;
        let told = clients.input::<u64>(\"a\").send(p).filter(|(_, number)| *number > 3).send(q);
        clients.output(\"b\", told.arrival_order());";
    const SPLIT: [(&str, &str); 2] =
        [("process q;", "process q; helper h of q[4];"), (".send(q)", ".send(h, |x| x.0.clone())")];

    fn manifest(changes: &[(&str, &str)]) -> Manifest {
        let text = &changes.iter().fold(TEXT.to_string(), |text, (from, to)| text.replace(from, to));
        let (program, diagnostics) = suki_ir::parse(text);
        assert!(diagnostics.iter().all(|diagnostic| !diagnostic.is_error()), "{diagnostics:?}");
        let types = Types::inferred(&program).expect("nothing in it needs rustc");
        of(&Plan::new(&program, &types, Source { name: "a.ir", text }))
    }

    #[test]
    fn clients_are_served_by_plans_that_have_their_ports() {
        #[track_caller]
        fn check(old: &[(&str, &str)], new: &[(&str, &str)], expect: Result<(), &str>) {
            assert_eq!(manifest(old).check_clients(&manifest(new)), expect.map_err(str::to_string));
        }
        check(&[], &SPLIT, Ok(()));
        check(&[SPLIT[0], SPLIT[1], (".arrival_order()", ".unordered()")], &[], Ok(()));
        check(&SPLIT, &[], Err("several partitions send `b`, and clients rely on its order"));
        check(&[], &[("<u64>", "<u32>")], Err("`told_send` (a.ir:2) differs between the two plans"));
        let others = Err("the plans have different locations, or colocate them differently");
        check(&[], &[("process q;", "process r;"), ("(q)", "(r)")], others);
    }

    #[test]
    fn receivers_make_up_for_what_senders_have_not_done() {
        #[track_caller]
        fn check(sender: &[(&str, &str)], receiver: &[(&str, &str)], is_fine: bool) {
            assert_eq!(manifest(receiver).check_hops(&manifest(sender), "p", "q").is_ok(), is_fine);
        }
        let later = [(".filter(|(_, number)| *number > 3).send(q)", ".send(q).filter(|(_, number)| *number > 3)")];
        check(&[], &SPLIT, true);
        check(&later, &SPLIT, true);
        check(&SPLIT, &later, false);
        check(&[], &[("> 3", "> 4")], false);
        let more = [
            ("told.arrival_order()", "told.union(asked.unique().send(q))"),
            ("let told = ", "let asked = "),
            (".filter(", "; let told = asked.filter("),
        ];
        check(&[], &more, false);
        check(&more, &[], false);
    }
}
