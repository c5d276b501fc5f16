//! `suki-opt upgrade`: another version of a program, or another plan of it, takes over the state of durable processes.

pub(super) mod exchange;
mod in_flight;
mod inspect;
pub mod live;
mod page;
mod settle;
mod states;

use super::compile::Building;
use super::compiled::Compiled;
use super::deploy::states::copy;
use super::read::reason;
use super::run::build::Profile;
use super::run::folder::Folder;
use super::run::signals::Asked;
use super::run::{Which, program, serve};
use super::scratch::Scratch;
use super::{cache, generate, workspace};
use crate::args::Search;
use crate::problem::Problem;
use crate::ui::Ui;
pub use page::Succession;
use serde::{Deserialize, Serialize};
pub use states::Successor;
use std::path::{Path, PathBuf};
use suki_codegen::{Manifest, rust, served};

/// Migrate the state in DIR, in place, to another version or plan of the program
///
/// The command waits for the processes to stop, and reports the effect on each stream before it changes anything. The previous
/// state is saved in DIR/before, from which --back restores it.
///
/// It plans with the defaults of `--emit rust`, for processes that you start yourself. `run` migrates the state automatically.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// The data directory, as passed to `run --data`
    #[arg(value_name = "DIR")]
    data: PathBuf,

    /// The new program or plan (.ir), or the executable of a Rust program
    #[arg(value_name = "FILE", required_unless_present = "back")]
    file: Option<PathBuf>,

    /// What takes over.
    #[command(flatten)]
    new: NewProgram,

    /// Report the effect on each stream without migrating
    #[arg(long)]
    dry_run: bool,

    /// Roll back to the state before the last upgrade; the current state is saved in its place
    #[arg(long, conflicts_with_all = ["file", "dry_run", "drop", "rename"])]
    back: bool,
}

/// What takes over.
#[derive(Debug, clap::Args)]
#[group(id = "new_program")]
pub struct NewProgram {
    /// Migrate to the `optimised` plan, or to the `source` as written
    #[arg(long, value_name = "WHICH", default_value = "optimised")]
    plan: Which,

    /// What to plan with.
    #[command(flatten)]
    search: Search,

    /// What becomes of streams that it does not have by their names.
    #[command(flatten)]
    missing: MissingStreams,

    /// Build profile
    #[arg(long, value_name = "PROFILE", default_value = "release")]
    build: Profile,
}

/// What becomes of streams that the new program does not have by their names.
#[derive(Clone, Debug, Default, clap::Args, Serialize, Deserialize)]
#[group(id = "missing_streams")]
pub struct MissingStreams {
    /// Discard the state of this stream, which was removed from the program or written by an incorrect plan; may be repeated
    #[arg(long, value_name = "NAME")]
    #[serde(rename = "drops")]
    pub drop: Vec<String>,

    /// Move the state of stream OLD to stream NEW; needed only if its closures changed as well; may be repeated
    #[arg(long, value_name = "OLD=NEW", value_parser = renaming)]
    #[serde(rename = "renames", default)]
    pub rename: Vec<String>,
}

fn renaming(text: &str) -> Result<String, String> {
    match text.split_once('=') {
        Some((old, new)) if !old.is_empty() && !new.is_empty() => Ok(text.into()),
        _ => Err("it is not OLD=NEW, the names of a stream in the old program and in the new one".into()),
    }
}

impl MissingStreams {
    /// Whether nothing is said of any.
    pub fn is_empty(&self) -> bool {
        self.drop.is_empty() && self.rename.is_empty()
    }

    /// The old names and the new ones.
    fn renamed(&self) -> impl Iterator<Item = (&str, &str)> {
        self.rename.iter().filter_map(|names| names.split_once('='))
    }
}

/// A program that can take over.
struct Built {
    manifest: Manifest,
    /// The text of its plan.
    text: String,
    /// Where its programs are.
    folder: Folder,
}

/// Does it.
pub fn run(args: &Args, ui: &Ui) -> Result<(), Problem> {
    if args.back {
        exchange::finish(&args.data)?;
        return exchange::back(&args.data);
    }
    let Some(file) = &args.file else { return Ok(()) };
    let out = exchange::next(&args.data);
    let succession = args.new.take_over(file, &args.data, &out, ui)?;
    let is_wanted = succession.is_possible() && !args.dry_run;
    ui.show(&succession)?;
    if !is_wanted || succession.is_own {
        exchange::forget_next(&args.data)?;
        return succession.check();
    }
    exchange::exchange(&args.data)?;
    exchange::mark_unstarted(&args.data)
}

