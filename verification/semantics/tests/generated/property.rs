//! The property that a plan refines its source, and the runner that checks it on random cases.

use crate::closures::Evaluated;
use crate::place::Plan;
use proptest::prelude::*;
use proptest::test_runner::{Config, RngAlgorithm, TestCaseResult, TestError, TestRng, TestRunner};
use std::cell::RefCell;
use std::error::Error;
use std::fmt;
use suki_ir::{Op, Program};
use suki_meaning::refine::{Replayed, replay};
use suki_meaning::{Bounds, Budget, EvalContext, Value, Verdict, refines};

/// The members that may crash, and the share of the cases in which one of them does.
const CRASHES: [(&str, u32); 3] = [("a", 0), ("b", 0), ("m", 1)];
const CRASH_SHARE: f64 = 0.3;

/// Reads a number from an environment variable.
pub fn setting(name: &str, default: u32) -> u32 {
    std::env::var(name).map_or(default, |value| value.parse().unwrap_or_else(|_| panic!("{name} must be a number")))
}

/// The numbers of plans that have passed.
#[derive(Default)]
pub struct Counts {
    pub plans: usize,
    /// The plans of which all schedules were explored.
    pub proven: usize,
}

impl fmt::Display for Counts {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} plans refine their programs, {} of them in an exhaustive search", self.plans, self.proven)
    }
}

/// Runs `test` on random cases, which depend only on `name` and `SUKI_SEED`. Panics with a shrunk case if one fails.
pub fn for_all<S: Strategy>(
    name: &str,
    cases: u32,
    strategy: S,
    test: impl Fn(S::Value, &mut Counts) -> TestCaseResult,
) -> Counts {
    let mut seed = [0; 32];
    let bytes = setting("SUKI_SEED", 1).to_le_bytes().into_iter().chain(name.bytes().cycle());
    bytes.take(seed.len().max(4 + name.len())).enumerate().for_each(|(at, byte)| seed[at % 32] ^= byte);
    let config = Config {
        cases,
        max_global_rejects: 20 + 10 * cases,
        max_shrink_iters: setting("PROPTEST_MAX_SHRINK_ITERS", 200),
        failure_persistence: None,
        ..Config::default()
    };
    let mut runner = TestRunner::new_with_rng(config, TestRng::from_seed(RngAlgorithm::ChaCha, &seed));
    let counts = RefCell::default();
    match runner.run(&strategy, |case| test(case, &mut counts.borrow_mut())) {
        Ok(()) => counts.into_inner(),
        Err(TestError::Fail(reason, _)) => panic!("{name}: {reason}"),
        Err(TestError::Abort(_)) => panic!("{name}: too few of the generated programs can be used\n{runner}"),
    }
}

/// The inputs and faults of a generated program.
#[derive(Clone, Debug)]
pub struct Environment {
    sent: Vec<(u64, u64)>,
    crash: Option<(&'static str, u32)>,
    /// The seed of the random schedules.
    seed: u64,
}

impl Environment {
    pub fn any() -> impl Strategy<Value = Self> {
        let pair = || (0u64..3, 0u64..3);
        // Most mistakes need two elements.
        let sent = (pair(), prop::option::weighted(0.8, pair()));
        let sent = sent.prop_map(|(first, second)| [first].into_iter().chain(second).collect());
        let crash = prop::option::weighted(CRASH_SHARE, prop::sample::select(&CRASHES[..]));
        (sent, crash, any::<u64>().no_shrink()).prop_map(|(sent, crash, seed)| Environment { sent, crash, seed })
    }

    fn bounds(&self, source: &Program) -> Bounds {
        let is_wide = input_type(source).contains("String");
        let element = |(i, (k, v)): (usize, &(u64, u64))| {
            // Some pairs of equal numbers have equal texts.
            let text = is_wide.then(|| Value::Text("a".repeat(i * *k as usize)));
            let element = [Value::number(*k), Value::number(*v)].into_iter().chain(text).collect();
            (String::from("in"), Value::Sequence(element))
        };
        let inputs = vec![self.sent.iter().enumerate().map(element).collect()];
        let crashes = self.crash.iter().map(|(location, member)| (location.to_string(), *member)).collect();
        Bounds { inputs, beats_max: 1, randoms: vec![0, 2], crashes, crashes_max: 1, ..Bounds::default() }
    }

    /// Searches all schedules of `plan` if there are few, and replays random ones in `source`. Returns whether the search was complete.
    fn is_proven(&self, source: &Program, plan: &Program) -> Result<bool, Box<dyn Error>> {
        let (bounds, mut closures) = (self.bounds(source), Evaluated::default());
        let context = &mut EvalContext::new(&mut closures);
        let search = Budget { pairs_max: 1_500, source_states_max: 4_000, schedules: 0, ..Budget::default() };
        let is_proven = match refines(source, plan, &bounds, &search, context)? {
            Verdict::Violated(violation) => return Err(violation.to_string().into()),
            verdict => matches!(verdict, Verdict::Proven { .. }),
        };
        let sample = Budget { schedules: 4, seed: self.seed, ..Budget::default() };
        match replay(source, plan, &bounds, None, &sample, context)? {
            Replayed { violation: Some(violation), .. } => Err(violation.to_string().into()),
            Replayed { matched, .. } if matched == sample.schedules => Ok(is_proven),
            Replayed { limit, .. } => {
                Err(format!("the source does not match all schedules: {}", limit.unwrap_or_default()).into())
            }
        }
    }

    /// Checks that `plan` refines `source`. A schedule that the source cannot match is a failure, even if it proves no violation.
    pub fn check(&self, source: &Program, plan: &Plan, counts: &mut Counts) -> TestCaseResult {
        let failure = match self.is_proven(source, &plan.program) {
            Ok(is_proven) => {
                counts.plans += 1;
                counts.proven += usize::from(is_proven);
                return Ok(());
            }
            Err(failure) => failure,
        };
        let checker = if plan.is_accepted { "accepts" } else { "rejects" };
        Err(TestCaseError::fail(format!(
            "{failure}\n{self:?}\n--- source\n{source}\n--- plan, which the checker {checker}\n{}",
            plan.program
        )))
    }
}

/// Returns the element type of the input `"in"`, or an empty text if there is none.
pub fn input_type(program: &Program) -> String {
    let types = program.operators.iter().filter_map(|operator| match &operator.op {
        Op::Input { port, element, .. } if port == "in" => Some(element.text()),
        _ => None,
    });
    types.collect()
}
