//! The plan that is kept beside the source, like a lock file: the program that was planned, and its plan.

use super::{Failure, plan, source};
use crate::Flow;
use crate::native::{Executable, Unbound};
use std::path::Path;
use suki_ir::compare::compare;
use suki_ir::state::{Annex, CHECKER_VERSION, plan_file, split_plan_file};
use suki_ir::{Closure, Op, Operator, Program};
use suki_runtime::{is_same_closure, log, without_unconfirmed};

/// How many differences are told.
const DIFFERENCES_MAX: usize = 8;

/// A plan that fits the program.
pub(super) struct Kept {
    pub plan: Program,
    /// The metadata that `suki-opt` has appended. It is `None` if the file has none, or has been edited.
    pub annex: Option<Annex>,
    /// Whether the file begins with [`DEFAULT`].
    pub is_default: bool,
}

/// The first line of a plan for which the author has not chosen machines or a goal.
pub(super) const DEFAULT: &str =
    "// Planned without flags: `run --http` and `run --serve` plan for their own machine instead.\n";

/// Plan again, since that is what helps.
pub(super) const AGAIN: &str = "create a new plan with `cargo run -- plan`, or run without one with `--plan source`";

impl Kept {
    /// The text of the file.
    pub fn text(flow: &Flow, plan: &str) -> String {
        plan_file(&flow.name, &flow.program, plan)
    }

    /// Returns the plan file for the processes of `executable`, with its metadata.
    pub fn text_of(flow: &Flow, executable: &Executable) -> String {
        let text = Self::text(flow, &executable.program().without_inert_facts().to_string());
        executable.annex().map_or_else(|| text.clone(), |annex| annex.appended_to(&text))
    }

    /// Returns the plan file for another spelling of this `plan`, with the stored metadata and its certificate.
    fn with_annex(&self, flow: &Flow, plan: &Program) -> String {
        let text = Self::text(flow, &plan.to_string());
        self.annex.as_ref().map_or_else(|| text.clone(), |annex| annex.appended_to(&text))
    }

    /// Reads the plan like [`Kept::read`], and has `suki-opt` check it again if its stamp is stale or a release has changed the text.
    ///
    /// Stores the result: the same plan with a new stamp, or a new plan. Fails if that check is needed and `suki-opt` is missing.
    pub fn read_checked(flow: &Flow) -> Result<Option<Self>, Failure> {
        let path = source::plan(flow);
        let Some((planned, kept)) = Self::parse_file(&path)? else { return Ok(None) };
        let stamp = kept.annex.as_ref().and_then(|annex| annex.stamp.as_ref());
        let is_stale = stamp.is_none_or(|stamp| stamp.checker < CHECKER_VERSION);
        let fits = is_planned_alike(&planned, &flow.program);
        let is_respelled = !fits && differs_only_in_lowering(&planned, &flow.program);
        let needs_check = is_respelled || if fits { is_stale } else { may_differ_in_library(&planned, flow) };
        let stored = || {
            let plan = if is_respelled { &respelled(&kept.plan, &planned, &flow.program) } else { &kept.plan };
            kept.with_annex(flow, plan)
        };
        if needs_check {
            let checked = match plan::recheck(&path, &stored()) {
                Ok(checked) => checked,
                // The author may have changed the program, and then needs to see the differences.
                Err(_) if !fits && !is_respelled => return kept.fitting(flow, &path, &planned).map(Some),
                Err(failure) => return Err(failure),
            };
            let text = format!("{}{}", if kept.is_default { DEFAULT } else { "" }, Self::text(flow, &checked));
            if let Err(error) = plan::store(&path, &text) {
                log::plain(&format!(
                    "warning: could not write {}: {error}; it is checked at each start",
                    path.display()
                ));
            }
            return Self::parse(&path, &text).map(|(_, kept)| Some(kept));
        }
        kept.fitting(flow, &path, &planned).map(Some)
    }

    /// Returns whether the plan file fits a job in the form in which it has `begun`, and relies on no name that `flow` has qualified.
    pub fn can_resume(begun: &Flow, flow: &Flow) -> Result<bool, Failure> {
        let read = Self::read(begun);
        let Ok(Some(kept)) = read else { return Ok(read.is_ok()) };
        if !closure_pairs(&begun.program, &flow.program).iter().any(|(old, new)| is_qualified(old, new)) {
            return Ok(true);
        }
        let plan = respelled(&kept.plan, &begun.program, &flow.program);
        let checked = plan::recheck(&source::plan(flow), &kept.with_annex(flow, &plan))?;
        Ok(suki_ir::parse(Annex::split(&checked).0).0 == plan)
    }

    /// The plan of a program; none if it has none.
    ///
    /// # Errors
    /// The plan is for another program, and why.
    pub fn read(flow: &Flow) -> Result<Option<Self>, Failure> {
        Self::read_from(flow, &source::plan(flow))
    }

