use super::*;

const HEAD: &str = r#"struct Pay { account: u64, customer: u64, cents: u64 }
    process till; process bank; cluster board[3]; external clients;
    let pays = clients.input::<Pay>("pays").send(till).map(|(_, pay)| pay);
    let bills = clients.input::<Pay>("bills").send(till).map(|(_, bill)| bill);"#;
const SUM: &str = ".arrival_order().scan(|| 0u64, |sum, _, out| { *sum += 1; out.push(*sum); })";

fn identities(statements: &str) -> Vec<Identity> {
    let (program, errors) = suki_ir::parse(&format!("{HEAD} {}", statements.replace(".SUM", SUM)));
    assert_eq!(errors, []);
    let record = program.written.record().expect("it has been read");
    let all = Identities::of(record);
    all.operators.keys().filter_map(|name| all.get(name)).collect()
}

#[track_caller]
fn check_labels(statements: &str, expected: &str) {
    let labels = BTreeSet::from_iter(identities(statements).into_iter().map(|it| it.label));
    assert_eq!(Vec::from_iter(labels).join(" "), expected);
}

/// Checks whether the last state of `chain` keeps its meaning if `from` becomes `to`.
#[track_caller]
fn check_edit(items: &str, chain: &str, [from, to]: [&str; 2], is_kept: bool) {
    let old = format!("{items} let state = {chain}; clients.output(\"out\", state.map(|_| (ClientId::new(0), 0)));");
    assert!(old.contains(from));
    let [old, new] = [old.clone(), old.replace(from, to)]
        .map(|text| identities(&text).into_iter().find(|it| it.statement == ["state"]).expect("it has a state"));
    let has_meanings = old.meanings.iter().all(|(part, origins)| new.meanings[part].is_superset(origins));
    assert_eq!(has_meanings && new.roles.present.is_superset(&old.roles.required), is_kept);
}

#[test]
fn a_state_is_named_after_its_statement_and_the_flows_around_it() {
    let output = |port: &str, chain: &str| format!("clients.output({port:?}, {chain}.map(|_| (ClientId::new(0), 0)));");
    let flows = "flow sum(x) { let sums = x.SUM; sums } flow both(x) { let first = x.sum(); first.unique() }";
    check_labels(&format!("let total = pays.SUM.map(|n| n); {}", output("a", "total")), "total");
    check_labels(&output("Big totals", "pays.SUM"), "big_totals");
    check_labels(&format!("{flows} {}", output("a", "pays.SUM.both()")), "a.both.first.sum.sums a.both:unique a:scan");
    check_labels(&output("a", "pays.SUM.unique().SUM"), "a:scan:1 a:scan:2 a:unique");
}

#[test]
fn a_key_is_followed_through_copies_of_fields() {
    let chain = "pays.map(|pay| (pay.cents, pay.account)).send(bank).key_by(|x| x.1).SUM.values()";
    check_edit("", chain, ["pay.account", "pay.customer"], false);
    check_edit("", chain, ["(pay.cents, pay.account)", "(pay.account, pay.cents)"], false);
    check_edit("", chain, ["= pays.map", "= bills.map"], false);
    check_edit("", chain, ["pay.cents", "2 * pay.cents"], true);
    check_edit(
        "",
        "pays.map(|pay| Pay { cents: 1, ..pay }).key_by(|pay| pay.account).SUM.values()",
        ["cents: 1", "cents: 2"],
        true,
    );
    check_edit("", chain, ["= pays.map", "= pays.union(bills).filter(|pay| pay.cents > 0).map"], true);
    check_edit("", chain, ["|pay| (pay.cents, pay.account)", "|Pay { account, .. }| (0, account)"], true);
}

