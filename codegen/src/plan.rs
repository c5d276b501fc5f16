//! A checked program with everything that the generators derive from it.

use crate::arrays::Forms;
use crate::names::Names;
use crate::program_items::{Declared, items};
use crate::shadow::is_shadowed;
use crate::source::Source;
use crate::state::{Guarded, Hop, guards, hops};
use crate::types::Types;
use proc_macro2::TokenStream;
use quote::quote;
use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};
use suki_ir::check::transparency;
use suki_ir::dataflow::Dataflow;
pub(crate) use suki_ir::dataflow::Edge;
use suki_ir::{Kind, LocationId, LocationKind, Op, Operator, OperatorId, Program, Shape, Stream, TickId};

/// A checked program, and tables derived from it.
pub(crate) struct Plan<'a> {
    pub program: &'a Program,
    pub types: &'a Types,
    pub source: Source<'a>,
    pub names: Names,
    /// The names of the program's types and locations.
    pub declared: BTreeSet<String>,
    /// The names of the program's functions.
    pub functions: BTreeSet<String>,
    /// Forms for the serialization of elements.
    pub forms: Forms,
    pub streams: Vec<Stream>,
    edges: Vec<Vec<Edge>>,
    order: Vec<OperatorId>,
    /// By operator: how many unions and the like follow it in a row.
    unions_after: Vec<usize>,
    /// By operator: whether a join can drop a pair after it has matched, or a quorum a completed key.
    pub frees: Vec<bool>,
    /// Whether processes count the elements of named streams.
    pub counts: bool,
    /// The channels whose elements are transparent by a declaration, with the declared types.
    declared_channels: BTreeMap<OperatorId, BTreeSet<String>>,
    hops: OnceCell<Vec<Hop>>,
    guards: OnceCell<BTreeMap<OperatorId, Guarded>>,
}

impl<'a> Plan<'a> {
    pub fn new(program: &'a Program, types: &'a Types, source: Source<'a>) -> Self {
        let streams = suki_ir::infer(program).0;
        let Dataflow { order, edges, frees } = Dataflow::of(program, &streams);
        let unions_after = unions_after(program, &edges, &order);
        let Declared { own: declared, functions, .. } = Declared::of(program);
        let (names, forms) = (Names::of(program), Forms::of(&items(program)));
        Self {
            declared_channels: transparency::declared_channels(program, &streams),
            program,
            types,
            source,
            names,
            declared,
            functions,
            forms,
            streams,
            edges,
            order,
            unions_after,
            frees,
            counts: false,
            hops: OnceCell::new(),
            guards: OnceCell::new(),
        }
    }

    /// Returns a statement that checks the declarations of a channel's type on `element`, which is about to be sent.
    pub fn round_trip(&self, id: OperatorId, element: &TokenStream) -> Option<TokenStream> {
        let declared = transparency::listed(self.declared_channels.get(&id)?);
        let ty = crate::closures::payload(self, id);
        let (read, written) = (self.forms.reader(&ty).0, self.forms.written(&ty, element));
        Some(quote!(suki_runtime::wire::check_round_trip::<#read>(&#element, #written, #declared);))
    }

    /// The same plan with processes that count.
    pub fn counting(self) -> Self {
        Self { counts: true, ..self }
    }

    /// By channel: what other plans know it by.
    pub fn hops(&self) -> &[Hop] {
        self.hops.get_or_init(|| hops(self))
    }

    /// The split operators that have a run-time guard.
    pub fn guards(&self) -> &BTreeMap<OperatorId, Guarded> {
        self.guards.get_or_init(|| guards(self))
    }

    /// The guarded operators of a location.
    pub fn guarded_at(&self, at: LocationId) -> impl Iterator<Item = OperatorId> + '_ {
        self.guards().keys().copied().filter(move |id| self.at(*id) == at)
    }

    pub fn operator(&self, id: OperatorId) -> &'a Operator {
        self.program.operator(id)
    }

    pub fn op(&self, id: OperatorId) -> &'a Op {
        &self.operator(id).op
    }

    pub fn input(&self, id: OperatorId, position: usize) -> OperatorId {
        self.operator(id).inputs[position]
    }

    /// The location of the operator's result.
    pub fn at(&self, id: OperatorId) -> LocationId {
        self.streams[id.index()].at
    }

    /// The location of its argument: for a hop or move that of the sender.
    pub fn from(&self, id: OperatorId) -> LocationId {
        self.at(self.input(id, 0))
    }

    pub fn clock(&self, id: OperatorId) -> Option<TickId> {
        self.streams[id.index()].clock
    }

    pub fn shape(&self, id: OperatorId) -> Shape {
        self.streams[id.index()].shape
    }

    /// Whether the elements arrive in the order in which they were made.
    pub fn is_ordered(&self, id: OperatorId) -> bool {
        self.streams[id.index()].order != suki_ir::Order::None
    }

    /// Whether the stream is a variable (a singleton or optional); other streams are pushed element by element.
    pub fn is_value(&self, id: OperatorId) -> bool {
        matches!(self.shape(id), Shape::Singleton | Shape::Optional)
    }

    /// Whether an operator works per key.
    pub fn is_keyed(&self, id: OperatorId) -> bool {
        matches!(self.shape(id), Shape::Keyed | Shape::RunningKeyed)
    }

    /// The readers of a stream whose results are used, in textual order.
    pub fn edges(&self, id: OperatorId) -> &[Edge] {
        &self.edges[id.index()]
    }

    /// How many operators follow a stream in a row that pass all elements on as they are, each to one reader.
    pub fn unions_after(&self, id: OperatorId) -> usize {
        self.unions_after[id.index()]
    }

    /// All operators whose results are used, in dependency order as far as there are no cycles.
    pub fn order(&self) -> impl Iterator<Item = OperatorId> + '_ {
        self.order.iter().copied()
    }

    /// Whether the operator sends to another instance: a hop or a move.
    pub fn is_channel(&self, id: OperatorId) -> bool {
        matches!(self.op(id).kind(), Kind::Hop | Kind::Move)
    }

    pub fn is_external(&self, at: LocationId) -> bool {
        self.program.location(at).kind == LocationKind::External
    }

    /// The external location that clients connect as, if there is one: the first.
    pub fn clients(&self) -> Option<LocationId> {
        self.program.location_ids().find(|at| self.is_external(*at))
    }

    pub fn is_cluster(&self, at: LocationId) -> bool {
        matches!(self.program.location(self.program.family(at)).kind, LocationKind::Cluster { .. })
    }

    /// The type that stands for a location in `MemberId<..>`.
    pub fn marker(&self, at: LocationId) -> syn::Type {
        let name = crate::print::ident(self.location_name(at));
        if is_shadowed(&name.to_string()) { syn::parse_quote!(messages::#name) } else { syn::parse_quote!(#name) }
    }

    /// The name of a location.
    pub fn location_name(&self, at: LocationId) -> &'a str {
        &self.program.location(at).name
    }
}

/// Whether an operator passes all elements on as they are.
pub(crate) fn is_union_like(op: &Op) -> bool {
    matches!(op, Op::Union | Op::ArrivalOrder | Op::Unordered | Op::Entries)
}

/// See [`Plan::unions_after`]. `order` has readers after what they read.
fn unions_after(program: &Program, edges: &[Vec<Edge>], order: &[OperatorId]) -> Vec<usize> {
    let mut after = vec![0; program.operators.len()];
    for id in order.iter().rev() {
        if let [edge] = edges[id.index()].as_slice()
            && is_union_like(&program.operator(edge.reader).op)
        {
            after[id.index()] = after[edge.reader.index()] + 1;
        }
    }
    after
}
