//! Decides whether the formula for latency is exact for a program.

use crate::graph::components;
use crate::{Assumption, Rates, Target, clients_differ};
use std::fmt;
use suki_ir::reach::reached;
use suki_ir::{Kind, Location, LocationKind, Op, OperatorId, Program};

/// The reason why the formula can only guess the path of a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Guess {
    /// The members of a cluster are in several regions.
    Members,
    /// There are several locations of clients with different regions, and one lists several.
    Clients,
    /// A channel is on a cycle.
    Cycle,
    /// A reply may wait for a timer.
    Timer,
    /// Requests take paths of different lengths, and some rate is a guess.
    Shares,
}

impl fmt::Display for Guess {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Guess::Members => "a request waits for only some members of a cluster, which are in several regions",
            Guess::Clients => "several kinds of clients are in different lists of regions",
            Guess::Cycle => "a request may pass a channel several times",
            Guess::Timer => "a reply may wait for a timer",
            Guess::Shares => "requests take several paths, whose shares are guesses",
        })
    }
}

impl Guess {
    /// Returns why the latency of `program` is a guess without a trace, or `None` if the formula is exact.
    pub fn of(program: &Program, rates: &Rates, target: &Target) -> Option<Guess> {
        let op = |id: &OperatorId| &program.operator(*id).op;
        let inputs = |id: OperatorId| program.operator(id).inputs.iter().copied();
        let consumers = program.consumers();
        let requests = program.operator_ids().filter(|id| matches!(op(id), Op::Input { .. }));
        let caused = reached(requests, |id| consumers[id.index()].iter().copied());
        let replies = Vec::from_iter(caused.iter().copied().filter(|id| matches!(op(id), Op::Output { .. })));
        let awaited = reached(replies.iter().copied(), inputs);
        let is_hop = |id: &OperatorId| op(id).kind() == Kind::Hop && caused.contains(id) && awaited.contains(id);
        let is_spread = |id: &OperatorId| {
            let mut regions = op(id).target().into_iter().flat_map(|to| program.location(to).wishes.regions());
            regions.next().is_some_and(|first| regions.any(|other| other != first))
        };
        if target.regions.is_some() && awaited.iter().any(|id| is_hop(id) && is_spread(id)) {
            return Some(Guess::Members);
        }
        let has_list = |it: &Location| it.kind == LocationKind::External && it.wishes.regions().count() > 1;
        if target.regions.is_some() && clients_differ(program) && program.locations.iter().any(has_list) {
            return Some(Guess::Clients);
        }
        // The fewest and the most channels on the paths to each operator.
        let mut lengths = vec![[0; 2]; program.operators.len()];
        let dependencies = Vec::from_iter(program.operator_ids().map(|id| inputs(id).map(OperatorId::index).collect()));
        for component in components(&dependencies) {
            if component.len() > 1 && component.iter().any(|at| is_hop(&OperatorId::new(*at))) {
                return Some(Guess::Cycle);
            }
            for id in component.into_iter().map(OperatorId::new) {
                let before =
                    |end: usize| Vec::from_iter(inputs(id).map(|input| lengths[input.index()][end])).into_iter();
                let fewest = if *op(&id) == Op::Union { before(0).min() } else { before(0).max() };
                lengths[id.index()] = [fewest, before(1).max()].map(|it| it.unwrap_or(0) + u32::from(is_hop(&id)));
            }
        }
        if awaited.iter().any(|id| matches!(op(id), Op::Interval { .. } | Op::Random { .. })) {
            return Some(Guess::Timer);
        }
        let mut all = replies.iter().flat_map(|id| lengths[id.index()]);
        let differ = all.next().is_some_and(|first| all.any(|other| other != first));
        (differ && rates.assumptions.iter().any(Assumption::guesses_rate)).then_some(Guess::Shares)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::Fixture;

    #[test]
    fn the_formula_is_exact_only_if_the_text_shows_the_path() {
        let guess = |statements: &str| {
            let fixture = Fixture::server(&format!(r#"{statements} clients.output("out", replies);"#));
            Guess::of(&fixture.program, &fixture.rates(), &Target::shipped("aws-three-regions").unwrap())
        };
        let cluster = |list| format!("#[region({list:?})] cluster c[2]; let replies = requests.broadcast(c).send(p);");
        let paths = |share| {
            format!(
                "process q; {share} let far = requests.filter(|x| x.1 > 5); let replies = requests.union(far.send(q).send(p));"
            )
        };
        assert_eq!([guess(&cluster("a, a")), guess(&paths("#[selectivity(0.3)]"))], [None, None]);
        assert_eq!(guess(&cluster("a, b")), Some(Guess::Members));
        assert_eq!(guess(&paths("")), Some(Guess::Shares));
        assert_eq!(
            guess("process q; let replies = requests.union(replies.send(q).send(p)).unique();"),
            Some(Guess::Cycle)
        );
        assert_eq!(guess("let replies = requests.union(p.interval(5ms).map(|x| reply(x)));"), Some(Guess::Timer));
    }
}
