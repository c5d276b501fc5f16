//! Cost sharing: the fraction of a stream's cost that each of its consumers is charged.
//!
//! Shares are sound if, in every plan, those of a stream's consumers add up to at most one. Mutually exclusive consumers may
//! therefore each pay the full cost. Two consumers are exclusive if they feed only different nodes of one class: for example, a
//! plan either sends before it maps, or maps before it sends. A group of mutually exclusive consumers is a *party*.

use crate::problem::{ConsumerId, Id, IdVec, Plan, Problem, StreamId};

/// The marker for a consumer that has no party yet.
const NONE: u32 = u32::MAX;
use rustc_hash::FxHashMap;

/// The maximum length of a chain of sole consumers that is searched for an exclusion.
const CHAIN_MAX: usize = 16;
/// The number of consumers of a stream beyond which exclusions are ignored, so that each consumer is its own party.
const CONSUMERS_MAX: usize = 64;

/// The consumers of each stream, grouped into parties that share its cost.
pub struct Sharing {
    /// The paying consumer for each input of a choice. It is [`ConsumerId::NONE`] if the choice runs no operator, and passes on
    /// its own share.
    pub payers: Vec<ConsumerId>,
    /// The consumer that represents each feedback variable, in the order of the problem's definitions.
    pub variables: Vec<ConsumerId>,
    /// The party of each consumer.
    pub party: IdVec<ConsumerId, u32>,
    /// The stream that each party reads.
    stream: Vec<StreamId>,
    /// The number of times that each party reads its stream.
    times: Vec<f64>,
    /// The streams of the roots. They are paid in full there, so their consumers pay nothing.
    roots: Vec<StreamId>,
}

/// One consumer of one stream.
struct Consumer {
    /// The stream that the consumer produces. For a feedback variable, this is an ID beyond those of all streams.
    makes: StreamId,
    reads: StreamId,
    times: f64,
}

/// For each stream, the input streams of each operator that can produce it.
type Together = FxHashMap<StreamId, Vec<Vec<StreamId>>>;

impl Sharing {
    /// Finds the consumers and parties of a problem.
    pub fn of(problem: &Problem) -> Self {
        let mut index: FxHashMap<(StreamId, StreamId), ConsumerId> = FxHashMap::default();
        let mut all: IdVec<ConsumerId, Consumer> = IdVec::default();
        let mut payers = vec![ConsumerId::NONE; problem.needs_count()];
        let mut together = Together::default();
        let mut consumer = |makes: StreamId, reads: StreamId, times: f64| {
            let found = *index.entry((makes, reads)).or_insert_with(|| all.push(Consumer { makes, reads, times }));
            all[found].times = times.max(all[found].times);
            found
        };
        for (site, here) in problem.sites.entries() {
            for way in problem.ways(site).filter(|way| problem.means(*way).runs()) {
                let reads: Vec<StreamId> = problem.needs(way).iter().map(|need| problem.sites[*need].stream).collect();
                for (need, stream) in problem.needs_range(way).zip(&reads) {
                    let times = reads.iter().filter(|other| *other == stream).count() as f64;
                    payers[need] = consumer(here.stream, *stream, times);
                }
                let sets = together.entry(here.stream).or_default();
                if !sets.contains(&reads) {
                    sets.push(reads);
                }
            }
        }
        let beyond = (problem.is_single.len()..).map(StreamId::new);
        let variables = beyond.zip(&problem.definitions).map(|(makes, stream)| consumer(makes, *stream, 1.0));
        let variables = variables.collect();
        let Parties { party, stream, times } = Parties::of(&all, &together);
        let roots = problem.roots.iter().map(|root| problem.sites[*root].stream).collect();
        Self { payers, variables, party, stream, times, roots }
    }

    /// Returns the share of each consumer if all parties of a stream pay equally.
    pub fn equal(&self) -> IdVec<ConsumerId, f64> {
        self.by_consumer(&vec![1.0; self.stream.len()])
    }

    /// Multiplies the shares of the parties in `plan` by `exp(step)`, and normalizes. In the limit, a party that is in every plan
    /// pays everything.
    pub fn learn(&self, problem: &Problem, shares: &mut IdVec<ConsumerId, f64>, plan: &Plan, step: f64) {
        const LEAST: f64 = 1e-12;
        let mut of_party = vec![LEAST; self.stream.len()];
        for (share, party) in shares.iter().zip(&self.party) {
            of_party[*party as usize] = share.max(LEAST);
        }
        let mut used = vec![false; self.stream.len()];
        let pays = |payer: &ConsumerId| *payer != ConsumerId::NONE;
        for (_, way) in plan.used() {
            let payers = self.payers[problem.needs_range(way)].iter().filter(|payer| pays(payer));
            payers.for_each(|payer| used[self.party[*payer] as usize] = true);
        }
        self.variables.iter().for_each(|payer| used[self.party[*payer] as usize] = true);
        for (share, _) in of_party.iter_mut().zip(used).filter(|(_, used)| *used) {
            *share *= step.exp();
        }
        *shares = self.by_consumer(&of_party);
    }

