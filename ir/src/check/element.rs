//! Element types: a fixpoint over the graph in which types only become more definite.
//!
//! Each operator is refined a bounded number of times: a loop of `map(|x| (x, x))` would never end. What is wrong is
//! collected on the way, afresh at each visit, so that what remains was found with the final types.

use super::Vocabulary;
use super::closure::{Flaw, Reader, bounded, item_of, same_but_references};
use super::graph::Graph;
use super::memo::{Memo, Question, Role, without_numbers};
use super::place::Place;
use super::resolve;
use super::transfer::{component, reference};
use super::type_error as error;
use crate::membership::CHANGE;
use crate::op::builtin_aggregate;
use crate::slots::is_in_order;
use crate::{Closure, Diagnostic, ElementType, LocationKind, Op, OperatorId, Shape, Ty};
use std::collections::HashMap;

/// How often one operator's type may become more definite.
const REFINEMENTS_MAX: u8 = 16;

/// The element type of every operator's result, and what is wrong at which operator.
pub(super) fn elements(
    graph: &Graph,
    vocabulary: &Vocabulary,
    memo: &mut Memo,
    places: &[Place],
    broken: &[bool],
) -> (Vec<Ty>, HashMap<OperatorId, Vec<Diagnostic>>) {
    let mut pass = Pass::new(graph, vocabulary, memo, places, broken);
    let (mut types, found) = forward(&mut pass, &|_| true);
    told_by_readers(graph, places, &mut types);
    (types, found)
}

/// Infers types from sources to sinks, with the annotations of the operators that `is_heeded` selects.
pub(super) fn forward(
    pass: &mut Pass,
    is_heeded: &dyn Fn(OperatorId) -> bool,
) -> (Vec<Ty>, HashMap<OperatorId, Vec<Diagnostic>>) {
    let (graph, places) = (pass.graph, pass.places);
    let mut types = vec![Ty::Unknown; places.len()];
    let mut found: HashMap<OperatorId, Vec<Diagnostic>> = HashMap::new();
    let mut refinements = vec![0u8; places.len()];
    graph.propagate(|id| {
        let ty = bounded(if is_heeded(id) { pass.derived(&types, id) } else { pass.result(&types, id) });
        let errors = std::mem::take(&mut pass.errors);
        if !errors.is_empty() {
            found.insert(id, errors);
        } else if !found.is_empty() {
            found.remove(&id);
        }
        let old = &types[id.index()];
        let ty = match old {
            Ty::Unknown => ty,
            old if old.agrees(&ty) => old.merged(&ty),
            old => old.clone(),
        };
        let is_refined = ty != *old && refinements[id.index()] < REFINEMENTS_MAX;
        if is_refined {
            refinements[id.index()] += 1;
            types[id.index()] = ty;
        }
        is_refined
    });
    (types, found)
}

/// What is said of a stream behind an operator that passes elements on as they are holds of the elements before it, too: the
/// type at the `let` of a union is that of both sides.
fn told_by_readers(graph: &Graph, places: &[Place], types: &mut [Ty]) {
    for id in graph.order.iter().rev() {
        let from_process = || {
            let from = graph.input(*id, 0).and_then(|input| places[input.index()].at);
            matches!(from.and_then(|from| graph.root_of(from)), Some((_, LocationKind::Process)))
        };
        let passes_on = match graph.op(*id).op {
            Op::Union | Op::Filter(_) | Op::Inspect(_) | Op::Unordered | Op::ArrivalOrder | Op::PersistTo { .. } => {
                true
            }
            Op::Exchange { .. } | Op::Gather { .. } | Op::Replicate { .. } | Op::Write(_) => true,
            Op::Send { .. } | Op::Broadcast { .. } => from_process(),
            _ => false,
        };
        for input in graph.inputs(*id).filter(|_| passes_on) {
            let (own, told) = (&types[input.index()], &types[id.index()]);
            if own.agrees(told) {
                types[input.index()] = own.merged(told);
            }
        }
    }
}

/// What one visit of an operator needs.
pub(super) struct Pass<'a> {
    pub graph: &'a Graph<'a>,
    pub vocabulary: &'a Vocabulary,
    pub places: &'a [Place],
    /// Operators whose place is in error; their types are left unknown.
    broken: &'a [bool],
    memo: &'a mut Memo,
    /// What is wrong at the operator being visited.
    pub errors: Vec<Diagnostic>,
}

impl<'a> Pass<'a> {
    pub(super) fn new(
        graph: &'a Graph<'a>,
        vocabulary: &'a Vocabulary,
        memo: &'a mut Memo,
        places: &'a [Place],
        broken: &'a [bool],
    ) -> Self {
        Self { graph, vocabulary, places, broken, memo, errors: Vec::new() }
    }

