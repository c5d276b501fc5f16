//! Proposers: who leads, and which slots it gives away.

use super::*;
use crate::Ref;
use crate::protocols::machine::given;

impl<P: Members> Ballot<P> {
    pub(super) fn none() -> Self {
        Ballot { num: 0, owner: MemberId::new(0) }
    }

    /// Returns a number that is ordered like the ballot.
    fn rank(self) -> u64 {
        self.num * P::members() as u64 + u64::from(self.owner.index())
    }
}

impl<P: Members> Slots<P> {
    pub(super) fn none() -> Self {
        Slots { ballot: Ballot::none(), next: Vec::new() }
    }

    /// The next slot of the order that `slot` belongs to.
    fn next(&mut self, slot: u64) -> &mut u64 {
        let orders = self.next.len() as u64;
        &mut self.next[(slot % orders) as usize]
    }

    /// Proposes a command for that slot.
    fn propose<Request>(&mut self, slot: u64, command: Option<Command<Request>>) -> Accept<P, Request> {
        let orders = self.next.len() as u64;
        let next = self.next(slot);
        let slot = *next;
        *next += orders;
        Accept { ballot: self.ballot, shard: (slot % SHARDS) as u32, slot, command }
    }

    /// Proposes a request in the ballot of `crown`. Without a request, proposes a minute in every order.
    pub(super) fn assign<Request: Data + Repeated>(
        &mut self,
        crown: Ref<Slots<P>>,
        asked: Option<(ClientId, Request)>,
        out: &mut Vec<Accept<P, Request>>,
    ) {
        if self.ballot < crown.ballot {
            *self = crown.clone();
        }
        let era = self.ballot.rank();
        let Some((client, request)) = asked else {
            let minute = Command { client: Default::default(), request: None, era };
            return out.extend((0..self.next.len() as u64).map(|order| self.propose(order, Some(minute.clone()))));
        };
        let order = (given::<Orders<Request>>().of)(&request);
        out.push(self.propose(order, Some(Command { client, request: Some(request), era })));
    }
}

impl<P: Members, Request: Data + Repeated> Report<P, Request> {
    fn new() -> Self {
        Report { promises: BTreeMap::new(), entries: BTreeMap::new() }
    }

    /// Whether all shards have promised, and all of their entries are here.
    fn is_complete(&self) -> bool {
        let length: usize = self.promises.values().map(|promise| promise.length).sum();
        self.promises.len() as u64 == SHARDS && self.entries.len() == length
    }
}

impl<P: Members, A: Members, Request: Data + Repeated> Reign<P, A, Request> {
    /// Nobody leads yet, and proposer 0 has been patient enough: it campaigns at its first beat.
    pub(super) fn new(me: MemberId<P>) -> Self {
        Reign {
            me,
            ballot: Ballot::none(),
            leads: false,
            silent: PATIENCE,
            reports: BTreeMap::new(),
            now: 0,
            entered: 0,
            next_ping: 0,
            heard: BTreeMap::new(),
            doubted_until: 0,
            depositions: 0,
        }
    }

    pub(super) fn step(&mut self, event: Control<P, A, Request>, out: &mut Vec<Shift<P, Request>>) {
        match event {
            Control::Saw(ballot) if ballot > self.ballot => {
                self.enter(ballot);
                out.push(Shift::Follow(ballot));
            }
            Control::Saw(ballot) if ballot == self.ballot => self.silent = 0,
            Control::Promised(from, promise) if self.awaits(promise.ballot) => {
                self.report(from).promises.insert(promise.shard, promise);
                self.lead(out);
            }
            Control::Recalled(from, entry) if self.awaits(entry.ballot) => {
                self.report(from).entries.insert(entry.accepted.slot, entry.accepted);
                self.lead(out);
            }
            Control::Pong(from) => {
                self.heard.insert(from, self.now);
                if self.suspects() && self.hears_majority() {
                    self.campaign(out);
                }
            }
            // Overload causes complaints too, and an election adds to it. So the term doubles with each one.
            Control::Complaint(at) if at == self.me && self.now >= self.entered + (TERM << self.depositions) => {
                self.doubted_until = self.now + CONTACT;
            }
            Control::Beat => self.beat(out),
            _ => {} // it concerns an older ballot, or another proposer
        }
    }

