//! Plans that change the inside of epochs. `pinned` has the conditions for those that change the rest of the program, and
//! `halves` divides a plan that does both.
//!
//! The certificate has no terms. It names an *origin* for each operator of the plan, and claims that in each epoch the partitions
//! of that operator together have the elements of its origin. The claims are checked one operator at a time. That is an induction
//! over the dataflow and over the epochs and rounds, because a valid program has no cycle within one of these.
//!
//! An operator of the plan is one of these:
//!
//! - a copy of its origin that reads the origins of its inputs. It is *early* if it runs at the sender of a preceding `send`;
//! - a channel, which is the identity on a complete collection;
//! - a part of a chain that computes an aggregate from partial results.
//!
//! `partitions` decides which of them may run at a helper. Outside scopes, only the operators of a split file may, whose form the static
//! checks enforce. So the plan cuts the same epochs, and has the same effects.

mod halves;
mod partitions;
mod pinned;

pub use halves::halves;
pub use pinned::check_pinned;

use crate::conditions::Keys;
use crate::kernel::structure::{is_placed, source_is_no_plan};
use crate::promises::types::is_same_type;
use crate::refusal::{Refusal, Side, Site};
use crate::{combiner, well_formed};
use suki_certificate::{Certificate, Placement};
use suki_ir::check::{Closedness, Memo, Transparency, Vocabulary, closedness};
use suki_ir::scope::split;
use suki_ir::{
    Fact, Kind, LocationId, LocationKind, Op, Operator, OperatorId, Order, Program, Shape, Stream, TickKind, Wishes,
};
use suki_subset::{Passed, Subset};

const COMBINE: &str = "combine-before-send";

type Checked<T = ()> = Result<T, String>;

fn require(holds: bool, otherwise: &str) -> Checked {
    if holds { Ok(()) } else { Err(otherwise.into()) }
}

/// Checks that `plan` may replace `source`, and returns the pairs of operators that yield the same elements, the plan's first.
pub fn check(
    source: &Program,
    plan: &Program,
    certificate: &Certificate,
    permissions: &crate::Permissions,
) -> Result<Vec<(OperatorId, OperatorId)>, Vec<Refusal>> {
    let written = well_formed::streams_in_scopes(Side::Source, source)?;
    let streams = well_formed::streams_in_scopes(Side::Plan, plan)?;
    let mut refusals = frame(source, plan, certificate);
    if !refusals.is_empty() {
        return Err(refusals);
    }
    let vocabulary = Vocabulary::of(source).open();
    let subset = Subset::of(source).with_wrapping(permissions.wrapping);
    let claims = Claims {
        source,
        plan,
        written: &written,
        streams: &streams,
        origins: certificate.origins.iter().map(|origin| origin.source).collect(),
        placements: &certificate.placements,
        readers: plan.consumers(),
        closedness: closedness(source, &vocabulary, &mut Memo::default()),
        transparency: Transparency::of(source, &vocabulary),
        keys: Keys::new(&subset),
        subset: &subset,
    };
    let refuse = |id: OperatorId, reason: String| Refusal::Placement {
        site: Site::of(Side::Plan, plan, id),
        rule: certificate.placements[id.index()].rule.clone(),
        reason,
    };
    let mut is_partial = vec![false; plan.operators.len()];
    for merge in plan.operator_ids().filter(|id| claims.is_merge(*id)) {
        let chain = claims.chain(merge).map_err(|reason| vec![refuse(merge, reason)])?;
        chain.into_iter().for_each(|id| is_partial[id.index()] = true);
    }
    let mut copies = vec![0; source.operators.len()];
    for id in plan.operator_ids() {
        refusals.extend(claims.operator(id, is_partial[id.index()]).err().map(|reason| refuse(id, reason)));
        copies[claims.origin(id).index()] += usize::from(!is_partial[id.index()] && !claims.is_channel(id));
    }
    for (id, copies) in source.operator_ids().zip(copies) {
        if copies != 1 && claims.crossable(id).is_err() {
            let site = Site::of(Side::Source, source, id);
            refusals.push(Refusal::Operator { site, reason: format!("appears {copies} times in the plan") });
        }
    }
    let whole = plan.operator_ids().filter(|id| !is_partial[id.index()]);
    if refusals.is_empty() { Ok(whole.map(|id| (id, claims.origin(id))).collect()) } else { Err(refusals) }
}

