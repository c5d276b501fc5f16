//! Rate analysis: the number of elements that each stream carries per unit of workload.
//!
//! The analysis visits the strongly connected components of the dataflow graph in topological order. Within a cycle it iterates the
//! transfer functions of `rule.rs` and `cases/` to their least fixed point. If the rates diverge, it cuts the cycle and records an
//! assumption.

use crate::annotations::{Annotations, Unit};
use crate::bytes::{Size, fit_enums, sizes};
use crate::cases::Traffic;
use crate::graph::components;
use crate::limits::{CASE_ROUNDS_MAX, CYCLE_CHANGE_MIN, CYCLE_RATE_MAX, CYCLE_ROUNDS_MAX, RATE_TOLERANCE};
use crate::rule::Rules;
use crate::{Assumption, Profile};
use serde::Serialize;
use std::collections::{BTreeMap, BTreeSet};
use suki_ir::check::Vocabulary;
use suki_ir::{Kind, Op, OperatorId, Program, Stream};

/// A number of elements per unit of workload.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize)]
pub struct Rate {
    /// The sum over all members of the location.
    pub total: f64,
    /// The rate at the hottest member, summed over its partitions.
    pub hottest: f64,
}

impl Rate {
    /// The rate of an idle stream.
    pub const ZERO: Rate = Rate { total: 0.0, hottest: 0.0 };

    /// Returns the effective number of members: how many would carry the total if each had the rate of the hottest.
    pub fn members(self) -> f64 {
        if self.hottest > 0.0 { (self.total / self.hottest).max(1.0) } else { 1.0 }
    }

    /// Returns the total rate, raised to a tiny positive value if necessary so that it is safe to divide by.
    pub fn messages(self) -> f64 {
        self.total.max(1e-9)
    }

    pub(crate) fn plus(self, other: Rate) -> Rate {
        Rate { total: self.total + other.total, hottest: self.hottest + other.hottest }
    }

    pub(crate) fn min(self, other: Rate) -> Rate {
        Rate { total: self.total.min(other.total), hottest: self.hottest.min(other.hottest) }
    }

    pub(crate) fn times(self, factor: f64) -> Rate {
        Rate { total: self.total * factor, hottest: self.hottest * factor }
    }
}

/// The rates and element sizes of all streams of a program.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Rates {
    /// The rate of each operator's result. It is 0 for singletons and optionals.
    pub by_operator: Vec<Rate>,
    /// The encoded size of one element of each operator's result, including the ids that a network operator adds or removes.
    pub bytes: Vec<f64>,
    /// The assumptions made for values that are neither declared nor measured.
    pub assumptions: Vec<Assumption>,
    /// The elements per second that timers cause without any requests, if the program has timers.
    #[serde(skip)]
    pub of_timers: Option<Box<Rates>>,
}

impl Rates {
    /// Returns the rate of `id`'s result.
    pub fn of(&self, id: OperatorId) -> Rate {
        self.by_operator[id.index()]
    }
}

/// Computes the rates and sizes of all streams of `program`. Measured values override declared ones, which override derived ones.
///
/// `streams` must come from [`suki_ir::infer`]. The unit of workload is one element at each driven input. Timers do not depend on the
/// workload, so their rate is 0, and [`Rates::of_timers`] has their elements. A `demux` to a cluster is assumed to send everything to one member, the leader, unless it is
/// `#[balanced]`. Rates in a cycle are the least fixed point; if they diverge, the feedback is assumed to be empty in steady state. A
/// rate in a loop is the sum over all rounds. Closures are read to find the variants that each variant of their input causes.
///
/// Programs with the same items can share a `vocabulary`.
pub fn rates(program: &Program, streams: &[Stream], vocabulary: &Vocabulary, profile: &Profile) -> Rates {
    let stated = Annotations::of(program, profile, Unit::Workload);
    let rules = Rules::new(program, streams, &stated);
    let dependencies =
        program.operator_ids().map(|id| Vec::from_iter(rules.dependencies(id).into_iter().map(OperatorId::index)));
    let order = components(&Vec::from_iter(dependencies));
    let (mut traffic, cut) = solve(&rules, &order, 1.0);
    // Conditional replies share the requests that the other replies leave unanswered.
    let excess = rules.excess_replies(&|id| traffic.of(id));
    if excess > RATE_TOLERANCE {
        let (certain, _) = solve(&rules, &order, 0.0);
        let unanswered = -rules.excess_replies(&|id| certain.of(id));
        if unanswered > RATE_TOLERANCE {
            (traffic, _) = solve(&rules, &order, unanswered / (unanswered + excess));
        }
    }
    let mut sizes = sizes(program, streams, vocabulary, &stated, &traffic, &order);
    fit_enums(&mut sizes, (program, streams, vocabulary), &stated, &traffic.rates);
    let assumptions = assumptions(&rules, &traffic.rates, &sizes, &cut, excess.abs() < RATE_TOLERANCE);
    let bytes = Vec::from_iter(sizes.iter().map(|size| size.bytes));
    let has_timers = program.operators.iter().any(|it| matches!(it.op, Op::Interval { .. } | Op::Random { .. }));
    let of_timers = has_timers.then(|| {
        let stated = Annotations::of(program, profile, Unit::IdleMillisecond);
        let per_ms = solve(&Rules::new(program, streams, &stated), &order, 0.0).0.rates;
        let by_operator = per_ms.into_iter().map(|rate| rate.times(1e3)).collect();
        Box::new(Rates { by_operator, bytes: bytes.clone(), assumptions: Vec::new(), of_timers: None })
    });
    Rates { by_operator: traffic.rates, bytes, assumptions, of_timers }
}

