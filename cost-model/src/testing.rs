//! A builder for test programs and plans, which adds operators directly and bypasses the parser.

use crate::{Assumption, Estimate, Flush, Operators, Profile, Rate, Rates, Target, estimate, rates};
use suki_ir::{
    Affinity, AffinityKind, Closure, Constant, Fact, Location, LocationId, LocationKind, Op, Operator, OperatorId,
    Order, Program, Retries, Shape, Span, Stream, Tick, TickId, Ty,
};

/// A program under construction. Its streams have the locations and shapes that inference would give them, but no types.
#[derive(Clone, Default)]
pub(crate) struct Draft {
    pub program: Program,
    pub streams: Vec<Stream>,
}

/// Returns a placeholder closure with no declared cost.
pub(crate) fn f() -> Closure {
    Closure::from_canonical("| x | x", Span::NONE)
}

pub(crate) fn scan() -> Op {
    Op::Scan { init: f(), step: f() }
}

pub(crate) fn quorum(members: u32) -> Op {
    Op::Quorum { key: f(), count: Constant::from_canonical("N", Span::NONE), members, until: None }
}

pub(crate) fn send(to: LocationId) -> Op {
    Op::Send { to, key: None }
}

pub(crate) fn broadcast(to: LocationId) -> Op {
    Op::Broadcast { to, key: None }
}

pub(crate) fn demux(to: LocationId) -> Op {
    Op::Demux { to, key: None }
}

/// Returns a target whose machines have 5 % of a core each, with the fixed prices that tests rely on.
pub(crate) fn cluster() -> Target {
    let mut target = Target::shipped("emulated-cluster").expect("it is shipped");
    (target.link.write_ns, target.link.read_ns, target.link.idle) = (1_900.0, 350.0, None);
    target.runtime = crate::Runtime::default();
    target.operators = Operators {
        stateless_ns: 5.0,
        hash_ns: 40.0,
        scan_ns: 40.0,
        tick_ns: 10.0,
        disk_ns: 1_300.0,
        ..target.operators
    };
    target
}

impl Draft {
    /// Returns a program with only clients and one input of theirs, and that input.
    pub fn with_input() -> (Self, OperatorId) {
        let mut draft = Self::default();
        draft.location("clients", LocationKind::External);
        let input = draft.input();
        (draft, input)
    }

    pub fn location(&mut self, name: &str, kind: LocationKind) -> LocationId {
        let id = LocationId::new(self.program.locations.len());
        self.program.locations.push(Location::new(name, kind));
        id
    }

    pub fn process(&mut self, name: &str) -> LocationId {
        self.location(name, LocationKind::Process)
    }

    pub fn cluster(&mut self, name: &str, members: u32) -> LocationId {
        let count = Constant::from_canonical(members.to_string(), Span::NONE);
        self.location(name, LocationKind::Cluster { count, members })
    }

    pub fn helper(&mut self, name: &str, of: LocationId, parts: u32) -> LocationId {
        self.location(name, LocationKind::Helper { of, parts })
    }

    pub fn tick(&mut self, name: &str, at: LocationId) -> TickId {
        let id = TickId::new(self.program.ticks.len());
        self.program.ticks.push(Tick::new(name, at));
        id
    }

    pub fn fuse(&mut self, locations: &[LocationId]) {
        self.program.affinities.push(Affinity {
            kind: AffinityKind::Fuse,
            locations: locations.to_vec(),
            span: Span::NONE,
        });
    }

