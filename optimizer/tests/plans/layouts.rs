//! The layout that a certificate states for partitioned state, and the states that have no safe one.

use crate::support::plan::planned;
use crate::support::read;
use suki_ir::locks::{LockedScan, Wiring, are_used, closure};
use suki_optimizer::Outcome;
use suki_rewrites::analyses::lineage::Memo;
use suki_rewrites::{FieldLayout, Layouts};
use suki_verification::{Permissions, check};

const TOTALS: &str = include_str!("../layouts/locks_then_totals.ir");
const LEASES: &str = include_str!("../layouts/expiring_leases.ir");
const BOXED: &str = include_str!("../layouts/boxed_payment.ir");
const TICKETS: &str = include_str!("../layouts/ticket_order.ir");
fn at(position: &[&str]) -> FieldLayout {
    FieldLayout::Partitioned(position.iter().map(ToString::to_string).collect())
}

fn merged(merge: &str) -> FieldLayout {
    FieldLayout::Accumulated { merge: merge.into(), ty: "u64".into() }
}

/// Expects these layouts of the fields of all scans, and that the checker refuses every other one.
#[track_caller]
fn check_layouts(text: &str, expected: &[(&str, FieldLayout)]) {
    let (source, Outcome { plan, certificate, .. }) = (read(text).0, planned(text, false));
    let stated = suki_rewrites::layouts(&plan, &suki_ir::infer(&plan).0);
    let fields = stated.values().flat_map(|layout| &layout.fields);
    assert_eq!(Vec::from_iter(fields.map(|(name, layout)| (name.as_str(), layout.clone()))), expected);
    let verdict = |layouts: &Layouts| check(&source, &plan, &certificate, layouts, &Permissions::default());
    assert_eq!(verdict(&stated).err(), None);
    for (scan, layout) in &stated {
        let mut changed = stated.clone();
        changed.remove(scan);
        assert!(verdict(&changed).is_err(), "a scan has no layout");
        for (name, right) in &layout.fields {
            let all = [at(&[]), at(&["0"]), FieldLayout::Copied, FieldLayout::Ids, merged("max")];
            for wrong in all.into_iter().filter(|other| other != right) {
                let mut layout = layout.clone();
                layout.fields.insert(name.clone(), wrong);
                changed.insert(*scan, layout);
                assert!(verdict(&changed).is_err(), "{changed:?}");
            }
        }
    }
}

fn has_locks(text: &str) -> bool {
    are_used(&planned(text, false).plan)
}

#[test]
fn a_total_behind_locks_is_accumulated() {
    check_layouts(TOTALS, &[("", at(&[])), ("by_payer", at(&[])), ("total", merged("checked sum"))]);
}

#[test]
fn an_index_is_partitioned_at_the_position_that_its_sweep_uses() {
    check_layouts(LEASES, &[("deadlines", at(&[])), ("expiry", at(&["1"])), ("ids", FieldLayout::Ids)]);
}

#[test]
fn a_table_is_not_copied_if_a_step_with_ids_reads_it() {
    check_layouts(TICKETS, &[("closed", at(&[])), ("tickets", FieldLayout::Ids)]);
}

#[test]
fn the_listed_keys_must_cover_each_access_of_a_boxed_event() {
    assert!(has_locks(&BOXED.replace("Campaign(u64)", "Direct")));
    let plan = planned(BOXED, false).plan;
    let (wiring, memo) = (Wiring::all(&plan)[0], Memo::of(&plan));
    let LockedScan { init, step, keys, .. } = LockedScan::of(&plan.operator(wiring.scan).op).expect("it has locks");
    let reader = memo.subset().over(&suki_ir::infer(&plan).0[wiring.events.index()].element);
    let covers = |keys: &str| reader.check_listed_keys([&init, &step, &closure(keys)], &[Default::default()]).is_ok();
    assert!(covers(keys.text()));
    for (from, to) in
        [("Kind::Refund", "Kind::Sale"), (".from", ".to"), ("Source::Agent", "Source::Campaign"), (", 0,", ", 1,")]
    {
        assert!(!covers(&keys.text().replace(from, to)), "{to}: {keys}");
    }
}
