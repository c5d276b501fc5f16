//! Decides which plan `run`, `upgrade` and `migrate` use.
//!
//! In this order: the plan that `--plan` or the `.plan` file of a Rust program asks for; the plan that the data directory keeps; a new
//! plan. A new plan for a service, or for a program without clients, is made for this machine, unless the flags name a target or a
//! budget.

use super::compiled::Compiled;
use super::old_data::inexact;
use super::stored::{self, Stored};
use crate::args::Search;
use crate::build::cache;
use crate::input::read;
use crate::planning::printed::{as_text, plan_text};
use crate::planning::request::FileRequest;
use crate::planning::{local, recheck};
use crate::problem::Problem;
use crate::text::Text;
use crate::ui::Ui;
use std::path::{Path, PathBuf};
use suki_driver::CheckedPlan;
use suki_ir::Program;
use suki_supervisor::run::Which;
use suki_supervisor::{Ending, RunDirectory, StreamChanges};

/// The way in which the processes will run.
#[derive(Clone, Copy, Debug, Default)]
pub struct Mode {
    /// Whether they serve applications on this machine.
    pub is_service: bool,
    /// Whether they have a data directory.
    pub is_durable: bool,
    /// Whether requests arrive through the HTTP gateway.
    pub has_gateway: bool,
}

/// The inputs of the decision.
pub struct Choice<'a> {
    /// The value of `--plan`.
    pub which: Option<Which>,
    /// The planning flags.
    pub search: &'a Search,
    /// The way in which the plan will run.
    pub mode: Mode,
    /// The data directory whose plan may be kept.
    pub data: Option<&'a Path>,
    /// The data directory whose state the plan will continue, and the flags for its streams.
    pub continued: Option<(&'a Path, StreamChanges)>,
}

/// The plan of an `.ir` program.
pub struct Chosen {
    /// The plan.
    pub program: Program,
    /// The text to which generated code refers.
    pub text: Text,
    /// Whether it is a plan or the file as written.
    pub which: Which,
    /// Its workspace in the cache.
    pub workspace: PathBuf,
    /// Its relation to the data directory.
    pub stored: Record,
}

/// The relation of a chosen plan to the data directory.
pub struct Record {
    /// The text that the directory keeps.
    pub text: String,
    /// See [`inexact::Findings::drops`].
    drops: Vec<String>,
}

impl Record {
    /// Passes the findings about the old plan to the migrations that use the executables in `folder`, and returns the text.
    pub fn publish(self, folder: &RunDirectory) -> Result<String, Problem> {
        folder.force_drops(&self.drops)?;
        Ok(self.text)
    }
}

/// The result of [`Choice::check_edit`].
#[derive(Default)]
struct Edit {
    findings: inexact::Findings,
    /// The stored plan that serves as the source of a new one.
    basis: Option<String>,
    /// Whether the directory has a stored plan.
    is_supervised: bool,
}

impl Edit {
    fn record(&self, stored: &Stored, written: &Program) -> Record {
        Record { text: stored.text(written, &self.findings.narrowed), drops: self.findings.drops.clone() }
    }
}

