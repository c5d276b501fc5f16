//! Unsound variants of rules. The driver takes one beside the table, and the checker must refuse every plan with a choice that only
//! this variant offers. A rule needs no variant if its file of cases has a forged plan.

mod algebra;
mod programs;

use crate::checker::check;
use crate::driver::image;
use crate::runner::choices;
use crate::support::read;
use crate::support::search::Search;
use crate::support::world::by;
use algebra::{
    changed_first, crossing, doubled, doubting, filter_before, flat_map_before, gapped, joined, misread, swapped,
    unadapted, ungrouped, unique_after, uniqued, unordered,
};
use programs::{
    ANSWERS, COPIES, COUNTS, FILTERED, ITEMS, KEYED, LOGGED, LOOP, MEMBERS, NUMBERS, ORDERED, PAIRS, QUEUES, SAYS,
    SHOP, SIZES, STAGES, SUMS, THREE, TICK, TWO, VOTES,
};
use smallvec::smallvec;
use std::collections::BTreeMap;
use suki_cost_model::Target;
use suki_ir::{LocationId, LocationKind, Op, Program, Span};
use suki_optimizer::Constraints;
use suki_optimizer::problem::{IdVec, Plan, SiteId, WayId};
use suki_optimizer::relaxation::{Mask, NsPrices, Relaxation};
use suki_optimizer::saturate::{Saturated, saturate};
use suki_optimizer::score::Tally;
use suki_rewrites::analyses::Encoded;
use suki_rewrites::decode::{Layout, certify, decode};
use suki_rewrites::language::{
    Demand, Derived, GATHER_TOGETHER, Head, Implementation, Need, Node, Offer, PARTITION_TOGETHER,
};
use suki_rewrites::limits::NODES_MAX;
use suki_rewrites::rules::{Apply, Rule};
use suki_rewrites::{Distribution, Key, Logical, Role, encode, rules};

/// A wrong variant of a rule, and a program that it goes wrong in.
struct Mutant {
    rule: &'static str,
    /// What it does.
    wrong: &'static str,
    apply: Apply,
    text: &'static str,
}

const fn placed(
    rule: &'static str,
    wrong: &'static str,
    apply: fn(&Encoded, &Demand) -> Vec<Offer>,
    text: &'static str,
) -> Mutant {
    Mutant { rule, wrong, apply: Apply::Placement(apply), text }
}

const fn derived(
    rule: &'static str,
    wrong: &'static str,
    apply: fn(&mut Encoded, &Node) -> Vec<Derived>,
    text: &'static str,
) -> Mutant {
    Mutant { rule, wrong, apply: Apply::Algebra(apply), text }
}

