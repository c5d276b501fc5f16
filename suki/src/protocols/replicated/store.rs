//! The state that all replicas share: the machine, and the sessions of its clients.

use super::*;

impl<Value: Data> Session<Value> {
    fn new() -> Self {
        Session { acked: 0, done: BTreeMap::new(), failed: BTreeSet::new(), used: 0 }
    }

    /// Frees the results below `acked`. Requests below it are ignored from now on.
    fn release(&mut self, acked: u64) {
        if acked > self.acked {
            self.acked = acked;
            while self.done.first_key_value().is_some_and(|(seq, _)| *seq < acked) {
                self.done.pop_first();
            }
            while self.failed.first().is_some_and(|seq| *seq < acked) {
                self.failed.pop_first();
            }
        }
    }

    /// Frees all results, and the memory of their tables.
    fn release_all(&mut self) {
        let last = self.done.keys().next_back().max(self.failed.last());
        let acked = last.map_or(self.acked, |last| last.saturating_add(1));
        *self = Session { acked, used: self.used, ..Session::new() };
    }
}

impl<State: crate::State + Default, Value: Data> Store<State, Value> {
    pub(super) fn new() -> Self {
        Store { next: 0, state: Default::default(), sessions: BTreeMap::new(), minute: 0, era: 0 }
    }

    /// Applies a command. This replica answers it if it `has_turn`, and any retry: the one whose turn it was may be dead.
    pub(super) fn execute<R: Members, Request: Data + Repeated>(
        &mut self,
        Command { client, request, era }: Command<Request>,
        has_turn: bool,
        apply: &Machine<State, Request, Value>,
        out: &mut Vec<Effect<R, Value>>,
    ) {
        // An election has found this command, which was not chosen in its time. Its session may have expired since.
        if era < self.era {
            return;
        }
        self.era = era;
        let Some(request) = request else { return self.age() };
        if request.seq() < request.acked() {
            return self.release(client, request.acked());
        }
        let (answers, seq, sessions) = (has_turn || request.attempt() > 0, request.seq(), self.sessions.len());
        let result = self.answer(client, request, apply);
        if answers && self.sessions.len() > sessions {
            out.push(Effect::Opened(client, seq));
        }
        out.extend(result.filter(|_| answers));
    }

    fn answer<R: Members, Request: Data + Repeated>(
        &mut self,
        client: ClientId,
        request: Request,
        apply: &Machine<State, Request, Value>,
    ) -> Option<Effect<R, Value>> {
        let session = self.sessions.entry(client).or_insert_with(Session::new);
        session.used = self.minute;
        session.release(request.acked());
        if request.seq() < session.acked {
            return None; // a late copy: the client has its answer
        }
        let seq = request.seq();
        if let Some(value) = session.done.get(&seq) {
            return Some(Effect::Reply(client, Reply { seq, value: value.clone() }));
        }
        let value = if session.failed.contains(&seq) { None } else { self.state.apply(request, &**apply) };
        let Some(value) = value else {
            session.failed.insert(seq);
            return Some(Effect::Failed(client, seq));
        };
        session.done.insert(seq, value.clone());
        Some(Effect::Reply(client, Reply { seq, value }))
    }

    /// Handles a release: a copy of a request with which its client acknowledges the last answers, or closes.
    fn release(&mut self, client: ClientId, acked: u64) {
        if acked == suki_runtime::release::CLOSED {
            self.sessions.remove(&client);
        } else if let Some(session) = self.sessions.get_mut(&client) {
            session.release(acked);
            if session.done.is_empty() {
                session.done = BTreeMap::new(); // an emptied table keeps its last node
            }
        }
    }

    /// Lets a minute pass, and expires answers and sessions.
    fn age(&mut self) {
        self.minute += 1;
        let now = self.minute;
        self.sessions.retain(|_, session| now <= session.used + SESSION_MINUTES);
        let idle = self.sessions.values_mut().filter(|session| now > session.used + ANSWER_MINUTES);
        idle.for_each(Session::release_all);
    }

    pub(super) fn pieces(&self) -> Vec<Piece> {
        let (next, all) = (self.next, suki_runtime::wire::pieces(self, PIECE_BYTES));
        let length = all.len();
        all.into_iter().enumerate().map(|(at, bytes)| Piece { next, length, at, bytes }).collect()
    }
}
