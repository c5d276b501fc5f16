//! Mutation tests of the refinement check: it must reject a plan that violates each assumption of the design.
//!
//! `SUKI_BLESS=1` regenerates the table of `README.md`.

mod mutant;
mod round_trip;
mod traps;

use mutant::{Mutant, text};
use std::path::Path;
use suki_ir::Program;
use suki_meaning::refine::{RunStep, Segment, Violation, ViolationKind};
use suki_meaning::{
    Bounds, Budget, EvalContext, Event, InterpretError, Machine, NativeClosures, Outputs, State, Step, Value, Verdict,
    known, refines,
};
use traps::{ELSEWHERE, TRAPS};

const HEAD: &str = "process a; process b; process c; cluster m[2]; external clients;";

fn native_closures() -> NativeClosures {
    NativeClosures::of([
        known!(|x: own u64| x + 1),
        known!(|x: own(u64, u64)| x.0 * 100 + x.1),
        (String::from("|x| x.0 * 100 + *x.1"), known!(|x: own(u64, u64)| x.0 * 100 + x.1).1),
        known!(|x: own u64| (0, x)),
        known!(|x: own u64| vec![x, x + 10]),
        known!(|x: lend u64| *x < 3),
        known!(|x: lend u64| *x < 2),
        known!(|x: lend u64| *x > 1),
        known!(|all: own Value| (0, all)),
        known!(|| 0),
        known!(|| vec![1, 2]),
        known!(|acc: change u64, x: own u64| *acc = *acc * 10 + x),
        known!(|acc: change u64, x: own u64, out: change Vec<u64>| { *acc = *acc * 10 + x; out.push(*acc); }),
        (String::from("|x| SetUnion::from_one(x)"), known!(|x: own u64| vec![x]).1),
        (String::from("|_| 7"), known!(|_beat: own()| 7).1),
    ])
}

fn program(rest: &str, common: &str) -> Program {
    let text = format!("{HEAD}\n{}", text(common, rest));
    let (program, diagnostics) = suki_ir::parse(&text);
    let errors: Vec<_> = diagnostics.iter().filter(|diagnostic| diagnostic.is_error()).collect();
    assert!(errors.is_empty(), "{errors:#?}\n{text}");
    program
}

fn bounds(mutant: &Mutant) -> Bounds {
    let sent = mutant.sent.iter().map(|list| list.iter().map(|n| (String::from("in"), Value::number(*n))).collect());
    Bounds {
        inputs: sent.collect(),
        beats_max: 1,
        crashes: mutant.crash.iter().map(|(name, member)| (name.to_string(), *member)).collect(),
        crashes_max: u32::from(mutant.crash.is_some()),
        ..Bounds::default()
    }
}

fn verdict(mutant: &Mutant, plan: &str, context: &mut EvalContext) -> Result<Verdict, InterpretError> {
    let (source, plan) = (program(mutant.source, mutant.common), program(plan, mutant.common));
    refines(&source, &plan, &bounds(mutant), &Budget::default(), context)
}

#[test]
fn each_mutant_is_killed() {
    let mut faults = Vec::new();
    let mut native_closures = native_closures();
    let mut context = EvalContext::new(&mut native_closures);
    for mutant in TRAPS {
        let name = mutant.rule;
        match verdict(mutant, mutant.right, &mut context) {
            Ok(Verdict::Proven { .. }) => {}
            Ok(Verdict::Violated(violation)) => faults.push(format!("{name}: the right plan does wrong\n{violation}")),
            other => faults.push(format!("{name}: the right plan: {other:?}")),
        }
        match verdict(mutant, mutant.mutant, &mut context) {
            Ok(Verdict::Violated(violation)) => {
                if let Err(fault) = is_a_run_of_the_source(&violation, mutant, &mut context) {
                    faults.push(format!("{name}: {fault}\n{violation}"));
                }
            }
            other => faults.push(format!("{name}: {} is not seen: {other:?}", mutant.wrong)),
        }
    }
    assert!(faults.is_empty(), "{}", faults.join("\n"));
}

