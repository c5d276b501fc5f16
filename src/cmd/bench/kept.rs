//! The files that outlive a measurement: its plans, and the directories that `--keep` writes and `--baseline` and `--plan` read.

use super::Args;
use crate::args::When;
use crate::build::{cache, workspace};
use crate::input::read;
use crate::output::{self, Contents, Output, destination::write};
use crate::planning::recheck;
use crate::problem::Problem;
use crate::ui::Ui;
use std::path::{Path, PathBuf};
use suki_benches::generated::Generated;
use suki_codegen::{Source, client_crates, compiled_manifest};
use suki_cost_model::TunedProfile;
use suki_driver::Options;
use suki_ir::Program;
use suki_physical::assignment::Assignment;
use suki_physical::manifest::HTTP_LOAD;

/// The program from which the executables of a directory were built. A directory may lack it.
pub const PLAN: &str = "plan.ir";
/// The rates and costs for which that program was planned.
pub const PROFILE: &str = "profile.toml";
/// The only executable of a Rust program.
pub const RUST_PROGRAM: &str = "program";
/// The plan file that this executable reads.
pub const RUST_PLAN: &str = "program.plan";
/// The name of the workspace and of the kept directory of the program as written.
pub const SOURCE: &str = "source";

/// Returns the name of the workspace and of the kept directory of a plan.
pub fn name_of(budget: u32, flush: When) -> String {
    format!("plan-{budget}-{}", flush.as_str())
}

/// Returns whether `name` is [`SOURCE`], or has the form of [`name_of`].
pub fn is_name(name: &str) -> bool {
    name == SOURCE
        || name.starts_with("plan-") && !name.contains('/') && ["-each", "-turn"].iter().any(|it| name.ends_with(it))
}

/// Opens a directory of executables.
pub fn open(folder: &Path) -> Result<Generated, Problem> {
    let mut side = Generated::read(folder, folder).map_err(|error| Problem::could_not_run(error.to_string()))?;
    let mode = side.mode_mut();
    [_, mode.gateway] = client_crates(&workspace::manifest(folder)?.program);
    mode.rust = folder.join(RUST_PLAN).exists().then(|| folder.join(RUST_PROGRAM));
    Ok(side)
}

/// Counts the machines of a directory as a plan does: a root process has none if it is idle, or if it runs beside a partition.
pub fn machines(folder: &Path) -> Result<u64, Problem> {
    let manifest = workspace::manifest(folder)?;
    let plan = folder.join(PLAN).exists().then(|| program(folder)).transpose()?;
    if let Some(shared) = plan.map(|plan| Assignment::of(&plan, &manifest).machines).filter(|it| !it.is_empty()) {
        return Ok(shared.len() as u64);
    }
    let has_work = |role: &String| {
        manifest.channels.iter().any(|it| it.from == *role || it.to == *role)
            || manifest.timers.iter().any(|it| it.role == *role)
    };
    Ok(manifest.founders().filter(|it| it.kind.roles.iter().any(has_work) && manifest.host_of(it).is_none()).count()
        as u64)
}

/// Checks that the directories that `--baseline` and `--plan` name are complete, and that `--keep` overwrites neither these nor
/// other files of the user.
pub fn check(args: &Args) -> Result<(), Problem> {
    args.out.as_deref().map_or(Ok(()), |out| Output::RESULTS.check(out))?;
    if let Some(folder) = args.keep.as_deref().map(foreign_directory).transpose()?.flatten() {
        let why = format!("--keep: {} has files that `bench` has not written", folder.display());
        return Err(Problem::could_not_run(why).help("name another directory with --keep"));
    }
    for (flag, folder) in [("--baseline", args.baseline.as_deref()), ("--plan", args.kept_plan())] {
        let Some(folder) = folder else { continue };
        let require = |name: &str, help: &str| match folder.join(name).is_file() {
            true => Ok(()),
            false => {
                Err(Problem::could_not_run(format!("{flag}: {} has no file `{name}`", folder.display())).help(help))
            }
        };
        require("manifest.json", "name a subdirectory that `bench --keep DIR` has written, such as DIR/source")?;
        if args.hosts.is_some() {
            require(PLAN, "--hosts needs executables of release 0.1.6 or later")?;
        } else if flag == "--plan" {
            require(PLAN, "pass the executables of an earlier release with --baseline")?;
        }
        let keep = args.keep.as_ref().and_then(|keep| keep.canonicalize().ok());
        if keep.is_some_and(|keep| folder.canonicalize().is_ok_and(|folder| folder.parent() == Some(&keep))) {
            let problem = Problem::could_not_run(format!("{flag}: --keep could overwrite {}", folder.display()));
            return Err(problem.help("remove --keep, or give it another directory"));
        }
        if open(folder)?.mode_mut().rust.is_none() {
            let mut names = suki_supervisor::executables(&workspace::manifest(folder)?, None);
            names.extend(args.http.then(|| HTTP_LOAD.into()));
            names.iter().try_for_each(|name| require(name, "build it again with --keep, in the same mode"))?;
        }
    }
    Ok(())
}

/// Returns a subdirectory of `keep` that has the name of a side, but other contents.
fn foreign_directory(keep: &Path) -> Result<Option<PathBuf>, Problem> {
    for entry in keep.read_dir().into_iter().flatten().flatten() {
        let folder = entry.path();
        if is_name(&entry.file_name().to_string_lossy())
            && !Output::EXECUTABLES.is_available(&folder)?
            && workspace::manifest(&folder).is_err()
        {
            return Ok(Some(folder));
        }
    }
    Ok(None)
}

