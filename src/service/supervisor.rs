//! Converts flags for `suki-supervisor`, and presents its progress and its errors on the terminal.

use super::advice::suki_opt;
use crate::args::When;
use crate::problem::{Exit, Problem};
use crate::text::did_you_mean;
use crate::ui::Ui;
use std::cell::RefCell;
use suki_supervisor::backup::Failure;
use suki_supervisor::run::fixed_identity;
use suki_supervisor::{CommandLine, Context, Error, Flush, Outlook, Progress, RunDirectory, StopSignal};

/// The exit code of a process that its peers refuse.
const FENCED: i32 = 4;

/// Returns the way from a fixed cluster to one whose members can be replaced.
pub fn adopt_rejoin() -> String {
    format!(
        "declare the cluster as `#[rejoin] #[slots(7)] #[durable]` (in Rust: `rejoin, slots = 7, durable`) with the same size, and \
         upgrade with `{}` or `{}`, or deploy it again. That keeps the state, and works while a member is lost. See \"Runbook\" in \
         the manual",
        suki_opt("migrate DIR --to FILE --live"),
        suki_opt("upgrade DIR FILE")
    )
}

/// Returns the advice for a `member` that is lost, or else failing.
pub fn member_advice(member: &str, can_rejoin: bool, is_lost: bool) -> String {
    let repair = if is_lost { "mount its volume" } else { "fix the cause" };
    if !can_rejoin {
        return format!("{repair}. To replace it, {}", adopt_rejoin());
    }
    format!("{repair}, or replace it with `{}`", suki_opt("member replace SERVICE").arg(member))
}

/// Returns a context that reports to `ui`.
pub fn context(dir: RunDirectory, stop: &StopSignal, ui: &Ui) -> Context {
    let (ui, spinner) = (*ui, RefCell::new(None));
    let show = move |progress: Progress<'_>| {
        let previous = spinner.take().filter(|_| matches!(progress, Progress::Working(_)));
        match progress {
            Progress::Working(step) => spinner.borrow_mut().insert(previous.unwrap_or_else(|| ui.live())).say(step),
            Progress::Idle => {}
            Progress::Note(text) | Progress::Output(text) => ui.say(text),
            Progress::RequestFailed(failure) => {
                ui.warning(failure, "the request had no effect, and the service continues")
            }
            Progress::Restarting { failure, outlook } => {
                let help = match outlook {
                    Outlook::Indefinite => "it restarts until the cause is fixed; the other processes keep running",
                    Outlook::Quarantined => &format!(
                        "it restarts; `{}` shows the message, and whether it is held",
                        suki_opt("quarantine list SERVICE")
                    ),
                    Outlook::Limited => "it restarts twice; if the cause remains, all processes stop",
                };
                ui.warning(failure, help);
            }
            Progress::MemberLost { member, why, can_rejoin, .. } => {
                let help = member_advice(member, can_rejoin, true);
                ui.warning(&format!("{member} is lost: {why}; the service runs without it"), &help);
            }
            Progress::Migration(report) => ui.say(&ui.render(report)),
            Progress::DryRunFailed(error) => ui.warning(
                &format!("could not check the state in advance: {error}"),
                "it is checked when the old processes have stopped; if it is incompatible, they start again",
            ),
        }
    };
    Context { dir, stop: stop.clone(), on_progress: Box::new(show) }
}

impl From<Error> for Problem {
    fn from(error: Error) -> Self {
        let (exit, help) = advice(&error);
        Problem { exit, help, ..Problem::could_not_run(error.to_string()).notes(error.details()) }
    }
}

