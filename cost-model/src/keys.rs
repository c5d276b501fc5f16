//! The distribution of keys over partitions: the share of the hottest partition, and which partitions are aligned.

use crate::key_origins::KeyOrigins;
use crate::key_values::limit_by_types;
use crate::{Rates, Target};
use std::collections::BTreeSet;
use suki_ir::barrier::{Role, is_behind_barrier, roles};
use suki_ir::check::Vocabulary;
use suki_ir::{Fact, Kind, LocationId, LocationKind, Op, OperatorId, Program, Shape, Stream, Ty};

/// The distribution of the key by which a fault domain partitions its work. The default is many equally frequent values.
///
/// The model has one distribution for each fault domain: the least favorable that any of its streams declares.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct KeySpread {
    /// The number of values, from `#[keys]`.
    count: Option<u64>,
    /// Distinguishes different keys with the same number of values.
    identity: usize,
    /// True if the keys are striped over the partitions instead of hashed.
    is_striped: bool,
    /// True if the keys are known not to be integers, so that striping hashes them too.
    is_compound: bool,
    /// The share of the most frequent value, from `#[hot_key]`.
    hot_share: f64,
    /// The number of values of the key's type, if it has few.
    type_values: Option<u64>,
}

impl KeySpread {
    /// Returns the declared distribution for each location of `program`. Keys are taken to be the integers from 0.
    ///
    /// A helper states whether it is striped. Any other location gets the distribution that a plan would give to its partitions.
    pub fn by_location(program: &Program) -> Vec<Self> {
        let mut by_domain = vec![Self::default(); program.locations.len()];
        for id in program.operator_ids() {
            for fact in program.operator(id).facts.iter().filter(|fact| matches!(fact, Fact::Keys(_) | Fact::HotKey(_)))
            {
                let Some(at) = location_of(program, id) else { continue };
                let spread = &mut by_domain[program.root_of(at).index()];
                match *fact {
                    Fact::Keys(count) => spread.count = Some(spread.count.map_or(count, |known| known.min(count))),
                    Fact::HotKey(share) => spread.hot_share = spread.hot_share.max(share),
                    _ => {}
                }
            }
        }
        distinguish_keys(program, &mut by_domain);
        distinguish_origins(program, &mut by_domain);
        let spread = |at: LocationId| {
            let spread = by_domain[program.root_of(at).index()];
            let is_helper = program.root_of(at) != at;
            Self {
                is_striped: if is_helper { program.location(at).wishes.striped } else { spread.count.is_some() },
                ..spread
            }
        };
        program.location_ids().map(spread).collect()
    }

    /// Returns the distributions of [`by_location`](Self::by_location), corrected for fault domains whose keyed streams all have
    /// strings, lists or tuples as keys.
    pub fn with_types(program: &Program, streams: &[Stream]) -> Vec<Self> {
        let mut are_compound: Vec<Option<bool>> = vec![None; program.locations.len()];
        for stream in streams.iter().filter(|stream| stream.shape == Shape::Keyed) {
            *are_compound[program.root_of(stream.at).index()].get_or_insert(true) &= has_compound_key(&stream.element);
        }
        let spreads = program.location_ids().zip(Self::by_location(program));
        spreads
            .map(|(at, it)| Self { is_compound: are_compound[program.root_of(at).index()] == Some(true), ..it })
            .collect()
    }

    /// Accounts for a key whose type has only so many `values`.
    pub(crate) fn limit_to(&mut self, values: u64) {
        self.type_values = Some(self.type_values.map_or(values, |known| known.min(values)));
    }

    /// Returns whether the keys are striped over the partitions instead of hashed.
    pub fn is_striped(&self) -> bool {
        self.is_striped
    }

