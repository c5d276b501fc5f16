//! Candidates that a check rejects: the optimizer falls back to the next best, and finally to the unchanged program.

use crate::checker::check;
use crate::checker::optimize;
use crate::support::plan::{Ask, helpers};
use crate::support::{EXAMPLES, example, read};
use suki_cost_model::Profile;
use suki_ir::{Closure, LocationKind, Op, OperatorId, Program, Span};
use suki_optimizer::limits::CANDIDATES_MAX;
use suki_optimizer::{Check, Failure, Inputs, Objection, Outcome, RefusedCandidate, Stop, certificate_as_written};
use suki_rewrites::analyses::Encoded;
use suki_rewrites::language::{Derived, Node, Side};
use suki_rewrites::rules::{Apply, Rule};
use suki_rewrites::{Logical, rules, unsupported};
use suki_verification::Refusal;

type Found = Result<(Outcome, Vec<RefusedCandidate>), Failure>;

fn plan(program: &Program, check: &mut Check<'_>) -> Found {
    let ask = Ask::machines(20);
    suki_optimizer::optimize(Inputs::new(program, &Profile::default(), &ask.target(), &ask.goal()), check)
}

fn objection(operator: Option<OperatorId>) -> Objection {
    Objection { operator, rule: None, reason: "not today".into() }
}

/// What the real checker says, which names rules.
fn prove(program: &Program, outcome: &Outcome) -> Result<(), Vec<Objection>> {
    let rule = |refusal: &Refusal| match refusal {
        Refusal::Instance { rule, .. } | Refusal::Placement { rule, .. } => Some(rule.clone()),
        _ => None,
    };
    let objection = |refusal: &Refusal| Objection { operator: None, rule: rule(refusal), reason: refusal.to_string() };
    let verdict = check(program, &outcome.plan, &outcome.certificate);
    verdict.map(|_| ()).map_err(|refusals| refusals.iter().map(objection).collect())
}

#[test]
fn a_program_may_replace_itself() {
    let folders = ["../../examples", "../../optimizer/tests/programs"];
    let mut count = 0;
    for file in folders.into_iter().flat_map(|folder| std::fs::read_dir(folder).unwrap()) {
        let path = file.unwrap().path();
        if path.extension().is_none_or(|extension| extension != "ir") {
            continue;
        }
        let (program, streams) = read(&std::fs::read_to_string(&path).unwrap());
        if unsupported(&program, &streams).is_some() {
            continue;
        }
        if let Err(refusals) = check(&program, &program, &certificate_as_written(&program, &streams)) {
            panic!("{}: {refusals:#?}", path.display());
        }
        count += 1;
    }
    assert!(count > 25, "{count}");
}

/// The operators that work at helpers.
fn at_helpers(outcome: &Outcome) -> Vec<OperatorId> {
    let plan = &outcome.plan;
    let is_helper =
        |id: &OperatorId| matches!(plan.location(outcome.streams[id.index()].at).kind, LocationKind::Helper { .. });
    plan.operator_ids().filter(is_helper).collect()
}

#[test]
fn the_next_best_follows_a_refused_candidate() {
    for name in ["voting", "paxos"] {
        let (program, _) = read(&example(name));
        let mut asked = 0;
        let (outcome, refused) = plan(&program, &mut |outcome| {
            asked += 1;
            if asked > 1 {
                return prove(&program, outcome);
            }
            Err(vec![objection(Some(at_helpers(outcome)[0]))])
        })
        .unwrap();
        assert_eq!((asked, refused.len()), (2, 1), "{name}");
        assert_eq!(refused[0].reasons, ["not today"]);
        assert!(suki_ir::parse(&refused[0].plan).1.iter().all(|found| !found.is_error()), "{}", refused[0].plan);
        assert_ne!(refused[0].plan, outcome.plan.to_string(), "{name}");
        assert!(!helpers(&outcome.plan).is_empty(), "{name}: one operator is forbidden, not all of them");
        assert!(outcome.after.throughput_per_s > outcome.before.throughput_per_s, "{name}");
    }
}