/// Checks that the plan only adds helpers to the declarations, and that the certificate has one claim for each operator.
fn frame(source: &Program, plan: &Program, certificate: &Certificate) -> Vec<Refusal> {
    let mut refusals = Vec::new();
    source_is_no_plan(source, &mut refusals);
    let (own, added) = plan.locations.split_at(source.locations.len().min(plan.locations.len()));
    let has_same_locations = own.len() == source.locations.len()
        && source.locations.iter().zip(own).all(|(known, planned)| is_placed(known, planned))
        && added.iter().all(|it| matches!(it.kind, LocationKind::Helper { .. }) && it.wishes == Wishes::default());
    let parts = [
        ("items", source.items == plan.items),
        ("workload", source.workload == plan.workload),
        ("locations", has_same_locations),
        ("ticks and scopes", source.ticks == plan.ticks),
        ("constraints", source.affinities == plan.affinities),
    ];
    for (part, _) in parts.into_iter().filter(|(_, is_same)| !is_same) {
        let reason = format!("a plan may not change the {part} of a program with epochs");
        refusals.push(Refusal::Declaration { reason });
    }
    let Certificate { terms, instances, variables, origins, placements, version: _ } = certificate;
    let has_origins = origins.iter().map(|origin| origin.plan).eq(plan.operator_ids())
        && origins.iter().all(|origin| origin.source.index() < source.operators.len());
    let (none, each) = ("a program with epochs has none", "each operator of the plan needs exactly one");
    let lists = [
        ("terms", terms.is_empty(), none),
        ("instances", instances.is_empty(), none),
        ("variables", variables.is_empty(), none),
        ("origins", has_origins, each),
        ("placements", placements.len() == plan.operators.len(), each),
    ];
    let wrong = lists.into_iter().filter(|(_, is_right, _)| !is_right);
    refusals.extend(wrong.map(|(list, _, reason)| Refusal::Entry { list, index: 0, reason: reason.into() }));
    refusals
}

/// A source and a plan with the same declarations, and the claims about the operators of the plan.
struct Claims<'a> {
    source: &'a Program,
    plan: &'a Program,
    /// The streams of the source.
    written: &'a [Stream],
    streams: &'a [Stream],
    origins: Vec<OperatorId>,
    placements: &'a [Placement],
    /// By operator of the plan.
    readers: Vec<Vec<OperatorId>>,
    /// By operator of the source.
    closedness: Vec<Closedness>,
    transparency: Transparency,
    keys: Keys<'a>,
    subset: &'a Subset,
}

