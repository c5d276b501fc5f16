//! Each plan finds all elements, in the order of each key, or refuses to start.

mod power;

use super::*;
use crate::journal::{Journal, NewTypes};
use crate::wire::decode;
use crate::{Log, Process, Role};
use std::fs;
use tempfile::TempDir;

/// A plan whose log is at so many parts; at the root process for 0.
fn plan(parts: u32) -> Plan {
    let role =
        |name, process, parts| Role { name, process: Some(process), members: 1, parts, domain: 0, restartable: true };
    Plan {
        program: "test",
        hash: 1,
        processes: vec![Process { name: "p", members: 1, parts: 1 }, Process { name: "h", members: 1, parts }].leak(),
        roles: vec![role("p", 0, 1), role("h", 1, parts)].leak(),
        channels: &[],
        timers: &[],
        logs: vec![Log::new("a", u16::from(parts > 0))].leak(),
    }
}

struct Data {
    path: PathBuf,
    _parent: TempDir,
}

impl Data {
    /// A folder in which a plan has written the numbers below 8.
    fn written(parts: u32) -> Data {
        let parent = tempfile::tempdir().expect("a temporary directory");
        let data = Data { path: parent.path().join("data"), _parent: parent };
        for (part, (mut journal, _)) in (0..).zip(data.start(parts).expect("it is new")) {
            (0..8u32).filter(|n| n % parts.max(1) == part).for_each(|n| journal.append(0, &n).expect("it is here"));
            journal.sync().expect("it is written");
        }
        data
    }

    /// Starts one process. The part of a number is its remainder, after `shift` is added.
    fn process(&self, parts: u32, place: Place, shift: u32) -> Result<(Journal, Vec<u32>), JournalError> {
        let key = LogKey::new(0, "key", |element| Ok((decode::<u32>(element)? + shift) % parts));
        let (plan, keys) = (plan(parts), Vec::from_iter((place.process == 1).then_some(key)));
        repartition(&plan, place, &self.path, &keys, &Logger::silent())?;
        let (journal, found) = Journal::open(&plan, place, Some(&self.path), false, &keys)?;
        Ok((journal, found.read(0).expect("they are numbers")))
    }

    /// Starts all processes that have the log at once.
    fn start(&self, parts: u32) -> Result<Vec<(Journal, Vec<u32>)>, JournalError> {
        std::thread::scope(|scope| {
            let place = |part| Place { process: u16::from(parts > 0), member: 0, part };
            let all: Vec<_> =
                (0..parts.max(1)).map(place).map(|at| scope.spawn(move || self.process(parts, at, 0))).collect();
            all.into_iter().map(|one| one.join().expect("it does not panic")).collect()
        })
    }

    #[track_caller]
    fn check(&self, parts: u32, expect: &[&[u32]]) {
        let found: Vec<Vec<u32>> = self.start(parts).expect("it starts").into_iter().map(|(_, found)| found).collect();
        assert_eq!(found, expect);
    }

    #[track_caller]
    fn refuses(&self, parts: u32, expect: &str) {
        let said = self.start(parts).expect_err("it is refused").to_string();
        assert!(said.contains(expect), "{said}");
    }

    fn file(&self, parts: u32, part: u32) -> PathBuf {
        let plan = plan(parts);
        self.path.join(Names::new(&plan, 0, &plan.logs[0]).of(LogKey::new(0, "key", |_| Ok(0)).layout(&plan), part))
    }
}

const ROOT: Place = Place { process: 0, member: 0, part: 0 };
const FIRST: Place = Place { process: 1, member: 0, part: 0 };
const HALVES: &[&[u32]] = &[&[0, 2, 4, 6], &[1, 3, 5, 7]];

#[test]
fn a_log_follows_its_plans() {
    let data = Data::written(0);
    data.check(2, HALVES);
    data.check(2, HALVES);
    data.check(4, &[&[0, 4], &[1, 5], &[2, 6], &[3, 7]]);
    data.check(0, &[&[0, 4, 1, 5, 2, 6, 3, 7]]);
}

