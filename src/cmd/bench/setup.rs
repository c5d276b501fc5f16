//! Checks the flags against the hosts and the plans, and describes how machines will be emulated. All checks precede the build.

use super::hosts::{HostsFile, Probed};
use super::{Args, Cell};
use crate::build::scratch::Scratch;
use crate::output::destination::{check_directory, check_file};
use crate::planning::request::FileRequest;
use crate::problem::Problem;
use crate::ui::Ui;
use crate::ui::number::percent;
use std::path::Path;
use suki_benches::calibrate::is_in_memory;
use suki_benches::cgroup;
use suki_benches::cpus::Cpus;
use suki_benches::validity::QUOTAS_CORES_MAX;
use suki_cost_model::machines_on;
use suki_driver::PlacedProgram;
use suki_supervisor::StopSignal;

/// Creates the directories that the flags name, and checks that they can be written.
pub fn prepare_directories(args: &Args, ui: &Ui) -> Result<(), Problem> {
    let data = args.data.clone().filter(|_| args.hosts.is_none());
    for (flag, folder) in [("--out", &args.out), ("--data", &data), ("--keep", &args.keep)] {
        let Some(folder) = folder else { continue };
        check_directory(flag, folder)?;
        std::fs::create_dir_all(folder).map_err(|error| Problem::cannot_write(folder, &error))?;
    }
    if let Some(plot) = &args.plot {
        check_file("--plot", plot)?;
        if plot != Path::new("-") && plot.extension().is_none_or(|it| !it.eq_ignore_ascii_case("svg")) {
            let problem = Problem::could_not_run(format!("--plot: {} is not an SVG file", plot.display()));
            return Err(problem.help("give it a name that ends in `.svg`"));
        }
    }
    data.iter().for_each(|data| warn_if_in_memory(data, ui));
    Ok(())
}

/// Returns a directory in the cache for the logs of a program, if they would otherwise be in a temporary directory in memory.
pub fn log_directory(args: &Args, has_logs: bool, ui: &Ui) -> Result<Option<Scratch>, Problem> {
    if args.data.is_some()
        || args.hosts.is_some()
        || !has_logs
        || !is_in_memory(&suki_supervisor::RunDirectory::parent())
    {
        return Ok(None);
    }
    Scratch::new("bench").inspect(|scratch| warn_if_in_memory(scratch.path(), ui)).map(Some)
}

fn warn_if_in_memory(folder: &Path, ui: &Ui) {
    if is_in_memory(folder) {
        ui.warning(
            &format!("{} is in memory, so the results omit the cost of syncing to a disk", folder.display()),
            "name a directory on a disk with --data, or with TMPDIR if the processes are not to be durable",
        );
    }
}

/// Checks that the listed `hosts` can run the program, and makes them the target of its `file`.
pub fn probe(
    hosts: HostsFile,
    args: &Args,
    file: &mut FileRequest,
    asked: &StopSignal,
    ui: &Ui,
) -> Result<Probed, Problem> {
    let source =
        PlacedProgram::new(file.request.program(), file.request.options()).map_err(|error| file.problem(error))?;
    let (source, target) = (source.source(), &file.request.options().target);
    let machines = machines_on(source.program, &source.streams, target).iter().map(|it| it.members.len() as u64).sum();
    hosts.check_count(file.name(), machines, "; two fault domains never share one")?;
    // A location without operators counts for no budget, but its process needs a server too.
    let idle = u64::saturating_sub(machines, source.estimate.machines);
    args.max_machines.iter().try_for_each(|budget| {
        hosts.check_count(&format!("--max-machines {budget}"), u64::from(*budget) + idle, ", or lower --max-machines")
    })?;
    let hosts = Probed::new(hosts, asked, ui)?;
    file.request.change(|options| hosts.adapt(&mut options.target, idle as u32, args.target.is_some()));
    hosts.check(&file.request.options().target, args.data.as_deref(), asked)?;
    let (assumed, found) = (file.request.options().target.machine.cores, hosts.inventory.cores_min());
    if assumed > found as f64 {
        ui.warning(
            &format!("the target has machines with {assumed} cores, but a server has only {found}"),
            "remove --target, or correct its `cores`",
        );
    }
    if !ui.is_short() {
        ui.say(&format!("measuring on {}", hosts.inventory.summary()));
    }
    Ok(hosts)
}

/// Refuses a `--share` at which the processes of a plan do not fit on their core, because every run would be rejected.
pub fn check_share(args: &Args, cells: &[Cell]) -> Result<(), Problem> {
    let cores = cells.iter().map(|cell| cell.cores.max(cell.source.machines)).max().unwrap_or(1);
    let share_max = QUOTAS_CORES_MAX / cores as f64;
    match args.share {
        Some(share) if share > share_max && !args.keep_unsound => Err(Problem::could_not_run(format!(
            "cannot measure with --share {share}: {cores} {} would need more than {} of the core that they share",
            if cells.iter().any(Cell::shares_machines) { "emulated cores" } else { "machines" },
            percent(QUOTAS_CORES_MAX)
        ))
        .help(format!("lower --share to {} or less, or lower --max-machines", (share_max * 1e3).floor() / 1e3))),
        _ => Ok(()),
    }
}

/// Returns whether the processes of any cell have quotas.
pub fn has_quotas(args: &Args, cells: &[Cell]) -> bool {
    args.hosts.is_none() && args.share.map_or_else(|| cells.iter().any(|cell| cell.divides), |share| share > 0.0)
}

/// Describes how quotas will be enforced.
pub fn mode(args: &Args, cells: &[Cell]) -> String {
    let throttled = "CPU quotas: the processes of each machine throttle themselves";
    if !has_quotas(args, cells) {
        "CPU quotas: none".into()
    } else if args.slow_cpu {
        format!("{throttled}, because of --slow-cpu")
    } else if let Some(parent) = cgroup::parent() {
        format!("CPU quotas: enforced by the kernel, with control groups in {}", parent.display())
    } else {
        format!("{throttled}, because this user cannot create control groups")
    }
}

/// Chooses the CPUs, and prints them. Warns if the clients will slow down the servers.
pub fn announce_cpus(ui: &Ui) {
    // The first run reports an error.
    let Ok(Cpus { servers, clients, share_a_core, .. }) = Cpus::chosen() else { return };
    if !ui.is_short() {
        ui.say(&format!("the servers run on CPU {servers}, and the clients on CPU {}", clients.unwrap_or(servers)));
    }
    if share_a_core {
        ui.warning(
            "the clients share a core with the servers, which lowers the measured gain",
            "measure on a machine with two physical cores",
        );
    }
}