#[test]
fn partitions_may_merge_their_shares() {
    let check = |order: &str| {
        let text = |moved: &str| {
            format!(
                "let x = clients.input::<u64>(\"in\").send(a).map(|x| x.1){order}; {moved}
                let s: SetUnion<u64> = y.map(|x| SetUnion::from_one(x));
                clients.output(\"out\", s.merge().map(#[monotone] |all| (0, all))); workload {{ observe(\"out\", lattice); }}"
            )
        };
        let source = program(&text("let y = x.map(|x| x);"), "");
        let plan = program(&text("helper h of a[2]; let y = x.unordered().exchange(h, |x| x);"), "");
        let (bounds, mut closures) = (bounds(&Mutant { sent: &[&[1, 2]], ..mutant::NONE }), native_closures());
        let verdict = refines(&source, &plan, &bounds, &Budget::default(), &mut EvalContext::new(&mut closures));
        assert!(matches!(verdict, Ok(Verdict::Proven { .. })), "{order}: {verdict:?}");
    };
    check("");
    check(".arrival_order()");
}

/// Replays the source run of a violation: its steps must be possible, and show the same trace and the reported output.
fn is_a_run_of_the_source(violation: &Violation, mutant: &Mutant, context: &mut EvalContext) -> Result<(), String> {
    let source = program(mutant.source, mutant.common);
    let machine = Machine::new(&source, bounds(mutant), Outputs::Later, context).expect("it has been run");
    let machine = machine.with_all_interleavings();
    let (mut state, _) = machine.start(context).expect("it has been run");
    let mut trace = Vec::new();
    for act in &violation.run {
        let possible = machine.steps(&state, context);
        match act {
            RunStep::Seen(event @ Event::Out { port, element }) => {
                let seen = machine.observed(&state, port, *element, context).expect("no lattice fails");
                state = seen.ok_or(format!("nobody can see {} here", event.line(&context.store)))?;
                trace.push(event.line(&context.store));
            }
            _ => {
                let after =
                    possible.iter().map(|step| (step, machine.after(&state, step, context).expect("it can be done")));
                let fits = |(step, (_, events)): &(&Step, (State, Vec<Event>))| match act {
                    RunStep::Own(own) => own == *step && events.is_empty(),
                    RunStep::Seen(event) => events == std::slice::from_ref(event),
                };
                let found = after.into_iter().find(fits);
                let (_, (next, events)) = found.ok_or(format!("{act:?} is none of {possible:?}"))?;
                state = next;
                trace.extend(events.iter().map(|event| event.line(&context.store)));
            }
        }
    }
    let seen = |moments: &[Segment]| -> Vec<String> {
        moments.iter().filter_map(|moment| moment.seen.as_ref()).map(|line| line.what.clone()).collect()
    };
    let next = violation.source.last().and_then(|moment| moment.seen.as_ref());
    let shown: Vec<String> = violation.trace.iter().cloned().chain(violation.shown.clone()).collect();
    let showable = machine.showable(&state, context).expect("no lattice fails");
    let showable: Vec<String> = showable.iter().map(|event| event.line(&context.store)).collect();
    let ends = match next {
        Some(next) => showable.contains(&next.what) && Some(&next.what) != violation.shown.as_ref(),
        None => violation.flaw != ViolationKind::Withheld && machine.is_quiet(&state, context),
    };
    match () {
        () if trace != violation.trace => Err(format!("the source shows {trace:?}")),
        () if !seen(&violation.source).starts_with(&trace) => {
            Err(String::from("the source's moments show something else"))
        }
        () if seen(&violation.plan) != shown => Err(String::from("the plan's moments show something else")),
        () if !ends => Err(format!("the source does not end with {next:?}")),
        () => Ok(()),
    }
}

#[test]
fn the_readme_lists_every_mutant() {
    let traps = TRAPS.iter().map(|mutant| format!("| {} | {} | refinement |\n", mutant.rule, mutant.wrong));
    let elsewhere =
        ELSEWHERE.iter().map(|(condition, wrong, file, _)| format!("| {condition} | {wrong} | `{file}` |\n"));
    let head = "| condition | without it | seen by |\n| --- | --- | --- |\n";
    check_page(head, &traps.chain(elsewhere).collect::<String>());
}

#[test]
fn what_traces_do_not_show_is_seen_elsewhere() {
    for (condition, _, file, text) in ELSEWHERE {
        let all = std::fs::read_to_string(root().join(file)).unwrap_or_default();
        assert!(all.contains(text), "{condition}: {file} has no `{text}`");
    }
}

fn root() -> std::path::PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..")
}

/// Checks the rows of the table in `README.md` that begins with `head`.
#[track_caller]
fn check_page(head: &str, rows: &str) {
    let path = root().join("verification/semantics/tests/mutants/README.md");
    let page = std::fs::read_to_string(&path).expect("the tests have a README");
    let start = page.find(head).expect("the page has the table") + head.len();
    let is_row = |line: &&str| line.starts_with('|');
    let end = start + page[start..].split_inclusive('\n').take_while(is_row).map(str::len).sum::<usize>();
    if std::env::var_os("SUKI_BLESS").is_some() {
        std::fs::write(&path, format!("{}{rows}{}", &page[..start], &page[end..])).expect("it can be written");
        return;
    }
    assert_eq!(&page[start..end], rows, "README.md is outdated: SUKI_BLESS=1 cargo test --test mutants");
}
