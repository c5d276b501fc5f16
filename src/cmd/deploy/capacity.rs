//! Gives a deployment the nodes and the CPU that its prediction assumes, and reports what the cluster cannot provide.

use super::{Args, GATEWAYS};
use crate::input::read;
use crate::planning::request::FileRequest;
use crate::problem::Problem;
use crate::text::counted;
use crate::ui::Ui;
use suki_codegen::Manifest;
use suki_codegen::deploy::{Deployment, FaultDomain};
use suki_cost_model::{Estimate, Profile, Target, estimate_within};
use suki_deploy::capacity::shortage::{Cause, Shortage, excess, shortages};
use suki_deploy::capacity::{Demand, Placement, fit, review};
use suki_deploy::{Kubectl, Nodes, addons, restrict_to_cluster};
use suki_driver::CheckedPlan;
use suki_ir::Program;
use suki_ir::check::Vocabulary;

/// The predicted performance of a plan.
pub struct Prediction {
    pub estimate: Estimate,
    /// The machine type that the plan assumes, if the cluster has it.
    pub machine: Option<String>,
}

/// The demand of a deployment, with the placement that is expected for it if the nodes are known.
pub struct Capacity {
    demand: Demand,
    expected: Option<Placement>,
}

impl Args {
    /// Returns the target without the machine type and the regions that the cluster lacks.
    pub(super) fn available(&self, program: &Program, cluster: Option<&Kubectl>, ui: &Ui) -> Result<Target, Problem> {
        let mut target = read::target(self.search.target())?;
        let planned_for = target.cloud.as_ref().map(|cloud| cloud.machine.clone());
        if let Some(kubectl) = cluster {
            target = restrict_to_cluster(target, program, kubectl);
        }
        if let (Some(machine), None) = (&planned_for, &target.cloud) {
            ui.warning(
                &format!("found no node of the target's machine type {machine}, so processes may run on any node"),
                &format!("`--target {} --emit terraform` describes such nodes", target.name),
            );
        }
        Ok(target)
    }

    /// Predicts a program that this command does not plan: one as written, or a Rust program.
    pub(super) fn predict(&self, program: &Program, cluster: Option<&Kubectl>, ui: &Ui) -> Result<Prediction, Problem> {
        let target = self.available(program, cluster, ui)?;
        let target = if self.without_tls { target } else { target.encrypted() }.durable();
        let target = if self.http { target.with_gateway() } else { target };
        let tuned = read::profile(self.search.profile.as_deref())?;
        let (target, profile) = (tuned.adjust(target), tuned.profile);
        // Without a budget, there is room for the two gateways that run in any case.
        let fewest = || u32::try_from(self.estimate(program, &target, &profile, 0).machines).unwrap_or(u32::MAX);
        let machines_max = self.search.max_machines.unwrap_or_else(|| fewest().saturating_add(1));
        let estimate = self.estimate(program, &target, &profile, machines_max);
        Ok(Prediction { estimate, machine: target.cloud.map(|cloud| cloud.machine) })
    }

    /// Estimates a plan with as many gateways as it needs, within `machines_max`.
    pub(super) fn estimate(&self, plan: &Program, target: &Target, profile: &Profile, machines_max: u32) -> Estimate {
        let (streams, flush) = (suki_ir::infer(plan).0, self.search.flush().into());
        estimate_within(plan, &streams, &Vocabulary::of(plan), profile, target, flush, machines_max)
    }

    /// Plans a program.
    pub(super) fn plan(&self, file: &FileRequest) -> Result<CheckedPlan, Problem> {
        if self.http { file.plan_with_gateway() } else { file.plan() }
    }

    /// Adapts a deployment to its prediction and to the cluster. A dry run reads the cluster only if `--context` names one.
    pub(super) fn adapt(
        &self,
        deployment: &mut Deployment,
        manifest: &Manifest,
        prediction: &Prediction,
        cluster: Option<&Kubectl>,
        ui: &Ui,
    ) -> Result<Capacity, Problem> {
        let mut demand = Demand::of(&prediction.estimate, manifest);
        if self.autoscale.is_some() {
            // A process must be able to reach the load at which the plan grows.
            demand.busiest_cores_min = f64::from(self.cpu_percent) / 100.0;
        }
        demand.request(deployment, 1);
        let pods = prediction.estimate.machines + spare_gateways(&prediction.estimate);
        if let Some(budget) = self.search.max_machines
            && spare_gateways(&prediction.estimate) > 0
            && pods > u64::from(budget)
        {
            ui.say(&format!(
                "a second gateway runs for availability, outside the budget of {}; it shares a node if none is free",
                counted(budget as usize, "machine")
            ));
        }
        deployment.machine.clone_from(&prediction.machine);
        deployment.machines = deployment.planned_machines(manifest);
        if cluster.is_none() && self.cluster.context.is_none() {
            return Ok(Capacity { demand, expected: None });
        }
        let named = cluster.is_none().then(|| self.cluster.connect(&[]).ok()).flatten();
        let mut nodes = None;
        if let Some(kubectl) = cluster.or(named.as_ref()) {
            deployment.namespace = Some(kubectl.namespace.clone());
            addons::adapt(kubectl, deployment)?;
            nodes = Nodes::read(kubectl, deployment);
        }
        if deployment.accepts_unscoped {
            ui.warning(
                "the present certificates name no deployment, so the new ones still accept any such certificate of this issuer",
                &format!("deploy again once all clients have reloaded the secret {}", deployment.client_secret()),
            );
        }
        let Some(nodes) = nodes else {
            ui.warning(
                "could not list any schedulable node, so the plan is not fitted to the cluster",
                "pods request the CPU that the prediction assumes, and wait if no node has it; `deploy` needs `list nodes` to check",
            );
            return Ok(Capacity { demand, expected: None });
        };
        let expected = fit(deployment, manifest, &demand, &nodes);
        let help = match (nodes.can_grow, expected.divisor) {
            (true, _) => "the node autoscaler adds nodes until the CPU requests fit".into(),
            (false, 1) => "add nodes and deploy again, or plan with a lower --max-machines".into(),
            (false, divisor) => format!(
                "the CPU requests are divided by {divisor} to fit; add nodes and deploy again, or plan with a lower --max-machines"
            ),
        };
        let is_short = warn_unschedulable(deployment, manifest, &nodes, ui);
        // The throughput and the sharing of nodes are predicted for a deployment whose pods all run.
        if !is_short || !expected.unplaced.is_empty() {
            warn(&expected, &demand, "the cluster provides", &help, ui);
        }
        Ok(Capacity { demand, expected: Some(expected) })
    }
}

