//! Rewrites the rate facts of a program so that the model derives rates that are known from elsewhere, such as from a plan's source.

use crate::annotations::{selects, within_let};
use crate::limits::{RESTATED_MAX, RESTATED_STEPS};
use crate::variants::selected_variants;
use crate::{Profile, Rates, rates};
use suki_ir::check::Vocabulary;
use suki_ir::{Fact, OperatorId, Program, Stream};

/// Corrects the rate facts of `program` until [`rates`](crate::rates()) agrees with `carried`, for at most [`RESTATED_MAX`] passes.
///
/// `carried` has the rate of each operator in elements per unit of workload, or `None` if it is unknown.
///
/// A plan may move an operator to another `let`. A fact that described the whole original `let` may then apply twice, or not at all.
pub fn annotate(
    program: &mut Program,
    streams: &[Stream],
    vocabulary: &Vocabulary,
    profile: &Profile,
    carried: &[Option<f64>],
) {
    let mut annotated = vec![false; program.operators.len()];
    for _ in 0..RESTATED_MAX {
        let rates = rates(program, streams, vocabulary, profile);
        let mismatches = mismatches(program, streams, &rates, carried, &annotated);
        if mismatches.is_empty() {
            return;
        }
        for (id, rate) in mismatches {
            let facts = &mut program.operators[id.index()].facts;
            let before = facts.len();
            facts.retain(|fact| !is_about_rate(fact));
            // If a fact was just removed, the inputs alone may now give the right rate. The next pass checks that.
            if facts.len() == before {
                facts.push(Fact::Rate((rate * RESTATED_STEPS).round() / RESTATED_STEPS));
                annotated[id.index()] = true;
            }
        }
    }
}

fn is_about_rate(fact: &Fact) -> bool {
    matches!(fact, Fact::Rate(_) | Fact::Selectivity(_))
}

/// Returns the streams whose derived rate is wrong, each with its correct rate.
///
/// Streams with a wrong input are left for a later pass, because correcting the input may correct them too.
fn mismatches(
    program: &Program,
    streams: &[Stream],
    rates: &Rates,
    carried: &[Option<f64>],
    annotated: &[bool],
) -> Vec<(OperatorId, f64)> {
    let corrected_rate = |id: OperatorId| {
        let found = rates.of(id).total;
        carried[id.index()].filter(|carried| (found - carried).abs() * RESTATED_STEPS > carried.max(found))
    };
    let operator = |id: OperatorId| program.operator(id);
    let can_annotate = |id: OperatorId| {
        let within = || within_let(program, id).map(operator);
        let decides = within().any(|it| selects(&it.op)) || operator(id).facts.iter().any(is_about_rate);
        // The share of a variant depends on the other readers of a stream, which a plan may have moved.
        let is_stateable = operator(id).name.is_some() || selected_variants(program, &operator(id).op).is_some();
        is_stateable && streams[id.index()].clock.is_none() && !annotated[id.index()] && decides
    };
    let has_wrong_input = |id: OperatorId| {
        let mut reads = within_let(program, id).flat_map(|at| &operator(at).inputs);
        reads.any(|input| operator(*input).name.is_some() && *input != id && corrected_rate(*input).is_some())
    };
    let all: Vec<(OperatorId, f64)> = program
        .operator_ids()
        .filter(|id| can_annotate(*id))
        .filter_map(|id| Some((id, corrected_rate(id)?)))
        .collect();
    let first: Vec<(OperatorId, f64)> = all.iter().filter(|(id, _)| !has_wrong_input(*id)).copied().collect();
    // In a cycle every stream has a wrong input, so start with the first.
    if first.is_empty() { all.into_iter().take(1).collect() } else { first }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::Fixture;

    /// Annotates a program that splits each line into eight words.
    ///
    /// `split` and `sent` are the initial facts of the `flat_map` and of the `send` after it, and `expect` has their final facts.
    fn check(split: &[Fact], sent: &[Fact], expect: [&[Fact]; 2]) {
        let mut fixture = Fixture::server("process q; let words = requests.flat_map(|x| x); let sent = words.send(q);");
        split.iter().for_each(|fact| fixture.declare("words", fact.clone()));
        sent.iter().for_each(|fact| fixture.declare("sent", fact.clone()));
        let carried = [None, Some(1.0), Some(8.0), Some(8.0)];
        let vocabulary = Vocabulary::of(&fixture.program);
        annotate(&mut fixture.program, &fixture.streams, &vocabulary, &Profile::default(), &carried);
        assert_eq!(["words", "sent"].map(|name| fixture.rate(name).total), [8.0, 8.0]);
        let found = ["words", "sent"].map(|name| fixture.program.operator(fixture.id(name)).facts.as_slice());
        assert_eq!(found, expect, "{split:?} {sent:?}");
    }

    #[test]
    fn selectivity_is_applied_exactly_once() {
        let (rate, times) = (|| Fact::Rate(8.0), || Fact::Selectivity(8.0));
        check(&[times()], &[], [&[times()], &[]]);
        check(&[], &[], [&[rate()], &[]]);
        check(&[], &[times()], [&[rate()], &[]]);
        check(&[rate()], &[times()], [&[rate()], &[]]);
        check(&[rate()], &[rate()], [&[rate()], &[rate()]]);
    }
}
