//! The size of generated code is in proportion to the program, however streams branch and meet.

use std::fmt::Write;
use suki_codegen::{Options, Source, Types, rust};

/// What one more stream may add, in bytes: a method with its comment, and its share of other code.
const STREAM_BYTES_MAX: usize = 4_000;

/// Statements that make a stream of pairs: `A` and `B` are the last two streams, `C` and `D` the first two.
type Shape = &'static [&'static str];

const OUTSIDE: Shape = &[
    "A.union(B)",
    "A.union(C.map(|(a, b)| (b, a)))",
    "A.union(C.join(D).map(|(key, (_, b))| (key, b)))",
    "A.arrival_order().unordered().union(C.map(|(a, b)| (b, a)))",
    "A.map(|(a, b)| (b, a))",
    "A.filter(|(a, _)| *a > 3)",
    "A.unique()",
    "A.join(B).map(|(key, (_, b))| (key, b))",
    "A.map(|(a, b)| (b, a)).union(B.filter(|(a, _)| *a > 3))",
    "A.cross_product(B).map(|((a, _), (b, _))| (a, b))",
    "A.arrival_order().union(B).unordered()",
];

const IN_TICK: Shape = &[
    "A.union(B)",
    "A.union(C.map(|(a, b)| (b, a)))",
    "A.union(C.join(D).map(|(key, (_, b))| (key, b)))",
    "A.map(|(a, b)| (b, a))",
    "A.filter(|(a, _)| *a > 3)",
    "A.unique()",
    "A.join(B).map(|(key, (_, b))| (key, b))",
    "A.anti_join(B.map(|(a, _)| a))",
    "A.cross_singleton(B.count()).map(|((a, _), n)| (a, *n))",
    "A.map(|(a, b)| (b, a)).union(B.filter(|(a, _)| *a > 3))",
    "A.cross_product(B).map(|((a, _), (b, _))| (a, b))",
    "A.sort()",
];

/// Bytes of the code of `leader`, whose streams `s0`, `s1`, .. are made by `layers` statements.
fn size(start: &str, layers: &[&str], end: &str) -> usize {
    let mut text = format!(
        "process leader; external clients; tick turn at leader;
         let s0 = clients.input::<(u64, u64)>(\"pairs\").send(leader).map(|(_, pair)| pair){start};\nlet s1 = s0.filter(|(a, b)| a > b);\n"
    );
    for (at, layer) in layers.iter().enumerate() {
        let made = layer.replace('A', &format!("s{}", at + 1)).replace('B', &format!("s{at}"));
        let made = made.replace('C', "s0").replace('D', "s1");
        writeln!(text, "let s{}: (u64, u64) = {made};", at + 2).expect("text");
    }
    let last = layers.len() + 1;
    write!(text, "let out: (ClientId, u64) = s{last}{end}.map(|(a, b)| (ClientId::new(a), b));").expect("text");
    text.push_str("clients.output(\"out\", out);");
    let (program, diagnostics) = suki_ir::parse(&text);
    let errors: Vec<_> = diagnostics.into_iter().chain(suki_ir::check(&program)).filter(|d| d.is_error()).collect();
    assert_eq!(errors, [], "{text}");
    let types = Types::inferred(&program).unwrap_or_else(|| panic!("rustc is needed: {text}"));
    let files = rust(&program, &types, &Options { source: Source { name: "shapes.ir", text: &text }, library: true });
    files["leader/src/lib.rs"].len()
}

/// Shapes of one statement repeated, and mixed ones.
fn shapes(statements: Shape, layers: usize) -> Vec<Vec<&'static str>> {
    let mut shapes: Vec<Vec<&str>> = statements.iter().map(|statement| vec![*statement; layers]).collect();
    let mut random = fastrand::Rng::with_seed(0);
    for _ in 0..30 {
        shapes.push((0..layers).map(|_| statements[random.usize(..statements.len())]).collect());
    }
    shapes
}

fn grows_in_proportion(statements: Shape, start: &str, end: &str) {
    let mut wrong = Vec::new();
    // Small ones first: what doubles with each layer fails here, and does not end below.
    for layers in [8, 60] {
        for shape in shapes(statements, layers) {
            let bytes = size(start, &shape, end);
            if bytes > STREAM_BYTES_MAX * layers {
                wrong.push(format!("{layers} layers, {} bytes for each: {:?}", bytes / layers, &shape[..8]));
            }
        }
        assert!(wrong.is_empty(), "{wrong:#?}");
    }
}

#[test]
fn code_outside_ticks_grows_with_the_program() {
    grows_in_proportion(OUTSIDE, "", "");
}

#[test]
fn code_in_ticks_grows_with_the_program() {
    grows_in_proportion(IN_TICK, ".batch(turn)", ".all_ticks()");
}

#[test]
#[ignore = "slow: checks many or large cases"]
fn code_for_logs_grows_with_the_program() {
    grows_in_proportion(IN_TICK, ".batch(turn).persist()", ".delta().all_ticks()");
}
