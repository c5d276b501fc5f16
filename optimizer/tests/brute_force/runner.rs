//! The work list against egg's `Runner`, which applies the same rules to all logical and located classes in every iteration.
//! Both must find the same sites with the same choices.

use crate::driver::{check_all, image};
use crate::support::read;
use egg::{Applier, EGraph, Id, PatternAst, Rewrite, Runner, SearchMatches, Searcher, SimpleScheduler, StopReason};
use egg::{Subst, Symbol, Var};
use smallvec::smallvec;
use std::cell::RefCell;
use std::collections::BTreeSet;
use std::time::Duration;
use suki_optimizer::saturate::{ground, saturate};
use suki_rewrites::analyses::Encoded;
use suki_rewrites::analyses::facts::{Context, Graph};
use suki_rewrites::analyses::space::{Site, Space};
use suki_rewrites::analyses::spread::Shared;
use suki_rewrites::language::{Children, Demand, Head, Implementation, Need, Node, Offer};
use suki_rewrites::limits::NODES_MAX;
use suki_rewrites::rules::{Apply, Rule};
use suki_rewrites::{Distribution, Logical, Role, admissible, encode, rules};

thread_local! {
    /// What rules see beside the e-graph, which is the runner's meanwhile.
    static BESIDE: RefCell<Option<(Encoded, Shared)>> = const { RefCell::new(None) };
}

/// Runs `work` on the whole of an encoded program whose e-graph the runner has.
fn whole<T>(graph: &mut Graph, work: impl FnOnce(&mut Encoded, &mut Shared) -> T) -> T {
    BESIDE.with_borrow_mut(|beside| {
        let (encoded, shared) = beside.as_mut().expect("set before the runner starts");
        std::mem::swap(&mut encoded.graph, graph);
        let result = work(encoded, shared);
        std::mem::swap(&mut encoded.graph, graph);
        result
    })
}

/// One rule of the table, looked for in every class.
#[derive(Clone, Copy)]
struct OfTable(&'static Rule);

impl Searcher<Node, Context> for OfTable {
    fn search_eclass_with_limit(&self, graph: &Graph, class: Id, _: usize) -> Option<SearchMatches<'_, Node>> {
        let wanted = |node: &Node| match self.0.apply {
            Apply::Algebra(_) => matches!(node.head, Head::Logical(_)),
            Apply::Placement(_) => matches!(node.head, Head::At(_)),
        };
        let found = graph[class].nodes.iter().any(wanted);
        found.then(|| SearchMatches { eclass: class, substs: vec![Subst::default()], ast: None })
    }

    fn vars(&self) -> Vec<Var> {
        Vec::new()
    }
}

impl Applier<Node, Context> for OfTable {
    fn apply_one(&self, graph: &mut Graph, class: Id, _: &Subst, _: Option<&PatternAst<Node>>, _: Symbol) -> Vec<Id> {
        let before = graph.number_of_classes() + graph.total_size();
        whole(graph, |encoded, shared| match self.0.apply {
            Apply::Algebra(apply) => derive(encoded, class, apply),
            Apply::Placement(apply) => meet(encoded, shared, class, (self.0.name, apply)),
        });
        if graph.number_of_classes() + graph.total_size() == before { Vec::new() } else { vec![class] }
    }
}

fn derive(encoded: &mut Encoded, class: Id, apply: fn(&mut Encoded, &Node) -> Vec<suki_rewrites::language::Derived>) {
    for node in encoded.graph[class].nodes.clone() {
        if matches!(node.head, Head::Logical(_)) {
            for derived in apply(encoded, &node) {
                if encoded.may_rewrite(&derived) {
                    let [left, right] = [derived.left, derived.right].map(|side| encoded.graph.add(side.outer));
                    encoded.graph.union(left, right);
                }
            }
        }
    }
}

type Placement = fn(&Encoded, &Demand) -> Vec<Offer>;