/// The wrong variants, in the order of the table.
const MUTANTS: &[Mutant] = &[
    derived("fuse-stateless", "the stages the other way round", swapped, STAGES),
    derived("push-down", "any stage crosses", crossing, STAGES),
    derived("push-down-tagged", "what yields two is done by the members", doubled, MEMBERS),
    derived("forget-early", "a scan of what has no order", unordered, ORDERED),
    derived("forget-before-hop", "consecutive numbers are sent as a bag", gapped, NUMBERS),
    derived("project-early", "other parts are kept than are read", misread, STAGES),
    derived("project-before-join", "a value is changed before it is joined", joined::<0>, TWO),
    derived("filter-before-join", "the other side's partners are dropped", joined::<1>, TWO),
    derived("filter-before-map", "the filter is not rewritten", unadapted, FILTERED),
    derived("reorder-joins", "the values are not regrouped", ungrouped, THREE),
    derived("stateless-before-union", "copies are removed from each side", uniqued, COPIES),
    derived("unique-elimination", "there may be copies", doubting, COPIES),
    derived("unique-early", "copies of several streams are removed before they meet", uniqued, COPIES),
    derived("combine-early", "members change what they combine", changed_first, ANSWERS),
    derived("map-across-batch", "two results of one element enter by themselves", flat_map_before, COUNTS),
    derived("filter-across-batch", "what is dropped does not come, and would be spoken of", filter_before, SAYS),
    derived("stateless-across-all-ticks", "what sees the end of a tick leaves it", unique_after, COUNTS),
    placed("implement-source", "a source at a helper", aside, ITEMS),
    placed("implement-region", "a tick group elsewhere than what it takes", apart, TICK),
    placed("implement-stateless", "a key that no closure changes", same_key, STAGES),
    placed("implement-union", "replicas beside what is spread", beside_replicas, TWO),
    placed("implement-join", "any part of one side, any of the other", anywhere::<JOIN>, TWO),
    placed("implement-join-replicated", "neither side is at every part", anywhere::<JOIN>, TWO),
    placed("implement-quorum", "votes wherever they are", anywhere::<QUORUM>, VOTES),
    placed("implement-unique", "copies wherever they are", anywhere::<UNIQUE>, TWO),
    placed("implement-scan", "state for a key on each part", anywhere::<SCAN>, KEYED),
    placed("implement-scan", "entries by what one arm only names so", by_first_field, SHOP),
    placed("implement-arrival-order", "an order for a key on each part", anywhere::<ORDER>, QUEUES),
    placed("implement-whole", "a product on each part", anywhere::<WHOLE>, ORDERED),
    placed("split-merge", "the size of each partition's set", anywhere::<WHOLE>, SIZES),
    placed("implement-running", "a value for a key, of what some part has", of_some, SUMS),
    placed("implement-cross-replicated", "both sides at every part", replicas_twice, ORDERED),
    placed("implement-persist", "every replica writes", replicated::<PERSIST>, TWO),
    placed("split-log", "recovered by account, written otherwise", written_anywhere, LOGGED),
    placed("implement-inspect", "every replica shows", replicated::<INSPECT>, TWO),
    placed("split-by-key", "a part for each client, not for each key", by_client, PAIRS),
    placed("split-stateless-tick", "a tick with state at every partition", at_every_partition, PAIRS),
    placed("implement-sink", "every replica puts out", replicated_sink, TWO),
    placed("refer", "a variable reads its definition where that is not", far_definition, LOOP),
    placed("enter", "every replica sends", replicated_hop, STAGES),
    placed("decouple", "a helper hears every replica", aside_of_replicas, STAGES),
    placed("partition", "every replica spreads", spread_replicas, STAGES),
    placed("gather", "replicas are gathered", gathered_replicas, STAGES),
    placed("replicate", "what is somewhere is everywhere", everywhere, TWO),
    placed("widen", "what is anywhere is where its key says", narrowed, TWO),
];

fn operators<'a>(
    encoded: &'a Encoded,
    demand: &Demand,
) -> Vec<(suki_rewrites::language::LogicalId, &'a Logical, Vec<egg::Id>)> {
    let nodes = encoded.graph[demand.stream].nodes.iter();
    let of_d = nodes.filter_map(|node| match node.head {
        Head::Logical(id) => Some((id, encoded.graph.analysis.payloads.logical(id), node.children.to_vec())),
        _ => None,
    });
    of_d.collect()
}

fn at(encoded: &Encoded, demand: &Demand, distribution: Distribution, stream: egg::Id) -> Need {
    encoded.need(demand.place.role, distribution, stream)
}

const JOIN: u8 = 0;
const QUORUM: u8 = 1;
const UNIQUE: u8 = 2;
const SCAN: u8 = 3;
const ORDER: u8 = 4;
const WHOLE: u8 = 5;
const PERSIST: u8 = 6;
const INSPECT: u8 = 7;

