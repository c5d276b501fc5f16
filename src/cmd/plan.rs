//! `suki-opt plan`, the default command: from a file to a checked plan.

mod as_placed;
mod deliver;
mod terraform;
mod watch;

use crate::args::{Emit, Form, Product, Search};
use crate::build::{cache, generate};
use crate::input::read;
use crate::planning::printed::as_text;
use crate::planning::recheck;
use crate::planning::request::FileRequest;
use crate::problem::Problem;
use crate::report::{Limit, Report, Suggestion};
use crate::text::{Text, counted};
use crate::ui::{PlanPage, Ui, html, machines};
use deliver::Made;
use std::path::{Path, PathBuf};
use suki_driver::costed::Cost;
use suki_driver::{CheckedPlan, CostedProgram, explain, front};
use suki_ir::check::with_losses_accepted;
use suki_ir::{Program, view};

/// Find a plan that spreads a program over more machines, and print its summary or generate its code
///
/// `suki-opt FILE` is short for `suki-opt plan FILE`. An independent checker validates every plan. All figures are predictions:
/// `suki-opt bench` measures them.
#[derive(Debug, clap::Args)]
#[group(id = "plan")]
pub struct Args {
    /// The program (.ir or JSON); `-` reads standard input
    // A verb does without, so that clap has none to give.
    #[arg(value_name = "FILE", required = true)]
    file: Option<PathBuf>,

    /// Outputs, separated by commas: plan, ir, json, certificate, egraph, cost, machines, dot, mermaid, svg, html, rust, terraform.
    /// `KIND=PATH` writes an output to a file
    #[arg(long, value_name = "KIND[=PATH]", value_delimiter = ',', default_value = "plan")]
    pub emit: Vec<Emit>,

    /// Path for the output that has no `=PATH`; a directory for `rust`
    #[arg(short, long, value_name = "PATH")]
    pub out: Option<PathBuf>,

    /// Kind of workspace that `--emit rust` generates [default: programs]
    #[arg(long = "as", value_name = "WHAT")]
    pub form: Option<Form>,

    /// Skip the search, and predict the performance of FILE with the helpers and partitions that it states
    #[arg(long, conflicts_with_all = ["objective", "max_latency", "min_throughput", "max_price", "survive", "time_limit", "prove", "colocate"])]
    as_placed: bool,

    /// Plan again whenever the program or one of its imports changes
    #[arg(long)]
    watch: bool,

    /// List the rewrite rules that the plan uses, and how often
    #[arg(long)]
    verbose: bool,

    /// What to plan with.
    #[command(flatten)]
    pub search: Search,
}

impl Args {
    /// Returns the arguments that write the workspace of `file` to `directory`, and then print the summary.
    pub fn for_workspace(file: &Path, directory: &Path, form: Option<Form>, search: Search) -> Self {
        let emit =
            vec![Emit { kind: Product::Rust, path: Some(directory.into()) }, Emit { kind: Product::Plan, path: None }];
        Self { file: Some(file.into()), emit, out: None, form, as_placed: false, watch: false, verbose: false, search }
    }

    /// The program; clap has seen to it that there is one.
    pub fn file(&self) -> &Path {
        self.file.as_deref().unwrap_or(Path::new("-"))
    }
}

/// Reads, plans, checks, and delivers what was asked for.
pub fn run(args: &Args, ui: &Ui) -> Result<(), Problem> {
    let emits = deliver::places(args)?;
    if args.watch { watch::watch(args, ui, || once(args, &emits, ui)) } else { once(args, &emits, ui) }
}

/// Writes the workspace of the file as it is written, without a search.
pub fn generate_as_written(args: &Args, ui: &Ui) -> Result<(), Problem> {
    let emits = deliver::places(args)?;
    let source = read::source(args.file())?;
    let program = read::usable(&source, "generate code for", ui)?;
    deliver::deliver(&emits[0], &workspace(&program, &source, &source.name, args, ui)?, args.file(), ui)
}

