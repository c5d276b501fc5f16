//! Plans whose streams equal the source's, but that change an inferred type, a lossy encoding or the memory that is freed.
#![allow(missing_docs)]

mod support;

use suki_ir::{Fact, Program};
use suki_optimizer::Goal;
use suki_rewrites::Distribution;
use support::{Case, all_refused, by, changed};

const HEAD: &str = "process a; process b; external clients;";

/// Plans a program, and checks that the plan is accepted and uses `rule`.
#[track_caller]
fn planned(text: &str, rule: &str) -> Case {
    let case = Case::optimized(text, &Goal { machines_max: Some(4), ..Goal::default() });
    assert!(case.certificate.instances.iter().any(|used| used.rule == rule), "no {rule} in\n{}", case.plan);
    case
}

/// Replaces text in the items of both programs.
fn with_items(case: Case, from: &str, to: &str) -> Case {
    let replace =
        |program: &mut Program| program.items.iter_mut().for_each(|item| item.text = item.text.replace(from, to));
    changed(case, |case| [&mut case.source, &mut case.plan].into_iter().for_each(replace))
}

#[test]
fn a_filter_stays_behind_a_lossy_encoding() {
    let pushed = format!(
        "struct Account {{ user: u64, password: u64 }} {HEAD} let x = clients.input::<u64>(\"in\").send(a);
         let made = x.map(|(c, n)| (c, Account {{ user: n, password: n }}));
         #[selectivity(0.1)] let y = made.send(b).filter(|(_, account)| account.password > 0); clients.output(\"out\", y);"
    );
    let lossy = with_items(planned(&pushed, "push-down"), "password", "#[serde(skip)] password");
    all_refused(vec![("a filter before the hop", lossy, "the channel may change its elements")]);
}

#[test]
fn a_plan_frees_what_the_source_frees() {
    let orders = "struct Order { id: u64, total: u64 }";
    let joined = |hop: &str, rest: &str| {
        format!(
            "{orders} {HEAD} {hop} let orders = clients.input::<Order>(\"in\").send(a);
             let left = orders.map(|(c, order)| (order.id, (c, order.total)));
             let right = orders.map(|(_, order)| (order.id, ())).send(b).send(a);
             {rest} clients.output(\"out\", pairs.map(|(id, ((c, _), ()))| (c, id)));"
        )
    };
    let (unique, plain) = ("#[unique(id)]", "let pairs = left.join(right);");
    let filtered = "#[selectivity(0.01)] let pairs = left.join(right).filter(|(_, ((_, total), _))| *total > 98);";
    let states_unique = |case: &mut Case| {
        let orders = case.source.operators.iter_mut().find(|operator| operator.name.as_deref() == Some("orders"));
        orders.expect("it is there").facts.push(Fact::Unique(vec!["id".into()]));
    };
    let replicated = "helper h of a[2]; let some = left.exchange(h, |x| x.0.clone()); let all = right.replicate(h);
        let found = some.join(all); let pairs = found.gather(a);";
    let voted = |fact: &str| {
        format!(
            "struct Order {{ id: u64 }} process a; cluster m[3]; external c; {fact} let orders = c.input::<Order>(\"in\").send(a);
            let agreed = orders.map(|(client, order)| (client, order.id)).broadcast(m).send(a).quorum(|vote| *vote, 3);
            c.output(\"out\", agreed);"
        )
    };
    let spread = [("some", by("0")), ("all", Distribution::Replicated), ("found", Distribution::Any)];
    all_refused(vec![
        (
            "a filter before the join",
            changed(planned(&joined("", filtered), "filter-before-join"), states_unique),
            "would retain the partners of dropped elements forever",
        ),
        ("a lost fact", Case::new(&joined(unique, plain), &joined("", plain), &[]), "lacks the facts"),
        ("a quorum's lost fact", Case::new(&voted(unique), &voted(""), &[]), "lacks the facts"),
        (
            "a replicated side",
            Case::new(&joined(unique, plain), &joined(unique, replicated), &spread),
            "would retain replicas",
        ),
    ]);
}

#[test]
fn a_closure_that_may_panic_stays() {
    let text = |statements: &str| {
        format!(
            "const N: u64 = 7; {HEAD} let x = clients.input::<u64>(\"in\").send(a); #[selectivity(0.01)] {statements}"
        )
    };
    let partial = |case| with_items(case, "= 7", "= 0");
    let behind_hop = text("let y = x.send(b).filter(|(_, n)| *n % N > 5); clients.output(\"out\", y);");
    let behind_join = text(
        "let y = x.map(|(c, n)| (n, c)).join(x.map(|(_, n)| (n, ())).send(b).send(a)).filter(|(n, _)| *n % N > 5);
         clients.output(\"out\", y.map(|(n, (c, ()))| (c, n)));",
    );
    all_refused(vec![
        ("across a hop", partial(planned(&behind_hop, "push-down")), "may panic"),
        ("across a join", partial(planned(&behind_join, "filter-before-join")), "may panic"),
    ]);
}
