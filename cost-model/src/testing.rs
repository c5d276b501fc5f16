//! The programs, plans and targets that tests share.

use crate::{Assumption, Estimate, Flush, Operators, Profile, Rate, Rates, Target, estimate, rates};
use suki_ir::check::Vocabulary;
use suki_ir::{Fact, OperatorId, Program, Stream, Ty};

/// A program with its streams.
pub(crate) struct Fixture {
    pub program: Program,
    pub streams: Vec<Stream>,
}

impl Fixture {
    /// Parses a program and infers its streams. Only the syntax must be valid.
    #[track_caller]
    pub fn of(text: &str) -> Self {
        let (program, diagnostics) = suki_ir::parse(text);
        assert_eq!(diagnostics, [], "{text}");
        Self { streams: suki_ir::infer(&program).0, program }
    }

    /// Returns a program with `clients` whose types are erased, so that all elements have the default size.
    #[track_caller]
    pub fn untyped(statements: &str) -> Self {
        let mut fixture = Self::of(&format!("external clients; {statements}"));
        fixture.streams.iter_mut().for_each(|stream| stream.element = Ty::Unknown);
        fixture
    }

    /// Returns an untyped program in which `statements` may read `requests`, a stream of rate 1 at the process `p`.
    #[track_caller]
    pub fn server(statements: &str) -> Self {
        Self::untyped(&format!(r#"process p; let requests = clients.input::<u64>("in").send(p); {statements}"#))
    }

    /// Returns the operator that defines the stream `name`.
    pub fn id(&self, name: &str) -> OperatorId {
        self.program.operator_ids().find(|id| self.program.operator(*id).name.as_deref() == Some(name)).expect(name)
    }

    pub fn declare(&mut self, name: &str, fact: Fact) {
        let id = self.id(name);
        self.program.operators[id.index()].facts.push(fact);
    }

    pub fn rates(&self) -> Rates {
        rates(&self.program, &self.streams, &Vocabulary::of(&self.program), &Profile::default())
    }

    pub fn rate(&self, name: &str) -> Rate {
        self.rates().of(self.id(name))
    }

    pub fn estimate(&self, target: &Target, flush: Flush) -> Estimate {
        estimate(&self.program, &self.streams, &Vocabulary::of(&self.program), &Profile::default(), target, flush)
    }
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

/// Returns the text of all assumptions except those about sizes.
pub(crate) fn said(assumptions: &[Assumption]) -> Vec<String> {
    assumptions.iter().map(ToString::to_string).filter(|said| !said.contains("bytes")).collect()
}

pub(crate) fn rate(total: f64, hottest: f64) -> Rate {
    Rate { total, hottest }
}

const VOTING: &str = r#"process leader; cluster participants[3];
    let requests = clients.input::<u64>("in").send(leader);
    let votes = requests.map(|(_, id)| id).broadcast(participants).map(|id| id).send(leader);
    let ready = votes.quorum(|id| *id, 3);
    let pairs = requests.map(|(client, id)| (id, client)).join(ready.map(|id| (id, ())));
    clients.output("out", pairs.map(|(id, (client, ()))| (client, id)));"#;

/// Returns the voting program, in which `leader` counts the votes of three participants.
pub(crate) fn voting() -> Fixture {
    Fixture::untyped(VOTING)
}

/// Returns a plan for the voting program. The leader only relays, and a helper with `parts` partitions broadcasts, counts and replies.
pub(crate) fn voting_plan(parts: u32) -> Fixture {
    let plan = VOTING.replace("id).send(leader)", "id).send(fan, |x| x.1)");
    let plan = plan.replace("send(leader)", "send(leader).exchange(fan, |x| x.1)");
    Fixture::untyped(&format!("{plan} helper fan of leader[{parts}];"))
}
