//! Random graphs of operators within a tick compute in both back ends what the interpreter computes.
//!
//! The order of evaluation in a tick depends on all readers of a stream, and on operators that are far from it. Pairs cannot show that.

use super::program::Text;
use super::{Findings, generate, native};
use crate::build::Build;
use crate::random::Random;
use crate::{with_large_stack, workspace};

/// The number of graphs in one program, and of random steps in each graph.
const GRAPHS: usize = 30;
const STEPS_IN_GRAPH: usize = 18;

/// The steps, each after the kinds of its inputs and of its result. All streams have pairs of numbers.
///
/// `S` is any stream. `H` is a history, which only grows. `N` is empty in a tick without new elements, and can therefore enter the tick
/// again. `V` is a singleton, and `O` an optional.
const STEPS: &[(&str, char, &str)] = &[
    ("", 'N', "requests.filter(|x| keeps(x)).map(|x| pair(&x)).batch(at_p)"),
    ("N", 'H', "$x.persist()"),
    ("S", 'V', "$x.count()"),
    ("S", 'O', "$x.map(|x| number(&x)).max()"),
    ("HH", 'H', "$x.union($y)"),
    ("S", 'H', "$x.unique().persist()"),
    ("N", 'H', "$x.map(|x| pair(&x)).persist()"),
    ("H", 'H', "$x.map(|x| pair(&x))"),
    ("H", 'H', "$x.filter(|x| keeps(x)).unique()"),
    ("HH", 'H', "$x.join($y).map(|x| pair(&x)).unique()"),
    ("HH", 'H', "$x.cross_product($y).map(|x| pair(&x)).unique()"),
    ("H", 'S', "$x.delta()"),
    ("H", 'V', "$x.count()"),
    ("HV", 'S', "$x.delta().cross_singleton($y).map(|x| pair(&x))"),
    ("HO", 'S', "$x.delta().filter_if_none($y)"),
    // This singleton is computed last, so an operator that runs too early finds it incomplete.
    ("HH", 'S', "$x.join($y).delta().cross_singleton(requests.batch(at_p).count()).map(|x| pair(&x)).unique()"),
    ("S", 'S', "$x.delta()"),
    ("S", 'S', "$x.sort()"),
    ("S", 'S', "$x.defer_tick()"),
    ("SS", 'S', "$x.union($y)"),
    ("SS", 'S', "$x.join($y).map(|x| pair(&x)).unique()"),
    ("SS", 'S', "$x.anti_join($y.filter(|x| keeps(x)).map(|x| number(&x)))"),
    ("SS", 'S', "$x.join($y.key_by(|x| number(x)).count().entries()).map(|x| pair(&x))"),
    ("SS", 'S', "$x.anti_join($y.filter(|x| keeps(x)).key_by(|x| number(x)).count().keys())"),
    ("SS", 'S', "$x.cross_product($y.key_by(|x| number(x)).max().entries()).map(|x| pair(&x)).unique()"),
    ("SO", 'S', "$x.cross_singleton($y).map(|x| pair(&x))"),
    ("SV", 'S', "$x.cross_singleton($y).map(|x| pair(&x))"),
    ("SO", 'S', "$x.filter_if_some($y)"),
    ("NO", 'N', "$x.filter_if_some($y)"),
    ("NV", 'N', "$x.cross_singleton($y).map(|x| pair(&x))"),
    ("N", 'N', "$x.all_ticks().batch(at_p)"),
    ("S", 'O', "$x.key_by(|x| number(x)).count().entries().map(|x| number(&x)).max()"),
    ("S", 'V', "$x.fold(|| 0u64, #[commutative] |sum, x| add(sum, &x))"),
    ("", 'V', "requests.count().snapshot(at_p)"),
    ("V", 'S', "$x.flat_map(|x| both(&x)).map(|x| pair(&x))"),
    ("O", 'O', "$x.filter(|x| keeps(x))"),
    ("O", 'O', "$x.defer_tick()"),
    ("V", 'V', "$x.map(|x| number(&x))"),
    ("V", 'V', "$x.defer_tick(|| 0u64)"),
    ("OV", 'V', "$x.unwrap_or($y)"),
];
/// Each graph begins with this many of the first steps. They give it a result of each kind, and a history with two sources.
const FIRST_STEPS: usize = 5;

