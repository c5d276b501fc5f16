// Generated from `ir/std/election.ir` by `SUKI_BLESS=1 cargo test --test tidy protocols`. Do not edit.

const PATIENCE: u32 = 5;                         // silent intervals before node 0 asks for votes; others wait longer
const PROBE: u64 = 0;                            // no node asks for votes in term 0, so that number marks a probe

/// A term with its leader.
#[suki::data]
pub struct Term<N> {
    /// The term number.
    pub term: u64,
    /// The leader of the term.
    pub leader: MemberId<N>,
}

#[suki::data]
enum Event<N> { Beat, Ask(MemberId<N>, u64), Vote(MemberId<N>, u64), Lead(MemberId<N>, u64) }

#[suki::data]
enum Effect<N> { Ask(u64), Vote(MemberId<N>, u64), Lead(u64), Learn(Term<N>) }

#[suki::data]
struct Node<N> {
    me: MemberId<N>,
    term: u64,                                   // the highest seen; the node casts no further vote in it
    leads: bool,
    learnt: u64,                                 // the last term whose leader is known
    silent: u32,                                 // heartbeat intervals since the last activity in this term
    votes: BTreeSet<MemberId<N>>,            // for this node in this term, or answers to its probes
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
                if self.votes.len() > N::members() / 2 {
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
            _ => {}                              // a stale message from an older term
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
        let is_heard = self.votes.len() > N::members() / 2;
        if is_heard {
            self.enter(self.term + 1);
            self.votes.insert(self.me);
            out.push(Effect::Ask(self.term));
        }
    }

    /// Others wait longer, and twice as long with each of the first terms: so two rarely ask at once.
    fn patience(&self) -> u32 {
        PATIENCE * (1 + self.me.index()) << self.term.min(3)
    }

    fn enter(&mut self, term: u64) {
        self.term = term;
        self.leads = false;
        self.silent = 0;
        self.votes.clear();
    }
}
