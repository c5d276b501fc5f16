//! Interrupts file sinks at every operation of a simulated disk, and checks the rows after a restart.

use super::FILES;
use std::ops::Range;
use std::path::Path;
use suki_runtime::answers::durable_turn;
use suki_runtime::disk;
use suki_runtime::disk::simulated::SimulatedDisk;
use suki_runtime::disk::simulated::scenario::{
    Outcome, Scenario, acknowledge, acknowledged, assert_syncs_are_needed, ensure,
};

const PATH: &str = "new/nested/rows";
/// The number of the row that each recovery writes.
pub const LAST: u64 = 99;

/// Writes numbered rows in three turns, and acknowledges each turn.
pub fn write_turns(write: fn(u64)) -> Outcome {
    let turn =
        |numbers: Range<u64>| durable_turn(|| numbers.clone().for_each(write)).map(|()| acknowledge(numbers.end));
    exit([0..1, 1..6, 6..9].into_iter().try_for_each(turn))
}

/// Closes all files, as the end of a process does.
fn exit(result: std::io::Result<()>) -> Outcome {
    FILES.take();
    Ok(result?)
}

/// Checks that the acknowledged rows come first, that no row of theirs is repeated, and that the recovery's row is the last.
pub fn ensure_acknowledged(rows: &[u64]) -> Outcome {
    let expected: Vec<u64> = (0..acknowledged()).collect();
    let is_ordered = rows.is_sorted_by(|a, b| a < b || *b == LAST);
    ensure(rows.starts_with(&expected) && is_ordered && rows.last() == Some(&LAST), rows)
}

#[derive(PartialEq, serde::Serialize, serde::Deserialize)]
struct Row {
    id: u64,
    text: String,
}

/// Returns a row that needs quotes in a table. A turn has several sectors of them.
fn row(id: u64) -> Row {
    Row { id, text: format!("a, b\n{}", "x".repeat(300)) }
}

fn start() -> Outcome {
    Ok(disk::create_dir_all(Path::new("new/nested"))?)
}

/// Writes the last row as a new process, and returns the file.
fn restart(write: fn(u64)) -> Outcome<String> {
    start()?;
    exit(durable_turn(|| write(LAST)))?;
    Ok(disk::read_to_string(Path::new(PATH))?)
}

/// Returns a file with the text `before` after one more row.
fn appended(before: &str, write: fn(u64)) -> String {
    let append = || start().and_then(|()| Ok(disk::write(Path::new(PATH), before)?)).and_then(|()| restart(write));
    SimulatedDisk::default().enter(append).expect("the row can be appended")
}

fn write_json(id: u64) {
    crate::json_lines(PATH).write(&row(id));
}

fn recover_json() -> Outcome {
    let text = restart(write_json)?;
    let rows = serde_json::Deserializer::from_str(&text).into_iter().collect::<Result<Vec<Row>, _>>()?;
    ensure(rows.iter().all(|found| *found == row(found.id)), text)?;
    ensure_acknowledged(&rows.iter().map(|row| row.id).collect::<Vec<_>>())
}

#[test]
fn json_lines_stay_valid_and_complete_after_power_cuts() {
    let run = || start().and_then(|()| write_turns(write_json));
    let scenario = Scenario { prepare: || Ok(()), run, recover: recover_json };
    scenario.assert_recovers();
    assert_syncs_are_needed(&[scenario], &[("connectors/src/sink.rs", include_str!("../sink.rs"))]);
}

#[test]
fn an_interrupted_repair_is_completed() {
    let prepare = || {
        // The hole has two sectors, because a simulated write that fails stops halfway, also within a sector.
        let damaged = format!("{:x<512}{}{:x>512}\n{:y<900}", "[\"", "\0".repeat(1024), "\"]", "[\"");
        start().and_then(|()| Ok(disk::write(Path::new(PATH), damaged)?))
    };
    let scenario = Scenario { prepare, run: recover_json, recover: recover_json };
    scenario.assert_recovers();
    // The new row replaces a torn one across two sectors.
    let prepare = || start().and_then(|()| Ok(disk::write(Path::new(PATH), format!("{:400}\n{:y<900}", "", "[\""))?));
    let torn = Scenario { prepare, ..scenario };
    torn.assert_recovers();
    assert_syncs_are_needed(&[scenario, torn], &[("sink/repair.rs", include_str!("repair.rs"))]);
}

#[test]
fn the_rows_of_a_turn_are_appended_at_its_end() {
    SimulatedDisk::default().enter(|| {
        let write = |id: u64| drop(crate::lines(PATH).write(&id));
        let read = || disk::read_to_string(Path::new(PATH)).expect("it exists");
        start().expect("a directory");
        write(0);
        let turn = durable_turn(|| {
            (1..4).for_each(write);
            assert_eq!(read(), "0\n");
        });
        assert_eq!((turn.ok(), read()), (Some(()), "0\n1\n2\n3\n".into()));
        write(4);
        assert!(read().ends_with("3\n4\n"), "a row outside a turn is written at once");
        FILES.take();
    });
}

#[test]
fn intact_lines_after_a_hole_stay() {
    let write = |id| drop(crate::json_lines(PATH).write(&id));
    assert_eq!(appended(&format!("1\n{}23\n4\n", "\0".repeat(510)), write), format!("1\n{:512}\n4\n99\n", ""));
}

#[test]
fn zeros_that_may_be_data_stay() {
    let hole = format!("1\n{}23\n", "\0".repeat(510));
    assert_eq!(appended(&hole, |id| drop(crate::lines(PATH).write(&id))), format!("{hole}99\n"));
    let binary = format!("{hole}a\0b\n");
    assert_eq!(appended(&binary, |id| drop(crate::json_lines(PATH).write(&id))), format!("{binary}99\n"));
}

#[cfg(feature = "csv")]
#[test]
fn tables_keep_their_header_and_acknowledged_rows_after_power_cuts() {
    fn write(id: u64) {
        crate::csv(PATH).write(&row(id));
    }
    let recover = || {
        let text = restart(write).or_else(|error| {
            ensure(error.to_string().contains("its last row may be incomplete"), error.to_string())?;
            // The operator removes the damaged rows.
            let text = disk::read_to_string(Path::new(PATH))?;
            let intact = text.split('\0').next().unwrap_or_default();
            disk::write(Path::new(PATH), &intact[..intact.rfind("x\"\n").map_or(0, |at| at + 3)])?;
            restart(write)
        })?;
        let rows = csv::ReaderBuilder::new().flexible(true).from_reader(text.as_bytes()).into_deserialize::<Row>();
        let whole = rows.flatten().filter(|found| *found == row(found.id));
        ensure_acknowledged(&whole.map(|row| row.id).collect::<Vec<_>>())
    };
    Scenario { prepare: || Ok(()), run: || start().and_then(|()| write_turns(write)), recover }.assert_recovers();
}

#[cfg(feature = "csv")]
#[test]
fn the_damaged_end_of_a_table_is_repaired() {
    let cut = format!("{:x<512}\0\0", "id,text\n1,");
    for (before, kept) in [
        ("\0\0\0", ""),
        ("id,te", ""),
        (&cut, ""),
        ("id,text\n1,a\n\0\0", "1,a\n"),
        ("id,text\n1,5\" nail\n", "1,5\" nail\n"),
    ] {
        let after = appended(before, |id| drop(crate::csv(PATH).write(&Row { id, text: "z".into() })));
        assert_eq!(after, format!("id,text\n{kept}99,z\n"), "{before:?}");
    }
}
