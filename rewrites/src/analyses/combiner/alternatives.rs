//! Combiners as alternatives in the e-graph.
//!
//! The partial results of a combiner are a class of their own, which the rule computes wherever the inputs are. They travel like any
//! stream. Each *consumer* gets a second node that reads them: a running aggregate, an entry of a tick, or an operator with a watermark.
//! That node only refines the first, so it is added after the algebra has ended.

use super::{Combiner, Finder, PartialRates, Rewritten, Scope, insert};
use crate::analyses::delivery::Restricted;
use crate::analyses::encode::{Encoding, encode};
use crate::analyses::senders::{has_sender_order, sender_keys};
use crate::analyses::siblings::has_merged_siblings;
use crate::analyses::space::{Choice, Selection, Site, Space};
use crate::analyses::{Encoded, reached, ticks};
use crate::language::condition::Conditions;
use crate::language::{Head, Implementation, Node};
use crate::{Distribution, Logical};
use egg::Id;
use rustc_hash::{FxHashMap, FxHashSet};
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;
use suki_ir::{Op, OperatorId, Program, Stream};

/// The combiners that the plans of one program may use. They may overlap.
#[derive(Default)]
pub struct Combiners {
    source: Program,
    all: Vec<Alternative>,
    rewritings: RefCell<BTreeMap<Vec<usize>, Rc<Rewriting>>>,
}

/// One combiner in the e-graph.
pub struct Alternative {
    combiner: Combiner,
    rates: PartialRates,
    /// The program with only this combiner, to which no rule is applied. All IDs here refer to it.
    written: Encoded,
    /// The `all_ticks` of each of its ticks.
    pub(crate) exits: Vec<OperatorId>,
    /// The operators from the exits up to the consumers, with their classes.
    pub(crate) partials: BTreeMap<OperatorId, Id>,
    /// The class of each consumer, with the operator that reads partial results there.
    consumers: Vec<(Id, OperatorId)>,
    /// The streams that must keep the order of each sender only because the combiner reads them.
    ordered: FxHashSet<Id>,
}

/// The source with some of its combiners, to which the certificate of a plan refers.
pub struct Rewriting {
    /// The program and its names for keyed aggregates.
    pub rewritten: Rewritten,
    /// The positions of the combiners in [`Encoded::combiners`].
    pub numbers: Vec<usize>,
    pub(crate) combiners: Vec<Combiner>,
    /// The streams of the source that each new tick reads.
    pub(crate) inputs: Vec<Vec<OperatorId>>,
    pub(crate) encoded: Encoded,
    /// The operator of that program for each class that a combiner adds or changes.
    pub(crate) operators: FxHashMap<Id, OperatorId>,
}

impl Combiners {
    /// Finds the combiners of a program without errors. Keyed aggregates can often be partitioned instead, so each is offered with
    /// and without them, and also before the `send` that it follows.
    pub fn of(
        (source, streams): (&Program, &[Stream]),
        (scope, conditions): (Scope<'_>, Conditions),
        rates: &dyn Fn(&Combiner) -> PartialRates,
    ) -> Self {
        let reduces = |op: &Op| op.kind() == suki_ir::Kind::Aggregate || super::has_watermark(op);
        let mut reduced = source.operators.iter().filter(|it| reduces(&it.op)).filter_map(|it| it.inputs.last());
        if !reduced.any(|id| (scope.is_busy)(*id)) {
            return Self::default();
        }
        let mut finder = Finder::new(source, streams, scope);
        let mut found = finder.find(conditions);
        finder.scope.with_keys = false;
        found.extend(finder.find(conditions));
        found.extend(found.clone().into_iter().filter_map(|combiner| finder.at_sender(combiner)));
        found.sort_by_key(|combiner| combiner.readers[0]);
        let distinct = found.iter().enumerate().filter(|(position, it)| !found[..*position].contains(it));
        let all = distinct.filter_map(|(_, combiner)| {
            let Rewritten { program, exits, .. } = insert(source, streams, std::slice::from_ref(combiner), rates)?;
            let written = encode(&program, &suki_ir::infer(&program).0, Encoding { conditions, ..Encoding::default() });
            let (partials, consumers, ordered) = Default::default();
            let (combiner, rates, is_needed) = (combiner.clone(), rates(combiner), written.is_needed(exits[0]));
            is_needed.then_some(Alternative { combiner, rates, written, exits, partials, consumers, ordered })
        });
        Self { source: source.clone(), all: all.collect(), rewritings: RefCell::default() }
    }

    /// Lists the operators that some combiner changes. Equal ones must not share a class, because each gets its own partial results.
    pub(crate) fn merging(&self) -> FxHashSet<OperatorId> {
        self.all.iter().flat_map(|it| it.combiner.merging()).collect()
    }
}

impl Alternative {
    /// Returns the program with only this combiner, and its streams.
    pub fn program(&self) -> (&Program, &[Stream]) {
        (self.written.program(), self.written.streams())
    }

