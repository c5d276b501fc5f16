//! Tests the analysis of streams against the interpreter, which frees no state and infers no key.
//!
//! A pipeline is a random chain of single operators, so any operator may follow any other. Process `a` may crash in every run, and
//! restarts if it recovers a log. `SUKI_PIPELINES=0..5000` replaces the fixed seeds.

use crate::place::Plans;
use crate::program::{error, parse};
use std::collections::BTreeSet;
use suki_ir::Program;
use suki_meaning::{
    Bounds, Budget, Choices, EvalContext, Event, Machine, NativeClosures, Outputs, Seeded, Value, Verdict, known,
    refines, run,
};
use suki_rewrites::limits::NODES_MAX;
use suki_rewrites::rules;

/// Stages from pairs to pairs. `X` is the input, `L` its location, `T` a new tick there, and `#` the number of the stage.
const KEY_STAGES: [&str; 12] = [
    "X.unique()",
    "X.map(|x| (x.1, x.0))",
    "X.map(|x| x.0).unique().map(|x| (x, x))",
    "X.batch(T).map(|x| x.0).unique().all_ticks().map(|x| (x, x))",
    "X.batch(T).map(|x| x.0).unique().all_ticks_atomic().end_atomic().map(|x| (x, x))",
    "X.batch(T).sort().enumerate().all_ticks().map(|x| (x.0, x.1.1))",
    "X.map(|mut x| { let old = std::mem::take(&mut x.0); (x.0, old) })",
    "X.map(|x| { let low = if x.0 > 0 { return (0, x.1) } else { x.1 }; (x.0, low) })",
    "X.key_by(|x| x.1).values()",
    "X.key_by(|x| x.1).entries().map(|x| (x.0, x.1.0))",
    "X.join(X).map(|x| (x.0, x.1.0))",
    "X.broadcast(m).send(L).quorum(|x| x.0, 2).map(|x| (x, x))",
];
const ORDER_STAGES: [&str; 11] = [
    "X.unordered()",
    "X.arrival_order()",
    "X.arrival_order().enumerate().map(|x| (x.0, x.1.1))",
    "X.arrival_order().ordered_by(|x| x.1)",
    "X.interleave(clients.input::<(u64, u64)>(\"idle#\").send(L).map(|x| x.1))",
    "X.filter(|x| x.1 > 0)",
    "X.flat_map(|x| vec![x, (x.1, x.0)])",
    "X.union(X.map(|x| (x.1, x.0)))",
    "X.unique()",
    "X.persist_to(\"log#\").union(L.recover::<(u64, u64)>(\"log#\")).unique()",
    "L.source_iter(|| vec![(3u64, 1u64)]).union(X).arrival_order()",
];

/// Facts about the input, each with requests for which it is true.
const INPUTS: [(&str, &[(u64, u64)]); 4] = [
    ("", &[(1, 2), (1, 2), (1, 3)]),
    ("#[unique(0)]", &[(1, 3), (2, 3)]),
    ("#[fd(0 -> 1)]", &[(1, 2), (1, 2), (2, 2)]),
    ("#[unique(0)] #[at_least_once]", &[(1, 2), (1, 2), (2, 2)]),
];

/// A `scan` that only locks can partition, and one whose results show its first two events.
const TRANSFERS: &str = "scan(|| std::collections::BTreeMap::<u64, u64>::new(), \
    |all, x, out| { let moved = all.remove(&x.0).unwrap_or(1); all.insert(x.1, moved); out.push((x.0, moved)); })";
const DIGITS: &str =
    "scan(|| 0, |all, x, out| { *all = *all * 16 + x.0 * 4 + x.1; if *all / 256 == 0 { out.push((0, *all)); } })";

fn closures() -> NativeClosures {
    type Pair = (u64, u64);
    let spelled = |text: &str, (_, native)| (text.to_string(), native);
    NativeClosures::of([
        known!(|x: lend Pair| x.1 > 0),
        known!(|x: own Pair| vec![x, (x.1, x.0)]),
        known!(|| 0),
        known!(|| vec![(3u64, 1u64)]),
        known!(|all: change u64, x: own Pair, out: change Vec<Pair>| { *all = *all * 16 + x.0 * 4 + x.1; if *all / 256 == 0 { out.push((0, *all)); } }),
        known!(|next: change u64, element: own Value, out: change Vec<(u64, Value)>| { out.push((*next, element)); *next += 1; }),
        known!(|| 0u64),
        spelled("|partial| [partial]", known!(|x: own Value| vec![x])),
        known!(|| Vec::<Value>::new()),
        known!(|packed: change Vec<Value>, partial: own Value| packed.push(partial)),
        spelled("|(key, _)| key.clone()", known!(|x: own(Value, Value)| x.0)),
        spelled("|(_, packed)| packed", known!(|x: own(Value, Value)| x.1)),
        spelled("|_| ()", known!(|_x: lend Value| ())),
        spelled("|x| (ClientId::new(0), x)", known!(|x: own Value| (0, x))),
        spelled("|mut x| { let old = std::mem::take(&mut x.0); (x.0, old) }", known!(|x: own Pair| (0, x.0))),
        spelled(
            "|x| { let low = if x.0 > 0 { return (0, x.1) } else { x.1 }; (x.0, low) }",
            known!(|x: own Pair| (0, x.1)),
        ),
    ])
}

