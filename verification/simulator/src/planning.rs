//! The runs from which `suki-opt` plans: one counts the elements of streams, and the others trace requests. Their results are printed as JSON.

use crate::campaign::{finish, keep_messages};
use crate::choices::Choices;
use crate::flags::Flags;
use crate::oracle::Violation;
use crate::processes::{Companions, Deployment};
use crate::program::SimulatedProgram;
use crate::simulation::{RunRecord, Scene, Setting, TracedRun, count, trace};
use crate::trace::Trace;
use serde::Serialize;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;
use std::process::ExitCode;
use suki_runtime::client::erased::{ErasedProgram, ErasedSpec, ProgramObject};
use suki_runtime::client::program::Program;
use suki_runtime::{disk, host};

type Workload = ErasedProgram<dyn ProgramObject + Sync>;

/// Prints the counts of a run, or else the reason why it has failed.
pub(crate) fn print_counts(
    simulated: &SimulatedProgram,
    program: &Workload,
    spec: &dyn Fn() -> ErasedSpec,
) -> ExitCode {
    print(run(simulated, program, |setting, record| count(setting, spec(), record)))
}

/// Prints for each scene in `file` its traced run, or the reason why that has failed.
pub(crate) fn print_traces(
    simulated: &SimulatedProgram,
    program: &Workload,
    spec: &dyn Fn() -> ErasedSpec,
    file: &str,
) -> ExitCode {
    let text = disk::read_to_string(Path::new(file)).map_err(|error| format!("{file}: {error}"));
    let scenes =
        text.and_then(|text| serde_json::from_str::<Vec<Scene>>(&text).map_err(|error| format!("{file}: {error}")));
    let traced = |scene: &Scene| -> Result<TracedRun, String> {
        run(simulated, program, |setting, record| trace(setting, spec(), record, scene))
    };
    print(scenes.map(|scenes| Vec::from_iter(scenes.iter().map(traced))))
}

/// Makes one run with the default flags and a fixed seed.
pub(crate) fn run<P: Program, T>(
    simulated: &SimulatedProgram,
    program: &P,
    simulate: impl FnOnce(&Setting<P>, &mut RunRecord) -> Result<T, Violation>,
) -> Result<T, String> {
    let run = || {
        let flags = Flags::read(std::iter::empty(), simulated.plan)?;
        let deployment = Deployment::new(simulated, Companions::default(), &flags, false)?;
        let Flags { kinds, survives, bounded, durable, .. } = flags.clone();
        let setting =
            Setting { simulated, topology: &deployment.main.topology, program, kinds, survives, bounded, durable };
        simulate(&setting, &mut RunRecord::new(Choices::of_seed(0), Trace::default()))
            .map_err(|violation| violation.why)
    };
    keep_messages();
    crate::probe::scope(|| catch_unwind(AssertUnwindSafe(run)))
        .unwrap_or_else(|_| Err("the program has panicked".into()))
}

fn print(result: Result<impl Serialize, String>) -> ExitCode {
    match result {
        Ok(found) => {
            host::say(&serde_json::to_string(&found).unwrap_or_default());
            ExitCode::SUCCESS
        }
        Err(why) => finish(Err(why)),
    }
}
