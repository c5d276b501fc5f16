//! Changes that would allow more, with what to write or to say for each.

use super::edits::{Edit, Edited, EditedLine, edited_lines, try_edits, unified_diff};
use super::words::{self, in_a_row, parts, statement, unordered_promise};
use super::{obstacles, restatement, shards};
use serde::Serialize;
use std::collections::BTreeSet;
use suki_driver::alternatives::{Alternative, Change};
use suki_driver::{CheckedPlan, Objective};
use suki_ir::Sources;
use suki_ir::connectors::written_name;
use suki_rewrites::language::condition::Condition;
use suki_supervisor::CommandLine;

/// The factor by which shards must exceed the gain of weaker edits.
const EDIT_GAIN_MIN: f64 = 1.25;

/// A change with what it would bring.
#[derive(Debug, Serialize)]
pub struct Suggestion {
    /// What is predicted.
    #[serde(flatten)]
    pub alternative: Alternative,
    /// The change in words.
    pub words: String,
    /// How to make it.
    pub how: String,
    /// The changed lines of the source. It is empty if the change is no edit, or the program has no text.
    pub lines: Vec<EditedLine>,
    /// The edit as a unified diff; null if there are no `lines`.
    pub diff: Option<String>,
    /// The command that tests the edited program; null unless the edit weakens a guarantee.
    pub test: Option<String>,
    /// The edits that produce these lines.
    #[serde(skip)]
    pub edits: Vec<Edit>,
    /// Null where the change concerns no operator: tools find the field in each.
    #[serde(skip_serializing_if = "Option::is_none")]
    operator: Option<()>,
    /// Null where the change concerns no input.
    #[serde(skip_serializing_if = "Option::is_none")]
    port: Option<()>,
}

impl Suggestion {
    /// Returns the best change of the program, followed by the best change of a flag if that gains more.
    ///
    /// The candidates are the `alternatives`, best first, and the weakest [restatement](Self::restatement).
    pub fn best(
        plan: &CheckedPlan,
        sources: &dyn Fn() -> Option<Sources>,
        alternatives: Vec<Alternative>,
    ) -> Vec<Self> {
        let (edits, flags): (Vec<_>, Vec<_>) = alternatives.into_iter().partition(|it| is_statement(&it.change));
        let restated = Self::restatement(plan, sources);
        let is_better = |it: &Alternative| restated.as_ref().is_none_or(|restated| !restated.supersedes(it));
        let stated = edits.into_iter().next().filter(is_better).and_then(|it| Self::of(plan, sources, it));
        let gain = |it: &Self| it.alternative.gain;
        let edit = restated.into_iter().chain(stated).max_by(|one, other| gain(one).total_cmp(&gain(other)));
        let flag = flags.into_iter().next().filter(|flag| edit.as_ref().is_none_or(|edit| flag.gain > gain(edit)));
        edit.into_iter().chain(flag.and_then(|it| Self::of(plan, sources, it))).collect()
    }

    /// Returns the weakest edits of the `sources` that let the program scale, if there are any. Shards are the strongest.
    pub fn restatement(plan: &CheckedPlan, sources: &dyn Fn() -> Option<Sources>) -> Option<Self> {
        let sources = (plan.goal().objective == Objective::Throughput).then(sources)??;
        let weakest = restatement::weakest(plan, &sources);
        let least_per_s = weakest.as_ref().map_or(plan.after().throughput_per_s, |(_, per_s)| *per_s) * EDIT_GAIN_MIN;
        let (edits, throughput_per_s, words, how) = match shards::edit(plan, &sources) {
            Some((edit, per_s)) if per_s >= least_per_s => {
                (vec![edit], per_s, shards::WORDS.into(), shards::HOW.into())
            }
            _ => {
                let (all, per_s) = weakest?;
                let how = in_a_row(&Vec::from_iter(BTreeSet::from_iter(all.iter().map(|it| it.how.clone()))));
                (restatement::edits(&all), per_s, Vec::from_iter(all.into_iter().map(|it| it.words)).join("; "), how)
            }
        };
        let (change, gain) =
            (Change::Together { changes: Vec::new() }, throughput_per_s / plan.after().throughput_per_s);
        Some(Self {
            alternative: Alternative { change, throughput_per_s, gain, effect: None },
            words,
            how,
            lines: edited_lines(&sources, &edits),
            diff: Some(unified_diff(&sources, &edits)),
            test: Some(test_command(&sources)),
            edits,
            operator: Some(()),
            port: Some(()),
        })
    }

    /// Returns whether `other` only discards orders, for little more gain than this restatement has.
    pub fn supersedes(&self, other: &Alternative) -> bool {
        parts(&other.change).iter().all(|change| matches!(change, Change::Unordered { .. }))
            && self.alternative.gain >= other.gain * restatement::THROUGHPUT_SHARE_MIN
    }

