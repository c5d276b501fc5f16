//! Tests the claims of `suki_subset` that both the planner and the checker trust, without planning.
//!
//! Each test generates closures from `grammar/events.txt`, and asks the analysis what holds for them. rustc then compiles those with
//! a claim, and `harness/claims.rs` looks for a counterexample. A test also fails if some kind of claim has too few cases.

use crate::case::{Language, seeds, with_seed};
use crate::grammar::{Rarity, expand};
use crate::random::Random;
use crate::rustc;
use std::collections::{BTreeMap, BTreeSet};
use suki_ir::{Closure, Item, LocationId, Op, Program, Span, Ty};
use suki_subset::{Gathering, Passed, Reader, Sharing, Subset, Value};

const TYPES: &str = include_str!("harness/events.rs");
const CHECKS: &str = include_str!("harness/claims.rs");
const INIT: &str = "|| State::new()";
/// The variants of `Event`. The grammar means the first two to be frequent.
const VARIANTS: [&str; 4] = ["Event::Put", "Event::Get", "Event::Set", "Event::Report"];
/// The number of partitions in `harness/claims.rs`.
const PARTS: u32 = 3;
/// The number of cases that are compiled as one crate.
const BATCH: usize = 800;
/// One of this many cases is compiled even without a claim, which shows that refused cases are valid Rust too.
const COMPILED_ANYWAY: u64 = 40;
/// The number of executed cases that each kind of claim needs.
const CASES_MIN: usize = 10;
/// The number of failures that are printed with their code.
const SHOWN_MAX: usize = 10;

/// Constructs that must occur in steps with a division, each with a text that shows it.
const CONSTRUCTS: [(&str, &str); 14] = [
    ("`if`", "(if "),
    ("guard", "match a % 2"),
    ("`for`", "for _ in"),
    ("`loop`", "loop {"),
    ("`return`", "return"),
    ("`?`", "?;"),
    ("`let else`", "let Some(_) = ("),
    ("`then`", ".then("),
    ("`&&`", "&& {"),
    ("`||`", ") || {"),
    ("method", ".helper"),
    ("`retain`", ".retain("),
    ("selection", "let old"),
    ("drained index", ".first()"),
];

/// The code that checks what the analysis claims about a case, and the kinds of these claims.
struct Claim {
    check: String,
    kinds: BTreeSet<String>,
}

/// Checks the claims about the first `count` expansions of `rule`, and that each of the `required` kinds is frequent enough.
fn check(rule: &str, language: Language, count: u64, required: &[&str], claim: impl Fn(&Subset, &str, u64) -> Claim) {
    let (seeds, mut modules, mut counts) = (seeds(count), Vec::new(), BTreeMap::<String, usize>::new());
    for seed in seeds.clone() {
        let made = expand(rule, language, Rarity::Everyday, &mut Random::new(2 * seed + language as u64));
        let (items, text) = (with_seed(&made.items.join("\n"), seed), with_seed(&made.text, seed));
        let all = Item { text: format!("{TYPES}{items}"), span: Span::NONE };
        let Claim { check, kinds } =
            claim(&Subset::of(&Program { items: vec![all], ..Program::default() }), &text, seed);
        if !kinds.is_empty() || seed.is_multiple_of(COMPILED_ANYWAY) {
            let run = format!("pub fn run() -> Verdict {{\n{check}\n}}");
            modules.push((seed, format!("pub mod case{seed} {{\nuse crate::*;\n{items}\n{run}\n}}\n")));
        }
        kinds.into_iter().for_each(|kind| *counts.entry(kind).or_default() += 1);
    }
    let prelude = format!("{TYPES}{CHECKS}");
    let execute = |batch: &[(u64, String)]| rustc::execute_after(&prelude, batch.iter().cloned().collect());
    let failures: BTreeMap<u64, String> = modules.chunks(BATCH).flat_map(execute).collect();
    println!("{rule}: seeds {seeds:?}, {} compiled, {} failed; {counts:?}", modules.len(), failures.len());
    let titles = failures.iter().map(|(seed, difference)| format!("seed {seed} {difference:.300}\n"));
    let shown = modules.iter().filter(|(seed, _)| failures.contains_key(seed)).take(SHOWN_MAX);
    let report: String = titles.chain(shown.map(|(_, module)| format!("\n{module}"))).collect();
    assert!(failures.is_empty(), "claims are wrong:\n{report}");
    let scarce = Vec::from_iter(required.iter().filter(|kind| counts.get(**kind).is_none_or(|it| *it < CASES_MIN)));
    assert!(scarce.is_empty() || seeds.end - seeds.start < count, "too few cases have {scarce:?}: {counts:?}");
}

fn form(variant: &str) -> Value {
    Value::Made(variant.into(), Vec::new())
}

/// Returns the text of a closure that tests whether its argument has one of the `variants`.
fn is_among(variants: &[&str]) -> String {
    let arms: String = variants.iter().map(|variant| format!("{variant} {{ .. }} => true, ")).collect();
    format!("|x| match x {{ {arms}_ => false }}")
}

