//! Checks the property for batches of programs, and shrinks the failures.

use crate::build::Build;
use crate::compiled::directory;
use crate::generator::{Case, recipe};
use crate::planning::{Planned, plan};
use crate::{BATCH, generated, native, refinement};
use proptest::strategy::ValueTree;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::panic::{AssertUnwindSafe, catch_unwind};

/// A program with its results so far.
#[derive(PartialEq)]
enum Verdict {
    Pending,
    /// The plan is the program itself.
    Unchanged,
    /// The plan has no results, so the comparison shows nothing.
    Silent,
    Equivalent,
    /// The kind of failure, then a colon and the details.
    Failed(String),
}

/// A program on its way through planning, compilation and simulation.
pub struct Trial {
    pub case: Case,
    pub planned: Option<Planned>,
    verdict: Verdict,
}

impl Trial {
    /// Generates the program of a seed.
    pub fn of_seed(seed: u64) -> Self {
        Self::new(Case::new(&recipe(seed).current()))
    }

    /// Plans an `.ir` program. A Rust program has to be compiled first.
    fn new(case: Case) -> Self {
        let mut trial = Trial { case, planned: None, verdict: Verdict::Pending };
        if !trial.case.has("native") {
            advance(std::slice::from_mut(&mut trial), |_, trial| trial.plan(trial.case.text()));
        }
        trial
    }

    pub fn plan(&mut self, text: String) -> Result<(), String> {
        self.planned = plan(&self.case, text)?;
        self.case.properties.extend(self.planned.iter().any(Planned::reshapes_state).then_some("reshaped"));
        if self.planned.is_none() {
            self.verdict = Verdict::Unchanged;
        }
        Ok(())
    }

    pub fn planned(&self) -> &Planned {
        self.planned.as_ref().expect("a pending trial has a plan")
    }

    pub fn is_unchanged(&self) -> bool {
        self.verdict == Verdict::Unchanged
    }

    pub fn failure(&self) -> Option<&str> {
        if let Verdict::Failed(why) = &self.verdict { Some(why) } else { None }
    }

    fn kind_of_failure(&self) -> Option<&str> {
        self.failure()?.split(':').next()
    }

    /// Writes the source, the plan and the details of a failure, and returns a summary.
    fn save(&self) -> String {
        let (Case { seed, fragments, .. }, why) = (&self.case, self.failure().unwrap_or_default());
        let back_end = if self.case.has("native") { "native" } else { "generated" };
        let title = format!("seed {seed} ({back_end}; {}): {}", fragments.join(" "), why.lines().next().unwrap_or(why));
        let path = directory().join(format!("seed-{seed}.ir"));
        let plan = self.planned.as_ref().map_or("", |planned| &planned.versions[1].1);
        std::fs::create_dir_all(directory()).expect("the directory is writable");
        for (extension, text) in
            [("ir", &*format!("// {title}\n{}", self.case.text())), ("plan.ir", plan), ("txt", why)]
        {
            std::fs::write(path.with_extension(extension), text).expect("the directory is writable");
        }
        format!("{title}\n  in {}", path.display())
    }
}

/// Applies `step` to each pending trial and its number. An error or a panic fails that trial alone.
pub fn advance(trials: &mut [Trial], mut step: impl FnMut(usize, &mut Trial) -> Result<(), String>) {
    for (number, trial) in trials.iter_mut().enumerate().filter(|(_, trial)| trial.verdict == Verdict::Pending) {
        let result = catch_unwind(AssertUnwindSafe(|| step(number, trial)));
        if let Err(why) = result.unwrap_or_else(|_| Err("the compiler panics: see the output of the test".into())) {
            trial.verdict = Verdict::Failed(why);
        }
    }
}

/// Compiles the pending trials as one crate.
pub fn compile(trials: &mut [Trial], build: &Build, name: &str, head: &str) {
    let pending = (0..trials.len()).filter(|number| trials[*number].verdict == Verdict::Pending);
    let mut errors = build.compile(name, head, pending.collect());
    advance(trials, |number, _| errors.remove(&number).map_or(Ok(()), Err));
}

/// Gives each trial its verdict. This is the property, with or without the oracle of refinement.
fn decide(trials: &mut [Trial], checks_refinement: bool) {
    trials.sort_by_key(|trial| trial.case.has("native"));
    for trials in trials.chunk_by_mut(|one, other| one.case.has("native") == other.case.has("native")) {
        let build = if trials[0].case.has("native") { native::build(trials) } else { generated::build(trials) };
        advance(trials, |number, trial| {
            let results: usize = build.run(number, &trial.case)?.parse().expect("the harness prints a number");
            if checks_refinement && refinement::applies(trial) {
                refinement::check(trial)?;
            }
            trial.verdict = if results == 0 { Verdict::Silent } else { Verdict::Equivalent };
            Ok(())
        });
    }
}

