//! Records are recovered up to an interrupted write.

use super::*;
use crate::{Log, Process, Role};

const fn role(name: &'static str) -> Role {
    Role { name, process: Some(0), members: 1, parts: 1, domain: 0, restartable: true }
}

static PLAN: Plan = Plan {
    program: "test",
    hash: 1,
    processes: &[Process { name: "p", members: 1, parts: 1 }],
    roles: &[role("p")],
    channels: &[],
    timers: &[],
    logs: &[Log::new("a", 0), Log::new("elsewhere", 1)],
};
static OTHER: Plan = Plan { hash: 2, ..PLAN };
const PLACE: Place = Place { process: 0, member: 0, part: 0 };

fn open(folder: &Path, plan: &'static Plan) -> Result<(Journal, Recovered), JournalError> {
    Journal::open(plan, PLACE, Some(folder), false, &[])
}

fn write(folder: &Path, values: &[u64]) {
    let (mut journal, _) = open(folder, &PLAN).expect("it opens");
    for value in values {
        journal.append(0, value).expect("it is kept here");
    }
    assert!(journal.sync().expect("it is written"));
    assert!(!journal.sync().expect("there is nothing more"));
}

/// Returns a new data directory, with its guard, after a start that writes the `values`.
fn written(values: &[u64]) -> (tempfile::TempDir, PathBuf) {
    let temporary = tempfile::tempdir().expect("a temporary directory");
    let folder = temporary.path().join("data");
    write(&folder, values);
    (temporary, folder)
}

fn file(folder: &Path) -> PathBuf {
    folder.join("p-0-0-a.log")
}

#[test]
fn elements_come_back_over_several_starts() {
    let (_temporary, folder) = &written(&[1, 2]);
    write(folder, &[3]);
    let (_, recovered) = open(folder, &PLAN).expect("it opens");
    assert_eq!(recovered.read::<u64>(0), Ok(vec![1, 2, 3]));
    assert_eq!(recovered.read::<u64>(1), Ok(vec![]));
    assert!(recovered.read::<(u64, u64)>(0).is_err(), "another type");
}

#[test]
#[ignore = "slow: syncs many files"]
fn a_torn_end_is_cut_off_wherever_it_is_torn() {
    for (values, form) in [(vec![], "new"), (vec![1, 2, 3], "first")] {
        let temporary = tempfile::tempdir().expect("a temporary directory");
        let folder = temporary.path();
        if form == "first" {
            std::fs::write(file(folder), in_first_form(&values)).expect("it can be written");
        }
        (1..=3).for_each(|value| write(folder, &[value]));
        let whole = std::fs::read(file(folder)).expect("it is there");
        let all: Vec<u64> = values.iter().copied().chain(1..=3).collect();
        let mut before = 0;
        for length in 0..whole.len() {
            std::fs::write(file(folder), &whole[..length]).expect("it can be written");
            let (mut journal, recovered) = open(folder, &PLAN).expect("it opens");
            let found = recovered.read::<u64>(0).expect("they are numbers");
            assert!(found[..] == all[..found.len()] && found.len() >= before, "{length} bytes of the {form} form");
            before = found.len();
            journal.append(0, &9u64).expect("it is kept here");
            journal.sync().expect("it is written");
            drop(journal);
            let (_, recovered) = open(folder, &PLAN).expect("it opens");
            assert_eq!(recovered.read::<u64>(0), Ok([found, vec![9]].concat()));
        }
        assert_eq!(before + 1, all.len(), "only what is torn is missing");
    }
}

/// A log as it was written before there were blocks.
fn in_first_form(values: &[u64]) -> Vec<u8> {
    let mut bytes = [&b"sukilog1"[..], &1_u64.to_le_bytes()].concat();
    values.iter().for_each(|value| old_data::append(&mut bytes, &value.to_le_bytes()));
    bytes
}