fn is(sort: u8, logical: &Logical) -> bool {
    match sort {
        JOIN => matches!(logical, Logical::Keyed(Op::Join { .. })),
        QUORUM => matches!(logical, Logical::Keyed(Op::Quorum { .. })),
        UNIQUE => matches!(logical, Logical::Keyed(Op::Unique)),
        SCAN => matches!(logical, Logical::Scan { .. }),
        ORDER => matches!(logical, Logical::ArrivalOrder { .. }),
        WHOLE => matches!(logical, Logical::Whole(_)),
        PERSIST => matches!(logical, Logical::Effect { op: Op::PersistTo { .. }, .. }),
        INSPECT => matches!(logical, Logical::Effect { op: Op::Inspect(_), .. }),
        other => panic!("{other} is no sort"),
    }
}

/// The operator on every part of a helper, each with some of the input.
fn anywhere<const SORT: u8>(encoded: &Encoded, demand: &Demand) -> Vec<Offer> {
    let split = demand.place.distribution == Distribution::Any;
    offers(encoded, demand, |logical, children| {
        let some = || children.iter().map(|child| at(encoded, demand, Distribution::Any, *child)).collect();
        (split && is(SORT, logical)).then(some)
    })
}

/// A value for each key, of whatever elements are where it is wanted.
fn of_some(encoded: &Encoded, demand: &Demand) -> Vec<Offer> {
    let by_key = matches!(demand.place.distribution, Distribution::Hash(_));
    offers(encoded, demand, |logical, children| {
        let some = || vec![at(encoded, demand, Distribution::Any, children[0])];
        (by_key && is(WHOLE, logical)).then(some)
    })
}

/// The scan on parts that have the elements of some first fields each, whatever the arms of its step name.
fn by_first_field(encoded: &Encoded, demand: &Demand) -> Vec<Offer> {
    let first = "|x| match &x.1 { Event::Take(y, ..) => y.clone(), Event::More(y, ..) => y.clone() }";
    let key = Key::Closure(suki_ir::Closure::from_canonical(first, Span::NONE));
    let split = demand.place.distribution == Distribution::Any;
    offers(encoded, demand, |logical, children| {
        let by_key = || vec![at(encoded, demand, Distribution::Hash(key.clone()), children[0])];
        (split && is(SCAN, logical)).then(by_key)
    })
}

/// A log that parts recover by account, wherever it is written.
fn written_anywhere(encoded: &Encoded, demand: &Demand) -> Vec<Offer> {
    let by_key = demand.place.distribution == by("1.0");
    offers(encoded, demand, |logical, _| (by_key && matches!(logical, Logical::Source { .. })).then(Vec::new))
}

fn aside(encoded: &Encoded, demand: &Demand) -> Vec<Offer> {
    let solo = matches!(demand.place.role, Role::Solo(..));
    offers(encoded, demand, |logical, _| (solo && matches!(logical, Logical::Source { .. })).then(Vec::new))
}

fn apart(encoded: &Encoded, demand: &Demand) -> Vec<Offer> {
    let Role::Root(domain) = demand.place.role else { return Vec::new() };
    offers(encoded, demand, |logical, children| match logical {
        Logical::Region { batches, .. } => {
            let inputs = children[..batches.len()].iter();
            Some(inputs.map(|stream| encoded.need(Role::Solo(domain, 0), Distribution::One, *stream)).collect())
        }
        _ => None,
    })
}

fn replicated<const SORT: u8>(encoded: &Encoded, demand: &Demand) -> Vec<Offer> {
    let everywhere = demand.place.distribution == Distribution::Any;
    offers(encoded, demand, |logical, children| {
        (everywhere && is(SORT, logical)).then(|| vec![at(encoded, demand, Distribution::Replicated, children[0])])
    })
}

fn offers(
    encoded: &Encoded,
    demand: &Demand,
    needs: impl Fn(&Logical, Vec<egg::Id>) -> Option<Vec<Need>>,
) -> Vec<Offer> {
    let all = operators(encoded, demand).into_iter();
    let offers = all.filter_map(|(id, logical, children)| {
        Some(Offer { means: Implementation::Execute(id), needs: needs(logical, children)?.into() })
    });
    offers.collect()
}

