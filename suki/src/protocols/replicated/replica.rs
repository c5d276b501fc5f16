//! Replicas: they apply chosen commands in order, and transfer their stores to those that lag behind.

use super::*;
use crate::protocols::machine::given;

impl<R: Members, Value: Data> Effect<R, Value> {
    /// Passes the effects that need no output port to the runtime, which notifies the client.
    pub(super) fn notify(&self) {
        match self {
            Effect::Opened(client, seq) => suki_runtime::release::expect(*client, *seq),
            Effect::Failed(client, seq) => suki_runtime::poison::fail(*client, *seq),
            _ => {}
        }
    }
}

impl<R: Members, Request: Data + Repeated> News<R, Request> {
    /// A beat of a timer, for each order.
    pub(super) fn beats() -> Vec<(u32, News<R, Request>)> {
        (0..given::<u64>() as u32).map(|order| (order, News::Beat)).collect()
    }
}

impl<R: Members, Request: Data + Repeated, State: crate::State + Default, Value: Data>
    Replica<R, Request, State, Value>
{
    pub(super) fn new(me: MemberId<R>) -> Self {
        let (waiting, arriving, sent) = (HashMap::new(), BTreeMap::new(), BTreeMap::new());
        Replica { me, store: Store::new(), waiting, applied: 0, arriving, stalled: 0, marked: 0, unmarked: 0, sent }
    }

    pub(super) fn step(&mut self, shard: u32, news: News<R, Request>, out: &mut Vec<Effect<R, Value>>) {
        let Service { orders, apply } = given::<Service<State, Request, Value>>();
        self.store.next = self.store.next.max(u64::from(shard) % orders); // an order begins with its number
        match news {
            News::Chosen(slot, command) if slot >= self.store.next => {
                self.waiting.insert(slot, command);
            }
            News::Mark(from, Mark { next, stuck }) => {
                // Marks between checkpoints overtake slots too often to justify the transfer of a store.
                if stuck || next % CHECKPOINT_SLOTS < orders {
                    self.applied = next.max(self.applied);
                }
                // The sender repeats its request while a large store is still in flight.
                if stuck && next < self.store.next && self.sent.get(&from).is_none_or(|sent| *sent <= next) {
                    self.sent.insert(from, self.store.next);
                    out.extend(self.store.pieces().into_iter().map(|piece| Effect::Piece(from, shard, piece)));
                }
            }
            News::Piece(from, piece) if piece.next > self.store.next => self.receive(from, piece),
            News::Beat => self.beat(shard, orders, out),
            _ => {} // it has been applied here
        }
        while let Some(command) = self.waiting.remove(&self.store.next) {
            let slot = self.store.next;
            self.store.next += orders;
            self.stalled = 0;
            if let Some(command) = command {
                self.store.execute(command, slot % R::members() as u64 == self.me.index() as u64, &apply, out);
            }
            if self.store.next % CHECKPOINT_SLOTS < orders {
                self.mark(orders, out);
            }
        }
    }

    /// Lets acceptors and proposers forget the slots that are applied here.
    fn mark(&mut self, orders: u64, out: &mut Vec<Effect<R, Value>>) {
        let next = self.store.next;
        (self.marked, self.unmarked) = (next, 0);
        let all = (next % orders..SHARDS).step_by(orders as usize);
        out.extend(all.map(|shard| Effect::Mark(shard as u32, Mark { next, stuck: false })));
    }

    fn receive(&mut self, from: MemberId<R>, Piece { next, length, at, bytes }: Piece) {
        self.stalled = 0;
        let pieces = self.arriving.entry((next, from)).or_insert_with(BTreeMap::new);
        pieces.insert(at, bytes);
        if pieces.len() == length {
            if let Some(store) = suki_runtime::wire::whole(std::mem::take(pieces).into_values()) {
                self.store = store;
                self.waiting.retain(|slot, _| *slot >= next);
            }
        }
    }

    /// Asks for the store when slots beyond are known and the next one does not come: it may never, since
    /// nobody hears again of a slot that enough replicas have applied.
    fn beat(&mut self, shard: u32, orders: u64, out: &mut Vec<Effect<R, Value>>) {
        self.arriving.retain(|(next, _), _| *next > self.store.next);
        self.unmarked += u32::from(self.store.next >= self.marked + orders);
        if self.unmarked >= MARK_BEATS {
            self.mark(orders, out);
        }
        let behind = self.applied > self.store.next || !self.waiting.is_empty();
        self.stalled = if behind { self.stalled + 1 } else { 0 };
        if self.stalled > STALL {
            self.stalled = 0;
            out.push(Effect::Mark(shard, Mark { next: self.store.next, stuck: true }));
        }
    }
}
