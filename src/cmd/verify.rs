//! `suki-opt verify`: checks the certificate of a plan, the clauses of the workload, that the plan refines its source, and simulations
//! of both. With `--source`, it checks only a stored certificate.

mod bounds;
mod certificate;
mod clauses;
mod closures;
mod outcome;
mod page;
mod processes;
mod refinement;
mod report;
mod schedules;
mod server;
mod verdict;

use crate::args::{Rates, Search};
use crate::build::cargo::Profile;
use crate::input::{connectors, constants, read};
use crate::output::destination;
use crate::planning::printed::{as_text, supplied_plan};
use crate::planning::request::FileRequest;
use crate::problem::Problem;
use crate::report::plan_hash;
use crate::simulation::{self, diagram};
use crate::text::Text;
use crate::ui::Ui;
use clauses::Clauses;
use closures::Compiled;
use outcome::Outcome;
pub use processes::Generated;
pub use report::{Certificate, Refinement, Report};
use server::Server;
use std::path::PathBuf;
use suki_ir::dataflow::Dataflow;
use suki_ir::{Clause, Kind, Op, OperatorId, Program};
use suki_meaning::refine::{Violation, run_diagram};
use suki_meaning::{InterpretError, Verdict};
use suki_supervisor::{Ending, StopSignal};
use suki_verification::Checked;

/// The most lines of the run before a panic.
const RUN_LINES_MAX: usize = 200;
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

    /// Verify this plan, or any other form of the program, instead of searching for one; it has no certificate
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
    /// crash; may be repeated [default: none in the model checks, and all in the random schedules]
    #[arg(long, value_name = "NAME|NAME[MEMBER]")]
    crash: Vec<String>,

    /// Number of states that each model check explores [default: 20000, and fewer for the clauses of a large program]
    #[arg(long, value_name = "N")]
    states: Option<usize>,

    /// Number of random schedules, each with its own requests, timer events and faults
    #[arg(long, value_name = "N", default_value_t = 100)]
    schedules: usize,

    /// Number of schedules on which the generated code of the source and of the plan is compared with the reference interpreter, turn by turn
    #[arg(long, value_name = "N", default_value_t = 20)]
    compare: u64,

    /// Number of simulation seeds for the source and the plan; 0 skips simulation [default: as many as take about ten seconds each, counted
    /// in steps]
    #[arg(long, value_name = "N")]
    seeds: Option<u64>,

    /// Declare to the simulation that N members of a location may crash or be cut off without any request being lost; may be repeated
    #[arg(long, value_name = "NAME=N")]
    survives: Vec<String>,

    /// Override a constant of the program and of --plan, for example to make a timeout expire in the checks; may be repeated
    #[arg(long, value_name = "CONST=VALUE", conflicts_with = "source")]
    set: Vec<String>,

    /// The seed of all random choices; the same seed repeats a run
    #[arg(long, value_name = "S", default_value_t = 0)]
    seed: u64,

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
    let texts = [&args.file].into_iter().chain(&args.plan).map(|path| read::source(path)).collect::<Result<_, _>>()?;
    let mut texts = constants::set_all(texts, &args.set)?;
    let (source, supplied) = (texts.remove(0), texts.pop());
    args.diagram.as_deref().map_or(Ok(()), |path| destination::check_file("--diagram", path))?;
    let name = read::stem(&args.file);
    let text = Text::new(&source.name, &source.text);
    let written = read::usable(&text, "verify", ui)?;
    let help = "its replies are not known here; `verify CERTIFICATE --source FILE --plan PLAN` checks a plan";
    connectors::refuse_ask(&written, "verify", help)?;
    // A job that ends by itself needs no workload, because its simulation reads its files.
    let has_input = written.operators.iter().any(|it| matches!(it.op, Op::Input { .. } | Op::Read { .. }));
    if has_input && !read::is_driven(&written) && Ending::of(&written) != Some(Ending::ByItself) {
        return Err(Problem::failed(format!("cannot verify {name}: it has no workload")).help(read::WORKLOAD_HELP));
    }
    let mut request = FileRequest::of(source, &written, &Search { rates: None, ..args.search.clone() }, ui)?;
    let program = if written.is_placed() { written.without_placement() } else { written.clone() };
    bounds::check_crashes(args, &program)?;
    simulation::check_survives(&args.survives, std::slice::from_ref(&written))?;
    warn_of_undriven_inputs(&written, ui);
    let (plan, certificate) = match supplied {
        Some(supplied) => {
            let plan = supplied_plan(supplied, &program, "verify", ui)?;
            connectors::refuse_ask(&plan.0, "verify", "its replies are not known here")?;
            (plan, Certificate::Absent)
        }
        None => {
            if Rates::are_counted(args.search.rates, args.search.profile.as_ref()) {
                request.count_rates(args.build, &StopSignal::listen()?)?;
            }
            let found = request.plan()?;
            let Checked { instances, placements } = found.checked();
            (as_text(&found, request.source(), "verify", ui)?, Certificate::Accepted { instances, placements })
        }
    };
    if args.seeds != Some(0) {
        simulation::check_program(&written, &text, &name, ui)?;
    }
    let mut report = Report {
        program: name.clone(),
        plan_hash: plan_hash(&plan.0),
        rates: args.plan.is_none().then(|| request.rates()),
        seed: args.seed,
        certificate,
        refinement: Refinement {
            property: "the plan refines the source",
            requests: if read::is_driven(&written) { args.requests } else { 0 },
            beats: args.beats,
            crashes: args.crash.clone(),
            ..Refinement::default()
        },
        has_timers: written.operators.iter().any(|it| matches!(it.op, Op::Interval { .. } | Op::Random { .. })),
        expects_answers: simulation::expects_answers(&written),
        is_plan_source: plan.0.without_inert_facts() == program.without_inert_facts(),
        suggestion: suki_ir::check::missing_agreement(&written),
        ..Report::default()
    };
    interpret(args, (program, &text), (plan.0.clone(), &plan.1), &mut report, ui)?;
    if report.failure().is_some() {
        report.skip_remaining();
    } else if args.seeds == Some(0) {
        report.simulation_skipped = Some("--seeds is 0");
    } else {
        let both = [(written, text), plan];
        let settings = simulation::Settings {
            first_seed: args.seed,
            seeds: args.seeds,
            survives: args.survives.clone(),
            durable: args.search.durable,
            ..Default::default()
        };
        report.simulation = Some(simulation::of_both(&args.file, both, &settings, args.build, ui)?);
    }
    ui.show(&report)?;
    if let Some(failed) = report.failed_seed() {
        diagram::write(args.diagram.as_deref(), || failed.diagram())?;
    }
    match report.outcome() {
        Outcome::Passed(_) => Ok(()),
        Outcome::Failed(why) => Err(Problem::failed(format!("{name}: {why}"))),
        Outcome::Inconclusive(why) => {
            Err(Problem::failed(format!("cannot verify {name}: {why}")).help(report.remedy()))
        }
    }
}

