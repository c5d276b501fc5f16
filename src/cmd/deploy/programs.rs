//! The executables of an image: those of a generated workspace, or one Rust program.

use super::Args;
use crate::build::cargo::Profile;
use crate::build::compile::Building;
use crate::build::workspace;
use crate::problem::Problem;
use crate::service::compiled::{Compiled, Described};
use crate::text::Text;
use crate::ui::Ui;
use std::path::PathBuf;
use suki_codegen::Manifest;
use suki_codegen::deploy::OneProgram;
use suki_deploy::image::{self, Image};
use suki_supervisor::{CLIENT, Context, IoContext, RunDirectory, StopSignal};

/// Checks that a Rust program supports the requested TLS, and warns if it is unplanned or unoptimized.
pub fn check(compiled: &Compiled, with_tls: bool, as_written: bool, ui: &Ui) -> Result<(), Problem> {
    let Described { name, tls, planned, optimised, .. } = &compiled.described;
    if with_tls && !tls {
        return Err(Problem::could_not_run(format!("cannot deploy {name}: it was built without TLS support")).help(
            "add `features = [\"tls\"]` to the `suki` dependency in Cargo.toml; or pass --without-tls, which lets anyone who \
             can reach a port connect",
        ));
    }
    if !planned && !as_written {
        ui.warning(&format!("{name} has no plan, and runs as written"), "`cargo run -- plan` creates one");
    }
    if !optimised {
        ui.warning(
            &format!("{name} is a debug build, and will be slow"),
            "`cargo run --release -- deploy` deploys an optimized build",
        );
    }
    Ok(())
}

/// Returns the locations of a Rust program and its plan in the image.
pub fn one_program(compiled: &Compiled) -> OneProgram {
    let name = &compiled.described.name;
    OneProgram { name: name.clone(), plan: format!("{}/{name}.plan", image::BIN) }
}

/// The source of the executables.
pub enum Programs {
    /// A workspace with the text of its plan.
    Generated(Building, Box<Text>),
    /// A program in Rust.
    Compiled(Box<Compiled>),
}

impl Programs {
    /// Returns the version of the runtime in the executables, if it is known.
    pub fn runtime(&self) -> Option<String> {
        match self {
            Programs::Generated(..) => Some(env!("CARGO_PKG_VERSION").into()),
            Programs::Compiled(compiled) => compiled.described.runtime.clone(),
        }
    }

    /// Builds the executables `names` if necessary, and installs them in `folder`. Returns the names of the files for the image.
    pub fn provide(
        self,
        names: Vec<String>,
        folder: &RunDirectory,
        profile: Profile,
        asked: &StopSignal,
        ui: &Ui,
    ) -> Result<Vec<String>, Problem> {
        match self {
            Programs::Generated(building, source) => {
                let built = building.build(&[&source], profile, "", asked, ui)?;
                folder.install(&built, &names)?;
                Ok(names)
            }
            Programs::Compiled(compiled) => {
                compiled.provide(folder)?;
                let name = compiled.described.name;
                Ok(vec![format!("{name}.plan"), name])
            }
        }
    }
}

impl Args {
    /// Builds the executables of a plan, and returns the image with them, `suki-opt` itself and `more` files.
    pub(super) fn build_image(
        &self,
        programs: Programs,
        manifest: &Manifest,
        more: &[PathBuf],
        context: &Context,
        ui: &Ui,
    ) -> Result<Image, Problem> {
        // Generated code has no HTTPS client.
        let roots = matches!(programs, Programs::Compiled(_)).then(image::host_roots).flatten();
        let mut names = workspace::executable_names(manifest, self.http);
        names.retain(|name| name != CLIENT || !manifest.ports.is_empty());
        let names = programs.provide(names, &context.dir, self.build, &context.stop, ui)?;
        let own = context.dir.executable("suki-opt");
        std::env::current_exe().and_then(|program| std::fs::copy(program, &own)).context("copy", "suki-opt")?;
        let files: Vec<PathBuf> =
            names.iter().map(|name| context.dir.executable(name)).chain([own]).chain(more.to_vec()).collect();
        Ok(Image::with_roots(&self.repository(manifest), &files, roots.as_deref())?)
    }
}
