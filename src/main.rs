//! `suki-opt`: reads a program, finds a better plan for it, checks the plan's certificate, and says what was found.
//!
//! **Scope**: the command line ([`cli`]), its commands ([`cmd`]), and the layers that they share, from [`service`] down to [`ui`].
//! `ARCHITECTURE.md` describes the layers.
//! **Out of scope**: how a plan is found, priced or checked: `suki-driver`.

mod args;
mod build;
mod cli;
mod cmd;
mod input;
mod output;
mod planning;
mod problem;
mod report;
mod service;
mod simulation;
mod text;
mod ui;

use std::process::ExitCode;

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> ExitCode {
    ui::defect::install();
    let args = cli::parse();
    let (format, color) = (args.voice.message_format, args.voice.color);
    let run = move || {
        let ui = ui::Ui::new(format, color);
        let done = match &args.verb {
            Some(verb) => verb.run(&ui),
            None => cmd::plan::run(&args.plan, &ui),
        };
        match done {
            Ok(()) => problem::Exit::Done,
            Err(problem) => {
                ui.problem(&problem);
                problem.exit
            }
        }
    };
    let worker = std::thread::Builder::new().name("suki-opt".into()).stack_size(suki_driver::STACK_BYTES).spawn(run);
    let exit = match worker {
        // The hook has ended the process before a panic gets here.
        Ok(worker) => worker.join().unwrap_or(problem::Exit::CouldNotRun),
        Err(error) => {
            let problem = problem::Problem::could_not_run(format!("cannot start a thread: {error}"))
                .help("raise the limit on virtual memory (`ulimit -v`) or on processes (`ulimit -u`)");
            ui::Ui::new(format, color).problem(&problem);
            problem.exit
        }
    };
    ExitCode::from(exit as u8)
}
