//! From a program to D-terms: this checker's own encoder, the same for both sides.
//!
//! Helpers stand for their fault domain and moves disappear. Where a plan spreads an ordered stream over parts, its order
//! is gone: there the term says [`Logical::Forget`].

mod feedback;
mod order;
mod view;

use crate::kernel::structure::translated;
use crate::kernel::terms::{TermId, Terms};
use crate::operators::{TermKind, decides_type, properties};
use crate::refusal::{Refusal, Side, Site};
pub use feedback::{is_lossy, may_lose, variables};
pub use order::children_first;
use suki_certificate::{HopKind, Logical};
use suki_ir::{Op, OperatorId, Order, Shape, TickId};
pub use view::View;
use view::{Boundary, boundaries};

/// What a program means.
pub struct Encoding {
    /// The term of each operator's stream.
    pub terms: Vec<TermId>,
    /// For each hop that is a feedback variable: its definition.
    pub definitions: Vec<(OperatorId, TermId)>,
}

impl Encoding {
    /// The terms of all streams, and of what defines variables.
    pub fn streams(&self) -> impl Iterator<Item = TermId> + '_ {
        self.terms.iter().copied().chain(self.definitions.iter().map(|(_, term)| *term))
    }
}

/// Encodes every operator of `view`, reached by a root or not.
pub fn encode(view: &View<'_>, terms: &mut Terms) -> Result<Encoding, Refusal> {
    let encoder = Encoder { view, boundaries: boundaries(view)? };
    let operators = view.program.operators.len();
    // Nodes of the order: operators, then regions.
    let order = children_first(operators + view.program.ticks.len(), |node| encoder.needs(node)).map_err(|node| {
        let site = Site::of(view.side, view.program, encoder.representative(node));
        Refusal::Operator { site, reason: "is on a cycle without a network operator or defer_tick".into() }
    })?;
    let mut done: Vec<Option<TermId>> = vec![None; operators + view.program.ticks.len()];
    for node in order {
        done[node] = Some(encoder.term(node, &done, terms)?);
    }
    let mut definitions = Vec::new();
    for id in view.program.operator_ids().filter(|id| view.variable(*id).is_some()) {
        definitions.push((id, encoder.hop(id, &done, terms)?));
    }
    let terms = done.into_iter().take(operators).flatten().collect();
    Ok(Encoding { terms, definitions })
}

struct Encoder<'a> {
    view: &'a View<'a>,
    boundaries: Vec<Boundary>,
}

