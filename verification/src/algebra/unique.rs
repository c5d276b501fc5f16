//! Streams without copies.

use super::{Function, Made, Sides, Verdict};
use crate::encode::{Encoding, View};
use crate::kernel::terms::TermId;
use crate::limits::KEYED_DEPTH_MAX;
use std::collections::{BTreeMap, BTreeSet};
use suki_certificate::{HopKind, Logical};
use suki_ir::{AffinityKind, Fact, LocationId, LocationKind, Op, Retries};

const ONE_END_IS_DURABLE: &str = "only one end is durable, so the other loses its record of duplicates in a migration";

/// Fields on which no two elements agree, by their paths.
pub type Key = Vec<Vec<String>>;

/// What the author states of the source's streams, where each element comes once.
pub fn stated(source: &View<'_>, logic: &Encoding) -> BTreeMap<TermId, Vec<Key>> {
    let mut found: BTreeMap<TermId, Vec<Key>> = BTreeMap::new();
    for id in source.program.operator_ids() {
        let stream = &source.streams[id.index()];
        for fact in &source.program.operator(id).facts {
            let (Fact::Unique(fields), Retries::ExactlyOnce) = (fact, stream.retries) else { continue };
            let key =
                fields.iter().map(|name| source.vocabulary.field_path(&stream.element, name)).collect::<Option<Key>>();
            found.entry(logic.terms[id.index()]).or_default().extend(key);
        }
    }
    found
}

/// Returns the locations of the source that are durable, or that the plan fuses with one that is.
pub fn durable(source: &View<'_>, plan: &View<'_>) -> BTreeSet<LocationId> {
    let is_declared = |at: &LocationId| source.program.is_durable(*at);
    let groups = plan.program.groups(AffinityKind::Fuse);
    let groups = groups.iter().map(|group| Vec::from_iter(group.iter().map(|at| plan.domains[at.index()])));
    let fused = groups.filter(|group| group.iter().any(is_declared)).flatten();
    source.program.location_ids().filter(is_declared).chain(fused).collect()
}

impl Sides<'_> {
    /// `Unique(x) = x`, when x has a key: two equal elements would agree on it.
    pub(super) fn unique_elimination(&self, left: TermId, right: TermId) -> Verdict {
        match (self.terms.head(left), self.terms.children(left)) {
            (Logical::Keyed(Op::Unique), [input]) if *input == right => {}
            _ => return Err("the left side is not `unique` of the right side"),
        }
        if self.keys(right, KEYED_DEPTH_MAX).is_empty() { Err("the stream may contain duplicates") } else { Ok(()) }
    }

    /// `Unique(Hop(x)) = Hop(Unique(x))`: what one sender sends arrives under one name.
    pub(super) fn unique_early(&self, left: TermId, right: TermId) -> Verdict {
        let (outer, sent) = self.terms.unary(left)?;
        let (hop, x) = self.terms.unary(sent)?;
        let (pushed, below) = self.terms.unary(right)?;
        let (inner, y) = self.terms.unary(below)?;
        self.remembers(hop)?;
        if matches!(hop, Logical::Hop { from, to, .. } if self.outlasts(*to, *from)) {
            return Err(ONE_END_IS_DURABLE);
        }
        let unique = Logical::Keyed(Op::Unique);
        if hop == pushed && *outer == unique && *inner == unique && x == y {
            return Ok(());
        }
        Err("the two sides do not send the same stream over the same channel")
    }

    /// Whether what the sender of a hop has sent once need not be sent again; the sender's location.
    pub(super) fn remembers(&self, hop: &Logical) -> Result<&LocationKind, &'static str> {
        let Logical::Hop { kind: HopKind::Send | HopKind::Broadcast, from, to } = hop else {
            return Err("the network operator is neither send nor broadcast");
        };
        // Its copies are forgotten in the crash, and those of the other end are not.
        if [from, to].iter().any(|end| self.recovering.contains(end)) {
            return Err("one end recovers after a crash, and loses its record of duplicates");
        }
        match self.source.locations.get(from.index()).map(|location| &location.kind) {
            None | Some(LocationKind::External) => Err("clients do not deduplicate"),
            Some(_) if self.outlasts(*from, *to) => Err(ONE_END_IS_DURABLE),
            Some(kind) => Ok(kind),
        }
    }

    /// Returns whether a migration retains the state of `one`, but starts `other` empty.
    fn outlasts(&self, one: LocationId, other: LocationId) -> bool {
        self.durable.contains(&one) && !self.durable.contains(&other)
    }

    /// Keys of a stream: stated, made by its operator, or kept from its input.
    fn keys(&self, term: TermId, depth: usize) -> Vec<Key> {
        let mut keys = self.stated.get(&term).cloned().unwrap_or_default();
        let (Some(depth), [input, ..]) = (depth.checked_sub(1), self.terms.children(term)) else { return keys };
        let whole = vec![Vec::new()];
        match self.terms.head(term) {
            Logical::Keyed(Op::Unique) => {
                keys.push(whole);
                keys.extend(self.keys(*input, depth));
            }
            Logical::Keyed(Op::Quorum { .. }) => keys.push(whole),
            Logical::Forget | Logical::ArrivalOrder { .. } | Logical::Effect { .. } => {
                keys.extend(self.keys(*input, depth));
            }
            // A sender that recovers has forgotten which elements it has emitted.
            Logical::Hop { kind: HopKind::Send | HopKind::Broadcast, from, to }
                if !self.recovering.contains(from)
                    && !self.outlasts(*to, *from)
                    && self
                        .source
                        .locations
                        .get(from.index())
                        .is_some_and(|from| from.kind == LocationKind::Process) =>
            {
                keys.extend(self.keys(*input, depth));
            }
            Logical::Stateless(stages) => {
                let kept: Vec<Op> = stages.iter().filter(|stage| **stage != Op::Unordered).cloned().collect();
                if let Ok(made) = Function::of(Made::element(), &kept)
                    && made.rest.is_empty()
                {
                    let below = self.keys(*input, depth);
                    keys.extend(
                        below.iter().filter_map(|key| key.iter().map(|path| position(&made.result, path)).collect()),
                    );
                }
            }
            _ => {}
        }
        keys
    }
}

/// Where the part of an element at `path` is in what has been made of the element.
fn position(made: &Made, path: &[String]) -> Option<Vec<String>> {
    match made {
        Made::Part(part) => path.strip_prefix(part.as_slice()).map(<[String]>::to_vec),
        Made::Tuple(items) => items.iter().enumerate().find_map(|(index, item)| {
            let inside = position(item, path)?;
            Some(std::iter::once(index.to_string()).chain(inside).collect())
        }),
        Made::Record(_) | Made::Computed(_) => None,
    }
}
