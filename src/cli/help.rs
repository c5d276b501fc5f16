//! The layout of the help: commands grouped by task, examples, and headings for flags.
//!
//! The descriptions are the doc comments of each command's `Args`. Headings are assigned here because they cut across the structs
//! that commands share.

use clap::Command;

/// The width of the help, unless the terminal is narrower.
const COLUMNS: usize = 100;

/// A command's name, its summary in the overview, and the arguments of its examples.
type Entry = (&'static str, &'static str, &'static [&'static str]);

#[rustfmt::skip]
const TASKS: &[(&str, &[Entry])] = &[
    ("Plan", &[
        ("plan", "Find a faster plan for a program (the default)", &[
            "paxos/paxos.ir",
            "app.ir --max-machines 8 --emit plan,ir=plan.ir,html=plan.html",
        ]),
        ("generate", "Generate the Rust workspace of that plan", &["app.ir code", "app.ir code --max-machines 8"]),
        ("explain", "Explain a plan, an error code or a rewrite rule", &["app.ir", "S0010", "partition", "join"]),
        ("pareto", "List the trade-offs between throughput, latency and machines", &["app.ir --svg front.svg"]),
        ("diff", "Compare two programs or plans", &["app.ir plan.ir"]),
    ]),
    ("Verify", &[
        ("verify", "Check a program against its workload, and its plan against it", &[
            "paxos/paxos.ir",
            "app.ir --requests 3 --diagram bug.svg",
            "certificate.json --source app.ir --plan plan.ir",
        ]),
        ("simulate", "Simulate a program and its plan under faults", &[
            "paxos/paxos.ir --survives acceptors=1",
            "app.ir --seed 17 --trace",
            "app.ir --plan source --diagram bug.svg",
        ]),
        ("rules", "List the rewrite rules and their theorems", &["--message-format short"]),
    ]),
    ("Run and measure", &[
        ("run", "Run a program on this machine, under its workload or as a service", &[
            "store/store.ir --http 8080 --data data",
            "paxos/paxos.ir --seconds 10 --kill proposers/0/0",
        ]),
        ("bench", "Measure a program against its plans", &["paxos/paxos.ir --flush turn", "app.ir --hosts hosts.toml"]),
        ("tune", "Fit the cost model to a program, and keep its fastest plan", &["app.ir --max-machines 12"]),
        ("profile", "Measure a program's rates and costs, for --profile", &["app.ir --out app.profile.toml"]),
        ("calibrate", "Measure this machine, for --target", &["--out here.toml"]),
    ]),
    ("Write programs", &[
        ("new", "Create a starter program or service, or write an example", &[
            "votes", "paxos --example multipaxos", "--rust votes", "--service seats",
        ]),
        ("check", "Report errors and warnings", &["app.ir"]),
        ("fmt", "Format programs, or convert them to and from JSON", &["app.ir", "--as json app.ir"]),
        ("library", "List or print the protocols of the standard library", &["", "replicated"]),
        ("import", "Translate Datalog into a program", &["paths.dl --batch > paths.ir"]),
    ]),
    ("Operate a service", &[
        ("upgrade", "Migrate a stopped service to another version or plan", &["data new.ir --dry-run", "data --back"]),
        ("migrate", "Migrate a running service, or a copy of its state", &[
            "data --to new.ir --live",
            "data --to new.ir --out migrated",
        ]),
        ("backup", "Write a consistent backup", &["data monday", "--deployed store monday"]),
        ("restore", "Turn a backup into a data directory", &["monday --data data"]),
        ("state", "Print stored state as JSON", &["data --stream totals"]),
        ("member", "List, replace, add or remove the members of a cluster", &[
            "list data",
            "replace data nodes/1",
            "scale data nodes=5",
        ]),
        ("quarantine", "List or skip messages that crash a process", &["list data"]),
        ("certificates", "Create or renew TLS certificates", &["plan.ir --out tls"]),
    ]),
    ("Deploy to Kubernetes", &[
        ("deploy", "Deploy or upgrade a program", &["store/store.ir --http", "app.ir --dry-run"]),
        ("status", "Show the processes of a deployment", &["store"]),
        ("admin", "Inspect or repair a deployed Rust service", &["overdue --deployed seats"]),
        ("undeploy", "Remove a deployment", &["store"]),
    ]),
    ("Editors and shells", &[
        ("lsp", "Run the language server", &[""]),
        ("completions", "Print shell completions", &["bash > ~/.local/share/bash-completion/completions/suki-opt"]),
        ("man", "Print the man page", &["> suki-opt.1"]),
    ]),
];

