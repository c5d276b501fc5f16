//! `[[plan]]` cases: the plan that the optimizer finds for a program, and the checker's refusal after someone tampers with it.

use super::expand::{Edit, edited, replaced};
use super::helper::Helper;
use crate::checker::optimize;
use crate::optimizer::plan::{assert_accepted, gain, helpers, named, runs_at, uses};
use crate::optimizer::{read, target};
use crate::support::said;
use serde::Deserialize;
use std::cell::OnceCell;
use suki_cost_model::{Flush, Profile, Target};
use suki_ir::barrier::{Gathered, has_barrier};
use suki_ir::blocks::block_field;
use suki_ir::locks::LockedScan;
use suki_ir::{Code, Kind, Op, Operator};
use suki_optimizer::{Goal, Outcome, Stop};
use suki_rewrites::analyses::combiner::{self, Scope};

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Planned {
    program: String,
    edits: Vec<Edit>,
    /// The budget, 20 by default.
    machines: Option<u32>,
    /// A built-in target, `emulated-cluster` by default.
    target: Option<String>,
    /// Whether the target has its calibrated prices. By default, `emulated-cluster` gets fixed ones.
    shipped_prices: bool,
    /// The cores of each machine, in place of those of the target.
    cores: Option<u32>,
    durable: bool,
    /// Whether each message needs a write of its own. By default, each turn needs one.
    flush_each: bool,
    fixed_addresses: bool,
    front_end: FrontEnd,
    /// Claims about the plan: `QUANTITY OPERATOR NUMBER`, or `QUANTITY` for `> 0`, or `!QUANTITY` for `== 0`.
    expect: Vec<String>,
    /// Texts that the printed plan has, and texts that it does not have.
    contains: Vec<String>,
    lacks: Vec<String>,
    /// Helpers that the plan must have.
    helper: Vec<Helper>,
    /// The program to which relative quantities refer, and its edits. By default, it is the edited `program`.
    baseline: Option<String>,
    baseline_edits: Vec<Edit>,
    /// An edit after planning, which the checker must refuse.
    tamper: Option<Edit>,
    /// Which of `source plan certificate` get that edit. By default, all do.
    tampered: Option<String>,
    /// A part of some refusal.
    refusal: Option<String>,
    /// Claims about the plan that the optimizer finds for the source with that edit.
    replanned: Option<Vec<String>>,
}

/// The language of the program. The plan of a Rust program gets no new closures.
#[derive(Clone, Copy, Default, Deserialize)]
#[serde(rename_all = "lowercase")]
enum FrontEnd {
    #[default]
    Text,
    Rust,
    Both,
}

impl Planned {
    pub fn check(&self) {
        let text = edited(&self.program, &self.edits);
        let keeps_closures: &[bool] = match self.front_end {
            FrontEnd::Text => &[false],
            FrontEnd::Rust => &[true],
            FrontEnd::Both => &[false, true],
        };
        for &keeps_closures in keeps_closures {
            let run = Run { case: self, text: &text, keeps_closures, outcome: OnceCell::new() };
            run.check_claims(&self.expect);
            for (parts, is_expected) in [(&self.contains, true), (&self.lacks, false)] {
                for part in parts {
                    let plan = run.outcome().plan.to_string();
                    assert_eq!(plan.contains(part), is_expected, "whether the plan has `{part}`:\n{plan}");
                }
            }
            self.helper.iter().for_each(|helper| helper.check(run.outcome()));
            match &self.tamper {
                Some(edit) => run.check_tampered(edit),
                None => assert!(self.refusal.is_none() && self.replanned.is_none(), "the case lacks `tamper`"),
            }
        }
    }
}

/// One program of a case. It is planned when a claim first needs its plan.
struct Run<'a> {
    case: &'a Planned,
    text: &'a str,
    keeps_closures: bool,
    outcome: OnceCell<Outcome>,
}