/// Warns of each input that the workload leaves out, because no check covers the operators behind it.
fn warn_of_undriven_inputs(program: &Program, ui: &Ui) {
    for operator in &program.operators {
        if let Op::Input { port: input, .. } = &operator.op
            && !program.clauses().any(|clause| matches!(clause, Clause::Drive { port, .. } if port == input))
        {
            let help = format!("add `drive({input:?}, |i, rng| ..)` to the workload");
            ui.warning(&format!("no check sends a request to the input {input:?}"), &help);
        }
    }
}

/// Runs the checks that use the reference interpreter, until one fails: the clauses, refinement, and the comparisons with generated code.
fn interpret(
    args: &Args,
    (source, source_text): (Program, &Text),
    (plan, plan_text): (Program, &Text),
    report: &mut Report,
    ui: &Ui,
) -> Result<(), Problem> {
    let source = without_unused(source);
    let source = &match Server::start(&args.file, "source", source.clone(), source_text, args.build, ui) {
        Err(problem) if server::lacks_serde(&problem) => {
            report.skip_interpreter(&server::why_lacks_serde(&problem, &source, source_text, ui));
            return Ok(());
        }
        started => started?,
    };
    let states_max = args.states.unwrap_or(STATES * SMALL_PROGRAM / source.program.operators.len().max(SMALL_PROGRAM));
    let check = || clauses::check(source, &bounds::explored(args, source)?, states_max);
    report.clauses = match ui.during("checking the clauses of the workload", check) {
        Ok(found) => found,
        Err(error) => Clauses { verdict: "violated", violation: Some(panicked(&error, report)?), ..Clauses::default() },
    };
    if let Some(found) = &report.clauses.counterexample {
        diagram::write(args.diagram.as_deref(), || run_diagram(&found.why, &found.run))?;
    }
    if report.failure().is_some() {
        return Ok(());
    }

    let plan =
        Some(without_unused(plan)).filter(|plan| plan.without_inert_facts() != source.program.without_inert_facts());
    let plan = plan.map(|plan| Server::start(&args.file, "plan", plan, plan_text, args.build, ui)).transpose()?;
    let plan = plan.as_ref().unwrap_or(source);
    match refine(args, Compiled { source, plan }, report, ui) {
        Ok(None) => {}
        Ok(Some(violation)) => diagram::write(args.diagram.as_deref(), || violation.diagram())?,
        Err(error) if error.needs_compiled_code() => report.refinement.skip(error.to_string()),
        Err(error) => {
            (report.refinement.verdict, report.refinement.violation) = ("violated", Some(panicked(&error, report)?))
        }
    }

    let compare = |plan, server, report: &mut Report| {
        processes::check(plan, server, source, args, ui).or_else(|error| {
            panicked(&error, report).map(|run| Generated {
                plan,
                verdict: "different",
                difference: Some(run),
                ..Generated::default()
            })
        })
    };
    if report.failure().is_none() {
        report.generated = compare("source", source, report)?;
    }
    if report.failure().is_none() {
        report.generated_plan = compare("optimised", plan, report)?;
    }
    Ok(())
}

