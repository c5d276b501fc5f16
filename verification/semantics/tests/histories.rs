//! Tests the search of histories on a server that adds up the numbers of two clients, and outputs each sum.

use crate::support;
use std::collections::BTreeSet;
use suki_meaning::{Bounds, EvalContext, Event, HistoryCheck, Outputs, Store, Value, check_histories};

const SUMS: &str = r#"process a; external clients;
    let numbers = clients.input::<u64>("in").send(a).map(|x| x.1).arrival_order();
    let sums = numbers.scan(|| 0, |sum, x, out| { *sum += x; out.push(*sum); });
    clients.output("out", sums.map(|x| (0, x)));
    workload { observe("out", bag); }"#;

/// Explores the program until the history `wrong`. Returns the result and all complete histories, as in `>1 >2 <2 <3`.
fn explore(outputs: Outputs, states_max: usize, wrong: &str) -> (HistoryCheck, BTreeSet<String>) {
    let inputs = [1, 2].map(|n| vec![("in".to_string(), Value::number(n))]).into();
    let mut complete = BTreeSet::new();
    let mut specification = |_: usize, history: &[Event], store: &Store| {
        let word = |event: &Event| {
            event.line(store).replace("c0 ", "").replace("c1 ", "").replace(" in: ", "").replace(" out: ", "")
        };
        let text = history.iter().map(word).collect::<Vec<_>>().join(" ");
        complete.extend((history.len() == 4).then(|| text.clone()));
        Ok((text == wrong).then_some(text))
    };
    let (program, mut closures) = (support::program(SUMS), support::native_closures());
    let (cases, context) = ([Bounds { inputs, ..Bounds::default() }], &mut EvalContext::new(&mut closures));
    let check = check_histories(&program, &cases, outputs, states_max, &mut specification, context);
    (check.expect("no closure fails"), complete)
}

#[test]
fn a_complete_search_judges_every_history() {
    let early = [">1 <1 >2 <3", ">1 >2 <1 <3", ">1 >2 <2 <3"];
    let overtaken = [">1 >2 <3 <1", ">1 >2 <3 <2"];
    for (outputs, expected) in [(Outputs::AtOnce, early.to_vec()), (Outputs::Later, [&early[..], &overtaken].concat())]
    {
        let (check, histories) = explore(outputs, 1_000, "");
        assert!(check.is_complete && check.counterexample.is_none(), "{check:?}");
        assert_eq!(Vec::from_iter(histories), expected);
    }
}

#[test]
fn a_small_budget_goes_to_the_run_without_delays() {
    let (check, histories) = explore(Outputs::AtOnce, 5, "");
    assert_eq!(
        (check.is_complete, check.states, Vec::from_iter(histories)),
        (false, 5, vec![">1 <1 >2 <3".to_string()])
    );
}

#[test]
fn a_counterexample_ends_at_the_rejected_event() {
    for (outputs, wrong) in [(Outputs::AtOnce, ">1 >2 <2"), (Outputs::Later, ">1 >2 <3"), (Outputs::Later, ">1")] {
        let (check, _) = explore(outputs, 1_000, wrong);
        let found = check.counterexample.expect(wrong);
        assert_eq!((check.is_complete, found.why.as_str(), found.run.len()), (false, wrong, wrong.split(' ').count()));
    }
}

#[test]
fn a_client_sees_the_joins_of_a_lattice() {
    let program = support::program(
        r#"process a; external clients;
        let most = clients.input::<u64>("in").send(a).map(|x| x.1).map(|x| Max::new(x)).merge();
        clients.output("out", most.map(#[monotone] |x| (0, x)));
        workload { observe("out", lattice); }"#,
    );
    let mut seen = BTreeSet::new();
    let mut specification = |_: usize, history: &[Event], store: &Store| {
        seen.extend(history.iter().filter(|it| matches!(it, Event::Out { .. })).map(|it| it.line(store)));
        Ok(None)
    };
    let (cases, mut closures) = ([support::numbers("in", &[3, 5])], support::native_closures());
    check_histories(&program, &cases, Outputs::Later, 1_000, &mut specification, &mut EvalContext::new(&mut closures))
        .expect("no closure fails");
    assert_eq!(Vec::from_iter(seen), ["c0 < out: 3", "c0 < out: 5"]);
}

#[test]
fn a_counterexample_shows_which_element_was_overtaken() {
    let text = SUMS.replace(".map(|x| x.1)", ".map(|x| x.1).flat_map(|x| vec![x, x + 10]).unordered().send(b)");
    let (program, mut closures) = (support::program(&format!("process b; {text}")), support::native_closures());
    let mut specification = |_: usize, history: &[Event], store: &Store| {
        Ok(history.iter().map(|it| it.line(store)).find(|it| it == "c0 < out: 11").filter(|_| history.len() == 2))
    };
    let (cases, context) = ([support::numbers("in", &[1])], &mut EvalContext::new(&mut closures));
    let check = check_histories(&program, &cases, Outputs::AtOnce, 1_000, &mut specification, context);
    let trace = check.expect("no closure fails").counterexample.expect("11 can arrive first").to_string();
    assert!(trace.contains("a -> b  numbers: 11, ahead of 1\n"), "{trace}");
}