impl Claims<'_> {
    fn origin(&self, id: OperatorId) -> OperatorId {
        self.origins[id.index()]
    }

    fn op(&self, id: OperatorId) -> &Op {
        &self.plan.operator(id).op
    }

    fn inputs(&self, id: OperatorId) -> &[OperatorId] {
        &self.plan.operator(id).inputs
    }

    fn root_of(&self, id: OperatorId) -> LocationId {
        self.plan.root_of(self.streams[id.index()].at)
    }

    fn is_split(&self, id: OperatorId) -> bool {
        self.streams[id.index()].at != self.root_of(id)
    }

    fn is_early(&self, id: OperatorId) -> bool {
        self.root_of(id) != self.written[self.origin(id).index()].at
    }

    /// Returns whether an operator claims the origin of its input.
    fn continues(&self, id: OperatorId) -> bool {
        self.inputs(id).first().is_some_and(|input| self.origin(*input) == self.origin(id))
    }

    fn is_merge(&self, id: OperatorId) -> bool {
        self.op(id).kind() == Kind::Aggregate && self.continues(id)
    }

    /// Returns whether an operator is a channel that the plan has chosen, rather than a copy.
    fn is_channel(&self, id: OperatorId) -> bool {
        match self.op(id).kind() {
            Kind::Move => true,
            Kind::Hop => self.continues(id) || self.crossable(self.origin(id)).is_ok(),
            _ => false,
        }
    }

    fn operator(&self, id: OperatorId, is_partial: bool) -> Checked {
        let (written, is_channel) = (self.source.operator(self.origin(id)), self.is_channel(id));
        if is_channel {
            self.channel(id)?;
        } else if !is_partial && !self.is_merge(id) {
            let unplaced = split::relocated(split::with_mark(self.op(id), false), self.root_of(id));
            require(unplaced == written.op, "the operator differs from its origin")?;
            self.reads_as_written(id)?;
            if self.is_early(id) {
                self.may_be_early(id)?;
            }
        }
        let is_whole = !is_channel && !is_partial;
        let expected: Vec<&Fact> = if is_whole { binding_facts(written).collect() } else { Vec::new() };
        require(binding_facts(self.plan.operator(id)).eq(expected), "its facts differ from those of the source")?;
        // A merge may state the type that the step of its origin determines.
        let is_free = !is_whole || self.is_merge(id) && written.annotation.is_none();
        require(is_free || self.plan.operator(id).annotation == written.annotation, "its annotation has changed")?;
        let has_same_type =
            is_same_type(&self.streams[id.index()].element, &self.written[self.origin(id).index()].element);
        require(is_partial || has_same_type, "its type differs from that of its origin")?;
        self.distribution(id, is_partial)?;
        let rule = self.placements[id.index()].rule.as_str();
        let is_named = match self.op(id).kind() {
            Kind::Move => rule == if self.is_split(id) { "partition" } else { "gather" },
            Kind::Hop => rule == "enter" || rule.starts_with("implement-"),
            _ if is_partial || self.is_merge(id) => rule == COMBINE,
            _ if self.is_early(id) => rule == "push-down",
            _ if split::is_marked(self.op(id)) || self.is_split(id) && self.follows_file(id) => rule == "split-file",
            _ if self.is_split(id) => rule == "split-epoch",
            _ => rule.starts_with("implement-"),
        };
        require(is_named, "another rule applies to it")
    }

    /// Returns whether an operator is a `window` or a `late` that handles the rows of a split file in the order of that file.
    fn follows_file(&self, id: OperatorId) -> bool {
        matches!(self.op(id), Op::Window { .. } | Op::Late) && split::source(self.plan, id).is_some()
    }

    /// Requires a stream in an epoch or of late elements, at a process, whose type is fixed and survives encoding.
    fn may_be_sent(&self, origin: OperatorId, sent: &Stream) -> Checked {
        let stream = &self.written[origin.index()];
        require(
            stream.scope.is_some() || self.source.operator(origin).op == Op::Late,
            "the stream is not in an epoch",
        )?;
        let location = self.source.location(stream.at);
        require(
            location.kind == LocationKind::Process && !location.wishes.lazy,
            "the stream is not at a plain process",
        )?;
        require(self.closedness[origin.index()] != Closedness::Open, "the type of the stream depends on its readers")?;
        let opaque = self.transparency.check_channel(&sent.element).err();
        opaque.map_or(Ok(()), |opaque| Err(format!("the stream cannot be sent: {opaque}")))
    }

    /// Requires that an operator of the source is a `send` that yields exactly its input, and returns that input.
    fn crossable(&self, hop: OperatorId) -> Checked<OperatorId> {
        let (operator, stream) = (self.source.operator(hop), &self.written[hop.index()]);
        let Op::Send { .. } = operator.op else { return Err("it does not follow a `send`".into()) };
        let input = operator.inputs[0];
        self.may_be_sent(input, &self.written[input.index()])?;
        self.may_be_sent(hop, stream)?;
        let is_plain = stream.shape == Shape::Collection
            && stream.at != self.written[input.index()].at
            && self.closedness[hop.index()] == Closedness::Closed
            && binding_facts(operator).next().is_none();
        require(is_plain, "the `send` does more than pass its elements to another process").map(|()| input)
    }

    fn channel(&self, id: OperatorId) -> Checked {
        let (input, origin, stream) = (self.inputs(id)[0], self.origin(id), &self.streams[id.index()]);
        self.may_be_sent(origin, stream)?;
        require(stream.scope.is_some() || self.follows_file(input), "the stream is not in an epoch")?;
        match self.op(id) {
            Op::Exchange { .. } | Op::Gather { .. } => {
                require(self.root_of(id) == self.root_of(input), "an exchange must stay within its fault domain")?;
                require(self.continues(id), "it claims another stream than its input")
            }
            Op::Send { .. } => {
                // Inference assumes that each key of a keyed stream has one sender.
                require(stream.shape == Shape::Collection, "a keyed stream is sent")?;
                require(!self.is_early(id), "it leads to another location than in the source")?;
                match self.continues(id) {
                    true => require(self.is_early(input), "the source has no such `send`"),
                    false => require(self.provides(input, self.crossable(origin)?, false), "it sends another stream"),
                }
            }
            _ => Err("a plan cannot add this channel to an epoch".into()),
        }
    }

    /// Returns whether an operator of the plan yields the stream `written` of the source, early or not.
    fn provides(&self, id: OperatorId, written: OperatorId, is_early: bool) -> bool {
        self.origin(id) == written && self.is_early(id) == is_early
    }

    /// Requires that an operator reads the inputs of its origin, in every order that matters.
    fn reads_as_written(&self, id: OperatorId) -> Checked {
        let (is_early, written) = (self.is_early(id), &self.source.operator(self.origin(id)).inputs);
        for (input, written) in self.inputs(id).iter().zip(written) {
            let is_provided = match self.crossable(*written) {
                Ok(sent) if is_early => self.provides(*input, sent, false),
                _ => self.provides(*input, *written, is_early),
            };
            require(is_provided, "it reads another stream than its origin")?;
            let order = self.written[written.index()].order;
            let dealt = split::ordering_exchange(self.plan, self.streams, id).map(|exchange| self.inputs(exchange)[0]);
            let ordered = dealt.unwrap_or(*input);
            let is_lost = self.is_split(ordered) || self.streams[ordered.index()].order != order;
            if order != Order::None && is_lost && !self.follows_file(id) && !self.has_ordered_keys(id) {
                self.tolerates_disorder(id)?;
            }
        }
        Ok(())
    }

    /// Returns whether an operator is keyed, and each partition gets its share of the input in the order of the source.
    fn has_ordered_keys(&self, id: OperatorId) -> bool {
        let is_stateful = self.op(id).kind() == Kind::Aggregate || matches!(self.op(id), Op::Scan { .. });
        let mut at = self.inputs(id)[0];
        if !is_stateful || self.streams[id.index()].shape != Shape::Keyed || !self.is_split(id) {
            return false;
        }
        while matches!(self.op(at), Op::KeyBy(_) | Op::Map(_) | Op::Filter(_) | Op::FilterMap(_)) {
            at = self.inputs(at)[0];
        }
        let is_ordered = |sent: OperatorId| !self.is_split(sent) && self.streams[sent.index()].order == Order::Total;
        *self.op(at) == Op::Sort || self.is_channel(at) && is_ordered(self.inputs(at)[0])
    }

    /// Returns whether an operator is a `batch` or an `all_ticks` that cuts no epoch and leaves none.
    fn keeps_epoch(&self, id: OperatorId) -> bool {
        let kind = self.streams[id.index()].scope.map(|scope| self.plan.tick_kind(scope));
        *self.op(id) == Op::AllTicks && kind.is_some()
            || matches!(kind, Some(TickKind::Whole | TickKind::Rounds { .. }))
    }

    /// Requires an operator that ignores the order of its input, or only passes it on to readers that are checked themselves.
    fn tolerates_disorder(&self, id: OperatorId) -> Checked {
        match self.op(id) {
            op if op.kind() == Kind::Stateless => Ok(()),
            Op::Send { .. } | Op::DeferTick { .. } | Op::AntiJoin | Op::CrossSingleton => Ok(()),
            Op::Batch(_) | Op::AllTicks if self.keeps_epoch(id) => Ok(()),
            Op::Persist | Op::NextRound | Op::Join { .. } | Op::Count => Ok(()),
            Op::Fold { step, .. } | Op::Reduce(step) if step.has_attribute("commutative") => Ok(()),
            // Elements that tie are equal.
            Op::Sort | Op::Unique | Op::Delta | Op::Max | Op::Min => {
                self.keys.canonical_type(&self.streams[self.inputs(id)[0].index()].element)
            }
            _ => Err("it observes an order that the partitions lose".into()),
        }
    }

    /// Requires an operator that cannot panic in the fault domain of the sender.
    fn may_be_early(&self, id: OperatorId) -> Checked {
        let (closure, passed) = match self.op(id) {
            Op::Unordered => return Ok(()),
            Op::Map(closure) | Op::FilterMap(closure) => (closure, Passed::ByValue),
            Op::Filter(closure) | Op::KeyBy(closure) => (closure, Passed::ByReference),
            _ => return Err("the operator cannot run at the sender".into()),
        };
        let total = self.subset.over(&self.streams[self.inputs(id)[0].index()].element).total(closure.text(), passed);
        total.map_err(|unknown| format!("the operator cannot move: {unknown}"))
    }

    /// Validates the operators that lead to a merge of partial results, and returns them without the merge.
    fn chain(&self, merge: OperatorId) -> Checked<Vec<OperatorId>> {
        let (origin, mut chain, mut partial) = (self.origin(merge), Vec::new(), merge);
        while self.continues(partial) {
            partial = self.inputs(partial)[0];
            let is_private = self.readers[partial.index()].len() == 1 && chain.len() < self.origins.len();
            require(is_private, "partial results have another reader")?;
            chain.push(partial);
        }
        chain.reverse();
        let expected = combiner::in_epoch((self.source, self.written), self.subset, origin)?;
        let (channels, own): (Vec<OperatorId>, Vec<OperatorId>) = chain.iter().partition(|id| self.is_channel(**id));
        let is_as_expected = own.iter().chain([&merge]).map(|id| self.op(*id)).eq(&expected);
        let is_collected = chain.iter().take(2).all(|id| !channels.contains(id));
        require(is_as_expected && is_collected, "it does not merge the partial results of its origin")?;
        let annotation = &self.source.operator(origin).annotation;
        require(self.plan.operator(partial).annotation == *annotation, "the partial results have another annotation")?;
        self.may_be_sent(origin, &self.written[origin.index()])?;
        self.reads_as_written(partial)?;
        require(!self.is_early(merge), "the partial results are merged at the sender")?;
        if self.written[self.source.operator(origin).inputs[0].index()].order != Order::None {
            self.tolerates_disorder(partial)?;
        }
        match self.op(partial) {
            _ if !self.is_early(partial) => Ok(chain),
            // The steps that can be merged this way only compare and combine fields.
            Op::Count | Op::Max | Op::Min | Op::Reduce(_) => Ok(chain),
            _ => Err("the step may panic, so it cannot run at the sender".into()),
        }
    }
}

/// Lists the facts that say more than what an operator costs.
pub(crate) fn binding_facts(operator: &Operator) -> impl Iterator<Item = &Fact> {
    operator.facts.iter().filter(|fact| match fact {
        Fact::Rate(_) | Fact::Selectivity(_) | Fact::Bytes(_) | Fact::Keys(_) | Fact::HotKey(_) => false,
        Fact::Accept(_) => false,
        // Clients only reach root processes, so they have one address anyway.
        Fact::Routed | Fact::FixedAddress | Fact::Balanced => false,
        Fact::InFlight(_)
        | Fact::Fd { .. }
        | Fact::Agree { .. }
        | Fact::Unique(_)
        | Fact::AtLeastOnce
        | Fact::Lossy => true,
        Fact::Piggyback | Fact::Synced | Fact::Volatile => true,
    })
}