/// Computes the rates of all components in `order`, if this share of the conditional replies is sent. Also returns the cut streams.
fn solve<'a>(rules: &'a Rules<'a>, order: &[Vec<usize>], reply_share: f64) -> (Traffic<'a>, BTreeSet<OperatorId>) {
    let (mut traffic, mut cut) = (Traffic::new(rules, reply_share), BTreeSet::new());
    for component in order {
        if !find_fixed_point(rules, component, &mut traffic) {
            cut.extend(cut_cycles(rules, component, &mut traffic));
        }
    }
    (traffic, cut)
}

/// Iterates the rates of one component, starting from zero, until they converge. Returns `false` if they diverge.
fn find_fixed_point(rules: &Rules, component: &[usize], traffic: &mut Traffic) -> bool {
    let first = OperatorId::new(component[0]);
    let cyclic = component.len() > 1 || rules.dependencies(first).contains(&first);
    // A loop first converges with its maximum feedback. Rising to that from zero would take one iteration per round.
    let mut is_at_most = cyclic && rules.streams[component[0]].scope.is_some();
    for round in 0..CYCLE_ROUNDS_MAX {
        let mut converged = true;
        for &i in component {
            let id = OperatorId::new(i);
            let most = if is_at_most { rules.feedback_max(id, &|id| traffic.of(id)) } else { None };
            let (change, change_of_cases) = traffic.apply(traffic.evaluate(id, most));
            let total = traffic.of(id).total;
            converged &= change <= CYCLE_CHANGE_MIN * total;
            converged &= change_of_cases <= CYCLE_CHANGE_MIN * total || round >= CASE_ROUNDS_MAX;
            if total > CYCLE_RATE_MAX && cyclic {
                return false;
            }
        }
        if converged && !std::mem::take(&mut is_at_most) || !cyclic {
            return true;
        }
    }
    false
}

/// Computes the rates of a diverging component by cutting each cycle where elements enter it, so that its feedback counts as zero.
/// Returns the streams that were cut.
///
/// The cuts depend only on the graph, so the estimate is independent of the order of the program's lines. An operator is evaluated once
/// all its inputs are known. If no operator is ready, those nearest to an entry of the component are evaluated next.
fn cut_cycles(rules: &Rules, component: &[usize], traffic: &mut Traffic) -> BTreeSet<OperatorId> {
    for i in component {
        traffic.apply(traffic.evaluate(OperatorId::new(*i), Some(Rate::ZERO)));
    }
    let distances = distances(rules, component, &traffic.rates);
    let mut cut: BTreeSet<OperatorId> = BTreeSet::new();
    let mut open: BTreeSet<usize> = component.iter().copied().collect();
    while !open.is_empty() {
        let is_open = |id: &OperatorId| open.contains(&id.index());
        let reads_open = |i: usize| rules.dependencies(OperatorId::new(i)).iter().any(is_open);
        let mut next: Vec<usize> = open.iter().copied().filter(|i| !reads_open(*i)).collect();
        if next.is_empty() {
            let nearest = open.iter().map(|i| distances[i]).min();
            next = open.iter().copied().filter(|i| Some(distances[i]) == nearest).collect();
            let read = next.iter().flat_map(|i| rules.dependencies(OperatorId::new(*i)));
            cut.extend(read.filter(is_open));
        }
        // Open operators still have a rate of 0, including those that are evaluated together in this step.
        let updates = Vec::from_iter(next.iter().map(|i| traffic.evaluate(OperatorId::new(*i), None)));
        for (i, update) in next.into_iter().zip(updates) {
            traffic.apply(update);
            open.remove(&i);
        }
    }
    cut
}