/// Partitions the inputs of a tick group by their senders.
fn by_client(encoded: &Encoded, demand: &Demand) -> Vec<Offer> {
    offers(encoded, demand, |logical, children| {
        let enters = demand.place.role.is_split() && matches!(logical, Logical::Trigger { .. });
        enters.then(|| vec![at(encoded, demand, by("0"), children[0])])
    })
}

/// Runs any tick group at each partition, on whichever elements that has.
fn at_every_partition(encoded: &Encoded, demand: &Demand) -> Vec<Offer> {
    offers(encoded, demand, |logical, children| {
        let needs = match logical {
            Logical::Project { .. } => &children[1..],
            Logical::Region { .. } | Logical::Trigger { .. } => &children[..],
            _ => return None,
        };
        let is_anywhere = demand.place.distribution == Distribution::Any;
        is_anywhere.then(|| needs.iter().map(|stream| demand.beside(*stream)).collect())
    })
}

fn same_key(encoded: &Encoded, demand: &Demand) -> Vec<Offer> {
    let hashed = matches!(demand.place.distribution, Distribution::Hash(_));
    offers(encoded, demand, |logical, children| {
        let one = matches!(logical, Logical::Stateless(stages) if matches!(stages.as_slice(), [Op::Map(_)]));
        (hashed && one).then(|| vec![demand.beside(children[0])])
    })
}

fn beside_replicas(encoded: &Encoded, demand: &Demand) -> Vec<Offer> {
    let any = demand.place.distribution == Distribution::Any;
    offers(encoded, demand, |logical, children| {
        let mut needs: Vec<Need> =
            children.iter().map(|child| at(encoded, demand, Distribution::Any, *child)).collect();
        let first = needs.first_mut()?;
        *first = at(encoded, demand, Distribution::Replicated, first.stream);
        (any && *logical == Logical::Union).then_some(needs)
    })
}

fn replicas_twice(encoded: &Encoded, demand: &Demand) -> Vec<Offer> {
    let any = demand.place.distribution == Distribution::Any;
    offers(encoded, demand, |logical, children| {
        let all = || children.iter().map(|child| at(encoded, demand, Distribution::Replicated, *child)).collect();
        (any && is(WHOLE, logical)).then(all)
    })
}

fn replicas_of(encoded: &Encoded, domain: LocationId, stream: egg::Id) -> Need {
    encoded.need(Role::Split(domain, 0), Distribution::Replicated, stream)
}

fn replicated_sink(encoded: &Encoded, demand: &Demand) -> Vec<Offer> {
    offers(encoded, demand, |logical, children| {
        let domain = encoded.graph[*children.first()?].data.stream().domain;
        matches!(logical, Logical::Sink { .. }).then(|| vec![replicas_of(encoded, domain, children[0])])
    })
}

fn replicated_hop(encoded: &Encoded, demand: &Demand) -> Vec<Offer> {
    let hops = operators(encoded, demand).into_iter().filter_map(|(id, logical, children)| match logical {
        Logical::Hop { from, .. } if !matches!(encoded.program().location(*from).kind, LocationKind::External) => {
            Some(Offer { means: Implementation::Enter(id), needs: smallvec![replicas_of(encoded, *from, children[0])] })
        }
        _ => None,
    });
    hops.collect()
}

fn far_definition(encoded: &Encoded, demand: &Demand) -> Vec<Offer> {
    let Role::Split(domain, _) = demand.place.role else { return Vec::new() };
    let variables = operators(encoded, demand).into_iter().filter_map(|(_, logical, _)| match logical {
        Logical::Variable { origin } => Some(*origin),
        _ => None,
    });
    let definition = |variable| encoded.definition(variable).expect("a definition");
    let offers = variables.map(|variable| Offer {
        means: Implementation::Refer(variable),
        needs: smallvec![encoded.need(Role::Root(domain), Distribution::One, definition(variable))],
    });
    offers.collect()
}

fn aside_of_replicas(encoded: &Encoded, demand: &Demand) -> Vec<Offer> {
    let Role::Solo(domain, _) = demand.place.role else { return Vec::new() };
    vec![Offer { means: Implementation::Move, needs: smallvec![replicas_of(encoded, domain, demand.stream)] }]
}

