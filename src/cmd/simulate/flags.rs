//! Checks the flags that are passed on to a simulation, so that a mistake is reported before anything is compiled.

use super::Args;
use crate::input::read;
use crate::problem::Problem;
use crate::simulation::{check_location, check_survives};
use crate::text::did_you_mean;
use suki_ir::{Fact, Op, Program};
use suki_runtime_base::faults::{FaultKind, FaultKinds, Features, Level};
use suki_supervisor::Ending;

/// Checks `--faults`, `--level`, `--survives` and `--bounded` against each other and against `programs`, which are those of the files.
pub fn check(args: &Args, programs: &[Program]) -> Result<(), Problem> {
    let faults = args.faults.as_deref().map(parse_faults).transpose()?.unwrap_or_default();
    check_survives(&args.survives, programs)?;
    for name in &args.bounded {
        check_location("--bounded", name, programs)?;
        if !faults.has(FaultKind::Churn) {
            return Err(
                Problem::could_not_run("--bounded is checked under client churn").help("add `churn` to --faults")
            );
        }
        if args.level.as_deref() == Some("processes") {
            let problem = Problem::could_not_run("--bounded is checked at the level of elements");
            return Err(problem.help("remove `--level processes`"));
        }
    }
    for (file, program) in args.files.iter().zip(programs) {
        let requested = args.settings().level(program).map(|name| match name {
            "elements" => Level::Elements,
            "processes" => Level::Processes,
            _ => Level::Both,
        });
        let refused = |why: String| Problem::could_not_run(format!("cannot simulate {}: {why}", read::stem(file)));
        let features = features(args, program);
        let level = features.level(requested, &faults).map_err(refused)?;
        let possible = FaultKind::ALL.into_iter().filter(|kind| faults.has(*kind) && features.can_occur(*kind, level));
        let lacks: Option<Vec<&str>> =
            possible.map(|kind| lack(kind, program, level != Level::Elements || features.has_disks)).collect();
        if let Some(lacks) = lacks.filter(|lacks| !lacks.is_empty()) {
            return Err(refused(lacks.join(", and ")).help("add another fault to --faults"));
        }
    }
    Ok(())
}

/// Explains why a fault that the level allows cannot occur among the operators of `program`.
fn lack(kind: FaultKind, program: &Program, has_disks: bool) -> Option<&'static str> {
    let mut operators = program.operators.iter();
    match kind {
        FaultKind::Loss if !operators.any(|operator| operator.facts.contains(&Fact::Lossy)) => {
            Some("the fault `loss` cannot occur without a `#[lossy]` channel")
        }
        FaultKind::Restart if !has_disks && !program.has_rejoin() => {
            let recovers = operators.any(|operator| matches!(operator.op, Op::Recover { .. } | Op::RecoverPart { .. }));
            let is_durable = program.locations.iter().any(|location| location.wishes.durable);
            (!recovers && !is_durable)
                .then_some("the fault `restart` cannot occur without `recover` or a durable process")
        }
        _ => None,
    }
}

fn parse_faults(list: &str) -> Result<FaultKinds, Problem> {
    list.parse().map_err(|_| {
        let known = FaultKind::ALL.map(FaultKind::as_str);
        let unknown = list.split(',').map(str::trim).find(|name| !known.contains(name)).unwrap_or(list);
        let help = did_you_mean(unknown, "use `none`, or any of", &known);
        Problem::could_not_run(format!("--faults: unknown fault `{unknown}`")).help(help)
    })
}

fn features(args: &Args, program: &Program) -> Features {
    Features {
        has_rejoin: program.has_rejoin(),
        has_disks: args.search.durable
            || program.location_ids().any(|id| program.rejoins(id) && program.is_durable(id)),
        is_finite: Ending::of(program) == Some(Ending::ByItself),
        asks: suki_ir::ask::first_callee(program).is_some(),
        has_successor: false,
        is_bounded: program.locations.iter().any(|location| args.bounded.contains(&location.name)),
    }
}