/// The text of a program under construction.
#[derive(Clone)]
struct Pipeline {
    text: String,
    length: usize,
    at: &'static str,
}

impl Pipeline {
    fn new(facts: &str) -> Self {
        let text = format!(
            "process a; process b; cluster m[2]; external clients;\n{facts} let sent = clients.input::<(u64, u64)>(\"in\");\n\
             let s0 = sent.send(a).map(|x| x.1);\n"
        );
        Self { text, length: 0, at: "a" }
    }

    fn then(mut self, stage: &str) -> Self {
        let (input, number, at) = (format!("s{}", self.length), self.length + 1, self.at);
        let tick = if stage.contains("(T)") { format!("tick t{number} at {at}; ") } else { String::new() };
        let stage =
            stage.replace("(T)", "(t#)").replace('#', &number.to_string()).replace('X', &input).replace('L', at);
        // Inference does not type every closure, but an annotation keeps rules from bypassing its stream.
        let ty = if stage.contains(['{', '!']) { ": (u64, u64)" } else { "" };
        self.text += &format!("{tick}let s{number}{ty} = {stage};\n");
        Self { length: number, ..self }
    }

    /// Appends up to `length_max` of the `stages`.
    fn then_any(self, stages: &[&str], length_max: usize, random: &mut Seeded) -> Self {
        (0..random.choose(length_max + 1)).fold(self, |pipeline, _| pipeline.then(stages[random.choose(stages.len())]))
    }

    fn sent(self) -> Self {
        Self { at: "b", ..self.then("X.send(b)") }
    }

    /// Returns the program that outputs the last stream, unless it has errors, such as a count of retried elements.
    fn program(&self) -> Option<Program> {
        let Self { text, length, .. } = self;
        let output = format!("clients.output(\"out\", s{length}.unordered().map(|x| (ClientId::new(0), x)));");
        Some(parse(&format!("{text}{output}"))).filter(|program| error(program).is_none())
    }
}

fn bounds(requests: &[(u64, u64)], crashes_max: u32) -> Bounds {
    let request = |(key, value): &(u64, u64)| ("in".into(), Value::Sequence([*key, *value].map(Value::number).into()));
    let inputs = vec![requests.iter().map(request).collect()];
    Bounds { inputs, crashes: vec![("a".into(), 0)], crashes_max, ..Bounds::default() }
}

/// Checks the first `count` seeds. `check` returns `None` if it has decided nothing, which at most nine in ten may do.
pub fn for_each_seed(count: u64, check: impl Fn(&mut Seeded, &mut EvalContext) -> Option<Result<(), String>>) {
    let seeds = std::env::var("SUKI_PIPELINES").map_or(0..count, |text| {
        let range = text.split_once("..").and_then(|(start, end)| Some(start.parse().ok()?..end.parse().ok()?));
        range.expect("SUKI_PIPELINES is a range such as 0..5000")
    });
    let verdict = |seed| Some((seed, check(&mut Seeded::new(seed), &mut EvalContext::new(&mut closures()))?));
    let verdicts = Vec::from_iter(seeds.clone().filter_map(verdict));
    let failures = verdicts.iter().filter_map(|(seed, it)| Some(format!("seed {seed}: {}\n", it.as_ref().err()?)));
    let failures = String::from_iter(failures);
    assert!(failures.is_empty(), "{failures}");
    assert!(10 * verdicts.len() >= seeds.count(), "only {} seeds decide anything", verdicts.len());
}

/// Returns whether `plan` refines `source`, or `None` if they have too many states.
fn refinement([source, plan]: [&Program; 2], bounds: &Bounds, context: &mut EvalContext) -> Option<Result<(), String>> {
    let budget = Budget { pairs_max: 1_500, source_states_max: 4_000, schedules: 0, ..Budget::default() };
    match refines(source, plan, bounds, &budget, context).unwrap_or_else(|error| panic!("{error}\n{plan}")) {
        Verdict::Proven { .. } => Some(Ok(())),
        Verdict::Sampled { .. } => None,
        Verdict::Violated(violation) => Some(Err(format!("{violation}\n--- source\n{source}\n--- plan\n{plan}"))),
    }
}

#[test]
fn a_join_frees_its_pairs_only_if_no_key_repeats() {
    for_each_seed(500, |random, context| {
        let (facts, requests) = INPUTS[random.choose(INPUTS.len())];
        let pipeline = Pipeline::new(facts).then_any(&[&KEY_STAGES[..], &ORDER_STAGES].concat(), 3, random).sent();
        freed_keys_are_unique(&pipeline, requests, random, context)
    });
}