impl Encoder<'_> {
    fn inputs(&self, id: OperatorId) -> &[OperatorId] {
        &self.view.program.operator(id).inputs
    }

    fn region_node(&self, tick: usize) -> usize {
        self.view.program.operators.len() + tick
    }

    /// The tick that an `all_ticks` or `end_atomic` leaves.
    fn left_tick(&self, id: OperatorId) -> Option<usize> {
        self.view.streams[self.inputs(id)[0].index()].group().map(TickId::index)
    }

    fn needs(&self, node: usize) -> Vec<usize> {
        if let Some(tick) = node.checked_sub(self.view.program.operators.len()) {
            return self.boundaries[tick].kept().map(|id| self.inputs(id)[0].index()).collect();
        }
        let id = OperatorId::new(node);
        let inputs = self.inputs(id).iter().map(|input| input.index());
        match properties(&self.view.program.operator(id).op).term {
            _ if self.view.is_opaque(id) => Vec::new(),
            TermKind::Deferred => Vec::new(),
            TermKind::Exit => self.left_tick(id).map(|tick| self.region_node(tick)).into_iter().chain(inputs).collect(),
            _ if self.view.variable(id).is_some() || self.view.is_own_snapshot(id) => Vec::new(),
            _ => inputs.collect(),
        }
    }

    /// An operator that stands for a node in a message.
    fn representative(&self, node: usize) -> OperatorId {
        match node.checked_sub(self.view.program.operators.len()) {
            Some(tick) => self.boundaries[tick].kept().next().unwrap_or(OperatorId(0)),
            None => OperatorId::new(node),
        }
    }

    fn term(&self, node: usize, done: &[Option<TermId>], terms: &mut Terms) -> Result<TermId, Refusal> {
        if let Some(tick) = node.checked_sub(self.view.program.operators.len()) {
            return self.region(tick, done, terms);
        }
        let id = OperatorId::new(node);
        let operator = self.view.program.operator(id);
        let mut op = translated(&operator.op, self.view.domains, self.view.ticks);
        if self.view.is_opaque(id) {
            return terms.add(Logical::Source { origin: self.view.origin(id)?, op }, Vec::new());
        }
        let twin = self.view.origins[node].filter(|origin| self.view.is_origin[origin.index()] && decides_type(&op));
        if let (Some(origin), Some(closure)) = (twin, op.closures_mut().into_iter().next()) {
            *closure = closure.with_origin(origin);
        }
        if let Some(origin) = self.view.variable(id) {
            let variable = terms.add(Logical::Variable { origin }, Vec::new())?;
            return self.without_lost_order(id, variable, terms);
        }
        let keyed = self.view.streams[node].shape == Shape::Keyed;
        let children = || operator.inputs.iter().map(|input| taken(done, input.index())).collect::<Result<Vec<_>, _>>();
        let origin = || self.view.origin(id);
        match properties(&op).term {
            TermKind::Entry if self.view.is_own_snapshot(id) => {
                terms.add(Logical::Deferred { defer: origin()? }, Vec::new())
            }
            TermKind::Entry => terms.add(Logical::Argument { batch: origin()? }, children()?),
            TermKind::Deferred => terms.add(Logical::Deferred { defer: origin()? }, Vec::new()),
            TermKind::Exit => {
                let region = taken(done, self.left_tick(id).map_or(usize::MAX, |tick| self.region_node(tick)))?;
                terms.add(Logical::Project { output: origin()? }, vec![children()?[0], region])
            }
            TermKind::Hop => {
                let hop = self.hop(id, done, terms)?;
                self.without_lost_order(id, hop, terms)
            }
            TermKind::Move => self.without_lost_order(id, children()?[0], terms),
            TermKind::Source => terms.add(Logical::Source { origin: origin()?, op }, Vec::new()),
            TermKind::Sink => terms.add(Logical::Sink { origin: origin()?, op }, children()?),
            TermKind::Effect => terms.add(Logical::Effect { origin: origin()?, op }, children()?),
            TermKind::Deal => terms.add(Logical::Deal { origin: origin()?, op }, children()?),
            TermKind::ArrivalOrder if self.view.interleaves(id) => Ok(children()?[0]),
            TermKind::ArrivalOrder => terms.add(Logical::ArrivalOrder { origin: origin()?, keyed }, children()?),
            _ if self.view.streams[node].group().is_some() => terms.add(Logical::InTick(op), children()?),
            TermKind::Scan => terms.add(Logical::Scan { op, keyed }, children()?),
            TermKind::Union => {
                let children = self.forgotten(id, children()?, terms)?;
                terms.add(Logical::Union, children)
            }
            TermKind::Keyed => {
                let children = self.forgotten(id, children()?, terms)?;
                terms.add(Logical::Keyed(op), children)
            }
            TermKind::WholeBags => {
                let children = self.forgotten(id, children()?, terms)?;
                terms.add(Logical::Whole(op), children)
            }
            TermKind::Whole => terms.add(Logical::Whole(op), children()?),
            TermKind::Stateless => terms.add(Logical::Stateless(vec![op]), children()?),
            TermKind::InTick => {
                let site = Site::of(self.view.side, self.view.program, id);
                Err(Refusal::Operator { site, reason: "it is only valid inside a tick".into() })
            }
        }
    }

    /// The inputs of an operator that does not see their order.
    fn forgotten(&self, id: OperatorId, children: Vec<TermId>, terms: &mut Terms) -> Result<Vec<TermId>, Refusal> {
        let forget = |(input, child): (&OperatorId, TermId)| match self.view.streams[input.index()].order {
            Order::None => Ok(child),
            Order::PerKey | Order::Total => terms.add(Logical::Forget, vec![child]),
        };
        self.inputs(id).iter().zip(children).map(forget).collect()
    }

    fn without_lost_order(&self, id: OperatorId, term: TermId, terms: &mut Terms) -> Result<TermId, Refusal> {
        if self.view.loses_order[id.index()] { terms.add(Logical::Forget, vec![term]) } else { Ok(term) }
    }

    fn hop(&self, id: OperatorId, done: &[Option<TermId>], terms: &mut Terms) -> Result<TermId, Refusal> {
        let operator = self.view.program.operator(id);
        let (kind, to) = match &operator.op {
            Op::Send { to, .. } => (HopKind::Send, *to),
            Op::Broadcast { to, .. } => (HopKind::Broadcast, *to),
            Op::Demux { to, .. } => (HopKind::Demux, *to),
            _ => {
                let site = Site::of(self.view.side, self.view.program, id);
                return Err(Refusal::Operator { site, reason: "it is not a network operator".into() });
            }
        };
        let input = operator.inputs[0].index();
        let from = self.view.domains[self.view.streams[input].at.index()];
        let to = self.view.domains[to.index()];
        let child = taken(done, input)?;
        terms.add(Logical::Hop { kind, from, to }, vec![child])
    }

    fn region(&self, tick: usize, done: &[Option<TermId>], terms: &mut Terms) -> Result<TermId, Refusal> {
        let boundary = &self.boundaries[tick];
        let mut children = Vec::new();
        for (origin, own) in &boundary.batches {
            let stream = taken(done, self.inputs(*own)[0].index())?;
            children.push(terms.add(Logical::Trigger { batch: *origin }, vec![stream])?);
        }
        for (_, own) in &boundary.deferred {
            let body = taken(done, self.inputs(*own)[0].index())?;
            let op = translated(&self.view.program.operator(*own).op, self.view.domains, self.view.ticks);
            children.push(terms.add(Logical::InTick(op), vec![body])?);
        }
        let ids = |list: &[(OperatorId, OperatorId)]| list.iter().map(|(origin, _)| *origin).collect();
        let head = Logical::Region {
            tick: self.view.ticks[tick],
            batches: ids(&boundary.batches),
            deferred: ids(&boundary.deferred),
        };
        terms.add(head, children)
    }
}

/// The term of a node that the order has put earlier.
fn taken(done: &[Option<TermId>], node: usize) -> Result<TermId, Refusal> {
    let missing = Refusal::Malformed { side: Side::Plan, reason: "a stream leaves a tick that it is not in".into() };
    done.get(node).copied().flatten().ok_or(missing)
}
