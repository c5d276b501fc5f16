//! The streams that a `#[durable(lazy)]` location logs, and the channels that wait for its disk.
//!
//! A lazy process logs only the elements that lead to state which must survive a crash, and syncs in the background. The author
//! marks the streams that need not survive with `#[volatile]`, and the hops that must not overtake the log with `#[synced]`. This
//! module derives the rest. Every answer is `false` for an operator outside lazy locations.

use crate::op::{State, Timing};
use crate::reach::marked;
use crate::{Fact, Kind, Op, OperatorId, Program, Stream};

/// The durability of each stream of a program or plan.
#[derive(Clone, Debug, Default)]
pub struct Durability(Vec<Flags>);

#[derive(Clone, Copy, Debug, Default)]
struct Flags {
    is_volatile: bool,
    is_logged: bool,
    is_synced: bool,
    follows_state: bool,
    waits: bool,
}

/// Returns whether an operator remembers elements between two turns. `stream` is its result.
pub fn has_state(op: &Op, stream: &Stream) -> bool {
    match op.properties().state {
        State::Always => true,
        State::Outside => stream.clock.is_none(),
        State::Nothing => false,
    }
}

impl Durability {
    /// Analyzes a program whose operators yield `streams`.
    pub fn of(program: &Program, streams: &[Stream]) -> Self {
        if !program.locations.iter().any(|location| location.wishes.lazy) {
            return Self::default();
        }
        let op = |id: OperatorId| &program.operator(id).op;
        let has = |id: OperatorId, fact: Fact| program.operator(id).facts.contains(&fact);
        let is_lazy = |id: OperatorId| program.is_lazy(streams[id.index()].at);
        // Edges stay within a fault domain. An input that does not exist has been reported.
        let inputs =
            |id: OperatorId| program.operator(id).inputs.iter().copied().filter(|it| it.index() < streams.len());
        let inner = |id: OperatorId| inputs(id).filter(move |_| !matches!(op(id).kind(), Kind::Hop | Kind::Sink));
        let mut readers = vec![Vec::new(); streams.len()];
        for id in program.operator_ids() {
            inner(id).for_each(|input| readers[input.index()].push(id));
        }
        let readers = |id: OperatorId| readers[id.index()].iter().copied();
        let closure = |is_first: &dyn Fn(OperatorId) -> bool, next: &dyn Fn(OperatorId) -> Vec<OperatorId>| {
            marked(program, program.operator_ids().filter(|id| is_first(*id)), next)
        };

        let is_marked = |id: OperatorId| has(id, Fact::Volatile);
        let enters = |id: OperatorId| match op(id).kind() {
            Kind::Hop => true,
            Kind::Source => op(id).properties().timing != Timing::Beats,
            _ => false,
        };
        let lasting = closure(&|id| is_lazy(id) && enters(id) && !is_marked(id), &|id| {
            readers(id).filter(|reader| !is_marked(*reader)).collect()
        });
        let is_state = |id: OperatorId| lasting[id.index()] && has_state(op(id), &streams[id.index()]);
        let before_state = closure(&is_state, &|id| inner(id).filter(|input| lasting[input.index()]).collect());
        // The process of a state logs an element once, for the state and for all its other readers.
        let in_process = |id: OperatorId| inner(id).filter(move |_| op(id).kind() != Kind::Move);
        let stored = closure(&is_state, &|id| in_process(id).filter(|input| lasting[input.index()]).collect());
        let is_stored = |id: OperatorId| stored[id.index()];
        let behind_state = closure(&is_stored, &|id| readers(id).collect());
        let beside_state = closure(&is_stored, &|id| readers(id).filter(|it| op(*it).kind() != Kind::Move).collect());
        let is_synced_hop =
            |id: OperatorId| op(id).kind() == Kind::Hop && has(id, Fact::Synced) && inputs(id).any(is_lazy);
        let is_commit = |id: OperatorId| is_synced_hop(id) || *op(id) == Op::Ready;
        let before_sync =
            closure(&is_commit, &|id| inputs(id).filter(|input| op(*input).kind() != Kind::Hop).collect());

        let flags = program.operator_ids().map(|id| {
            let follows_state = inputs(id).any(|input| behind_state[input.index()]);
            let is_synced =
                is_synced_hop(id) || op(id).kind() == Kind::Move && follows_state && before_sync[id.index()];
            Flags {
                is_volatile: is_lazy(id) && !lasting[id.index()],
                is_logged: lasting[id.index()] && readers(id).any(|reader| before_state[reader.index()]),
                is_synced,
                follows_state,
                waits: is_synced && inputs(id).any(|input| beside_state[input.index()]),
            }
        });
        Self(flags.collect())
    }

