//! Where an operator may live, one row of the table for each sort of operator.
//!
//! What is at a location with one part is at one instance, whatever a certificate calls it. Everything else here is
//! about helpers with several parts, and about edges into, out of and between them.

mod barrier;
mod by_key;
mod delivery;
mod dependency;
mod edges;
mod gaps;
mod groups;
mod keys;
mod layout;
mod logs;
mod membership;
mod merges;
mod rows;
mod volatility;

use crate::encode::View;
use crate::operators::{TermKind, any_aggregate, properties};
use crate::refusal::{Refusal, Side, Site};
use crate::ticks::idle_ticks;
pub use by_key::RULE as SEND_BY_KEY;
pub use delivery::{Classes, first_elements, synchronized_paths};
use dependency::Dependencies;
pub use dependency::{Votes, votes};
pub use keys::Keys;
use membership::MembershipEvents;
use std::cell::OnceCell;
use std::collections::BTreeSet;
use suki_certificate::{Certificate, Distribution, Key, Layouts};
use suki_ir::guarantees::Guarantee;
use suki_ir::{Kind, LocationId, LocationKind, Op, OperatorId, Order, Program, Stream, Ty};
use suki_subset::Subset;
pub use volatility::changed_volatility;

/// A plan with its claims.
pub(crate) struct Placing<'a> {
    source: &'a Program,
    /// The streams of the source.
    written: &'a [Stream],
    logic: &'a View<'a>,
    /// The guarantees of those streams, which are validated on first use.
    guarantees: OnceCell<Option<Vec<Guarantee>>>,
    view: &'a View<'a>,
    keys: Keys<'a>,
    dependencies: Dependencies<'a>,
    membership: MembershipEvents,
    /// By tick of the plan, whether its group is stutter invariant.
    idle_ticks: Vec<bool>,
    /// Batches of the source that take a sequence which others know.
    heard: BTreeSet<OperatorId>,
    claims: Vec<&'a Distribution>,
    rules: Vec<&'a str>,
    layouts: Option<&'a Layouts>,
}

/// Checks the claimed placement of every operator; returns how many hold.
pub fn check(
    (logic, view): (&View<'_>, &View<'_>),
    subset: &Subset,
    (votes, classes): (Votes, Classes),
    (certificate, layouts, barriers): (&Certificate, Option<&Layouts>, &[crate::barrier::Barrier]),
    refusals: &mut Vec<Refusal>,
) -> usize {
    let (source, plan) = (logic.program, view.program);
    if certificate.placements.len() != plan.operators.len() {
        let reason = format!("{} placements for {} operators", certificate.placements.len(), plan.operators.len());
        refusals.push(Refusal::Entry { list: "placements", index: certificate.placements.len(), reason });
        return 0;
    }
    let claims = certificate.placements.iter().map(|placement| &placement.distribution).collect();
    let (keys, dependencies) = (Keys::new(subset), Dependencies::new(logic, votes));
    let heard = groups::heard_in_order(logic);
    let idle_ticks = idle_ticks(plan, view.streams, subset);
    let placing = Placing {
        source,
        written: logic.streams,
        logic,
        guarantees: OnceCell::new(),
        view,
        keys,
        dependencies,
        membership: MembershipEvents::of(plan),
        idle_ticks,
        heard,
        claims,
        layouts,
        rules: certificate.placements.iter().map(|placement| placement.rule.as_str()).collect(),
    };
    let before = refusals.len();
    let refuse = |refusals: &mut Vec<Refusal>, id: OperatorId, reason: String| {
        let rule = certificate.placements[id.index()].rule.clone();
        refusals.push(Refusal::Placement { site: Site::of(Side::Plan, plan, id), rule, reason });
    };
    // No key is read before all are known to be harmless.
    for id in plan.operator_ids() {
        if let Err(reason) = placing.keys.is_admissible(placing.claims[id.index()]) {
            refuse(refusals, id, reason);
        }
    }
    if refusals.len() > before {
        return 0;
    }
    let mut covered = BTreeSet::new();
    for barrier in barriers {
        match placing.barrier(logic, barrier) {
            Ok(operators) => covered.extend(operators),
            Err(reason) => refuse(refusals, barrier.sources[0], reason),
        }
    }
    for id in plan.operator_ids() {
        let rule = &certificate.placements[id.index()].rule;
        if covered.contains(&id) && placing.is_rule_behind_barrier(id, rule) {
            continue;
        }
        if let Err(reason) = placing.operator(id, rule).and_then(|()| placing.layout(id)) {
            refuse(refusals, id, reason);
        }
    }
    // Elements are followed through the plan only where all claims about their places hold.
    if refusals.is_empty() {
        let discarded = placing.discarded_orders(certificate).unwrap_or_else(|refusal| {
            refusals.push(refusal);
            BTreeSet::new()
        });
        let broken =
            placing.broken_promises(logic, &classes, &covered).into_iter().chain(placing.observable_gaps(&discarded));
        broken.for_each(|(id, reason)| refuse(refusals, id, reason));
    }
    plan.operators.len().saturating_sub(refusals.len() - before)
}

