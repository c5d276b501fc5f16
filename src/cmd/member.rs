//! `suki-opt member`: lists, replaces and adds the members of `#[rejoin]` clusters.

mod page;

use crate::build::workspace;
use crate::problem::Problem;
use crate::service::advice::suki_opt;
use crate::service::cluster;
use crate::service::compiled::Compiled;
use crate::service::supervisor::{adopt_rejoin, member_advice};
use crate::service::target::{Hosts, Target};
use crate::text::did_you_mean;
use crate::ui::Ui;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};
use suki_deploy::{Kubectl, Members};
use suki_supervisor::StopSignal;
use suki_supervisor::members::request::{Outcome, Request, Response, Status};
use suki_supervisor::members::unsupervised::HostReport;
use suki_supervisor::members::{Health, Member, Phase, Refusal, blocker, folders};

/// The time between two requests for the status.
const POLL: Duration = Duration::from_millis(100);
/// The time that running members get to become ready before a change is refused, as they are not right after a start.
const GRACE: Duration = Duration::from_secs(10);
/// The factor by which both times are longer on Kubernetes, where each step passes through the cluster.
const DEPLOYED_FACTOR: u32 = 3;
/// The time that the supervisor gets to respond. It does not during a live upgrade.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(60);

/// The template of the advice to list the members.
const LIST: &str = "member list SERVICE";
const BY_HAND: &str = "see \"Processes that you start yourself\" in the runbook of the manual";
const CONTINUES: &str = "the service continues with the change; repeat the command to wait again";
const RECORDED: &str = "the change is recorded, and the service keeps answering; repeat the command to complete it";
const LOST_MAJORITY: &str = "If members stay behind, the service has lost its majority: bring back the current folders of the lost \
                             members, and nothing is lost. If they are gone, use `suki-opt restore` or `deploy --restore`";

/// List, replace, add or remove the members of a running service
///
/// `replace` and `scale` need a `#[rejoin]` cluster. The service keeps answering meanwhile. If the command is interrupted,
/// `run` continues the change by itself; on Kubernetes, repeat the command. Check `list` first, because repeating a
/// `replace` that has completed replaces the member again.
#[derive(Debug, clap::Args)]
pub struct Args {
    #[command(subcommand)]
    action: Action,
}

#[derive(Debug, clap::Subcommand)]
enum Action {
    /// Show the state of each member
    List {
        #[command(flatten)]
        target: Target,
        #[command(flatten)]
        hosts: Hosts,
    },
    /// Replace a member by an empty one, and wait until that has caught up; its folders are moved to DIR/retired, and its
    /// volume claims are retained
    Replace {
        #[command(flatten)]
        service: Service,
        /// The member, as printed by `list`
        #[arg(value_name = "CLUSTER/SLOT", value_parser = member)]
        member: (String, u32),
    },
    /// Change the number of members of a cluster, and wait until the change is complete
    Scale {
        #[command(flatten)]
        service: Service,
        /// The cluster and its new size, at most its `#[slots]`
        #[arg(value_name = "CLUSTER=N", value_parser = size)]
        size: (String, u32),
    },
    /// Create the folders of members whose processes you start yourself; `run` does not need this
    Init {
        /// The directory that the processes get as --data
        #[arg(value_name = "DIR")]
        data: PathBuf,
        /// A workspace written by `--emit rust`, or the executable of a Rust program
        #[arg(value_name = "FOLDER")]
        program: PathBuf,
        /// The members that run on DIR [default: all founders]
        #[arg(value_name = "CLUSTER/SLOT", value_parser = member)]
        members: Vec<(String, u32)>,
        /// Create members that join an existing service; without this they are founders, which is safe only before its first start
        #[arg(long, requires = "members")]
        join: bool,
        /// With --join: the version of the file `wanted` that will announce these members; it must exceed all earlier ones
        #[arg(long, value_name = "VERSION", requires = "join")]
        wanted: Option<u32>,
    },
}