#[test]
fn the_program_stays_as_it_is_when_all_candidates_are_refused() {
    for name in EXAMPLES {
        let (program, _) = read(&example(name));
        let mut asked = 0;
        let (outcome, refused) = plan(&program, &mut |outcome| {
            asked += 1;
            let is_source = outcome.plan == program;
            if is_source { prove(&program, outcome) } else { Err(vec![objection(None)]) }
        })
        .unwrap_or_else(|failure| panic!("{name}: {failure}"));
        assert_eq!(outcome.plan, program, "{name}");
        assert_eq!(asked, refused.len() + 1, "{name}");
        assert!(refused.len() <= CANDIDATES_MAX, "{name}");
        assert!(refused.is_empty() || outcome.extraction.stop == Stop::Refused, "{name}");
        assert!(outcome.extraction.bound_throughput_per_s >= outcome.after.throughput_per_s, "{name}");
    }
}

#[test]
fn rejecting_the_unchanged_program_is_an_error() {
    let (program, _) = read(&example("voting"));
    let failure = plan(&program, &mut |_| Err(vec![objection(None)])).map(|_| ()).unwrap_err();
    assert!(matches!(&failure, Failure::Plan(reason) if reason.contains("not today")), "{failure}");
}

/// Replaces each stage that follows another by one closure alone.
fn replaced(encoded: &mut Encoded, node: &Node, closure: &str) -> Vec<Derived> {
    let is_stage = |encoded: &Encoded, node: &Node| matches!(encoded.logical(node), Some(Logical::Stateless(stages)) if matches!(stages.as_slice(), [Op::Map(_)]));
    if !is_stage(encoded, node) {
        return Vec::new();
    }
    let below = encoded.graph[node.children[0]].nodes.iter().find(|node| is_stage(encoded, node)).cloned();
    let Some(below) = below else { return Vec::new() };
    let head = encoded.intern(Logical::Stateless(vec![Op::Map(Closure::from_canonical(closure, Span::NONE))]));
    let right = Side::leaf(Node { head, children: below.children.clone() });
    vec![Derived { left: Side::over(node.clone(), Side::leaf(below)), right }]
}

fn untyped(encoded: &mut Encoded, node: &Node) -> Vec<Derived> {
    replaced(encoded, node, "|(client, n)| (client, n.missing)")
}

fn wrong(encoded: &mut Encoded, node: &Node) -> Vec<Derived> {
    replaced(encoded, node, "|(client, n)| (client, n + 7)")
}

const STAGES: &str = r#"
    process a; external clients;
    #[routed]
    let x = clients.input::<u64>("in").send(a);
    clients.output("out", x.map(|(client, n)| (client, n + 1)).map(|(client, n)| (client, n * 2)));
"#;

#[test]
fn an_unsound_rule_does_not_prevent_a_plan() {
    let (program, _) = read(STAGES);
    let ask = Ask::machines(20);
    let best = optimize(&program, &Profile::default(), &ask.target(), &ask.goal()).unwrap();
    let rules_with = |apply| {
        let rule = Rule { name: "gone-wrong", apply: Apply::Algebra(apply), armed_by: &[], ..rules()[0] };
        [rules(), &[rule]].concat()
    };
    for (apply, reason) in [(untyped as fn(&mut Encoded, &Node) -> _, "S0"), (wrong, "gone-wrong")] {
        let inputs = Inputs {
            program: &program,
            profile: &Profile::default(),
            target: &ask.target(),
            goal: &ask.goal(),
            rules: &rules_with(apply),
        };
        let found = suki_optimizer::optimize(inputs, &mut |plan| prove(&program, plan));
        let (outcome, refused) = found.unwrap();
        assert!(!refused.is_empty(), "{reason}: the wrong rule was not used");
        assert!(refused[0].reasons[0].contains(reason), "{:?}", refused[0].reasons);
        // Without the rule the plan is the one that is found anyway.
        assert_eq!(outcome.plan.to_string(), best.plan.to_string());
    }
}

/// A tick that reads what another run of itself yields, without a hop between, is no term of the rules.
#[test]
fn a_program_with_an_unsupported_operator_stays_unchanged() {
    let text = "process a; tick t at a; external clients;
        let x = clients.input::<u64>(\"in\").send(a);
        let most = x.map(|(_, n)| n).batch(t).max().all_ticks();
        let count = most.batch(t).count().all_ticks();
        clients.output(\"out\", count.map(|n| (ClientId::new(0), n)));";
    let (program, _) = suki_ir::parse(text);
    let found =
        optimize(&program, &Profile::default(), &Ask::machines(20).target(), &Ask::machines(20).goal()).unwrap();
    assert_eq!(found.plan, program);
    crate::checker::check(&program, &found.plan, &found.certificate).unwrap();
}
