//! Builds a new version or plan of a program, and migrates stored state to it.

mod page;

use super::choice::{Choice, Chosen, Mode};
use super::old_data::previous;
use super::supervisor;
use crate::args::Search;
use crate::build::cargo::Profile;
use crate::build::compile::{Building, Place};
use crate::build::scratch::Scratch;
use crate::build::{generate, workspace};
use crate::planning::local;
use crate::problem::Problem;
use crate::ui::Ui;
use std::path::Path;
use suki_codegen::{Manifest, rust, served};
use suki_supervisor::migration::{check_has_state, commit, upgrade};
use suki_supervisor::request::{self, SwitchRequest};
use suki_supervisor::run::Which;
use suki_supervisor::{Error, Migration, MigrationReport, RunDirectory, StopSignal, StreamChanges, stored_plan};

/// The new program.
#[derive(Debug, clap::Args)]
#[group(id = "new_program")]
pub struct NewProgram {
    /// Migrate to a new `optimised` plan, or to the `source` as written [default: the plan that DIR keeps for this program, or else
    /// optimised]
    #[arg(long, value_name = "WHICH")]
    plan: Option<Which>,

    /// What to plan with.
    #[command(flatten)]
    search: Search,

    /// The streams that it drops or renames.
    #[command(flatten)]
    missing: MissingStreams,

    /// Build profile
    #[arg(long, value_name = "PROFILE", default_value = "release")]
    build: Profile,
}

/// The flags for streams that the new program does not have under their old names.
#[derive(Clone, Debug, Default, clap::Args)]
#[group(id = "missing_streams")]
pub struct MissingStreams {
    /// Discard this state, field, cluster or data of a service, as a refused migration names it; may be repeated
    #[arg(long, value_name = "NAME")]
    pub drop: Vec<String>,

    /// Move the state of stream OLD to stream NEW; the same name twice confirms that its entries stay valid; may be repeated
    #[arg(long, value_name = "OLD=NEW", value_parser = StreamChanges::parse_rename)]
    pub rename: Vec<String>,
}

impl MissingStreams {
    /// Converts the flags.
    pub fn changes(&self) -> StreamChanges {
        StreamChanges { drop: self.drop.clone(), rename: self.rename.clone() }
    }
}

/// The executables of the new program.
struct Built {
    manifest: Manifest,
    /// Its plan, as a data directory keeps it.
    stored: String,
    gateway_threads: Option<u32>,
    /// The directory that contains them.
    folder: RunDirectory,
}

impl NewProgram {
    /// Returns whether any flag asks for a certain plan or for changes to streams.
    pub fn has_flags(&self) -> bool {
        self.plan.is_some() || self.search != Search::with(&[]) || !self.missing.changes().is_empty()
    }

    /// Builds the program in `file`, and migrates the state in `data` to `out`.
    ///
    /// If `run` has used `data`, migrated state keeps its plan, whose text is also returned.
    pub fn migrate(
        &self,
        file: &Path,
        data: &Path,
        out: &Path,
        ui: &Ui,
    ) -> Result<(MigrationReport, Option<String>), Problem> {
        let asked = StopSignal::listen()?;
        commit::recover(data)?;
        check_has_state(data)?;
        let service = request::had_gateway(data);
        let is_supervised = service.is_some() || stored_plan(data)?.is_some();
        let continued = Some((data, self.missing.changes()));
        let choice = if is_supervised && self.plan.is_none() && self.search == Search::with(&[]) {
            let mode = Mode { is_service: service.is_some(), is_durable: true, has_gateway: service == Some(true) };
            Choice { which: None, search: &self.search, mode, data: Some(data), continued }
        } else {
            Choice { which: self.plan, search: &self.search, mode: Mode::default(), data: None, continued }
        };
        // With the gateway, this is the same build as that of `run`.
        let Built { manifest, stored, folder, .. } = self.built(file, &choice, service == Some(true), &asked, ui)?;
        let context = &supervisor::context(folder, &asked, ui);
        let migration = Migration { manifest: &manifest, context };
        previous::rebuild_if_needed(migration, data, file, &stored, self.build, ui)?;
        let stored = is_supervised.then_some(stored);
        Ok((upgrade::stage(migration, data, out, &self.missing.changes(), stored.as_deref())?, stored))
    }

    /// Builds the program in `file`, and makes the service on `data` switch to it. A dry run on a copy of the state comes first.
    pub fn switch_live(&self, file: &Path, data: &Path, ui: &Ui) -> Result<MigrationReport, Problem> {
        let asked = StopSignal::listen()?;
        let has_gateway = request::has_gateway(data)?;
        // A signal also ends the child processes, whose errors would hide the cause.
        let explained = |problem: Problem| match asked.received() {
            Some(signal) => Error::SwitchInterrupted { data: data.into(), signal, has_begun: false }.into(),
            None => problem,
        };
        let mode = Mode { is_service: true, is_durable: true, has_gateway };
        let continued = Some((data, self.missing.changes()));
        let choice = Choice { which: self.plan, search: &self.search, mode, data: Some(data), continued };
        let Built { manifest, stored, gateway_threads, folder } =
            self.built(file, &choice, has_gateway, &asked, ui).map_err(explained)?;
        let (context, changes) = (&supervisor::context(folder, &asked, ui), self.missing.changes());
        let request = SwitchRequest { bin: context.dir.bin(), manifest, text: stored, gateway_threads, changes };
        Ok(upgrade::switch_live(&request, data, Scratch::new("dry-run")?, context)?)
    }

    /// Builds the program in `file`, or installs it if it is a Rust program.
    fn built(
        &self,
        file: &Path,
        choice: &Choice<'_>,
        has_gateway: bool,
        asked: &StopSignal,
        ui: &Ui,
    ) -> Result<Built, Problem> {
        if let Some((compiled, stored)) = asked.interruptible(|| choice.of_executable(file, ui))? {
            let (folder, gateway_threads) = (RunDirectory::new()?, compiled.gateway_threads(true));
            compiled.provide(&folder)?;
            let stored = stored.publish(&folder)?;
            return Ok(Built { manifest: compiled.manifest, stored, gateway_threads, folder });
        }
        let Chosen { program, text: source, workspace: folder, stored, .. } =
            asked.interruptible(|| choice.of_file(file, ui))?;
        let run_folder = RunDirectory::new()?;
        let emit = if has_gateway { served } else { rust };
        let mut building = Building::start(folder.clone(), Place::Cache, asked, ui, |cache| {
            generate::with(&program, &source, cache, ui, emit)
        })?;
        building.is_durable = true;
        let manifest = workspace::manifest(&folder)?;
        let built = building.build(&[&source], self.build, "", asked, ui)?;
        run_folder.install(&built, &workspace::executables_to_run(&program, &manifest, has_gateway))?;
        let stored = stored.publish(&run_folder)?;
        let gateway_threads = has_gateway.then(|| local::gateway_threads(&program, true)).flatten();
        Ok(Built { manifest, stored, gateway_threads, folder: run_folder })
    }
}
