//! The driver: one pass from certificate to verdict.

use crate::algebra::Sides;
use crate::asserted_facts::{self, Same};
use crate::conditions::{self, Classes, Votes};
use crate::encode::{Encoding, View, encode};
use crate::kernel::congruence::Congruence;
use crate::kernel::matching;
use crate::kernel::structure::{Correspondence, correspond, is_root};
use crate::kernel::terms::{TermId, Terms};
use crate::layouts::{Claims, kept};
use crate::limits;
use crate::promises::Compared;
use crate::refusal::{Refusal, Side, Site};
use crate::{barrier, combiner, hoisting, locks, packing, scopes, ticks, well_formed};
use rustc_hash::{FxHashMap, FxHashSet};
use std::borrow::Cow;
use suki_certificate::{Certificate, Distribution, FORMAT_VERSION, Layouts, Logical};
use suki_ir::check::{Memo, Vocabulary, parsed_items};
use suki_ir::old_data::handler_part::first_part;
use suki_ir::reach::reached;
use suki_ir::{Kind, LocationId, LocationKind, Op, OperatorId, Order, Program, Stream, TickId};
use suki_subset::Subset;

/// What a user allows beyond the program's text.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Permissions {
    /// Groups of locations of the source whose fault domains may be merged.
    pub colocate: Vec<Vec<LocationId>>,
    /// Whether arithmetic may be assumed to wrap, as releases up to 0.1.7 did. Such a plan has the states of its source, but may panic
    /// where the source does not.
    pub wrapping: bool,
}

/// What was checked.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Checked {
    /// Instances of algebraic rules.
    pub instances: usize,
    /// Operators of the plan that may be where they are.
    pub placements: usize,
}

/// Checks that `certificate` proves that `plan` may replace `source`, and that the plan holds its state exactly as `layouts` states.
///
/// The certificate covers runs that begin with the initial state. The layouts extend that to migrated state.
///
/// # Errors
/// Returns all objections.
pub fn check(
    source: &Program,
    plan: &Program,
    certificate: &Certificate,
    layouts: &Layouts,
    permissions: &Permissions,
) -> Result<Checked, Vec<Refusal>> {
    on_own_stack(|| checked(source, plan, (certificate, Some(layouts)), permissions))
}

/// Returns the streams that a certificate proves to have the same elements, as pairs of an operator of the plan and one of the source.
///
/// # Errors
/// Fails as [`check`] does.
pub fn equated(
    source: &Program,
    plan: &Program,
    certificate: &Certificate,
    permissions: &Permissions,
) -> Result<Vec<(OperatorId, OperatorId)>, Vec<Refusal>> {
    on_own_stack(|| verdict(source, plan, (certificate, None), permissions)).map(|(_, equated)| equated)
}

/// Closures may nest as deep as the language allows: a thread of its own has a stack of known size for them.
pub(crate) fn on_own_stack<T: Send>(work: impl Fn() -> T + Sync) -> T {
    std::thread::scope(|scope| {
        let worker = std::thread::Builder::new().name("check".into()).stack_size(limits::STACK_BYTES);
        match worker.spawn_scoped(scope, &work) {
            Ok(worker) => worker.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic)),
            Err(_) => work(),
        }
    })
}

/// Runs [`check`] on the stack of the caller.
pub(crate) fn checked(
    source: &Program,
    plan: &Program,
    (certificate, layouts): Claims<'_>,
    permissions: &Permissions,
) -> Result<Checked, Vec<Refusal>> {
    verdict(source, plan, (certificate, layouts), permissions).map(|(checked, _)| checked)
}

/// Pairs of an operator of the plan and one of the source.
type Equated = Vec<(OperatorId, OperatorId)>;

