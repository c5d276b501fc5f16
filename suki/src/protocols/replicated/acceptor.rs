//! Acceptors: the log of a shard, with what it has promised.

use super::*;

impl<P: Members, R: Members, Request: Data + Repeated> Call<P, R, Request> {
    /// Addresses a campaign to every shard, and a ping to the first.
    pub(super) fn to_shards(self) -> Vec<(u32, Self)> {
        let shards = if matches!(self, Call::Ping(_)) { 1 } else { SHARDS as u32 };
        (0..shards).map(|shard| (shard, self.clone())).collect()
    }
}

impl<P: Members, A: Members, R: Members, Request: Data + Repeated> Log<P, A, R, Request> {
    pub(super) fn new(me: MemberId<A>) -> Self {
        Log { me, promised: Ballot::none(), marks: Marks::new(), entries: BTreeMap::new() }
    }

    pub(super) fn step(&mut self, shard: u32, call: Call<P, R, Request>, out: &mut Vec<Answer<P, A, Request>>) {
        match call {
            Call::Prepare(ballot) | Call::Offer(Accept { ballot, .. }) if ballot < self.promised => {
                out.push(Answer::Tell(ballot.owner, Control::Saw(self.promised)));
            }
            Call::Prepare(ballot) => {
                self.promised = ballot;
                let (checkpoint, length) = (self.marks.stable, self.entries.len());
                let promise = Promise { ballot, shard, checkpoint, length };
                out.push(Answer::Tell(ballot.owner, Control::Promised(self.me, promise)));
                for accepted in self.entries.values().cloned() {
                    let entry = Entry { ballot, accepted };
                    out.push(Answer::Tell(ballot.owner, Control::Recalled(self.me, entry)));
                }
            }
            Call::Offer(accept) => {
                let Accept { ballot, slot, .. } = accept;
                self.promised = ballot; // an offer raises the promise as a campaign does
                // What lies below the checkpoint gets no vote.
                if slot >= self.marks.stable {
                    self.entries.insert(slot, accept);
                    out.push(Answer::Vote(Vote { ballot, shard, slot }));
                }
            }
            Call::Mark(replica, next) => {
                if self.marks.note(replica, next) {
                    self.entries = self.entries.split_off(&self.marks.stable);
                }
            }
            Call::Ping(Ping { from, ballot, vouches }) => {
                if ballot < self.promised {
                    out.push(Answer::Tell(from, Control::Saw(self.promised)));
                } else if vouches {
                    let others = (0..P::members() as u32).map(MemberId::new).filter(|other| *other != from);
                    out.extend(others.map(|other| Answer::Tell(other, Control::Saw(ballot))));
                }
                out.push(Answer::Tell(from, Control::Pong(self.me)));
            }
        }
    }
}
