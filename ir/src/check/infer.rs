//! All passes, one after the other.

use super::data::Data;
use super::graph::Graph;
use super::key::Keys;
use super::memo::Memo;
use super::place::Clock;
use super::vocabulary::Vocabulary;
use super::{
    acceptance, affinity, bound, connector, cycle, dead, durable, element, encoding, expect, fact, helper, import,
    key_type, log, loss, message, observation, order, place, purity, recover, rejoin, replica, resolve, retries, scope,
    stalled, timer, unused, watermark, workload,
};
use crate::limits::DIAGNOSTICS_MAX;
use crate::{Code, Diagnostic, LocationId, Program, Shape, Stream};

/// The stream that each operator yields, and everything that is wrong or doubtful about the program.
///
/// The streams can be relied on when no diagnostic is an error. Names in Rust code may be declared elsewhere;
/// [`read`](crate::read) reports those that nothing declares, too. A predicted loss is a warning here, and an error there.
pub fn infer(program: &Program) -> (Vec<Stream>, Vec<Diagnostic>) {
    infer_by(program, &Vocabulary::of(program).open(), &mut Memo::default())
}

/// Like [`infer`], for a program that declares all that it names.
pub(crate) fn infer_whole(program: &Program) -> (Vec<Stream>, Vec<Diagnostic>) {
    infer_by(program, &Vocabulary::of(program), &mut Memo::default())
}

/// [`infer`] for one of several programs of the same items, which `vocabulary` has; `memo` is theirs, too.
pub fn infer_by(program: &Program, vocabulary: &Vocabulary, memo: &mut Memo) -> (Vec<Stream>, Vec<Diagnostic>) {
    let graph = Graph::of(program);
    let places = place::places(&graph);
    let mut diagnostics = Vec::new();
    let mut broken = vec![false; places.len()];
    for id in program.operator_ids() {
        if let Some(error) = expect::check(&graph, &places, id) {
            broken[id.index()] = true;
            // The `arrival_order` of an `ask` would repeat the error of its `union`.
            let is_repeated =
                graph.input(id, 0).is_some_and(|input| super::ask::clock(&graph, &places, input).is_some());
            diagnostics.extend((!is_repeated).then_some(error));
        }
    }
    diagnostics.extend(scope::check(&graph, &places, &broken));
    let orders = order::orders(&graph, &places);
    let retries = retries::retries(&graph);
    for id in program.operator_ids().filter(|id| !broken[id.index()]) {
        diagnostics.extend(order::check(&graph, &places, &orders, id));
        diagnostics.extend(retries::check(&graph, &places, &retries, id));
    }
    let (types, errors) = element::elements(&graph, vocabulary, memo, &places, &broken);
    let mut errors: Vec<_> = errors.into_iter().collect();
    errors.sort_unstable_by_key(|(id, _)| *id);
    for (id, errors) in errors {
        broken[id.index()] = true;
        diagnostics.extend(errors);
    }
    let fed_back = watermark::unordered(&graph);
    diagnostics.extend(cycle::check(&graph, &places, &types, &fed_back));
    diagnostics.extend(log::check(&graph, &places));
    diagnostics.extend(recover::check(&graph, &places, &types));
    let data = Data::of(vocabulary);
    diagnostics.extend(message::check(&graph, &data, &types, &broken));
    diagnostics.extend(encoding::check(&graph, vocabulary, &types));
    diagnostics.extend(key_type::check(&graph, &data, &types, &broken));
    diagnostics.extend(timer::check(&graph, &places));
    let losses = loss::losses(&graph, &places);
    diagnostics.extend(loss::check(&graph, &places));
    diagnostics.extend(fact::check(&graph, vocabulary, &types));
    diagnostics.extend(affinity::check(program));
    diagnostics.extend(durable::check(program));
    diagnostics.extend(helper::check(program));
    diagnostics.extend(rejoin::check(&graph, &places, &types));
    diagnostics.extend(purity::check(program, vocabulary));
    diagnostics.extend(resolve::check(program, vocabulary));
    diagnostics.extend(import::check(program, vocabulary));
    diagnostics.extend(super::ask::names(program, vocabulary));
    diagnostics.extend(super::ask::conflicts(program));
    diagnostics.extend(connector::check(program, vocabulary));
    diagnostics.extend(connector::misplaced_splits(program));
    diagnostics.extend(connector::lines(program, &types));
    diagnostics.extend(workload::check(&graph, vocabulary, &types));
    diagnostics.extend(observation::check(&graph, &places, &orders, &retries));
    diagnostics.extend(unused::check(&graph));
    // A cycle without delay never does anything anyway.
    if !diagnostics.iter().any(|diagnostic| matches!(diagnostic.code, Code::Cycle | Code::ScopeCycle)) {
        diagnostics.extend(dead::check(&graph));
    }
    let keys = Keys::of(&graph, vocabulary, &places, &types);
    let known = bound::Known { graph: &graph, vocabulary, places: &places, types: &types, keys: &keys };
    diagnostics.extend(bound::check(&known, &broken));
    if !diagnostics.iter().any(Diagnostic::is_error) {
        diagnostics.extend(cycle::without_tick(&graph, &places));
    }
    if !diagnostics.iter().any(Diagnostic::is_error) {
        diagnostics.extend(key_type::unknown(&graph, &types));
        diagnostics.extend(replica::check(&graph, &places));
        diagnostics.extend(stalled::check(&graph, &places));
        diagnostics.extend(fed_back.iter().filter_map(|id| watermark::check(&graph, &places, &orders, *id)));
    }

    let mut streams = Vec::with_capacity(types.len());
    let found = places.iter().zip(orders).zip(retries).zip(losses).zip(types);
    for ((((place, order), retries), lossy), element) in found {
        let scope = graph.scope(place.clock);
        let (clock, atomic) = match place.clock {
            _ if scope.is_some() => (None, None),
            Clock::Inside(tick) => (Some(tick), None),
            Clock::Atomic(tick) => (None, Some(tick)),
            Clock::Outside | Clock::Unknown => (None, None),
        };
        let (at, shape) = (place.at.unwrap_or(LocationId(0)), place.shape.unwrap_or(Shape::Collection));
        streams.push(Stream { at, clock, scope, shape, atomic, order, retries, lossy, element });
    }
    if !diagnostics.iter().any(Diagnostic::is_error) {
        diagnostics.extend(rejoin::lazy_state(&graph, &streams));
    }
    acceptance::remove_accepted(&graph, &mut diagnostics);
    (streams, in_textual_order(diagnostics))
}

/// Sorts, and keeps as many as a reader can bear: errors first of all, with a last line that says how many there were.
fn in_textual_order(mut diagnostics: Vec<Diagnostic>) -> Vec<Diagnostic> {
    let position = |d: &Diagnostic| (d.span.start, d.span.end, !d.is_error(), d.code);
    diagnostics.sort_by(|a, b| position(a).cmp(&position(b)).then_with(|| a.message.cmp(&b.message)));
    diagnostics.dedup();
    if diagnostics.len() <= DIAGNOSTICS_MAX {
        return diagnostics;
    }
    diagnostics.sort_by_key(|diagnostic| (!diagnostic.is_error(), !diagnostic.code.is_loss()));
    let more = diagnostics.len() - DIAGNOSTICS_MAX;
    diagnostics.truncate(DIAGNOSTICS_MAX + 1);
    if let Some(last) = diagnostics.pop() {
        diagnostics.sort_by_key(position);
        diagnostics.push(Diagnostic::new(last.code, last.span, format!("{more} more are not shown")));
    }
    diagnostics
}
