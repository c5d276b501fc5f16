//! Selects the splits of handlers that are worth a search, and writes their programs with the rates of the source.

use std::collections::{BTreeMap, BTreeSet};
use suki_cost_model::{Profile, rates};
use suki_ir::check::Vocabulary;
use suki_ir::handler_part::{HandlerPart, HandlerSplit, SplitRule};
use suki_ir::state::Meanings;
use suki_ir::{Diagnostic, Fact, Kind, Op, Operator, OperatorId, Program, Shape, Stream};
use suki_rewrites::analyses::handlers::{
    Handler, SplitRates, StreamObstacle, keeps_watermarks, splits, state_names, stream_checker,
};
use suki_rewrites::analyses::lineage::Memo;
use suki_rewrites::language::condition::Conditions;
use suki_rewrites::rules::Rule;
use suki_rewrites::{FieldLayout, layouts};

/// The number of single splits that are planned.
const SPLITS_MAX: usize = 3;
/// The least share of a handler's events for which a case is moved.
const BUSY_SHARE_MIN: f64 = 0.05;
/// The largest rate of the copies of fields, relative to that of the moved events.
const COPY_SHARE_MAX: f64 = 0.1;

/// The rate of each case in each operand of a handler.
#[derive(Clone, Debug)]
pub struct CaseRates(BTreeMap<(OperatorId, usize), f64>);

impl CaseRates {
    /// Asks the cost model for the rate of a filter for each case.
    pub fn of(program: &Program, streams: &[Stream], profile: &Profile, handler: &Handler<'_>) -> Option<Self> {
        let (mut probed, mut streams, mut filters) = (program.clone(), streams.to_vec(), BTreeMap::new());
        for (operand, cases) in &handler.operands {
            for case in cases {
                filters.insert((*operand, *case), OperatorId::new(streams.len()));
                probed.operators.push(Operator::new(handler.selection(&BTreeSet::from([*case]))?, vec![*operand]));
                streams.push(streams[operand.index()].clone());
            }
        }
        let (rates, mut found) = (rates(&probed, &streams, &Vocabulary::of(&probed), profile), BTreeMap::new());
        for (operand, cases) in &handler.operands {
            // The filters only divide the rate of the operand.
            let weight = |case: &usize| rates.of(filters[&(*operand, *case)]).total.max(1e-12);
            let scale = rates.of(*operand).total / cases.iter().map(weight).sum::<f64>();
            found.extend(cases.iter().map(|case| ((*operand, *case), weight(case) * scale)));
        }
        Some(Self(found))
    }

    /// Returns the rate of the cases that satisfy `is`.
    pub fn sum(&self, is: impl Fn(usize) -> bool) -> f64 {
        self.0.iter().filter(|((_, case), _)| is(*case)).map(|(_, rate)| rate).sum()
    }
}

/// A split, with the rate of the events that it moves.
struct Offer {
    split: HandlerSplit,
    cases: CaseRates,
    moved_rate: f64,
}

/// Lists the programs to plan beside the source: one for each of the busiest splits, and one that splits all of their handlers.
pub(crate) fn split_programs(
    (program, streams, profile): (&Program, &[Stream], &Profile),
    (rules, conditions): (&[Rule], Conditions),
    keeps_closures: bool,
) -> Vec<Program> {
    let check_streams = stream_checker(program, streams, conditions);
    let of_scan = |scan| offers((program, streams, profile), scan, &check_streams, keeps_closures).unwrap_or_default();
    let mut all = Vec::from_iter(program.operator_ids().flat_map(of_scan));
    all.retain(|offer| rules.iter().any(|rule| rule.name == offer.split.rule.name()));
    all.sort_by(|one, other| other.moved_rate.total_cmp(&one.moved_rate));
    let best = BTreeMap::from_iter(all.iter().rev().map(|offer| (offer.split.scan, offer)));
    let together = (best.len() > 1).then(|| Vec::from_iter(best.into_values()));
    let choices = all.iter().take(SPLITS_MAX).map(|offer| vec![offer]).chain(together);
    choices.filter_map(|offers| write((program, streams, profile), &offers)).collect()
}

