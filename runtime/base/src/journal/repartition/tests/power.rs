//! The logs of `persist_to` and their repartitioning, under power cuts and disk errors.

use super::*;
use crate::disk::simulated::scenario::*;
use crate::journal::{NewTypes, old_data};

const NUMBERS: std::ops::Range<u32> = 0..4;

fn data() -> &'static Path {
    Path::new("/data")
}

/// Starts the processes that have the log one after the other, since the order of their disk operations must be fixed.
fn start(parts: u32) -> Outcome<Vec<(Journal, Vec<u32>)>> {
    let (plan, logger) = (plan(parts), &Logger::silent());
    let keys =
        Vec::from_iter((parts > 0).then(|| LogKey::new(0, "key", |element| Ok(decode::<u32>(element)? % parts))));
    let log = LogFolder {
        names: Names::new(&plan, 0, &plan.logs[0]),
        folder: data(),
        work: data().join("p-0-a.parts"),
        logger,
    };
    (0..parts).try_for_each(|part| log.take_own(keys[0].layout(&plan), part, keys.first()))?;
    repartition(&plan, ROOT, data(), &[], logger)?;
    let open = |part| {
        let place = if parts == 0 { ROOT } else { Place { part, ..FIRST } };
        let (journal, found) = Journal::open(&plan, place, Some(data()), false, &keys)?;
        Ok((journal, found.read(0)?))
    };
    (0..parts.max(1)).map(open).collect()
}

fn fill() -> Outcome {
    let (mut journal, _) = start(0)?.remove(0);
    for number in NUMBERS {
        journal.append(0, &number)?;
        journal.sync()?;
        acknowledge(u64::from(number) + 1);
    }
    Ok(())
}

/// Checks that a plan with this number of `parts` finds each acknowledged number once, and acknowledges all that it finds.
fn check(parts: u32) -> Outcome {
    let mut found: Vec<u32> = start(parts)?.into_iter().flat_map(|(_, found)| found).collect();
    found.sort_unstable();
    ensure(found.iter().copied().eq(NUMBERS.take(found.len())) && found.len() as u64 >= acknowledged(), &found)?;
    acknowledge(found.len() as u64);
    Ok(())
}

const FIRST_FORMAT: Scenario = Scenario {
    prepare: || {
        disk::create_dir_all(data())?;
        Ok(disk::write(&data().join("p-0-0-a.log"), [old_data::MAGIC, [0; 8]].concat())?)
    },
    run: fill,
    recover: || check(0),
};

const SPLITTING: Scenario = Scenario { prepare: fill, run: || check(2), recover: || check(2) };
const MERGING: Scenario =
    Scenario { prepare: || fill().and_then(|()| check(2)), run: || check(0), recover: || check(0) };

/// The partitions are on other machines, so the root process must not start empty under a plan without them.
const REMOTE_PARTITIONS: Scenario = Scenario {
    prepare: || Ok(()),
    run: || Ok(repartition(&plan(2), ROOT, data(), &[], &Logger::silent()).map(|()| acknowledge(1))?),
    recover: || ensure(acknowledged() == 0 || start(0).is_err(), "an empty log"),
};

const ELEMENT_TYPE: Scenario = Scenario {
    prepare: || fill().map(|()| acknowledge(0)),
    run: || Ok(NewTypes::find(&typed("u32"), ROOT, data())?.write().map(|()| acknowledge(1))?),
    recover: || {
        NewTypes::find(&typed("u32"), ROOT, data())?;
        ensure(acknowledged() == 0 || NewTypes::find(&typed("i32"), ROOT, data()).is_err(), "no type")
    },
};

#[test]
fn a_log_in_the_first_format_survives() {
    FIRST_FORMAT.assert_recovers();
}

#[test]
fn splitting_loses_nothing() {
    SPLITTING.assert_recovers();
}

#[test]
fn merging_loses_nothing() {
    MERGING.assert_recovers();
}

#[test]
fn the_marker_of_remote_partitions_survives() {
    REMOTE_PARTITIONS.assert_recovers();
}

#[test]
fn the_element_type_survives() {
    ELEMENT_TYPE.assert_recovers();
}

#[test]
fn every_sync_is_needed() {
    let sources = [
        ("journal.rs", include_str!("../../../journal.rs")),
        ("element_type.rs", include_str!("../../element_type.rs")),
        ("repartition.rs", include_str!("../../repartition.rs")),
    ];
    assert_syncs_are_needed(&[FIRST_FORMAT, ELEMENT_TYPE, REMOTE_PARTITIONS, MERGING, SPLITTING], &sources);
}

/// Returns the plan without helpers, with this type for its log.
fn typed(element_type: &'static str) -> crate::Plan {
    let plan = plan(0);
    crate::Plan { logs: vec![crate::Log { element_type, ..plan.logs[0] }].leak(), ..plan }
}
