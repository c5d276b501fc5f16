//! The breakdown of an estimate by operator, and the origin of each operator's rate.

use crate::charge::{Costs, What, sharing};
use crate::role::Roles;
use crate::turn_rate::with_turn_rate;
use crate::{Flush, KeySpread, Profile, Rates, Target};
use serde::Serialize;
use suki_ir::durability::Durability;
use suki_ir::{Fact, OperatorId, Program, Stream};

/// The cost of one operator per unit of workload, summed over all instances. Work at clients is not counted.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize)]
pub struct Share {
    /// The CPU time of the operator itself, at the location of its inputs.
    pub work_ns: f64,
    /// The CPU time for sending its result, at the location of its inputs.
    pub send_ns: f64,
    /// The CPU time for receiving its result at the destination, and for logging it if the destination is durable.
    pub receive_ns: f64,
    /// The number of bytes that it puts on the network.
    pub network_bytes: f64,
}

impl Share {
    /// Returns the total CPU time.
    pub fn total_ns(&self) -> f64 {
        self.work_ns + self.send_ns + self.receive_ns
    }
}

/// The origin of a stream's rate.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum RateSource {
    /// The profile has the rate.
    Measured,
    /// The stream's `let` declares a `rate` or a `selectivity`.
    Stated,
    /// The rate follows from the operator's inputs.
    Derived,
    /// The model makes an assumption about the operator.
    Assumed,
}

impl RateSource {
    /// Returns the name of the variant in lowercase.
    pub fn as_str(self) -> &'static str {
        match self {
            RateSource::Measured => "measured",
            RateSource::Stated => "stated",
            RateSource::Derived => "derived",
            RateSource::Assumed => "assumed",
        }
    }
}

/// Returns the cost of each operator at a throughput of `per_s` units of workload per second.
///
/// The costs add up to the total that [`estimate`](crate::estimate()) charges to all roles.
pub fn shares(
    program: &Program,
    streams: &[Stream],
    rates: &Rates,
    target: &Target,
    flush: Flush,
    per_s: f64,
) -> Vec<Share> {
    let roles = Roles::of(program, streams);
    let connections = &sharing(program, streams, rates, target, flush);
    let keys = &KeySpread::of_plan(program, streams, &suki_ir::check::Vocabulary::of(program), rates, target);
    let durability = &Durability::of(program, streams);
    let costs = Costs { program, streams, rates, target, flush, per_s, roles: &roles, connections, keys, durability };
    let costs = Costs { target: &with_turn_rate(&costs), ..costs };
    let mut shares = vec![Share::default(); program.operators.len()];
    // The step of a `scan` with locks is charged at the operator that has the rate of its events.
    let locked = suki_ir::locks::Wiring::all(program);
    let owner = |id: OperatorId| locked.iter().find(|wiring| wiring.start == id).map_or(id, |wiring| wiring.scan);
    for charge in costs.charges().iter().filter(|charge| roles.role(charge.at).is_some()) {
        let share = &mut shares[owner(charge.operator).index()];
        let to = match charge.what {
            What::Work => &mut share.work_ns,
            What::Send => &mut share.send_ns,
            What::Receive | What::Log => &mut share.receive_ns,
        };
        *to += costs.total_ns(charge) / if charge.is_by_time { per_s } else { 1.0 };
    }
    for id in program.operator_ids() {
        if let (Some(message), Some(input)) = (costs.message(id), program.operator(id).inputs.first()) {
            shares[id.index()].network_bytes = message.bytes * rates.of(*input).total;
        }
    }
    shares
}

/// Returns the origin of the rate of `id`'s result.
pub fn rate_source(program: &Program, profile: &Profile, rates: &Rates, id: OperatorId) -> RateSource {
    let operator = program.operator(id);
    let measured = operator.name.as_ref().and_then(|name| profile.streams.get(name));
    let states = |fact: &Fact| matches!(fact, Fact::Rate(_) | Fact::Selectivity(_));
    if measured.is_some_and(|measured| measured.rate.is_some()) {
        RateSource::Measured
    } else if operator.facts.iter().any(states) {
        RateSource::Stated
    } else if rates.assumptions.iter().any(|assumption| assumption.operator == id) {
        RateSource::Assumed
    } else {
        RateSource::Derived
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Measured;
    use crate::testing::{Fixture, voting, voting_plan};

    fn check(fixture: &Fixture) {
        let target = Target::shipped("loopback").unwrap().durable();
        let (program, streams) = (&fixture.program, &fixture.streams);
        let rates = fixture.rates();
        let roles = Roles::of(program, streams);
        for (flush, per_s) in [(Flush::Each, 1e4), (Flush::Turn, 1e5)] {
            let connections = &sharing(program, streams, &rates, &target, flush);
            let keys = &KeySpread::by_location(program);
            let costs = Costs {
                program,
                streams,
                rates: &rates,
                target: &target,
                flush,
                per_s,
                roles: &roles,
                durability: &Durability::default(),
                connections,
                keys,
            };
            let costs = Costs { target: &with_turn_rate(&costs), ..costs };
            let all_ns = costs.loads().iter().map(|load| load.total_ns + load.total_calls * 1e9 / per_s).sum::<f64>();
            let found = shares(program, streams, &rates, &target, flush, per_s);
            let shares_ns: f64 = found.iter().map(Share::total_ns).sum();
            assert!((all_ns / shares_ns - 1.0).abs() < 1e-9, "{all_ns} {shares_ns}");
        }
    }

    #[test]
    fn shares_add_up() {
        check(&voting());
        check(&voting_plan(3));
    }

    #[test]
    fn bytes_count_all_copies() {
        let fixture = voting();
        let rates = fixture.rates();
        let target = Target::shipped("loopback").unwrap();
        let found = shares(&fixture.program, &fixture.streams, &rates, &target, Flush::Each, 1e4);
        let broadcast = fixture.program.operators.iter().position(|it| it.op.name() == "broadcast").unwrap();
        let input = fixture.program.operators[broadcast].inputs[0].index();
        assert_eq!(found[broadcast].network_bytes, 3.0 * rates.bytes[input]);
    }

    #[test]
    fn measured_rate_overrides_stated_rate() {
        let mut fixture = voting();
        let id = fixture.id("ready");
        let rates = fixture.rates();
        let ask = |fixture: &Fixture, profile: &Profile| rate_source(&fixture.program, profile, &rates, id);
        assert_eq!(ask(&fixture, &Profile::default()), RateSource::Derived);
        fixture.declare("ready", Fact::Rate(1.0));
        assert_eq!(ask(&fixture, &Profile::default()), RateSource::Stated);
        let mut profile = Profile::default();
        profile.streams.insert("ready".into(), Measured { rate: Some(2.0), ..Measured::default() });
        assert_eq!(ask(&fixture, &profile), RateSource::Measured);
    }
}
