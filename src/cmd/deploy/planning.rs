//! Chooses the plan of an `.ir` program: the program as written, the deployed plan, or a new one.

use super::Args;
use super::capacity::Prediction;
use crate::input::read;
use crate::planning::printed::{as_text, plan_text};
use crate::planning::recheck;
use crate::planning::request::FileRequest;
use crate::problem::Problem;
use crate::service::origin::{Flags, Origin};
use crate::service::stored::Stored;
use crate::text::Text;
use crate::ui::Ui;
use suki_deploy::Kubectl;
use suki_ir::Program;
use suki_rewrites::Certificate;
use suki_supervisor::run::Which;

/// A plan with its prediction.
pub(super) struct Planned {
    pub program: Program,
    pub source: Text,
    pub prediction: Prediction,
    /// The comment with its certificate that the cluster stores behind the plan. It is empty if the program runs as written.
    pub origin: String,
}

impl Args {
    /// Returns the pinned program, or else reads its files.
    pub(super) fn read(&self, ui: &Ui) -> Result<(Program, Text), Problem> {
        if let Some(pinned) = &self.pinned {
            return Ok(pinned.clone());
        }
        let source = read::continuing(read::source(&self.file)?, self.running_plan.as_deref());
        Ok((read::usable(&source, if self.plan == Which::Source { "run" } else { "plan" }, ui)?, source))
    }

    /// Returns these arguments with the program that its files contain now, so that later edits never reach the cluster.
    pub(super) fn pin(&self, ui: &Ui) -> Result<Self, Problem> {
        Ok(Self { pinned: Some(self.read(ui)?), ..self.clone() })
    }

    /// Plans for the nodes that the cluster has.
    pub(super) fn program(&self, cluster: Option<&Kubectl>, ui: &Ui) -> Result<Planned, Problem> {
        let (program, source) = self.read(ui)?;
        if self.keep_plan {
            let (plan, certificate) = self.deployed_plan(&program)?;
            let plan = Program { written: program.written.clone(), ..plan };
            let origin = certificate.map_or(String::new(), |it| origin(&program, &plan, it));
            let (program, source) =
                if plan == program { (program, source) } else { plan_text(&plan, source, "deploy", ui)? };
            return Ok(Planned { prediction: self.predict(&program, cluster, ui)?, program, source, origin });
        }
        if self.plan == Which::Source {
            return Ok(Planned {
                prediction: self.predict(&program, cluster, ui)?,
                program,
                source,
                origin: String::new(),
            });
        }
        let placed = self.with_deployed_regions(&program, ui)?;
        let target = self.available(&placed, cluster, ui)?;
        let machine = target.cloud.as_ref().map(|cloud| cloud.machine.clone());
        let file = FileRequest::on(target, source, &placed, &self.search(), ui)?;
        let plan = self.plan(&file)?;
        let origin = origin(&program, plan.program(), plan.certificate().clone());
        let (program, source) = as_text(&plan, file.source(), "deploy", ui)?;
        Ok(Planned { program, source, prediction: Prediction { estimate: plan.after().clone(), machine }, origin })
    }

    /// Returns the deployed plan with its certificate, if the current checker accepts it as a plan for `program`.
    fn deployed_plan(&self, program: &Program) -> Result<(Program, Option<Certificate>), Problem> {
        let text = self.running_plan.as_deref().ok_or_else(|| {
            Problem::could_not_run("cannot use --keep-plan: found no deployment that records its plan")
                .help("check --name and --namespace; --dry-run and --kustomize read a cluster only with --context")
        })?;
        // A program that runs as written is recorded with its imports, which `recheck` cannot read.
        let file = self.file.display().to_string();
        let plan =
            recheck::valid(text).unwrap_or_else(|| read::program(&Text::new(file.as_str(), text.to_string())).program);
        if plan.without_inert_facts() == program.without_inert_facts() {
            return Ok((plan, None));
        }
        if let Some(why) = recheck::hazard(program, &plan) {
            return Err(Problem::failed(format!("cannot keep the deployed plan: {why}"))
                .help("deploy without --keep-plan, which migrates the state to a new plan"));
        }
        let refused = |why: &str| {
            Problem::failed(format!("cannot keep the deployed plan as a plan for {file}: {why}")).help(
                "give the version of the program that is deployed; \"Keeping the deployed plan\" in the manual lists other causes",
            )
        };
        let certificate = Origin::of(text).and_then(|origin| origin.certificate);
        let certificate = certificate.ok_or_else(|| refused(recheck::NO_CERTIFICATE))?;
        recheck::check(program, &plan, &certificate, false).map_err(|why| refused(&why))?;
        Ok((plan, Some(certificate)))
    }
}

/// Returns the comment that records the `certificate` of a `plan` for `program`.
fn origin(program: &Program, plan: &Program, certificate: Certificate) -> String {
    Stored { plan: plan.clone(), flags: Flags::new(), certificate: Some(certificate), basis: None }
        .last_line(program, &[])
}
