//! `deploy --kustomize`, which writes a base, and the command that the Job of that base runs.

use super::programs::Programs;
use super::{Args, outage};
use crate::build::scratch::Scratch;
use crate::build::workspace;
use crate::input::connectors;
use crate::output::Output;
use crate::problem::Problem;
use crate::service::cluster;
use crate::service::compiled::Compiled;
use crate::service::supervisor;
use crate::ui::Ui;
use serde_json::{Value, json};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;
use suki_codegen::Manifest;
use suki_codegen::deploy::Deployment;
use suki_deploy::image::{self, BIN};
use suki_deploy::{Base, Error, ImageLoader, Kubectl, Patches, Rollout, RolloutOptions};
use suki_supervisor::{CLIENT, CommandLine, IoContext, RunDirectory, StopSignal, StreamChanges, Tie};

/// The file in the image with the manifest and the text of the plan. They are too long for a variable.
const PLAN_FILE: &str = "suki-plan.json";
/// The time that pods get to become ready, after which an attempt of the Job fails.
const TIMEOUT: Duration = Duration::from_secs(600);

impl Args {
    /// Returns the effect of `--patches` on the objects of a deployment.
    pub(super) fn patches(&self, deployment: &Deployment, manifest: &Manifest) -> Result<Patches, Problem> {
        let Some(dir) = &self.patches else { return Ok(Patches::default()) };
        Ok(Patches::read(dir, deployment, manifest, Scratch::new("patches")?.path())?)
    }

    /// Checks that a base can be written to `dir`, and chooses how to deliver its image.
    pub(super) fn base_loader(&self, dir: &Path) -> Result<ImageLoader, Problem> {
        image::check_host()?;
        if !Output::BASE.is_available(dir)? {
            Base::check_directory(dir)?;
        }
        find_kubectl()?;
        if self.load.is_none() && self.image.is_none() && self.cluster.context.is_none() {
            return Err(Problem::could_not_run("cannot write a base: the cluster could not get its image").help(
                "pass a registry, as in `--image registry.example.com/team/NAME`, or the --context of a local cluster",
            ));
        }
        let context = self.cluster.context.as_deref().unwrap_or_default();
        Ok(ImageLoader::choose(self.load.as_deref(), self.image.is_some(), context, connectors::is_installed)?)
    }

    /// Builds and delivers the image, and writes the base to `dir`.
    pub(super) fn write_base(
        &self,
        (dir, loader): (&Path, &ImageLoader),
        (deployment, manifest, programs): (Deployment, &Manifest, Programs),
        stop: &StopSignal,
        ui: &Ui,
    ) -> Result<(), Problem> {
        let cluster = self.cluster.context.as_ref().map(|_| self.cluster.connect(&[])).transpose()?;
        let (context, scratch) = (supervisor::context(RunDirectory::new()?, stop, ui), Scratch::new("deploy")?);
        let (plan, kubectl) = (scratch.path().join(PLAN_FILE), scratch.path().join("kubectl"));
        std::fs::write(&plan, json!({ "manifest": manifest, "text": deployment.plan }).to_string())
            .context("write", &plan)?;
        std::fs::copy(find_kubectl()?, &kubectl).context("copy", "kubectl")?;
        check_standalone(&kubectl)?;

        let mut base = Base::new(deployment);
        if let Some(patches) = &self.patches {
            base.patch(patches, manifest, Scratch::new("patches")?.path())?;
        }
        (base.pull_secrets, base.runtime) = (self.image_pull_secret.clone(), programs.runtime());
        base.flags.clone_from(&self.flags.current);
        let image = self.build_image(programs, manifest, &[plan, kubectl], &context, ui)?;
        let step = context.working("delivering the image");
        base.deliver(&image, loader, &scratch.path().join("image.tar"))?;
        drop(step);
        Output::BASE.write(dir, &base.files(manifest, cluster.as_ref(), dir)?.into_iter().collect(), ui)?;
        let in_cluster =
            |words, namespace| CommandLine::new(words).in_cluster(self.cluster.context.as_deref(), namespace);
        // The base has its namespace.
        let apply = in_cluster("kubectl apply", None).flag("-k", dir);
        let describe = in_cluster("kubectl describe service", base.deployment.namespace.as_deref());
        ui.say(&format!(
            "wrote a base with the image {}\n`{apply}` starts job/{}, and `{}` shows its result",
            image.name,
            base.job_name(),
            describe.arg(&base.deployment.name)
        ));
        let get_secret = in_cluster("kubectl get secret", base.deployment.namespace.as_deref());
        let secret = super::page::gateway_secret(&base.deployment, get_secret);
        if let Some(secret) = secret.filter(|_| base.deployment.gateway.is_some()) {
            ui.say(&format!("callers of HTTP then send the header Suki-Proxy-Secret, with {secret}"));
        }
        Ok(())
    }
}

