//! Processes that have crashed, or were stopped one by one, run once more until all is at rest: only their own programs can
//! read their logs.

use super::inspect::Old;
use crate::cmd::read::reason;
use crate::cmd::run::child::{Started, words};
use crate::cmd::run::folder::Folder;
use crate::cmd::run::restart::has_crashed;
use crate::cmd::run::scrape;
use crate::cmd::run::signals::Asked;
use crate::cmd::{compiled, quarantine};
use crate::problem::Problem;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

/// How long they may take to read their logs and to meet one another.
const START_MAX: Duration = Duration::from_secs(600);
/// How long they may take to write their snapshots.
const STOP_MAX: Duration = Duration::from_secs(600);
const BEAT: Duration = Duration::from_millis(20);

/// Runs the programs that have written `data`, for so long without clients, and stops them together. Returns the crash if one of
/// them panics meanwhile.
pub fn settle(
    old: &[Old],
    data: &Path,
    rest: Duration,
    folder: &Folder,
    asked: &Asked,
) -> Result<Option<Problem>, Problem> {
    let addresses = made(folder.path().join("old"))?;
    let start = |(number, old): (usize, &Old)| started(old, number, data, &addresses, folder);
    let mut processes = old.iter().enumerate().map(start).collect::<Result<Vec<_>, _>>()?;
    let waited = wait(&mut processes, asked, scrape::is_ready).map(|()| std::thread::sleep(rest));
    for (process, _) in &mut processes {
        if process.ended().is_some_and(has_crashed) {
            quarantine::request_screening(data, &process.name);
            return Ok(check(process, asked, false).err());
        }
    }
    waited.and_then(|()| stop(processes, asked)).map(|()| None)
}

/// Runs the programs that have written `data` as well, but each by itself: they need not have stopped at the same moment. `ask` gets
/// the address at which one answers, once it has read its log.
pub fn settle_apart(
    old: &[Old],
    data: &Path,
    folder: &Folder,
    asked: &Asked,
    mut ask: impl FnMut(&Old, &Path) -> Result<(), Problem>,
) -> Result<(), Problem> {
    let at_once = std::thread::available_parallelism().map_or(1, usize::from);
    for (round, some) in old.chunks(at_once).enumerate() {
        let start = |(place, old): (usize, &Old)| {
            let number = round * at_once + place;
            // Here it finds nobody.
            started(old, number, data, &made(folder.path().join(format!("old{number}")))?, folder)
        };
        let mut processes = some.iter().enumerate().map(start).collect::<Result<Vec<_>, _>>()?;
        wait(&mut processes, asked, |admin| scrape::all(admin).is_some())?;
        some.iter().zip(&processes).try_for_each(|(old, (_, admin))| ask(old, admin))?;
        stop(processes, asked)?;
    }
    Ok(())
}

fn made(folder: PathBuf) -> Result<PathBuf, Problem> {
    match std::fs::create_dir_all(&folder) {
        Ok(()) => Ok(folder),
        Err(error) => Err(Problem::could_not_run(format!("could not make {}: {}", folder.display(), reason(&error)))),
    }
}

/// A process, and where it says how it does.
type Running = (Started, PathBuf);

fn started(
    old @ Old { name, program, .. }: &Old,
    number: usize,
    data: &Path,
    addresses: &Path,
    folder: &Folder,
) -> Result<Running, Problem> {
    let Some(program) = program else {
        return Err(Problem::could_not_run(format!("the executable that wrote the log of {name} is missing"))
            .help("start the processes of that version once more, and stop them together with SIGTERM"));
    };
    let mut place = name.split('/').skip(1);
    let admin = folder.path().join(format!("b{number}"));
    let mut command = compiled::process(program, old.kind());
    // A message in flight may violate a guard. The migration examines the state afterwards.
    command.args(["--durable", "yes"]).env("SUKI_DRAINING", "1");
    command.args(["--member", place.next().unwrap_or("0"), "--part", place.next().unwrap_or("0")]);
    command.arg("--listen").arg(format!("unix:{}/t{number}", folder.path().display()));
    command.arg("--admin").arg(format!("unix:{}", admin.display()));
    command.arg("--membership").arg(addresses).arg("--data").arg(data).arg("--scratch").arg(addresses);
    match Started::new(name.clone(), command, folder.log(&format!("{name}/old"))) {
        Ok(process) => Ok((process, admin)),
        Err(error) => Err(Problem::could_not_run(format!("could not start {name}: {}", reason(&error)))),
    }
}

fn wait(processes: &mut [Running], asked: &Asked, is_ready: impl Fn(&Path) -> bool) -> Result<(), Problem> {
    let deadline = Instant::now() + START_MAX;
    let mut ready = vec![false; processes.len()];
    while !ready.iter().all(|ready| *ready) {
        for ((process, admin), ready) in processes.iter_mut().zip(&mut ready) {
            *ready = *ready || is_ready(admin);
            check(process, asked, Instant::now() > deadline)?;
        }
        std::thread::sleep(BEAT);
    }
    Ok(())
}

fn stop(mut processes: Vec<Running>, asked: &Asked) -> Result<(), Problem> {
    processes.iter_mut().for_each(|(process, _)| process.ask_to_stop());
    let deadline = Instant::now() + STOP_MAX;
    while processes.iter_mut().any(|(process, _)| process.ended().is_none()) {
        if let Some(word) = asked.to_stop() {
            return Err(Problem::could_not_run(word));
        }
        if Instant::now() > deadline {
            return Err(Problem::could_not_run("the old processes do not end"));
        }
        std::thread::sleep(BEAT);
    }
    Ok(())
}

fn check(process: &mut Started, asked: &Asked, is_late: bool) -> Result<(), Problem> {
    if let Some(word) = asked.to_stop() {
        return Err(Problem::could_not_run(word));
    }
    if let Some(status) = process.ended() {
        return Err(Problem::could_not_run(format!("{} {}", process.name, words(status)))
            .notes(process.last_words())
            .help("these are the last lines of its log"));
    }
    if is_late { Err(Problem::could_not_run(format!("{} did not get ready", process.name))) } else { Ok(()) }
}