fn spread_replicas(encoded: &Encoded, demand: &Demand) -> Vec<Offer> {
    let Role::Split(domain, _) = demand.place.role else { return Vec::new() };
    let is_hashed = matches!(demand.place.distribution, Distribution::Hash(_));
    offer_if(is_hashed, Implementation::Move, || replicas_of(encoded, domain, demand.stream))
}

fn gathered_replicas(encoded: &Encoded, demand: &Demand) -> Vec<Offer> {
    let Role::Root(domain) = demand.place.role else { return Vec::new() };
    vec![Offer { means: Implementation::Move, needs: smallvec![replicas_of(encoded, domain, demand.stream)] }]
}

fn everywhere(encoded: &Encoded, demand: &Demand) -> Vec<Offer> {
    let is_replicated = demand.place.distribution == Distribution::Replicated;
    offer_if(is_replicated, Implementation::Widen, || at(encoded, demand, Distribution::Any, demand.stream))
}

fn narrowed(encoded: &Encoded, demand: &Demand) -> Vec<Offer> {
    let is_hashed = matches!(demand.place.distribution, Distribution::Hash(_));
    offer_if(is_hashed, Implementation::Widen, || at(encoded, demand, Distribution::Any, demand.stream))
}

fn offer_if(holds: bool, means: Implementation, need: impl FnOnce() -> Need) -> Vec<Offer> {
    Vec::from_iter(holds.then(|| Offer { means, needs: smallvec![need()] }))
}

/// The table with a wrong rule behind it, under the name of the right one.
fn with(mutant: &Mutant) -> Vec<Rule> {
    let of_table = *rules().iter().find(|rule| rule.name == mutant.rule).expect("a rule of the table");
    let mut all = rules().to_vec();
    // Algebra comes first.
    let wrong = Rule { apply: mutant.apply, armed_by: &[], ..of_table };
    all.insert(0, wrong);
    all
}

/// A plan that has a way: the steps from a sink to its site, and the cheapest of all else.
fn plan_with(relaxation: &Relaxation, cheapest: &IdVec<SiteId, WayId>, way: (SiteId, WayId)) -> Option<Plan> {
    let problem = relaxation.problem;
    let mut from: BTreeMap<SiteId, (SiteId, WayId)> = BTreeMap::new();
    let mut open: std::collections::VecDeque<SiteId> = problem.roots.iter().copied().collect();
    let mut seen: std::collections::BTreeSet<SiteId> = problem.roots.iter().copied().collect();
    while let Some(reader) = open.pop_front() {
        for way in problem.ways(reader) {
            for need in problem.needs(way) {
                if seen.insert(*need) {
                    from.insert(*need, (reader, way));
                    open.push_back(*need);
                }
            }
        }
    }
    let mut ways = cheapest.clone();
    let mut below = way.0;
    while let Some((reader, way)) = from.get(&below) {
        ways[*reader] = *way;
        below = *reader;
    }
    ways[way.0] = way.1;
    let found = relaxation.plan(&ways)?;
    let plain = found.0[way.0] == way.1 && !found.is_cyclic(problem) && relaxation.multiply_placed(&found).is_empty();
    plain.then_some(found)
}

/// Returns whether several partitions send to the process `b` or to one of its helpers.
fn sends_from_parts(plan: &Program) -> bool {
    let (streams, b) = (suki_ir::infer(plan).0, plan.location_named("b"));
    plan.operators.iter().any(|operator| {
        let is_hop = matches!(operator.op, Op::Send { to, .. } if Some(plan.root_of(to)) == b);
        is_hop && plan.parts(streams[operator.inputs[0].index()].at) > 1
    })
}