#[test]
fn a_key_that_is_declared_again_still_has_its_retries() {
    let lose_keys = ["X.union(clients.input::<(u64, u64)>(\"idle#\").send(L).map(|x| x.1))", ORDER_STAGES[4]];
    for_each_seed(20, |random, context| {
        let (facts, requests) = INPUTS[1 + 2 * random.choose(2)];
        let mut pipeline = Pipeline::new(facts).then_any(&[&lose_keys[..], &ORDER_STAGES[..2]].concat(), 2, random);
        pipeline.text += "#[unique(0)] ";
        freed_keys_are_unique(&pipeline.sent(), requests, random, context)
    });
}

/// Runs a pipeline, if a join of its last stream would free its pairs.
fn freed_keys_are_unique(
    pipeline: &Pipeline,
    requests: &[(u64, u64)],
    random: &mut Seeded,
    context: &mut EvalContext,
) -> Option<Result<(), String>> {
    let joined = pipeline.clone().then("X.join(X)").program()?;
    let join = joined.operators.iter().rposition(|operator| operator.op.name() == "join")?;
    let program = pipeline.program().filter(|_| suki_ir::check::joins_that_free(&joined)[join])?;
    let repeats = [0, 1].into_iter().any(|crashes| {
        let machine = Machine::new(&program, bounds(requests, crashes), Outputs::AtOnce, context).expect("it is valid");
        (0..10 + 50 * crashes).any(|_| {
            let (trace, mut keys) = (run(&machine, random, 500, context).expect("it runs").trace, BTreeSet::new());
            let key =
                |element| context.store.as_number(context.store.component(context.store.component(element, 1), 0));
            trace.iter().any(|event| matches!(event, Event::Out { element, .. } if !keys.insert(key(*element))))
        })
    });
    Some(if repeats { Err(format!("a key repeats in\n{}", pipeline.text)) } else { Ok(()) })
}

#[test]
fn plans_refine_their_pipelines_if_the_sender_crashes() {
    for_each_seed(180, |random, context| {
        let pipeline = Pipeline::new("").then_any(&ORDER_STAGES, 3, random).sent().then_any(&ORDER_STAGES, 1, random);
        let (source, bounds) = (pipeline.program()?, bounds(&INPUTS[1].1[random.choose(3) / 2..], 1));
        let plans = Plans::of(&source);
        (0..4).filter_map(|_| refinement([&source, &plans.draw(random)?.program], &bounds, context)).reduce(Result::and)
    });
}

/// Each numbered element asks the tick for element 0, and the output has those that miss it. None does if the order is fixed.
#[test]
fn a_fixed_order_enters_no_partitioned_tick() {
    let numbered = Pipeline::new("").then(ORDER_STAGES[2]);
    let probed = |entering: Pipeline| {
        let mut inside = entering.then("X.arrival_order().batch(T)");
        let last = inside.length;
        inside.text +=
            &format!("let asks = s{last}.unordered().all_ticks().map(|x| (x.1, x.0)).send(a).batch(t{last});\n");
        inside.then("asks.anti_join(X.map(|x| x.0).persist()).unordered().all_ticks()").program()
    };
    let partitioned = |source: &Program, random: &mut Seeded| {
        let plans = Plans::of(source);
        let splits = plans.choices(|_, choice| choice.rule == "split-by-key");
        (0..4).filter(|_| !splits.is_empty()).find_map(|_| plans.draw_with(&splits, random)).map(|plan| plan.program)
    };
    let bounds = bounds(&[(1, 0), (1, 0)], 0);
    for_each_seed(40, |random, context| {
        let source = probed(numbered.clone().then_any(&ORDER_STAGES[..5], 2, random))?;
        refinement([&source, &partitioned(&source, random)?], &bounds, context)
    });
    // The comparison refutes the plan that is right only without the order.
    let [fixed, free] = [numbered.clone(), numbered.then("X.unordered()")].map(|it| probed(it).expect("it is valid"));
    let plan = partitioned(&free, &mut Seeded::new(0)).expect("the tick has a key");
    assert!(matches!(refinement([&fixed, &plan], &bounds, &mut EvalContext::new(&mut closures())), Some(Err(_))));
}

/// The interpreter cannot run locks, but they delay each event separately, as an unordered channel does.
#[test]
fn locks_are_offered_only_if_events_may_overtake_each_other() {
    for_each_seed(200, |random, context| {
        let events = Pipeline::new("").then(["X.unordered()", "X.map(|x| x)"][random.choose(2)]);
        let mut events = events.then_any(&ORDER_STAGES, 2, random);
        // With a second reader, the interpreter gives the `arrival_order` a queue of its own.
        events.text += &format!("let _unread = s{}.unordered();\n", events.length);
        let scanned =
            |input: &str, scan: &str| events.clone().then(&format!("{input}.arrival_order().{scan}")).program();
        let locked = scanned("X", TRANSFERS)?;
        let space = suki_optimizer::saturate::saturate(
            rules(),
            suki_rewrites::encode(&locked, &suki_ir::infer(&locked).0, Default::default()),
            NODES_MAX,
        )
        .space;
        space.sites.iter().flat_map(|site| &site.choices).find(|choice| choice.rule == "lock-keys")?;
        refinement(
            [&scanned("X", DIGITS)?, &scanned("X.unordered().send(L)", DIGITS)?],
            &bounds(INPUTS[1].1, 0),
            context,
        )
    });
}