    fn flags(&self, id: OperatorId) -> Flags {
        self.0.get(id.index()).copied().unwrap_or_default()
    }

    /// Returns whether a stream need not survive a crash: it is marked, comes from a timer, `members` or `first_tick`, or all its
    /// inputs are volatile. A hop does not inherit this from its sender.
    pub fn is_volatile(&self, id: OperatorId) -> bool {
        self.flags(id).is_volatile
    }

    /// Returns whether a stream reaches state within its fault domain without passing a volatile stream, so that a channel which
    /// carries it is logged.
    pub fn is_logged(&self, id: OperatorId) -> bool {
        self.flags(id).is_logged
    }

    /// Returns whether a channel is a `#[synced]` hop, or takes the results of a stored element to such a hop or to `ready`.
    pub fn is_synced(&self, id: OperatorId) -> bool {
        self.flags(id).is_synced
    }

    /// Returns whether an operator's input derives from an element that the process of a lasting state has logged.
    pub fn follows_state(&self, id: OperatorId) -> bool {
        self.flags(id).follows_state
    }

    /// Returns whether a channel is synced and leaves the process with that state, so that its elements wait for a sync.
    pub fn waits_for_sync(&self, id: OperatorId) -> bool {
        self.flags(id).waits
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const STORE: &str =
        "#[rejoin] #[durable(lazy)] cluster nodes[3]; helper parts of nodes[2]; helper relay of nodes[1];
        process front; external clients;
        let asked = clients.input::<u64>(\"in\").send(front).map(|(_, n)| n);
        let writes = asked.broadcast(nodes);
        #[volatile] let reads = asked.broadcast(nodes);
        let probes = asked.broadcast(nodes);
        #[volatile] let seen = probes.unique();
        let beats = nodes.interval(1s).map(|_| 0u64);
        let counted = beats.unique();
        let spread = writes.union(reads).exchange(parts, |n| *n);
        let stored = spread.key_by(|n| *n).arrival_order().scan(|| 0u64, |sum, n, out| { *sum += n; out.push(*sum); });
        let relayed = stored.values().gather(relay);
        #[synced] let votes = relayed.send(front);
        let early = stored.values().gather(nodes);
        let answers = early.union(seen).union(counted).send(front);";

    /// Returns the names of the streams of `text` that have a property.
    fn named(text: &str, has: fn(&Durability, OperatorId) -> bool) -> Vec<String> {
        let program = crate::text::tests::sound(text);
        let durability = Durability::of(&program, &crate::infer(&program).0);
        let found = program.operator_ids().filter(|id| has(&durability, *id));
        found.filter_map(|id| program.operator(id).name.clone()).collect()
    }

    #[test]
    fn volatility_spreads_from_marks_and_timers() {
        assert_eq!(named(STORE, Durability::is_volatile), ["reads", "seen", "beats", "counted"]);
    }

    #[test]
    fn only_the_way_to_lasting_state_is_logged() {
        assert_eq!(named(STORE, Durability::is_logged), ["writes", "spread"]);
    }

    #[test]
    fn exchanges_between_state_and_a_synced_hop_are_synced() {
        assert_eq!(named(STORE, Durability::is_synced), ["relayed", "votes"]);
        assert_eq!(named(STORE, Durability::waits_for_sync), ["relayed"]);
    }

    #[test]
    fn exchanges_beside_state_and_before_ready_are_synced() {
        let receipts = "let copied = spread.gather(relay); #[synced] let receipts = copied.send(front);";
        let synced = named(&format!("{STORE} {receipts} let _ready = early.ready();"), Durability::waits_for_sync);
        assert_eq!(synced, ["relayed", "early", "copied"]);
    }

    #[test]
    fn facts_mean_nothing_at_other_locations() {
        let eager = STORE.replace("durable(lazy)", "durable");
        for has in [Durability::is_volatile, Durability::is_logged, Durability::is_synced] {
            assert_eq!(named(&eager, has), [""; 0]);
        }
    }
}
