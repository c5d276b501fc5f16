use super::*;
use suki_driver::Options;

/// A plan that is not durable moves the filter before the join.
const SOURCE: &str = r#"process a; process b; external clients;
    let x = clients.input::<(u64, u64)>("x").send(a).map(|x| x.1).send(b);
    let y = clients.input::<(u64, u64)>("y").send(a).map(|x| x.1).send(b);
    let pairs = x.join(y);
    #[selectivity(0.01)] let large = pairs.filter(|(_, (left, _))| *left > 100);
    clients.output("out", large.map(|x| (ClientId::new(0), x)));"#;

fn program(text: &str) -> Program {
    recheck::valid(text).expect("it is valid")
}

/// Returns the `plan.ir` for a plan of `source`, which is the program itself or its `basis`.
fn stored(source: &Program, basis: Option<String>, is_durable: bool) -> String {
    let mut options = Options::default().within(2);
    options.target = if is_durable { options.target.durable() } else { options.target };
    let plan = suki_driver::plan(source, &options).expect("it has a plan");
    let certificate = Some(plan.certificate().clone());
    Stored { plan: plan.program().clone(), flags: Flags::new(), certificate, basis }.text(&program(SOURCE), &[])
}

/// Returns whether the edit that widens the filter is refused. `flag` is the argument of `--rename` or `--drop`.
fn is_refused(old: &str, flag: &str) -> bool {
    let (rename, drop) = [flag.to_string()].into_iter().partition(|it| it.contains('='));
    check(old, &program(&SOURCE.replace("100", "10")), &StreamChanges { drop, rename }).is_err()
}

#[test]
fn only_a_plan_that_has_changed_a_state_serves_as_the_source() {
    let [inexact, durable] = [false, true].map(|is_durable| stored(&program(SOURCE), None, is_durable));
    assert_eq!(basis(&durable, &program(SOURCE)), None);
    assert_eq!(basis(&inexact, &program(&SOURCE.replace("100", "10"))), None);
    assert_eq!(basis(&inexact, &program(SOURCE)).as_ref(), Some(&inexact));
    let source = Stored::source_in(&inexact, &program(SOURCE)).expect("the checker accepts it");
    let next = stored(&source, Some(inexact.clone()), true);
    assert!(next.contains(NARROWED_JOIN) && Stored::source_in(&next, &program(SOURCE)).is_some());
    assert_eq!(basis(&next, &program(SOURCE)), Some(inexact));
}

#[test]
fn an_edit_needs_a_confirmation_for_a_join_that_a_release_has_narrowed_without_a_mark() {
    let marked = stored(&program(SOURCE), None, false);
    let unmarked = marked.replace(NARROWED_JOIN, "_");
    assert!(!is_refused(&marked, ""), "the processes decide");
    let narrowed = check(&unmarked, &program(SOURCE), &StreamChanges::default()).unwrap_or_default().narrowed;
    let as_written = Stored { plan: program(SOURCE), flags: Flags::new(), certificate: None, basis: None };
    for old in [unmarked, as_written.text(&program(SOURCE), &narrowed)] {
        assert_eq!(["", "pairs", "pairs=pairs"].map(|flag| is_refused(&old, flag)), [true, false, false]);
        let changes = StreamChanges { drop: vec!["pairs".into()], rename: Vec::new() };
        let findings = check(&old, &program(&SOURCE.replace("100", "10")), &changes);
        assert!(
            findings.is_ok_and(|it| it.drops.contains(&changes.drop[0])),
            "no process would see a reason to drop it"
        );
    }
}

#[test]
fn a_join_counts_as_narrowed_if_a_plan_without_an_origin_has_other_inputs_for_it() {
    let narrowed = |is_durable| {
        let text = stored(&program(SOURCE), None, is_durable).replace(NARROWED_JOIN, "_");
        let (plan, _) = text.split_once(crate::service::origin::BETWEEN).expect("it has an origin");
        check(plan, &program(SOURCE), &StreamChanges::default()).map(|it| it.narrowed.len()).ok()
    };
    assert_eq!([narrowed(false), narrowed(true)], [Some(1), Some(0)]);
}

#[test]
fn a_plan_without_an_origin_that_has_narrowed_a_join_gets_a_stand_in() {
    let without_origin = |is_durable| {
        let text = stored(&program(SOURCE), None, is_durable).replace(NARROWED_JOIN, "_");
        text.split_once(crate::service::origin::BETWEEN).expect("it has an origin").0.to_string()
    };
    let found = stand_in(&without_origin(false), &program(SOURCE), false).expect("planning narrows it alike");
    assert_eq!(basis(&found, &program(SOURCE)).as_ref(), Some(&found));
    assert!(Stored::source_in(&found, &program(SOURCE)).is_some());
    assert_eq!(stand_in(&without_origin(false), &program(&SOURCE.replace("100", "10")), false), None);
    assert_eq!(stand_in(&without_origin(true), &program(SOURCE), false), None);
}

/// Locks stand beside the states of the program.
#[test]
fn a_stored_plan_with_locks_can_be_planned_again() {
    let written = program(include_str!("../../../../benches/mechanisms/locks.ir"));
    let mut options = Options::default().within(8);
    options.target = options.target.durable();
    let old = suki_driver::plan(&written, &options).expect("it has a plan");
    let certificate = Some(old.certificate().clone());
    let stored =
        Stored { plan: old.program().clone(), flags: Flags::new(), certificate, basis: None }.text(&written, &[]);
    let source = Stored::source_in(&stored, &written).expect("the checker accepts it");
    let new = suki_driver::plan(&source, &options).expect("it has a plan");
    let count = |plan: &Program| plan.to_string().matches("KeyLocks").count();
    assert!(new.refused().is_empty() && new.gain() > 1.5, "{}", new.program());
    assert!(count(old.program()) > 0 && count(new.program()) == count(old.program()), "{}", new.program());
}