#[test]
fn a_key_keeps_its_fields_and_its_expression() {
    let chain = "pays.key_by(|pay| (pay.account / 10, pay.customer)).SUM.values()";
    check_edit("", chain, ["/ 10", "/ 100"], false);
    check_edit("", chain, ["pay.customer)", "pay.customer, pay.cents)"], false);
    check_edit("", chain, ["|pay| (pay.account / 10, pay.customer)", "|it| (it.account / 10, it.customer)"], true);
    let formatted = r#"pays.map(|pay| (pay.account, pay.customer)).key_by(|(a, b)| format!("{a}")).SUM.values()"#;
    check_edit("", formatted, ["|(a, b)|", "|(b, a)|"], false);
    check_edit("", formatted, ["(pay.account,", "(pay.cents,"], false);
}

#[test]
fn a_step_counts_only_if_it_computes_a_later_key() {
    let items = "let sums = pays.arrival_order().scan(|| 0u64, |n, pay, out| { *n += pay.cents; out.push((pay.account, *n)); });";
    check_edit(items, "sums.key_by(|x| x.0).SUM.values()", ["+= pay.cents", "-= pay.cents"], true);
    check_edit(items, "sums.key_by(|x| x.0).SUM.values()", ["(pay.account,", "(pay.customer,"], false);
    check_edit(items, "sums.key_by(|x| x.1).SUM.values()", ["+= pay.cents", "-= pay.cents"], false);
    let assigning =
        "let sums = pays.arrival_order().scan(|| (), |_, mut pay, out| { pay.account += 1; out.push(pay); });";
    check_edit(assigning, "sums.key_by(|x| x.account).SUM.values()", ["account += 1", "account += 2"], false);
}

#[test]
fn a_join_keeps_the_values_of_both_sides() {
    let chain = "pays.map(|pay| (pay.account, pay.cents)).join(bills.map(|bill| (bill.account, (bill.cents, 1))))";
    check_edit("", chain, ["pay.cents", "pay.cents / 100"], false);
    check_edit("", chain, ["(bill.cents, 1)", "(bill.customer, 1)"], false);
    check_edit("", chain, ["(bill.cents, 1)", "(bill.cents, 1, None::<u8>)"], true);
}