    /// Returns the class of the partial results as they leave the combiner, or its first tick if it has several.
    pub fn results(&self) -> Id {
        self.partials[&self.exits[0]]
    }

    /// Lists the operators of [`Self::program`] that carry partial results outside ticks, with their classes.
    pub fn partials(&self) -> impl Iterator<Item = (OperatorId, Id)> + '_ {
        self.partials.iter().map(|(id, class)| (*id, *class))
    }

    /// Lists the operators of [`Self::program`] that compute the partial results.
    pub fn operators(&self, source: &Program) -> impl Iterator<Item = OperatorId> {
        self.ticks(source).into_iter().flat_map(|(_, operators)| operators)
    }

    /// Lists the class of the results of each tick, with the operators of [`Self::program`] that compute them.
    pub fn ticks(&self, source: &Program) -> Vec<(Id, Vec<OperatorId>)> {
        let tick = |(exit, inputs): (&OperatorId, Vec<OperatorId>)| {
            let before = |id| {
                self.written.program().operator(id).inputs.iter().copied().filter(|it| !inputs.contains(it)).collect()
            };
            (self.partials[exit], reached([*exit], before).into_iter().collect())
        };
        self.exits.iter().zip(self.combiner.inputs(source)).map(tick).collect()
    }

    /// Returns whether an operator of the source lies between the inputs and the aggregates.
    pub fn replaces(&self, id: OperatorId) -> bool {
        let is_moved = || {
            self.written.streams()[id.index()].clock == self.tick(0) || self.combiner.hoist.passed().any(|it| *it == id)
        };
        self.combiner.tree.contains(&id) && !self.combiner.aggregates.contains_key(&id) || is_moved()
    }

    /// Returns the operator of [`Self::program`] that a consumer reads in place of the source's `stream`.
    pub(crate) fn in_place_of(&self, source: &Program, stream: OperatorId) -> Option<OperatorId> {
        let is_consumer = |id: &&OperatorId| {
            matches!(source.operator(**id).op, Op::Batch(_)) || self.combiner.aggregates.contains_key(id)
        };
        let mut consumers = self.combiner.tree.iter().filter(is_consumer);
        let reader = consumers.find(|id| source.operator(**id).inputs == [stream])?;
        Some(self.written.program().operator(*reader).inputs[0])
    }

    /// Returns whether no plan can have both combiners.
    pub fn overlaps(&self, other: &Self) -> bool {
        self.combiner.merging().any(|id| other.combiner.merging().any(|it| it == id))
    }

    /// Returns whether one choice at one site decides on the combiner, and restricts no other site.
    pub fn is_local(&self, encoded: &Encoded) -> bool {
        let [(_, consumer)] = self.consumers[..] else { return false };
        let source = encoded.program();
        self.ordered.is_empty()
            && self.exits.len() == 1
            && self.written.streams()[consumer.index()].clock.is_none()
            && source.consumers()[consumer.index()].len() == 1
            && encoded.rare_events().flatten().all(|id| self.in_place_of(source, *id).is_none())
    }

    /// Returns whether a plan with this combiner may fill `site` by `choice`.
    pub fn admits(&self, encoded: &Encoded, space: &Space, site: &Site, choice: &Choice) -> bool {
        let mut needs = choice.needs.iter().map(|need| &space.sites[*need]);
        match choice.means {
            Implementation::Execute(_) if self.consumers.iter().any(|(class, _)| *class == site.stream) => {
                // Partial results without a key are still at the partition that has made them.
needs.any(|need| self.carries(need.stream) && need.place.distribution != Distribution::Any) }
            Implementation::Widen if self.ordered.contains(&site.stream) => needs.all(|need| {
                matches!(&need.place.distribution, Distribution::Hash(key) if sender_keys(encoded.view(), site.stream).contains(key))
            }),
            _ => true,
        }
    }