fn verdict(
    source: &Program,
    plan: &Program,
    (certificate, layouts): Claims<'_>,
    permissions: &Permissions,
) -> Result<(Checked, Equated), Vec<Refusal>> {
    if !(1..=FORMAT_VERSION).contains(&certificate.version) {
        return Err(vec![Refusal::Version { found: certificate.version }]);
    }
    let source = &source.without_inert_facts();
    let plan = &plan.without_inert_facts();
    // What closures cost is no part of what they do: a plan may have learnt it from a profile.
    let (source, plan) = (&*without_costs(source), &*without_costs(plan));
    // A migration unites the partitions of a part by its mark, which describes only the layout that the mark was written for.
    if plan.is_placed() && first_part(plan).is_some() {
        return Err(vec![Refusal::Declaration { reason: "it splits a handler, for which no rule exists".into() }]);
    }
    // A plan that changes only the inside of epochs gives each operator an origin.
    let is_by_origins = certificate.origins.len() >= plan.operators.len()
        && source.affinities == plan.affinities
        && certificate.variables.is_empty()
        && certificate.instances.is_empty();
    if is_by_origins && (source.has_scopes() || plan.has_scopes()) {
        let equated = scopes::check(source, plan, certificate, permissions).map_err(limited)?;
        return Ok((Checked { instances: 0, placements: plan.operators.len() }, equated));
    }
    let Some([outer, inner]) = scopes::halves(source, plan, certificate)? else {
        return verdict_around_scopes(source, plan, (certificate, layouts), permissions);
    };
    let (checked, around) = verdict_around_scopes(
        source,
        &outer.plan,
        (&outer.certificate, kept(layouts, &outer.ids).as_ref()),
        permissions,
    )
    .map_err(|it| renumbered(it, &outer.ids))?;
    let within = scopes::check(source, &inner.plan, &inner.certificate, permissions)
        .map_err(|it| renumbered(limited(it), &inner.ids))?;
    let equated = [(around, outer.ids), (within, inner.ids)].into_iter().flat_map(|(pairs, ids)| {
        pairs.into_iter().filter_map(move |(id, original)| Some((*ids.get(id.index())?, original)))
    });
    Ok((Checked { placements: plan.operators.len(), ..checked }, equated.collect()))
}

/// Gives the operators that refusals name the `ids` that they have in the whole plan.
fn renumbered(mut refusals: Vec<Refusal>, ids: &[OperatorId]) -> Vec<Refusal> {
    for refusal in &mut refusals {
        if let Refusal::Operator { site, .. } | Refusal::Placement { site, .. } | Refusal::Unequal { site, .. } =
            refusal
            && site.side == Side::Plan
        {
            site.id = ids.get(site.id.index()).map_or(OperatorId(0), |id| *id);
        }
    }
    refusals
}

/// Checks a plan that leaves all scopes as they are written.
fn verdict_around_scopes(
    source: &Program,
    plan: &Program,
    (certificate, layouts): Claims<'_>,
    permissions: &Permissions,
) -> Result<(Checked, Equated), Vec<Refusal>> {
    let is_well_numbered = plan.operators.iter().flat_map(|it| &it.inputs).all(|id| id.index() < plan.operators.len());
    let wirings = if is_well_numbered { suki_ir::locks::Wiring::all(plan) } else { Vec::new() };
    let (mut plan, mut certificate) = (Cow::Borrowed(plan), Cow::Borrowed(certificate));
    let (placements, mut ids) = (plan.operators.len(), Vec::from_iter(plan.operator_ids()));
    for remove in [locks::remove, packing::remove] {
        if let Some(plain) = remove(&plan, &certificate).map_err(|refusals| renumbered(refusals, &ids))? {
            ids = plain.ids.iter().map(|id| ids[id.index()]).collect();
            (plan, certificate) = (Cow::Owned(plain.plan), Cow::Owned(plain.certificate));
        }
    }
    let hoisted = hoisting::apply(source, &plan, &certificate);
    let (source, changed) = hoisted.as_ref().map_or((source, &[][..]), |(source, orders)| (source, orders));
    let (checked, mut equated) =
        verdict_without_packing(source, &plan, (&certificate, kept(layouts, &ids).as_ref()), permissions)
            .map_err(|refusals| renumbered(refusals, &ids))?;
    equated.retain(|(_, original)| !changed.contains(original));
    // Locks wrap the events and the results of their `scan` in messages.
    let unwrapped = |id: OperatorId| match wirings.iter().find(|it| [it.order, it.scan].contains(&id)) {
        Some(wiring) => (id == wiring.scan).then_some(wiring.results),
        None => Some(id),
    };
    let equated =
        equated.into_iter().filter_map(|(id, original)| Some((unwrapped(ids[id.index()])?, original))).collect();
    Ok((Checked { placements, ..checked }, equated))
}

/// Checks a plan from which the operators that lock keys or pack siblings have been removed.
fn verdict_without_packing(
    source: &Program,
    plan: &Program,
    (certificate, layouts): Claims<'_>,
    permissions: &Permissions,
) -> Result<(Checked, Equated), Vec<Refusal>> {
    let Some(unwired) = barrier::unwire(plan, certificate)? else {
        return verdict_with(source, (plan, &[]), (certificate, layouts), permissions);
    };
    let layouts = kept(layouts, &unwired.ids);
    let (checked, equated) =
        verdict_with(source, (&unwired.plan, &unwired.barriers), (&unwired.certificate, layouts.as_ref()), permissions)
            .map_err(|refusals| renumbered(refusals, &unwired.ids))?;
    let equated = equated.into_iter().map(|(id, original)| (unwired.ids[id.index()], original)).collect();
    Ok((Checked { placements: plan.operators.len(), ..checked }, equated))
}

