//! `suki-opt verify`: checks the certificate of a plan, the clauses of the workload, that the plan refines its source, and simulations
//! of both. With `--source`, it checks only a stored certificate.

mod certificate;
mod clauses;
mod closures;
mod page;
mod processes;
mod refinement;
mod report;
mod server;
mod verdict;

use super::read::{self, Text};
use super::request::FileRequest;
use super::run::build::Profile;
use super::simulate::{self, diagram};
use super::{cache, generate};
use crate::args::Search;
use crate::problem::Problem;
use crate::ui::Ui;
use clauses::Clauses;
use closures::OnRequest;
pub use processes::Generated;
use report::SOURCE_IS_WRONG;
pub use report::{Certificate, Refinement, Report};
use server::Shared;
use std::path::PathBuf;
use suki_ir::dataflow::Dataflow;
use suki_ir::{Clause, Kind, LocationKind, Op, OperatorId, Program};
use suki_meaning::refine::run_diagram;
use suki_meaning::{Bounds, Budget, InterpretError, Verdict};
use suki_supervisor::Ending;
use suki_verification::Checked;

/// Clients, requests of all of them, and beats of each timer where generated code is compared with the program's meaning.
const CLIENTS: usize = 3;
const REQUESTS: usize = 24;
const BEATS: u32 = 8;
/// The default of `--states`.
const STATES: usize = 20_000;
/// The number of operators above which the clauses get proportionally fewer states by default, because each state takes longer.
const SMALL_PROGRAM: usize = 32;

/// Check that a program satisfies its workload and that its plan refines it: by the certificate, by bounded model checking, and by
/// simulation under faults
#[derive(Debug, clap::Args)]
#[group(id = "verify")]
pub struct Args {
    /// The program (.ir); `-` reads standard input. With --source: a certificate written by `--emit certificate`
    #[arg(value_name = "FILE")]
    file: PathBuf,

    /// Only check the certificate in FILE, against this source program and --plan
    #[arg(long, value_name = "FILE.ir", requires = "plan")]
    source: Option<PathBuf>,

    /// Verify this plan instead of searching for one; it has no certificate, and is not simulated
    #[arg(long, value_name = "PLAN.ir")]
    plan: Option<PathBuf>,

    /// What to plan with.
    #[command(flatten)]
    search: Search,

    /// Number of requests in the model checks, each from a different client
    #[arg(long, value_name = "N", default_value_t = 2)]
    requests: u32,

    /// Number of times that each timer fires in the model checks
    #[arg(long, value_name = "N", default_value_t = 1)]
    beats: u32,

    /// A process or member that may crash at any time, together with its helpers, or the location of the clients, of which any one may
    /// crash; may be repeated
    #[arg(long, value_name = "NAME|NAME[MEMBER]")]
    crash: Vec<String>,

    /// Number of states that each model check explores; refinement then switches to random schedules [default: 20000, and fewer
    /// for the clauses of a large program]
    #[arg(long, value_name = "N")]
    states: Option<usize>,

    /// The former name of --states
    #[arg(long, value_name = "N", hide = true, conflicts_with = "states")]
    budget: Option<usize>,

    /// Number of random schedules
    #[arg(long, value_name = "N", default_value_t = 100)]
    schedules: usize,

    /// Number of schedules on which the source's generated code is compared with the reference interpreter, turn by turn
    #[arg(long, value_name = "N", default_value_t = 20)]
    compare: u64,

    /// Number of simulation seeds for the source and the plan; 0 skips simulation
    #[arg(long, value_name = "N", default_value_t = 100)]
    seeds: u64,

    /// Write a counterexample, if one is found, to this file as an SVG diagram
    #[arg(long, value_name = "FILE.svg")]
    diagram: Option<PathBuf>,

    /// Build profile
    #[arg(long, value_name = "PROFILE", default_value = "dev")]
    build: Profile,
}