    /// Describes a change. Returns `None` if it is an edit of the `sources` that has errors, or that does not bring its gain.
    pub fn of(plan: &CheckedPlan, sources: &dyn Fn() -> Option<Sources>, alternative: Alternative) -> Option<Self> {
        let sources = is_statement(&alternative.change).then(sources).flatten();
        let tried = sources.map(|sources| (try_edits(plan, &sources, &alternative), sources));
        let weakens = parts(&alternative.change).iter().any(|change| matches!(change, Change::Unordered { .. }));
        let (lines, diff, test, edits) = match tried {
            Some((Edited::Confirmed(edits), sources)) => (
                edited_lines(&sources, &edits),
                Some(unified_diff(&sources, &edits)),
                weakens.then(|| test_command(&sources)),
                edits,
            ),
            Some((Edited::Refuted, _)) => return None,
            Some((Edited::Untried, _)) | None => Default::default(),
        };
        let (words, how) = in_words(plan, &alternative.change);
        let is_of_input = matches!(alternative.change, Change::Routed { .. });
        let is_of_operator =
            is_of_input || matches!(alternative.change, Change::Balanced { .. } | Change::Unordered { .. });
        let (operator, port) = ((!is_of_operator).then_some(()), (!is_of_input).then_some(()));
        Some(Self { alternative, words, how, lines, diff, test, edits, operator, port })
    }
}

/// Returns whether a change adds statements to the program.
fn is_statement(change: &Change) -> bool {
    matches!(
        change,
        Change::Routed { .. } | Change::Balanced { .. } | Change::Unordered { .. } | Change::Together { .. }
    )
}

fn in_words(plan: &CheckedPlan, change: &Change) -> (String, String) {
    match change {
        Change::Machines { machines_max } => (
            format!("a budget of {machines_max} machines instead of {}", plan.outcome().machines_max),
            format!("--max-machines {machines_max}"),
        ),
        Change::FlushTurn => ("one write per turn instead of one per message".into(), "--flush turn".into()),
        Change::AnyLatency => ("higher latency is acceptable".into(), "a larger --max-latency, or none".into()),
        Change::Routed { .. } | Change::Balanced { .. } | Change::Unordered { .. } => {
            statements(plan, std::slice::from_ref(change))
        }
        Change::Together { changes } => statements(plan, changes),
        Change::Prove => ("a longer search".into(), "--prove".into()),
        Change::Colocate { locations } => {
            let quoted: Vec<String> = locations.iter().map(|it| format!("`{it}`")).collect();
            let is_cluster =
                |name: &String| plan.source().location_named(name).is_some_and(|at| plan.source().members(at) > 1);
            let subject = if locations.iter().any(is_cluster) { "member i of " } else { "" };
            let words = format!("{subject}{} then share a process, and fail together", in_a_row(&quoted));
            (words, format!("`colocate({});`", locations.join(", ")))
        }
        Change::Without { condition } => {
            let (words, how) = words::condition_in(plan.source(), *condition);
            let (program, general) = (plan.source(), (words.to_string(), how.to_string()));
            match condition {
                Condition::ClosedTypes => obstacles::annotations(program).map(|how| (words.to_string(), how)),
                Condition::TransparentTypes => obstacles::opaque_types(program, plan.goal().keeps_closures)
                    .map(|(causes, how)| (format!("{words}: {causes}"), how)),
                _ => None,
            }
            .unwrap_or(general)
        }
    }
}

/// What the author promises of streams, and the lines that say so.
fn statements(plan: &CheckedPlan, changes: &[Change]) -> (String, String) {
    let program = plan.source();
    let (mut ports, mut routed, mut dealt, mut balanced) = (Vec::new(), Vec::new(), Vec::new(), Vec::new());
    let (mut promises, mut lines) = (Vec::new(), Vec::new());
    for change in changes {
        match change {
            Change::Routed { operator, port } => {
                ports.push(format!("{port:?}"));
                routed.push(format!("`{}`", statement(program, *operator)));
            }
            Change::Balanced { operator } => {
                let to = program.operator(*operator).op.target().map(|to| program.location(to).name.clone());
                dealt.push(format!("`{}`", to.unwrap_or_default()));
                balanced.push(format!("`{}`", statement(program, *operator)));
            }
            Change::Unordered { operator } => {
                let (of, name) = (statement(program, *operator), written_name(&program.operator(*operator).op));
                let promise = unordered_promise(program, *operator);
                if !promises.contains(&promise) {
                    promises.push(promise);
                }
                let is_last = program.operator(*operator).name.is_some();
                let place = if is_last { format!("at the end of `{of}`") } else { format!("after `{name}` in `{of}`") };
                lines.push(format!(".unordered() {place}"));
            }
            _ => {}
        }
    }
    if !dealt.is_empty() {
        promises.insert(0, format!("the members of {} receive equal load", in_a_row(&dealt)));
        lines.insert(0, format!("#[balanced] before {}", in_a_row(&balanced)));
    }
    if !ports.is_empty() {
        promises.insert(0, format!("clients choose the instance for {} by a key", in_a_row(&ports)));
        lines.insert(
            0,
            match plan.goal().fixed_addresses {
                true => "no --fixed-addresses".into(),
                false => format!("no #[fixed_address] before {}", in_a_row(&routed)),
            },
        );
    }
    (promises.join("; "), lines.join("; "))
}

/// Returns the command that tests the program of `sources`.
fn test_command(sources: &Sources) -> String {
    // Standard input has no name to give to another command.
    let file = sources.files().first().filter(|file| !file.name.starts_with('<'));
    CommandLine::new("suki-opt simulate").arg(file.map_or("FILE", |file| &file.name)).to_string()
}