/// Returns for each operator of a component its distance from the nearest operator at which elements enter the component.
fn distances(rules: &Rules, component: &[usize], found: &[Rate]) -> BTreeMap<usize, usize> {
    let reads = |i: usize, which: &dyn Fn(usize) -> bool| {
        rules.dependencies(OperatorId::new(i)).iter().any(|id| which(id.index()))
    };
    // Rates within the component are still 0, so a positive rate comes from outside.
    let enters = |i: &usize| reads(*i, &|input| found[input].total > 0.0);
    let mut distances: BTreeMap<usize, usize> = component.iter().map(|i| (*i, usize::MAX)).collect();
    let mut next: Vec<usize> = component.iter().copied().filter(enters).collect();
    for distance in 0.. {
        if next.is_empty() {
            break;
        }
        distances.extend(next.iter().map(|i| (*i, distance)));
        let follows = |i: &usize| distances[i] == usize::MAX && reads(*i, &|input| next.contains(&input));
        next = component.iter().copied().filter(follows).collect();
    }
    distances
}

fn assumptions(
    rules: &Rules,
    found: &[Rate],
    sizes: &[Size],
    cut: &BTreeSet<OperatorId>,
    answers_once: bool,
) -> Vec<Assumption> {
    let program = rules.program;
    let of = |id: OperatorId| found[id.index()];
    let mut unsized_streams: BTreeSet<OperatorId> = BTreeSet::new();
    for operator in program.operators.iter().filter(|operator| sends_messages(operator.op.kind())) {
        unsized_streams.extend(operator.inputs.first().filter(|id| !sizes[id.index()].known && of(**id).total > 0.0));
    }
    let (consumers, roles) = (program.consumers(), suki_ir::barrier::roles(program));
    let mut assumptions = Vec::new();
    // The author can declare nothing about the operators of a barrier.
    for id in program.operator_ids().filter(|id| roles[id.index()] == suki_ir::barrier::Role::Ordinary) {
        let size = sizes[id.index()].bytes;
        let said = [
            rules.assumed(id, &of, answers_once).map(str::to_string),
            (rules.is_charged_to_one(id) && of(id).total > 0.0)
                .then(|| "assumed to send everything to one member; #[balanced] declares an even spread".to_string()),
            (cut.contains(&id) && of(id).total > 0.0).then(|| {
                "assumed to feed nothing back into its cycle in steady state, because the rate would grow with each \
                 round; set #[rate] on the streams of the cycle"
                    .to_string()
            }),
            unsized_streams
                .contains(&id)
                .then(|| format!("assumed to be {size:.0} bytes when encoded; set with #[bytes]")),
        ];
        assumptions.extend(said.into_iter().flatten().map(|said| Assumption::about(program, &consumers, id, &said)));
    }
    assumptions
}

