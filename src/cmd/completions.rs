//! `suki-opt completions`: what a shell needs to complete commands.

use crate::problem::Problem;
use crate::ui::Ui;
use clap_complete::Shell;

/// Print shell completions for bash, zsh, fish, elvish or powershell
#[derive(Debug, clap::Args)]
pub struct Args {
    /// The shell
    #[arg(value_name = "SHELL")]
    shell: Shell,
}

/// Prints the completions for the command line `command`.
pub fn run(args: &Args, mut command: clap::Command, ui: &Ui) -> Result<(), Problem> {
    let mut script = Vec::new();
    clap_complete::generate(args.shell, &mut command, "suki-opt", &mut script);
    ui.write(&String::from_utf8_lossy(&script))?;
    Ok(())
}
