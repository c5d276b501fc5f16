//! Warnings about defaults and flags that do less than a user would expect.

use crate::args::{EmitDefaults, Search};
use crate::ui::{Ui, number};
use suki_cost_model::Flush;
use suki_driver::{CheckedPlan, Options, PlacedProgram, Request};
use suki_ir::Program;
use suki_optimizer::Objective;

/// A plan counts as worse if another is better by this factor.
const NOTICEABLE: f64 = 1.01;

/// The request behind the plan summary, for comparison with a plan that has the defaults of `--emit rust`.
pub struct Comparison {
    request: Request,
    /// The flags that select either plan.
    advice: String,
}

impl Comparison {
    /// Undoes `defaults` in `options`. Returns `None` if the user has chosen all of these flags.
    pub fn new(program: &Program, mut options: Options, defaults: EmitDefaults) -> Option<Self> {
        if defaults == EmitDefaults::default() {
            return None;
        }
        // The comparison must not repeat a long search.
        (options.time_limit, options.goal.prove) = (None, false);
        let (mut assumed, mut better) = (Vec::new(), Vec::new());
        if defaults.flush_each {
            options.goal.flush = Flush::Turn;
            assumed.push("--flush each");
            better.push("--flush turn");
        }
        if defaults.fixed_addresses {
            options.goal.fixed_addresses = false;
            assumed.push("--fixed-addresses");
            better.push("--routed");
        }
        let (better, assumed) = (better.join(" "), assumed.join(" "));
        let advice = format!(
            "add `{better}` for the better plan, or `{assumed}` to keep this one, whose summary assumes these flags"
        );
        Some(Self { request: Request::new(program, &options).ok()?, advice })
    }

    /// Warns if `plan` is worse than the plan of the summary.
    ///
    /// Both are priced with the summary's flush policy, because generated processes batch their writes by default.
    pub fn warn_if_worse(&self, plan: &CheckedPlan, ui: &Ui) {
        let options = self.request.options();
        let (Ok(summary), Ok(placed)) = (self.request.plan(), PlacedProgram::new(plan.program(), options)) else {
            return;
        };
        let (ours, best) = (placed.placed().estimate, summary.after());
        let gain = ours.throughput_per_s / summary.before().throughput_per_s;
        let loss = match options.goal.objective {
            Objective::Throughput if summary.gain() > gain * NOTICEABLE => {
                format!("a predicted gain of {gain:.2}x instead of {:.2}x", summary.gain())
            }
            Objective::Machines | Objective::Price if ours.machines > best.machines => {
                format!("{} machines instead of {}", ours.machines, best.machines)
            }
            Objective::Latency if ours.latency_ns_p50 > best.latency_ns_p50 * NOTICEABLE => {
                let [ours, best] = [ours, best].map(|estimate| number::time(Some(estimate.latency_ns_p50)));
                format!("a predicted latency of {ours} instead of {best}")
            }
            _ => return,
        };
        let flush = options.goal.flush;
        ui.warning(
            &format!(
                "this command's defaults give a worse plan than `suki-opt plan` shows: {loss} with `--flush {flush}`"
            ),
            &self.advice,
        );
    }
}

/// Warns if the objective is a price that the target does not state.
pub fn warn_of_missing_prices(Options { goal, target, .. }: &Options, ui: &Ui) {
    if goal.objective == Objective::Price && target.machine.price_per_hour.is_none() {
        ui.warning(
            &format!("--objective price only minimizes the number of machines: `{}` has no prices", target.name),
            "choose a --target that sets `price_per_hour` under `[machine]`",
        );
    }
}

/// Warns of planning flags whose feature the processes of `run` will not have.
pub fn warn_of_run_flags(search: &Search, has_data: bool, has_gateway: bool, ui: &Ui) {
    if search.durable && !has_data {
        ui.warning("--durable only affects the plan: no state is stored", "add `--data DIR` to store the state");
    }
    if search.tls {
        ui.warning(
            "--tls only affects the plan: connections are not encrypted",
            "for TLS, use `suki-opt deploy FILE`, or start the processes of `--emit rust` with `--tls FOLDER`",
        );
    }
    if search.gateway && !has_gateway {
        ui.warning("--gateway only affects the plan: no gateway is started", "add `--http PORT` to serve HTTP");
    }
}

/// Warns of planning flags that `deploy` overrides.
pub fn warn_of_deploy_flags(search: &Search, has_tls: bool, has_gateway: bool, ui: &Ui) {
    if search.tls && !has_tls {
        ui.warning("--tls is ignored: connections are not encrypted", "remove `--without-tls` to encrypt them");
    }
    if search.gateway && !has_gateway {
        ui.warning("--gateway is ignored: no gateway is deployed", "add `--http` to deploy gateways");
    }
}