/// Checks a plan from which `barriers` have been removed.
fn verdict_with(
    source: &Program,
    (plan, barriers): (&Program, &[barrier::Barrier]),
    (certificate, layouts): Claims<'_>,
    permissions: &Permissions,
) -> Result<(Checked, Equated), Vec<Refusal>> {
    if let Some(combined) = combiner::apply(source, plan, certificate, permissions)? {
        let (checked, mut equated) =
            verdict_with(&combined.program, (plan, barriers), (&combined.certificate, layouts), permissions)?;
        combined.check_order(plan)?;
        equated.retain(|(_, original)| combined.is_unchanged(*original));
        return Ok((Checked { instances: checked.instances + combined.instances, ..checked }, equated));
    }
    let items = parsed_items(source);
    let vocabulary = Vocabulary::of_items(source, &items).open();
    // What a closure yields depends on the items, and on the location: as far as both have one of a number it must be the same.
    let same_places = source.locations.iter().zip(&plan.locations).all(|(one, other)| one.name == other.name);
    let alike = same_places && source.items.iter().map(|item| &item.text).eq(plan.items.iter().map(|item| &item.text));
    let own = (!alike).then(|| Vocabulary::of(plan).open());
    let planned = own.as_ref().unwrap_or(&vocabulary);
    let (mut memo, mut own_memo) = (Memo::default(), Memo::default());
    let source_streams = well_formed::streams(Side::Source, source, &vocabulary, &mut memo)?;
    let memo = if alike { &mut memo } else { &mut own_memo };
    let plan_streams = well_formed::streams(Side::Plan, plan, planned, memo)?;
    let mut refusals = Vec::new();
    let Some(correspondence) = correspond((source, plan), &source_streams, certificate, permissions, &mut refusals)
    else {
        return Err(limited(refusals));
    };
    let Correspondence { domains, ticks, origins, variables } = correspondence;
    let own: Vec<Option<OperatorId>> = source.operator_ids().map(Some).collect();
    let own_locations: Vec<LocationId> = source.location_ids().collect();
    let own_ticks: Vec<TickId> = (0..source.ticks.len()).map(TickId::new).collect();
    let mut is_origin = vec![false; source.operators.len()];
    origins.iter().flatten().for_each(|origin| is_origin[origin.index()] = true);
    let source_view = View {
        side: Side::Source,
        program: source,
        vocabulary: &vocabulary,
        streams: &source_streams,
        domains: &own_locations,
        ticks: &own_ticks,
        origins: &own,
        variables: &variables,
        is_origin: &is_origin,
        loses_order: vec![false; source.operators.len()],
    };
    let plan_view = View {
        side: Side::Plan,
        program: plan,
        vocabulary: &vocabulary,
        streams: &plan_streams,
        domains: &domains,
        ticks: &ticks,
        origins: &origins,
        variables: &variables,
        is_origin: &is_origin,
        loses_order: lost_orders((plan, certificate), &plan_streams, planned, memo)?,
    };
    scopes::check_pinned(&source_view, &plan_view).map_err(|refusal| vec![refusal])?;
    let subset = Subset::of(source).with_wrapping(permissions.wrapping);
    let (twins, equated) = check_equivalence(&source_view, &plan_view, &subset, certificate, &mut refusals)
        .unwrap_or_else(|refusal| {
            // A program that has no terms still means the same as itself.
            if source != plan || !certificate.terms.is_empty() {
                refusals.push(refusal);
            }
            Default::default()
        });
    let placements =
        conditions::check((&source_view, &plan_view), &subset, twins, (certificate, layouts, barriers), &mut refusals);
    if refusals.is_empty() {
        return Ok((Checked { instances: certificate.instances.len(), placements }, equated));
    }
    Err(limited(refusals))
}

fn without_costs(program: &Program) -> Cow<'_, Program> {
    if !program.operators.iter().any(|operator| operator.op.states_cost()) {
        return Cow::Borrowed(program);
    }
    let mut program = program.clone();
    program.operators.iter_mut().for_each(|operator| operator.op.forget_cost());
    Cow::Owned(program)
}

fn limited(mut refusals: Vec<Refusal>) -> Vec<Refusal> {
    refusals.truncate(limits::REFUSALS_MAX);
    refusals
}