#[derive(Debug, clap::Args)]
struct Service {
    #[command(flatten)]
    target: Target,

    /// Seconds to wait for the change to complete
    #[arg(long, value_name = "S", default_value = "600")]
    timeout: u32,
}

fn member(text: &str) -> Result<(String, u32), &'static str> {
    name_and_number(text, '/').ok_or("expected a cluster and a slot, such as nodes/1")
}

fn size(text: &str) -> Result<(String, u32), &'static str> {
    name_and_number(text, '=').ok_or("expected a cluster and a number of members, such as nodes=5")
}

fn name_and_number(text: &str, separator: char) -> Option<(String, u32)> {
    let (name, number) = text.split_once(separator).filter(|(name, _)| !name.is_empty())?;
    Some((name.into(), number.parse().ok()?))
}

/// Runs the action.
pub fn run(args: &Args, ui: &Ui) -> Result<(), Problem> {
    let status = match &args.action {
        Action::List { target, hosts } => match unsupervised(target, hosts, ui)? {
            Some(report) => return show(&report.status(), |_| BY_HAND.into(), ui),
            None => list(target, &StopSignal::listen()?)?,
        },
        Action::Replace { service, member: (cluster, slot) } => {
            let request = Request::Replace { cluster: cluster.clone(), slot: *slot };
            service.change(&request, &format!("replace {cluster}/{slot}"), &StopSignal::listen()?, ui)?
        }
        Action::Scale { service, size: (cluster, count) } => {
            let request = Request::Scale { cluster: cluster.clone(), count: *count };
            service.change(&request, &format!("scale `{cluster}` to {count}"), &StopSignal::listen()?, ui)?
        }
        Action::Init { data, program, members, join, wanted } => {
            // A signal must not leave some of the folders incomplete.
            let _listener = StopSignal::listen()?;
            return init(data, program, members, *join, *wanted, ui);
        }
    };
    show(&status, fix, ui)
}

/// Prints the members, and the `advice` for each one that is down.
fn show(status: &Status, advice: impl Fn(&Member) -> String, ui: &Ui) -> Result<(), Problem> {
    ui.show(status)?;
    for member in status.members.iter().filter(|member| member.is_wanted() && member.health.is_down()) {
        ui.warning(&member.to_string(), &advice(member));
    }
    Ok(())
}

/// Observes the members if they run without a supervisor. A host that fails causes only a warning, unless all do.
fn unsupervised(target: &Target, hosts: &Hosts, ui: &Ui) -> Result<Option<HostReport>, Problem> {
    let hosts = hosts.of(target);
    if hosts.is_empty() {
        let has_record = target.deployed || target.service.join(suki_runtime_base::data_directory::MEMBERS).exists();
        return Ok(if has_record { None } else { HostReport::collect(&target.service).ok() });
    }
    let mut errors = Vec::new();
    let reports = hosts.iter().filter_map(|host| host.report().map_err(|error| errors.push(error)).ok());
    let Some(report) = reports.reduce(HostReport::and) else { return Err(errors.swap_remove(0).into()) };
    for error in errors {
        ui.warning(&error.to_string(), error.details().first().map_or("check `ssh`", String::as_str));
    }
    Ok(Some(report))
}

fn list(target: &Target, stop: &StopSignal) -> Result<Status, Problem> {
    match target.connect(&[])? {
        Some(kubectl) => Ok(deployed(&kubectl, target)?.list()?),
        None => {
            send(&Request::List, &target.service, stop)?.map_err(|refusal| refused("list the members", target, refusal))
        }
    }
}

fn deployed<'a>(kubectl: &'a Kubectl, target: &Target) -> Result<Members<'a>, Problem> {
    Ok(Members::of(&cluster::find(kubectl, &target.name())?))
}

