use super::*;
use crate::nodes::Node;
use serde_json::json;

/// A leader and three members, all with helpers.
const VOTING: &str = include_str!("../../../../tests/golden/voting.plan.ir");

/// Fits the plan, whose processes need one core each, to nodes with these numbers of free cores.
fn fitted(free: &[f64], can_grow: bool) -> (Deployment, Placement) {
    let manifest =
        suki_codegen::compiled_manifest(&suki_ir::parse(VOTING).0, suki_codegen::Source { name: "v.ir", text: VOTING });
    let cores = manifest.processes.iter().map(|kind| (kind.name.clone(), 1.0)).collect();
    let demand = Demand { per_s: 1e3, cores, ..Demand::default() };
    let node =
        |(at, free): (usize, &f64)| Node { name: at.to_string(), labels: json!({}), free_cores: *free, free_mib: 1e6 };
    let nodes = Nodes { all: free.iter().enumerate().map(node).collect(), can_grow };
    let mut deployment = Deployment::new("v", "v:1");
    let placement = fit(&mut deployment, &manifest, &demand, &nodes);
    assert_eq!(placement.machines, manifest.instances().count() - 4, "the root processes are idle");
    (deployment, placement)
}

#[test]
fn every_node_is_used_and_members_share_one_only_if_they_must() {
    for count in 1..30 {
        let (deployment, placement) = fitted(&vec![32.0; count], false);
        assert_eq!(placement.nodes, count.min(placement.machines));
        assert_eq!(deployment.machines.values().collect::<BTreeSet<_>>().len(), placement.nodes);
        assert_eq!(placement.exposed.is_empty(), count >= 3, "{count} nodes: {placement:?}");
        assert!(placement.throughput == 1.0 && deployment.cpu_milli.values().all(|milli| *milli == 1_000));
    }
}

/// The scheduler adds a weight for each pod, so several pods of the same member must weigh less than one of another member.
#[test]
fn planned_machines_have_a_low_weight_until_the_nodes_are_known() {
    let mut plan = suki_ir::parse(VOTING).0;
    suki_ir::machines::assign(&mut plan, |_, _| 4);
    let manifest = suki_codegen::compiled_manifest(&plan, suki_codegen::Source { name: "v.ir", text: VOTING });
    let mut deployment = Deployment { plan: Some(plan.to_string()), ..Deployment::new("v", "v:1") };
    deployment.machines = deployment.planned_machines(&manifest);
    let weight = |deployment: &Deployment| {
        let rules = &deployment.sets(&manifest)[0]["spec"]["template"]["spec"]["affinity"]["podAntiAffinity"];
        rules["preferredDuringSchedulingIgnoredDuringExecution"][0]["weight"].as_u64()
    };
    assert_eq!(weight(&deployment), Some(10));
    let node = Node { name: "node".into(), labels: json!({}), free_cores: 64.0, free_mib: 1e6 };
    fit(&mut deployment, &manifest, &Demand::default(), &Nodes { all: vec![node], can_grow: false });
    assert_eq!(weight(&deployment), Some(50));
}

#[test]
fn the_processes_of_a_planned_machine_get_a_node_together() {
    let mut plan = suki_ir::parse(VOTING).0;
    suki_ir::machines::assign(&mut plan, |_, _| 4);
    let manifest = suki_codegen::compiled_manifest(&plan, suki_codegen::Source { name: "v.ir", text: VOTING });
    let mut deployment = Deployment { plan: Some(plan.to_string()), ..Deployment::new("v", "v:1") };
    let planned = deployment.planned_machines(&manifest);
    let count = BTreeSet::from_iter(planned.values()).len();
    let node = |at: usize| Node { name: at.to_string(), labels: json!({}), free_cores: 4.0, free_mib: 1e6 };
    let nodes = Nodes { all: (0..count).map(node).collect(), can_grow: false };
    let placement = fit(&mut deployment, &manifest, &Demand::default(), &nodes);
    assert!(
        count < deployment.machines.len() && (placement.machines, placement.nodes) == (count, count),
        "{placement:?}"
    );
    assert!(
        deployment.machines.iter().all(|(process, first)| planned[process] == planned[first]),
        "{:?}",
        deployment.machines
    );
}

#[test]
fn requests_shrink_to_a_small_cluster_unless_it_can_grow() {
    let (deployment, placement) = fitted(&[2.0], false);
    let processes = placement.machines;
    assert!((placement.throughput - 2.0 / processes as f64).abs() < 1e-6, "{placement:?}");
    let requested = deployment.cpu_milli.values().max().expect("it has processes") * processes as u32;
    assert!((1_000..=2_000).contains(&requested), "{requested}");
    assert!(fitted(&[2.0], true).0.cpu_milli.values().all(|milli| *milli == 1_000));
}

#[test]
fn a_full_node_is_left_out() {
    let (_, placement) = fitted(&[16.0, 16.0, 16.0, 0.01], false);
    assert_eq!((placement.nodes, placement.throughput, placement.divisor), (3, 1.0, 1));
}