/// Returns the `kubectl` on the path, which the Job needs in its image.
fn find_kubectl() -> Result<PathBuf, Problem> {
    let path = std::env::var_os("PATH").unwrap_or_default();
    let found = std::env::split_paths(&path).map(|dir| dir.join("kubectl")).find(|file| file.is_file());
    let file = found.ok_or_else(|| Error::NoKubectl(std::io::ErrorKind::NotFound.into()))?;
    match Compiled::is_at(&file) {
        true => check_standalone(&file).map(|()| file),
        false => Err(foreign_kubectl(&format!("{} is a script", file.display()))),
    }
}

/// Fails unless an executable is kubectl under any name. A launcher such as `snap` selects another program by that name.
fn check_standalone(file: &Path) -> Result<(), Problem> {
    let output = Command::new(file).arg0("renamed").args(["version", "--client"]).env_clear().output_tied();
    if output.is_ok_and(|it| it.status.success() && String::from_utf8_lossy(&it.stdout).contains("Client Version")) {
        return Ok(());
    }
    let real = file.canonicalize().context("read", file)?;
    Err(foreign_kubectl(&format!("{} does not run as kubectl by itself", real.display())))
}

fn foreign_kubectl(why: &str) -> Problem {
    Problem::could_not_run(format!("cannot copy kubectl to the image: {why}"))
        .help("put the directory of the real executable first on the PATH, in place of a wrapper; with snap, that is /snap/kubectl/current")
}

fn invalid(what: &str, error: &serde_json::Error) -> Problem {
    Problem::could_not_run(format!("invalid {what}: {error}"))
        .help("write the base again with `suki-opt deploy --kustomize`")
}

/// Installs or rolls the version whose Job this process is, and records the outcome. The Job does not retry a [`Problem::failed`].
pub fn roll_out(ui: &Ui) -> Result<(), Problem> {
    let settings = std::env::var(Base::VARIABLE).unwrap_or_default();
    let mut base: Base = serde_json::from_str(&settings).map_err(|error| invalid(Base::VARIABLE, &error))?;
    let kubectl = Kubectl::connect(None, None, &[]).inspect(cluster::record_cluster)?;
    let result = follow(&mut base, &kubectl, ui);
    let describe =
        |it: &Problem| [std::slice::from_ref(&it.message), &it.notes, it.help.as_slice()].concat().join("\n");
    let recorded = base.record_outcome(&kubectl, result.as_ref().err().map(describe).as_deref());
    result.and(recorded.map_err(Problem::from))
}

fn follow(base: &mut Base, kubectl: &Kubectl, ui: &Ui) -> Result<(), Problem> {
    let (stop, bin) = (StopSignal::listen()?, Path::new(BIN));
    let plan = std::fs::read(bin.join(PLAN_FILE)).context("read", PLAN_FILE)?;
    let mut plan: Value = serde_json::from_slice(&plan).map_err(|error| invalid(PLAN_FILE, &error))?;
    let manifest: Manifest =
        serde_json::from_value(plan["manifest"].take()).map_err(|error| invalid(PLAN_FILE, &error))?;
    base.deployment.plan = plan["text"].as_str().map(Into::into);

    let (context, scratch) = (&supervisor::context(RunDirectory::new()?, &stop, ui), Scratch::new("deploy")?);
    let name = &base.deployment.name;
    let options = RolloutOptions {
        context,
        given_name: name,
        // The image is in the cluster already.
        loader: &ImageLoader::choose(Some("true"), false, "", |_| true)?,
        pull_secrets: &base.pull_secrets,
        runtime: base.runtime.as_deref(),
        changes: &StreamChanges::default(),
        timeout: TIMEOUT,
        scratch: scratch.path(),
        backup: None,
    };
    let Some(mut rollout) = Rollout::of_base(kubectl, base, &manifest, options)? else {
        ui.say("another version has replaced this one");
        return Ok(());
    };
    if rollout.finish_if_current()? {
        ui.say(&format!("{name} already runs version {}", base.version()));
        return Ok(());
    }
    let mut names = workspace::executable_names(&manifest, false);
    match &base.deployment.one {
        Some(one) => {
            let text = std::fs::read_to_string(&one.plan).context("read", &one.plan)?;
            context.dir.install_rust_program(&bin.join(&one.name), &one.name, &names, &text)?;
        }
        None => {
            names.retain(|name| name != CLIENT);
            context.dir.install(bin, &names)?;
        }
    }
    rollout.hold(cluster::lock(kubectl, &base.deployment, "deploy", &stop, ui)?);
    rollout.follow()?.map_err(|reason| {
        outage::refusal(name, &reason).help(
            "the previous version keeps serving. Apply its base again, migrate with `suki-opt deploy`, and then write the base with --context",
        )
    })?;
    ui.say(&format!("{name} runs version {}", base.version()));
    Ok(())
}