    /// The type of an operator's result, its annotation included.
    fn derived(&mut self, types: &[Ty], id: OperatorId) -> Ty {
        let operator = self.graph.op(id);
        let ty = if self.broken[id.index()] { Ty::Unknown } else { self.result(types, id) };
        let Some(annotation) = &operator.annotation else { return ty };
        let annotated = self.written(annotation);
        if !same_but_references(&annotated, &ty) {
            self.errors.push(error::annotation(self.graph, id, annotation.span(), &annotated, &ty));
        }
        if annotated.agrees(&ty) { annotated.merged(&ty) } else { annotated }
    }

    /// The type of an operator's result, without its annotation.
    pub(super) fn result(&mut self, types: &[Ty], id: OperatorId) -> Ty {
        let graph = self.graph;
        let input = |position| graph.input(id, position).map(|input| &types[input.index()]);
        if let (Op::Map(f), Some(element)) = (&self.graph.op(id).op, input(0)) {
            return self.call(id, f, std::slice::from_ref(element));
        }
        let input = |position| input(position).cloned().unwrap_or(Ty::Unknown);
        let (first, second) = (input(0), input(1));
        let keyed = self.places[id.index()].shape == Some(Shape::Keyed);
        match &self.graph.op(id).op {
            Op::Input { element, .. } | Op::Recover { element, .. } => self.written(element),
            Op::RecoverPart { element, key, .. } => {
                let element = self.written(element);
                self.call(id, key, &[reference(&element)]);
                element
            }
            Op::Interval { .. } | Op::FirstTick(_) => Ty::unit(),
            Op::SourceIter { items, .. } => item_of(&self.call(id, items, &[])),
            Op::Random { .. } | Op::Ready | Op::Number { .. } => Ty::path("u64"),
            Op::Read { element, source, .. } => {
                self.call(id, source, &[]);
                self.written(element)
            }
            Op::Write(sink) => {
                self.call(id, sink, &[]);
                first
            }
            Op::Window { time, .. } => self.window(id, time, first),
            Op::NextRound => self.leaves_tick(id, first),
            Op::Batch(tick) if graph.program.tick_kind(*tick).parent().is_some() => self.leaves_tick(id, first),
            Op::Members { of, .. } => {
                let name = self.vocabulary.runtime_names().map_or(CHANGE.name, |names| names.change);
                Ty::Path(name.into(), vec![Ty::path(graph.location_name(*of))])
            }
            Op::Send { key, .. } | Op::Broadcast { key, .. } => self.arrived(id, key.as_ref(), first),
            Op::Demux { to, key } => self.demuxed(id, *to, key.as_ref(), &first),
            Op::Map(f) => self.call(id, f, &[first]),
            Op::Filter(f) => self.filter(id, f, first),
            Op::FilterMap(f) => self.filter_map(id, f, first),
            Op::FlatMap(f) => item_of(&self.call(id, f, &[first])),
            Op::KeyBy(f) => {
                let key = self.call(id, f, &[reference(&first)]).peeled().clone();
                Ty::Tuple(vec![if key == Ty::path("str") { reference(&key) } else { key }, first])
            }
            Op::Exchange { key, .. } => {
                self.call(id, key, &[reference(&first)]);
                first
            }
            Op::Values => component(&first, 1),
            Op::Keys => component(&first, 0),
            Op::Inspect(f) => self.inspect(id, f, first),
            Op::CrossProduct => Ty::Tuple(vec![first, second]),
            Op::AntiJoin => self.without_keys(id, first, &second),
            Op::Deal { among } => Ty::Tuple(vec![self.member_id(Some(*among)), first]),
            Op::Union | Op::UnwrapOr => self.same(id, first, &second),
            Op::Join { until } => {
                let joined = self.joined(id, &first, &second);
                self.watermark(id, until.as_ref(), &component(&joined, 0), &input(2));
                joined
            }
            Op::Quorum { key, until, .. } => {
                let key = self.quorum_key(id, key, &first);
                self.watermark(id, until.as_ref(), &key, &second);
                key
            }
            Op::Scan { init, step } if keyed => {
                Ty::Tuple(vec![component(&first, 0), self.scan(id, init, step, component(&first, 1))])
            }
            op @ Op::Scan { step, .. } if is_in_order(op) => {
                self.errors.extend(error::slot(step.span(), &component(&first, 0)));
                component(&first, 1)
            }
            Op::Scan { init, step } => self.scan(id, init, step, first),
            Op::Fold { init, step } => self.aggregate(id, &first, |pass, item| pass.fold(id, init, step, item)),
            Op::Reduce(step) => self.aggregate(id, &first, |pass, item| pass.reduce(id, step, item)),
            op @ builtin_aggregate!() => {
                let result = op.builtin_aggregate().and_then(|row| row.result);
                self.aggregate(id, &first, |_, item| result.map_or(item, Ty::path))
            }
            Op::DeferTick { init: Some(init) } => {
                let init = self.call(id, init, &[]);
                self.same(id, first, &init)
            }
            Op::Enumerate if keyed => {
                Ty::Tuple(vec![component(&first, 0), Ty::Tuple(vec![Ty::path("u64"), component(&first, 1)])])
            }
            Op::Enumerate => Ty::Tuple(vec![Ty::path("u64"), first]),
            Op::CrossSingleton => Ty::Tuple(vec![first, reference(&second)]),
            Op::Output { .. } => self.output(id, first),
            Op::AllTicks | Op::AllTicksAtomic | Op::Persist | Op::Delta | Op::DeferTick { init: None } => {
                self.leaves_tick(id, first)
            }
            Op::Unique | Op::ArrivalOrder | Op::PersistTo { .. } | Op::Batch(_) | Op::First | Op::Last => first,
            Op::Merge => self.joined_points(id, first),
            Op::Snapshot(_) if self.reads_lattice(id) => self.joined_points(id, first),
            Op::Entries | Op::Unordered | Op::Snapshot(_) | Op::EndAtomic | Op::Sort => first,
            Op::FilterIfSome | Op::FilterIfNone | Op::Late => first,
            Op::Gather { .. } | Op::Replicate { .. } => first,
            Op::Barrier(step) => step.element(first),
        }
    }

