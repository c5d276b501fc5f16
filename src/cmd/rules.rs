//! `suki-opt rules`: the rule table.

use crate::problem::Problem;
use crate::ui::Ui;
use suki_rewrites::rules::rules;

/// List the rewrite rules with their conditions, justifications and theorems
#[derive(Debug, clap::Args)]
pub struct Args {}

/// Puts the table on standard output.
pub fn run(_: &Args, ui: &Ui) -> Result<(), Problem> {
    let table: String = rules().iter().map(|rule| ui.rule(rule)).collect();
    ui.write(&table)
}
