//! What goes into the image: programs that are generated, or one in Rust that its author has compiled.

use super::image;
use crate::cmd::compile::Building;
use crate::cmd::compiled::{Compiled, Described};
use crate::cmd::read::{Text, reason};
use crate::cmd::run::build::Profile;
use crate::cmd::run::folder::Folder;
use crate::cmd::run::signals::Asked;
use crate::problem::Problem;
use crate::ui::Ui;
use suki_codegen::deploy::OneProgram;

/// Where an image has them.
const PROGRAMS: &str = "/usr/local/bin";

/// Whether a program in Rust can run as it is wanted: with certificates, and `as_written` or as planned.
pub fn check(compiled: &Compiled, with_tls: bool, as_written: bool, ui: &Ui) -> Result<(), Problem> {
    let Described { name, tls, planned, optimised, .. } = &compiled.described;
    if with_tls && !tls {
        return Err(Problem::could_not_run(format!("{name} was built without certificates")).help(
            "write `features = [\"tls\"]` beside the dependency on `suki` in Cargo.toml; or let anybody connect who \
             reaches a port, with --without-tls",
        ));
    }
    if !planned && !as_written {
        ui.warning(&format!("{name} has no plan, and runs as written"), "`cargo run -- plan` makes one");
    }
    if !optimised {
        ui.warning(
            &format!("{name} was built for debugging, and is slow"),
            "`cargo run --release -- deploy` builds it for speed",
        );
    }
    Ok(())
}

/// What tells its versions apart.
pub fn tag(Compiled { path, plan, .. }: &Compiled) -> Result<String, Problem> {
    let own = std::fs::read(path)
        .map_err(|error| Problem::could_not_run(format!("{}: {}", path.display(), reason(&error))))?;
    Ok(image::tag_of([own.as_slice(), plan.as_bytes()]))
}

/// How processes find it, and its plan, in the image.
pub fn one_program(compiled: &Compiled) -> OneProgram {
    let name = &compiled.described.name;
    OneProgram { name: name.clone(), plan: format!("{PROGRAMS}/{name}.plan") }
}

/// What is built, or will be.
pub enum Programs {
    /// A workspace, and what it is made of.
    Generated(Building, Text),
    /// A program in Rust.
    Compiled(Box<Compiled>),
}

impl Programs {
    /// Builds what has to be built, and takes `names` to `folder`; the files that the image has.
    pub fn provide(
        self,
        names: Vec<String>,
        folder: &Folder,
        profile: Profile,
        asked: &Asked,
        ui: &Ui,
    ) -> Result<Vec<String>, Problem> {
        match self {
            Programs::Generated(building, source) => {
                let built = building.build(&[&source], profile, "", asked, ui)?;
                folder.take(&built, &names)?;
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
