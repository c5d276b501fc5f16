//! The help of `suki-opt`.

use crate::support::{command, root, run, suki_opt};

/// Returns the help as it is printed on a wide terminal.
#[track_caller]
fn help(args: &[&str]) -> String {
    run(command(args).env("COLUMNS", "200")).succeeds_quietly().stdout
}

/// Returns the commands of the overview, in its order.
fn commands() -> Vec<String> {
    let overview = help(&["--help"]);
    let tasks = overview.lines().skip_while(|line| *line != "Plan:").take_while(|line| *line != "Options:");
    tasks.filter_map(|line| Some(line.strip_prefix("  ")?.split(' ').next()?.into())).collect()
}

#[test]
fn planning_comes_first_and_every_command_has_an_example() {
    let commands = commands();
    assert_eq!(commands[0], "plan");
    assert_eq!(help(&["help"]), help(&["--help"]));
    assert!(help(&["help"]).contains("book/src/tutorial.md") && root().join("book/src/tutorial.md").exists());
    for name in &commands {
        let text = help(&["help", name]);
        assert_eq!(text, help(&[name, "--help"]));
        assert!(text.contains(&format!("Examples:\n  suki-opt {name}")), "{text}");
    }
}

#[test]
fn help_is_wrapped_and_has_at_most_16_flags_under_a_heading() {
    for flag in ["-h", "--help"] {
        for text in commands().iter().map(|name| help(&[name, flag])).chain([help(&[flag])]) {
            assert!(text.lines().all(|line| line.chars().count() <= 100), "{text}");
            let is_flag = |line: &&str| line.starts_with("  -") || line.starts_with("      --");
            assert!(text.split("\n\n").all(|section| section.lines().filter(is_flag).count() <= 16), "{text}");
        }
    }
}

#[test]
fn plan_is_the_default_command() {
    let args = ["plan", "examples/echo.ir", "--max-machines", "3"];
    let (named, default) = (suki_opt(&args), suki_opt(&args[1..]));
    assert!(named.code == 0 && named.stdout.contains("at most 3 machines"), "{named:?}");
    assert_eq!(named.stdout, default.stdout);
    assert_eq!(suki_opt(&["plan"]).code, 2);
}

#[test]
fn migrate_promises_an_unchanged_directory_only_with_out() {
    let unwrapped = |paragraph: &str| paragraph.split_whitespace().collect::<Vec<_>>().join(" ") + "\n";
    let help: String = help(&["migrate", "--help"]).split("\n\n").map(unwrapped).collect();
    let promises: Vec<&str> = help.lines().filter(|paragraph| paragraph.contains("DIR unchanged")).collect();
    assert!(matches!(promises[..], [only] if only.starts_with("With --out")), "{help}");
    assert!(help.contains("this modifies DIR"), "{help}");
}

#[test]
fn admin_offers_no_data_directory() {
    let help = help(&["help", "admin"]);
    assert!(help.contains("--deployed <NAME>") && !help.contains("DIR") && !help.contains("data directory"), "{help}");
}
