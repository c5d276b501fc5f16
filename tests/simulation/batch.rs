//! Builds the simulations of many programs as one executable, once in each run of the tests.
//!
//! The first test that needs a batch builds it under a file lock. The other tests of that run, also in other processes, reuse it.
//! The next run calls `suki-opt` again, so no batch is stale, and Cargo compiles only what has changed.

use crate::support::runs::cache;
use crate::support::{fresh, root, run, with_quick_builds};
use crate::{Simulation, name_of, read, simulate};
use harness::lock;
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::LazyLock;
use std::time::SystemTime;

/// The flag for an optimized build, which pays off only in long campaigns.
pub const RELEASE: &str = "--build=release";

/// Identifies this run of the tests. Without nextest, a run is one process.
static RUN: LazyLock<String> = LazyLock::new(|| {
    std::env::var("NEXTEST_RUN_ID").unwrap_or_else(|_| format!("{} {:?}", std::process::id(), SystemTime::now()))
});

/// Programs that `suki-opt simulate` compiles with the same flags.
pub struct Batch {
    /// The name of its directory, which no other batch has.
    pub name: &'static str,
    /// The flags of `suki-opt simulate`, separated by spaces.
    pub flags: &'static str,
    /// Returns the programs. Only the test that builds the batch calls it, so it may write them.
    pub files: fn() -> Vec<PathBuf>,
}

impl Batch {
    /// Returns the simulation of the program `name` as written.
    pub fn source(&self, name: &str) -> Simulation {
        self.simulation("source", name)
    }

    /// Returns the simulation of the plan that is found for the program `name`.
    pub fn plan(&self, name: &str) -> Simulation {
        self.simulation("optimised", name)
    }

    fn simulation(&self, plan: &str, name: &str) -> Simulation {
        let directory = self.build();
        let programs = read(directory.join("programs"));
        let found = programs.lines().enumerate().find(|(_, program)| name_of(program) == name);
        let (number, program) = found.unwrap_or_else(|| panic!("the batch `{}` has no `{name}`", self.name));
        // The executable would simulate its first program in place of a plan that it lacks.
        assert!(self.flags.contains(plan) || !self.flags.contains("--plan"), "`{}` has no {plan}", self.name);
        let plan = if number == 0 { plan.to_string() } else { format!("{plan}_{number}") };
        Simulation { program: program.to_string(), binary: directory.join("simulation"), plan }
    }

    /// Builds the batch, and returns the directory in which `cargo.sh` has put its executable and a link to its workspace.
    pub fn build(&self) -> PathBuf {
        once(self.name, |directory| {
            let (files, flags) = ((self.files)(), Vec::from_iter(self.flags.split(' ')));
            let mut command = simulate(&files, &[&flags[..], &["--seeds", "1", "--faults", "none"]].concat());
            command.env("CARGO", root().join("tests/simulation/cargo.sh")).env("BATCH_CARGO", env!("CARGO"));
            command.env("BATCH", directory);
            command.env("BATCH_PROFILE", if flags.contains(&RELEASE) { "release" } else { "debug" });
            let built = run(&mut command);
            // A violation in the first seed ends the command with 1. The test of that program reports it.
            assert!(matches!(built.code, 0 | 1) && directory.join("simulation").exists(), "{}", built.stderr);
            assert!(!built.stderr.contains("could not prove"), "{}", built.stderr);
            let programs = String::from_iter(files.iter().map(|file| format!("{}\n", file.display())));
            fs::write(directory.join("programs"), programs).expect("the directory is writable");
        })
    }
}

/// Returns the directory `name`, which `build` fills unless another test of this run has done so.
fn once(name: &str, build: impl FnOnce(&Path)) -> PathBuf {
    let name = format!("simulation-{name}");
    let directory = Path::new(env!("CARGO_TARGET_TMPDIR")).join(&name);
    let _lock = lock(&directory.with_extension("lock"));
    let (started, finished) = (directory.join("started"), directory.join("finished"));
    if !fs::read_to_string(&started).is_ok_and(|run| run == *RUN) {
        fs::create_dir(fresh(&name)).expect("the directory is writable");
        fs::write(&started, &*RUN).expect("the directory is writable");
        build(&directory);
        fs::write(&finished, "").expect("the directory is writable");
    }
    assert!(finished.exists(), "an earlier test of this run has failed to build `{name}`");
    directory
}

/// Exclusive use of the target directory of the build cache, under the lock that `suki-opt` takes for it.
pub struct Target {
    /// The directory.
    pub path: PathBuf,
    _lock: File,
}

impl Target {
    /// Waits until no other build uses the directory.
    pub fn lock() -> Self {
        let path = cache().join("target");
        Self { _lock: lock(&path.join("suki.lock")), path }
    }

    /// Runs Cargo in `workspace`, which must succeed, and returns its standard output.
    pub fn cargo(&self, workspace: &Path, arguments: &[&str]) -> String {
        let mut cargo = Command::new(env!("CARGO"));
        cargo.current_dir(workspace).args(["--offline", "--quiet"]).args(arguments).env("CARGO_TARGET_DIR", &self.path);
        let ended = run(with_quick_builds(&mut cargo).env_remove("RUSTFLAGS"));
        assert_eq!(ended.code, 0, "cargo {arguments:?}:\n{}\n{}", ended.stderr, ended.stdout);
        ended.stdout
    }
}
