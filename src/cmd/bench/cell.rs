//! The plans that are measured, each beside the source.

use super::{Args, distances, kept};
use crate::args::When;
use crate::planning::request::FileRequest;
use crate::problem::Problem;
use crate::report::plan_hash;
use crate::text::counted;
use crate::ui::Ui;
use suki_benches::quota::Quota;
use suki_cost_model::{Estimate, Isolation, Profile, RoleUsage, machines_on, partitions_by_client, usage};
use suki_driver::{CheckedPlan, Options, PlacedProgram};
use suki_ir::Program;
use suki_supervisor::StopSignal;

/// The smallest share to which quotas are lowered for the sake of the load driver. The kernel enforces smaller ones too coarsely.
const SHARE_MIN: f64 = 0.025;

/// A plan that is measured as it is placed.
pub struct Supplied {
    pub plan: Program,
    /// Its own rates, if they were counted. A name of the source may mean another stream in it.
    pub profile: Option<Profile>,
}

/// One plan.
pub struct Cell {
    /// Machines that it may use.
    pub budget: u32,
    /// The hash of the plan.
    pub plan_hash: String,
    /// The value of `--rates` that gives this plan.
    pub rates: &'static str,
    /// When processes write.
    pub flush: When,
    /// The plan as a program.
    pub plan: String,
    /// The share of a core that predictions are for.
    pub share: f64,
    /// Whether each process has a share of its own on its target: fault domains are machines.
    pub divides: bool,
    /// The number of cores that the plan uses, which exceeds that of its machines if these have several.
    pub cores: u64,
    /// The number of partitions over which the plan distributes its clients.
    pub client_partitions: u32,
    /// The number of partitions for which the other side gets clients.
    pub source_client_partitions: u32,
    /// The prediction for the source. For a baseline, it only supplies the machines and the first load to try.
    pub source: Estimate,
    /// What the plan is predicted to do.
    pub optimised: Estimate,
    /// The predicted costs of each role of the source.
    pub source_usage: Vec<RoleUsage>,
    /// The predicted costs of each role of the plan.
    pub optimised_usage: Vec<RoleUsage>,
    /// The runs of the source and of the plan with the delays between regions.
    pub distances: [Vec<distances::Planned>; 2],
}

impl Cell {
    fn new(file: &FileRequest, budget: u32, flush: When, sides: [(&Program, &Estimate, &Profile); 2]) -> Self {
        let target = &file.request.options().target;
        let [(source, before, source_profile), (plan, after, profile)] = sides;
        let [source_streams, streams] = [source, plan].map(|program| suki_ir::infer(program).0);
        let machines = machines_on(plan, &streams, target);
        let further_cores = machines.iter().map(|it| it.members.len() as u64 * u64::from(it.cores().saturating_sub(1)));
        Cell {
            budget,
            cores: after.machines + further_cores.sum::<u64>(),
            plan_hash: plan_hash(plan),
            rates: file.rates(),
            flush,
            share: target.machine.share,
            divides: target.isolation == Isolation::Machine,
            plan: plan.to_string(),
            client_partitions: partitions_by_client(plan, &streams),
            source_client_partitions: 1,
            distances: sides.map(|(program, estimate, _)| distances::planned(program, estimate, target)),
            source: before.clone(),
            optimised: after.clone(),
            source_usage: usage(source, &source_streams, source_profile, target, flush.into(), before),
            optimised_usage: usage(plan, &streams, profile, target, flush.into(), after),
        }
    }

    /// Prices a supplied plan as it is placed.
    fn supplied(file: &FileRequest, budget: Option<u32>, flush: When, supplied: &Supplied) -> Result<Self, Problem> {
        let options = file.request.options();
        let own = Options { profile: supplied.profile.as_ref().unwrap_or(&options.profile).clone(), ..options.clone() };
        let price = |program, options| PlacedProgram::new(program, options).map_err(|error| file.problem(error));
        let (source, plan) = (price(file.request.program(), options)?, price(&supplied.plan, &own)?);
        let sides = [(source.source(), options), (plan.placed(), &own)];
        let sides = sides.map(|(side, options)| (side.program, side.estimate, &options.profile));
        let machines = sides[1].1.machines as u32;
        if let Some(budget) = budget.filter(|budget| *budget < machines) {
            let problem =
                Problem::could_not_run(format!("--plan needs {machines} machines, but --max-machines is {budget}"));
            return Err(problem.help("remove --max-machines"));
        }
        Ok(Self::new(file, budget.unwrap_or(machines), flush, sides))
    }