    /// Returns whether a plan sends the partial results to another process before they are merged.
    pub fn is_sent(&self, space: &Space, selection: &Selection) -> bool {
        let mut chosen = selection.sites().filter_map(|site| Some((&space.sites[site], selection.at(space, site)?)));
        chosen.any(|(site, choice)| {
            let mut needs = choice.needs.iter().map(|need| &space.sites[*need]);
            needs.any(|need| {
                self.carries(need.stream)
                    && (choice.means == Implementation::Move || need.place.role != site.place.role)
            })
        })
    }

    fn carries(&self, stream: Id) -> bool {
        self.partials.values().any(|class| *class == stream)
    }

    /// Returns the streams of the source that each of its ticks reads.
    pub(crate) fn inputs(&self, source: &Program) -> Vec<Vec<OperatorId>> {
        self.combiner.inputs(source)
    }

    /// Returns whether every partition may run its tick with this number.
    pub(crate) fn is_stateless(&self, number: usize) -> bool {
        self.tick(number).is_some_and(|tick| ticks::is_stateless(self.written.program(), self.written.streams(), tick))
    }

    /// Gives its partial results the restrictions that they have in the program with the combiner.
    pub(crate) fn restrict_partials(&self, restricted: &mut Restricted) {
        let (view, facts) = (self.written.view(), &self.written.source_facts);
        let written = Restricted::of(view, &facts.delivery, &facts.siblings, &facts.commits);
        for (id, class) in self.partials() {
            let is_merged = || has_merged_siblings(view, &facts.siblings, self.exits[0], id);
            restricted.add_partial(class, &written, &Vec::from_iter(view.classes_of(id)), is_merged);
        }
    }

    fn tick(&self, number: usize) -> Option<suki_ir::TickId> {
        self.written.streams()[self.written.program().operator(self.exits[number]).inputs[0].index()].clock
    }

    /// Returns the head that an operator has in the program with the combiner, interned in `encoded`.
    fn head(&self, encoded: &mut Encoded, id: OperatorId) -> Option<Head> {
        let class = self.written.definition(id).or(self.written.class(id))?;
        Some(encoded.intern(self.written.logical(&self.written.graph[class].nodes[0])?.clone()))
    }

    /// Adds the class of an exit, or of an operator behind one.
    fn add_partial(&mut self, encoded: &mut Encoded, id: OperatorId) -> Option<Id> {
        if let Some(class) = self.partials.get(&id) {
            return Some(*class);
        }
        let facts = self.written.graph[self.written.class(id)?].data.stream().clone();
        let class = if self.exits.contains(&id) {
            encoded.add_opaque(Op::AllTicks, facts.domain)
        } else {
            let inputs = self.written.program().operator(id).inputs.clone();
            let children = inputs.into_iter().map(|input| self.add_partial(encoded, input)).collect::<Option<_>>()?;
            let head = self.head(encoded, id)?;
            encoded.graph.add(Node { head, children })
        };
        crate::analyses::update(encoded, class, |own| *own = facts);
        self.partials.insert(id, class);
        Some(class)
    }

    /// Lets the source's operator `id` read the last input of `reader`. Returns `None` if no output needs it.
    fn add_consumer(&mut self, encoded: &mut Encoded, id: OperatorId, reader: OperatorId) -> Option<()> {
        let (class, mut node) = if let Op::Batch(_) = encoded.program().operator(id).op {
            let children = [encoded.class(encoded.program().operator(id).inputs[0])?].into_iter().collect();
            let node = Node { head: encoded.intern(Logical::Trigger { batch: id }), children };
            (encoded.graph.lookup(node.clone())?, node)
        } else {
            let class = encoded.classes[id.index()]?;
            (class, Node { head: self.head(encoded, id)?, ..encoded.graph.id_to_node(class).clone() })
        };
        *node.children.last_mut()? =
            self.add_partial(encoded, *self.written.program().operator(reader).inputs.last()?)?;
        let refined = encoded.graph.add(node);
        encoded.graph.union(class, refined);
        self.consumers.push((encoded.graph.find(class), reader));
        Some(())
    }