    /// Returns the share of each consumer, given the weight of each party. The parties of each stream together pay for it once.
    fn by_consumer(&self, of_party: &[f64]) -> IdVec<ConsumerId, f64> {
        let streams = self.stream.iter().max().map_or(0, |last| last.index() + 1);
        let mut sums: IdVec<StreamId, f64> = IdVec::filled(0.0, streams);
        for ((share, stream), times) in of_party.iter().zip(&self.stream).zip(&self.times) {
            sums[*stream] += share * times;
        }
        self.roots.iter().filter(|root| root.index() < streams).for_each(|root| sums[*root] = f64::INFINITY);
        let share = |party: &u32| of_party[*party as usize] / sums[self.stream[*party as usize]];
        self.party.iter().map(share).collect()
    }
}

/// The consumers, in groups whose members are mutually exclusive.
struct Parties {
    party: IdVec<ConsumerId, u32>,
    stream: Vec<StreamId>,
    times: Vec<f64>,
}

impl Parties {
    fn of(all: &IdVec<ConsumerId, Consumer>, together: &Together) -> Self {
        let chains = Chains::of(all, together);
        let mut readers: FxHashMap<StreamId, Vec<ConsumerId>> = FxHashMap::default();
        for (consumer, Consumer { reads, .. }) in all.entries() {
            readers.entry(*reads).or_default().push(consumer);
        }
        let mut parties = Self { party: IdVec::filled(NONE, all.len()), stream: Vec::new(), times: Vec::new() };
        for (consumer, Consumer { reads, times, .. }) in all.entries() {
            let others = &readers[reads];
            let joined =
                (others.len() <= CONSUMERS_MAX).then(|| parties.joined_by(&chains, consumer, others)).flatten();
            let party = joined.unwrap_or_else(|| {
                parties.stream.push(*reads);
                parties.times.push(0.0);
                parties.stream.len() as u32 - 1
            });
            let of_party = &mut parties.times[party as usize];
            *of_party = times.max(*of_party);
            parties.party[consumer] = party;
        }
        parties
    }

    /// Returns the first party whose members all exclude `consumer`.
    fn joined_by(&self, chains: &Chains, consumer: ConsumerId, others: &[ConsumerId]) -> Option<u32> {
        let mut known: Vec<u32> =
            others.iter().map(|other| self.party[*other]).filter(|party| *party != NONE).collect();
        known.sort_unstable();
        known.dedup();
        known.into_iter().find(|party| {
            let mut members = others.iter().filter(|other| self.party[**other] == *party);
            members.all(|other| chains.exclude(consumer, *other))
        })
    }
}

/// For each consumer, the chain of downstream streams that continues while each has a sole consumer. An entry is a stream and its input.
struct Chains<'a> {
    chains: IdVec<ConsumerId, Vec<(StreamId, StreamId)>>,
    together: &'a Together,
}

impl<'a> Chains<'a> {
    fn of(all: &IdVec<ConsumerId, Consumer>, together: &'a Together) -> Self {
        let mut above: FxHashMap<StreamId, Option<StreamId>> = FxHashMap::default();
        for consumer in all {
            let sole = (consumer.times == 1.0).then_some(consumer.makes);
            above.entry(consumer.reads).and_modify(|above| *above = None).or_insert(sole);
        }
        let chain = |consumer: &Consumer| {
            let mut chain = vec![(consumer.makes, consumer.reads)];
            while let Some(Some(next)) = above.get(&chain[chain.len() - 1].0)
                && chain.len() < CHAIN_MAX
            {
                chain.push((*next, chain[chain.len() - 1].0));
            }
            chain
        };
        Self { chains: all.iter().map(chain).collect(), together }
    }

    /// Returns whether two consumers are mutually exclusive: their chains meet at a stream none of whose operators reads both.
    fn exclude(&self, consumer: ConsumerId, other: ConsumerId) -> bool {
        let meet = self.chains[consumer].iter().find_map(|(stream, by)| {
            let (_, also) = self.chains[other].iter().find(|(other, _)| other == stream)?;
            Some((stream, by, also))
        });
        meet.is_some_and(|(stream, by, also)| {
            let sets = self.together.get(stream);
            by != also && !sets.into_iter().flatten().any(|reads| reads.contains(by) && reads.contains(also))
        })
    }
}