impl Run<'_> {
    /// Returns the plan. It must pass the checker, survive printing, and stay within its bound.
    fn outcome(&self) -> &Outcome {
        self.outcome.get_or_init(|| {
            let case = self.case;
            let name = case.target.as_deref().unwrap_or("emulated-cluster");
            let mut target =
                if case.shipped_prices { Target::shipped(name).expect("it is built in") } else { target(name) };
            target.machine.cores = case.cores.map_or(target.machine.cores, f64::from);
            let target = if case.durable { target.durable() } else { target };
            let goal = Goal {
                machines_max: case.machines.or(Some(20)),
                flush: if case.flush_each { Flush::Each } else { Flush::Turn },
                fixed_addresses: case.fixed_addresses,
                keeps_closures: self.keeps_closures,
                ..Goal::default()
            };
            let outcome = optimize(&read(self.text).0, &Profile::default(), &target, &goal);
            let outcome = outcome.unwrap_or_else(|failure| panic!("there is no plan: {failure}"));
            assert_accepted(self.text, &outcome);
            assert!(read(&outcome.plan.to_string()).0 == outcome.plan, "printing changes the plan:\n{}", outcome.plan);
            let (per_s, bound) = (outcome.after.throughput_per_s, outcome.extraction.bound_throughput_per_s);
            assert!(per_s <= bound, "{per_s}/s exceeds the bound {bound}/s:\n{}", outcome.plan);
            outcome
        })
    }

    /// Returns a figure of the plan, divided by that of the baseline's plan.
    fn relative(&self, figure: fn(&Outcome) -> f64) -> f64 {
        let text = edited(self.case.baseline.as_deref().unwrap_or(self.text), &self.case.baseline_edits);
        assert_ne!(text, self.text, "the case lacks a baseline");
        let baseline = Run { text: &text, outcome: OnceCell::new(), ..*self };
        figure(self.outcome()) / figure(baseline.outcome())
    }

    fn check_claims(&self, claims: &[String]) {
        if claims.is_empty() {
            self.outcome();
        }
        for claim in claims {
            let (quantity, operator, limit) = match claim.split(' ').collect::<Vec<_>>()[..] {
                [word] => word.strip_prefix('!').map_or((word, ">", 0.0), |quantity| (quantity, "==", 0.0)),
                [quantity, operator, limit] => (quantity, operator, limit.parse().expect("the limit is a number")),
                _ => panic!("`{claim}` is not a claim"),
            };
            let found = self.measure(quantity);
            let holds = match operator {
                "<" => found < limit,
                "<=" => found <= limit,
                "==" => found == limit,
                ">=" => found >= limit,
                ">" => found > limit,
                _ => panic!("`{operator}` is not a comparison"),
            };
            let shown = || self.outcome.get().map_or(self.text.to_string(), |outcome| outcome.plan.to_string());
            let front_end = if self.keeps_closures { " in Rust" } else { "" };
            assert!(holds, "expected `{claim}`{front_end}, but found {found}:\n{}", shown());
        }
    }

    fn measure(&self, quantity: &str) -> f64 {
        let call = quantity.strip_suffix(')').and_then(|call| call.split_once('('));
        match call.unwrap_or((quantity, "")) {
            ("gain", "") => gain(self.outcome()),
            ("gap", "") => self.outcome().extraction.gap,
            ("relative_gain", "") => self.relative(gain),
            ("relative_throughput", "") => self.relative(|outcome| outcome.after.throughput_per_s),
            ("own_watermark", "") => {
                let mut found = suki_ir::check(&read(self.text).0).into_iter();
                f64::from(found.any(|it| it.code == Code::EarlyWatermark))
            }
            ("possible_barrier", rare) => {
                let (program, streams) = read(self.text);
                let rare = named(&program, rare);
                let rate = |id| if id == rare { 0.0 } else { 1.0 };
                f64::from(
                    !suki_rewrites::encode(&program, &streams, Default::default()).find_barriers(&rate).is_empty(),
                )
            }
            ("possible_combiner", "") => {
                let (program, streams) = read(self.text);
                let scope = Scope { keeps_closures: self.keeps_closures, with_keys: true, is_busy: &|_| true };
                combiner::find(&program, &streams, scope).len() as f64
            }
            (name, argument) => count(self.outcome(), name, argument) as f64,
        }
    }

    fn check_tampered(&self, edit: &Edit) {
        let Outcome { plan, certificate, .. } = self.outcome();
        let mut texts =
            [self.text.to_string(), plan.to_string(), serde_json::to_string(certificate).expect("it is data")];
        match &self.case.tampered {
            None => {
                texts = [
                    edited(&texts[0], std::slice::from_ref(edit)),
                    replaced(&texts[1], edit),
                    replaced(&texts[2], edit),
                ]
            }
            Some(names) => {
                for name in names.split(' ') {
                    let index = ["source", "plan", "certificate"].iter().position(|it| *it == name);
                    let text = &mut texts[index.unwrap_or_else(|| panic!("`tampered` cannot name `{name}`"))];
                    *text = edited(text, std::slice::from_ref(edit));
                }
            }
        }
        let [source, plan, certificate] = &texts;
        let certificate = serde_json::from_str(certificate).expect("the edit leaves a certificate");
        let refusals = crate::checker::check(&read(source).0, &read(plan).0, &certificate).err();
        let all = said(&refusals.unwrap_or_else(|| panic!("the checker accepts the tampered plan:\n{plan}")));
        let part = self.case.refusal.as_ref().expect("`tamper` needs a `refusal`");
        assert!(all.contains(part), "no refusal has `{part}`:\n{all}\n{plan}");
        if let Some(claims) = &self.case.replanned {
            Run { text: source, outcome: OnceCell::new(), ..*self }.check_claims(claims);
        }
    }
}