    fn add_to(&mut self, encoded: &mut Encoded) {
        let (source, streams) = (encoded.program(), encoded.streams());
        let operand = self.combiner.readers.iter().filter(|_| self.combiner.copied.is_some());
        let entries = self
            .combiner
            .tree
            .iter()
            .chain(operand)
            .copied()
            .filter(|id| matches!(source.operator(*id).op, Op::Batch(_)));
        let running = self.combiner.merging().filter(|id| streams[id.index()].clock.is_none());
        // One new entry, which comes last, replaces all batches that enter the combiner instead.
        let last = OperatorId::new(self.written.streams().len() - 1);
        let hoisted = self.combiner.hoist.batches().iter().map(|id| (*id, last));
        let consumers: Vec<_> = entries.chain(running).map(|id| (id, id)).chain(hoisted).collect();
        let is_ordered = |id: &OperatorId| {
            has_sender_order(self.written.view(), &self.written.source_facts.delivery, *id)
                && !has_sender_order(encoded.view(), &encoded.source_facts.delivery, *id)
                && streams[id.index()].shape == suki_ir::Shape::Collection
        };
        self.ordered = source.operator_ids().filter(is_ordered).filter_map(|id| encoded.class(id)).collect();
        for (id, reader) in consumers {
            self.add_consumer(encoded, id, reader);
        }
    }
}

impl Encoded {
    /// Returns the combiners that plans may use.
    pub fn combiners(&self) -> &[Alternative] {
        &self.combiners.all
    }

    /// Adds the classes of all combiners. Call this after the algebraic rules.
    pub(crate) fn add_combiners(&mut self) {
        let mut all = std::mem::take(&mut self.combiners.all);
        all.iter_mut().filter(|it| it.consumers.is_empty()).for_each(|it| it.add_to(self));
        all.retain(|it| !it.consumers.is_empty());
        self.combiners.all = all;
    }

    /// Returns whether a stream consists of the partial results of a combiner.
    pub(crate) fn is_partial(&self, stream: Id) -> bool {
        self.combiners().iter().any(|it| it.carries(stream))
    }

    /// Returns the source with the combiners that a plan uses, or `None` if it uses none.
    pub fn rewriting_of(&self, space: &Space, selection: &Selection) -> Option<Rc<Rewriting>> {
        let is_used = |number: &usize| {
            selection.sites().any(|site| space.sites[site].stream == self.combiners()[*number].results())
        };
        self.rewriting(&Vec::from_iter((0..self.combiners().len()).filter(is_used)))
    }

    /// Returns the source with the combiners at these positions, which must not overlap, or `None` if there are none.
    pub fn rewriting(&self, numbers: &[usize]) -> Option<Rc<Rewriting>> {
        numbers.first()?;
        let mut known = self.combiners.rewritings.borrow_mut();
        Some(known.entry(numbers.to_vec()).or_insert_with(|| Rc::new(self.rewrite(numbers))).clone())
    }

    fn rewrite(&self, numbers: &[usize]) -> Rewriting {
        let chosen = || numbers.iter().map(|number| &self.combiners()[*number]);
        let combiners: Vec<Combiner> = chosen().map(|it| it.combiner.clone()).collect();
        let rates = |combiner: &Combiner| chosen().find(|it| it.combiner == *combiner).expect("it is chosen").rates;
        let rewritten = insert(&self.combiners.source, self.streams(), &combiners, &rates)
            .expect("each combiner is valid, and they share no operator");
        let mut operators = FxHashMap::default();
        let mut inputs = Vec::new();
        for it in chosen() {
            let exit = rewritten.exits[inputs.len()];
            inputs.extend(it.combiner.inputs(&self.combiners.source));
            // The new operators of a combiner follow those of the earlier ones.
            let shifted =
                |id: OperatorId| if self.is_added(id) { OperatorId(id.0 + exit.0 - it.exits[0].0) } else { id };
            let merging = it.combiner.merging().filter_map(|id| Some((self.class(id)?, id)));
            let all = it.partials().map(|(id, class)| (class, id)).chain(it.consumers.iter().copied()).chain(merging);
            operators.extend(all.map(|(class, id)| (class, shifted(id))));
        }
        let encoding = Encoding { conditions: self.conditions, ..Encoding::default() };
        let encoded = encode(&rewritten.program, &suki_ir::infer(&rewritten.program).0, encoding);
        Rewriting { rewritten, numbers: numbers.to_vec(), combiners, inputs, encoded, operators }
    }

    /// Returns the class that a barrier shares as its rare events `id`, in a plan with the combiners at these positions.
    pub fn shared_events(&self, id: OperatorId, combiners: &[usize]) -> Option<Id> {
        let mut chosen = combiners.iter().map(|number| &self.combiners()[*number]);
        chosen.find_map(|it| it.partials.get(&it.in_place_of(self.program(), id)?).copied()).or(self.class(id))
    }
}

impl Rewriting {
    /// Returns the streams of the rewritten program.
    pub fn streams(&self) -> &[Stream] {
        self.encoded.streams()
    }
}