/// Returns a program with a graph for each list of positions in `STEPS`.
fn program(graphs: impl IntoIterator<Item = Vec<usize>>, random: &mut Random) -> Text {
    let mut text = Text::default();
    text.statements.push("let requests = clients.input::<u64>(\"in\").send(p).arrival_order();".into());
    for (number, steps) in graphs.into_iter().enumerate() {
        // One reader of a whole history makes generated code recompute it in each tick, so every second graph has no such reader.
        let (streams, of_history) = if number % 2 == 0 { ("HN", "") } else { ("N", ".delta()") };
        // The kind and the name of each result, and whether it has a reader.
        let mut results: Vec<(char, String, bool)> = Vec::new();
        for (inputs, kind, step) in steps.into_iter().map(|position| STEPS[position]) {
            let mut choose = |wanted: char| {
                let fits = |kind: char| kind == wanted || wanted == 'S' && streams.contains(kind);
                let mut candidates = Vec::from_iter(results.iter_mut().filter(|(kind, ..)| fits(*kind)));
                // Later results are preferred, which makes the graph deep.
                let count = candidates.len() as u64;
                let (_, name, is_read) = candidates.swap_remove(random.below(count).max(random.below(count)) as usize);
                *is_read = true;
                name.clone()
            };
            let names = Vec::from_iter(inputs.chars().map(&mut choose));
            results.push((kind, text.define(step, &[], &names), false));
        }
        for (kind, name, _) in results.into_iter().filter(|(.., is_read)| !is_read) {
            let shown = format!("{name}{}", if kind == 'H' { of_history } else { "" });
            let replies = text.define("$x.map(|x| reply(&x)).all_ticks().unordered()", &[], &[shown]);
            text.output(&replies, name);
        }
    }
    text
}

fn random_program(seed: u64) -> Text {
    let mut random = Random::new(seed);
    let mut graph = || {
        let further = (0..STEPS_IN_GRAPH).map(|_| random.below(STEPS.len() as u64) as usize);
        (0..FIRST_STEPS).chain(further).collect()
    };
    program(Vec::from_iter((0..GRAPHS).map(|_| graph())), &mut random)
}

/// Runs the executable of `build` on a program, and prints that program for the case of a failure.
fn compare(build: &Build, text: &Text) {
    println!("{}", text.statements.join("\n"));
    let mut findings = Findings::default();
    findings.add(build.run_with(0, &[]), &text.outputs);
    findings.assert_equal();
    findings.assert_rarely_silent(5);
}

cases!(generated: seed_0 seed_1 seed_2 seed_3; release: seed_4 seed_5 seed_6 seed_7 seed_8 seed_9 seed_10 seed_11);

fn generated(name: &str) {
    let seed = name.trim_start_matches("seed_").parse().expect("it is a number");
    with_large_stack(move || {
        let (text, build) = (random_program(seed), Build::new());
        workspace::compile(&build, &generate(&text.program()), &[]);
        compare(&build, &text);
    });
}

#[test]
#[ignore = "slow: builds a program in Rust"]
fn native_graphs_equal_the_interpreter() {
    with_large_stack(|| {
        // This flow has each step. The last two show a singleton and an optional, which no other step reads.
        let all = program([(0..STEPS.len()).chain([2, 3]).collect()], &mut Random::new(0));
        let build = native::compile(&all);
        for text in (0..NAMES.len() as u64).map(random_program) {
            build.write("case.ir", &text.program());
            compare(&build, &text);
        }
    });
}