    /// Returns the distribution for each location of a plan. Behind a gateway, which is one client, a location that is
    /// partitioned by `ClientId` does all its work in one partition. The search avoids that, but a stored plan may have it.
    /// Declared keys do not apply to a helper that copies its tables instead of partitioning them.
    pub(crate) fn of_plan(
        program: &Program,
        streams: &[Stream],
        vocabulary: &Vocabulary,
        rates: &Rates,
        target: &Target,
    ) -> Vec<Self> {
        let mut spreads = Self::with_types(program, streams);
        for (id, stream) in program.operator_ids().zip(streams) {
            if spreads[stream.at.index()].imbalance(program.parts(stream.at)) > 1.0
                && needs_no_key(program, streams, id)
            {
                spreads[stream.at.index()] = Self::default();
            }
        }
        limit_by_types(&mut spreads, (program, streams), vocabulary, rates);
        let is_busy = |id: &OperatorId| target.has_gateway() && rates.of(*id).total > 0.0;
        for id in program.operator_ids().filter(is_busy) {
            if is_routed_by_client(&program.operator(id).op, &streams[id.index()].element) {
                spreads[streams[id.index()].at.index()].hot_share = 1.0;
            }
        }
        spreads
    }

    /// Returns the share of the most frequent key, which is zero if there are many equally frequent ones.
    pub(crate) fn hottest_key_share(&self) -> f64 {
        self.count.into_iter().chain(self.type_values).map(|count| 1.0 / count as f64).fold(self.hot_share, f64::max)
    }

    /// Returns the share of the partitioned work that falls to the hottest of `parts` partitions.
    ///
    /// It is at least `1 / parts`, and never rises with `parts`.
    pub(crate) fn hottest_share(&self, parts: u32) -> f64 {
        let parts = parts.max(1);
        let skewed = self.hot_share + (1.0 - self.hot_share) / f64::from(parts);
        let fullest = |count: u64, is_hashed: bool| {
            let hashed = if is_hashed { hashed_share(count, parts) } else { 0.0 };
            hashed.max(count.div_ceil(parts.into()) as f64 / count as f64)
        };
        let declared = self.count.map(|count| fullest(count, !self.is_striped || self.is_compound));
        // A declared number of keys is more exact, unless the type has fewer values.
        let values = self.type_values.filter(|values| self.count.is_none_or(|count| *values < count));
        values.map(|values| fullest(values, true)).or(declared).map_or(skewed, |share| share.max(skewed))
    }

    /// Returns the load of the hottest of `parts` partitions relative to their mean.
    pub fn imbalance(&self, parts: u32) -> f64 {
        if self.count.is_none() && self.type_values.is_none() && self.hot_share == 0.0 {
            1.0
        } else {
            self.hottest_share(parts) * f64::from(parts.max(1))
        }
    }

    /// Returns whether two fault domains are assumed to partition by the same key, because they declare the same number of
    /// values and do not name it differently. With equally many partitions that are both striped or both hashed, partition `i` of
    /// one then talks only to partition `i` of the other.
    pub fn is_aligned_with(&self, other: &Self) -> bool {
        self.count.is_some()
            && (self.count, self.identity, self.is_striped) == (other.count, other.identity, other.is_striped)
    }
}

/// Gives a new identity to each key that seems aligned with an earlier one, but comes from another field of a request.
///
/// Programs in which only clusters declare keys are skipped: replicas pass their keys through state, where the analysis loses them.
fn distinguish_origins(program: &Program, spreads: &mut [KeySpread]) {
    let is_counted = |at: &LocationId| spreads[at.index()].count.is_some();
    let domains: Vec<LocationId> = program.location_ids().filter(is_counted).collect();
    if domains.len() < 2 || domains.iter().all(|at| program.location(*at).kind != LocationKind::Process) {
        return;
    }
    let (subset, streams) = (suki_subset::Subset::of(program), suki_ir::infer(program).0);
    let origins: Vec<_> = domains.iter().map(|at| (*at, KeyOrigins::of(program, &streams, &subset, *at))).collect();
    for (position, (domain, own)) in origins.iter().enumerate() {
        while origins[..position]
            .iter()
            .any(|(at, other)| spreads[at.index()].is_aligned_with(&spreads[domain.index()]) && own.differ_from(other))
        {
            spreads[domain.index()].identity += program.locations.len() + 1;
        }
    }
}