#[test]
fn the_equality_of_a_key_is_part_of_its_meaning() {
    let items = "impl PartialEq for Pay { fn eq(&self, other: &Self) -> bool { self.cents == other.cents } }
        impl std::fmt::Display for Pay { fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result { f.write_str(\"a\") } }";
    check_edit(items, "pays.unique()", [".cents ==", ".account =="], false);
    check_edit(items, "pays.unique()", ["(\"a\")", "(\"b\")"], true);
    check_edit(items, "pays.map(|pay| pay.to_string()).unique()", ["(\"a\")", "(\"b\")"], false);
}

#[test]
fn a_key_includes_each_definition_where_it_is_used() {
    let keyed = |key: &str| format!("pays.key_by(|pay| {key}).SUM.values()");
    let both = "struct A; struct B; impl A { fn key() -> u8 { 1 } } impl B { fn key() -> u8 { 2 } }";
    let exchange = ["{ 1 } } impl B { fn key() -> u8 { 2 }", "{ 2 } } impl B { fn key() -> u8 { 1 }"];
    check_edit(both, &keyed("(A::key(), B::key())"), exchange, false);
    check_edit("type Small = u8;", &keyed("pay.account as Small"), ["= u8", "= u16"], false);
    let tier = "#[derive(Default)] enum Tier { #[default] Low, High } fn tier(_: &Pay) -> Option<Tier> { None }";
    check_edit(tier, &keyed("tier(pay).unwrap_or_default()"), ["#[default] Low,", "Low, #[default]"], false);
    let divided = "flow divide(x, by) { const BY: u64 = by; x.map(|n| n / BY + 1) }";
    let chain = "pays.map(|pay| pay.account).divide(10).divide(100).unique()";
    check_edit(divided, chain, ["(10).divide(100)", "(100).divide(10)"], false);
}

#[test]
fn a_key_includes_code_that_runs_without_a_mention() {
    let shown = r#"struct Id { n: u64 }
        impl std::fmt::Display for Id { fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result { f.write_str("a") } }"#;
    check_edit(
        &shown.replace("for Id", "for Pay"),
        "pays.map(|pay| pay.account / 10).unique()",
        ["(\"a\")", "(\"b\")"],
        true,
    );
    let chain = "pays.map(|pay| Id { n: pay.account }).map(|id| id.to_string()).unique()";
    check_edit(shown, chain, ["(\"a\")", "(\"b\")"], false);
    let kinds = "enum Kind { A { n: u64 }, B { n: u64 } } use Kind::*;";
    check_edit(kinds, "pays.map(|pay| A { n: pay.account }).unique()", ["| A {", "| B {"], false);
    let chain = "pays.map(|mut pay| (round(&mut pay), pay)).key_by(|x| x.1.account).SUM.values()";
    check_edit("fn round(pay: &mut Pay) { pay.account /= 10; }", chain, ["/= 10", "/= 100"], false);
}

#[test]
fn a_state_keeps_its_members_and_its_deferred_elements() {
    let routed = "pays.map(|pay| (MemberId::new(pay.account as u32 % 2), pay.cents)).demux(board)";
    check_edit("", &format!("{routed}.SUM.send(bank)"), ["% 2", "% 3"], false);
    check_edit(
        "",
        "pays.map(|pay| (MemberId::<board>::new(0), pay.cents)).broadcast(board).SUM.send(bank)",
        ["broadcast", "demux"],
        false,
    );
    check_edit("cluster audit[3];", &format!("{routed}.send(bank).quorum(|n| *n, 2)"), ["(board)", "(audit)"], false);
    let deferred = "pays.map(|pay| pay.account).batch(turn).defer_tick().all_ticks()";
    check_edit("tick turn at till;", deferred, ["pay.account", "pay.customer"], false);
}

#[test]
fn the_replicas_of_a_protocol_depend_on_its_key() {
    let meanings = |key: &str, step: &str| {
        let program = format!(
            r#"use std::replicated; struct Ask {{ seq: u64, acked: u64, attempt: u64, id: u64 }}
            let asks = clients.input::<(MemberId<board>, Ask)>("asks").demux(board);
            let (replies, redirects) = asks.replicated_by_key::<Ask, u64, u64, u64>(board, board, board, |ask| {key}, |sum, _| {step});
            clients.output("out", replies); clients.output("other", redirects);"#
        );
        BTreeMap::from_iter(identities(&program).into_iter().map(|it| (it.label, it.meanings)))
    };
    let (old, new) = (meanings("ask.id % 10", "0"), meanings("ask.id % 100", "0"));
    let replicas = old.keys().find(|label| label.ends_with(".effects")).expect("it has replicas");
    assert_ne!(old[replicas], new[replicas]);
    assert_eq!(old, meanings("ask.id % 10", "*sum"));
}

#[test]
fn united_streams_keep_their_roles() {
    let united = |one: &str, other: &str| format!("{one}.map(|_| 0).union({other}.map(|_| 1)).unique()");
    let exchange =
        |one: &str, other: &str| check_edit("", &united(one, other), [&united(one, other), &united(other, one)], false);
    exchange("pays", "bills");
    exchange("pays.filter(|pay| pay.cents > 9)", "pays");
    check_edit("", &united("pays", "bills"), ["(bills.map", "(bills.filter(|_| true).map"], true);
    let branches = united("pays.filter(|pay| pay.cents > 9)", "pays");
    check_edit("", &branches, [".unique()", ".union(pays.map(|_| 2)).unique()"], true);
}

/// A migration compares the stored values with the loaded ones only if this hash has changed.
#[test]
fn the_hash_of_the_types_includes_the_code_that_reads_a_stored_value() {
    let types = |clean: &str, other: &str| {
        let items = format!(
            "impl From<u64> for Pay {{ fn from(cents: u64) -> Self {{ clean(cents) }} }}
            fn clean(cents: u64) -> Pay {{ {clean} }} fn other() {{ {other} }}"
        );
        identities(&format!("{items} clients.output(\"out\", pays.unique().map(|_| (ClientId::new(0), 0)));"))[0].types
    };
    assert_ne!(types("unreachable!()", ""), types("panic!()", ""));
    assert_eq!(types("unreachable!()", ""), types("unreachable!()", "panic!()"));
}
