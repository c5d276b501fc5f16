//! The rule table is what is proved: statements, conditions and theorems.
//!
//! The comments above theorems are compared with the table without Coq; in a slow test, everything is built, and
//! the theorems are asked for the conditions that they have.

mod link;
mod source;

use link::Row;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};
use suki_rewrites::language::condition::Condition;
use suki_rewrites::rules::rules;

/// The table, as it is exported.
fn exported() -> Vec<Row> {
    let json = serde_json::to_string(rules()).expect("export the rule table");
    serde_json::from_str(&json).expect("read the rule table")
}

/// The table without the further conditions that concern Rust, which only restrict a proved rule.
fn table() -> Vec<Row> {
    let (mut rows, of_rust) = (exported(), names(&Condition::OF_RUST));
    for row in &mut rows {
        row.conditions.retain(|condition| !of_rust.contains(condition));
        row.condition.truncate(row.condition.find("; outside the theorem: ").unwrap_or(row.condition.len()));
    }
    rows
}

fn names(conditions: &[Condition]) -> Vec<String> {
    let json = serde_json::to_string(conditions).expect("export the conditions");
    serde_json::from_str(&json).expect("read the conditions")
}

fn conditions() -> Vec<String> {
    names(&Condition::ALL.into_iter().filter(|condition| !Condition::OF_RUST.contains(condition)).collect::<Vec<_>>())
}

fn folder() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../../verification/proofs")
}

/// Builds the proofs in `folder` with some goals, in the directory `out`, which keeps what is built.
fn build(folder: &Path, out: &Path, goals: &str) -> Output {
    std::fs::create_dir_all(out).expect("create the output directory");
    let link = out.join("goals.v");
    std::fs::write(&link, goals).expect("write the goals");
    Command::new("bash").arg(folder.join("build.sh")).args([out, &link]).output().expect("run build.sh")
}

/// The row of a rule.
fn row<'a>(rows: &'a mut [Row], name: &str) -> &'a mut Row {
    rows.iter_mut().find(|row| row.name == name).expect("the table has the rule")
}

/// A way to break the rule table.
type Breakage = fn(&mut Vec<Row>);

#[test]
fn rules_are_proved_as_stated() {
    let sources = source::read(&folder());
    link::goals(&table(), &conditions(), &sources).unwrap_or_else(|differences| panic!("{}", differences.join("\n")));
    let check = |change: &str, apply: Breakage, expect: &str| {
        let mut rows = table();
        apply(&mut rows);
        assert_ne!(rows, table(), "{change} changes nothing");
        let told = link::goals(&rows, &conditions(), &sources).expect_err(change).join("\n");
        assert!(told.contains(expect), "{change}: {told}");
    };
    let weaker: Breakage = |rows| {
        let row = row(rows, "push-down");
        row.condition = row.condition.replace("at most one element", "any elements");
    };
    check("a weaker condition", weaker, "push-down: condition: the table has");
    check(
        "a condition dropped",
        |rows| drop(row(rows, "push-down").conditions.pop()),
        "push-down: needs: the table has",
    );
    check(
        "another statement",
        |rows| row(rows, "fuse-stateless").statement.push(' '),
        "fuse-stateless: statement: the table has",
    );
    check(
        "another kind",
        |rows| row(rows, "fuse-stateless").strength = "refines".into(),
        "fuse-stateless: kind: the table has",
    );
    check("another name", |rows| row(rows, "implement-source").name.push('s'), "implement-sources: no theorem");
    check(
        "another theorem",
        |rows| row(rows, "implement-source").theorem.push('s'),
        "implement-source: theorem: the table has",
    );
    check("a theorem without rule", |rows| drop(rows.pop()), "fuse: the table has no rule fuse");
    let unfounded = [conditions(), vec![String::from("no-such-condition")]].concat();
    let told = link::goals(&table(), &unfounded, &sources).expect_err("a condition needs its counter-example");
    let missing = ["without", "excluded"].map(|what| format!("no_such_condition: no theorem {what}_no_such_condition"));
    assert_eq!(told, missing);
}

