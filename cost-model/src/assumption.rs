//! Assumptions that the model makes about values that are neither declared nor measured.

use crate::charge::Costs;
use crate::limits::FIXED_SHARE_MAX;
use crate::{Profile, Rates};
use serde::Serialize;
use std::fmt;
use suki_ir::{LocationKind, Op, OperatorId, Program};

/// The text between the number of unpriced closures and their list.
const UNPRICED: &str = "without #[cost_ns], priced at 0: ";

/// The assumption about an input without requests. No run of the workload can replace it.
pub(crate) const UNDRIVEN: &str = "assumed to be rare, because the workload does not drive it; set with #[rate]";

/// The number of unpriced closures that are named.
const NAMED_MAX: usize = 5;

/// The share of the bottleneck's CPU time from which the load of timers is reported.
const TIMER_SHARE_MIN: f64 = 0.1;

/// An assumption, described for the user.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Assumption {
    /// The operator that the assumption applies to.
    pub operator: OperatorId,
    /// The text of the assumption, which also explains how to declare or measure the value.
    pub sentence: String,
}

impl Assumption {
    /// Creates an assumption whose text is `sentence`, prefixed with a description of operator `id`.
    ///
    /// `consumers` must be the result of [`Program::consumers`].
    pub(crate) fn about(program: &Program, consumers: &[Vec<OperatorId>], id: OperatorId, sentence: &str) -> Self {
        Self { operator: id, sentence: format!("{}: {sentence}", describe(program, consumers, id)) }
    }

    /// Returns whether this is a guess at the rate that a stream has under the workload.
    pub fn guesses_rate(&self) -> bool {
        ["#[rate]", "#[selectivity]"].iter().any(|fact| self.sentence.contains(fact))
            && !self.sentence.ends_with(UNDRIVEN)
    }

    /// Returns whether this is a guess at the size of a stream's elements.
    pub fn guesses_size(&self) -> bool {
        self.sentence.contains("#[bytes]")
    }

    /// Returns whether this is the list of unpriced closures. An estimate has at most one.
    pub fn lists_closures(&self) -> bool {
        self.sentence.contains(UNPRICED)
    }
}

/// Returns the share of the CPU time of `role` that the elements of timers are assumed to take, if it is significant.
pub(crate) fn heavy_timers(costs: &Costs, role: usize) -> Option<Assumption> {
    let charges = Vec::from_iter(costs.timer_charges().into_iter().filter(|it| costs.roles.role(it.at) == Some(role)));
    let ns_per_s: f64 = charges.iter().map(|it| costs.at_instance(it) * it.each.hottest_ns).sum();
    let share = ns_per_s / 1e9 / costs.target.machine.process_share();
    let operator = charges.first().filter(|_| share > TIMER_SHARE_MIN)?.operator;
    let name = &costs.roles.roles[role].name;
    let is_placed = costs.program.locations.iter().any(|it| matches!(it.kind, LocationKind::Helper { .. }));
    let place = format!("`{name}`{}", if is_placed { "" } else { " as written" });
    let load = match share < FIXED_SHARE_MAX {
        true => format!("timers take {:.0} % of {place} at any load", 100.0 * share),
        false => format!("timers alone overload {place}, so its throughput means nothing"),
    };
    let sentence = format!("{load}; use longer periods, or fewer shards");
    Some(Assumption { operator, sentence })
}

/// Returns the assumption that closures add nothing to the price of their operators, and names those that run most often.
///
/// It is reported if the profile has no CPU times, and a closure that runs for requests has no `#[cost_ns]`.
pub(crate) fn unpriced_closures(program: &Program, rates: &Rates, profile: &Profile) -> Option<Assumption> {
    let calls = |id: &OperatorId| program.operator(*id).inputs.iter().map(|it| rates.of(*it).total).sum::<f64>();
    let added = Vec::from_iter(suki_ir::locks::Wiring::all(program).iter().flat_map(suki_ir::locks::Wiring::added));
    let is_unpriced = |id: &OperatorId| {
        let op = &program.operator(*id).op;
        // The keys of network operators are the plan's own, and have a price.
        calls(id) > 0.0
            && op.target().is_none()
            && !op.closures().is_empty()
            && !op.states_cost()
            && !added.contains(id)
    };
    let mut unpriced: Vec<OperatorId> = program.operator_ids().filter(is_unpriced).collect();
    let has_times = profile.hash_ns.is_some() || profile.streams.values().any(|it| !it.cpu_ns.is_empty());
    let operator = *unpriced.first().filter(|_| !has_times)?;
    unpriced.sort_by(|one, other| calls(other).total_cmp(&calls(one)));
    let consumers = program.consumers();
    let mut names: Vec<String> = unpriced.iter().take(NAMED_MAX).map(|id| describe(program, &consumers, *id)).collect();
    names.extend((unpriced.len() > NAMED_MAX).then(|| "..".into()));
    let noun = if unpriced.len() == 1 { "closure" } else { "closures" };
    Some(Assumption { operator, sentence: format!("{} {noun} {UNPRICED}{}", unpriced.len(), names.join(", ")) })
}

impl fmt::Display for Assumption {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.sentence)
    }
}

/// Describes an operator by its name and its `let`, or else by the nearest `let` or output downstream.
fn describe(program: &Program, consumers: &[Vec<OperatorId>], id: OperatorId) -> String {
    let name = program.operator(id).op.name();
    if let Some(stream) = &program.operator(id).name {
        return format!("{name} `{stream}`");
    }
    let next = |at: &OperatorId| consumers[at.index()].first().copied();
    // The bound ensures termination on a cycle of unnamed operators.
    for at in std::iter::successors(next(&id), next).take(program.operators.len()) {
        if let Some(stream) = &program.operator(at).name {
            return format!("{name} in `{stream}`");
        }
        if let Op::Output { port, .. } = &program.operator(at).op {
            return format!("{name} before output \"{port}\"");
        }
    }
    name.to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_busy_closures_without_a_cost_are_named_and_the_busiest_comes_first() {
        let fixture = crate::testing::Fixture::of(
            r#"process p; external clients;
            let first = clients.input::<u64>("in").send(p).map(|(client, n)| (client, n + 1));
            #[rate(3.0)] let priced = first.flat_map(#[cost_ns(50)] |pair| [pair; 3]);
            #[rate(0.0)] let rare = priced.filter(|(_, n)| *n == 0);
            let idle = rare.map(|(client, n)| (client, n + 2));
            clients.output("out", idle);"#,
        );
        let found = unpriced_closures(&fixture.program, &fixture.rates(), &Profile::default()).expect("two have none");
        assert_eq!(found.sentence, "2 closures without #[cost_ns], priced at 0: filter `rare`, map `first`");
        assert!(found.lists_closures());
    }
}