    fn beat(&mut self, out: &mut Vec<Shift<P, Request>>) {
        self.now += 1;
        self.silent = self.silent.saturating_add(1);
        if self.now > self.entered + (TERM << 6) {
            self.depositions = 0;
        }
        if self.suspects() && self.ballot.num == 0 {
            self.campaign(out);
        }
        // At the start, the acceptors may come later than the proposers.
        let is_starting = self.ballot.num == 1 && !self.leads && self.now < self.entered + TERM;
        let vouches = self.is_owner() && (self.hears_majority() || is_starting);
        if vouches {
            out.push(Shift::Beat(self.ballot));
        }
        if (self.is_owner() || self.suspects()) && self.now >= self.next_ping {
            self.next_ping = self.now + PING;
            out.push(Shift::Ping(Ping { from: self.me, ballot: self.ballot, vouches }));
        }
    }

    /// Starts a campaign. It is never repeated, since every reachable acceptor answers it.
    fn campaign(&mut self, out: &mut Vec<Shift<P, Request>>) {
        self.depositions = (self.depositions + u32::from(self.silent <= self.patience())).min(5);
        self.enter(Ballot { num: self.ballot.num + 1, owner: self.me });
        out.push(Shift::Campaign(self.ballot));
    }

    fn is_owner(&self) -> bool {
        self.ballot.owner == self.me && self.ballot.num > 0
    }

    fn suspects(&self) -> bool {
        !self.is_owner() && (self.silent > self.patience() || self.now < self.doubted_until)
    }

    fn hears_majority(&self) -> bool {
        self.heard.values().filter(|heard| self.now < **heard + CONTACT).count() >= majority::<A>()
    }

    /// Twice as long with each of the first ballots: whoever was too slow for the last one may not be dead.
    fn patience(&self) -> u32 {
        PATIENCE * (1 + self.me.index()) << self.ballot.num.min(3)
    }

    fn enter(&mut self, ballot: Ballot<P>) {
        self.ballot = ballot;
        self.leads = false;
        (self.silent, self.entered, self.doubted_until) = (0, self.now, 0);
        self.reports.clear();
    }

    fn awaits(&self, ballot: Ballot<P>) -> bool {
        ballot == self.ballot && !self.leads
    }

    fn report(&mut self, from: MemberId<A>) -> &mut Report<P, Request> {
        self.heard.insert(from, self.now);
        self.reports.entry(from).or_insert_with(Report::new)
    }

    /// Leads once a majority of reports is complete. Whatever an earlier ballot may have chosen is in one of them,
    /// or below its checkpoint; of several commands for a slot the highest ballot's counts. A slot that none
    /// of them knows becomes a no-op. All below the largest checkpoint is chosen: nothing is proposed there.
    fn lead(&mut self, out: &mut Vec<Shift<P, Request>>) {
        let complete = self.reports.values().filter(|report| report.is_complete());
        if complete.count() < majority::<A>() {
            return;
        }
        self.leads = true;
        let mut slots = Slots { ballot: self.ballot, next: (0..given::<u64>()).collect() };
        let mut log = BTreeMap::<u64, Accept<P, Request>>::new();
        let reports = std::mem::take(&mut self.reports).into_values();
        for report in reports.filter(|report| report.is_complete()) {
            for Promise { checkpoint, .. } in report.promises.into_values() {
                let next = slots.next(checkpoint);
                *next = checkpoint.max(*next);
            }
            for (slot, accepted) in report.entries {
                if log.get(&slot).map_or(true, |other| other.ballot < accepted.ballot) {
                    log.insert(slot, accepted);
                }
            }
        }
        let mut refill = Vec::new();
        for (slot, accepted) in log {
            while *slots.next(slot) < slot {
                refill.push(slots.propose(slot, None));
            }
            if *slots.next(slot) == slot {
                refill.push(slots.propose(slot, accepted.command));
            }
        }
        out.push(Shift::Lead(slots, refill));
    }
}
