//! The top-level command line. Without a command, the arguments are those of `plan`.

mod help;
mod verbs;

use crate::args::Voice;
use crate::cmd::plan;
use clap::error::ErrorKind;
use clap::parser::ValueSource;
use clap::{ColorChoice, Command, CommandFactory, FromArgMatches, Id, Parser};
use std::ffi::OsString;
use std::path::Path;
use verbs::Verb;

/// An optimizing compiler for distributed programs
///
/// Without a command, reads a program, partitions and decouples it across more machines, and prints the best plan found with
/// its predicted throughput. A plan is printed only after an independent checker has accepted its certificate.
#[derive(Debug, Parser)]
#[command(version, after_help = EXIT_CODES, override_usage = USAGE)]
#[command(subcommand_negates_reqs = true, arg_required_else_help = true)]
pub struct Args {
    /// What else to do than to plan.
    #[command(subcommand)]
    pub verb: Option<Verb>,

    /// What to plan when there is no verb.
    #[command(flatten)]
    pub plan: plan::Args,

    /// How to speak.
    #[command(flatten)]
    pub voice: Voice,
}

const USAGE: &str = "suki-opt [OPTIONS] <FILE>\n       suki-opt <COMMAND> [ARGS]";
const EXIT_CODES: &str = "\
Exit codes: 0 success; 1 errors in the program, no plan or a failed check; 2 could not run.
Results go to standard output. Diagnostics and progress go to standard error.";

/// Returns the definition of the command line, with examples and headings.
pub fn command() -> Command {
    help::with_details(Args::command())
}

/// Parses the arguments of this process. Exits if they are invalid or ask for help.
pub fn parse() -> Args {
    let color = color_asked(std::env::args_os());
    // The layout of the help is computed only if something will be printed.
    let with_help = |_| help::with_overview(command()).color(color).get_matches();
    let mut command = Args::command().color(color);
    let first = std::env::args_os().nth(1).unwrap_or_default().to_string_lossy().into_owned();
    if let Some(verb) = intended_command(&first) {
        let message = format!("`{first}` is neither a command nor a file: did you mean `suki-opt {verb}`?");
        command.error(ErrorKind::InvalidSubcommand, message).exit();
    }
    let matches = command.try_get_matches_from_mut(std::env::args_os()).unwrap_or_else(with_help);
    let voice = ["message_format", "color", "Voice"];
    let given = |id: &Id| matches.value_source(id.as_str()) == Some(ValueSource::CommandLine);
    let misplaced = matches.ids().any(|id| !voice.contains(&id.as_str()) && given(id));
    if let (Some(verb), true) = (matches.subcommand_name(), misplaced) {
        let message = format!("only --message-format and --color may come before `{verb}`");
        command.error(ErrorKind::ArgumentConflict, message).exit();
    }
    let mut args = Args::from_arg_matches(&matches).unwrap_or_else(|error| error.exit());
    if let (Some(Verb::Deploy(deploy)), Some((_, matches))) = (&mut args.verb, matches.subcommand()) {
        deploy.note_given(matches);
    }
    args
}

/// Returns the command of which `word` is a misspelling. The parser would take such a word for the file to plan.
fn intended_command(word: &str) -> Option<&'static str> {
    let is_unknown = word.chars().all(char::is_alphabetic) && !Verb::NAMES.contains(&word) && !Path::new(word).exists();
    suki_ir::closest(word, Verb::NAMES.iter().copied()).filter(|_| is_unknown)
}

/// What `--color` says, before anything is parsed: errors of parsing must heed it too.
fn color_asked(args: impl Iterator<Item = OsString>) -> ColorChoice {
    let words: Vec<String> = args.map(|word| word.to_string_lossy().into_owned()).collect();
    let apart = words.windows(2).find(|pair| pair[0] == "--color").map(|pair| pair[1].as_str());
    let joined = words.iter().find_map(|word| word.strip_prefix("--color="));
    joined.or(apart).and_then(|word| word.parse().ok()).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_command_is_well_formed() {
        command().debug_assert();
        assert_eq!(suki_optimizer::limits::MACHINES_DEFAULT, 20, "the help of --max-machines says so");
    }

    #[test]
    fn color_is_known_before_parsing() {
        let check = |words: &[&str], expect| {
            assert_eq!(color_asked(words.iter().map(|word| word.into())), expect, "{words:?}");
        };
        check(&["x", "--color", "never"], ColorChoice::Never);
        check(&["x", "--color=always", "f"], ColorChoice::Always);
        check(&["x", "--color"], ColorChoice::Auto);
    }
}
