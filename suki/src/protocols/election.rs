//! Leader election.

use super::{Members, majority};
use crate::prelude::*;
use std::collections::BTreeSet;

const PATIENCE: u32 = 5; // silent beats before node 0 first asks for votes; others wait longer
const PROBE: u64 = 0; // no node asks for votes in term 0, so that number marks a probe

/// A term with its leader.
#[suki::data]
pub struct Term<N> {
    /// The term number.
    pub term: u64,
    /// The leader of the term.
    pub leader: MemberId<N>,
}

#[suki::data]
enum Event<N> {
    Beat,
    Ask(MemberId<N>, u64),
    Vote(MemberId<N>, u64),
    Lead(MemberId<N>, u64),
}

#[suki::data]
enum Effect<N> {
    Ask(u64),
    Vote(MemberId<N>, u64),
    Lead(u64),
    Learn(Term<N>),
}

#[suki::data]
struct Node<N> {
    me: MemberId<N>,
    term: u64, // the largest heard of; whoever has it has voted in it
    leads: bool,
    learnt: u64,                  // the last term whose leader is known
    silent: u32,                  // beats since anything was heard of the term
    votes: BTreeSet<MemberId<N>>, // for this node in this term, or answers to its probes
}

impl<N: Members> Node<N> {
    fn new(me: MemberId<N>) -> Self {
        Node { me, term: 0, leads: false, learnt: 0, silent: PATIENCE, votes: BTreeSet::new() }
    }

    fn step(&mut self, event: Event<N>, out: &mut Vec<Effect<N>>) {
        match event {
            Event::Beat if self.leads => out.push(Effect::Lead(self.term)),
            Event::Beat if self.silent < self.patience() => self.silent += 1,
            Event::Beat => {
                if !self.probes() {
                    self.silent += 1;
                    self.votes.clear();
                }
                out.push(Effect::Ask(PROBE));
            }
            Event::Ask(from, term) if term == PROBE => out.push(Effect::Vote(from, PROBE)),
            Event::Vote(from, term) if term == PROBE => self.answered(from, out),
            Event::Ask(from, term) if term > self.term => {
                self.enter(term);
                out.push(Effect::Vote(from, term));
            }
            Event::Vote(from, term) if term == self.term && !self.leads && !self.probes() => {
                self.votes.insert(from);
                if self.votes.len() >= majority::<N>() {
                    self.leads = true;
                    out.push(Effect::Lead(term));
                }
            }
            Event::Lead(leader, term) if term >= self.term => {
                if term > self.term {
                    self.enter(term);
                }
                self.silent = 0;
                self.votes.clear();
                if term > self.learnt {
                    self.learnt = term;
                    out.push(Effect::Learn(Term { term, leader }));
                }
            }
            _ => {} // what speaks of an older term comes too late
        }
    }

    /// Checks whether the node has run out of patience, and waits for answers to its probes.
    fn probes(&self) -> bool {
        self.silent > self.patience()
    }

    /// Counts an answer to a probe, and asks for votes once a majority has answered.
    fn answered(&mut self, from: MemberId<N>, out: &mut Vec<Effect<N>>) {
        if !self.probes() {
            return;
        }
        self.votes.insert(from);
        let is_heard = self.votes.len() >= majority::<N>();
        if is_heard {
            self.enter(self.term + 1);
            self.votes.insert(self.me);
            out.push(Effect::Ask(self.term));
        }
    }

    /// Others wait longer, and twice as long with each of the first terms: so two rarely ask at once.
    fn patience(&self) -> u32 {
        (PATIENCE * (1 + self.me.index())) << self.term.min(3)
    }

    fn enter(&mut self, term: u64) {
        self.term = term;
        self.leads = false;
        self.silent = 0;
        self.votes.clear();
    }
}

/// Elects a leader. Each term has at most one, and a connected majority eventually has one.
///
/// Returns the terms that each node learns of, once per term. A slow leader may still act after a new one is elected. Its
/// messages must therefore carry its term, and receivers that know a later term must reject them.
///
/// Before it requests votes, a node checks that a majority responds to it (pre-vote). Otherwise a node that can send but not
/// receive would keep starting new terms, and prevent any election.
///
/// With 2f + 1 nodes, f may crash. A node that restarts must be durable, because it has to remember its votes.
#[rustfmt::skip] // Closures are written as in the language's library.
#[suki::flow]
pub fn election<N: Members>(nodes: N, beat: Duration) -> Stream<Term<N>, N> {
    let (asks, define_asks) = later::<Stream<(MemberId<N>, u64), N>>();
    let (votes, define_votes) = later::<Stream<(MemberId<N>, u64), N>>();
    let (leads, define_leads) = later::<Stream<(MemberId<N>, u64), N>>();
    let events = nodes.interval(beat)
        .map(|_| Event::Beat)
        .union(asks.map(|(from, term)| Event::Ask(from, term)))
        .union(votes.map(|(from, term)| Event::Vote(from, term)))
        .union(leads.map(|(from, term)| Event::Lead(from, term)));
    #[rate(0.0)]
    let effects = events.arrival_order()
        .scan::<Node<N>, Effect<N>>(|| Node::new(self_id()), |node, event, out| node.step(event, out));
    #[rate(0.0)]
    let asking = effects.filter_map(|effect| {
        if let Effect::Ask(term) = effect { Some(term) } else { None }
    });
    let asks = define_asks.is(asking.broadcast(nodes));
    #[rate(0.0)]
    let voting = effects.filter_map(|effect| {
        if let Effect::Vote(to, term) = effect { Some((to, term)) } else { None }
    });
    let votes = define_votes.is(voting.demux(nodes));
    #[rate(0.0)]
    let leading = effects.filter_map(|effect| {
        if let Effect::Lead(term) = effect { Some(term) } else { None }
    });
    let leads = define_leads.is(leading.broadcast(nodes));
    #[rate(0.0)]
    let terms = effects.filter_map(|effect| {
        if let Effect::Learn(term) = effect { Some(term) } else { None }
    });
    terms
}
