//! The input generator and the timely programs of `benches/timely.sh`.
//!
//! ```text
//! timely-baseline generate INPUT
//! timely-baseline PROGRAM [TIMELY_FLAGS..]
//! ```
//!
//! Each program has the same closures, input file and result as the `.ir` program beside this crate. All files are in the working
//! directory.

mod count;
mod files;
mod generate;
mod ranks;
mod search;

use std::process::ExitCode;
use timely::worker::Worker;

const USAGE: &str = "usage: timely-baseline generate words|keys|graph|links|path
       timely-baseline words|combined-words|keys|search|ranks [TIMELY_FLAGS..]";

fn main() -> ExitCode {
    let args: Vec<String> = std::env::args().skip(1).collect();
    let result = match args.split_first() {
        Some((command, [input])) if command == "generate" => generate::write(input),
        Some((program, flags)) => run(program, flags),
        None => Err(USAGE.into()),
    };
    result.inspect_err(|why| eprintln!("error: {why}")).map_or(ExitCode::FAILURE, |()| ExitCode::SUCCESS)
}

/// Runs the workers of this process until the program has ended.
fn run(name: &str, flags: &[String]) -> Result<(), String> {
    let program: fn(&mut Worker) = match name {
        "words" => count::words,
        "combined-words" => count::combined_words,
        "keys" => count::keys,
        "ranks" => ranks::ranks,
        "search" => search::search,
        _ => return Err(USAGE.into()),
    };
    timely::execute_from_args(flags.iter().cloned(), program)?.join().into_iter().collect()
}
