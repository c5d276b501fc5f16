//! `suki-opt import --batch`, from Datalog to result files.

use crate::support::runs::runner;
use crate::support::{fresh, names_in, read, run, scratch, suki_opt, utf8};
use harness::write;
use std::fs;

#[test]
fn unstratified_negation_is_reported_at_its_place() {
    let file = scratch("unstratified.dl", ".decl a(x: number)\n.decl b(x: number)\n.output b\nb(x) :- a(x), !b(x).\n");
    suki_opt(&["import", "--batch", utf8(&file)]).refuses(1, &["unstratified.dl:4:", "stratif"]);
}

/// Joins all programs of `tests/datalog` into one, so that they need one build. Their files are in comments.
#[test]
#[ignore = "slow: builds a program"]
fn imported_programs_write_their_known_results() {
    let text: String = names_in("tests/datalog", "").iter().map(|name| read(format!("tests/datalog/{name}"))).collect();
    let comments = text.split("\n/* ").skip(1).filter_map(|comment| comment.split_once("*/")?.0.split_once('\n'));
    let (outputs, inputs): (Vec<_>, Vec<_>) = comments.partition(|(name, _)| name.ends_with(".csv"));

    let folder = fresh("datalog");
    for (name, rows) in inputs {
        write(folder.join(name), rows);
    }
    let imported = suki_opt(&["import", "--batch", scratch("all.dl", &text).to_str().expect("it is UTF-8")]).succeeds();
    write(folder.join("all.ir"), imported.stdout);

    run(runner(&["all.ir"]).current_dir(&folder)).succeeds();
    for (name, rows) in outputs {
        assert_eq!(fs::read_to_string(folder.join(name)).ok().as_deref(), Some(rows), "{name}");
    }
}