/// Whether every root of the plan is equal to that of the source; what the quorums of the plan read, and which streams are equal.
fn check_equivalence(
    source: &View<'_>,
    plan: &View<'_>,
    subset: &Subset,
    certificate: &Certificate,
    refusals: &mut Vec<Refusal>,
) -> Result<((Votes, Classes), Equated), Refusal> {
    let mut terms = Terms::default();
    let table = table(certificate, &mut terms)?;
    let logic = encode(source, &mut terms)?;
    let planned = encode(plan, &mut terms)?;
    let unseen = unseen_orders(source.program, &mut terms)?;
    let idle_ticks = ticks::idle_ticks(source.program, source.streams, subset);
    let sides = Sides::new(source, plan, &terms, &logic, &idle_ticks);
    let mut equalities = matching::equalities(&sides, &table, certificate, refusals);
    equalities.extend(&unseen);
    let mut classes = Congruence::close(&terms, &equalities)?;
    for (id, original, left, right) in roots((source.program, plan), &logic, &planned) {
        if !classes.equal(left, right) {
            refusals.push(Refusal::Unequal {
                site: Site::of(Side::Plan, plan.program, id),
                source: Site::of(Side::Source, source.program, original),
            });
        }
    }
    refusals.extend(unused_instances(certificate, (&terms, &table), (&logic, &planned, &unseen), &mut classes));
    let mut same = Same { terms: &terms, classes, source, plan, logic: &logic, planned: &planned };
    let twins = (conditions::votes(&mut same), Classes::of(&mut same));
    refusals.extend(conditions::changed_volatility(&mut same));
    refusals.extend(asserted_facts::check(same, subset));
    let compared = Compared::new((source, &logic), (plan, &planned), (&terms, &table), certificate, &equalities)?;
    refusals.extend(compared.check());
    // Totality depends on types, which mean nothing for the terms of a refused certificate.
    if refusals.is_empty() {
        refusals.extend(compared.check_panics(subset));
        refusals.extend(compared.check_disclosure());
    }
    Ok((twins, compared.equated()))
}

/// What several members send arrives in no order, and of some outputs no order counts: whether it was forgotten before makes
/// no difference.
fn unseen_orders(source: &Program, terms: &mut Terms) -> Result<Vec<(TermId, TermId)>, Refusal> {
    let mut equalities = Vec::new();
    for term in terms.ids() {
        let is_unseen = match terms.head(term) {
            Logical::Hop { from, .. } => {
                source.locations.get(from.index()).is_some_and(|from| from.kind != LocationKind::Process)
            }
            Logical::Sink { op, .. } => !source.shows_order(op),
            _ => false,
        };
        if let (true, [input]) = (is_unseen, terms.children(term)) {
            let (head, input) = (terms.head(term).clone(), *input);
            let other = match (terms.head(input), terms.children(input)) {
                (Logical::Forget, [ordered]) => *ordered,
                _ => terms.add(Logical::Forget, vec![input])?,
            };
            equalities.push((term, terms.add(head, vec![other])?));
        }
    }
    Ok(equalities)
}

/// The terms of the certificate.
fn table(certificate: &Certificate, terms: &mut Terms) -> Result<Vec<TermId>, Refusal> {
    if certificate.terms.len() > limits::TERMS_MAX {
        return Err(Refusal::Limit { limit: "TERMS_MAX" });
    }
    if certificate.instances.len() > limits::INSTANCES_MAX {
        return Err(Refusal::Limit { limit: "INSTANCES_MAX" });
    }
    let mut table: Vec<TermId> = Vec::with_capacity(certificate.terms.len());
    for (index, term) in certificate.terms.iter().enumerate() {
        let children: Option<Vec<TermId>> =
            term.children.iter().map(|child| table.get(*child as usize).copied()).collect();
        let Some(children) = children else {
            let reason = "a child does not come before its parent".into();
            return Err(Refusal::Entry { list: "terms", index, reason });
        };
        let mut head = term.head.clone();
        head.ops_mut().iter_mut().for_each(Op::forget_cost);
        table.push(terms.add(head, children)?);
    }
    Ok(table)
}

