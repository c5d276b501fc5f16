//! `suki-opt rules`: the rule table.

use crate::problem::Problem;
use crate::ui::Ui;
use suki_rewrites::rules::rules;

/// List the rewrite rules with their conditions, justifications and theorems
#[derive(Debug, clap::Args)]
pub struct Args {}

/// Puts the table on standard output.
pub fn run(_: &Args, ui: &Ui) -> Result<(), Problem> {
    let mut table = String::new();
    for group in ["decoupling", "partitioning", "fusion", "algebra"] {
        table += &ui.rule_group(group);
        table.extend(rules().iter().filter(|rule| rule.group() == Some(group)).map(|rule| ui.rule(rule)));
    }
    ui.write(&table)
}