    /// Returns whether the program has a plan that was made without flags.
    pub fn is_default(flow: &Flow) -> Result<bool, Failure> {
        Ok(Self::parse_file(&source::plan(flow))?.is_some_and(|(_, kept)| kept.is_default))
    }

    /// Reads the plan like [`Kept::read`], from the file at `path`.
    pub fn read_from(flow: &Flow, path: &Path) -> Result<Option<Self>, Failure> {
        Self::parse_file(path)?.map(|(planned, kept)| kept.fitting(flow, path, &planned)).transpose()
    }

    /// Returns the program that was planned, and its plan; none if there is no file.
    pub fn parse_file(path: &Path) -> Result<Option<(Program, Self)>, Failure> {
        match std::fs::read_to_string(path) {
            Ok(text) => Self::parse(path, &text).map(Some),
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => Ok(None),
            Err(error) => Err(Failure::new(format!("could not read {}: {error}", path.display()), "")),
        }
    }

    /// Parses the `text` of the plan file at `path`.
    pub fn parse(path: &Path, text: &str) -> Result<(Program, Self), Failure> {
        let name = path.display();
        let (text, annex) = Annex::split(text);
        let Some(texts) = split_plan_file(text) else {
            return Err(Failure::new(format!("could not read {name}: it is not a plan file"), AGAIN));
        };
        let [planned, plan] = texts.map(suki_ir::parse);
        if [&planned, &plan].iter().any(|(_, found)| found.iter().any(suki_ir::Diagnostic::is_error)) {
            return Err(Failure::new(format!("could not read {name}: it has syntax errors"), AGAIN));
        }
        // After an edit, the metadata may describe other operators.
        let annex = annex.filter(|annex| annex.stamp.as_ref().is_none_or(|stamp| stamp.is_of(&planned.0, &plan.0)));
        Ok((planned.0, Self { plan: plan.0, annex, is_default: text.starts_with(DEFAULT) }))
    }

    /// Returns the plan if the `planned` program is that of `flow`.
    fn fitting(self, flow: &Flow, path: &Path, planned: &Program) -> Result<Self, Failure> {
        if is_planned_alike(planned, &flow.program) {
            return Ok(self);
        }
        let (name, differences) = (path.display(), differences(planned, &flow.program));
        Err(Failure::new(format!("{name} is out of date, because the program has changed:\n{differences}"), AGAIN))
    }

    /// The program as planned.
    pub fn executable(&self, flow: &Flow) -> Result<Executable, Failure> {
        let one = Executable::planned(&flow.name, &self.plan, &flow.program, &flow.makes)
            .map_err(|unbound| refused(&unbound))?;
        Ok(match &self.annex {
            Some(annex) => one.with_annex(annex.clone()),
            None => one,
        })
    }
}

/// Returns whether two programs are equal except for `#[agree]` and `#[accept]`, on which no plan depends.
fn is_planned_alike(one: &Program, other: &Program) -> bool {
    one == other || one.without_inert_facts() == other.without_inert_facts()
}

/// Whether `flow` uses a library protocol, and `planned` has all of its other operators. A new release may correct a protocol, and
/// the program must keep running although its author has changed nothing.
fn may_differ_in_library(planned: &Program, flow: &Flow) -> bool {
    let library = Path::new(file!()).ancestors().nth(2).map(|sources| sources.join("protocols"));
    let is_library = |operator: &&Operator| {
        let place = flow.places.place(operator.span);
        place.zip(library.as_ref()).is_some_and(|(place, library)| Path::new(place.file()).starts_with(library))
    };
    let (of_library, own): (Vec<_>, Vec<_>) = flow.program.operators.iter().partition(is_library);
    let planned: Vec<Op> = planned.operators.iter().map(|operator| unmarked(&operator.op)).collect();
    !of_library.is_empty() && own.iter().all(|operator| planned.contains(&unmarked(&operator.op)))
}

/// Returns whether `planned` is the program `now`, except for its imports, missing constants, placeholders for captured values,
/// `#[distinct]` attributes and qualified names of types. Earlier releases lowered the same source in that way.
pub(super) fn differs_only_in_lowering(planned: &Program, now: &Program) -> bool {
    let bare = |program: &Program| {
        let mut bare = Program { items: Vec::new(), ..program.without_inert_facts() };
        bare.operators.iter_mut().for_each(|operator| operator.op = unmarked(&operator.op));
        bare
    };
    let is_among = |items: &Program, others: &Program, exempt: &[&str]| {
        items
            .items
            .iter()
            .all(|item| exempt.iter().any(|word| item.text.starts_with(word)) || others.items.contains(item))
    };
    let (mut old, new) = (bare(planned), bare(now));
    for (old, new) in old.operators.iter_mut().zip(&new.operators) {
        let pairs = old.op.closures_mut().into_iter().zip(new.op.closures());
        pairs.filter(|(old, new)| is_same_closure(old.text(), new.text())).for_each(|(old, new)| *old = new.clone());
    }
    old == new && is_among(planned, now, &["use "]) && is_among(now, planned, &["use ", "const "])
}

