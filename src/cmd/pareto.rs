//! `suki-opt pareto`: plans of which none is better than another in everything.

mod choice;

use crate::args::{Goal, Search};
use crate::input::read;
use crate::output::{Output, destination::write};
use crate::planning::request::{FileRequest, goal};
use crate::problem::Problem;
use crate::report::Front;
use crate::text::counted;
use crate::ui::Ui;
use crate::ui::front::chart;
use std::path::PathBuf;
use suki_driver::front::{self, Point};
use suki_driver::{CheckedPlan, PlanError};

/// Print the Pareto front of plans over throughput, latency, machines and price
#[derive(Debug, clap::Args)]
#[group(id = "pareto")]
pub struct Args {
    /// The program (.ir or JSON); `-` reads standard input
    #[arg(value_name = "FILE")]
    file: PathBuf,

    /// What to plan with, and which of the plans to choose.
    #[command(flatten)]
    search: Search,

    /// Write a chart of throughput against machines
    #[arg(long, value_name = "FILE.svg")]
    svg: Option<PathBuf>,

    /// Write the chosen plan as a program
    #[arg(long, value_name = "FILE.ir")]
    ir: Option<PathBuf>,

    /// Write every plan as a program, together with its certificate
    #[arg(long, value_name = "FOLDER")]
    plans: Option<PathBuf>,
}

/// Plans, leaves out what is beaten, chooses.
pub fn run(args: &Args, ui: &Ui) -> Result<(), Problem> {
    args.plans.as_deref().map_or(Ok(()), |folder| Output::RESULTS.check(folder))?;
    let mut file = FileRequest::read(&args.file, &args.search, ui)?;
    // The members are placed for the goal, and queues and traffic stay those of its load. Plans of all kinds are looked for.
    let all = Search {
        objective: Goal::Throughput,
        max_latency: None,
        min_throughput: None,
        max_price: None,
        ..args.search.clone()
    };
    file.request.change(|options| options.goal = goal(&all));
    let target = &file.request.options().target;
    let most = file.plan()?;
    let points = points(&most, &args.search, ui).map_err(|error| file.problem(error))?;
    let is_within_budget = |point: &Point| point.machines <= most.outcome().machines_max.into();
    let mut points = front::front(points.into_iter().filter(is_within_budget).collect());
    choice::choose(&args.search, &mut points);
    let front = Front {
        program: read::stem(&args.file),
        target: target.name.clone(),
        flush: args.search.flush().as_str(),
        points,
    };
    deliver(args, &front, ui)?;
    ui.show(&front)?;
    let chosen = front.points.iter().find(|point| point.chosen).ok_or_else(|| {
        Problem::failed(format!("no plan for {} meets all constraints", front.program))
            .help("the table shows the plans that were found")
    })?;
    args.ir.as_ref().map_or(Ok(()), |path| write(path, &readable(&chosen.text)))
}

/// Returns the text of a `plan` with the attributes that accept its losses.
fn readable(plan: &str) -> String {
    suki_ir::check::with_losses_accepted(&suki_ir::parse(plan).0).to_string()
}

/// Plans for all budgets, those that answer sooner, and the one that `search` asks for.
fn points(most: &CheckedPlan, search: &Search, ui: &Ui) -> Result<Vec<Point>, PlanError> {
    let live = ui.live();
    let budgets = front::budgets(most);
    live.say(&format!("planning for {}", counted(budgets.len(), "budget")));
    let mut points = front::plans(most, &budgets)?;
    let request = most.request();
    for (position, machines) in (1..).zip(budgets.into_iter().chain([most.outcome().machines_max])) {
        live.say(&format!("minimizing latency with {machines} machines"));
        if points[..position].iter().any(|smaller| smaller.beats(&points[position])) {
            continue;
        }
        let sooner = front::sooner(request, &points, machines, &points[position])?;
        points.extend(sooner);
    }
    if search.max_latency.is_some() || search.min_throughput.is_some() || search.max_price.is_some() {
        points.extend(request.plan_if_any(&goal(search))?.as_ref().map(Point::of));
    }
    Ok(points)
}

/// Writes the files that were asked for.
fn deliver(args: &Args, front: &Front, ui: &Ui) -> Result<(), Problem> {
    if let Some(path) = &args.svg {
        write(path, &chart(front))?;
    }
    let Some(folder) = &args.plans else { return Ok(()) };
    let mut files = Vec::new();
    for point in &front.points {
        let name = format!("{}-machines-{:.0}-per-s", point.machines, point.per_s());
        files.push((format!("{name}.ir"), readable(&point.text)));
        if let Some(certificate) = &point.certificate {
            let json = serde_json::to_string(certificate).map_err(|error| Problem::failed(error.to_string()))?;
            files.push((format!("{name}.certificate"), json));
        }
    }
    Output::RESULTS.write(folder, &files.into_iter().collect(), ui)
}
