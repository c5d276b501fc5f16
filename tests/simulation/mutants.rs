//! Seeded bugs are found, each within so many seeds; the book says after how many.
//!
//! Bugs of plans are in plans that are kept in `programs`, since the planner finds others as it learns.

use crate::audit::{audited, with_library};
use crate::support::scratch;
use crate::{built, is_store, root, shown, simulate, survives, violation};
use serde::Deserialize;
use serde_json::Value;
use std::fmt::Write;

/// Seeds that a bug may take until it is found.
const SEEDS_MAX: u64 = 400;
/// The same for rare ones.
const RARE_SEEDS_MAX: u64 = 20_000;
/// Bugs that there are at least.
const BUGS_MIN: usize = 30;
/// Where the table is.
const PAGE: &str = "tests/simulation/README.md";
/// What writes it.
const BLESS: &str = "SUKI_BLESS=1 cargo test --test simulation -- --ignored rare_bugs";
const HEAD: &str = "| program | bug | found by | at seed |\n| --- | --- | --- | --- |\n";

/// What asks whether a bug is switched on. Simulations have it answer; everywhere else no bug is.
const SWITCH: &str = "fn mutant(number: u64) -> bool {\n    number == 0\n}\n\n";

#[derive(Deserialize)]
struct Table {
    mutant: Vec<Mutant>,
}

/// One patch of one program.
#[derive(Deserialize)]
struct Mutant {
    program: String,
    bug: String,
    find: String,
    replace: String,
    /// It takes many seeds, and is looked for only in campaigns.
    #[serde(default)]
    rare: bool,
    /// The location whose retained state shows the bug. This check needs a build of its own.
    bounded: Option<String>,
}

/// The program with all of its bugs, switched off.
fn with_bugs(program: &str, mutants: &[&Mutant]) -> String {
    // Bugs may be in the protocols that it uses.
    let mut text = with_library(program);
    for (number, mutant) in mutants.iter().enumerate() {
        assert_eq!(text.matches(&mutant.find).count(), 1, "{program} does not have this once: {}", mutant.find);
        let number = number + 1;
        text = text.replace(&mutant.find, &mutant.replace.replace("mutant()", &format!("mutant({number})")));
    }
    // Nothing is said of clients in lines before them.
    text.insert_str(text.find("\nexternal ").expect("it has clients") + 1, SWITCH);
    if is_store(program) { audited(text) } else { text }
}

#[test]
#[ignore = "slow: builds and simulates many programs"]
fn seeded_bugs_are_found() {
    let rows = find(|mutant| !mutant.rare, SEEDS_MAX);
    let page = std::fs::read_to_string(root().join(PAGE)).expect("the README exists");
    let changed: Vec<&str> = rows.lines().filter(|row| !page.contains(row)).collect();
    assert!(changed.is_empty(), "{PAGE} lacks these rows; run {BLESS}\n{}", changed.join("\n"));
}

/// `SUKI_BLESS=1` writes the table of the README anew.
#[test]
#[ignore = "campaign: simulates up to 20,000 seeds for each bug"]
fn a_long_campaign_finds_rare_bugs_too() {
    check_page(&find(|_| true, RARE_SEEDS_MAX));
}

/// The row of the README for each bug that is looked for.
fn find(is_wanted: impl Fn(&Mutant) -> bool, seeds_max: u64) -> String {
    let table = std::fs::read_to_string(root().join("tests/simulation/mutants.toml")).expect("it is there");
    let table: Table = toml::from_str(&table).expect("it is a table of mutants");
    let count = table.mutant.len();
    assert!(count >= BUGS_MIN, "{count} bugs");
    let mut programs: Vec<&str> = table.mutant.iter().map(|mutant| mutant.program.as_str()).collect();
    programs.dedup();
    let (mut rows, mut missed) = (String::from(HEAD), Vec::new());
    let bugs_of =
        |program: &str| -> Vec<&Mutant> { table.mutant.iter().filter(|mutant| mutant.program == program).collect() };
    let file = |program: &&str| scratch(&format!("bugs-{}", name_of(program)), with_bugs(program, &bugs_of(program)));
    let simulations = built(&programs.iter().map(file).collect::<Vec<_>>(), "bugs");
    for (program, simulation) in programs.into_iter().zip(simulations) {
        let (name, mutants) = (name_of(program), bugs_of(program));
        let run = |number: usize, seeds: u64| {
            let (seeds, mutant) = (seeds.to_string(), number.to_string());
            shown(&simulation, &["--seeds", &seeds, "--jobs", "2", "--mutant", &mutant, "--shrink", "no"])
        };
        assert_eq!(run(0, 200)["violations"].as_array().map(Vec::len), Some(0), "{program} without bugs");
        for (number, mutant) in mutants.iter().enumerate().filter(|(_, mutant)| is_wanted(mutant)) {
            let found = match &mutant.bounded {
                Some(location) => {
                    // Another bug uses the order of a hash map, which rules out the snapshots that this check reads.
                    let file = scratch(&format!("bounded-bugs-{name}"), with_bugs(program, &[mutant]));
                    let run = |number| run_bounded(&file.display().to_string(), location, number);
                    assert_eq!(violation(&run(0)), None, "{program} without bugs");
                    run(1)
                }
                None => run(number + 1, seeds_max),
            };
            let Some(first) = found["violations"].as_array().and_then(|all| all.first()) else {
                missed.push(format!("{program}: {}", mutant.bug));
                continue;
            };
            let (oracle, seed) = (first["oracle"].as_str().unwrap_or("?"), &first["seed"]);
            let _ = writeln!(rows, "| `{}` | {} | {oracle} | {seed} |", name.trim_end_matches(".ir"), mutant.bug);
        }
    }
    assert!(missed.is_empty(), "not found in {seeds_max} seeds:\n{}", missed.join("\n"));
    rows
}

/// Simulates `file` with seeded bug `number`, and requires that the state of `location` is bounded.
fn run_bounded(file: &str, location: &str, number: usize) -> Value {
    let _turn = crate::BUILDS.lock();
    let (mutant, seeds) = (number.to_string(), SEEDS_MAX.to_string());
    let flags = ["--plan", "source", "--bounded", location, "--mutant", &mutant, "--seeds", &seeds];
    let flags = [&flags[..], &["--message-format", "json"], survives(file)].concat();
    let ended = crate::support::run(&mut simulate(&[file.into()], &flags));
    serde_json::from_str(&ended.stdout).unwrap_or_else(|error| panic!("{error}: {ended:?}"))
}

fn name_of(program: &str) -> &str {
    program.rsplit('/').next().unwrap_or(program)
}

/// The table of the README is this one.
fn check_page(rows: &str) {
    let path = root().join(PAGE);
    let page = std::fs::read_to_string(&path).expect("the README exists");
    let start = page.find(HEAD).expect("the page has the table");
    let end = page[start..].find("\n\n").map_or(page.len(), |end| start + end + 1);
    if std::env::var_os("SUKI_BLESS").is_some() {
        std::fs::write(&path, format!("{}{rows}{}", &page[..start], &page[end..])).expect("it can be written");
        return;
    }
    assert_eq!(&page[start..end], rows, "{PAGE} says otherwise: {BLESS}");
}
