//! Advised commands come from `CommandLine`, and child processes from `Tie`.

use super::{forbid, root, sources};
use std::path::PathBuf;

/// The code of the commands of `suki-opt` and of Rust programs.
const FOLDERS: [&str; 4] = ["src", "suki/src/command", "deploy/src", "runtime/supervisor/src"];

/// Returns the sources in [`FOLDERS`], without tests and without the files that end in one of the `exempt` paths.
fn command_sources(exempt: &[&str]) -> Vec<(PathBuf, String)> {
    let all = FOLDERS.iter().flat_map(|folder| sources(&root().join(folder)));
    all.filter(|(path, _)| !path.ends_with("tests.rs") && !exempt.iter().any(|file| path.ends_with(file))).collect()
}

/// Returns whether a `line` of code formats a value into the arguments of a command. `verbs` are those of `suki-opt`.
fn formats_argument(line: &str, verbs: &[&str]) -> bool {
    let has_value = |rest: &str| rest.split(['`', '"']).next().is_some_and(|command| command.contains('{'));
    let after = |start: String| line.split(&start).skip(1).any(has_value);
    let programs = ["suki-opt", "cargo run --"];
    let mut own = verbs.iter().flat_map(|verb| programs.map(|program| format!("{program} {verb} ")));
    let kubectl = ["apply", "create", "delete", "describe", "get", "label", "logs", "patch", "port-forward"];
    own.any(after) || kubectl.iter().any(|verb| after(format!("kubectl {verb}")))
}

#[test]
fn advised_commands_get_their_values_from_command_line() {
    let dispatcher = std::fs::read_to_string(root().join("src/cli/verbs.rs")).expect("it exists");
    let (_, list) = dispatcher.split_once("\nverbs! {").expect("it lists the commands");
    let verbs = Vec::from_iter(list.lines().filter_map(|line| Some(line.split_once(':')?.0.trim())));
    assert!(formats_argument(r#"format!("run `suki-opt undeploy {name}`")"#, &verbs));
    let mut found = Vec::new();
    for (path, text) in command_sources(&[]) {
        let code = text.split("#[cfg(test)]\nmod tests {").next().unwrap_or(&text);
        let lines = code.lines().filter(|line| !line.trim_start().starts_with("//") && formats_argument(line, &verbs));
        found.extend(lines.map(|line| format!("{}: {}", path.display(), line.trim())));
    }
    assert!(found.is_empty(), "build these commands with `CommandLine`:\n{}", found.join("\n"));
}

/// `inspect.rs` advises nothing. It runs a command in a pod after the user has confirmed it.
#[test]
fn only_the_refusal_of_a_deletion_mentions_yes() {
    forbid(
        &command_sources(&["service/deletion.rs", "deploy/src/inspect.rs"]),
        &["--yes"],
        "pasted advice must ask before it deletes data",
    );
}

/// `child.rs` starts the processes that end when their input closes, and `job.rs` has a method called `spawn`.
#[test]
fn children_are_tied_to_their_command() {
    let files = command_sources(&["supervisor/src/tie.rs", "supervisor/src/child.rs", "supervisor/src/group/job.rs"]);
    forbid(&files, &[".spawn()", ".output()", "command.status()"], "use `spawn_tied` or `output_tied`");
}
