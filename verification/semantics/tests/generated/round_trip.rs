//! A cache sends its misses to an authority, and only the cache reads the answers. No rule lets its partitions send them.
//!
//! A crash of the cache hides every gap, but one of the authority does not: it has answered a prefix of the misses. Whether clients can
//! tell depends on an invariant of the cache's state, which the checker cannot establish. These tests show both outcomes.

use crate::program::{LOCATIONS, parse};
use suki_meaning::refine::ViolationKind;
use suki_meaning::{Bounds, Budget, EvalContext, NativeClosures, Value, Verdict, known, refines};

/// Compares the cache with its partitioned plan, for two queries for the name 1 and one for the name 2.
///
/// The state is a list of the waiting queries and the known records. A query or miss is its name, its record is `name + 10`, its
/// answer `name + 20`, and the notice that it has to wait `name + 30`. The filter `shown` selects what clients get.
fn verdict(shown: &str, crashing: &str) -> Verdict {
    let step = known!(|state: change Vec<u64>, x: own u64, out: change Vec<u64>| {
        if x > 10 {
            out.extend(state.iter().filter(|name| **name == x - 10).map(|name| name + 20));
        } else if state.contains(&(x + 10)) {
            out.push(x + 20);
        } else {
            out.push(if state.contains(&x) { x + 30 } else { x });
        }
        state.push(x);
        state.sort();
    });
    let common = format!(
        r#"let actions: u64 = events.arrival_order().scan(|| Vec::<u64>::new(), {});
        clients.output("out", actions.filter({shown}).map(|x| (0, x))); workload {{ observe("out", bag); }}"#,
        step.0
    );
    let text = |moved: &str, sent: &str| {
        format!(
            r#"let queries = clients.input::<u64>("in").send(a).map(|x| x.1);
            let records: u64 = actions.filter(|x| *x < 3){sent}.send(b).map(|x| x + 10);
            let events: u64 = queries.union(records.send(a)){moved};"#
        )
    };
    let program = |rest: &str| parse(&format!("{LOCATIONS}{common}\n{rest}"));
    let source = program(&text("", ""));
    let plan = program(&format!("helper h of a[2]; {}", text(".exchange(h, |x| x % 10)", ".unordered()")));
    let mut closures = NativeClosures::of([
        step,
        known!(|| Vec::<u64>::new()),
        known!(|x: lend u64| *x < 3),
        known!(|x: lend u64| *x > 20),
        known!(|x: lend u64| *x / 10 == 2),
        known!(|x: lend u64| x % 10),
        known!(|x: own u64| x + 10),
        known!(|x: own u64| (0, x)),
    ]);
    let inputs = vec![[1, 1, 2].map(|name| (String::from("in"), Value::number(name))).to_vec()];
    let bounds = Bounds { inputs, crashes: vec![(crashing.into(), 0)], crashes_max: 1, ..Bounds::default() };
    let budget = Budget { pairs_max: 200_000, ..Budget::default() };
    refines(&source, &plan, &bounds, &budget, &mut EvalContext::new(&mut closures)).expect("both can be interpreted")
}

/// A name whose miss is lost has no further results, so the source can handle its queries after the crash.
#[test]
fn gaps_are_hidden_if_a_waiting_name_has_no_results() {
    for crashing in ["a", "b"] {
        let verdict = verdict("|x| *x / 10 == 2", crashing);
        assert!(matches!(verdict, Verdict::Proven { .. }), "{crashing}: {verdict:?}");
    }
}

/// The notice shows that the first miss has been sent. The plan then answers the later name, and never the earlier one.
#[test]
fn a_crash_of_the_receiver_shows_gaps_otherwise() {
    assert!(matches!(verdict("|x| *x > 20", "a"), Verdict::Proven { .. }));
    let Verdict::Violated(violation) = verdict("|x| *x > 20", "b") else { panic!("the gap is not seen") };
    let has = |number: &str| violation.trace.iter().any(|event| event.contains(number));
    assert!(violation.flaw == ViolationKind::Withheld && has("31") && has("22") && !has("21"), "{violation}");
}