impl Capacity {
    /// Warns if the running pods are placed worse than expected.
    pub fn review(&self, kubectl: &Kubectl, deployment: &Deployment, manifest: &Manifest, ui: &Ui) {
        let Some(expected) = &self.expected else { return };
        if let Some(found) = review(kubectl, deployment, manifest, &self.demand).filter(|it| it.is_worse_than(expected))
        {
            let help = "a volume may bind its pod to a node or zone; otherwise, deleting a pod schedules it again";
            warn(&found, &self.demand, "the scheduler has chosen", help, ui);
        }
    }
}

/// Returns the number of gateways that run only for availability, and that the `estimate` does not count as machines.
pub fn spare_gateways(estimate: &Estimate) -> u64 {
    estimate.gateway.map_or(0, |gateway| GATEWAYS.saturating_sub(gateway.instances).into())
}

/// Reports the pods that the present nodes cannot run, and returns whether there are any.
fn warn_unschedulable(deployment: &Deployment, manifest: &Manifest, nodes: &Nodes, ui: &Ui) -> bool {
    let warn = |text: String, help: &str| {
        ui.warning(
            &text,
            if nodes.can_grow { "the pods wait until the node autoscaler adds suitable nodes" } else { help },
        );
    };
    let smaller = "add nodes with enough CPU and memory, or lower `#[cpu(..)]` and `#[memory_mib(..)]`";
    let found = shortages(deployment, manifest, nodes);
    for Shortage { cluster, members, unscheduled, cause } in &found {
        let who = match members {
            1 => format!("`{cluster}`"),
            _ => format!("{unscheduled} of {members} members of `{cluster}`"),
        };
        let (why, help) = match cause {
            Cause::Room { kind, request, pods: 0, largest } => (
                format!("a pod of `{kind}` requests {request}, which no node has free; the largest has {largest}"),
                smaller.to_string(),
            ),
            Cause::Room { kind, request, pods, .. } => {
                (format!("each pod of `{kind}` requests {request}, and the nodes have room for {pods}"), smaller.into())
            }
            Cause::Domains(count) => {
                let domain = if deployment.domain == FaultDomain::Zone { "zone" } else { "node" };
                let count = counted(*count as usize, domain);
                (
                    format!("--apart requires a {domain} for each member, and only {count} can run one"),
                    format!("add {domain}s, or omit --apart"),
                )
            }
            Cause::NoZone => (
                "a member must share a zone with its helpers, and no zone has nodes for all of them".into(),
                format!("label the nodes with {}, or omit --fault-domain", FaultDomain::Zone.topology_key()),
            ),
        };
        warn(format!("{who} cannot be scheduled: {why}"), &help);
    }
    let excess = excess(deployment, manifest, nodes).filter(|_| found.is_empty());
    if let Some((requested, free)) = excess {
        warn(
            format!("not all pods can be scheduled: together they request {requested}, and the nodes have {free} free"),
            smaller,
        );
    }
    !found.is_empty() || excess.is_some()
}

/// Reports each way in which a placement falls short of the plan. `cause` is the subject and verb for the number of nodes.
fn warn(placement: &Placement, demand: &Demand, cause: &str, help: &str, ui: &Ui) {
    let Placement { machines, nodes, throughput, exposed, unplaced, divisor } = placement;
    if let Some(first) = unplaced.first() {
        ui.warning(
            &format!("no node has the machine type and region of {first}, so it will wait for one"),
            "`--emit terraform` describes such nodes",
        );
    } else if nodes < machines || *throughput < 1.0 || *divisor > 1 {
        let mut text =
            format!("the plan assumes {}, and {cause} {}", counted(*machines, "machine"), counted(*nodes, "node"));
        if *throughput >= 1.0 {
            text += ", whose free CPU is enough for the predicted throughput";
            if nodes < machines {
                text += "; but processes that share a node also share its network and fail together";
            }
        } else if demand.per_s.is_finite() {
            let (full, percent) = (demand.per_s, throughput * 100.0);
            let remaining = full * throughput;
            text += &format!(
                ", whose free CPU allows at most {remaining:.0} of the predicted {full:.0} requests/s ({percent:.0} %)"
            );
        }
        ui.warning(&text, help);
    }
    for cluster in exposed {
        ui.warning(
            &format!("members of `{cluster}` share a node, so one node failure stops several of them"),
            "each member needs a node of its own; with --apart, it waits for one",
        );
    }
}
