//! Edits with which an author can require less: IDs that are only unique, order by key, or no order.
//!
//! Several such edits often help only together. The search therefore begins with the strongest edit at every place, and then weakens or
//! removes each one as long as the plan keeps its throughput. Every text that it considers is checked and planned.

mod counters;
mod orders;

use super::edits::{Edit, read_edited};
use suki_driver::{CheckedPlan, explain};
use suki_ir::Sources;
use suki_optimizer::Objective;
use suki_optimizer::limits::GAIN_TOLD_MIN;

/// The largest program for which edits are searched.
const OPERATORS_MAX: usize = 60;
/// The largest number of places that are tried. Each takes up to two plans.
const PLACES_MAX: usize = 10;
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
}

/// Returns the weakest edits that raise the throughput of a plan about as much as the strongest, with that throughput.
pub fn weakest(plan: &CheckedPlan, sources: &Sources) -> Option<(Vec<Restatement>, f64)> {
    let is_worthwhile = plan.goal().objective == Objective::Throughput && !explain::obstacles(plan).is_empty();
    let program = read_edited(sources, &[]).filter(|it| is_worthwhile && it.operators.len() <= OPERATORS_MAX)?;
    let edits =
        |chosen: &[Option<&Restatement>]| Vec::from_iter(chosen.iter().flatten().flat_map(|it| it.edits.clone()));
    let counters = counters::all(sources);
    // The keys of a scan are known only without its counters. These edits change no operator.
    let with_ids = read_edited(sources, &edits(&Vec::from_iter(counters.iter().map(Some))));
    let orders = orders::all(&program, with_ids.as_ref().unwrap_or(&program), sources);
    // The edits of each place, from the weakest to the strongest.
    let mut places = Vec::from_iter(counters.into_iter().map(|counter| vec![counter]).chain(orders));
    places.iter_mut().for_each(|place| place.retain(|it| read_edited(sources, &it.edits).is_some()));
    places.retain(|place| !place.is_empty());
    places.truncate(PLACES_MAX);

    let per_s = |chosen: &[Option<&Restatement>]| {
        let planned = suki_driver::plan(&read_edited(sources, &edits(chosen))?, plan.options()).ok()?;
        Some(planned.after().throughput_per_s).filter(|per_s| *per_s >= plan.after().throughput_per_s * GAIN_TOLD_MIN)
    };
    let mut chosen = Vec::from_iter(places.iter().map(|place| place.last()));
    let best = (!places.is_empty()).then(|| per_s(&chosen))??;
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