fn init(
    data: &Path,
    program: &Path,
    members: &[(String, u32)],
    joins: bool,
    wanted: Option<u32>,
    ui: &Ui,
) -> Result<(), Problem> {
    let manifest = match Compiled::ask(program, false, ui)? {
        Some(compiled) => compiled.manifest,
        None => workspace::manifest(program)
            .map_err(|problem| problem.help("pass a workspace written by `suki-opt FILE --emit rust=FOLDER`"))?,
    };
    let created = match wanted {
        Some(version) => folders::join(data, &manifest, members, version)?,
        None => folders::init(data, &manifest, members, joins)?,
    };
    if joins && wanted.is_none() {
        ui.warning(
            "without --wanted, the member may be refused as older than its predecessor, unless it is lazy and reaches a peer at its first start",
            "repeat the command with `--wanted VERSION`, the next version of the file `wanted`",
        );
    }
    ui.say(&format!("created {} in {}", created.join(", "), data.display()));
    Ok(())
}

fn send(request: &Request, data: &Path, stop: &StopSignal) -> Result<Result<Status, Refusal>, Problem> {
    match request.send(data, Instant::now() + RESPONSE_TIMEOUT, stop)? {
        Response::Accepted(status) => Ok(Ok(status)),
        Response::Refused(refusal) => Ok(Err(refusal)),
        Response::Failed(error) => {
            Err(Problem::could_not_run(format!("the service could not record the change: {error}")))
        }
    }
}

impl Service {
    /// Requests a change, and waits until it is complete. `what` describes it, as in "cannot `what`".
    fn change(&self, request: &Request, what: &str, stop: &StopSignal, ui: &Ui) -> Result<Status, Problem> {
        let sets = ["create", "delete"].map(|verb| [verb, "statefulsets.apps"]);
        let Some(kubectl) = self.target.connect(&[&sets[..], &[["patch", "configmaps"]]].concat())? else {
            return self.wait(request, what, stop, ui, |request| send(request, &self.target.service, stop));
        };
        let members = deployed(&kubectl, &self.target)?;
        let status = self.wait(request, what, stop, ui, |request| Ok(members.advance(request, stop)?))?;
        // The change is complete, even if the claims cannot be listed.
        let claims = members.unused_claims().unwrap_or_default();
        if !claims.is_empty() {
            let delete = kubectl.advice("kubectl delete pvc").args(claims);
            ui.say(&format!("unused volumes are retained; `{delete}` deletes them"));
        }
        Ok(status)
    }

    /// Sends a request until it is accepted, and then asks for the status until the change is complete.
    fn wait(
        &self,
        request: &Request,
        what: &str,
        stop: &StopSignal,
        ui: &Ui,
        send: impl Fn(&Request) -> Result<Result<Status, Refusal>, Problem>,
    ) -> Result<Status, Problem> {
        let (target, began, live) = (&self.target, Instant::now(), ui.live());
        let (factor, continues) = if target.deployed { (DEPLOYED_FACTOR, RECORDED) } else { (1, CONTINUES) };
        let first = match request.clone() {
            Request::Replace { cluster, slot } => Request::PrepareReplacement { cluster, slot },
            other => other,
        };
        let (timeout, mut next, mut asked) = (Duration::from_secs(self.timeout.into()), &first, began);
        let mut grace = (GRACE * factor).min(timeout);
        loop {
            let response = send(next).map_err(|problem| match stop.received() {
                Some(_) if matches!(next, Request::List) => problem.help(continues),
                Some(_) => {
                    problem.help(format!("the change may have begun; `{}` shows whether it has", suki_opt(LIST)))
                }
                None => problem,
            })?;
            match response {
                Err(refusal) => match awaited(&refusal).filter(|_| asked.elapsed() < grace) {
                    Some(member) => live.say(&format!("waiting: {member}")),
                    None => return Err(refused(what, target, refusal)),
                },
                Ok(_) if matches!(next, Request::PrepareReplacement { .. }) => {
                    (next, asked, grace) = (request, Instant::now(), GRACE * factor);
                }
                Ok(status) => {
                    let open = match request.outcome(&status) {
                        Outcome::Complete => return Ok(status),
                        Outcome::Waiting(open) => open,
                        Outcome::Superseded(size) => {
                            let message = format!("could not {what}: another command has scaled the cluster to {size}");
                            return Err(Problem::failed(message).help("the later command takes effect"));
                        }
                    };
                    if let Some(lost) = open.iter().find_map(|member| blocker(member, &status.members)) {
                        return Err(Problem::failed(format!("cannot {what} yet: {lost}")).help(fix(lost)));
                    }
                    if began.elapsed() > timeout {
                        return Err(
                            unfinished(what, self.timeout, &status).help(format!("{continues}. {LOST_MAJORITY}"))
                        );
                    }
                    live.say(
                        &status.error.as_ref().map_or(open[0].to_string(), |error| format!("{}; {error}", open[0])),
                    );
                    next = &Request::List;
                }
            }
            std::thread::sleep(POLL * factor);
        }
    }
}