fn sends_messages(kind: Kind) -> bool {
    matches!(kind, Kind::Hop | Kind::Move | Kind::Sink)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{Fixture, rate, said, voting, voting_plan};
    use suki_ir::Fact;

    const SCAN: &str = "scan(|| 0, |_, x, out| out.push(x))";

    #[test]
    fn rates_propagate_through_operator_chains() {
        let check = |chain: &str, expect: Rate| {
            let fixture = Fixture::server(&format!("cluster c[3]; let last = requests.{chain};"));
            assert_eq!(["requests", "last"].map(|name| fixture.rate(name)), [rate(1.0, 1.0), expect], "{chain}");
        };
        check(&format!("map(|x| x).key_by(|x| x.1).arrival_order().{SCAN}.values().unique()"), rate(1.0, 1.0));
        check("broadcast(c)", rate(3.0, 1.0));
        check("demux(c)", rate(1.0, 1.0));
        check("broadcast(c).filter(|x| x)", rate(3.0, 1.0));
        check("broadcast(c).send(p)", rate(3.0, 3.0));
        check("broadcast(c).broadcast(c)", rate(9.0, 3.0));
        check("broadcast(c).send(p).quorum(|x| *x, 3)", rate(1.0, 1.0));
        check("broadcast(c).map(|x| x).send(p).map(|x| x).quorum(|x| *x, 2)", rate(1.0, 1.0));
        check("broadcast(c).demux(c)", rate(3.0, 3.0));
    }

    #[test]
    fn facts_propagate_upstream_within_a_let() {
        let check = |fact: &str, chain: &str, expect: &[Rate]| {
            let fixture = Fixture::server(&format!("cluster c[3]; #[{fact}] let last = requests.{chain};"));
            assert_eq!(fixture.rates().by_operator[fixture.id("requests").index() + 1..], *expect, "{chain}");
        };
        check("rate(0.5)", "map(|x| x)", &[rate(0.5, 0.5)]);
        check("rate(0.3)", "filter(|x| x).broadcast(c)", &[rate(0.3 / 3.0, 0.3 / 3.0), rate(0.3, 0.3 / 3.0)]);
        check("rate(1.5)", "broadcast(c).filter(|x| x)", &[rate(3.0, 1.0), rate(1.5, 0.5)]);
        check("selectivity(0.25)", "filter(|x| x).map(|x| x)", &[rate(0.25, 0.25), rate(0.25, 0.25)]);
        check("balanced", "demux(c).map(|x| x)", &[rate(1.0, 1.0 / 3.0), rate(1.0, 1.0 / 3.0)]);
        let round_trip = format!("broadcast(c).{SCAN}.send(p)");
        check("selectivity(0.5)", &round_trip, &[rate(3.0, 1.0), rate(1.5, 0.5), rate(1.5, 1.5)]);
    }

    #[test]
    fn measured_overrides_declared_overrides_assumed() {
        let [mut assumed, declared] =
            ["", "#[rate(0.5)]"].map(|fact| Fixture::server(&format!("{fact} let kept = requests.filter(|x| x);")));
        let kept = assumed.id("kept");
        assert_eq!([assumed.rate("kept").total, declared.rate("kept").total], [1.0, 0.5]);
        assumed.program.operators[kept.index()].name = None;
        assert_eq!(
            said(&assumed.rates().assumptions),
            ["filter: assumed to yield one output per input; set with #[selectivity] or #[rate]"]
        );
        assert!(said(&declared.rates().assumptions).is_empty());
        let profile = Profile::parse("[streams]\nkept = { rate = 0.25, bytes = 7 }").unwrap();
        let found = rates(&declared.program, &declared.streams, &Vocabulary::of(&declared.program), &profile);
        assert_eq!((found.of(kept).total, found.bytes[kept.index()]), (0.25, 7.0));
    }

    #[test]
    fn clients_that_choose_a_member_are_charged_to_one() {
        let mut fixture = Fixture::untyped(r#"cluster c[3]; let chosen = clients.input::<u64>("in").demux(c);"#);
        let expect = ["demux `chosen`: assumed to send everything to one member; #[balanced] declares an even spread"];
        assert_eq!(said(&fixture.rates().assumptions), expect);
        fixture.declare("chosen", Fact::Balanced);
        assert!(said(&fixture.rates().assumptions).is_empty());
    }

    fn of_text(text: &str) -> Fixture {
        Fixture::of(&format!("process a; cluster b[4]; external clients;\n{text}"))
    }

    #[test]
    fn round_robin_gives_members_equal_shares() {
        let text = |deal: &str| {
            format!(
                "let asked = clients.input::<u64>(\"asked\").send(a).arrival_order();
                 let work = asked{deal};
                 clients.output(\"out\", work);"
            )
        };
        assert_eq!(of_text(&text(".round_robin(b)")).rate("work"), rate(1.0, 0.25));
        let named = ".map(|(client, n)| (MemberId::<b>::new(0), (client, n))).demux(b)";
        assert_eq!(of_text(&text(named)).rate("work"), rate(1.0, 1.0));
    }

    #[test]
    fn join_with_a_constant_table_preserves_the_rate() {
        let found = of_text(
            "tick t at a;
             let asked = clients.input::<u64>(\"asked\").send(a).map(|(client, n)| (n, client));
             let table = a.source_iter(|| 0..9u64).filter(|n| *n > 1).map(|n| (n, n));
             let outside = table.join(asked);
             let kept = asked.batch(t).join(table.batch(t).persist());
             let once = asked.batch(t).join(table.batch(t));",
        );
        assert_eq!(["outside", "kept", "once"].map(|name| found.rate(name).total), [1.0, 1.0, 0.0]);
    }

    #[test]
    fn join_with_a_keyed_snapshot_preserves_the_rate() {
        let found = of_text(
            "tick t at a;
             let asked = clients.input::<u64>(\"asked\").send(a);
             #[rate(0.01)] let told = clients.input::<u64>(\"told\").send(a);
             let counts = told.key_by(|(client, _)| *client).count().snapshot(t).entries();
             let answers = asked.batch(t).join(counts);
             clients.output(\"out\", answers.map(|(client, (_, n))| (client, n)).all_ticks());",
        );
        assert_eq!(["counts", "answers"].map(|name| found.rate(name).total), [0.01, 1.0]);
    }

    #[test]
    fn tick_operators_derive_their_rates_from_batches() {
        let fixture = Fixture::server(
            "tick t at p; let batch = requests.batch(t); let count = batch.count(); let top = batch.max();
            let crossed = batch.cross_singleton(count);
            let none = batch.filter_if_none(top); let some = batch.filter_if_some(top);
            let values = count.all_ticks(); let unpacked = count.flat_map(|x| x);
            let idle = p.interval(20ms);",
        );
        assert_eq!(["count", "none", "idle"].map(|name| fixture.rate(name).total), [0.0; 3]);
        assert_eq!(["crossed", "some", "values", "unpacked"].map(|name| fixture.rate(name).total), [1.0; 4]);
        assert_eq!(said(&fixture.rates().assumptions).len(), 4);
    }

    #[test]
    fn cycles_converge_or_are_cut() {
        let gain = |selectivity: f64| {
            let mut fixture = Fixture::server("let all = requests.union(back); let back = all.filter(|x| x);");
            fixture.declare("back", Fact::Selectivity(selectivity));
            (fixture.rate("all").total, said(&fixture.rates().assumptions))
        };
        assert!((gain(0.5).0 - 2.0).abs() < 1e-4);
        assert!((gain(0.9).0 - 10.0).abs() < 1e-4);
        assert_eq!(gain(0.0), (1.0, vec![]));
        for endless in [1.0, 3.0] {
            let (total, said) = gain(endless);
            assert_eq!(total, 1.0);
            assert!(said[0].starts_with("filter `back`: assumed to feed nothing back"), "{said:?}");
        }
    }

    /// Compares several orders of the lines of one program.
    #[test]
    fn the_order_of_lines_does_not_matter() {
        let lines = [
            "let asked: (ClientId, u64) = clients.input::<u64>(\"asked\").send(a);",
            "let all: (ClientId, u64) = asked.union(again.map(|(_, n)| n));",
            "let told: (ClientId, u64) = all.broadcast(b);",
            "let again: (MemberId<b>, (ClientId, u64)) = told.map(|(c, n)| (c, n + 1)).send(a);",
        ];
        for order in [[0, 1, 2, 3], [2, 3, 0, 1], [3, 2, 1, 0], [1, 3, 0, 2]] {
            let text = order.map(|line| lines[line]).join("\n");
            let fixture = Fixture::of(&format!(
                "process a; cluster b[3]; external clients; {text} clients.output(\"out\", all);"
            ));
            let found = ["asked", "all", "told", "again"].map(|name| fixture.rate(name));
            assert_eq!(found, [rate(1.0, 1.0), rate(1.0, 1.0), rate(3.0, 1.0), rate(3.0, 3.0)], "{order:?}");
        }
    }

    #[test]
    fn an_idle_cycle_needs_no_assumption() {
        let fixture = Fixture::server("let all = p.interval(20ms).union(back); let back = all.filter(|x| x);");
        assert_eq!(fixture.rate("back"), Rate::ZERO);
        assert!(said(&fixture.rates().assumptions).is_empty());
    }

    #[test]
    fn plans_have_the_rates_of_their_sources() {
        let output = |fixture: &Fixture| fixture.rates().by_operator.last().copied();
        assert_eq!(output(&voting()), Some(rate(1.0, 1.0)));
        assert_eq!(output(&voting_plan(4)), output(&voting()));
    }
}
