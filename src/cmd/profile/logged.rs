//! What a service carries, from the logs of its processes. They are copied while it runs; programs with counters do again there what
//! was done since the last snapshots. The service itself counts nothing more.

use super::{Args, place, write};
use crate::build::compile::{Building, Place};
use crate::build::scratch::Scratch;
use crate::build::{cache, generate, workspace};
use crate::input::read;
use crate::problem::Problem;
use crate::service::advice;
use crate::service::counters::Counted;
use crate::service::{cluster, supervisor};
use crate::text::Text;
use crate::ui::Ui;
use serde_json::Value;
use std::path::Path;
use suki_codegen::deploy::PLAN;
use suki_codegen::{ChannelKind, Manifest, counting, meanings};
use suki_supervisor::reason;
use suki_supervisor::{Migration, RunDirectory, StopSignal, executables};

/// Copies, builds, counts, writes.
pub fn run(args: &Args, ui: &Ui) -> Result<(), Problem> {
    advice::record_paths(args.data.as_deref(), Some(&args.file));
    let asked = StopSignal::listen()?;
    let source = read::source(&args.file)?;
    let program = read::usable(&source, "profile", ui)?;
    let name = read::stem(&args.file);
    let logs = Scratch::new("logs")?;
    let live = ui.live();
    live.say("copying the service's logs");
    let text = match (&args.data, &args.deployed) {
        (Some(data), _) => copy(data, logs.path())?,
        (None, deployed) => fetch(deployed.as_deref().unwrap_or(&name), args, logs.path())?,
    };
    drop(live);
    // It lies beside the program: there begin the paths of crates.
    let text = Text::new(args.file.with_file_name(format!("{name}.{PLAN}")).display().to_string(), text);
    let plan = read::usable_plan(&text, "profile", ui)?;
    let (folder, workspace) = (RunDirectory::new()?, cache::folder(&args.file, "logged", None));
    let mut building = Building::start(workspace.clone(), Place::Cache, &asked, ui, |cache| {
        generate::with(&plan, &text, cache, ui, counting)
    })?;
    building.is_durable = true;
    let manifest = workspace::manifest(&workspace)?;
    let built = building.build(&[&text], args.build, "", &asked, ui)?;
    folder.install(&built, &executables(&manifest, None))?;
    drop(building);
    let live = ui.live();
    live.say("replaying the service's logs");
    let counters =
        Migration { manifest: &manifest, context: &supervisor::context(folder, &asked, ui) }.replay(logs.path())?;
    drop(live);
    let counters: Vec<(&str, Value)> =
        counters.iter().map(|(kind, counted)| (kind.as_str(), counted.clone())).collect();
    let requests = requests(&manifest, &counters);
    if requests == 0 {
        return Err(Problem::failed(format!("{name} has received no requests since its last snapshots"))
            .help("try again after it has handled more requests"));
    }
    let mut counted = Counted::new(&plan, &counters);
    // A plan may compute other streams than the program, also under the same names.
    let [of_program, of_plan] = [(&program, &source), (&plan, &text)].map(|(program, text)| {
        generate::types(program, text, &cache::root(), ui).map(|types| meanings(program, &types, generate::named(text)))
    });
    let (of_program, of_plan) = (of_program?, of_plan?);
    counted.keep_streams_of(&program, |stream| of_program.get(stream) == of_plan.get(stream));
    let how = "from the logs of a service. CPU time excludes the network";
    write(args, &counted.profile(&name, requests, how, place(&plan, &text))?, ui)
}

/// Copies the states that `suki-opt run --data` keeps in a folder; the text of the plan that runs.
fn copy(data: &Path, to: &Path) -> Result<String, Problem> {
    let problem = |error: std::io::Error| Problem::could_not_run(format!("{}: {}", data.display(), reason(&error)));
    let text = std::fs::read_to_string(data.join(PLAN)).map_err(|error| {
        problem(error).help(format!(
            "start it again with this version of `{}`, which records the plan there",
            advice::suki_opt("run FILE --data DIR")
        ))
    })?;
    suki_supervisor::migration::files::copy(data, to, false)?;
    Ok(text)
}

/// The same of a program on Kubernetes.
fn fetch(name: &str, args: &Args, to: &Path) -> Result<String, Problem> {
    let kubectl = args.cluster.connect(&[["list", "pods"], ["create", "pods/exec"]])?;
    let found = cluster::find(&kubectl, name)?;
    let Some(text) = found.plan.clone() else {
        return Err(Problem::could_not_run(format!("cannot determine which plan of {name} is running")).help(format!(
            "run `{}` again: this version records the plan in the cluster",
            advice::suki_opt("deploy FILE")
        )));
    };
    found.download(to)?;
    Ok(text)
}

/// How many elements clients have sent.
fn requests(manifest: &Manifest, counters: &[(&str, Value)]) -> u64 {
    let sent = |channel: u16| {
        let Some(entry) = manifest.channels.get(usize::from(channel)) else { return 0 };
        let of =
            |(_, value): &(&str, Value)| value["channels"][usize::from(channel)]["messages_in"].as_u64().unwrap_or(0);
        let members = manifest.roles.iter().find(|role| role.name == entry.to).map_or(1, |role| role.members.max(1));
        let receivers = if entry.kind == ChannelKind::Broadcast { u64::from(members) } else { 1 };
        counters.iter().map(of).sum::<u64>() / receivers
    };
    let inputs = manifest.ports.iter().filter(|port| port.is_input);
    // An element may go to several places.
    inputs.map(|port| port.channels.iter().map(|channel| sent(*channel)).max().unwrap_or(0)).sum()
}