/// Returns a running member that may end the `refusal` by becoming ready.
fn awaited(refusal: &Refusal) -> Option<&Member> {
    match refusal {
        Refusal::NotReady { others } if !others.iter().any(|member| member.health.is_down()) => others.first(),
        Refusal::Stalled { members, .. } => members.iter().find(|member| !member.health.is_down()),
        _ => None,
    }
}

fn unfinished(what: &str, seconds: u32, status: &Status) -> Problem {
    let waiting = status.members.iter().filter(|it| it.phase != Phase::Active || it.health != Health::Ready);
    let notes = waiting.map(Member::to_string).chain(status.error.clone()).collect();
    Problem::failed(format!("could not {what} within {seconds} s")).notes(notes)
}

/// Returns the advice for a member that is lost or failing.
fn fix(member: &Member) -> String {
    member_advice(&member.name(), member.can_rejoin, member.is_lost())
}

fn refused(what: &str, target: &Target, refusal: Refusal) -> Problem {
    let message = format!("cannot {what}: {refusal}");
    let (stop, upgrade) = match target.deployed {
        true => (format!("run `{}`", suki_opt("undeploy NAME")), suki_opt("deploy FILE")),
        false => ("stop `suki-opt run`".into(), suki_opt("migrate DIR --to FILE --live")),
    };
    let scale = |size: String| suki_opt("member scale SERVICE").arg(size);
    match refusal {
        Refusal::UnknownCluster { name, known } => {
            Problem::could_not_run(message).help(did_you_mean(&name, "the program has", &known))
        }
        Refusal::Fixed { .. } => Problem::failed(message).help(adopt_rejoin()),
        Refusal::Size { count: 0, .. } => Problem::could_not_run(message).help(format!("to stop all members, {stop}")),
        Refusal::Size { .. } => Problem::could_not_run(message).help(format!(
            "for more members, raise `#[slots(N)]` of the cluster, and upgrade the program with `{upgrade}`. \
             A `#[suki::service]` has at most seven nodes"
        )),
        Refusal::Vacant { cluster, .. } => {
            let add = scale(format!("{cluster}=N"));
            Problem::could_not_run(message)
                .help(format!("`{}` shows the members, and `{add}` adds some", suki_opt(LIST)))
        }
        Refusal::Minority { cluster } => {
            let add = scale(format!("{cluster}=3"));
            Problem::failed(message).help(format!("first add members with `{add}`"))
        }
        Refusal::Stalled { members, .. } => {
            let help = "nothing has changed. Retry if members are still catching up, and first undo a resize that does not complete";
            let notes = members.iter().map(Member::to_string).collect();
            Problem::failed(message).notes(notes).help(format!("{help}. {LOST_MAJORITY}"))
        }
        Refusal::NotReady { others } => {
            let help = match others.iter().find(|member| member.health.is_down()) {
                Some(member) => format!("repair {} first: {}", member.name(), fix(member)),
                None => format!("wait until `{}` shows all members as ready", suki_opt(LIST)),
            };
            Problem::failed(message).notes(others.iter().map(Member::to_string).collect()).help(help)
        }
    }
}
