//! Builds a generated workspace, or reuses the executables of its last build.

use super::cargo::{self, Profile};
use super::generate::{self, Emit};
use super::{cache, dependencies, workspace};
use crate::input::connectors;
use crate::problem::Problem;
use crate::text::Text;
use crate::ui::Ui;
use std::cell::RefCell;
use std::fs::{self, File};
use std::hash::Hash;
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use suki_codegen::{Files, Stamp};
use suki_ir::Program;
use suki_supervisor::file_lock::FileLock;
use suki_supervisor::{StopSignal, executables, install};

/// The directory of a cached workspace that holds the last executables for each profile and set of features.
const BUILT: &str = ".built";
/// The directory of a cached workspace that holds stamped copies of them, while the workspace is locked.
const STAMPED: &str = ".stamped";
/// The file of a cached workspace that holds the trailer, for executables that are built against its crates by other means.
const TRAILER: &str = "executable.stamp";

/// The kind of directory that holds a workspace.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Place<'a> {
    /// A self-contained entry of the cache, with its own lock.
    Cache,
    /// An entry of the cache that depends on other workspaces.
    DependentCache,
    /// A directory of the user, with the path of the program, which may be inside it.
    User(&'a Path),
}

/// A generated workspace on disk, which is locked until this value is dropped.
pub struct Building {
    /// The directory of the workspace.
    pub folder: PathBuf,
    /// Whether processes can take snapshots of their state.
    pub is_durable: bool,
    /// Whether processes support TLS.
    pub has_tls: bool,
    /// Whether an optimized load driver is compiled for the types of its program. It then needs less CPU time, and builds more slowly.
    pub has_typed_driver: bool,
    /// Whether the `release` profile compiles the generated crates incrementally, which limits inlining.
    pub is_incremental: bool,
    /// The embedded crates of a cached workspace; none for any other workspace.
    shared: Option<Vec<(PathBuf, Files)>>,
    /// The data that was moved out of the code; none if only cargo can tell whether a build is current.
    stamp: Option<Stamp>,
    /// The generated files.
    files: Files,
    /// The lock on a cached workspace, or else on the target directory.
    lock: RefCell<Option<FileLock>>,
}

impl Building {
    /// Writes the result of `files`, which receives the root of the cache, to `folder`. A signal ends the process while it waits for
    /// the lock or generates code.
    ///
    /// Except in [`Place::Cache`], the workspace keeps its embedded crates, and is written under the lock on the target directory.
    pub fn start(
        folder: PathBuf,
        place: Place<'_>,
        asked: &StopSignal,
        ui: &Ui,
        files: impl FnOnce(&Path) -> Result<Files, Problem>,
    ) -> Result<Self, Problem> {
        let (root, is_cached) = (cache::root(), place == Place::Cache);
        let lock = || if is_cached { cache::lock(&folder, ui) } else { cache::lock_target(&root, ui) };
        let (lock, mut files) = asked.interruptible(|| Ok::<_, Problem>((lock()?, files(&root)?)))?;
        let shared = is_cached.then(|| cache::share(&root, &mut files));
        cache::mark(&folder, &mut files);
        let stamp = if is_cached { Stamp::extract(&mut files) } else { None };
        files.extend(stamp.iter().map(|stamp| (TRAILER.into(), stamp.trailer.clone())));
        match place {
            Place::Cache | Place::DependentCache => workspace::write_cached(&folder, &files)?,
            Place::User(source) => workspace::write(&folder, &files, source, ui)?,
        }
        Ok(Building {
            folder,
            is_durable: false,
            has_tls: false,
            has_typed_driver: false,
            is_incremental: is_cached,
            shared,
            stamp,
            files,
            lock: RefCell::new(Some(lock)),
        })
    }

    /// Builds the workspace and returns the directory of its executables, which is valid until `self` is dropped.
    ///
    /// Compiler errors are reported at the lines of `sources`. `label` precedes the name of each crate in the progress line.
    pub fn build(
        &self,
        sources: &[&Text],
        profile: Profile,
        label: &str,
        asked: &StopSignal,
        ui: &Ui,
    ) -> Result<PathBuf, Problem> {
        let (root, flags) = (cache::root(), self.flags(profile));
        let target = root.join(cache::TARGET);
        let compile = || {
            let live = ui.live();
            let progress = |what: &str| live.say(&format!("compiling {label}{what}"));
            progress("generated code");
            cargo::build(&self.folder, &target, profile, &flags, asked, progress).map_err(|failure| match failure {
                cargo::Failure::Cargo(lines) => dependencies::explained(&lines, sources)
                    .unwrap_or_else(|| cargo::cargo_failed("the generated code", lines)),
                cargo::Failure::Other(problem) => problem,
                cargo::Failure::Code(complaints) => cargo::problem(&complaints, &self.folder, sources),
            })
        };
        let Some(shared) = &self.shared else {
            // Cargo's configuration may select a build target, whose executables have a directory of their own.
            return Ok(compile()?.first().and_then(|path| path.parent()).unwrap_or(&target).into());
        };
        let variant = self.folder.join(BUILT).join(hash(&flags));
        let key = self.stamp.as_ref().map(|stamp| hash(&(stamp.fingerprint, cargo::toolchain(&self.folder))));
        let built = variant.join(key.as_deref().unwrap_or("last"));
        if key.is_none() || !built.exists() {
            let _lock = asked.interruptible(|| self.lock_target(&root, ui))?;
            cache::write_shared(shared, ui)?;
            retain(&compile()?, &variant, &built).map_err(|error| Problem::cannot_write(&built, &error))?;
        }
        let Some(stamp) = &self.stamp else { return Ok(built) };
        let stamped = self.folder.join(STAMPED);
        copy_with_trailer(&built, &stamp.trailer, &stamped).map_err(|error| Problem::cannot_write(&stamped, &error))?;
        Ok(stamped)
    }