    /// Adds an operator. Its result is at the destination of a network operator or exchange, and otherwise at its first input.
    pub fn op(&mut self, op: Op, inputs: &[OperatorId]) -> OperatorId {
        let id = OperatorId::new(self.program.operators.len());
        let input = inputs.first().filter(|input| input.index() < self.streams.len());
        let (at, clock) = input
            .map_or((LocationId(0), None), |input| (self.streams[input.index()].at, self.streams[input.index()].clock));
        let at = match &op {
            Op::Output { .. } => at,
            op => op.target().or(op.stands_at()).unwrap_or(at),
        };
        let (clock, shape) = match &op {
            Op::Batch(tick) => (Some(*tick), Shape::Collection),
            Op::AllTicks => (None, Shape::Collection),
            Op::Fold { .. } | Op::Count | Op::UnwrapOr => (clock, Shape::Singleton),
            Op::Max | Op::Last => (clock, Shape::Optional),
            _ => (clock, Shape::Collection),
        };
        self.program.operators.push(Operator::new(op, inputs.to_vec()));
        let (order, retries) = (Order::None, Retries::ExactlyOnce);
        self.streams.push(Stream {
            scope: None,
            at,
            clock,
            shape,
            atomic: None,
            order,
            retries,
            lossy: false,
            element: Ty::Unknown,
        });
        id
    }

    pub fn ops(&mut self, ops: impl IntoIterator<Item = Op>, from: OperatorId) -> OperatorId {
        ops.into_iter().fold(from, |input, op| self.op(op, &[input]))
    }

    pub fn input(&mut self) -> OperatorId {
        let element = Closure::from_canonical("T", Span::NONE);
        self.op(Op::Input { port: "in".to_string(), element, at: LocationId(0) }, &[])
    }

    pub fn output(&mut self, from: OperatorId) -> OperatorId {
        self.op(Op::Output { port: "out".to_string(), to: LocationId(0) }, &[from])
    }

    /// Returns the id that an operator will get after `operators` others have been added, for use as a forward reference.
    pub fn later(&self, operators: usize) -> OperatorId {
        OperatorId::new(self.program.operators.len() + operators)
    }

    pub fn name(&mut self, id: OperatorId, name: &str) -> OperatorId {
        self.program.operators[id.index()].name = Some(name.to_string());
        id
    }

    pub fn fact(&mut self, id: OperatorId, fact: Fact) {
        self.program.operators[id.index()].facts.push(fact);
    }

    pub fn rates(&self) -> Rates {
        rates(&self.program, &self.streams, &Profile::default())
    }

    pub fn rate(&self, id: OperatorId) -> Rate {
        self.rates().of(id)
    }

    pub fn estimate(&self, target: &Target, flush: Flush) -> Estimate {
        estimate(&self.program, &self.streams, &Profile::default(), target, flush)
    }
}

/// Returns the text of all assumptions except those about sizes.
pub(crate) fn said(assumptions: &[Assumption]) -> Vec<String> {
    assumptions.iter().map(ToString::to_string).filter(|said| !said.contains("bytes")).collect()
}

pub(crate) fn rate(total: f64, hottest: f64) -> Rate {
    Rate { total, hottest }
}

/// Returns the voting program, in which `leader` counts the votes of three participants.
pub(crate) fn voting() -> Draft {
    voting_with(|_, leader| (vec![send(leader)], send(leader)))
}

/// Returns a plan for the voting program. The leader only relays, and a helper with `parts` partitions broadcasts, counts and replies.
pub(crate) fn voting_plan(parts: u32) -> Draft {
    voting_with(|draft, leader| {
        let fan = draft.helper("fan", leader, parts);
        (vec![send(leader), Op::Exchange { to: fan, key: f() }], Op::Send { to: fan, key: Some(f()) })
    })
}

/// Builds the voting program with the channels of its requests and of its votes, which `channels` returns for the leader.
fn voting_with(channels: impl FnOnce(&mut Draft, LocationId) -> (Vec<Op>, Op)) -> Draft {
    let (mut draft, input) = Draft::with_input();
    let (leader, participants) = (draft.process("leader"), draft.cluster("participants", 3));
    let (forth, back) = channels(&mut draft, leader);
    let requests = draft.ops(forth, input);
    let votes = draft.ops([Op::Map(f()), broadcast(participants), Op::Map(f()), back], requests);
    let ready = draft.ops([quorum(3), Op::Map(f())], votes);
    let left = draft.op(Op::Map(f()), &[requests]);
    let joined = draft.op(Op::Join { until: None }, &[left, ready]);
    let replies = draft.op(Op::Map(f()), &[joined]);
    draft.output(replies);
    draft
}