/// Runs the checks in turn, and reports what each has covered.
pub fn run(args: &Args, ui: &Ui) -> Result<(), Problem> {
    if let (Some(source), Some(plan)) = (&args.source, &args.plan) {
        return certificate::run(&args.file, source, plan, &args.search.colocate, ui);
    }
    let source = read::source(&args.file)?;
    if let Some(states) = args.budget {
        let help = format!("use `--states {states}`, or `--max-machines` to limit the machines of the plan");
        ui.warning("--budget is the former name of --states: it counts states, not machines", &help);
    }
    args.diagram.as_deref().map_or(Ok(()), |path| super::deliver::check_file("--diagram", path))?;
    let name = read::stem(&args.file);
    let text = Text::new(&source.name, &source.text);
    let written = read::usable(&text, "verify", ui)?;
    let help = "its replies are not known here; `verify CERTIFICATE --source FILE --plan PLAN` checks a plan";
    super::connectors::refuse_ask(&written, "verify", help)?;
    // A job that ends by itself needs no workload, because its simulation reads its files.
    let has_input = written.operators.iter().any(|it| matches!(it.op, Op::Input { .. } | Op::Read { .. }));
    if has_input && !read::is_driven(&written) && Ending::of(&written) != Some(Ending::ByItself) {
        return Err(Problem::failed(format!("cannot verify {name}: it has no workload")).help(read::WORKLOAD_HELP));
    }
    let request = FileRequest::of(source, &written, &args.search, ui)?;
    let program = if written.is_placed() { written.without_placement() } else { written.clone() };
    let crashes = args.crash.iter().map(|who| crash(&program, who, args.requests));
    let crashes = crashes.collect::<Result<Vec<_>, Problem>>()?.concat();
    let (plan, certificate, found) = match &args.plan {
        Some(path) => (read::usable(&read::source(path)?, "verify", ui)?, Certificate::Absent, None),
        None => {
            let found = request.plan()?;
            let Checked { instances, placements } = found.checked();
            (found.program().clone(), Certificate::Accepted { instances, placements }, Some(found))
        }
    };

    warn_of_undriven_inputs(&written, ui);
    let to_simulate = match &found {
        None => Err("a plan from --plan is not simulated; pass its file to `suki-opt simulate --plan source`"),
        Some(_) if args.seeds == 0 => Err("--seeds is 0"),
        Some(plan) => {
            simulate::check_program(&written, &text, &name, ui)?;
            Ok(simulate::Planned { file: &args.file, program: &written, text: &text, request: &request, plan })
        }
    };

    let (clauses, refinement, generated) =
        interpret(args, &without_unused(program), &without_unused(plan), &text, crashes, ui)?;
    let (simulation, simulation_skipped) = match to_simulate {
        Err(why) => (None, Some(why)),
        Ok(_) if clauses.violation.is_some() => (None, Some(SOURCE_IS_WRONG)),
        Ok(_) if refinement.violation.is_some() => (None, Some("the plan does not refine the source")),
        Ok(planned) => (Some(simulate::of_both(&planned, &args.search, args.seeds, args.build, ui)?), None),
    };
    let has_timers = written.operators.iter().any(|it| matches!(it.op, Op::Interval { .. } | Op::Random { .. }));
    let report = Report {
        program: name.clone(),
        certificate,
        clauses,
        refinement,
        generated,
        simulation,
        simulation_skipped,
        has_timers,
    };
    ui.show(&report)?;
    if let Some(failed) = report.failed_seed() {
        diagram::write(args.diagram.as_deref(), || failed.diagram())?;
    }
    match report.wrong() {
        Some(why) => Err(Problem::failed(format!("{name}: {why}"))),
        None if !report.has_checked_behavior() => {
            Err(Problem::failed(format!("cannot verify {name}: every check of its behavior was skipped"))
                .help("the report gives the reasons; use `--requests`, `--compare` or `--seeds` above 0"))
        }
        None => Ok(()),
    }
}

/// Warns of each input that the workload leaves out, because no check covers the operators behind it.
fn warn_of_undriven_inputs(program: &Program, ui: &Ui) {
    let clauses = || program.workload.iter().flat_map(|workload| &workload.clauses);
    for operator in &program.operators {
        if let Op::Input { port: input, .. } = &operator.op
            && !clauses().any(|clause| matches!(clause, Clause::Drive { port, .. } if port == input))
        {
            let help = format!("add `drive({input:?}, |i, rng| ..)` to the workload");
            ui.warning(&format!("no check sends a request to the input {input:?}"), &help);
        }
    }
}

/// Runs the checks that use the reference interpreter: the clauses, refinement, and the comparison with generated code.
fn interpret(
    args: &Args,
    program: &Program,
    plan: &Program,
    text: &Text,
    crashes: Vec<(String, u32)>,
    ui: &Ui,
) -> Result<(Clauses, Refinement, Generated), Problem> {
    let server = Shared::start(&args.file, "closures", program, text, args.build, ui)?;
    let mut closures = OnRequest::of(server.clone(), program, text, ui)?;
    let bounds = bounds(args, program, crashes, &closures)?;
    let (requests, states) = (bounds.inputs.len() as u32, args.budget.or(args.states));
    let states_max = states.unwrap_or(STATES * SMALL_PROGRAM / program.operators.len().max(SMALL_PROGRAM));
    let numbers = generate::numbers(program, text, &cache::root(), ui)?;
    let failed = |trouble| troubled(&read::stem(&args.file), &trouble);
    let clauses = ui
        .during("checking the clauses of the workload", || {
            clauses::check(program, &bounds, states_max, &numbers.0, &mut closures)
        })
        .map_err(failed)?;
    if let Some(found) = &clauses.counterexample {
        diagram::write(args.diagram.as_deref(), || run_diagram(&found.why, &found.run))?;
        let refinement = Refinement::skipped(SOURCE_IS_WRONG.into(), requests, args.beats);
        let generated = Generated::skipped(SOURCE_IS_WRONG.into());
        return Ok((clauses, Refinement { crashes: args.crash.clone(), ..refinement }, generated));
    }
    if closures.lacks_any(plan) {
        let (plan, text) = super::plan::plan_text(plan, text.clone(), "verify", ui)?;
        let server = Shared::start(&args.file, "plan-closures", &plan, &text, args.build, ui)?;
        closures.add_plan(server, &plan, &text, ui)?;
    }
    let budget = Budget { pairs_max: states.unwrap_or(STATES), schedules: args.schedules, ..Budget::default() };
    let verdict = ui.during("checking that the plan refines the source", || {
        refinement::check(program, plan, &bounds, budget, &mut closures)
    });
    let refinement = match &verdict {
        Ok((verdict, sets)) => Refinement { sets: *sets, ..Refinement::of(verdict, requests, args.beats) },
        // What a program defines in Rust may be beyond the interpreter, and simulations run it all the same.
        Err(trouble) if trouble.needs_compiled_code() => Refinement::skipped(trouble.to_string(), requests, args.beats),
        Err(trouble) => return Err(troubled(&read::stem(&args.file), trouble)),
    };
    if let Ok((Verdict::Violated(violation), _)) = &verdict {
        diagram::write(args.diagram.as_deref(), || violation.diagram())?;
    }
    let bounds = comparison_bounds(program, &closures);
    let generated =
        processes::check(&server, program, numbers, &bounds, args.compare, &mut closures, ui).map_err(failed)?;
    Ok((clauses, Refinement { crashes: args.crash.clone(), ..refinement }, generated))
}