/// Instances of what is in neither program, and terms that no instance is made of: a certificate has no room for what it
/// does not need.
fn unused_instances(
    certificate: &Certificate,
    (terms, table): (&Terms, &[TermId]),
    (logic, planned, unseen): (&Encoding, &Encoding, &[(TermId, TermId)]),
    classes: &mut Congruence<'_>,
) -> Vec<Refusal> {
    // Of both programs every stream, and what its term is made of.
    let streams = [logic, planned].into_iter().flat_map(Encoding::streams);
    let without_order: FxHashMap<TermId, TermId> = unseen.iter().copied().collect();
    let own = reached(streams, |term| terms.children(term).iter().chain(without_order.get(&term)).copied());
    let mut own: FxHashSet<TermId> = own.into_iter().map(|term| classes.class(term)).collect();
    // A step between both may be of a term that neither has, and what it is made of may be rewritten, too.
    let mut known = 0;
    while std::mem::replace(&mut known, own.len()) < own.len() {
        for term in table.iter().rev().filter(|term| own.contains(&classes.class(**term))).collect::<Vec<_>>() {
            own.extend(terms.children(*term).iter().map(|child| classes.class(*child)));
        }
    }
    let mut found = Vec::new();
    let mut used = vec![false; table.len()];
    for (index, instance) in certificate.instances.iter().enumerate() {
        for side in [instance.left, instance.right] {
            let Some(term) = table.get(side as usize) else { continue };
            used[side as usize] = true;
            if !own.contains(&classes.class(*term)) {
                let (rule, reason) = (instance.rule.clone(), "it refers to a stream that is in neither program".into());
                found.push(Refusal::Instance { index, rule, reason });
            }
        }
    }
    for index in (0..table.len()).rev() {
        if used[index] {
            certificate.terms[index].children.iter().for_each(|child| used[*child as usize] = true);
        } else {
            found.push(Refusal::Entry { list: "terms", index, reason: "no rule instance uses it".into() });
        }
    }
    found
}

/// Every pair that must be equal, with the operators that they are of: plan, source, source's term, plan's term.
/// Roots are outputs, logs, inspections, the inputs of pinned operators and the definitions of feedback variables.
fn roots(
    (source, plan): (&Program, &View<'_>),
    logic: &Encoding,
    planned: &Encoding,
) -> Vec<(OperatorId, OperatorId, TermId, TermId)> {
    let mut roots = Vec::new();
    for id in plan.program.operator_ids() {
        let root = is_root(&plan.program.operator(id).op);
        if let (true, Some(original)) = (root, plan.origins[id.index()]) {
            roots.push((id, original, logic.terms[original.index()], planned.terms[id.index()]));
        }
        if let (true, Some(original)) = (plan.is_opaque(id), plan.origins[id.index()]) {
            let inputs = source.operator(original).inputs.iter().zip(&plan.program.operator(id).inputs);
            roots.extend(
                inputs.map(|(left, right)| (id, original, logic.terms[left.index()], planned.terms[right.index()])),
            );
        }
    }
    for (id, right) in &planned.definitions {
        let Some(original) = plan.variable(*id) else { continue };
        if let Ok(index) = logic.definitions.binary_search_by_key(&original, |(hop, _)| *hop) {
            roots.push((*id, original, logic.definitions[index].1, *right));
        }
    }
    roots
}

/// Where spreading a stream over parts loses an order that its logic keeps: it would be kept if no helper had parts. What is
/// at whichever part has none, even if each part has its share in order.
fn lost_orders(
    (plan, certificate): (&Program, &Certificate),
    streams: &[Stream],
    vocabulary: &Vocabulary,
    memo: &mut Memo,
) -> Result<Vec<bool>, Vec<Refusal>> {
    let loses = |id: OperatorId| {
        let operator = plan.operator(id);
        let before = operator.inputs.first().map_or(Order::None, |input| streams[input.index()].order);
        let moves = matches!(operator.op.kind(), Kind::Hop | Kind::Move);
        let scattered = |input: &OperatorId| {
            let claim = certificate.placements.get(input.index()).map(|placement| &placement.distribution);
            claim == Some(&Distribution::Any) && plan.parts(streams[input.index()].at) > 1
        };
        let keeps = streams[id.index()].order != Order::None && !operator.inputs.first().is_some_and(scattered);
        let is_by_key = certificate.placements.get(id.index()).is_some_and(|it| it.rule == conditions::SEND_BY_KEY);
        moves && before != Order::None && !keeps && !is_by_key
    };
    let mut lost: Vec<bool> = plan.operator_ids().map(loses).collect();
    if !lost.contains(&true) {
        return Ok(lost);
    }
    let mut whole = plan.clone();
    for location in &mut whole.locations {
        if let LocationKind::Helper { parts, .. } = &mut location.kind {
            *parts = 1;
        }
    }
    let whole = well_formed::streams(Side::Plan, &whole, vocabulary, memo)?;
    lost.iter_mut().zip(&whole).for_each(|(lost, stream)| *lost &= stream.order != Order::None);
    Ok(lost)
}