/// Gives different identities to keys that have equally many values but different names, such as `user` and `page`.
///
/// For a value that passes through the state of a `scan`, the names in `key_by` are the only evidence. A fault domain without exactly
/// one name shares the key of the others only if they all agree.
fn distinguish_keys(program: &Program, by_domain: &mut [KeySpread]) {
    if by_domain.iter().filter(|spread| spread.count.is_some()).count() < 2 {
        return;
    }
    let mut names = vec![BTreeSet::new(); by_domain.len()];
    for id in program.operator_ids() {
        if let Op::KeyBy(key) = &program.operator(id).op
            && let Some(name) = key_name(key.text())
            && let Some(at) = location_of(program, id)
        {
            names[program.root_of(at).index()].insert(name);
        }
    }
    let keys = by_domain.iter().zip(&names).map(|(it, names)| it.count.zip(names.first().filter(|_| names.len() == 1)));
    let keys: Vec<_> = keys.collect();
    for (spread, key) in by_domain.iter_mut().zip(&keys) {
        if key.is_some_and(|(count, name)| keys.iter().flatten().any(|other| other.0 == count && other.1 != name)) {
            spread.identity = keys.iter().position(|other| other == key).map_or(0, |first| first + 1);
        }
    }
}

/// Returns the name of the field that a key closure selects, possibly modulo a number.
fn key_name(closure: &str) -> Option<&str> {
    let (parameter, body) = closure.strip_prefix('|')?.split_once("| ")?;
    let path = body.split(" % ").next()?.trim_start_matches('*').trim_end_matches(".clone()");
    let is_part = path != parameter && path.chars().all(|it| it.is_alphanumeric() || "_.".contains(it));
    path.rsplit('.').next().filter(|name| is_part && name.starts_with(char::is_alphabetic))
}

/// Returns the location of a stream: that of the nearest network operator or source upstream.
fn location_of(program: &Program, id: OperatorId) -> Option<LocationId> {
    let (mut open, mut seen) = (vec![id], BTreeSet::from([id]));
    while let Some(at) = open.pop() {
        let operator = program.operator(at);
        if let Some(location) = operator.op.target().or(operator.op.stands_at()) {
            return Some(location);
        }
        open.extend(operator.inputs.iter().copied().filter(|input| seen.insert(*input)));
    }
    None
}

/// Returns the expected share of `count` hashed keys that the fullest of `parts` partitions gets.
///
/// The sizes of the partitions are about normally distributed. The expected maximum of `n` standard normal variables is within 5 % of
/// `sqrt(2 ln n) - 0.62` for `n` from 2 to 256.
fn hashed_share(count: u64, parts: u32) -> f64 {
    let parts = f64::from(parts);
    let deviations = ((2.0 * parts.ln()).sqrt() - 0.62).max(0.0);
    (1.0 / parts + deviations / (count as f64 * parts).sqrt()).min(1.0)
}

/// Returns whether the key of an element `(K, V)` is a string, a list or a tuple.
fn has_compound_key(element: &Ty) -> bool {
    let Ty::Tuple(fields) = element.peeled() else { return false };
    match fields.first().map(Ty::peeled) {
        Some(Ty::Path(name, _)) => ["String", "str", "Vec"].contains(&name.as_str()),
        Some(Ty::Tuple(_) | Ty::Array(..)) => true,
        _ => false,
    }
}

/// Returns whether `op` picks the partition by the client in an element `(ClientId, ..)`, with the key that plans use for it.
fn is_routed_by_client(op: &Op, element: &Ty) -> bool {
    is_of_client(element)
        && op.target().is_some()
        && op.closures().iter().any(|key| key.cloned_field().is_some_and(|path| path == ["0"]))
}

/// Returns whether a channel that routes by the closure `key` spreads elements evenly, whatever keys they contain. It must route by
/// the client, or else by all of an element that `enters` the fault domain: within it, an element may be nothing but a key.
pub fn ignores_keys(key: &str, element: &Ty, enters: bool) -> bool {
    is_of_client(element) && key == "|x| x.0.clone()" || enters && key == "|x| x.clone()"
}

fn is_of_client(element: &Ty) -> bool {
    matches!(element.peeled(), Ty::Tuple(fields) if fields.first() == Some(&Ty::path("ClientId")))
}