/// One test, because all use what is built first.
#[test]
#[ignore = "slow: builds the Coq proofs"]
fn proofs_build() {
    Command::new("coqc").arg("--version").output().expect("this test needs Coq; on Debian: apt-get install coq z3");
    let sources = source::read(&folder());
    let goals = link::goals(&table(), &conditions(), &sources).expect("the proofs are linked");
    let succeeds = |output: &Output| {
        let told = String::from_utf8_lossy(&output.stdout).into_owned() + &String::from_utf8_lossy(&output.stderr);
        assert!(output.status.success(), "{told}");
    };
    let fails = |output: &Output, expect: &str| {
        let told = String::from_utf8_lossy(&output.stderr);
        assert!(!output.status.success() && told.contains(expect), "{told}");
    };
    let out = Path::new(env!("CARGO_TARGET_TMPDIR")).join("proofs");
    succeeds(&build(&folder(), &out, &goals));

    // Comments can be changed along with the table; theorems cannot.
    let mut rows = table();
    assert_eq!(row(&mut rows, "push-down").conditions.remove(0), "one-output-per-input");
    let mut silenced = sources.clone();
    let stated = silenced.iter_mut().flat_map(|source| &mut source.stated);
    stated.filter(|stated| stated.rule == "push-down").for_each(|stated| stated.needs = "own-id-stays".into());
    let weaker = link::goals(&rows, &conditions(), &silenced).expect("the comments agree");
    fails(&build(&folder(), &out, &weaker), "@Algebra.push_down has @one_output_per_input");

    // Nor can a condition be taken from a theorem: its proof fails.
    let weakened = |name: &str| Path::new(env!("CARGO_TARGET_TMPDIR")).join("weakened").join(name);
    let (copy, out_of_copy) = (weakened("source"), weakened("out"));
    copy_folder(&folder(), &copy);
    copy_folder(&out, &out_of_copy);
    let algebra = copy.join("rules/Algebra.v");
    let text = std::fs::read_to_string(&algebra).expect("read the theorem");
    let weakened = text.replace("one_output_per_input p -> own_id_stays p ->", "own_id_stays p ->");
    assert_ne!(weakened, text);
    std::fs::write(&algebra, weakened).expect("write the theorem");
    fails(&build(&copy, &out_of_copy, &goals), "Algebra.v");
}

fn copy_folder(from: &Path, to: &Path) {
    std::fs::create_dir_all(to).expect("create a folder");
    for entry in std::fs::read_dir(from).expect("list a folder") {
        let path = entry.expect("list a folder").path();
        let copy = to.join(path.file_name().expect("an entry has a name"));
        if path.is_dir() {
            copy_folder(&path, &copy);
        } else {
            std::fs::copy(&path, &copy).expect("copy a file");
        }
    }
}

/// Each name of the form `File.theorem` in `THEOREMS.md` must be a theorem of that Coq file.
#[test]
fn the_index_names_theorems() {
    let page = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../verification/proofs/THEOREMS.md");
    let page = std::fs::read_to_string(page).expect("read the page");
    let sources = source::read(&folder());
    let file_of = |source: &source::Source| source.module.rsplit('.').next().unwrap_or_default().to_string();
    let mut named = 0;
    for word in page.split('`').skip(1).step_by(2) {
        let Some((file, name)) = word.split_once('.').filter(|(file, _)| file.starts_with(char::is_uppercase)) else {
            continue;
        };
        let source = sources.iter().find(|source| file_of(source) == file);
        let source = source.unwrap_or_else(|| panic!("the page names {word}, and there is no {file}.v"));
        let is_file = name == "v";
        assert!(is_file || source.theorems.iter().any(|theorem| theorem == name), "no theorem is called {word}");
        named += usize::from(!is_file);
    }
    assert!(named > 50, "the page names {named} theorems");
}
