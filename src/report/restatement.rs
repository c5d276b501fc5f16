//! Edits with which an author can require less: IDs that are only unique, order by key, or no order.
//!
//! Several such edits often help only together. The search therefore begins with the strongest edit at every place, and then weakens or
//! removes each one as long as the plan keeps its throughput. Every text that it considers is checked and planned. An edit that
//! gives up something on which the program visibly relies is never considered.

mod counters;
mod orders;

use super::edits::{Edit, read_edited, throughput_with};
use suki_driver::reliance::Reliance;
use suki_driver::{CheckedPlan, explain};
use suki_ir::Sources;
use suki_optimizer::Objective;
use suki_optimizer::limits::GAIN_TOLD_MIN;

/// The share of the best throughput that a weaker edit must keep.
pub const THROUGHPUT_SHARE_MIN: f64 = 0.8;

/// One way to edit a place.
#[derive(Clone, Debug)]
pub struct Restatement {
    pub edits: Vec<Edit>,
    /// The name of the operator or type that it adds.
    pub how: String,
    /// The condition under which it is correct: what the author gives up.
    pub words: String,
    /// The edits of other places without which it gives up more than that.
    needs: Vec<Edit>,
}

impl Restatement {
    fn is_supported_by(&self, edits: &[Edit]) -> bool {
        self.needs.iter().all(|needed| edits.contains(needed))
    }
}

/// Returns the weakest edits that raise the throughput of a plan about as much as the strongest, with that throughput.
pub fn weakest(plan: &CheckedPlan, sources: &Sources) -> Option<(Vec<Restatement>, f64)> {
    let trials_max = explain::trials_max(plan);
    (plan.goal().objective == Objective::Throughput && trials_max > 1).then_some(())?;
    // The first trial has all places, and each edit takes at most one more.
    let places = places(sources, trials_max - 1)?;
    let per_s = |chosen: &[Option<&Restatement>]| {
        let edits = Some(edits(chosen.iter().flatten().copied())).filter(|edits| !edits.is_empty())?;
        chosen.iter().flatten().all(|it| it.is_supported_by(&edits)).then_some(())?;
        throughput_with(plan, sources, &edits).filter(|per_s| *per_s >= plan.after().throughput_per_s * GAIN_TOLD_MIN)
    };
    let mut chosen = Vec::from_iter(places.iter().map(|place| place.last()));
    let best = per_s(&chosen)?;
    let mut reached = best;
    for (position, place) in places.iter().enumerate().rev() {
        for weaker in std::iter::once(None).chain(place[..place.len() - 1].iter().map(Some)) {
            let tried = [&chosen[..position], &[weaker], &chosen[position + 1..]].concat();
            if let Some(found) = per_s(&tried).filter(|found| *found >= best * THROUGHPUT_SHARE_MIN) {
                (chosen, reached) = (tried, found);
                break;
            }
        }
    }
    Some((chosen.into_iter().flatten().cloned().collect(), reached))
}

/// Lists the edits of each place, from the weakest to the strongest. The strongest of all places together pass the checks.
fn places(sources: &Sources, edits_max: usize) -> Option<Vec<Vec<Restatement>>> {
    let program = read_edited(sources, &[])?;
    let streams = suki_ir::infer(&program).0;
    let reliance = Reliance::of(&program, &streams);
    let counters = reliance.identifiers().into_iter().filter_map(|(it, _)| counters::replace(&program, sources, &it));
    let counters = Vec::from_iter(counters.filter(|it| read_edited(sources, &it.edits).is_some()));
    // The keys of a scan are known only without its counters. These edits change no operator.
    let with_ids = if counters.is_empty() { program.clone() } else { read_edited(sources, &edits(&counters))? };
    let orders = orders::all((&program, &streams, &reliance), &with_ids, sources);
    let mut places = Vec::from_iter(counters.into_iter().map(|counter| vec![counter]));
    let first_order = places.len();
    for mut place in orders {
        let strongest = edits(places.iter().filter_map(|place| place.last()));
        place.retain(|it| read_edited(sources, &[&strongest[..], &it.edits[..]].concat()).is_some());
        places.extend((!place.is_empty()).then_some(place));
    }
    // The edits of single channels go first, because that of a scan's results can replace several of them.
    while places.iter().map(Vec::len).sum::<usize>() > edits_max {
        places.remove(first_order.min(places.len() - 1));
    }
    let strongest = edits(places.iter().filter_map(|place| place.last()));
    places.retain(|place| place.iter().all(|it| it.is_supported_by(&strongest)));
    Some(places)
}

pub fn edits<'a>(all: impl IntoIterator<Item = &'a Restatement>) -> Vec<Edit> {
    all.into_iter().flat_map(|it| it.edits.clone()).collect()
}