    /// Locks the target directory for a cached workspace.
    ///
    /// The workspace is released while another build runs, so that commands whose executables are current do not wait for that.
    fn lock_target(&self, root: &Path, ui: &Ui) -> Result<FileLock, Problem> {
        let target = root.join(cache::TARGET);
        while cache::is_locked(&target) {
            drop(self.lock.take());
            drop(cache::lock(&target, ui)?);
            *self.lock.borrow_mut() = Some(cache::lock(&self.folder, ui)?);
            // Another command may have changed or evicted the workspace.
            workspace::write_cached(&self.folder, &self.files)?;
        }
        cache::lock_target(root, ui)
    }

    /// Returns the flags of `cargo build` that determine the executables.
    fn flags(&self, profile: Profile) -> Vec<&'static str> {
        let mut flags = vec!["--profile", profile.as_str()];
        flags.extend(self.is_durable.then_some("--features=durable"));
        flags.extend(self.has_tls.then_some("--features=tls"));
        if self.shared.is_some() && profile == Profile::Dev {
            // One build of the runtime then serves all programs.
            flags.push("--features=suki-runtime/client,suki-runtime/durable,suki-runtime/epochs");
        }
        let is_typed = profile == Profile::Measure || (profile == Profile::Release && self.has_typed_driver);
        if is_typed && self.files.contains_key("client/Cargo.toml") {
            flags.push("--features=suki-runtime/typed-driver");
        }
        if self.is_incremental && profile == Profile::Release {
            // The runtime keeps its settings, so that one build of it serves all workspaces.
            flags.extend(["--config", "profile.release.incremental=true"]);
            flags.extend(["--config", "profile.release.package.\"*\".incremental=false"]);
        }
        flags
    }
}

impl Drop for Building {
    fn drop(&mut self) {
        if self.stamp.is_some() && self.lock.get_mut().is_some() {
            // The next build removes whatever remains.
            let _ = fs::remove_dir_all(self.folder.join(STAMPED));
        }
    }
}

fn hash(value: &impl Hash) -> String {
    format!("{:016x}", cache::hash(value))
}

/// Links `executables` into the directory `built`, which replaces the contents of `parent`. The directory appears only when complete.
fn retain(executables: &[PathBuf], parent: &Path, built: &Path) -> io::Result<()> {
    let partial = parent.with_file_name("partial");
    recreate(&partial)?;
    for from in executables {
        let to = partial.join(from.file_name().unwrap_or_default());
        fs::hard_link(from, &to).or_else(|_| fs::copy(from, &to).map(drop))?;
    }
    recreate(parent)?;
    fs::rename(partial, built)
}

fn copy_with_trailer(from: &Path, trailer: &str, to: &Path) -> io::Result<()> {
    recreate(to)?;
    for entry in fs::read_dir(from)? {
        let entry = entry?;
        let copy = to.join(entry.file_name());
        fs::copy(entry.path(), &copy)?;
        File::options().append(true).open(copy)?.write_all(trailer.as_bytes())?;
    }
    Ok(())
}

/// Creates an empty directory. Files are unlinked and never overwritten, because running processes have hard links to them.
fn recreate(directory: &Path) -> io::Result<()> {
    if directory.exists() {
        fs::remove_dir_all(directory)?;
    }
    fs::create_dir_all(directory)
}

/// What a build needs besides the program.
pub struct Compile<'a> {
    /// The program's file: the cache knows workspaces by it.
    pub file: &'a Path,
    /// How to compile.
    pub profile: Profile,
    /// What makes the files.
    pub emit: Emit,
    /// Whether to stop.
    pub asked: &'a StopSignal,
    /// Who hears how it goes.
    pub ui: &'a Ui,
}

impl Compile<'_> {
    /// Builds `program`, which was parsed from `text`, in a workspace called `which`. Its manifest and programs end up in
    /// the folder `own`, where nobody builds something else meanwhile.
    pub fn build(&self, program: &Program, text: &Text, which: &str, own: &Path) -> Result<(), Problem> {
        self.build_with(program, text, which, own, |_| {}, &[])
    }

    /// Builds like [`Compile::build`], with the features that `configure` selects. Also installs the executables named in `more`.
    pub fn build_with(
        &self,
        program: &Program,
        text: &Text,
        which: &str,
        own: &Path,
        configure: impl FnOnce(&mut Building),
        more: &[String],
    ) -> Result<(), Problem> {
        connectors::check(program, text)?;
        let folder = cache::folder(self.file, which, None);
        let mut building = Building::start(folder, Place::Cache, self.asked, self.ui, |cache| {
            generate::with(program, text, cache, self.ui, self.emit)
        })?;
        building.is_incremental = false;
        configure(&mut building);
        let built = building.build(&[text], self.profile, &format!("{which}: "), self.asked, self.ui)?;
        let copied = fs::create_dir_all(own)
            .and_then(|()| fs::copy(building.folder.join("manifest.json"), own.join("manifest.json")));
        copied.map_err(|error| Problem::cannot_write(own, &error))?;
        Ok(install(&built, &[&executables(&workspace::manifest(own)?, None), more].concat(), own)?)
    }
}
