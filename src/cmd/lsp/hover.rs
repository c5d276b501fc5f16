//! What is said of an operator, a stream, a location, a flow.

use super::found::Found;
use super::names::Declared;
use crate::report::words;
use suki_cost_model::{Profile, Rates, rate_source, rates};
use suki_driver::CheckedPlan;
use suki_ir::check::Vocabulary;
use suki_ir::compare::twins;
use suki_ir::view::in_short;
use suki_ir::{LocationId, LocationKind, OperatorId, Program, Retries};
use suki_rewrites::rules::rules;

/// Characters of a type.
const TYPE_CHARACTERS_MAX: usize = 200;

/// In Markdown; none where nothing is to be said.
pub fn words(found: &Found, plan: Option<&CheckedPlan>) -> Option<String> {
    let program = &found.reading.program;
    if let Some((file, name)) = &found.declared {
        let is_local = *file == 0 && name.flow.is_none();
        match name.declares {
            Some(Declared::Location) => return program.location_named(&name.text).map(|id| location(found, id)),
            Some(Declared::Stream) if is_local => {
                let named = |id: &OperatorId| program.operator(*id).name.as_deref() == Some(name.text.as_str());
                return program.operator_ids().find(named).map(|id| operator(found, id, plan));
            }
            Some(kind @ (Declared::Flow | Declared::Tick | Declared::Parameter | Declared::Item)) => {
                let source = &found.reading.sources.files()[*file];
                let line = source.text[..name.bytes.start].rfind('\n').map_or(0, |newline| newline + 1);
                let line = source.text[line..].lines().next().unwrap_or_default().trim();
                return Some(format!("**{}**, {}\n\n```ir\n{line}\n```", name.text, kind.as_str()));
            }
            Some(Declared::Stream) | None => {}
        }
    }
    // The smallest operator that stands there; what flows made stands in no file.
    let length = found.reading.sources.files()[0].text.len();
    let stands = |id: &OperatorId| {
        let span = program.operator(*id).span;
        (span.start as usize..=span.end as usize).contains(&found.byte)
            && span.start < span.end
            && span.end as usize <= length
    };
    let smallest = program.operator_ids().filter(stands).min_by_key(|id| {
        let span = program.operator(*id).span;
        span.end - span.start
    });
    smallest.map(|id| operator(found, id, plan))
}

fn operator(found: &Found, id: OperatorId, plan: Option<&CheckedPlan>) -> String {
    let (program, streams) = (&found.reading.program, &found.reading.streams);
    let (operator, stream) = (program.operator(id), &streams[id.index()]);
    let rates = rates(program, streams, &Vocabulary::of(program), &Profile::default());
    let title = operator.name.as_ref().map_or(String::new(), |name| format!("**{name}** = .. "));
    let mut order = words::order(stream).to_owned();
    if stream.retries != Retries::ExactlyOnce {
        order += &format!(", {}", words::retries(stream));
    }
    let mut lines = vec![
        format!("{title}`{}` at `{}`", operator.op.name(), program.location(stream.at).name),
        format!("type `{}`, {order}", in_short(&stream.element.to_string(), TYPE_CHARACTERS_MAX)),
        flow(program, &rates, id),
    ];
    lines.extend(plan.and_then(|plan| planned(program, id, plan)));
    lines.join("\n\n")
}

fn flow(program: &Program, rates: &Rates, id: OperatorId) -> String {
    let rate = format!("{:.4}", rates.of(id).total);
    let rate = rate.trim_end_matches('0').trim_end_matches('.');
    let source = rate_source(program, &Profile::default(), rates, id).as_str();
    format!("{rate} per unit of workload ({source}), {:.0} bytes each", rates.bytes[id.index()])
}

/// Where the last plan puts it, and the rule that allows it; nothing for what that plan does not have.
fn planned(program: &Program, id: OperatorId, plan: &CheckedPlan) -> Option<String> {
    let twin = twins(program, plan.program()).forth[id.index()]?;
    let at = &plan.program().location(plan.outcome().streams.get(twin.index())?.at).name;
    let rule = &plan.certificate().placements.get(twin.index())?.rule;
    let statement = rules().iter().find(|known| known.name == rule).map_or("", |known| known.statement);
    Some(format!("planned on {}: at `{at}` by `{rule}`: {statement}", plan.options().target.name))
}

fn location(found: &Found, id: LocationId) -> String {
    let (program, streams) = (&found.reading.program, &found.reading.streams);
    let what = match &program.location(id).kind {
        LocationKind::Process => "a process".to_string(),
        LocationKind::Cluster { members, .. } => format!("a cluster of {members}"),
        LocationKind::External => "external clients".to_string(),
        LocationKind::Helper { of, parts } => format!("{parts} helpers of `{}`", program.location(*of).name),
    };
    let there = streams.iter().filter(|stream| stream.at == id).count();
    let operators = if there == 1 { "1 stream".to_string() } else { format!("{there} streams") };
    format!("**{}**, {what}; {operators} there", program.location(id).name)
}