fn meet(encoded: &mut Encoded, shared: &mut Shared, class: Id, (rule, apply): (&'static str, Placement)) {
    let Some(demand) = demand_of(encoded, class) else { return };
    for offer in apply(encoded, &demand) {
        let needs: Option<Children> = offer.needs.iter().map(|need| ask(encoded, shared, *need)).collect();
        let Some(needs) = needs else { continue };
        encoded.implement(class, offer.node(&demand, needs), rule);
    }
}

fn demand_of(encoded: &Encoded, class: Id) -> Option<Demand> {
    let graph = &encoded.graph;
    let at = graph[class].nodes.iter().find_map(|node| match node.head {
        Head::At(place) => Some((place, node.children[0])),
        _ => None,
    });
    let (place, stream) = at?;
    Some(encoded.demand(Need { place, stream: graph.find(stream) }))
}

/// The class of a demand; none where the stream cannot be.
fn ask(encoded: &mut Encoded, shared: &mut Shared, need: Need) -> Option<Id> {
    let stream = encoded.graph.find(need.stream);
    let demand = encoded.demand(Need { stream, ..need });
    if shared.is_useless(encoded, &demand) || !admissible(encoded, &demand) {
        return None;
    }
    encoded.ask(&demand);
    Some(encoded.graph.add(Node { head: Head::At(need.place), children: smallvec![stream] }))
}

/// Applies the rules that `fits` says yes to until nothing changes.
fn run(mut encoded: Encoded, fits: fn(&Rule) -> bool) -> Encoded {
    let context = encoded.graph.analysis.clone();
    let graph = std::mem::replace(&mut encoded.graph, EGraph::new(context.clone()));
    BESIDE.set(Some((encoded, Shared::default())));
    let of_table = rules().iter().filter(|rule| fits(rule));
    let rewrites: Vec<Rewrite<Node, Context>> =
        of_table.map(|rule| Rewrite::new(rule.name, OfTable(rule), OfTable(rule)).expect("it binds nothing")).collect();
    let runner = Runner::<Node, Context, ()>::new(context)
        .with_egraph(graph)
        .with_scheduler(SimpleScheduler)
        .with_iter_limit(10_000)
        .with_node_limit(2_000_000)
        .with_time_limit(Duration::from_secs(3_600))
        .run(&rewrites);
    assert!(matches!(runner.stop_reason, Some(StopReason::Saturated)), "{:?}", runner.stop_reason);
    let (mut encoded, _) = BESIDE.take().expect("it was set");
    encoded.graph = runner.egraph;
    encoded
}

/// Applies every algebraic rule to every node until nothing changes.
pub fn close_algebra(encoded: Encoded) -> Encoded {
    run(encoded, |rule| matches!(rule.apply, Apply::Algebra(_)))
}

/// What `Runner` comes to.
fn by_runner(encoded: Encoded) -> (Encoded, Space) {
    let mut encoded = close_algebra(encoded);
    encoded.settle();
    let mut shared = Shared::default();
    let roots: Vec<Id> = encoded
        .sinks
        .clone()
        .into_iter()
        .filter_map(|sink| {
            let stream = encoded.graph.find(sink);
            let outside = encoded.graph[stream].nodes.iter().find_map(|node| match encoded.logical(node) {
                Some(Logical::Sink { op: suki_ir::Op::Output { to, .. }, .. }) => Some(*to),
                _ => None,
            });
            let domain = outside.unwrap_or_else(|| encoded.graph[stream].data.stream().domain);
            let need = encoded.need(Role::Root(domain), Distribution::One, stream);
            ask(&mut encoded, &mut shared, need)
        })
        .collect();
    encoded.graph.rebuild();
    let encoded = run(encoded, |rule| matches!(rule.apply, Apply::Placement(_)));
    let mut space = Space::of(&encoded, &roots);
    ground(&mut space);
    encoded.keep_siblings_together(&mut space);
    ground(&mut space);
    (encoded, space)
}

/// A choice in words that do not depend on who found it.
pub fn choice(encoded: &Encoded, space: &Space, (at, index): (usize, usize), class: &impl Fn(Id) -> Id) -> String {
    let site = |site: usize| {
        let Site { place, stream, .. } = &space.sites[site];
        format!("{place:?} {}", class(encoded.graph.find(*stream)))
    };
    let choice = &space.sites[at].choices[index];
    let means = match &choice.means {
        Implementation::Execute(id) => format!("execute {:?}", encoded.graph.analysis.payloads.logical(*id)),
        Implementation::Enter(id) => format!("enter {:?}", encoded.graph.analysis.payloads.logical(*id)),
        means @ (Implementation::Move | Implementation::Widen | Implementation::Refer(_)) => format!("{means:?}"),
    };
    let needs: Vec<String> = choice.needs.iter().map(|need| site(*need)).collect();
    format!("{}: {means} of {needs:?}", site(at))
}

/// Every choice that a plan could use.
pub fn choices(encoded: &Encoded, space: &Space, class: impl Fn(Id) -> Id) -> BTreeSet<String> {
    let all =
        space.sites.iter().enumerate().flat_map(|(at, site)| (0..site.choices.len()).map(move |index| (at, index)));
    all.map(|at| choice(encoded, space, at, &class)).collect()
}

#[track_caller]
fn check(name: &str, text: &str) {
    let (program, streams) = read(text);
    let (slow, slow_space) = by_runner(encode(&program, &streams, Default::default()));
    let mut fast = saturate(rules(), encode(&program, &streams, Default::default()), NODES_MAX);
    let image = image(&slow, &mut fast.encoded, name);
    let found = choices(&fast.encoded, &fast.space, |class| class);
    let expected = choices(&slow, &slow_space, |class| image[&class]);
    let missing: Vec<&String> = expected.difference(&found).collect();
    let invented: Vec<&String> = found.difference(&expected).collect();
    assert!(missing.is_empty(), "{name}: the driver misses {missing:#?}");
    assert!(invented.is_empty(), "{name}: the driver invents {invented:#?}");
    assert_eq!(fast.space.roots.len(), slow_space.roots.len(), "{name}");
}

#[test]
fn the_driver_finds_what_the_runner_finds() {
    check_all(40, 6, check);
}