impl NewProgram {
    /// Builds the program of `file`, and lets it take over what is in `data`. The new states are in `out` then; nothing else has
    /// changed.
    pub fn take_over(&self, file: &Path, data: &Path, out: &Path, ui: &Ui) -> Result<Succession, Problem> {
        if !data.is_dir() {
            let problem = Problem::could_not_run(format!("there is no folder {}", data.display()));
            return Err(problem.help("`suki-opt run FILE --data DIR` makes one, with the state of durable processes"));
        }
        let asked = Asked::listen()?;
        exchange::finish(data)?;
        states::check_any(data)?;
        let Built { manifest, folder, .. } = self.built(file, &self.search.for_emitted_code(), false, &asked, ui)?;
        Successor { manifest: &manifest, folder: &folder, asked: &asked, ui }.take_over(data, out, &self.missing)
    }

    /// Builds the program of `file`, and has the service go on with it whose states are in `data`. Whether they fit is found out with a
    /// copy first, while the service goes on.
    pub fn change_over(&self, file: &Path, data: &Path, ui: &Ui) -> Result<Succession, Problem> {
        let asked = Asked::listen()?;
        let has_gateway = live::has_gateway(data)?;
        let Built { manifest, text, folder } = self.built(file, &self.search, has_gateway, &asked, ui)?;
        let wanted = live::Wanted { programs: folder.programs(), manifest, text, missing: self.missing.clone() };
        let successor = Successor { manifest: &wanted.manifest, folder: &folder, asked: &asked, ui };
        let known = self.rehearse(data, &successor)?;
        if !known.is_possible() {
            return Ok(known);
        }
        ui.live().say("changing over");
        let changed = live::ask(data, &wanted, &asked)?;
        Ok(if changed.is_own || !changed.rows.is_empty() { changed } else { Succession { how: changed.how, ..known } })
    }

    fn rehearse(&self, data: &Path, successor: &Successor<'_>) -> Result<Succession, Problem> {
        let states = Scratch::new("rehearsal")?;
        let (from, to) = (states.path().join("from"), states.path().join("to"));
        successor.ui.live().say("looking whether the state fits");
        copy(data, &from, true).map_err(|error| {
            Problem::could_not_run(format!("the state in {} could not be copied: {}", data.display(), reason(&error)))
        })?;
        successor.rehearse(&from, &to, &self.missing)
    }

    /// Builds the program of `file`. Its programs are in the folder.
    fn built(&self, file: &Path, search: &Search, has_gateway: bool, asked: &Asked, ui: &Ui) -> Result<Built, Problem> {
        if let Some(compiled) = Compiled::ask(file, self.plan == Which::Source)? {
            let folder = Folder::new()?;
            compiled.provide(&folder)?;
            return Ok(Built { manifest: compiled.manifest, text: String::new(), folder });
        }
        let (program, source) = asked.interruptible(|| program(file, self.plan, search, ui))?;
        let search = (self.plan == Which::Optimised).then_some(search);
        let folder = cache::folder(file, self.plan.as_str(), search);
        let run_folder = Folder::new()?;
        let emit = if has_gateway { served } else { rust };
        let mut building =
            Building::start(folder.clone(), true, asked, |cache| generate::with(&program, &source, cache, ui, emit))?;
        building.is_durable = true;
        let manifest = workspace::manifest(&folder)?;
        let built = building.build(&[&source], self.build, "", asked, ui)?;
        run_folder.take(&built, &serve::programs(&manifest, has_gateway))?;
        Ok(Built { manifest, text: source.text, folder: run_folder })
    }
}

/// Before a run: lets its program take over the state in `data`, if that was written by another one.
pub fn go_on(data: &Path, manifest: &Manifest, folder: &Folder, asked: &Asked, ui: &Ui) -> Result<(), Problem> {
    if !data.exists() {
        return Ok(());
    }
    let succession = succeed(data, &MissingStreams::default(), Successor { manifest, folder, asked, ui })?;
    if succession.is_own {
        return Ok(());
    }
    ui.say(&ui.render(&succession));
    succession.check()
}

/// Lets a program take over the state in `data`, if that was written by another one. If it cannot, nothing changes.
pub fn succeed(data: &Path, missing: &MissingStreams, successor: Successor<'_>) -> Result<Succession, Problem> {
    exchange::finish(data)?;
    if !successor.is_needed(data) {
        return Ok(Succession::without_rows(&successor.manifest.program, true));
    }
    let succession = successor.take_over(data, &exchange::next(data), missing)?;
    if succession.is_possible() {
        exchange::exchange_at_start(data)?
    } else {
        exchange::forget_next(data)?
    }
    Ok(Succession { _locks: Vec::new(), ..succession })
}
