//! Measures the CPU time of closures and the size of large messages before planning.
//!
//! The simulation that counts rates cannot do that, because it is short and not optimized. The source is therefore built with
//! timers, in the workspace of its plain build, so that both share all crates except those of the locations. The result is cached,
//! so that repeated measurements have the same plan and compile nothing.

use super::{Args, kept, side};
use crate::args::When;
use crate::build::cache;
use crate::build::compile::Compile;
use crate::input::read;
use crate::problem::Problem;
use crate::service::counters;
use crate::text::Text;
use crate::ui::Ui;
use serde_json::Value;
use suki_cost_model::Profile;
use suki_supervisor::{RunDirectory, StopSignal};

/// The flags of the load driver. They give batches as at saturation.
const LOAD: [&str; 8] = ["--seconds", "1", "--connections", "10", "--outstanding", "100", "--check-share", "0"];

/// Returns the significant costs of the closures in `source`, and the sizes that are far above the `assumed` ones. If the run fails,
/// it prints a note and returns none.
pub fn measure(args: &Args, source: &Text, assumed: &Profile, asked: &StopSignal, ui: &Ui) -> Result<Profile, Problem> {
    let program = read::program(source).program;
    if program.operators.iter().all(|it| it.op.closures().is_empty() || it.op.states_cost()) {
        return Ok(Profile::default());
    }
    let compiler = std::env::current_exe().and_then(|path| path.metadata()?.modified()).ok();
    let name = format!("costs-{:016x}.toml", cache::hash(&(program.to_string(), args.build.as_str(), compiler)));
    let path = kept::cache_directory(args, ui)?.join(&name);
    if let Some(costs) = std::fs::read_to_string(&path).ok().and_then(|text| Profile::parse(&text).ok()) {
        if !ui.is_short() {
            ui.say(&format!("using the costs of closures in {}; delete it to measure them again", path.display()));
        }
        return Ok(costs);
    }
    let folder = RunDirectory::new()?;
    let compile = Compile { file: &args.file, profile: args.build, emit: suki_codegen::counting, asked, ui };
    compile.build_with(&program, source, kept::SOURCE, &folder.bin(), |it| side::select_features(args, it), &[])?;
    let evaluate = |counters: &[(&str, Value)], requests| {
        let mut costs = counters::significant_costs(&program, counters, requests);
        counters::add_large_sizes(&mut costs, &program, counters, assumed);
        costs
    };
    let measured =
        counters::observe(folder, &source.name, (LOAD.map(String::from).into(), When::Turn), evaluate, asked, ui);
    asked.check()?;
    match measured {
        // The build may have evicted the directory.
        Ok(costs) => kept::write_toml(&kept::cache_directory(args, ui)?.join(name), &costs).map(|()| costs),
        Err(problem) => {
            ui.say(&format!(
                "note: planning without the costs of closures, which could not be measured: {}",
                problem.message
            ));
            Ok(Profile::default())
        }
    }
}