/// Copies the side that was built in `from` to the subdirectory `to` of `--keep`.
pub fn save(from: &Path, to: &Path, ui: &Ui) -> Result<(), Problem> {
    // A side may be a link to another with an equal plan. Writing through such a link would change the other side.
    if to.read_link().is_ok_and(|target| is_name(&target.to_string_lossy())) {
        std::fs::remove_file(to).map_err(|error| Problem::cannot_write(to, &error))?;
    }
    Output::EXECUTABLES.write(to, &Contents::read(from)?, ui)?;
    // The plan file of an earlier Rust program would make `open` choose that program.
    let stale = to.join(RUST_PLAN);
    if stale.exists() && !from.join(RUST_PLAN).exists() {
        let copy = output::back_up(to, RUST_PLAN)?;
        std::fs::remove_file(&stale).map_err(|error| Problem::cannot_write(&stale, &error))?;
        ui.warning(&format!("{} was renamed to {copy}", stale.display()), "it belongs to an earlier Rust program");
    }
    Ok(())
}

/// Reads the program in `folder` without repeating its warnings.
pub fn program(folder: &Path) -> Result<Program, Problem> {
    Ok(read::program(&read::source(&folder.join(PLAN))?).program)
}

/// Reads the plan of the executables in `folder`, with the workload that they were built with.
pub fn plan(folder: &Path, ui: &Ui) -> Result<Program, Problem> {
    let text = read::source(&folder.join(PLAN))?;
    let plan = read::usable_plan(&text, "measure", ui)?;
    // The hash of a Rust program also depends on its types.
    let is_built = if open(folder)?.mode_mut().rust.is_some() {
        recheck::programs(RUST_PROGRAM, &read::text(&folder.join(RUST_PLAN))?.text)?.1 == plan
    } else {
        compiled_manifest(&plan, Source { name: PLAN, text: &text.text }).hash == workspace::manifest(folder)?.hash
    };
    if is_built {
        return Ok(plan);
    }
    let why = format!("--plan: the executables in {} were not built from its `{PLAN}`", folder.display());
    Err(Problem::could_not_run(why).help(format!("to build and measure an edited plan, use `--plan {}`", text.name)))
}

/// Warns if `--baseline` or `--plan` names the executables of another program than `name`.
pub fn warn_of_other_programs(args: &Args, name: &str, ui: &Ui) -> Result<(), Problem> {
    for folder in [args.baseline.as_deref(), args.kept_plan()].into_iter().flatten() {
        let kept = workspace::manifest(folder)?.program;
        if kept != name {
            ui.warning(
                &format!("the executables in {} are those of `{kept}`, not of `{name}`", folder.display()),
                "each side runs its own workload, so check that the two are comparable",
            );
        }
    }
    Ok(())
}

/// Adds the files with which `--plan` can predict the executables in `folder`.
pub fn describe(folder: &Path, plan: &str, options: &Options) -> Result<(), Problem> {
    write(&folder.join(PLAN), plan)?;
    write_toml(
        &folder.join(PROFILE),
        &TunedProfile { profile: options.profile.clone(), factors: options.target.factors() },
    )
}

/// Saves a plan of `program` as a [result](save_result), and returns its path.
pub fn save_plan(args: &Args, program: &str, plan: &str, hash: &str, ui: &Ui) -> Result<PathBuf, Problem> {
    save_result(args, &format!("{program}-{hash}.ir"), plan, ui)
}

/// Saves `text` as the file `name` in the directory of `--out`, or else in the cache, and returns its path.
pub fn save_result(args: &Args, name: &str, text: &str, ui: &Ui) -> Result<PathBuf, Problem> {
    let folder = args.out.clone().map_or_else(|| cache_directory(args, ui), Ok)?;
    let path = folder.join(name);
    Output::RESULTS.write_file(&path, text, ui).map(|()| path)
}

/// Creates the cache entry for the plans and costs of the program, and marks it as recently used.
pub fn cache_directory(args: &Args, ui: &Ui) -> Result<PathBuf, Problem> {
    let folder = cache::folder(&args.file, "measured", None);
    cache::lock(&folder, ui).map(|_| folder)
}

/// Writes a value as a TOML file.
pub fn write_toml(path: &Path, value: &impl serde::Serialize) -> Result<(), Problem> {
    write(path, &toml::to_string(value).map_err(|error| Problem::could_not_run(error.to_string()))?)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::fs;

    #[test]
    fn a_side_of_an_earlier_release_is_replaced_without_losing_a_file() {
        let keep = tempfile::tempdir().expect("a directory");
        let [new, each, turn] = ["new", "plan-3-each", "plan-3-turn"].map(|name| keep.path().join(name));
        for (folder, name, text) in [(&new, PLAN, "new"), (&each, PLAN, "old"), (&each, RUST_PLAN, "rust")] {
            fs::create_dir_all(folder).and_then(|()| fs::write(folder.join(name), text)).expect("it can be written");
        }
        std::os::unix::fs::symlink("plan-3-each", &turn).expect("it is new");
        let ui = Ui::new(crate::args::MessageFormat::Short, clap::ColorChoice::Never);
        let read = |path: PathBuf| fs::read_to_string(path).unwrap_or_default();
        save(&new, &turn, &ui).expect("the link is replaced");
        assert_eq!([turn.join(PLAN), each.join(PLAN)].map(read), ["new", "old"]);
        save(&new, &each, &ui).expect("the files get backups");
        let files = [PLAN, "plan.ir.orig", RUST_PLAN, "program.plan.orig"];
        assert_eq!(files.map(|name| read(each.join(name))), ["new", "old", "", "rust"]);
    }
}