impl Choice<'_> {
    /// Chooses the plan for the program in the file `path`.
    pub fn of_file(&self, path: &Path, ui: &Ui) -> Result<Chosen, Problem> {
        let data = self.continued.as_ref().map(|(data, _)| *data).or(self.data);
        let stored_plan = data.map(suki_supervisor::stored_plan).transpose()?.flatten();
        let source = read::continuing(read::source(path)?, stored_plan.as_deref());
        let written = read::usable(&source, if self.which == Some(Which::Source) { "run" } else { "plan" }, ui)?;
        let written = self.as_begun(&source, &written, ui)?.unwrap_or(written);
        let edit = self.check_edit(&written, Some(&source))?;
        let (stored, planned) = match self.kept(&written, ui)? {
            Some(kept) if kept.certificate.is_some() || kept.basis.is_some() => {
                let planned = plan_text(&kept.plan, source.clone(), "run", ui)?;
                (kept, Some(planned))
            }
            Some(kept) => (kept, None),
            None if self.runs_as_written(&written) => (self.stored(&written, None), None),
            None => {
                let (file, plan, stored) = self.plan(source.clone(), &written, self.search, &edit, ui)?;
                let planned = match plan {
                    Some(plan) => Some(as_text(&plan, file.source(), "run", ui)?),
                    None => {
                        stored.basis.as_ref().map(|_| plan_text(&stored.plan, file.source(), "run", ui)).transpose()?
                    }
                };
                (stored, planned)
            }
        };
        let (stored, which) =
            (edit.record(&stored, &written), if planned.is_some() { Which::Optimised } else { Which::Source });
        let workspace = cache::folder(path, which.as_str(), planned.is_some().then_some(self.search));
        let (program, text) = planned.unwrap_or((written, source));
        Ok(Chosen { program, text, which, workspace, stored })
    }

    /// Chooses the plan for the Rust program at `path`. Returns `None` if `path` is not an executable.
    pub fn of_executable(&self, path: &Path, ui: &Ui) -> Result<Option<(Compiled, Record)>, Problem> {
        let Some(own) = Compiled::ask_for(path, self.which == Some(Which::Source), self.data, ui)? else {
            return Ok(None);
        };
        let (written, _) = recheck::programs(&own.described.name, &own.described.plan)?;
        let edit = self.check_edit(&written, None)?;
        let is_default = own.described.default_plan;
        let kept = if is_default || !own.described.planned { self.kept(&written, ui)? } else { None };
        // The same program in an `.ir` file may have left a plan with closures that the executable lacks.
        if let Some((kept, Ok(compiled))) =
            kept.map(|kept| (edit.record(&kept, &written), own.with_plan(&written, &kept.plan)))
        {
            return Ok(Some((compiled, kept)));
        }
        if is_default && self.runs_as_written(&written) {
            return Ok(Some((own.with_plan(&written, &written)?, edit.record(&self.stored(&written, None), &written))));
        }
        if !(is_default && (self.mode.is_service || Ending::of(&written).is_some())) {
            let certificate = own.certificate.clone();
            let stored = edit.record(&Stored { certificate, ..self.stored(&own.program, None) }, &written);
            return Ok(Some((own, stored)));
        }
        let source = Text::new(format!("{}.ir", own.described.name), written.to_string());
        // A stored plan that stands for the program has other streams than those that the executable counts.
        let search =
            Search { for_rust: true, counter: own.counter().filter(|_| edit.basis.is_none()), ..self.search.clone() };
        let (.., stored) = self.plan(source, &written, &search, &edit, ui)?;
        Ok(Some((own.with_plan(&written, &stored.plan)?, edit.record(&stored, &written))))
    }

    /// Returns the program with the library functions that its run has begun with, if an update has changed them.
    ///
    /// Any other text is another version, to which a partly computed epoch or the result of a `whole` cannot be migrated.
    fn as_begun(&self, source: &Text, written: &Program, ui: &Ui) -> Result<Option<Program>, Problem> {
        let Some(data) = self.data.filter(|_| Ending::runs_once(written)) else { return Ok(None) };
        let text = suki_supervisor::stored_plan(data)?;
        let begun = text.and_then(|text| stored::with_stored_library(&text, source, written));
        if begun.is_some() {
            ui.say(&format!(
                "the run in {} keeps the library functions that it has begun with; another --data uses the current ones",
                data.display()
            ));
        }
        Ok(begun)
    }

    /// Applies [`inexact::check`] to the continued directory. An update of the library functions in `source` is no edit.
    fn check_edit(&self, written: &Program, source: Option<&Text>) -> Result<Edit, Problem> {
        let Some((data, changes)) = &self.continued else { return Ok(Edit::default()) };
        let Some(text) = suki_supervisor::stored_plan(data)? else { return Ok(Edit::default()) };
        let text = inexact::stand_in(&text, written, source.is_none()).unwrap_or(text);
        let findings = inexact::check(&text, written, changes).or_else(|refusal| {
            let earlier = source.and_then(|source| stored::with_stored_library(&text, source, written));
            inexact::check(&text, &earlier.ok_or(refusal)?, changes)
        })?;
        Ok(Edit { findings, basis: inexact::basis(&text, written), is_supervised: true })
    }

    /// Returns whether no new plan is wanted. A program without clients gets one only if a flag asks for it.
    fn runs_as_written(&self, written: &Program) -> bool {
        let is_unasked = Ending::of(written).is_some() && !self.search.has_target_or_budget();
        self.which.map_or(is_unasked, |which| which == Which::Source)
    }

    /// Returns the plan that the data directory keeps for the program, unless the flags ask for another.
    fn kept(&self, written: &Program, ui: &Ui) -> Result<Option<Stored>, Problem> {
        let Some(data) = self.data.filter(|_| self.which.is_none()) else { return Ok(None) };
        let kept = Stored::read(data, written, &stored::flags(self.search), ui)?;
        if kept.is_some() {
            ui.say(&format!("using the plan that {} keeps; `--plan optimised` plans again", data.display()));
        }
        Ok(kept)
    }

    /// Plans the program, or the stored plan that stands for it. Returns no plan if that is best run as it is.
    fn plan(
        &self,
        source: Text,
        written: &Program,
        search: &Search,
        edit: &Edit,
        ui: &Ui,
    ) -> Result<(FileRequest, Option<CheckedPlan>, Stored), Problem> {
        let basis = edit.basis.as_ref().and_then(|text| Some((text.clone(), Stored::source_in(text, written)?)));
        let (source, program) = match &basis {
            Some((_, plan)) => (Text::new(source.name, plan.to_string()), plan),
            None => (source, written),
        };
        let (file, plan) = self.plan_for_mode(source, program, search, edit.is_supervised, ui)?;
        let stored =
            Stored { basis: basis.as_ref().map(|(text, _)| text.clone()), ..self.stored(program, plan.as_ref()) };
        Ok((file, plan, stored))
    }

    /// Plans for the mode. Processes that the user starts must get the plan of `generate`, even if it changes their states.
    fn plan_for_mode(
        &self,
        source: Text,
        written: &Program,
        search: &Search,
        is_supervised: bool,
        ui: &Ui,
    ) -> Result<(FileRequest, Option<CheckedPlan>), Problem> {
        let Mode { is_service, is_durable, has_gateway } = self.mode;
        let search =
            Search { durable: search.durable || is_durable, gateway: search.gateway || has_gateway, ..search.clone() };
        let is_local = (is_service || Ending::of(written).is_some()) && !search.has_target_or_budget();
        let mut file = match is_local {
            true => FileRequest::on(local::target(), source, written, &search, ui)?,
            false => FileRequest::of(source, written, &search, ui)?,
        };
        let search = |file: &mut FileRequest| match (is_local, has_gateway) {
            (true, _) => local::plan(file, written, &search),
            (false, true) => file.plan_with_gateway().map(Some),
            (false, false) => file.plan().map(Some),
        };
        let mut plan = search(&mut file)?;
        let is_inexact = |plan: &CheckedPlan| !plan.options().target.has_exact_states() && !plan.has_exact_states();
        if is_supervised && plan.as_ref().is_some_and(is_inexact) {
            file.request.change(|options| options.target = options.target.clone().with_exact_states());
            plan = search(&mut file)?;
        }
        let mut rules = plan.iter().flat_map(|plan| &plan.certificate().instances).map(|it| &it.rule);
        if self.continued.is_some() && rules.any(|rule| rule == "combine-early") {
            let why = "cannot migrate to a plan that uses `combine-early`: a sender could withhold elements that its receiver lacks";
            return Err(
                Problem::failed(why).help("add `--durable`, here and wherever you generate the code of this plan")
            );
        }
        Ok((file, plan))
    }

    /// Returns the record of a new `plan`, or else of the `program` as it is.
    fn stored(&self, program: &Program, plan: Option<&CheckedPlan>) -> Stored {
        Stored {
            plan: plan.map_or(program, CheckedPlan::program).clone(),
            flags: stored::flags(self.search),
            certificate: plan.map(|plan| plan.certificate().clone()),
            basis: None,
        }
    }
}
