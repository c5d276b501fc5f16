// Generated from `ir/std/register.ir` by `SUKI_BLESS=1 cargo test --test tidy protocols`. Do not edit.

fn majority<N: Members>() -> usize { N::members() / 2 + 1 }

/// Larger for later writes; no two writes have the same.
#[suki::data]
#[derive(Copy)]
struct Stamp<N> { number: u64, writer: Option<MemberId<N>>, turn: u64 }

/// A value with its stamp, as one node knows it.
#[suki::data]
struct Kept<N, Value> { stamp: Stamp<N>, value: Option<Value> }

#[suki::data]
struct Question<N, Value> { turn: u64, key: u64, keep: Option<Kept<N, Value>> }          // stores `keep`, or reads if it is `None`

#[suki::data]
struct Answer<N, Value> { turn: u64, kept: Option<Kept<N, Value>> }

#[suki::data]
enum Event<N, Request, Value> { Request(ClientId, Request), Answer(Answer<N, Value>) }

#[suki::data]
enum Effect<N, Value> { Question(Question<N, Value>), Reply(ClientId, Reply<Option<Value>>) }

#[suki::data]
struct Turn<N, Request, Value> { client: ClientId, request: Request, asks: bool, answers: usize, newest: Option<Kept<N, Value>> }

#[suki::data]
struct Node<N, Request, Value> { me: MemberId<N>, next: u64, open: BTreeMap<u64, Turn<N, Request, Value>> }

impl<N: Members, Request: Access<Option<Value>>, Value: Data> Node<N, Request, Value> {
    fn new(me: MemberId<N>) -> Self {
        Node { me, next: 0, open: BTreeMap::new() }
    }

    fn step(&mut self, event: Event<N, Request, Value>, out: &mut Vec<Effect<N, Value>>) {
        match event {
            Event::Request(client, request) => {
                let (turn, key) = (self.next, request.key());
                self.next += 1;
                self.open.insert(turn, Turn { client, request, asks: true, answers: 0, newest: None });
                out.push(Effect::Question(Question { turn, key, keep: None }));
            }
            Event::Answer(answer) => self.answer(answer, out),
        }
    }

    fn answer(&mut self, Answer { turn, kept }: Answer<N, Value>, out: &mut Vec<Effect<N, Value>>) {
        let Some(open) = self.open.get_mut(&turn) else { return };
        if open.asks != kept.is_some() {
            return;                              // a late reply from the first phase
        }
        open.answers += 1;
        if kept.as_ref().map(|kept| kept.stamp) > open.newest.as_ref().map(|newest| newest.stamp) {
            open.newest = kept;
        }
        if open.answers < majority::<N>() {
            return;
        }
        if !open.asks {
            if let Some(Turn { client, request, newest, .. }) = self.open.remove(&turn) {
                let value = newest.filter(|_| request.write().is_none()).and_then(|newest| newest.value);
                out.push(Effect::Reply(client, Reply { seq: request.seq(), value }));
            }
            return;
        }
        (open.asks, open.answers) = (false, 0);
        if let (Some(newest), Some(value)) = (&mut open.newest, &open.request.write()) {
            let stamp = Stamp { number: newest.stamp.number + 1, writer: Some(self.me), turn };
            *newest = Kept { stamp, value: Some(value.clone()) };
        }
        out.push(Effect::Question(Question { turn, key: open.request.key(), keep: open.newest.clone() }));
    }
}
