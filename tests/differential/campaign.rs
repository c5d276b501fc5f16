//! Plans generated cases, executes the plans that differ from their sources, and reports the differences.

use crate::case::{Case, Language, Tier};
use crate::compiled::{checked, parse};
use crate::{rustc, translate};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write;
use std::time::{Duration, Instant};
use suki_cost_model::Flush;
use suki_driver::{CheckedPlan, Options};
use suki_ir::{Op, Program};
use suki_rewrites::analyses::lineage::Memo;

/// The number of executed cases that are compiled as one crate.
const BATCH: usize = 600;
/// One of this many cases of the closure tier is planned even if the optimizer reads no key in it.
const PLANNED_ANYWAY: u64 = 25;
/// The number of failures that are printed with source and plans.
const SHOWN_MAX: usize = 60;

/// A case whose plan is wrong or refused, or which is no valid program.
struct Failure {
    case: Case,
    /// `output`, `panic`, `compile`, `memory`, `refused` or `invalid`, then a colon and the details.
    difference: String,
    plans: Vec<String>,
}

/// The results of cases of one tier and language.
#[derive(Default)]
pub struct Report {
    pub cases: usize,
    /// The number of cases with a plan that was compiled and run.
    pub executed: usize,
    /// The rewrite rules that executed plans use.
    pub rules: BTreeSet<String>,
    fingerprints: BTreeSet<u64>,
    failures: Vec<Failure>,
    planning: Duration,
    executing: Duration,
}

impl Report {
    /// Runs `cases`.
    pub fn of(cases: impl Iterator<Item = Case> + Send) -> Self {
        let (mut report, mut cases) = (Self::default(), cases.peekable());
        while cases.peek().is_some() {
            // The parser keeps all texts until its thread ends.
            std::thread::scope(|scope| {
                let thread = std::thread::Builder::new().stack_size(suki_driver::STACK_BYTES);
                thread.spawn_scoped(scope, || report.run_batch(&mut cases)).expect("a thread starts");
            });
        }
        report
    }

    fn run_batch(&mut self, cases: &mut impl Iterator<Item = Case>) {
        let (start, options) = (Instant::now(), Options::default());
        let (mut modules, mut planned) = (BTreeMap::new(), BTreeMap::new());
        while modules.len() < BATCH {
            let Some(case) = cases.next() else { break };
            self.cases += 1;
            self.fingerprints.insert(case.fingerprint());
            let result = std::panic::catch_unwind(std::panic::AssertUnwindSafe(|| self.plan(&case, &options)));
            match result.unwrap_or_else(|_| Err(("panic: planning panics".into(), Vec::new()))) {
                Ok((_, plans)) if plans.is_empty() => {}
                Ok((source, plans)) => {
                    modules.insert(case.seed, translate::module(&case, &source, &plans));
                    planned.insert(case.seed, (case, plans));
                }
                Err((difference, plans)) => self.failures.push(Failure { case, difference, plans }),
            }
        }
        self.executed += modules.len();
        self.planning += start.elapsed();
        if planned.is_empty() {
            return;
        }
        let start = Instant::now();
        for (seed, difference) in rustc::execute(modules) {
            let (case, plans) = planned.remove(&seed).expect("it has been planned");
            self.failures.push(Failure { case, difference, plans: plans.iter().map(Program::to_string).collect() });
        }
        self.executing += start.elapsed();
    }

