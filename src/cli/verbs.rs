//! The dispatcher: the list of commands, and the call of each.

use crate::cmd;
use crate::problem::Problem;
use crate::ui::Ui;

/// Defines [`Verb`] from the modules of [`cmd`]. An expression in parentheses is an additional argument of `run`.
macro_rules! verbs {
    ($($module:ident: $Verb:ident $(($extra:expr))?,)*) => {
        /// A command with its arguments.
        #[derive(Debug, clap::Subcommand)]
        #[allow(clippy::large_enum_variant, reason = "there is one for each process")]
        pub enum Verb { $(#[allow(missing_docs)] $Verb(cmd::$module::Args),)* }

        impl Verb {
            /// The names of all commands.
            pub const NAMES: &'static [&'static str] = &[$(stringify!($module)),*];

            /// Runs the command.
            pub fn run(&self, ui: &Ui) -> Result<(), Problem> {
                match self { $(Verb::$Verb(args) => cmd::$module::run(args, $($extra,)? ui),)* }
            }
        }
    };
}

verbs! {
    admin: Admin,
    backup: Backup,
    bench: Bench,
    calibrate: Calibrate,
    certificates: Certificates,
    check: Check,
    completions: Completions(super::command()),
    deploy: Deploy,
    diff: Diff,
    explain: Explain,
    fmt: Fmt,
    generate: Generate,
    import: Import,
    library: Library,
    lsp: Lsp,
    man: Man(super::command()),
    member: Member,
    migrate: Migrate,
    new: New,
    pareto: Pareto,
    plan: Plan,
    pod: Pod,
    profile: Profile,
    quarantine: Quarantine,
    recheck: Recheck,
    restore: Restore,
    rules: Rules,
    run: Run,
    simulate: Simulate,
    state: State,
    status: Status,
    tune: Tune,
    undeploy: Undeploy,
    upgrade: Upgrade,
    verify: Verify,
}