/// Returns the simplest program that proptest finds with the same kind of failure.
fn shrink(mut smallest: Trial, checks_refinement: bool) -> Trial {
    let mut tree = recipe(smallest.case.seed);
    let mut fails = true;
    while if fails { tree.simplify() } else { tree.complicate() } {
        let case = Case::new(&tree.current());
        fails = case == smallest.case;
        if !fails {
            let mut trial = Trial::new(case);
            decide(std::slice::from_mut(&mut trial), checks_refinement);
            fails = trial.kind_of_failure() == smallest.kind_of_failure();
            if fails {
                smallest = trial;
            }
        }
    }
    smallest
}

/// The results of all batches so far.
#[derive(Default)]
pub struct Campaign {
    /// The distinct programs whose plans differ from them, have results, and are equivalent.
    equivalent: BTreeSet<String>,
    /// The number of Rust programs among them.
    pub native: usize,
    /// By feature: the number of `.ir` programs among them that have it.
    pub features: BTreeMap<String, usize>,
    seeds: usize,
    failed: Vec<Trial>,
    checks_refinement: bool,
}

impl Campaign {
    /// Creates a campaign that also has the oracle of refinement.
    pub fn with_refinement() -> Self {
        Self { checks_refinement: true, ..Self::default() }
    }

    /// Checks one batch, and prints the progress.
    pub fn run(&mut self, mut trials: Vec<Trial>) {
        decide(&mut trials, self.checks_refinement);
        self.seeds += trials.len();
        for trial in trials {
            if trial.failure().is_some() {
                println!("{}", trial.save());
                self.failed.push(trial);
            } else if trial.verdict == Verdict::Equivalent {
                let is_new = self.equivalent.insert(trial.case.text());
                if trial.case.has("native") {
                    self.native += usize::from(is_new);
                } else if is_new {
                    trial.planned().features.iter().for_each(|it| *self.features.entry(it.clone()).or_default() += 1);
                }
            }
        }
        let (seeds, equivalent, native, failed) = (self.seeds, self.equivalent.len(), self.native, self.failed.len());
        println!("{seeds} seeds: {equivalent} changed plans are equivalent ({native} native), {failed} failed");
    }

    /// Runs those of `seeds` whose plans have one of the `required` features, until each feature has occurred `times` times. Returns the
    /// features that remain too rare.
    pub fn cover(&mut self, required: &BTreeSet<String>, times: usize, mut seeds: Range<u64>) -> Vec<String> {
        loop {
            let lacking = |feature: &String| times.saturating_sub(self.features.get(feature).copied().unwrap_or(0));
            let mut missing: BTreeMap<&String, usize> = required.iter().map(|it| (it, lacking(it))).collect();
            missing.retain(|_, count| *count > 0);
            let (rare, mut batch) = (Vec::from_iter(missing.keys().copied().cloned()), Vec::new());
            while !missing.is_empty()
                && batch.len() < BATCH as usize
                && let Some(trial) = seeds.next().map(Trial::of_seed)
            {
                let has = |feature: &String| trial.planned.as_ref().is_some_and(|it| it.features.contains(feature));
                let is_wanted = missing.keys().any(|feature| has(feature));
                missing.retain(|feature, count| {
                    *count -= usize::from(has(feature));
                    *count > 0
                });
                if is_wanted || trial.failure().is_some() {
                    batch.push(trial);
                }
            }
            if batch.is_empty() {
                return rare;
            }
            self.run(batch);
        }
    }

    /// Returns the number of programs that have passed or failed.
    pub fn decided(&self) -> usize {
        self.equivalent.len() + self.failed.len()
    }

    /// Panics if a program has failed, after shrinking the first failure of each kind.
    pub fn assert_no_failure(&mut self) {
        let (count, mut kinds) = (self.failed.len(), BTreeSet::new());
        let firsts = self.failed.drain(..).filter(|trial| kinds.insert(trial.kind_of_failure().map(String::from)));
        let shrunk = firsts.map(|trial| shrink(trial, self.checks_refinement));
        let reports = Vec::from_iter(shrunk.map(|trial| format!("{}\n{}", trial.save(), trial.case.text())));
        assert!(count == 0, "{count} programs have failed. Shrunk, one of each kind:\n\n{}", reports.join("\n"));
    }
}