/// What the checker says of plans with a choice that only the mutant offers: how many were made, and those accepted.
fn plans(mutant: &Mutant) -> (usize, Vec<String>) {
    let mut search = Search::of(mutant.text, "emulated-cluster", 100, &[]);
    let mut wrong =
        saturate(&with(mutant), encode(&search.program, &read(mutant.text).1, Default::default()), NODES_MAX);
    let right = &search.saturated;
    let image = image(&right.encoded, &mut wrong.encoded, mutant.rule);
    let known = choices(&right.encoded, &right.space, |class| image[&class]);
    search.saturated = wrong;
    search.target = Target::shipped("emulated-cluster").expect("it is shipped");
    search.with(|relaxation, roles| {
        let (program, problem) = (&search.program, relaxation.problem);
        let Saturated { encoded, space, derivations, .. } = &search.saturated;
        let plain = NsPrices { host: IdVec::filled(1.0, roles.len()), pool: 0.1, machine: 0.0, cores: 1e-6 };
        let table = relaxation.solve(&relaxation.of_one_part(&plain), &Mask::all(problem), &relaxation.sharing.equal());
        let (mut made, mut accepted) = (0, Vec::new());
        for (site, here) in space.sites.iter().enumerate() {
            for index in 0..here.choices.len() {
                if known.contains(&crate::runner::choice(encoded, space, (site, index), &|class| class)) {
                    continue;
                }
                let Some(way) = problem.choice(site, index) else { continue };
                let Some(found) = plan_with(relaxation, &table.way, way) else { continue };
                let score = Tally::of(problem, &found).score(problem, &Constraints::THROUGHPUT);
                let found = found.selection(problem);
                // A mistake cannot show with one partition, so each helper gets at least two.
                let parts: BTreeMap<Role, u32> =
                    roles.iter().copied().zip(score.parts.iter().map(|parts| (*parts).max(2))).collect();
                let layout = Layout { parts: &parts, fused: &[], rates: &|_| 1.0, piggyback: &[] };
                let decoded = decode(encoded, space, &found, &layout);
                // A plan does not show where an order is discarded. That only makes a difference where partitions send.
                if mutant.rule == "forget-before-hop" && !sends_from_parts(&decoded.program) {
                    continue;
                }
                let certificate = certify(encoded, derivations, space, &found, &decoded);
                made += 1;
                if check(program, &decoded.program, &certificate).is_ok() {
                    accepted.push(decoded.program.to_string());
                }
            }
        }
        (made, accepted)
    })
}

/// The rules whose wrong plans are made elsewhere: in `verification/tests/refused/{channels,siblings}.rs`, and in
/// `optimizer/tests/plans/epochs.rs`.
const FORGED_ELSEWHERE: [&str; 4] = [GATHER_TOGETHER, PARTITION_TOGETHER, "split-epoch", "split-file"];

#[test]
fn the_checker_refuses_a_wrong_plan_of_every_rule() {
    let folder = concat!(env!("CARGO_MANIFEST_DIR"), "/../../rewrites/cases");
    for Rule { name, .. } in rules() {
        let cases = std::fs::read_to_string(format!("{folder}/{name}.toml")).expect("every rule has a file of cases");
        let has_mutant = MUTANTS.iter().any(|mutant| mutant.rule == *name);
        let is_covered = cases.contains(" refusal = ")
            || cases.contains("\nrefusal = ")
            || has_mutant
            || FORGED_ELSEWHERE.contains(name);
        assert!(is_covered, "{name}.toml needs a case with a `refusal`");
    }
}

#[test]
fn every_mutant_is_killed() {
    let mut faults = Vec::new();
    for mutant in MUTANTS {
        let (made, accepted) = plans(mutant);
        println!("{}: {}: {made} plans", mutant.rule, mutant.wrong);
        if made == 0 {
            faults.push(format!("{}: no plan in which {}", mutant.rule, mutant.wrong));
        }
        if let Some(plan) = accepted.first() {
            faults.push(format!("{}: {}: {} of {made} accepted\n{plan}", mutant.rule, mutant.wrong, accepted.len()));
        }
    }
    assert!(faults.is_empty(), "{}", faults.join("\n"));
}