/// Returns a routing key that separates the accesses of a division, and whether it is the same field of all variants.
fn routing_key(reader: &Reader<'_>, sharing: &Sharing<'_>) -> Option<(String, bool)> {
    (0..1 << VARIANTS.len()).find_map(|choice: u32| {
        let arm = |(at, variant)| format!("{variant}(a, b) => *{}, ", if choice >> at & 1 == 0 { "a" } else { "b" });
        let key = format!("|x| match x {{ {} }}", VARIANTS.iter().enumerate().map(arm).collect::<String>());
        let value = reader.result(&key, Passed::ByReference, &Value::Element);
        sharing.accesses.are_separated_by(&value).is_ok().then_some((key, choice == 0))
    })
}

/// Returns the `Results` that run the closures of a gathering, and adds the kinds of its merges.
fn gathered(gathering: &Gathering, kinds: &mut BTreeSet<String>) -> String {
    let operators = gathering.operators(&Ty::path("Out"), LocationId(0), PARTS);
    let closures = |name: &str| {
        let found = operators.iter().find(|it| it.name.as_deref() == Some(name)).expect("a gathering has it");
        Vec::from_iter(found.op.closures().into_iter().map(Closure::text)).join(", ")
    };
    let kind = operators.iter().find_map(|it| if let Op::FilterMap(kind) = &it.op { Some(kind.text()) } else { None });
    let (kind, pack, merge) = (kind.expect("it marks events"), closures("barrier_packed"), closures("barrier_merged"));
    let merges = [
        ("+=", "sum"),
        ("wrapping_add", "sum"),
        ("if *part > ", "max"),
        ("if *part < ", "min"),
        ("is_some", "min of some"),
        ("|=", "or"),
        ("&=", "and"),
    ];
    kinds.extend(merges.iter().filter(|(code, _)| merge.contains(code)).map(|(_, name)| format!("merged {name}")));
    format!("Results::Gathered {{ kind: {kind}, pack: ({pack}), merge: ({merge}) }}")
}

/// Returns the `Results` for the `rare` events, under the conditions of the checker, and adds their kind.
fn results(reader: &Reader<'_>, sharing: &Sharing<'_>, rare: &[Value], kinds: &mut BTreeSet<String>) -> Option<String> {
    let emits = sharing.emits(rare)?;
    if let Some(gathering) = sharing.gathering(rare) {
        return Some(gathered(&gathering, kinds));
    }
    let (kind, filter) = match (emits.once, emits.per_entry) {
        (true, true) => ("results of both kinds", sharing.sweep_filter()),
        (true, false) => ("results of one partition", "|_| false".into()),
        (false, true) => ("results of sweeps", "|_| true".into()),
        (false, false) => ("no results", "|_| true".into()),
    };
    kinds.insert(kind.into());
    let is_exact = sharing.emits_once(rare, |event| reader.result(&filter, Passed::ByReference, event));
    is_exact.then(|| format!("Results::Filtered({filter})"))
}

/// Returns the `Division` of a summary with its kinds, if the checker would accept a plan with it.
fn division(reader: &Reader<'_>, sharing: &Sharing<'_>) -> Option<(String, BTreeSet<String>)> {
    // A variant that can have either role gets the one that the grammar means.
    let (frequent, rare): (Vec<&str>, Vec<&str>) = VARIANTS.iter().partition(|variant| {
        sharing.is_keyed(&form(variant))
            && (VARIANTS[..2].contains(variant) || sharing.emits(&[form(variant)]).is_none())
    });
    let mut kinds = BTreeSet::from(["division".to_string()]);
    let results = results(reader, sharing, &Vec::from_iter(rare.into_iter().map(form)), &mut kinds)?;
    let tables = Vec::from_iter(BTreeSet::from_iter(sharing.accesses.iter().map(|(table, ..)| table)));
    kinds.insert(["no partitioned table", "one table", "several tables"][tables.len().min(2)].into());
    let mut key = "None".to_string();
    if !sharing.copies_all_tables() {
        let (closure, is_uniform) = routing_key(reader, sharing)?;
        kinds.extend((!is_uniform).then(|| "key by variant".into()));
        key = format!("Some({closure})");
    }
    let accumulators = Vec::from_iter(sharing.accumulators().iter().map(|it| {
        kinds.insert(format!("accumulated {}", it.monoid.name()));
        (&it.field, it.monoid.name(), it.ty.to_string()[1..].parse().unwrap_or(1u32))
    }));
    let is_frequent = is_among(&frequent);
    let state = format!("tables: &{tables:?}, accumulators: &{accumulators:?}");
    Some((format!("Division {{ is_frequent: {is_frequent}, key: {key}, {state}, results: {results} }},\n"), kinds))
}