/// Counts the uses of a rule in a plan, or one of its parts.
fn count(outcome: &Outcome, name: &str, argument: &str) -> usize {
    let Outcome { plan, streams, .. } = outcome;
    let operators = |name: &str| {
        assert!(suki_ir::text::operator_names().any(|known| known == name), "`{name}` is not an operator");
        Vec::from_iter(plan.operator_ids().filter(|id| plan.operator(*id).op.name() == name)).into_iter()
    };
    let partitions = |id| plan.parts(runs_at(plan, streams, id)) as usize;
    let ops = || plan.operators.iter().map(|operator| &operator.op);
    let keys = || ops().filter(|op| op.target().is_some()).flat_map(Op::closures);
    match (name, argument) {
        ("machines", "") => outcome.after.machines as usize,
        ("optimal", "") => (outcome.extraction.stop == Stop::Optimal).into(),
        ("saturated", "") => (outcome.egraph.stop == Stop::Saturated).into(),
        ("nodes", "") => outcome.egraph.nodes,
        ("most_partitions", "") => plan.location_ids().map(|at| plan.parts(at) as usize).max().unwrap_or(0),
        ("helpers", "") => helpers(plan).len(),
        ("barrier", "") => has_barrier(plan).into(),
        ("gathering", "") => Gathered::all(plan).count(),
        ("locks", "") => suki_ir::locks::are_used(plan).into(),
        ("many_locked_keys", "") => ops().filter_map(LockedScan::of).filter(LockedScan::may_have_many_keys).count(),
        ("hops", "") => ops().filter(|op| op.kind() == Kind::Hop).count(),
        ("routed_sends", part) => {
            ops().filter(|op| matches!(op, Op::Send { key: Some(key), .. } if key.text().contains(part))).count()
        }
        ("routed_by", part) => keys().filter(|key| key.text().contains(part)).count(),
        ("blocks", "") => keys().filter_map(block_field).count(),
        ("sent", part) => {
            let is_channel = |it: &&Operator| matches!(it.op.kind(), Kind::Hop | Kind::Move);
            let sent = plan.operators.iter().filter(is_channel).map(|it| it.inputs[0]);
            let internal = sent.filter(|id| !matches!(plan.operator(*id).op, Op::Input { .. }));
            internal.filter(|id| streams[id.index()].element.to_string().contains(part)).count()
        }
        ("sent_from", op) => {
            let results = Vec::from_iter(operators(op));
            operators("send").filter(|id| results.contains(&plan.operator(*id).inputs[0])).count()
        }
        ("occurrences", part) => plan.to_string().matches(part).count(),
        ("warnings", "") => suki_ir::check(&read(&plan.to_string()).0).len(),
        ("ticks", "") => plan.ticks.len(),
        ("ticks", location) => {
            let location = plan.location_named(location).expect("it is a location");
            plan.ticks.iter().filter(|tick| plan.root_of(tick.at) == location).count()
        }
        ("operators", _) => match argument.split_once(',') {
            Some((op, at)) => operators(op).filter(|id| plan.location(runs_at(plan, streams, *id)).name == at).count(),
            None => operators(argument).count(),
        },
        ("partitioned", op) => operators(op).filter(|id| partitions(*id) > 1).count(),
        ("partitions", stream) => partitions(named(plan, stream)),
        (rule, "") if suki_rewrites::rules().iter().any(|it| it.name == rule) => uses(outcome, rule),
        _ => panic!("`{name}` is neither a rule nor a quantity"),
    }
}
