//! `suki-opt import --batch`, from Datalog to result files.

use crate::support::runs::runner;
use crate::support::{fresh, root, run, scratch, suki_opt};
use std::fs;

#[test]
fn unstratified_negation_is_reported_at_its_place() {
    let file = scratch("unstratified.dl", ".decl a(x: number)\n.decl b(x: number)\n.output b\nb(x) :- a(x), !b(x).\n");
    let run = suki_opt(&["import", "--batch", file.to_str().expect("it is UTF-8")]);
    assert!(run.code == 1 && run.stdout.is_empty(), "{run:?}");
    assert!(run.stderr.contains("unstratified.dl:4:") && run.stderr.contains("stratif"), "{run:?}");
}

/// Joins all programs of `tests/datalog` into one, so that they need one build. Their files are in comments.
#[test]
#[ignore = "slow: builds a program"]
fn imported_programs_write_their_known_results() {
    let programs = fs::read_dir(root().join("tests/datalog")).expect("the folder exists");
    let mut paths: Vec<_> = programs.map(|entry| entry.expect("it can be listed").path()).collect();
    paths.sort();
    let text: String = paths.iter().map(|path| fs::read_to_string(path).expect("it can be read")).collect();
    let comments = text.split("\n/* ").skip(1).filter_map(|comment| comment.split_once("*/")?.0.split_once('\n'));
    let (outputs, inputs): (Vec<_>, Vec<_>) = comments.partition(|(name, _)| name.ends_with(".csv"));

    let folder = fresh("datalog");
    fs::create_dir_all(&folder).expect("the folder can be written");
    for (name, rows) in inputs {
        fs::write(folder.join(name), rows).expect("the folder can be written");
    }
    let imported = suki_opt(&["import", "--batch", scratch("all.dl", &text).to_str().expect("it is UTF-8")]).succeeds();
    fs::write(folder.join("all.ir"), imported.stdout).expect("the folder can be written");

    run(runner(&["all.ir"]).current_dir(&folder)).succeeds();
    for (name, rows) in outputs {
        assert_eq!(fs::read_to_string(folder.join(name)).ok().as_deref(), Some(rows), "{name}");
    }
}