/// Returns the exit code and the fix for an error.
pub fn advice(error: &Error) -> (Exit, Option<String>) {
    let help = match error {
        Error::SameDirectory(_) => "give --serve and --data different directories",
        Error::DirectoryInUse { .. } => "stop that run, or choose another directory for --serve",
        Error::DataInUse(_) => &format!(
            "stop that run, or choose another directory for --data; `{}` changes a running service",
            suki_opt("migrate DIR --to FILE --live")
        ),
        Error::Listen { .. } => "choose another port; `--http 0` selects a free one and prints it",
        Error::Exited { status, .. } if status.code() == Some(FENCED) => {
            "a peer has declared it failed, or knows a later state of it. Put its folder back if that is an old copy, or \
             restore a backup of the whole service. If it is a cluster member, you can move its folder out of the data \
             directory: the service then runs without it. A location that is not durable can return to durable peers \
             only if it uses `recover` or `#[rejoin]`; see \"Partly durable programs\" in the manual"
        }
        Error::Exited { status, log, .. } if status.success() || log.is_empty() => {
            "find out what has stopped the process, then repeat the command"
        }
        Error::Exited { .. } => "these are the last lines of its log",
        Error::NoFinalSnapshot { .. } => {
            "no acknowledged request is lost; run this version once more and stop it before you upgrade"
        }
        Error::NoState(_) => "pass the directory that was given to `suki-opt run FILE --data DIR`",
        Error::Lock { .. } => "the process may have been started again; stop it, then retry",
        Error::Refused { streams, .. } => {
            let help = "give a new field a value for the stored state with `#[default(expression)]`, or make it an `Option`; mark a \
                        renamed field with `#[was(old_name)]`. See \"Compatible changes\" in the manual";
            let lacks_field = |why: &String| why.contains("missing field `");
            return (Exit::Failed, streams.iter().any(lacks_field).then(|| help.into()));
        }
        Error::MembersChanged { .. } => {
            let help = format!(
                "a new member would lack the state that the others rely on. Keep the declared member counts: a `#[rejoin]` \
                 cluster changes its size with `{}`. Or start empty with another --data or --name",
                suki_opt("member scale SERVICE CLUSTER=N")
            );
            return (Exit::Failed, Some(help));
        }
        Error::FixedMemberLost { .. } => {
            return (Exit::Failed, Some(format!("mount its volume, or {}", adopt_rejoin())));
        }
        Error::NotServing(_) => &format!(
            "start it with `{}` and --http or --serve, which works while members are lost. Processes that you start yourself \
             can only be listed, and need --admin and a membership file",
            suki_opt("run FILE --data DIR")
        ),
        Error::TooFewMembers { .. } => {
            "mount their volumes or fix the causes; if their state is gone, use `suki-opt restore`"
        }
        Error::Unresponsive(_) => "try again if it is replaying its log. If it hangs, kill it: `run` restarts it",
        Error::Init { .. } => {
            "founders are created once, before the first start. For a replacement or an additional member, move any old folders \
             away and add `--join --wanted VERSION`; under `run`, use `member replace` and `member scale`"
        }
        Error::WrongWatermark(_) => "filter out wrong times before `window`, sort the input, or increase `late_after`",
        Error::StillDeferred(_) => "use longer windows, or let the filter of the cycle release its elements earlier",
        Error::WrongResults { .. } => return (Exit::Failed, None),
        Error::KilledRepeatedly { .. } => "raise --memory or `#[memory_mib(..)]`, or plan for more machines",
        Error::JobFailed { .. } => "fix the cause, then deploy the job again",
        Error::NotRunning(_) => "name a process of an occupied slot",
        Error::UnknownProcess { name, known } => {
            return (Exit::CouldNotRun, Some(did_you_mean(name, "the program has", known)));
        }
        Error::NoClients(flag) => return (Exit::CouldNotRun, Some(format!("remove {flag}"))),
        Error::InvalidLoad(_) => "use counts and rates above 0, times from 0, and a share from 0 to 1",
        Error::NotDrained { in_flight, .. } if in_flight.iter().any(|it| it.ends_with("has no stored state")) => {
            &format!(
                "only the folder of a receiver shows that its messages have arrived. If that folder is missing, put it back. If the \
             location is not durable, this data cannot be migrated: `{}` prints it",
                suki_opt("state DIR")
            )
        }
        Error::NotDrained { .. } => {
            "the program keeps sending with clients and timers stopped. First upgrade to a version with the same plan and \
             messages that ends this loop, which needs no draining; `suki-opt run` with the old version resumes the service"
        }
        Error::UnappliedCalls { .. } => {
            "run the previous version until `member list` shows its members as ready, stop it, and retry. If a call hangs or crashes \
             it, `upgrade --drop previous-version` lets the new version apply these calls, which may change acknowledged results"
        }
        Error::MissingExecutable { .. } => {
            "no data is lost. Restore DIR/programs from a backup; or start the previous version of the program, built with the \
             previous suki-opt, stop it with SIGTERM, and retry"
        }
        Error::CrashWhileDraining(_) => &format!(
            "upgrade first to a version that only fixes the panic, with the same plan and messages (after an update of \
             suki-opt, fix a copy of DIR/plan.ir and run it with `--plan source`); or drop the message with `{}` and `{}`",
            suki_opt("quarantine list SERVICE"),
            suki_opt("quarantine skip SERVICE ID")
        ),
        Error::OtherPlan => "restart the service with `suki-opt run`, or deploy it again",
        Error::NoRollback(_) => "an upgrade keeps the previous state in DIR/before only until the next upgrade",
        Error::Running(_) => "stop the service, then repeat the command",
        Error::Commit { .. } => "fix the cause and repeat the command; it resumes where it stopped",
        // The file of this command is the new version, but the previous one must be running.
        Error::NoService(data) => &format!(
            "--live needs a running `{}`; for a stopped service, use `upgrade` or --out",
            CommandLine::new("suki-opt run FILE").flag("--data", data).words("--http PORT")
        ),
        Error::SwitchInterrupted { has_begun: false, .. } => "repeat the command to switch",
        Error::SwitchInterrupted { has_begun: true, .. } => {
            "no acknowledged request is lost. Its `run` prints whether the switch has succeeded; if not, repeat this command"
        }
        Error::ServiceStopped { .. } => &format!(
            "no acknowledged request is lost. Start the new version with `{}` and --http or --serve, which first completes the \
             migration",
            suki_opt("run FILE --data DIR")
        ),
        Error::SwitchUnfinished(_) => {
            "the plan change is unfinished, but no state is lost: `migrate --live` with either plan completes it, and so does \
             the next `run` or `upgrade`"
        }
        Error::Backup(failure) => return backup_advice(failure),
        Error::Remote(failure) => return (Exit::CouldNotRun, failure.help.clone()),
        Error::FallbackFailed { error, .. } => return advice(error),
        Error::Interrupted(_)
        | Error::Io { .. }
        | Error::Connector { .. }
        | Error::Driver { .. }
        | Error::Timeout { .. }
        | Error::Migrate(_) => {
            return (Exit::CouldNotRun, None);
        }
    };
    (Exit::CouldNotRun, Some(help.into()))
}

