//! The delivery promises. Each wrong plan has the terms of its source, and stands beside a similar plan that is accepted.

use crate::all_refused;
use crate::support::{Case, by};
use suki_ir::{Closure, Span};
use suki_rewrites::{Distribution, Key};

const HEAD: &str = "process a; process b; cluster m[2]; external clients;";
const NUMBERED: &str = "clients.output(\"out\", z.arrival_order().enumerate().map(|(n, (client, _))| (client, n)));";

fn case(source: &str, plan: &str, spread: &[(&str, Distribution)]) -> Case {
    let text = |body: &str| format!("{HEAD}\n{body}").replace("NUMBERED", NUMBERED);
    Case::new(&text(source), &text(plan), spread)
}

#[test]
fn stages_before_a_state_are_spread_by_the_sender_only() {
    let stage = |field: &str| {
        let x = "let x = clients.input::<(ClientId, u64)>(\"in\").send(a);";
        let swapped = "let y = x.map(|(client, (to, n))| (to, (client, n))).send(b);";
        let plan = format!(
            "helper h of b[2]; {x} {swapped} let spread = y.exchange(h, |x| x.{field}.clone());
            let kept = spread.filter(|(_, (_, n))| *n > 0); let z = kept.gather(b); NUMBERED"
        );
        let source = format!("{x} {swapped} let z = y.filter(|(_, (_, n))| *n > 0); NUMBERED");
        case(&source, &plan, &[("spread", by(field)), ("kept", Distribution::Any)])
    };
    let routed = |field: &str| {
        let plan = format!(
            "helper h of a[2]; let x = clients.input::<u64>(\"in\").send(h, |x| x.{field}.clone());
            let z = x.send(b); NUMBERED"
        );
        case("let z = clients.input::<u64>(\"in\").send(a).send(b); NUMBERED", &plan, &[("x", by(field))])
    };
    stage("1.0").accepted();
    routed("0").accepted();
    all_refused(vec![
        ("by a number", stage("1.1"), "out of order"),
        ("by a client who is not the sender", stage("0"), "out of order"),
        ("clients route by a number", routed("1"), "out of order"),
    ]);
}

#[test]
fn stages_before_a_keyed_state_may_be_spread_by_its_computed_key() {
    let stage = |key: &str| {
        let text = |helper: &str, exchange: &str, gather: &str| {
            format!(
                "{helper} let spread = clients.input::<u64>(\"in\").send(a){exchange};
                let kept = spread.filter(|(_, n)| *n > 0); let keyed = kept.key_by(|(_, n)| *n / 2);
                let counted = keyed{gather}.arrival_order().scan(|| 0u64, |count, (client, _), out| {{ *count += 1; out.push((client, *count)); }});
                clients.output(\"out\", counted.values());"
            )
        };
        let plan = text("helper h of a[2];", &format!(".exchange(h, {key})"), ".gather(a)");
        let hash = Distribution::Hash(Key::Closure(Closure::from_canonical(key, Span::NONE)));
        case(&text("", "", ""), &plan, &[("spread", hash), ("kept", Distribution::Any), ("keyed", Distribution::Any)])
    };
    stage("|x| x.1 / 2").accepted();
    all_refused(vec![("by another function of the field", stage("|x| x.1 % 2"), "out of order")]);
}

#[test]
fn a_members_sequence_is_sent_by_one_instance() {
    let sent_by = |parts: u32| {
        let x = "let x = clients.input::<u64>(\"in\").broadcast(m).arrival_order();";
        let z = "send(a).map(|(_, pair)| pair); NUMBERED";
        let plan = format!("helper h of m[{parts}]; {x} let y = x.exchange(h, |x| x.1.clone()); let z = y.{z}");
        case(&format!("{x} let z = x.{z}"), &plan, &[("y", if parts > 1 { by("1") } else { Distribution::One })])
    };
    sent_by(1).accepted();
    all_refused(vec![("two parts send", sent_by(2), "out of order")]);
}

#[test]
fn paths_into_one_tick_share_their_channel() {
    let text = |at: &str, x: &str, each: &str| {
        format!(
            "tick t at {at}; let x = clients.input::<u64>(\"in\").send(a){x};
            let puts = x.map(|(_, n)| (n, n)){each}.batch(t); let gets = x.map(|(client, n)| (n, client)){each}.batch(t);
            clients.output(\"out\", gets.join(puts).all_ticks().map(|(_, pair)| pair));"
        )
    };
    let moved = |x, each| case(&text("a", "", ""), &format!("helper g of a[1]; {}", text("g", x, each)), &[]);
    moved(".exchange(g, |x| ())", "").accepted();
    all_refused(vec![("a channel for each path", moved("", ".exchange(g, |x| ())"), "no longer synchronized")]);
}

#[test]
fn a_watermark_stays_behind_its_data() {
    let text = |events: &str, data: &str, marks: &str| {
        format!(
            "let sent = clients.input::<u64>(\"in\").send(a).arrival_order().enumerate(); let events = sent.send(b){events};
            let data = events.map(|(time, (client, _))| (time, client)){data}; let marks = {marks};
            clients.output(\"out\", data.join(data).until(marks, |time| *time).map(|(time, (client, _))| (client, time)));"
        )
    };
    let (marks, moved) = ("events.map(|(time, _)| time)", ".exchange(g, |x| ())");
    let plan = |written: &str, plan: String| case(&text("", "", written), &format!("helper g of b[1]; {plan}"), &[]);
    let around = format!("{marks}.send(a).send(b)");
    plan(marks, text(moved, "", marks)).accepted();
    all_refused(vec![
        ("a channel for each", plan(marks, text("", moved, &format!("{marks}{moved}"))), "may overtake earlier data"),
        ("a round trip", plan(&around, text("", moved, &format!("{around}{moved}"))), "may overtake earlier data"),
    ]);
}

#[test]
fn the_items_of_source_iter_are_not_moved_before_an_order_is_chosen() {
    let text = |each: &str, both: &str| {
        format!(
            "let items = a.source_iter(|| vec![(ClientId::new(0), 1u64)]){each};
            let asks = clients.input::<u64>(\"in\").send(a){each};
            let ordered = items.union(asks).arrival_order(){both};
            clients.output(\"out\", ordered.enumerate().map(|(n, (client, _))| (client, n)));"
        )
    };
    let moved = |each, both| case(&text("", ""), &format!("helper g of a[1]; {}", text(each, both)), &[]);
    moved("", ".exchange(g, |x| ())").accepted();
    all_refused(vec![("moved before the union", moved(".exchange(g, |x| ())", ""), "inputs may overtake them")]);
}