/// Removes the streams on which no output or effect depends, because their closures are not compiled. Inputs stay, and so do the
/// network operators that clients send them over.
fn without_unused(mut program: Program) -> Program {
    let is_input = |id: OperatorId| matches!(program.operator(id).op, Op::Input { .. });
    let mut kept = Dataflow::of(&program, &suki_ir::infer(&program).0).order;
    kept.extend(program.operator_ids().filter(|id| {
        let operator = program.operator(*id);
        is_input(*id) || operator.op.kind() == Kind::Hop && is_input(operator.inputs[0])
    }));
    kept.sort_unstable();
    kept.dedup();
    if kept.len() == program.operators.len() {
        return program;
    }
    program.operators = kept.iter().map(|id| program.operator(*id).clone()).collect();
    for input in program.operators.iter_mut().flat_map(|operator| &mut operator.inputs) {
        *input = OperatorId::new(kept.partition_point(|id| *id < *input));
    }
    suki_ir::canonicalize(program)
}

/// Returns the bounds under which generated code is compared with the interpreter: many requests, and a crash.
fn comparison_bounds(program: &Program, closures: &OnRequest) -> Bounds {
    let mut inputs = vec![Vec::new(); CLIENTS];
    for i in 0..REQUESTS {
        match closures.element(i as u64) {
            Ok(element) => inputs[i % CLIENTS].push(element),
            Err(_) => break,
        }
    }
    let crashes: Vec<(String, u32)> = program
        .locations
        .iter()
        .zip(program.location_ids())
        .filter(|(location, _)| matches!(location.kind, LocationKind::Process | LocationKind::Cluster { .. }))
        .flat_map(|(location, at)| (0..program.members(at)).map(|member| (location.name.clone(), member)))
        .collect();
    let randoms = vec![0, 1, 2, 3];
    Bounds { inputs, beats_max: BEATS, randoms, crashes, crashes_max: 1, ..Bounds::default() }
}

/// What may happen from outside.
fn bounds(
    args: &Args,
    program: &Program,
    crashes: Vec<(String, u32)>,
    closures: &OnRequest,
) -> Result<Bounds, Problem> {
    let mut inputs = Vec::new();
    for i in 0..u64::from(args.requests) {
        match closures.element(i) {
            Ok(element) => inputs.push(vec![element]),
            Err(_) if !read::is_driven(program) => break,
            Err(trouble) => return Err(troubled("workload", &trouble)),
        }
    }
    let crashes_max = u32::try_from(args.crash.len()).unwrap_or(u32::MAX);
    let fused = args.search.colocate.iter().map(|group| group.0.clone()).collect();
    Ok(Bounds { inputs, beats_max: args.beats, randoms: vec![0, 1], crashes, crashes_max, fused, ..Bounds::default() })
}

/// Parses `leader`, `acceptors[1]` or `clients`, and lists the members that it names. Each of the `requests` has its own client.
fn crash(program: &Program, who: &str, requests: u32) -> Result<Vec<(String, u32)>, Problem> {
    let (name, member) = match who.strip_suffix(']').and_then(|who| who.split_once('[')) {
        Some((name, number)) => (name, number.parse().ok()),
        None => (who, Some(0)),
    };
    let known = program.location_named(name).map(|at| (&program.location(at).kind, at));
    match (known, member) {
        (Some((LocationKind::Process | LocationKind::Cluster { .. }, at)), Some(member))
            if member < program.members(at) =>
        {
            Ok(vec![(name.to_string(), member)])
        }
        (Some((LocationKind::External, _)), _) if name == who => {
            Ok((0..requests).map(|client| (name.to_string(), client)).collect())
        }
        _ => Err(Problem::could_not_run(format!(
            "--crash: `{who}` is not a process, a cluster member or the location of the clients"
        ))),
    }
}

fn troubled(name: &str, trouble: &InterpretError) -> Problem {
    Problem::failed(format!("{name} could not be interpreted: {trouble}"))
}
