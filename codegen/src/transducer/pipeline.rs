//! Pushes elements from operator to operator.

use super::element::{Element, Hold, Part};
use super::step::uses;
use super::{Transducer, schedule};
use crate::closures;
use crate::limits::UNIONS_REPEATED_MAX;
use crate::plan::is_union_like;
use proc_macro2::{Ident, TokenStream};
use quote::quote;
use suki_ir::barrier::Step;
use suki_ir::dataflow::Edge;
use suki_ir::op::builtin_aggregate;
use suki_ir::{Closure, Kind, Op, OperatorId};
use suki_subset::Subset;
use syn::Type;

impl Transducer<'_> {
    /// Code for an element made by operator `id`.
    pub(super) fn emit(&self, id: OperatorId, element: &Element) -> TokenStream {
        if self.is_method(id) {
            let (method, outputs) = (self.method(id, "element"), &self.outputs);
            let whole = self.take(element, self.element_type(id));
            return quote!(self.#method(#whole, #outputs););
        }
        self.fan_out(id, element)
    }

    /// Code that passes an element of stream `id` to all readers here; the last one owns it.
    pub(super) fn fan_out(&self, id: OperatorId, element: &Element) -> TokenStream {
        let (now, later): (Vec<Edge>, Vec<Edge>) =
            self.readers(id).into_iter().partition(|edge| !self.is_cut(id, *edge));
        let mut code = self.count(id, &quote!(1));
        code.extend(self.report(id, element));
        code.extend(self.check_facts(id, element));
        if later.is_empty() {
            code.extend(self.give(id, &now, element));
            return code;
        }
        code.extend(self.give(id, &now, &element.shared()));
        code.extend(self.buffer_element(id, element));
        code
    }

    /// Code that passes an element of stream `id` to these readers; the last one owns it.
    pub(super) fn give(&self, id: OperatorId, edges: &[Edge], element: &Element) -> TokenStream {
        if let Some(code) = self.route_by_variant(id, edges, element) {
            return code;
        }
        let Some((last, others)) = edges.split_last() else { return TokenStream::new() };
        let mut code = TokenStream::new();
        for edge in others {
            let part = self.consume(*edge, id, &element.shared());
            // A block drops the reader's copies before the next reader runs.
            let is_simple = !uses(&part, "let");
            code.extend(if is_simple { part } else { quote!({ #part }) });
        }
        code.extend(self.consume(*last, id, element));
        code
    }

    /// The readers of a stream that need its elements and run here.
    pub(super) fn readers(&self, id: OperatorId) -> Vec<Edge> {
        let (demand_path, schedule) = (self.demand_path.borrow(), self.schedule.borrow());
        let wants = |edge: &Edge| match (&*demand_path, &*schedule) {
            (Some(demand_path), _) => demand_path.contains(edge),
            (None, Some(schedule)) => !schedule.demand.is_idle(*edge),
            (None, None) => true,
        };
        let here = |edge: &Edge| self.plan.is_channel(edge.reader) || self.is_here(edge.reader);
        self.plan.edges(id).iter().copied().filter(|edge| here(edge) && wants(edge)).collect()
    }

    /// Whether stream `id` becomes a method: it has several sources, and the code after it is long.
    pub(super) fn is_method(&self, id: OperatorId) -> bool {
        if self.plan.clock(id).is_some() || !self.is_here(id) {
            return false;
        }
        let is_entry = self.is_entry(id) && !leaves_tick(self.plan.op(id));
        let several = match self.plan.op(id) {
            Op::Union | Op::Join { .. } | Op::CrossProduct | Op::Barrier(Step::Hold) => true,
            Op::AllTicks | Op::AllTicksAtomic => self.leaving.borrow().contains(&id),
            _ => is_entry,
        };
        several && !self.is_leaf(id)
    }

    /// Whether elements do not come from other operators here: they come from a channel, a timer, a disk or a tick.
    pub(super) fn is_entry(&self, id: OperatorId) -> bool {
        let op = self.plan.op(id);
        matches!(op.kind(), Kind::Hop | Kind::Move | Kind::Source)
            || matches!(op, Op::PersistTo { .. } | Op::AllTicks | Op::AllTicksAtomic)
    }

    /// Whether the code after the stream is short: its only reader stores the element at once, or passes it on as it is.
    /// In a row of unions every few are a method, since each of them repeats the code up to the next one.
    fn is_leaf(&self, id: OperatorId) -> bool {
        match self.readers(id).as_slice() {
            [] => true,
            [edge] => match self.plan.op(edge.reader) {
                Op::Batch(_) | Op::Output { .. } | Op::PersistTo { .. } => true,
                Op::Union => !self.plan.unions_after(id).is_multiple_of(UNIONS_REPEATED_MAX),
                op if is_union_like(op) => self.is_leaf(edge.reader),
                _ => self.plan.is_channel(edge.reader) && self.plan.topology.channel(edge.reader).key().is_none(),
            },
            _ => false,
        }
    }

    /// Code for one reader of an element of stream `id`.
    pub(super) fn consume(&self, edge: Edge, id: OperatorId, element: &Element) -> TokenStream {
        let code =
            self.collect_for_reordering(edge.reader, element).unwrap_or_else(|| self.consumed(edge, id, element));
        let (note, begin) = (self.note(edge.reader), self.begin(edge.reader));
        quote!(#note #begin #code)
    }

    pub(super) fn consumed(&self, Edge { reader, position }: Edge, id: OperatorId, element: &Element) -> TokenStream {
        let ty = self.element_type(id);
        if self.plan.clock(reader).is_some() && schedule::is_special(self.plan.op(reader)) {
            return self.in_tick(reader, position, element, ty);
        }
        let (take, outputs) = (|| self.take(element, ty), &self.outputs);
        match self.plan.op(reader) {
            Op::Map(_) | Op::Filter(_) | Op::FilterMap(_) | Op::FlatMap(_) => self.called(reader, element, ty),
            Op::KeyBy(_) | Op::Values | Op::Keys | Op::Inspect(_) => self.called(reader, element, ty),
            Op::Union | Op::ArrivalOrder | Op::Unordered | Op::Entries | Op::EndAtomic => self.emit(reader, element),
            Op::Batch(_) => {
                let (buffer, whole) = (self.next_batch(reader), take());
                quote!(#buffer.push(#whole);)
            }
            Op::Output { .. } | Op::PersistTo { .. } => {
                let (field, whole) = (self.plan.outgoing(reader), take());
                quote!(#outputs.#field.push(#whole);)
            }
            Op::Send { .. } | Op::Broadcast { .. } | Op::Demux { .. } => self.leave(reader, element, ty),
            Op::Exchange { .. } | Op::Gather { .. } | Op::Replicate { .. } => self.leave(reader, element, ty),
            Op::Join { .. } => self.join(reader, position, element, ty),
            Op::CrossProduct => self.cross_product(reader, position, element, ty),
            Op::Ready => {
                let (field, version) = (self.plan.outgoing(reader), self.take(&element.shared(), ty));
                let next = self.emit(reader, element);
                quote!(#outputs.#field = #outputs.#field.max(Some(#version)); #next)
            }
            Op::Merge => self.merge(reader, element, ty),
            Op::Deal { .. } => self.deal(reader, element, ty),
            Op::Fold { .. } | Op::Reduce(_) | builtin_aggregate!() => self.running(reader, element, ty),
            Op::Snapshot(_) => self.observed(reader, element, ty),
            Op::Quorum { .. } => self.quorum(reader, position, element, ty),
            Op::Barrier(step) => self.barrier(reader, *step, position, element, ty),
            Op::Unique => self.unique(reader, element, ty),
            Op::Scan { .. } => self.scan(reader, element, ty),
            Op::AllTicks | Op::AllTicksAtomic => self.leave_tick(reader, element),
            Op::Persist
            | Op::First
            | Op::Last
            | Op::Enumerate
            | Op::Sort
            | Op::Delta
            | Op::AntiJoin
            | Op::UnwrapOr
            | Op::DeferTick { .. }
            | Op::CrossSingleton
            | Op::FilterIfSome
            | Op::FilterIfNone => self.in_tick(reader, position, element, ty),
            Op::Window { time, .. } => self.window(reader, time, element, ty),
            Op::Late => self.emit(reader, element),
            Op::Write(_) => self.write(reader, element, ty),
            Op::NextRound => unreachable!("the physical plan replaces it"),
            // Sources have no inputs.
            Op::Input { .. }
            | Op::Interval { .. }
            | Op::SourceIter { .. }
            | Op::Random { .. }
            | Op::Members { .. }
            | Op::Recover { .. }
            | Op::RecoverPart { .. }
            | Op::Read { .. }
            | Op::Number { .. }
            | Op::FirstTick(_) => TokenStream::new(),
        }
    }

    /// Code for a stateless operator.
    fn called(&self, reader: OperatorId, element: &Element, ty: &Type) -> TokenStream {
        let take = || self.take(element, ty);
        let name = self.result(reader);
        let next = || self.emit(reader, &Element::owned(&name));
        match self.plan.op(reader) {
            Op::Map(f) => {
                let (call, next) = (self.call(reader, "", f, &[take()]), next());
                quote!(let #name = #call; #next)
            }
            Op::Filter(f) => {
                let call = self.call(reader, "", f, &[self.lend(element, ty)]);
                let next = self.emit(reader, element);
                quote!(if #call { #next })
            }
            Op::FilterMap(f) => {
                let (call, next) = (self.call(reader, "", f, &[take()]), next());
                quote!(if let Some(#name) = #call { #next })
            }
            Op::FlatMap(f) => {
                let (call, next) = (self.call(reader, "", f, &[take()]), next());
                quote!(for #name in #call { #next })
            }
            Op::KeyBy(f) => {
                let (call, whole) = (self.call(reader, "", f, &[self.lend(element, ty)]), take());
                let (key, copy) = (self.variable(reader, "key"), self.variable(reader, "value"));
                let (bind, value) = match element {
                    Element::One(part) if part.hold == Hold::Owned => (None, &part.variable),
                    _ => (Some(quote!(let #copy = #whole;)), &copy),
                };
                let next =
                    self.emit(reader, &Element::Pair(Part::new(&key, Hold::Owned), Part::new(value, Hold::Owned)));
                match (value.occurs_in(&next), bind) {
                    (true, bind) => quote!(let #key = #call; #bind #next),
                    // A count by the whole element needs no copy of it.
                    (false, None) if self.clones_argument(f) => quote!(let #key = #whole; #next),
                    (false, _) => quote!(let #key = #call; #next),
                }
            }
            Op::Values | Op::Keys => {
                let (bind, key, value) = self.split(reader, element, ty);
                let next =
                    self.emit(reader, &Element::One(if *self.plan.op(reader) == Op::Values { value } else { key }));
                quote!(#bind #next)
            }
            Op::Inspect(f) => {
                let call = self.call(reader, "", f, &[self.lend(element, ty)]);
                let (next, outputs, log) = (self.emit(reader, element), &self.outputs, self.plan.log_field(self.at));
                quote!(#outputs.#log.push(#call); #next)
            }
            _ => TokenStream::new(),
        }
    }

    /// A call of one of an operator's closures.
    pub(super) fn call(&self, id: OperatorId, part: &str, closure: &Closure, arguments: &[TokenStream]) -> TokenStream {
        let name = closures::name(self.plan, id, part);
        if closures::uses_self_id(closure) {
            let me = self.me();
            return quote!(closures::#name(#me, #(#arguments),*));
        }
        quote!(closures::#name(#(#arguments),*))
    }

    /// A closure without arguments, called for the initial state.
    pub(super) fn first(&self, id: OperatorId, closure: &Closure) -> TokenStream {
        let name: Ident = closures::name(self.plan, id, "init");
        if closures::uses_self_id(closure) {
            self.uses_self_id_in_init.set(true);
            let member = &self.member;
            return quote!(closures::#name(#member));
        }
        quote!(closures::#name())
    }

    /// Returns whether a closure has the form `|x| x.clone()`, so that its argument can be moved instead.
    pub(super) fn clones_argument(&self, closure: &Closure) -> bool {
        closure.cloned_field().is_some_and(|path| path.is_empty()) && Subset::of(self.plan.program).clones_exactly()
    }
}

/// Whether an operator moves elements out of a tick.
pub(super) fn leaves_tick(op: &Op) -> bool {
    matches!(op, Op::AllTicks | Op::AllTicksAtomic)
}