/// Returns the `plan` of `planned` with the items and the qualified names of `now`, which [`differs_only_in_lowering`].
///
/// A closure that now has several forms stays unchanged, so that the checker refuses the plan.
fn respelled(plan: &Program, planned: &Program, now: &Program) -> Program {
    let pairs = closure_pairs(planned, now);
    let mut plan = Program { items: now.items.clone(), ..plan.clone() };
    for closure in plan.operators.iter_mut().flat_map(|it| it.op.closures_mut()) {
        let forms = Vec::from_iter(pairs.iter().filter(|(old, _)| old == closure).map(|(_, new)| new));
        if let [new, others @ ..] = &forms[..]
            && others.iter().all(|other| other == new)
            && is_qualified(closure, new)
        {
            *closure = (*new).clone();
        }
    }
    plan
}

/// Returns whether `new` is `old` with qualified names, or with the attribute that distinguishes it from such a closure.
fn is_qualified(old: &Closure, new: &Closure) -> bool {
    let plain = |closure: &Closure| without_unconfirmed(closure.with_distinction(None).text());
    old != new && plain(old) == plain(new)
}

/// Pairs the closures of two programs with the same operators.
fn closure_pairs(old: &Program, new: &Program) -> Vec<(Closure, Closure)> {
    let closures = |of: &Program| Vec::from_iter(of.operators.iter().flat_map(|it| it.op.closures()).cloned());
    closures(old).into_iter().zip(closures(new)).collect()
}

fn unmarked(op: &Op) -> Op {
    let mut op = op.clone();
    op.closures_mut().into_iter().for_each(|closure| *closure = closure.with_distinction(None));
    op
}

/// What has changed since the plan was made, a line each.
fn differences(planned: &Program, now: &Program) -> String {
    let (before, after) = (suki_ir::infer(planned).0, suki_ir::infer(now).0);
    let all = compare((planned, &before), (now, &after));
    let line = |found: &suki_ir::compare::Difference| {
        let detail = match (&found.before, &found.after) {
            (Some(before), Some(after)) => format!(": {before}, now {after}"),
            _ => String::new(),
        };
        format!("  {} {}{detail}", found.change.as_str(), found.subject)
    };
    let mut lines: Vec<String> = all.iter().take(DIFFERENCES_MAX).map(line).collect();
    if lines.is_empty() {
        lines.push("  the names or the order of its streams".into());
    }
    if all.len() > DIFFERENCES_MAX {
        lines.push(format!("  and {} more", all.len() - DIFFERENCES_MAX));
    }
    lines.join("\n")
}

/// Why a plan cannot run.
pub(super) fn refused(unbound: &[Unbound]) -> Failure {
    let lines: Vec<String> = unbound.iter().map(|one| format!("  {one}")).collect();
    Failure::new(format!("cannot run the plan:\n{}", lines.join("\n")), AGAIN)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_new_imports_constants_captures_and_marks_count_as_another_lowering() {
        let program = |items: &str, closure: &str| {
            suki_ir::parse(&format!("{items} process p; let x = p.interval(1s).map({closure});")).0
        };
        let planned = program("use crate::g; const A: u8 = 1;", "|_| f(A)");
        let check = |items, closure| differs_only_in_lowering(&planned, &program(items, closure));
        assert!(check("use crate::f; const A: u8 = 1; const B: u8 = 2;", "#[distinct(2)] |_| f(A)"));
        assert!(!check("use crate::g; const A: u8 = 2;", "|_| f(A)"));
        assert!(!check("use crate::g; const A: u8 = 1;", "|_| g(A)"));
        assert!(!check("use crate::g; const A: u8 = 1;", "|_| f(crate::A)"));
        assert!(differs_only_in_lowering(&program("", "|_| vec![0..k]"), &program("", "|_| vec![0..3]")));
    }

    #[test]
    fn a_stored_plan_gets_the_qualified_names_of_its_program() {
        let program = |closures: &[&str]| {
            let stages = String::from_iter(closures.iter().map(|closure| format!(".map({closure})")));
            suki_ir::parse(&format!("process p; let x = p.interval(1s){stages};")).0
        };
        for old in ["|x| Key::of(x)", "|x| (Key { x }, x < Key::MAX)", "|x: Vec<Key>| <Key as T>::f::<&Key>(x)"] {
            let new = &old.replace("Key", "crate::__unconfirmed::Key");
            let (planned, now) = (program(&[old]), program(&[new]));
            assert!(differs_only_in_lowering(&planned, &now), "{now}");
            assert_eq!(respelled(&program(&["|x| x", old]), &planned, &now), program(&["|x| x", new]));
            let marked = program(&[&format!("#[distinct(2)] {new}")]);
            assert_eq!(respelled(&planned, &planned, &marked), marked);
            let twice = program(&[old, old]);
            assert_eq!(respelled(&twice, &twice, &program(&[old, new])), twice);
        }
    }
}