/// Generates the workspace of `program`, which was parsed from `text`. `name` is that of the user's file.
fn workspace(program: &Program, text: &Text, name: &str, args: &Args, ui: &Ui) -> Result<Made, Problem> {
    let form = args.form.unwrap_or(Form::Programs);
    if program.has_rejoin() && form == Form::Programs {
        ui.warning(
                    "the workspace has no `deploy/`: files for Compose, Kubernetes or systemd cannot create `#[rejoin]` members",
                    "use `suki-opt deploy` or `suki-opt run`; its README.md shows how to start the processes yourself",
                );
    } else if let Some(why) = suki_codegen::deploy::static_obstacle(program).filter(|_| form == Form::Programs) {
        ui.say(&format!("the workspace has no files for Compose or Kubernetes, because {why}; use `suki-opt deploy`"));
    }
    let mut files = generate::planned(program, text, form, &cache::root(), ui)?;
    cache::tell_apart(&read::stem(Path::new(name)), &mut files);
    Ok(Made::Workspace(files))
}

fn once(args: &Args, emits: &[Emit], ui: &Ui) -> Result<(), Problem> {
    if args.as_placed {
        return as_placed::run(args, emits, ui);
    }
    let has = |kind: Product| emits.iter().any(|emit| emit.kind == kind);
    let mut search = args.search.clone();
    if has(Product::Terraform) {
        if !(search.durable && search.tls) {
            ui.say(
                "planning with --durable and --tls, because the nodes of `--emit terraform` are for what `deploy` runs",
            );
        }
        (search.durable, search.tls) = (true, true);
    }
    let file = FileRequest::read(args.file(), &search, ui)?;
    let plan = file.plan()?;
    let products: Vec<Made> =
        emits.iter().map(|emit| product(emit.kind, &plan, &file, args, ui)).collect::<Result<_, Problem>>()?;
    emits.iter().zip(&products).try_for_each(|(emit, product)| deliver::deliver(emit, product, args.file(), ui))
}

fn product(kind: Product, plan: &CheckedPlan, file: &FileRequest, args: &Args, ui: &Ui) -> Result<Made, Problem> {
    let costed = || CostedProgram::plan(plan);
    Ok(Made::Text(match kind {
        Product::Plan => {
            let next = if ui.is_short() { Vec::new() } else { next(plan, file, ui) };
            let obstacle = if ui.is_short() { None } else { Limit::foremost(plan, &|| file.sources()) };
            let report = Report { obstacle, ..Report::of(plan, file.name(), file.warnings, next) };
            ui.render(&PlanPage { plan, report: &report, verbose: args.verbose })
        }
        Product::Ir if plan.goal().keeps_closures => {
            recheck::stamped(&read::program(&file.source()).program, plan.program(), Some(plan.certificate()))
        }
        Product::Ir => suki_ir::text::wrap_long_lines(&format!("{:#}", with_losses_accepted(plan.program()))),
        Product::Json => suki_ir::json::write(&with_losses_accepted(plan.program())),
        Product::Certificate => plan.certificate_json() + "\n",
        Product::Egraph => plan.egraph_json().map_err(|error| file.problem(error))? + "\n",
        Product::Cost => ui.render(&[Cost::of("program", &CostedProgram::source(plan)), Cost::of("plan", &costed())]),
        Product::Machines => machines::svg(plan),
        Product::Dot => view::dot::dot(&costed().picture()),
        Product::Mermaid => view::mermaid::mermaid(&costed().picture()),
        Product::Svg => view::svg::svg(&costed().picture()),
        Product::Html => {
            let live = ui.live();
            let budgets = front::few_budgets(plan);
            live.say(&format!("planning for {}", counted(budgets.len(), "budget")));
            let points = front::plans(plan, &budgets).map_err(|error| file.problem(error))?;
            let report = Report::of(plan, file.name(), file.warnings, Vec::new());
            html::page(plan, &report, &front::front(points), file.sources().as_ref())
        }
        Product::Terraform => terraform::file(plan, &read::stem(Path::new(file.name())), ui)?,
        Product::Rust => {
            let (program, text) = as_text(plan, file.source(), "generate code for", ui)?;
            return workspace(&program, &text, file.name(), args, ui);
        }
    }))
}

/// Returns the changes that would bring most, in words.
fn next(plan: &CheckedPlan, file: &FileRequest, ui: &Ui) -> Vec<Suggestion> {
    let live = ui.live();
    live.say("evaluating alternatives");
    Suggestion::best(plan, &|| file.sources(), explain::next_steps(plan))
}