#[test]
fn a_partition_refuses_to_start_without_the_file_that_it_has_used() {
    let data = Data::written(2);
    let start = || {
        let mut records = NewTypes::default();
        records.check_partitions(&plan(2), FIRST, &data.path, &[LogKey::new(0, "key", |_| Ok(0))], false)?;
        records.write()
    };
    start().and_then(|()| start()).expect("it has its file");
    fs::remove_file(data.file(2, 0)).expect("it is there");
    let error = start().expect_err("its file is lost").to_string();
    assert!(error.contains("-0-of-2.log.used: the process has run before"), "{error}");
    fs::remove_file(record_of_use(&data.file(2, 0))).expect("it is there");
    start().expect("it starts empty");
}

#[test]
fn the_log_of_a_fused_process_is_not_overlooked() {
    let data = Data::written(0);
    let [own, fused, other] = ["p", "q_p", "qp"].map(|process| data.path.join(format!("{process}-0-0-a.log")));
    fs::copy(&own, other).and_then(|_| fs::rename(&own, &fused)).expect("it is ours");
    data.refuses(0, "rename it to `p-0-0-a.log`");
    data.refuses(2, "rename it to `p-0-0-a.log`");
    fs::rename(fused, own).expect("it is ours");
    data.check(2, HALVES);
}

#[test]
fn a_log_in_the_first_form_is_split() {
    use crate::journal::old_data;
    use crate::wire::{Codec, Wire};
    let data = Data::written(0);
    let mut bytes = old_data::MAGIC.to_vec();
    bytes.resize(old_data::HEADER_BYTES, 0);
    for number in [9u32, 10, 11] {
        let mut element = Vec::new();
        Wire::encode(&number, &mut element).expect("it is a number");
        old_data::append(&mut bytes, &element);
    }
    fs::write(data.path.join("p-0-0-a.log"), bytes).expect("it is ours");
    data.check(2, &[&[10], &[9, 11]]);
}

#[test]
fn a_crash_in_between_loses_nothing() {
    // Where the new files are, and whether the old one is still in its place.
    for (stage, has_old) in [(WRITING, true), (WRITTEN, true), (WRITTEN, false), (NEW, false)] {
        let data = Data::written(0);
        data.check(2, HALVES);
        let work = data.path.join("p-0-a.parts");
        fs::create_dir_all(work.join(stage)).expect("it is ours");
        for file in [data.file(2, 0), data.file(2, 1)] {
            fs::rename(&file, work.join(stage).join(file.file_name().expect("a file"))).expect("it is there");
        }
        if has_old {
            fs::rename(work.join(BEFORE).join("p-0-0-a.log"), data.path.join("p-0-0-a.log")).expect("it is kept");
        }
        data.check(4, &[&[0, 4], &[1, 5], &[2, 6], &[3, 7]]);
    }
}

#[test]
fn what_would_lose_elements_is_refused() {
    let data = Data::written(2);
    let running = data.start(2);
    data.refuses(3, "another process has locked it");
    drop(running);

    let said = data.process(2, FIRST, 1).expect_err("the key is another function").to_string();
    assert!(said.contains("elements of other partitions"), "{said}");

    fs::copy(data.file(2, 0), data.file(5, 0)).expect("it is there");
    data.refuses(2, "two plans have written this log");
    fs::remove_file(data.file(5, 0)).expect("it is there");

    data.process(2, ROOT, 0).expect("the home starts");
    let aside = |part: u32| data.path.join(part.to_string());
    for (part, expect) in [(1, "1-of-2.log: it is missing"), (0, "the previous plan partitioned this log")] {
        fs::rename(data.file(2, part), aside(part)).expect("it is there");
        data.refuses(0, expect);
    }
    (0..2).for_each(|part| fs::rename(aside(part), data.file(2, part)).expect("it is there"));
    data.check(2, HALVES);
}

#[test]
fn processes_wait_until_all_files_are_taken() {
    let data = &Data::written(0);
    std::thread::scope(|scope| {
        for place in [ROOT, FIRST] {
            let started = scope.spawn(move || data.process(2, place, 0).expect("it starts"));
            std::thread::sleep(20 * POLL);
            assert!(!started.is_finished(), "{place:?}");
        }
        assert_eq!(data.process(2, Place { part: 1, ..FIRST }, 0).expect("it starts").1, HALVES[1]);
    });
}