    /// A type as the program states it; notes names in it that are nowhere.
    fn written(&mut self, text: &ElementType) -> Ty {
        let Ok(written) = syn::parse_str::<syn::Type>(text.text()) else { return Ty::Unknown };
        let missing = resolve::in_type(self.vocabulary, &written);
        self.errors.extend(missing.iter().map(|missing| resolve::report(self.vocabulary, text.span(), missing)));
        if missing.is_empty() { self.vocabulary.ty(&written) } else { Ty::Unknown }
    }

    /// One value, which `make` gives the type of, or one for each key.
    fn aggregate(&mut self, id: OperatorId, of: &Ty, make: impl FnOnce(&mut Self, Ty) -> Ty) -> Ty {
        if self.input_shape(id) == Some(Shape::Keyed) {
            return Ty::Tuple(vec![component(of, 0), make(self, component(of, 1))]);
        }
        make(self, of.clone())
    }

    fn reads_lattice(&self, id: OperatorId) -> bool {
        self.input_shape(id) == Some(Shape::Lattice)
    }

    fn input_shape(&self, id: OperatorId) -> Option<Shape> {
        self.graph.input(id, 0).and_then(|input| self.places[input.index()].shape)
    }

    /// What a closure yields; notes what is wrong with it.
    pub(super) fn call(&mut self, id: OperatorId, closure: &'a Closure, arguments: &[Ty]) -> Ty {
        self.read(id, closure, Role::Function, arguments)
    }

    /// Like [`Pass::call`], for closures that are more than functions.
    pub(super) fn read(&mut self, id: OperatorId, closure: &'a Closure, role: Role, arguments: &[Ty]) -> Ty {
        let at = self.places[id.index()].at;
        let question = Question { shape: without_numbers(closure.text()), role, at, arguments };
        if let Some((ty, flaws)) = self.memo.get(&question) {
            let (name, vocabulary) = (self.graph.op(id).op.name(), self.vocabulary);
            self.errors.extend(flaws.iter().map(|flaw| error::flaw(vocabulary, name, closure.span(), flaw)));
            return ty.clone();
        }
        let Some(parsed) = closure.parsed() else { return Ty::Unknown };
        let mut reader = Reader::new(self.vocabulary, self.member_id(at));
        let ty = match (role, arguments) {
            (Role::Step, [state, element]) => reader.step(&parsed, state.clone(), element.clone()),
            (Role::Accumulate, arguments) => reader.accumulate(&parsed, arguments),
            (Role::Step | Role::Function, arguments) => reader.call(&parsed, arguments),
        };
        let missing = resolve::in_closure(self.vocabulary, &parsed);
        // What else seems wrong may follow from names that are nowhere.
        let flaws = if missing.is_empty() { reader.flaws } else { missing.into_iter().map(Flaw::Missing).collect() };
        let name = self.graph.op(id).op.name();
        self.errors.extend(flaws.iter().map(|flaw| error::flaw(self.vocabulary, name, closure.span(), flaw)));
        self.memo.insert(&question, (ty.clone(), flaws));
        ty
    }
}
