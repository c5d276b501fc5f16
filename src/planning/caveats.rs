//! Warnings about flags that do less than a user would expect.

use crate::args::Search;
use crate::ui::Ui;
use suki_driver::Options;
use suki_optimizer::Objective;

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