/// A heading, the commands that have it, and its flags. Flags without a heading come first, under "Options".
type Heading = (&'static str, &'static [&'static str], &'static [&'static str]);

const PLANNERS: &[&str] =
    &["plan", "generate", "explain", "pareto", "verify", "simulate", "run", "upgrade", "migrate", "restore", "deploy"];

#[rustfmt::skip]
const HEADINGS: &[Heading] = &[
    ("Serving", &["run"], &["http", "without-tls", "serve", "data", "in-memory", "log-bytes"]),
    ("Workload", &["run", "profile"], &[
        "seconds", "requests", "connections", "outstanding", "rate", "settle", "seed", "check-share",
    ]),
    ("Scripts and faults", &["run"], &["script", "kill", "freeze"]),
    ("Processes", &["run"], &["plan", "build", "out", "tcp"]),
    ("Plans", &["bench", "tune"], &["plan", "baseline", "max-machines", "flush", "target", "profile", "rates", "colocate", "data", "tls", "without-tls", "http"]),
    ("Workload", &["bench", "tune"], &["clients", "rate", "seconds", "warm-up", "check-share"]),
    ("Model checking", &["verify"], &["requests", "beats", "crash", "states", "schedules", "diagram"]),
    ("Serving", &["deploy"], &["http", "autoscale", "cpu-percent", "cooldown", "cert-manager", "without-tls"]),
    ("Cluster", &["deploy"], &["name", "context", "namespace", "fault-domain", "apart", "timeout", "dry-run", "unset"]),
    ("Image", &["deploy"], &["plan", "keep-plan", "build", "image", "image-pull-secret", "load"]),
    ("Pods", &["deploy"], &["env", "env-from-secret", "memory"]),
    ("State", &["deploy"], &["disk", "storage-class", "restore", "drop", "rename", "no-stop"]),
    ("Planning goal", PLANNERS, &[
        "max-machines", "objective", "max-latency", "min-throughput", "max-price", "time-limit", "prove",
    ]),
    ("Planning assumptions", PLANNERS, &[
        "target", "profile", "rates", "flush", "fixed-addresses", "durable", "tls", "gateway", "colocate",
        "for-rust",
    ]),
];

/// The planning flags that the overview shows.
const MAIN_FLAGS: [&str; 3] = ["emit", "max-machines", "target"];

const FIRST_STEPS: [&str; 4] =
    ["new paxos --example multipaxos", "plan paxos/paxos.ir", "verify paxos/paxos.ir", "bench paxos/paxos.ir"];

/// Adds examples and headings to all commands.
pub fn with_details(root: Command) -> Command {
    let entries = TASKS.iter().flat_map(|(_, entries)| *entries);
    entries.fold(root.max_term_width(COLUMNS), |root, (name, _, examples)| {
        root.mut_subcommand(name, |command| {
            let lines = examples.iter().map(|arguments| format!("suki-opt {name} {arguments}"));
            let examples = section(&command, "Examples", lines);
            with_headings(command).after_help(examples)
        })
    })
}

/// Replaces the top-level help by an overview of the tasks.
pub fn with_overview(root: Command) -> Command {
    let literal = *root.get_styles().get_literal();
    let line = |(name, summary, _): &Entry| format!("{literal}{name:<13}{literal:#} {summary}");
    let mut parts = vec!["{about}".to_string(), "{usage-heading} {usage}".into()];
    parts.extend(TASKS.iter().map(|(task, entries)| section(&root, task, entries.iter().map(line))));
    parts.push(section(&root, "Options", []) + "\n{options}");
    parts.push(section(&root, "Examples", FIRST_STEPS.map(|step| format!("suki-opt {step}"))));
    parts.push("`suki-opt help COMMAND` describes a command. `suki-opt help plan` lists all planning options.".into());
    parts.push("The manual is in book/src of the source repository. Start with book/src/tutorial.md.".into());
    root.help_template(parts.join("\n\n") + "{after-help}").mut_args(|arg| {
        let is_shown = arg.is_global_set() || arg.get_long().is_none_or(|flag| MAIN_FLAGS.contains(&flag));
        arg.hide(!is_shown)
    })
}

fn section(command: &Command, title: &str, lines: impl IntoIterator<Item = String>) -> String {
    let header = command.get_styles().get_header();
    lines.into_iter().fold(format!("{header}{title}:{header:#}"), |text, line| text + "\n  " + line.trim_end())
}

fn with_headings(mut command: Command) -> Command {
    let name = command.get_name().to_string();
    for (heading, _, flags) in HEADINGS.iter().filter(|(_, commands, _)| commands.contains(&name.as_str())) {
        for (position, flag) in flags.iter().enumerate() {
            // `mut_arg` also moves the flag to the end, so the headings appear in the order of the table.
            command = command.mut_arg(flag.replace('-', "_"), |arg| arg.help_heading(heading).display_order(position));
        }
    }
    command
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cli::command;

    #[test]
    fn every_visible_command_is_in_one_task() {
        let root = command();
        let mut visible: Vec<_> =
            root.get_subcommands().filter(|it| !it.is_hide_set()).map(Command::get_name).collect();
        let mut listed: Vec<_> = TASKS.iter().flat_map(|(_, entries)| *entries).map(|(name, ..)| *name).collect();
        visible.sort_unstable();
        listed.sort_unstable();
        assert_eq!(visible, listed);
    }

    #[test]
    fn every_example_parses() {
        let entries = TASKS.iter().flat_map(|(_, entries)| *entries);
        let examples = entries.flat_map(|(name, _, examples)| examples.iter().map(move |it| format!("{name} {it}")));
        for example in examples.chain(FIRST_STEPS.map(String::from)) {
            let words = example.split_whitespace().take_while(|word| *word != ">");
            if let Err(error) = command().no_binary_name(true).try_get_matches_from(words) {
                panic!("{example}: {error}");
            }
        }
    }
}