/// The rules that an operator may be placed by.
fn rules(op: &Op, in_group: bool, to_helper: bool) -> &'static [&'static str] {
    const REGION: &[&str] = &["implement-region", "split-by-key", "split-stateless-tick"];
    match op {
        _ if in_group => REGION,
        Op::Batch(_) | Op::Snapshot(_) | Op::AllTicks | Op::AllTicksAtomic | Op::EndAtomic => REGION,
        Op::FirstTick(_) | Op::Persist | Op::First | Op::Last | Op::Sort | Op::Delta | Op::AntiJoin => REGION,
        Op::Enumerate | Op::UnwrapOr | Op::DeferTick { .. } | Op::CrossSingleton => REGION,
        Op::FilterIfSome | Op::FilterIfNone => REGION,
        Op::Input { .. } | Op::Interval { .. } | Op::SourceIter { .. } => &["implement-source"],
        Op::Random { .. } | Op::Recover { .. } | Op::Members { .. } => &["implement-source"],
        Op::RecoverPart { .. } => &["split-log"],
        Op::Send { .. } | Op::Broadcast { .. } | Op::Demux { .. } if !to_helper => &["enter"],
        Op::Send { .. } | Op::Broadcast { .. } | Op::Demux { .. } => &["decouple", "partition", SEND_BY_KEY],
        Op::Exchange { .. } => &["decouple", "partition", crate::packing::KEYED_RULE],
        Op::Gather { .. } => &["gather", "decouple", crate::packing::RULE],
        Op::Replicate { .. } => &["replicate", "decouple"],
        // No rule applies to scopes.
        Op::Read { .. } | Op::Write(_) | Op::Window { .. } | Op::Late | Op::NextRound | Op::Number { .. } => &[],
        // Barriers have been removed.
        Op::Barrier(_) => &[],
        Op::Union => &["implement-union"],
        Op::Join { until: None } => &["implement-join", "implement-join-replicated"],
        Op::Join { until: Some(_) } => &["implement-join"],
        Op::CrossProduct => &["implement-whole", "implement-cross-replicated"],
        Op::Quorum { .. } => &["implement-quorum"],
        Op::Unique => &["implement-unique"],
        Op::ArrivalOrder => &["implement-arrival-order", SEND_BY_KEY],
        Op::Scan { .. } => &["implement-scan", crate::locks::RULE],
        Op::PersistTo { .. } => &["implement-persist"],
        Op::Inspect(_) | Op::Ready => &["implement-inspect"],
        Op::Merge => &["implement-whole", "split-merge"],
        Op::Deal { .. } => &["implement-whole"],
        any_aggregate!() => &["implement-whole", "implement-running"],
        Op::Output { .. } => &["implement-sink"],
        Op::Map(_) | Op::Filter(_) | Op::FilterMap(_) | Op::FlatMap(_) => &["implement-stateless"],
        Op::KeyBy(_) => &["implement-stateless", "order-by-key"],
        Op::Values | Op::Keys | Op::Entries | Op::Unordered => &["implement-stateless"],
    }
}