fn offers(
    (program, streams, profile): (&Program, &[Stream], &Profile),
    scan: OperatorId,
    check_streams: impl Fn(OperatorId) -> Result<(), StreamObstacle>,
    keeps_closures: bool,
) -> Option<Vec<Offer>> {
    let (Op::Scan { init, step }, Shape::Collection) = (&program.operator(scan).op, streams[scan.index()].shape) else {
        return None;
    };
    check_streams(scan).ok()?;
    let (memo, element) = (Memo::of(program), &streams[program.operator(scan).inputs[0].index()].element);
    let handler = memo.subset().handler(program, streams, scan)?;
    // A handler that can be partitioned as a whole needs no split.
    memo.table_keys(init, step, element).keys.is_empty().then_some(())?;
    let all = splits((program, streams), (scan, &handler), &Vec::from_iter(handler.possible_cases()));
    let cases = all.first().and_then(|_| CaseRates::of(program, streams, profile, &handler))?;
    // A migration knows a split handler only by its name and its semantic hash, so no other state may have that hash.
    let meanings = Meanings::of(program, streams);
    program.operator_ids().all(|id| id == scan || meanings.get(id) != meanings.get(scan)).then_some(())?;
    let offer = |split: HandlerSplit| {
        let moved = handler.moved_cases(&split)?;
        let (used, moved_rate) = (handler.fields(&moved, |case| &case.uses), cases.sum(|case| moved.contains(&case)));
        let copies = cases.sum(|case| !moved.contains(&case) && !handler.cases[case].changes.is_disjoint(&used));
        let needs_filter = handler.operands.iter().any(|(_, own)| !own.is_subset(&moved) && !own.is_disjoint(&moved));
        let is_useful = moved_rate > BUSY_SHARE_MIN * cases.sum(|_| true)
            && (split.rule != SplitRule::Copies || copies <= COPY_SHARE_MAX * moved_rate);
        (is_useful && !(keeps_closures && needs_filter)).then(|| Offer { split, cases: cases.clone(), moved_rate })
    };
    Some(all.into_iter().filter_map(offer).collect())
}

/// Applies splits in the order of their handlers, as the checker does.
fn write((source, written, profile): (&Program, &[Stream], &Profile), offers: &[&Offer]) -> Option<Program> {
    let (rates, mut program, mut streams) =
        (rates(source, written, &Vocabulary::of(source), profile), source.clone(), written.to_vec());
    for ((id, operator), name) in source.operator_ids().zip(&mut program.operators).zip(state_names(source)) {
        // A split changes the semantic hashes near it, so a migration must find these states by the names that they have in the source.
        let has_state = matches!(operator.op.kind(), Kind::Keyed | Kind::Ordered | Kind::Aggregate)
            && operator.op != Op::ArrivalOrder;
        if has_state
            || matches!(operator.op, Op::Merge | Op::CrossProduct | Op::Persist | Op::Delta | Op::DeferTick { .. })
        {
            operator.name.get_or_insert(name);
        }
        // The cost model would derive other rates from the new closures, and the plans could then not be compared.
        let decides_rate = matches!(operator.op, Op::Filter(_) | Op::FilterMap(_) | Op::FlatMap(_) | Op::Scan { .. });
        if decides_rate && streams[id.index()].clock.is_none() {
            operator.facts.retain(|fact| !matches!(fact, Fact::Rate(_) | Fact::Selectivity(_)));
            operator.facts.push(Fact::Rate(rates.of(id).total));
        }
    }
    let mut replaced = Vec::new();
    for Offer { split, cases, .. } in offers {
        let (memo, known) =
            (Memo::of(&program), suki_cost_model::rates(&program, &streams, &Vocabulary::of(&program), profile));
        let rates = SplitRates {
            stream: &|id| known.of(id).total,
            case: &|id, case| cases.0.get(&(id, case)).copied().unwrap_or(0.0),
        };
        let (next, own) = memo.subset().handler(&program, &streams, split.scan)?.split(split, &rates)?;
        program = next;
        replaced.extend(own);
        let (inferred, diagnostics) = suki_ir::infer(&program);
        streams = (!diagnostics.iter().any(Diagnostic::is_error)).then_some(inferred)?;
    }
    keeps_watermarks((source, written), (&program, &streams), &replaced).then_some(program)
}

/// Returns whether a migration can assemble the state of each split handler of a plan, which it does only from tables and copies.
pub(crate) fn can_be_migrated(plan: &Program) -> bool {
    let part = |id: &OperatorId| HandlerPart::of(&plan.operator(*id).op);
    layouts(plan, &suki_ir::infer(plan).0).iter().filter_map(|(id, layout)| Some((part(id)?, layout))).all(
        |(part, layout)| {
            layout.fields.iter().all(|(name, field)| *field == FieldLayout::Copied || part.tables.contains(name))
        },
    )
}
