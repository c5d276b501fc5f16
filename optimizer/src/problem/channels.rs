//! Channels and the forms in which a stream can cross them.
//!
//! Rewrites move operators across a network operator, so one channel of the source program may carry the raw stream, the
//! filtered one, or only some fields. Sender and receiver must agree on that form.

use super::{Id, IdVec, Implementation, Problem, SiteId, StreamId, WayId};
use crate::disjoint_sets::DisjointSets;
use crate::limits::MEDIUM_STREAMS_MIN;
use rustc_hash::FxHashSet;
use std::collections::BTreeMap;

/// One form of a channel: the stream that arrives, and the stream that is sent.
pub(crate) type Form = (StreamId, StreamId);

/// The channels of a problem, and the graph of its streams without their places.
pub(crate) struct Channels {
    /// The forms of each channel.
    pub forms: Vec<Vec<Form>>,
    /// The ways that send each form, with the site at which it arrives.
    pub ways: BTreeMap<Form, Vec<(SiteId, WayId)>>,
    /// For each stream, the inputs of each operator that can produce it.
    producers: IdVec<StreamId, Vec<(Implementation, Vec<StreamId>)>>,
    readers: IdVec<StreamId, Vec<StreamId>>,
    roots: FxHashSet<StreamId>,
}

impl Problem {
    /// Returns the form that a way sends, or `None` if it is not a network operator.
    pub(crate) fn form(&self, site: SiteId, way: WayId) -> Option<Form> {
        let sent = self.needs(way).first().filter(|_| self.means(way) == Implementation::Hop)?;
        Some((self.sites[site].stream, self.sites[*sent].stream))
    }

    /// Disables each `rewritten` form that cannot replace its channel alone, because a plan with it would send two. In a
    /// large program it disables all of them.
    pub(super) fn forbid_partial_forms(&mut self, rewritten: &FxHashSet<Form>) {
        let channels = Channels::of(self, |_| true);
        for forms in &channels.forms {
            let written: FxHashSet<StreamId> =
                forms.iter().filter(|form| !rewritten.contains(form)).map(|(arrives, _)| *arrives).collect();
            for form in forms.iter().filter(|form| rewritten.contains(form)) {
                let others: Vec<Form> = forms.iter().copied().filter(|other| other != form).collect();
                if self.is_single.len() >= MEDIUM_STREAMS_MIN || written.len() > 1 || channels.is_needed(&others) {
                    for (site, way) in &channels.ways[form] {
                        // No plan can use a way that needs its own site.
                        let needs = self.needs_range(*way);
                        self.needs[needs].fill(*site);
                    }
                }
            }
        }
    }
}

impl Channels {
    /// Finds the channels among the ways that `allows` accepts.
    pub fn of(problem: &Problem, allows: impl Fn(WayId) -> bool) -> Self {
        let count = problem.is_single.len();
        let mut producers: IdVec<StreamId, Vec<(Implementation, Vec<StreamId>)>> = IdVec::filled(Vec::new(), count);
        let mut readers: IdVec<StreamId, Vec<StreamId>> = IdVec::filled(Vec::new(), count);
        let mut ways: BTreeMap<Form, Vec<(SiteId, WayId)>> = BTreeMap::new();
        for (site, here) in problem.sites.entries() {
            for way in problem.ways(site).filter(|way| allows(*way) && problem.means(*way) != Implementation::Move) {
                let inputs = problem.needs(way).iter().map(|need| problem.sites[*need].stream);
                let producer = (problem.means(way), inputs.collect::<Vec<_>>());
                if let Some(form) = problem.form(site, way) {
                    ways.entry(form).or_default().push((site, way));
                }
                if !producer.1.contains(&here.stream) && !producers[here.stream].contains(&producer) {
                    producer.1.iter().for_each(|input| readers[*input].push(here.stream));
                    producers[here.stream].push(producer);
                }
            }
        }
        let roots = problem.roots.iter().map(|root| problem.sites[*root].stream).collect();
        let mut channels = Self { forms: Vec::new(), ways, producers, readers, roots };
        channels.forms = channels.group();
        channels
    }

    /// Groups the forms from which chains of unary operators lead to the same stream.
    fn group(&self) -> Vec<Vec<Form>> {
        let mut sets = DisjointSets::new(self.producers.len());
        let mut origins = IdVec::filled(StreamId::NONE, self.producers.len());
        let mut open: Vec<StreamId> = self.ways.keys().map(|(arrives, _)| *arrives).collect();
        open.iter().for_each(|stream| origins[*stream] = *stream);
        while let Some(stream) = open.pop() {
            let is_unary = |(means, inputs): &(Implementation, Vec<StreamId>)| {
                *means == Implementation::Run && *inputs == [stream]
            };
            for reader in self.readers[stream].iter().filter(|reader| self.producers[**reader].iter().any(is_unary)) {
                if origins[*reader] == StreamId::NONE {
                    origins[*reader] = origins[stream];
                    open.push(*reader);
                }
                sets.union(origins[*reader].index(), origins[stream].index());
            }
        }
        let mut forms: BTreeMap<usize, Vec<Form>> = BTreeMap::new();
        self.ways.keys().for_each(|form| forms.entry(sets.find(form.0.index())).or_default().push(*form));
        forms.into_values().collect()
    }

    /// Returns whether every plan sends at least one of `forms`. The analysis is conservative: it may return `false` although they all
    /// do.
    pub fn is_needed(&self, forms: &[Form]) -> bool {
        let mut lost = FxHashSet::default();
        let mut open: Vec<StreamId> = forms.iter().map(|(arrives, _)| *arrives).collect();
        while let Some(stream) = open.pop() {
            let is_lost = |(means, inputs): &(Implementation, Vec<StreamId>)| {
                inputs.iter().any(|input| {
                    lost.contains(input) || *means == Implementation::Hop && forms.contains(&(stream, *input))
                })
            };
            if lost.contains(&stream) || !self.producers[stream].iter().all(is_lost) {
                continue;
            }
            if self.roots.contains(&stream) {
                return true;
            }
            lost.insert(stream);
            open.extend(&self.readers[stream]);
        }
        false
    }
}
