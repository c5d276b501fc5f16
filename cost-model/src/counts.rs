//! Turns the counts of a run into the rates and sizes of a profile.

use crate::annotations::{Annotations, Unit, keeps_rate, within_let};
use crate::bytes::{CLIENT_ID_BYTES, MEMBER_ID_BYTES};
use crate::limits::RESTATED_STEPS;
use crate::{Profile, rates};
use serde::Deserialize;
use std::collections::{BTreeMap, BTreeSet};
use suki_ir::check::Vocabulary;
use suki_ir::reach::reached;
use suki_ir::{Clause, Kind, LocationKind, Op, OperatorId, Program, Shape, Stream};

/// The relative difference up to which a count confirms a declared rate.
const DEVIATION_MAX: f64 = 0.1;
/// The difference in elements per unit of workload that is always tolerated, because a short run misses rare events.
const RARE_RATE_MAX: f64 = 0.01;

/// The elements that the named streams of a program have carried in one run of its workload.
#[derive(Clone, Debug, Deserialize)]
pub struct Counts {
    requests: u64,
    /// Streams without elements are left out.
    streams: BTreeMap<String, Totals>,
    /// The elements per second without requests, unless a timer was too slow for the run. Streams without elements are left out.
    #[serde(default)]
    idle_per_s: Option<BTreeMap<String, f64>>,
}

#[derive(Clone, Copy, Debug, Default, Deserialize)]
struct Totals {
    elements: u64,
    bytes: Option<u64>,
    #[serde(default)]
    is_unsettled: bool,
}

impl Counts {
    /// Lists the streams whose rate was still changing when the run ended. [`Counts::complete`] gives them no rate.
    pub fn unsettled(&self) -> impl Iterator<Item = &str> {
        self.streams.iter().filter(|(_, totals)| totals.is_unsettled).map(|(name, _)| name.as_str())
    }

    /// Adds the rates and sizes that neither `program` nor `profile` states.
    ///
    /// Returns the streams whose stated rate the run contradicts. The streams after them get no rates, which would undo the statement.
    pub fn complete(&self, profile: &mut Profile, program: &Program, streams: &[Stream]) -> Vec<String> {
        let stated = Annotations::of(program, profile, Unit::Workload);
        let driven = driven_inputs(program);
        let derived = rates(program, streams, &Vocabulary::of(program), profile);
        let requests_per_unit: f64 = driven.iter().map(|id| derived.of(*id).total).sum();
        let weights: f64 = driven.iter().map(|id| weight(program, *id)).sum();
        let totals = |id: OperatorId| {
            let (operator, stream) = (program.operator(id), &streams[id.index()]);
            let has_elements = matches!(stream.shape, Shape::Collection | Shape::Keyed)
                && !matches!(operator.op.kind(), Kind::Aggregate)
                && !matches!(operator.op, Op::Input { .. });
            let found = self.streams.get(operator.name.as_ref().filter(|_| has_elements)?).copied();
            // A tick may read a stream in place, without counting it.
            found.or(stream.clock.is_none().then(Totals::default))
        };
        let is_unsettled = |id| totals(id).is_some_and(|it| it.is_unsettled);
        let rate = |id| {
            let elements = totals(id).filter(|it| !it.is_unsettled)?.elements;
            Some(elements as f64 * requests_per_unit / self.requests.max(1) as f64)
        };
        let is_stated = |id: OperatorId| within_let(program, id).any(|at| stated.is_stated(at));
        let counted = |id: OperatorId| {
            let (name, Totals { elements, bytes, .. }) = (program.operator(id).name.clone()?, totals(id)?);
            let decides = |at| !keeps_rate(&program.operator(at).op) && program.operator(at).op != Op::Union;
            // The guess about the variants of a stream is reported only while that stream has no rate.
            let hides_guess = |rate: f64| {
                (rate - derived.of(id).total).abs() <= RARE_RATE_MAX
                    && downstream(program, vec![id]).into_iter().any(is_unsettled)
            };
            let rate =
                rate(id).filter(|it| !is_stated(id) && within_let(program, id).any(decides) && !hides_guess(*it));
            let bytes = bytes.filter(|_| elements > 0 && stated.bytes[id.index()].is_none());
            let bytes =
                bytes.map(|bytes| (bytes as f64 / elements as f64 - sender_bytes(program, streams, id)).round());
            Some((id, name, rate.map(|rate| (rate * RESTATED_STEPS).round() / RESTATED_STEPS), bytes))
        };
        let counted = Vec::from_iter(downstream(program, driven.clone()).into_iter().filter_map(counted));

        // A selectivity is compared at the counted rate of its input.
        let mut all = profile.clone();
        for (_, name, rate, _) in &counted {
            let entry = all.streams.entry(name.clone()).or_default();
            entry.rate = entry.rate.or(*rate);
        }
        let expected = rates(program, streams, &Vocabulary::of(program), &all);
        let is_contradicted = |id: &OperatorId| {
            let is_input = matches!(program.operator(*id).op, Op::Input { .. });
            let found = if is_input { Some(requests_per_unit * weight(program, *id) / weights) } else { rate(*id) };
            let expected = expected.of(*id).total;
            is_stated(*id) && found.is_some_and(|it| (it - expected).abs() > RARE_RATE_MAX.max(DEVIATION_MAX * it))
        };
        let named = program.operator_ids().filter(|id| program.operator(*id).name.is_some());
        let contradicted = Vec::from_iter(named.filter(is_contradicted));
        let excluded = downstream(program, contradicted.clone());

        for (id, name, rate, bytes) in counted {
            let rate = rate.filter(|_| !excluded.contains(&id));
            if rate.is_some() || bytes.is_some() {
                let entry = profile.streams.entry(name).or_default();
                (entry.rate, entry.bytes) = (entry.rate.or(rate), entry.bytes.or(bytes));
            }
        }
        self.add_idle_rates(profile, program, &|id| totals(id).is_some());
        contradicted.iter().filter_map(|id| program.operator(*id).name.clone()).collect()
    }