    /// Replaces the source by a baseline on so many `machines`, without gateways. A larger one is a plan, and is driven like this plan.
    fn set_baseline(&mut self, machines: u64) {
        if machines + u64::from(self.source.gateways()) > self.source.machines {
            (self.source, self.source_client_partitions) = (self.optimised.clone(), self.client_partitions);
        }
        // The regions and the predictions of the source do not apply to it.
        self.distances[0].clear();
        self.source.machines = machines + u64::from(self.source.gateways());
    }

    /// Returns whether the plan uses several cores of a machine.
    pub fn shares_machines(&self) -> bool {
        self.cores > self.optimised.machines
    }

    /// Returns the largest share of a core at which the load driver can saturate the plan, but at least [`SHARE_MIN`].
    pub fn share_max(&self) -> f64 {
        drivable_share(&self.optimised, self.share, self.flush).max(SHARE_MIN)
    }
}

/// Returns the share of a core at which a plan, `predicted` for `share`, is as fast as the load driver on its one core.
fn drivable_share(predicted: &Estimate, share: f64, flush: When) -> f64 {
    let driver_per_s = match flush {
        When::Each => 80_000.0,
        When::Turn => 1_100_000.0,
    };
    share * driver_per_s / predicted.throughput_per_s
}

/// Plans for the request's budget, or for a smaller one if the load driver cannot saturate that plan.
fn drivable_plan(file: &mut FileRequest, flush: When, ui: &Ui) -> Result<CheckedPlan, Problem> {
    let mut plan = file.plan()?;
    let (wanted, share) = (plan.outcome().machines_max, plan.options().target.machine.share);
    let is_emulated = plan.options().target.isolation == Isolation::Machine;
    loop {
        let fraction = drivable_share(plan.after(), share, flush) / SHARE_MIN;
        let budget = (plan.after().machines as f64 * fraction) as u64;
        if !is_emulated || fraction >= 1.0 || budget <= plan.before().machines {
            break;
        }
        file.request.change(|options| options.goal.machines_max = Some(budget as u32));
        plan = file.plan()?;
    }
    let budget = plan.outcome().machines_max;
    if budget < wanted {
        ui.warning(
            &format!("measuring the plan for {budget} machines, because the load driver cannot saturate {wanted}"),
            "choose the budget with --max-machines",
        );
    }
    Ok(plan)
}

/// Returns the plan for each budget and flush policy, which is the `supplied` one if there is one.
pub fn cells(
    args: &Args,
    file: &mut FileRequest,
    supplied: Option<&Supplied>,
    asked: &StopSignal,
    ui: &Ui,
) -> Result<Vec<Cell>, Problem> {
    let budgets: Vec<Option<u32>> =
        if args.max_machines.is_empty() { vec![None] } else { args.max_machines.iter().copied().map(Some).collect() };
    // A smaller share only lengthens the period of the quota, which slows down turns and everything else alike.
    let share = args.share.filter(|share| *share > 0.0).map(|share| share.max(Quota::for_locations(1).share()));
    let saturates = args.share.is_none() && args.clients.iter().all(|it| it.fixed().is_none()) && args.rate.is_empty();
    let default_budget = file.request.options().goal.machines_max;
    let mut cells = Vec::new();
    for flush in &args.flush {
        for budget in &budgets {
            file.request.change(|options| {
                options.goal.machines_max = budget.or(default_budget);
                options.goal.flush = (*flush).into();
                options.target.machine.share = share.unwrap_or(options.target.machine.share);
            });
            if let Some(plan) = supplied {
                cells.push(Cell::supplied(file, *budget, *flush, plan)?);
                continue;
            }
            let plan = asked.interruptible(|| {
                if saturates && budget.is_none() && args.hosts.is_none() {
                    drivable_plan(file, *flush, ui)
                } else {
                    file.plan()
                }
            })?;
            let profile = &file.request.options().profile;
            let sides = [(plan.source(), plan.before(), profile), (plan.program(), plan.after(), profile)];
            cells.push(Cell::new(file, plan.outcome().machines_max, *flush, sides));
        }
    }
    if let Some(baseline) = &args.baseline {
        let machines = kept::machines(baseline)?;
        cells.iter_mut().for_each(|cell| cell.set_baseline(machines));
    }
    Ok(cells)
}

/// Names a comparison by its budget, which the plan need not use up.
pub fn label(budget: u32, flush: &str) -> String {
    format!("at most {}, flush {flush}", counted(budget as usize, "machine"))
}