/// Explores the states of the plan, and then runs the random schedules. Returns the first violation.
fn refine(
    args: &Args,
    compiled: Compiled,
    report: &mut Report,
    ui: &Ui,
) -> Result<Option<Box<Violation>>, InterpretError> {
    let bounds = bounds::explored(args, compiled.source)?;
    let explore = || refinement::check(compiled, &bounds, args.states.unwrap_or(STATES));
    let (verdict, sets) = ui.during("checking that the plan refines the source", explore)?;
    let lacks_replies = matches!(verdict, Verdict::Proven { .. })
        && !clauses::has_reply(compiled.source, &sets, args.states.unwrap_or(STATES))?;
    report.refinement.add_explored(&verdict, sets.len(), lacks_replies);
    match verdict {
        Verdict::Violated(violation) => return Ok(Some(violation)),
        Verdict::Proven { pairs: 1 } if bounds.inputs.is_empty() => {
            report.refinement.skip(if args.requests == 0 { "--requests is 0" } else { "no workload sends requests" });
            return Ok(None);
        }
        Verdict::Proven { .. } | Verdict::Sampled { .. } => {}
    }
    let bounds = bounds::scheduled(args, &compiled.source.program, &compiled.plan.program);
    let replayed = ui.during("replaying random schedules of the plan", || schedules::check(compiled, &bounds, args))?;
    report.refinement.add_replayed(&replayed);
    if let Some(text) =
        report.refinement.violation.as_mut().filter(|_| compiled.source.has_ids && !compiled.plan.has_ids)
    {
        text.push_str(
            "note: the plan has no `UniqueIds`, so it is compared with a source that issues 1, 2, 3 and so on\n",
        );
    }
    report.coverage = replayed.coverage;
    Ok(replayed.violation)
}

/// Records a panic, and returns it as a counterexample. Any other error ends the command.
fn panicked(error: &InterpretError, report: &mut Report) -> Result<String, Problem> {
    if !error.is_panic() {
        return Err(Problem::failed(format!("{} could not be interpreted: {error}", report.program)));
    }
    report.panic = Some(error.to_string());
    let earlier = error.run().len().saturating_sub(RUN_LINES_MAX);
    let mut lines = vec![error.to_string()];
    lines.extend((!error.run().is_empty()).then(|| "the run:".into()));
    lines.extend((earlier > 0).then(|| format!("  (earlier steps: {earlier})")));
    lines.extend(error.run()[earlier..].iter().map(|line| format!("  {line}")));
    Ok(lines.join("\n") + "\n")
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
