//! `suki-opt explain`: the page of an error code or of a rule, or why the plan of a program is as it is.

mod code;

use crate::args::Search;
use crate::planning::request::FileRequest;
use crate::problem::Problem;
use crate::report::Explanation;
use crate::text::did_you_mean;
use crate::ui::Ui;
use std::path::Path;
use suki_ir::Code;
use suki_rewrites::rules;

/// Explain an error code, a rewrite rule or a plan
///
/// `suki-opt explain S0010` shows the cause of an error, an example and the fix.
///
/// `suki-opt explain partition` shows a rule, its conditions, why it holds, and a counterexample without the
/// conditions. It also names the rule's theorem, check and test cases in the sources of suki-opt. `suki-opt explain join` shows all rules about an operator.
///
/// `suki-opt explain FILE` shows the bottleneck of the plan and its obstacles. It also predicts the gain of changes such as
/// adding a fact, removing a constraint or using more machines. With a LOCATION or OPERATOR, it first shows the rules that
/// placed those operators.
#[derive(Debug, clap::Args)]
#[group(id = "explain")]
pub struct Args {
    /// An error code such as S0010, a rule such as partition, an operator such as join, or a program (.ir)
    #[arg(value_name = "CODE|NAME|FILE")]
    what: String,

    /// With a program: explain only this stream, or this location of the program or its plan
    #[arg(value_name = "LOCATION|OPERATOR")]
    place: Option<String>,

    /// With a program: also print each rule that the plan uses, with its conditions
    #[arg(long)]
    verbose: bool,

    /// What to plan with.
    #[command(flatten)]
    search: Search,
}

/// Finds what is asked for and puts it on standard output.
pub fn run(args: &Args, ui: &Ui) -> Result<(), Problem> {
    let text = match (Code::find(&args.what), &args.place) {
        (None, None) if args.what.starts_with(RULE) => rule(&args.what[RULE.len()..], ui)?,
        (Some(found), None) => code::page(found, ui).ok_or_else(|| unknown(&args.what))?,
        _ if is_file(&args.what) => plan(args, ui)?,
        _ => rules_about(&args.what, ui).ok_or_else(|| unknown(&args.what))?,
    };
    ui.write(&text)
}

/// Plans the program, and explains the plan: all of it, or one place.
fn plan(args: &Args, ui: &Ui) -> Result<String, Problem> {
    let (file, place) = (FileRequest::read(Path::new(&args.what), &args.search, ui)?, args.place.as_deref());
    let plan = file.plan()?;
    let live = ui.live();
    live.say("evaluating alternatives");
    let explanation = Explanation::of(&plan, file.name(), &|| file.sources(), place).map_err(|unknown| {
        Problem::could_not_run(unknown.to_string()).help(did_you_mean(&unknown.name, "available", &unknown.known))
    })?;
    Ok(ui.render(&Explanation { verbose: args.verbose, ..explanation }))
}

/// What the name of a rule stands behind.
const RULE: &str = "rule:";

/// The rule of the table that is called `name`.
fn rule(name: &str, ui: &Ui) -> Result<String, Problem> {
    let rule = rules().iter().find(|rule| rule.name == name).ok_or_else(|| {
        let names: Vec<&str> = rules().iter().map(|rule| rule.name).collect();
        Problem::could_not_run(format!("unknown rule `{name}`")).help(did_you_mean(name, "the rules are", &names))
    })?;
    Ok(ui.rule(rule))
}

/// Whether a word is meant as a file: no code has a dot.
fn is_file(word: &str) -> bool {
    word == "-" || word.contains(['.', '/']) || Path::new(word).exists()
}

/// Formats the rule called `name`, or else the rules whose statements apply an operator of that name.
fn rules_about(name: &str, ui: &Ui) -> Option<String> {
    let call = format!("{}(", if ["send", "broadcast", "demux"].contains(&name) { "hop" } else { name });
    let applies = |statement: &str| statement.split_inclusive(['(', ' ']).any(|word| word == call);
    let named = rules().iter().find(|rule| rule.name == name).map(|rule| ui.rule(rule));
    let about = || rules().iter().filter(|rule| applies(rule.statement)).map(|rule| ui.rule(rule)).collect();
    Some(named.unwrap_or_else(about)).filter(|text| !text.is_empty())
}

fn unknown(word: &str) -> Problem {
    if word.contains(|letter: char| letter.is_ascii_digit()) {
        let codes: Vec<&str> = Code::ALL.iter().map(|code| code.as_str()).collect();
        let problem = Problem::could_not_run(format!("unknown error code `{word}`"));
        return problem.help(did_you_mean(&word.to_uppercase(), "the codes are", &codes));
    }
    let near = suki_ir::closest(word, rules().iter().map(|rule| rule.name));
    let near = near.map_or(String::new(), |name| format!("did you mean `{name}`? "));
    Problem::could_not_run(format!("`{word}` is not an error code, a rule, an operator with rules, or a file")).help(
        format!("{near}`suki-opt rules` lists the rules, and the manual describes every operator in book/src/language"),
    )
}