/// Returns the claim that the state of `step` can be divided in each way that a plan may use and that is `wanted`.
fn divisions(subset: &Subset, step: &str, seed: u64, wanted: impl Fn(&Sharing<'_>) -> bool) -> Claim {
    let reader = subset.over(&Ty::path("Event"));
    // The planner asks both with and without the variants that it wants to be frequent.
    let frequent = Vec::from_iter(VARIANTS[..if seed % 4 == 3 { 0 } else { 2 }].iter().copied().map(form));
    let all = reader.sharings_for(INIT, step, &frequent).filter(|sharing| !sharing.may_overflow() && wanted(sharing));
    let (code, kinds): (String, Vec<_>) = all.filter_map(|sharing| division(&reader, &sharing)).unzip();
    let constructs = CONSTRUCTS.iter().filter(|(_, text)| !code.is_empty() && step.contains(text));
    let kinds = kinds.into_iter().flatten().chain(constructs.map(|(name, _)| name.to_string())).collect();
    Claim { check: format!("compare_divisions({seed}, {step}, &[\n{code}])"), kinds }
}

#[test]
fn a_divided_state_behaves_like_one_state() {
    let summaries = [
        ["no partitioned table", "one table", "several tables", "key by variant"].as_slice(),
        &["results of one partition", "results of sweeps", "results of both kinds", "no results"],
        &["accumulated sum", "accumulated saturating sum", "accumulated max", "accumulated min"],
        &["accumulated or", "accumulated and"],
        &["merged sum", "merged max", "merged min", "merged min of some", "merged or", "merged and"],
        &CONSTRUCTS.map(|(name, _)| name),
    ];
    // Most steps allow a division that copies everything and makes nearly all events rare, so a sample of those suffices.
    let claim = |subset: &Subset, step: &str, seed: u64| {
        divisions(subset, step, seed, |sharing| !sharing.copies_all_tables() || seed % 16 < 2)
    };
    check("divided_step", Language::Ir, 4_000, &summaries.concat(), claim);
}

#[test]
fn partial_sums_overflow_only_where_the_whole_sum_does() {
    let has_sum = |sharing: &Sharing<'_>| sharing.accumulators().iter().any(|it| it.monoid == suki_subset::Monoid::Sum);
    let claim = |subset: &Subset, step: &str, seed| divisions(subset, step, seed, has_sum);
    check("divided_step", Language::Rust, 1_000, &["accumulated sum", "merged sum"], claim);
}

/// Lists the variants that a value may have, or returns `None` if it may have any.
fn variants_of(value: &Value) -> Option<Vec<&str>> {
    match value {
        Value::Never => Some(Vec::new()),
        Value::Made(variant, _) => Some(vec![variant]),
        Value::If(parts) => Some([variants_of(&parts[1])?, variants_of(&parts[2])?].concat()),
        _ => None,
    }
}

#[test]
fn steps_emit_only_the_claimed_results() {
    let [one, one_of_several, variants] = ["at most one", "at most one of several pushes", "known variants"];
    check("plain_step", Language::Ir, 600, &[one, one_of_several, variants], |subset, step, seed| {
        let (is_single, emitted) = (subset.emits_at_most_one(step), subset.emitted(step));
        let (count_max, known) = (if is_single { "1" } else { "usize::MAX" }, variants_of(&emitted));
        let allowed = known.as_deref().map_or("|_| true".into(), is_among);
        let has_several = step.matches("out.push").count() > 1;
        let kinds = [(one, is_single), (one_of_several, is_single && has_several), (variants, known.is_some())];
        let kinds = kinds.iter().filter(|(_, holds)| *holds).map(|(kind, _)| kind.to_string()).collect();
        Claim { check: format!("check_results({seed}, {step}, {count_max}, {allowed})"), kinds }
    });
}

#[test]
fn exclusive_filters_keep_no_element_together() {
    let constructs = ["filter |", "filter_map |", "x.real", "matches!", "return", "?;", "&&", "||"];
    check("filter_pair", Language::Ir, 2_500, &constructs, |subset, pair, _| {
        let filter = |text: &str| {
            let (operator, closure) = text.trim().split_once(' ').expect("the operator comes first");
            let parsed = Closure::from_canonical(closure, Span::NONE);
            match operator {
                "filter" => (Op::Filter(parsed), format!("Filter::Plain({closure})")),
                _ => (Op::FilterMap(parsed), format!("Filter::Mapping({closure})")),
            }
        };
        let (one, other) = pair.split_once("/**/").expect("it has two filters");
        let ((one, first), (other, second)) = (filter(one), filter(other));
        let filters = format!("[{first}, {second}]");
        if !subset.over(&Ty::path("Probe")).are_exclusive(&one, &other) {
            return Claim { check: format!("let _ = {filters}; Ok(())"), kinds: BTreeSet::new() };
        }
        let kinds = constructs.iter().filter(|text| pair.contains(**text)).map(|text| text.to_string()).collect();
        Claim { check: format!("check_exclusion({filters})"), kinds }
    });
}