    /// Adds the rate per second of each stream behind a timer that the run `has_counted`.
    fn add_idle_rates(&self, profile: &mut Profile, program: &Program, has_counted: &dyn Fn(OperatorId) -> bool) {
        let Some(idle_per_s) = &self.idle_per_s else { return };
        let is_timer = |id: &OperatorId| matches!(program.operator(*id).op, Op::Interval { .. } | Op::Random { .. });
        let timed = downstream(program, program.operator_ids().filter(is_timer).collect());
        for name in timed.into_iter().filter(|id| has_counted(*id)).filter_map(|id| program.operator(id).name.as_ref())
        {
            let per_s = idle_per_s.get(name).copied().unwrap_or(0.0).round();
            profile.streams.entry(name.clone()).or_default().per_s.get_or_insert(per_s);
        }
    }
}

/// Returns the operators `from` and all that depend on them.
fn downstream(program: &Program, from: Vec<OperatorId>) -> BTreeSet<OperatorId> {
    let consumers = program.consumers();
    reached(from, |id| consumers[id.index()].iter().copied())
}

/// Lists the inputs to which the workload sends requests.
pub(crate) fn driven_inputs(program: &Program) -> Vec<OperatorId> {
    program.operator_ids().filter(|id| weight(program, *id) > 0.0).collect()
}

/// Returns the sum of the weights of the `drive` clauses of an input.
fn weight(program: &Program, id: OperatorId) -> f64 {
    let weights = program.clauses().map(|clause| match (clause, &program.operator(id).op) {
        (Clause::Drive { port, make }, Op::Input { port: input, .. }) if port == input => make.weight() as f64,
        _ => 0.0,
    });
    weights.sum()
}

/// Returns the size of the sender's ID that `id` adds to each element. The size of a channel in a profile excludes it.
fn sender_bytes(program: &Program, streams: &[Stream], id: OperatorId) -> f64 {
    let operator = program.operator(id);
    let sent = operator.inputs.first().filter(|_| operator.op.kind() == Kind::Hop);
    match sent.map(|sent| &program.location(streams[sent.index()].at).kind) {
        Some(LocationKind::External) => CLIENT_ID_BYTES,
        Some(LocationKind::Cluster { .. }) => MEMBER_ID_BYTES,
        _ => 0.0,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Applies fixed counts to two filters, of which the first has `attribute`. Returns the rate and size of each, and the contradictions.
    fn completed(attribute: &str) -> (Vec<(f64, f64)>, Vec<String>) {
        let (program, _) = suki_ir::parse(&format!(
            r#"process p; external clients;
            let texts = clients.input::<String>("texts").send(p);
            {attribute} let long = texts.filter(|(_, text)| text.len() > 9);
            let plain = long.filter(|(_, text)| text.is_ascii());
            clients.output("out", plain);
            workload {{ drive("texts", |i, _| i.to_string()); }}"#
        ));
        let counts = "requests = 100
            streams.texts = { elements = 100, bytes = 5800 }
            streams.long = { elements = 50, bytes = 5000 }
            streams.plain = { elements = 10, bytes = 900 }";
        let (streams, mut profile) = (suki_ir::infer(&program).0, Profile::default());
        let contradicted = toml::from_str::<Counts>(counts).unwrap().complete(&mut profile, &program, &streams);
        let found = rates(&program, &streams, &Vocabulary::of(&program), &profile);
        assert_eq!(found.bytes[0], 50.0, "a request is sent without the ID of its client");
        ([2, 3].map(|at| (found.by_operator[at].total, found.bytes[at])).into(), contradicted)
    }

    #[test]
    fn counts_replace_guesses() {
        assert_eq!(completed(""), (vec![(0.5, 100.0), (0.1, 90.0)], vec![]));
    }

    #[test]
    fn declarations_override_counts() {
        assert_eq!(completed("#[selectivity(0.52)] #[bytes(7)]"), (vec![(0.52, 7.0), (0.1, 90.0)], vec![]));
    }

    #[test]
    fn a_contradicted_rate_also_holds_downstream() {
        assert_eq!(completed("#[rate(0.01)]"), (vec![(0.01, 100.0), (0.01, 90.0)], vec!["long".into()]));
    }
}