    /// Returns the source and the plans that are worth executing, or the failure with the plans that it is about.
    fn plan(&mut self, case: &Case, defaults: &Options) -> Result<(Program, Vec<Program>), (String, Vec<String>)> {
        let invalid = |error: String| (format!("invalid: {error}"), Vec::new());
        let source = parse(&case.text()).map_err(invalid)?;
        let mut plans = Vec::new();
        let is_hopeless = case.tier == Tier::Closures && !reads_a_key(&source);
        if is_hopeless && !case.seed.is_multiple_of(PLANNED_ANYWAY) {
            return Ok((source, plans));
        }
        let machines: u32 = source.location_ids().map(|id| source.members(id)).sum();
        for spare in &case.spare_machines {
            let planned = suki_driver::plan(&source, &options(case, defaults).within(machines + spare));
            let refused =
                |error| checked(&case.text()).map_or_else(invalid, |_| (format!("refused: {error}"), Vec::new()));
            let planned = planned.map_err(refused)?;
            if let Some(refused) = planned.refused().first() {
                return Err((format!("refused: {}", refused.reasons.join("; ")), vec![refused.plan.clone()]));
            }
            if case.tier == Tier::Closures && !splits_scan(&planned) {
                continue;
            }
            if is_hopeless {
                return Err(invalid("the scan is split without a key, so the campaign skips cases that matter".into()));
            }
            let text = planned.program().to_string();
            let plan = parse(&text).map_err(|error| (format!("compile: {error}"), vec![text]))?;
            if plan.operators != source.operators && !plans.contains(&plan) {
                self.rules.extend(planned.outcome().rules.iter().map(|rule| rule.name.to_string()));
                plans.push(plan);
            }
        }
        Ok((source, plans))
    }

    /// Returns one line of figures.
    pub fn summary(&self) -> String {
        let Self { cases, executed, planning, executing, .. } = self;
        let (distinct, failed) = (self.fingerprints.len(), self.failures.len());
        format!(
            "{cases} cases, {distinct} distinct, {executed} executed, {failed} failed; \
             planning {planning:.1?}, compiling and running {executing:.1?}"
        )
    }

    /// Prints the figures, and panics with the failures, leaving out those that a simpler one explains.
    pub fn assert_no_failure(&self) {
        println!("{}", self.summary());
        let mut failures: Vec<&Failure> = self.failures.iter().collect();
        failures.sort_by_key(|failure| (failure.case.rare.len(), failure.case.seed));
        let mut listed: Vec<&Failure> = Vec::new();
        for failure in failures {
            if !listed.iter().any(|simpler| simpler.explains(failure)) {
                listed.push(failure);
            }
        }
        let mut text: String = listed.iter().map(|failure| failure.title() + "\n").collect();
        for failure in listed.iter().take(SHOWN_MAX) {
            let (title, source, plans) =
                (failure.title(), failure.case.full_text(), failure.plans.join("\n---- plan\n"));
            let _ = write!(text, "\n==== {title}\n{source}\n---- plan\n{plans}");
        }
        assert!(listed.is_empty(), "cases have failed:\n{text}");
    }
}

impl Failure {
    fn title(&self) -> String {
        let Case { seed, skeleton, rare, .. } = &self.case;
        format!("seed {seed} {skeleton} {rare:?} {:.300}", self.difference)
    }

    /// Returns whether `other` fails in the same way, and has the same suspects.
    fn explains(&self, other: &Self) -> bool {
        let is_part = match self.case.rare[..] {
            [] => self.case.skeleton == other.case.skeleton && other.case.rare.is_empty(),
            _ => self.case.rare.iter().all(|name| other.case.has(name)),
        };
        is_part && self.difference.split(':').next() == other.difference.split(':').next()
    }
}

/// Returns options that make planning cheap.
fn options(case: &Case, defaults: &Options) -> Options {
    let mut options = defaults.clone();
    options.goal.keeps_closures = case.language == Language::Rust;
    // With one write for each turn, the optimizer first spends several searches on a bound.
    options.goal.flush = Flush::Each;
    options
}

/// Returns whether the optimizer reads a key in a scan. Without one it offers no split, and the search would be wasted.
fn reads_a_key(program: &Program) -> bool {
    let (lineage, (streams, _)) = (Memo::of(program), suki_ir::infer(program));
    program.operators.iter().any(|operator| {
        let Op::Scan { init, step } = &operator.op else { return false };
        !lineage.table_keys(init, step, &streams[operator.inputs[0].index()].element).keys.is_empty()
    })
}

fn splits_scan(planned: &CheckedPlan) -> bool {
    let mut placed = planned.program().operators.iter().zip(&planned.outcome().streams);
    placed.any(|(operator, stream)| matches!(operator.op, Op::Scan { .. }) && planned.program().parts(stream.at) > 1)
}
