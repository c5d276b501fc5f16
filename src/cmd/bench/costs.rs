//! Measures the CPU time of closures, the rates of streams and the size of large messages before planning.
//!
//! The simulation that counts rates cannot time closures, because it is not optimized. The source is therefore built with
//! timers, in the workspace of its plain build, so that both share all crates except those of the locations. The result is cached,
//! so that repeated measurements have the same plan and compile nothing.

use super::{Args, kept, side};
use crate::args::When;
use crate::build::cache;
use crate::build::compile::Compile;
use crate::input::read;
use crate::planning::request::add_counts;
use crate::problem::Problem;
use crate::report::why_uncountable;
use crate::service::counters::{self, Observed};
use crate::text::Text;
use crate::ui::Ui;
use suki_cost_model::Profile;
use suki_ir::{Op, Program};
use suki_runtime_base::limits::STREAMS_COUNTED_MAX;
use suki_supervisor::{RunDirectory, StopSignal};

/// The flags of the load driver. They give batches as at saturation.
const LOAD: [&str; 8] = ["--seconds", "1", "--connections", "10", "--outstanding", "100", "--check-share", "0"];

/// The longest period of a timer whose effects a run of that length shows.
const PERIOD_MS_MAX: u64 = 100;

/// Returns whether the run shows the rates of all streams of `program`.
pub fn shows_rates(program: &Program) -> bool {
    let is_slow = |op: &Op| matches!(op, Op::Interval { period_ms, .. } | Op::Random { period_ms, .. } if *period_ms > PERIOD_MS_MAX);
    why_uncountable(program, false).is_none()
        && program.operators.len() <= STREAMS_COUNTED_MAX
        && !program.operators.iter().any(|it| is_slow(&it.op))
}

/// Returns the significant costs of the closures in `source`, the sizes that are far above the `assumed` ones, and with `takes_rates`
/// the rates. If the run fails, it prints a note and returns none.
pub fn measure(
    args: &Args,
    source: &Text,
    assumed: &Profile,
    takes_rates: bool,
    asked: &StopSignal,
    ui: &Ui,
) -> Result<Profile, Problem> {
    let program = read::program(source).program;
    if program.operators.iter().all(|it| it.op.closures().is_empty() || it.op.states_cost()) {
        return Ok(Profile::default());
    }
    let compiler = std::env::current_exe().and_then(|path| path.metadata()?.modified()).ok();
    let name = format!("costs-{:016x}.toml", cache::hash(&(program.to_string(), args.build.as_str(), compiler)));
    let path = kept::cache_directory(args, ui)?.join(&name);
    if let Some(costs) = std::fs::read_to_string(&path).ok().and_then(|text| Profile::parse(&text).ok()) {
        if !ui.is_short() {
            ui.say(&format!("using the rates and costs in {}; delete it to measure them again", path.display()));
        }
        return Ok(costs);
    }
    let folder = RunDirectory::new()?;
    let compile = Compile { file: &args.file, profile: args.build, emit: suki_codegen::counting, asked, ui };
    compile.build_with(&program, source, kept::SOURCE, &folder.bin(), |it| side::select_features(args, it), &[])?;
    let evaluate = |run: &Observed<'_>| {
        let mut costs = counters::significant_costs(&program, &run.counters, run.requests);
        counters::add_large_sizes(&mut costs, &program, &run.counters, assumed);
        if let Some(counts) = run.counts(&program).filter(|_| takes_rates) {
            add_counts(&mut costs, &counts, &program, ui);
        }
        // With two significant digits, noise seldom changes a plan.
        costs.streams.values_mut().for_each(|it| it.rate = it.rate.and_then(|rate| format!("{rate:.1e}").parse().ok()));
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
