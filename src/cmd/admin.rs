//! `suki-opt admin`: runs the `admin` command of a deployed Rust service.

use crate::problem::Problem;
use crate::service::cluster;
use crate::service::target::Target;
use crate::ui::Ui;
use std::collections::BTreeMap;
use std::path::Path;
use std::process::Command;
use suki_codegen::deploy::MEMBER_RECORD;
use suki_supervisor::{IoContext, RunDirectory, Tie};

/// List the keys or the pending work of a Rust service on Kubernetes, or cancel or retry that work
///
/// It prints JSON. `cargo run -- admin --help` describes the items, and that command also reaches a service on this host.
#[derive(Debug, clap::Args)]
#[group(id = "admin")]
#[command(override_usage = "suki-opt admin [OPTIONS] <ACTION> --deployed <NAME> [ID]...")]
#[command(mut_args = describe_deployment)]
pub struct Args {
    /// The items to list, or the change to make
    #[arg(value_parser = ["keys", "timers", "messages", "effects", "failed", "overdue", "cancel", "retry"])]
    action: String,

    /// The deployment.
    #[command(flatten)]
    target: Target,

    /// With `cancel` and `retry`: the items
    #[arg(value_name = "ID")]
    ids: Vec<String>,

    /// List only this service
    #[arg(long = "service", value_name = "NAME")]
    only: Option<String>,

    /// List only this key
    #[arg(long, value_name = "KEY", allow_hyphen_values = true)]
    key: Option<String>,

    /// Items on a page, up to 1000 [default: 100]
    #[arg(long, value_name = "N")]
    limit: Option<String>,

    /// Continue after the `next` of the previous page
    #[arg(long, value_name = "ID")]
    after: Option<String>,

    /// Time limit of each request [default: 10]
    #[arg(long, value_name = "S")]
    timeout: Option<String>,
}

/// Removes the data directory from the help of [`Target`], because this command takes only a deployment.
fn describe_deployment(arg: clap::Arg) -> clap::Arg {
    match arg.get_id().as_str() {
        "service" => arg.value_name("NAME").help("The name of the deployment, or the deployed file"),
        "deployed" => arg.help("Required: the service runs on Kubernetes"),
        _ => arg,
    }
}

/// Runs the command in a pod, and fails like it.
pub fn run(args: &Args, ui: &Ui) -> Result<(), Problem> {
    let Some(kubectl) = args.target.connect(&[])? else {
        return Err(Problem::could_not_run("`suki-opt admin` requires --deployed")
            .help("for a service on this host, run `cargo run -- admin` in its project"));
    };
    let membership = Path::new(MEMBER_RECORD).with_file_name("membership.toml");
    let mut words = [&[args.action.clone(), membership.display().to_string()], &args.ids[..]].concat();
    let flags = [
        ("service", &args.only),
        ("key", &args.key),
        ("limit", &args.limit),
        ("after", &args.after),
        ("timeout", &args.timeout),
    ];
    for (flag, value) in flags {
        words.extend(value.iter().flat_map(|value| [format!("--{flag}"), value.clone()]));
    }
    let output = cluster::find(&kubectl, &args.target.name())?.admin(&words)?;
    ui.write(&String::from_utf8_lossy(&output.stdout))?;
    if output.status.success() {
        return Ok(());
    }
    let text = String::from_utf8_lossy(&output.stderr);
    let mut lines =
        text.lines().filter(|line| !line.is_empty() && !line.starts_with("command terminated with exit code"));
    let message = lines.next().unwrap_or("the command has failed").trim_start_matches("error: ");
    let problem = match output.status.code() {
        _ if message.starts_with("invalid value 'admin'") => {
            return Err(Problem::could_not_run("an earlier version of suki-opt has deployed the service")
                .help("deploy it again first"));
        }
        Some(1) => Problem::failed(message),
        _ => Problem::could_not_run(message),
    };
    Err(problem.notes(lines.map(Into::into).collect()))
}

/// Runs `admin` of the program in this pod. Standard input has the files of the client certificate, as a JSON object.
pub fn run_in_pod(arguments: &[String]) -> Result<(), Problem> {
    let Some(program) = std::env::var("SUKI_PLAN").ok().and_then(|plan| Some(plan.strip_suffix(".plan")?.to_string()))
    else {
        return Err(Problem::could_not_run("`admin` needs a Rust program of services")
            .help("`suki-opt state` prints the state in a backup of any program"));
    };
    let files: BTreeMap<String, String> =
        serde_json::from_reader(std::io::stdin()).map_err(Into::into).context("read", "the certificate")?;
    // Only this user can read the directory, which is removed on drop.
    let (dir, mut command) = (RunDirectory::new()?, Command::new(&program));
    command.arg("admin").args(arguments).env_remove("SUKI_PROCESS");
    for name in ["ca.crt", "tls.crt", "tls.key"].into_iter().filter(|name| files.contains_key(*name)) {
        std::fs::write(dir.path().join(name), &files[name]).context("write", name)?;
    }
    if !files.is_empty() {
        command.arg("--tls").arg(dir.path());
    }
    let status = command.spawn_tied().and_then(|mut child| child.wait()).context("start", &program)?;
    drop(dir);
    std::process::exit(status.code().unwrap_or(2))
}