impl Placing<'_> {
    fn op(&self, id: OperatorId) -> &Op {
        &self.view.program.operator(id).op
    }

    fn inputs(&self, id: OperatorId) -> &[OperatorId] {
        &self.view.program.operator(id).inputs
    }

    fn rule(&self, id: OperatorId) -> &str {
        self.rules[id.index()]
    }

    fn stream(&self, id: OperatorId) -> &Stream {
        &self.view.streams[id.index()]
    }

    /// Returns the guarantees of a stream of the source, unless the claims about the source are not valid.
    fn guarantee(&self, written: OperatorId) -> Option<Guarantee> {
        Some(
            self.guarantees.get_or_init(|| delivery::claims::validated(self.logic, &self.keys)).as_ref()?
                [written.index()],
        )
    }

    /// Where the operator runs; a sink runs where its input is.
    fn place(&self, id: OperatorId) -> LocationId {
        let input = self.inputs(id).first().filter(|_| self.op(id).kind() == Kind::Sink);
        self.stream(input.copied().unwrap_or(id)).at
    }

    fn is_split(&self, at: LocationId) -> bool {
        self.view.program.parts(at) > 1
    }

    fn is_helper(&self, at: LocationId) -> bool {
        matches!(self.view.program.location(at).kind, LocationKind::Helper { .. })
    }

    /// How the result of an operator is spread.
    fn distribution(&self, id: OperatorId) -> &Distribution {
        if self.is_split(self.place(id)) { self.claims[id.index()] } else { &Distribution::One }
    }

    fn operator(&self, id: OperatorId, rule: &str) -> Result<(), String> {
        let (op, at) = (self.op(id), self.place(id));
        if self.view.is_opaque(id) {
            let is_at_root = rule == "implement-source" && *self.claims[id.index()] == Distribution::One;
            return if is_at_root { Ok(()) } else { Err("an operator of a scope is placed like a source".into()) };
        }
        let in_group = self.stream(id).group().is_some();
        let known = rules(op, in_group, op.target().is_some_and(|to| self.is_helper(to)));
        if !known.contains(&rule) {
            return Err(format!("the rule must be {}", known.join(" or ")));
        }
        // Hops and moves spread what arrives; all else is a function of what comes in.
        let arrives = matches!(op.kind(), Kind::Hop | Kind::Move);
        let read = self.inputs(id).first().copied().filter(|_| !arrives).unwrap_or(id);
        self.keys.over(&self.stream(read).element);
        let claim = self.claims[id.index()];
        if !self.is_split(at) && *claim != Distribution::One {
            return Err("a location with one partition must have its streams at one instance".into());
        }
        if self.is_helper(at) && self.membership.contains(id) && op.kind() != Kind::Source {
            return Err("membership events and the state that reads them must stay at the root process".into());
        }
        // A sink has no result; its row is about its input.
        if self.is_split(at) && op.kind() != Kind::Sink && *claim == Distribution::One {
            return Err("a partitioned helper cannot have a stream at only one instance".into());
        }
        match op.kind() {
            _ if rule == SEND_BY_KEY => self.sent_by_key(id),
            _ if in_group || op.kind() == Kind::Boundary => self.region(id, rule),
            Kind::Source if self.is_helper(at) => self.source_at_helper(id),
            Kind::Source => Ok(()),
            Kind::Hop | Kind::Move => self.edge(id),
            Kind::Sink => self.sink(id),
            _ if self.is_split(at) => self.row(id, rule),
            _ => Ok(()),
        }
    }

    /// Whether each key of a stream on several parts is at one of them. Nothing else is kept of an order there, but for
    /// elements that agree on what they are distributed by. So whoever reads an order asks for it.
    fn keeps_order(&self, id: OperatorId, otherwise: &str) -> Result<(), String> {
        match (self.stream(id).order, self.distribution(id)) {
            (Order::None, _) => Ok(()),
            (Order::PerKey, Distribution::Hash(key)) => self.keys.determined_by_first(key),
            _ => Err(otherwise.into()),
        }
    }

    /// A tick group is whole, at its root process or at a helper of one part, or it is split by a key.
    fn region(&self, id: OperatorId, rule: &str) -> Result<(), String> {
        let leaves = properties(self.op(id)).term == TermKind::Exit;
        let tick = self.stream(if leaves { self.inputs(id)[0] } else { id }).group();
        match tick {
            Some(tick) if self.view.program.tick(tick).at == self.place(id) => {
                if self.is_split(self.place(id)) {
                    self.of_group(id, tick, rule)
                } else {
                    Ok(())
                }
            }
            _ => Err("a tick group is in two places".into()),
        }
    }

    fn sink(&self, id: OperatorId) -> Result<(), String> {
        let input = self.inputs(id)[0];
        if *self.distribution(input) == Distribution::Replicated || *self.claims[id.index()] == Distribution::Replicated
        {
            return Err("every partition would emit every element".into());
        }
        if self.is_split(self.place(id)) {
            let is_seen = self.source.shows_order(self.op(id));
            // What one client hears comes from one part then.
            let by_client = |key| self.names_client(input) && self.keys.determined_by_first(key).is_ok();
            if is_seen && !matches!(self.distribution(input), Distribution::Hash(key) if by_client(key)) {
                self.keeps_order(input, "an ordered output must be sent by one instance")?;
            }
        }
        if self.claims[id.index()] != self.distribution(input) {
            return Err("an output must have the distribution of its input".into());
        }
        Ok(())
    }

    /// Whether elements are pairs of a client and something for it.
    fn names_client(&self, id: OperatorId) -> bool {
        matches!(self.keys.first(&self.stream(id).element), Ty::Path(name, _) if name == "ClientId")
    }

    /// The key that the result of an operator is distributed by.
    fn hash(&self, id: OperatorId) -> Result<&Key, String> {
        match self.distribution(id) {
            Distribution::Hash(key) => Ok(key),
            _ => Err(format!("{} is not partitioned by a key", Site::of(Side::Plan, self.view.program, id))),
        }
    }
}