fn backup_advice(failure: &Failure) -> (Exit, Option<String>) {
    let help = match failure {
        Failure::NotEmpty(_) => "choose an empty or a new directory; nothing is ever overwritten",
        Failure::Unfinished(_) => "unless that command is still running, remove the directory and repeat the command",
        Failure::NoSpace { .. } => "free some space, or choose another disk; `state` writes to $SUKI_CACHE",
        Failure::Upgrading(_) => {
            "retry when it has finished; if it was interrupted, `run` with this --data completes it"
        }
        Failure::NoInstant { .. } => "retry when the load is lower",
        Failure::Unreadable(_) => {
            "`--without CLUSTER/SLOT` leaves a `#[rejoin]` member out of a backup, and `state --process NAME` reads only one process"
        }
        Failure::NoExecutable { .. } => "start the service with the same version, which stores its executables again",
        Failure::Replay { .. } => "the service is unaffected, but this process may also fail to recover after a crash",
        Failure::MissingState(_) => {
            "a backup needs the directory of every durable process; if the service is just starting, retry"
        }
        Failure::LostMembers(members) => {
            let help = format!("replace the member first, or add `--without {}`", members.join(" --without "));
            return (Exit::CouldNotRun, Some(help));
        }
        Failure::CannotOmit(_) => &format!("write CLUSTER/SLOT, as `{}` prints it", suki_opt("member list SERVICE")),
        Failure::Inconsistent(_) => &format!(
            "the directory of a process was lost, or replaced by a copy; `{}` still prints the state",
            suki_opt("state DIR")
        ),
        Failure::Diverged(_) => &format!(
            "`{}` prints each replica. Fix the method, then overwrite these keys with a call, or replace the member that \
             differs. `--without CLUSTER/SLOT` leaves it out of the backup",
            suki_opt("state DIR")
        ),
        Failure::NoBackup(_) => "pass the directory that `suki-opt backup` has written",
        Failure::LaterFormat { .. } => "use that version of suki-opt",
        Failure::Damaged { .. } => return (Exit::Failed, Some("copy it again, or use another backup".into())),
        Failure::NotStartable(backup) => &format!(
            "`{}` creates a data directory from it",
            CommandLine::new("suki-opt restore").arg(backup).words("--data DIR")
        ),
    };
    (Exit::CouldNotRun, Some(help.into()))
}

/// Converts the value of `--flush`.
pub fn flush_policy(flush: When) -> Flush {
    match flush {
        When::Each => Flush::Each,
        When::Turn => Flush::Turn,
    }
}

/// Returns the flags of the load driver that do not describe the workload.
pub fn driver_flags(flush: When, dir: &RunDirectory) -> Vec<String> {
    [vec![format!("--flush={}", flush.as_str())], fixed_identity(dir)].concat()
}