/// Returns whether `scan` has a copy of all its tables at each partition of a helper, and all channels to that [ignore keys](ignores_keys).
fn needs_no_key(plan: &Program, streams: &[Stream], scan: OperatorId) -> bool {
    let Op::Scan { init, step } = &plan.operator(scan).op else { return false };
    if !is_behind_barrier(plan, scan) {
        return false;
    }
    let (roles, subset) = (roles(plan), suki_subset::Subset::of(plan));
    let is_even = |id: OperatorId| {
        let (op, element) = (&plan.operator(id).op, &streams[id.index()].element);
        op.target() != Some(streams[scan.index()].at)
            || roles[id.index()] != Role::Ordinary
            || op.closures().iter().all(|key| ignores_keys(key.text(), element, op.kind() == Kind::Hop))
    };
    plan.operator_ids().all(is_even) && {
        let [frequent, rare] = subset.planned_events(plan, streams, scan);
        let reader = subset.over(&streams[plan.operator(scan).inputs[0].index()].element);
        let sharing = reader.sharings_for(init.text(), step.text(), &frequent).find(|it| it.fits(&frequent, &rare));
        sharing.is_some_and(|it| it.copies_all_tables())
    }
}

/// Returns the most partitions of a location that is partitioned only by `ClientId`, or 1. Predictions assume enough clients for all.
pub fn partitions_by_client(program: &Program, streams: &[Stream]) -> u32 {
    let is_by_client = |at: &LocationId| {
        let channels = program.operators.iter().zip(streams).filter(|(it, _)| it.op.target() == Some(*at));
        let keyed = channels.filter(|(it, _)| !it.op.closures().is_empty());
        keyed.map(|(it, stream)| is_routed_by_client(&it.op, &stream.element)).min() == Some(true)
    };
    program.location_ids().filter(is_by_client).map(|at| program.parts(at)).fold(1, u32::max)
}

/// Returns whether `op` is a network operator at `from` that connects only partitions with equal numbers.
pub(crate) fn is_aligned(program: &Program, spreads: &[KeySpread], op: &Op, from: LocationId) -> bool {
    op.target().filter(|_| op.kind() == Kind::Hop).is_some_and(|to| {
        program.parts(to) > 1
            && program.parts(from) == program.parts(to)
            && spreads[from.index()].is_aligned_with(&spreads[to.index()])
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn spread(count: u64, hot_share: f64) -> KeySpread {
        KeySpread { count: Some(count), hot_share, ..KeySpread::default() }
    }

    #[test]
    fn few_hashed_keys_match_the_measured_partitions() {
        // The 32 shards of `std::replicated`: the fullest of 4 partitions has 11, and the fullest of 8 has 7.
        assert_eq!(
            [1, 4, 8].map(|parts| 32.0 * spread(32, 0.0).hottest_share(parts)).map(f64::round),
            [32.0, 11.0, 7.0]
        );
    }

    #[test]
    fn striped_integers_spread_evenly() {
        let striped = KeySpread { is_striped: true, ..spread(32, 0.0) };
        assert_eq!([1, 4, 5, 8, 40].map(|parts| 32.0 * striped.hottest_share(parts)), [32.0, 8.0, 7.0, 4.0, 1.0]);
        assert_eq!(KeySpread { is_compound: true, ..striped }.hottest_share(4), spread(32, 0.0).hottest_share(4));
    }

    #[test]
    fn one_more_key_changes_the_share_little() {
        for (count, is_striped) in (200..2_000).flat_map(|count| [(count, false), (count, true)]) {
            let share = |count| KeySpread { is_striped, ..spread(count, 0.0) }.hottest_share(8);
            assert!((share(count + 1) / share(count) - 1.0).abs() < 0.04, "{count} keys");
        }
    }

    #[test]
    fn a_hot_key_matches_the_measured_zipf_bounds() {
        // With Zipf 0.99, the first of 10,000 keys has 9.8 % of the requests.
        let zipf = spread(10_000, 0.098);
        for (parts, measured) in [(3, 2.4), (4, 2.9), (20, 7.3)] {
            let gain = 1.0 / zipf.hottest_share(parts);
            assert!((gain / measured - 1.0).abs() < 0.1, "{gain} with {parts} partitions");
        }
    }

    #[test]
    fn the_hottest_share_never_rises_and_is_at_least_even() {
        for (count, hot_share) in (1..70).chain([1_000, u64::MAX]).flat_map(|count| [(count, 0.0), (count, 0.3)]) {
            let spread = spread(count, hot_share);
            for parts in 1..200 {
                let (share, next) = (spread.hottest_share(parts), spread.hottest_share(parts + 1));
                assert!(next <= share && share <= 1.0 && share >= 1.0 / f64::from(parts), "{spread:?} {parts}");
            }
        }
    }
}