#[test]
fn logs_in_the_first_form_go_on() {
    let temporary = tempfile::tempdir().expect("a temporary directory");
    let folder = temporary.path();
    // These are the first bytes of such a file.
    let checksum = [0xd9, 0xac, 0x87, 0x6f, 0xbb, 0x3a, 0x7b, 0xc7];
    assert_eq!(in_first_form(&[0])[16..], [&8_u32.to_le_bytes()[..], &checksum, &0_u64.to_le_bytes()].concat());
    std::fs::write(file(folder), in_first_form(&[7, 8])).expect("it can be written");
    write(folder, &[9]);
    assert_eq!(std::fs::read(file(folder)).expect("it is there"), in_first_form(&[7, 8, 9]));
    let (_, recovered) = open(folder, &PLAN).expect("it opens");
    assert_eq!(recovered.read::<u64>(0), Ok(vec![7, 8, 9]));
}

#[test]
fn damage_before_the_end_is_an_error() {
    let (_temporary, folder) = &written(&[1]);
    write(folder, &[2]);
    let new = std::fs::read(file(folder)).expect("it is there");
    for (form, whole) in [("new", new), ("first", in_first_form(&[1, 2, 3]))] {
        for (at, bit) in (16..whole.len() - 28).flat_map(|at| [(at, 1), (at, 0x80)]) {
            let mut bytes = whole.clone();
            bytes[at] ^= bit;
            std::fs::write(file(folder), &bytes).expect("it can be written");
            let error = open(folder, &PLAN).expect_err("it is damaged");
            assert!(
                error.to_string().contains("a record in the middle of the file is damaged: replace"),
                "{form}, {at}: {error}"
            );
            assert_eq!(std::fs::read(file(folder)).expect("it is there"), bytes, "it is unchanged");
        }
    }
}

#[test]
fn a_damaged_last_record_is_an_error() {
    let (_temporary, folder) = &written(&[1]);
    write(folder, &[2]);
    let new = std::fs::read(file(folder)).expect("it is there");
    for whole in [new, in_first_form(&[1, 2, 3])] {
        for at in whole.len() - 20..whole.len() {
            let mut bytes = whole.clone();
            bytes[at] ^= 4;
            std::fs::write(file(folder), &bytes).expect("it can be written");
            let error = open(folder, &PLAN).expect_err("it is damaged").to_string();
            assert!(error.contains(".log: the last record is damaged"), "{at}: {error}");
        }
    }
}

/// All of it would look like one interrupted write.
#[test]
fn a_damaged_version_is_an_error() {
    let (_temporary, folder) = &written(&[1]);
    write(folder, &[2]);
    let bytes = [&old_data::MAGIC, &std::fs::read(file(folder)).expect("it is there")[MAGIC.len()..]].concat();
    std::fs::write(file(folder), &bytes).expect("it can be written");
    assert!(matches!(open(folder, &PLAN), Err(JournalError::Damaged { .. })));
    assert_eq!(std::fs::read(file(folder)).expect("it is there"), bytes, "it is unchanged");
}

#[test]
fn a_log_has_one_process_only() {
    let (_temporary, folder) = &written(&[1]);
    let (mut journal, _) = open(folder, &PLAN).expect("it opens");
    let error = open(folder, &PLAN).expect_err("it is in use");
    assert!(matches!(error, JournalError::Locked { .. }), "{error}");
    journal.append(0, &2u64).expect("it is kept here");
    journal.sync().expect("it is written");
    let log = &PLAN.logs[0];
    assert_eq!(read(&PLAN, PLACE, log, folder).expect("it can be read meanwhile").len(), 2);
    drop(journal);
    open(folder, &PLAN).expect("it is free");
}

#[test]
fn another_plan_goes_on_with_a_log() {
    let (_temporary, folder) = &written(&[1]);
    let (mut journal, recovered) = open(folder, &OTHER).expect("it opens");
    assert_eq!(recovered.read::<u64>(0), Ok(vec![1]));
    assert!(recovered.read::<(u64, String)>(0).is_err(), "elements of another type");
    journal.append(0, &2u64).expect("it is kept here");
    journal.sync().expect("it is written");
    drop(journal);
    let (_, recovered) = open(folder, &PLAN).expect("it opens");
    assert_eq!(recovered.read::<u64>(0), Ok(vec![1, 2]));
    std::fs::write(file(folder), "something else, and long enough").expect("it can be written");
    let error = open(folder, &PLAN).expect_err("it is not a log file");
    assert!(error.to_string().ends_with("it is not a log file"), "{error}");
    assert!(matches!(Journal::open(&PLAN, PLACE, None, false, &[]), Err(JournalError::NoFolder)));
}
