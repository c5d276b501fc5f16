//! Ticks: all elements that have arrived form one batch, and singletons are complete before they are read.

use super::Transducer;
use super::element::{Element, Hold};
use super::schedule::{Schedule, is_group, joins_new_pairs};
use crate::types::borrows;
use proc_macro2::{Ident, TokenStream};
use quote::{ToTokens, quote};
use suki_ir::dataflow::Edge;
use suki_ir::{Op, OperatorId, TickId};
use suki_physical::Evaluation;
use syn::Type;

/// The code of one tick.
pub(super) struct Tick {
    pub id: TickId,
    /// Buffers that start the tick if one of them is not empty.
    pub batches: Vec<Ident>,
    /// Streams whose elements leave the tick.
    pub leaving: Vec<OperatorId>,
    pub method: TokenStream,
}

impl Transducer<'_> {
    /// Whether a reader gets the elements of a stream in a later stratum.
    pub(super) fn is_cut(&self, id: OperatorId, edge: Edge) -> bool {
        let schedule = self.schedule.borrow();
        let is_on_request = self.demand_path.borrow().is_some();
        !is_on_request
            && schedule.as_ref().is_some_and(|schedule| schedule.has(id) && schedule.is_cut(self.plan, id, edge))
    }

    /// The code of all ticks here, in order of their declaration.
    pub(super) fn ticks(&self) -> Vec<Tick> {
        let ticks = (0..self.plan.program.ticks.len()).map(TickId::new);
        let here = |tick: &TickId| self.plan.order().any(|id| self.is_here(id) && self.plan.clock(id) == Some(*tick));
        ticks.filter(here).map(|tick| self.tick(tick)).collect()
    }

    fn tick(&self, tick: TickId) -> Tick {
        let schedule = Schedule::of(self.plan, self.at, tick);
        let (order, last) = (schedule.order.clone(), schedule.last());
        *self.schedule.borrow_mut() = Some(schedule);
        let before = self.leaving.borrow().len();
        let mut body = TokenStream::new();
        for id in &order {
            body.extend(self.start_value(*id));
        }
        let mut strata = self.values_of(&order, 0);
        for stratum in 0..=last {
            for id in &order {
                strata.extend(self.release(*id, stratum));
            }
            for id in order.iter().filter(|id| self.is_complete_at(**id, stratum + 1)) {
                strata = self.with_reordered_fold(*id, strata);
            }
            strata.extend(self.values_of(&order, stratum + 1));
        }
        // All buffered streams are known now; their local buffers are declared first.
        for id in order.iter().filter(|id| self.waits_locally(**id)) {
            let held = self.variable(*id, "held");
            if held.occurs_in(&strata) {
                body.extend(quote!(let mut #held = Vec::new();));
            }
        }
        strata.extend(order.iter().filter_map(|id| self.next_value(*id)));
        for id in order.iter().filter(|id| matches!(self.plan.op(**id), Op::Batch(_))) {
            let next = self.variable(*id, "next");
            if next.occurs_in(&strata) {
                let batch = self.waiting(*id);
                body.extend(quote!(let mut #next = Vec::new();));
                strata.extend(quote!(#batch.append(&mut #next);));
            }
        }
        body.extend(strata);
        for id in &order {
            body.extend(self.end_value(*id));
        }
        *self.schedule.borrow_mut() = None;
        self.values.borrow_mut().clear();
        let declared = self.plan.program.tick(tick);
        let (name, outputs) = (self.tick_method(tick), &self.outputs);
        let docs = format!(" One tick of `{}`, {}.", declared.name, self.plan.source.place(declared.span));
        let is_batch = |id: &&OperatorId| matches!(self.plan.op(**id), Op::Batch(_));
        let batches =
            order.iter().filter(is_batch).map(|id| self.buffer(self.plan.names.get(*id), self.element_type(*id)));
        Tick {
            id: tick,
            batches: batches.collect(),
            leaving: self.leaving.borrow()[before..].to_vec(),
            method: quote!(#[doc = #docs] fn #name(&mut self, #outputs: &mut Outputs) { #body }),
        }
    }

    /// Checks whether `stratum` is the first in which the result of an aggregate can be read.
    fn is_complete_at(&self, id: OperatorId, stratum: usize) -> bool {
        self.schedule.borrow().as_ref().and_then(|schedule| schedule.available_at(id)) == Some(stratum)
    }

    fn waits_locally(&self, id: OperatorId) -> bool {
        let is_early = self.schedule.borrow().as_ref().is_some_and(|it| it.waits_only_if_early(self.plan, id));
        is_early || (!self.plan.is_value(id) && borrows(self.element_type(id)))
    }

    /// The buffer of a stream.
    pub(super) fn waiting(&self, id: OperatorId) -> TokenStream {
        let ty = self.element_type(id);
        match self.plan.op(id) {
            Op::Batch(_) | Op::DeferTick { .. } => {
                let field = self.buffer(self.plan.names.get(id), ty);
                quote!(self.#field)
            }
            Op::Snapshot(_) => self.observed_place(id),
            _ if is_group(self.plan, id) => self.place(id),
            Op::Persist => {
                let field = self.buffer(&self.plan.names.part(id, "all"), ty);
                quote!(self.#field)
            }
            _ if self.waits_locally(id) => {
                let held = self.variable(id, "held");
                quote!(#held)
            }
            _ => {
                let field = self.buffer(&self.plan.names.part(id, "held"), ty);
                quote!(self.#field)
            }
        }
    }

    /// Returns the buffer for the elements that the `batch` with this `id` has in the next tick. While its tick runs, that is a local
    /// variable, because the field still holds the elements of the current tick.
    pub(super) fn next_batch(&self, id: OperatorId) -> TokenStream {
        let (field, is_running) = (self.waiting(id), self.schedule.borrow().as_ref().is_some_and(|it| it.has(id)));
        if is_running { self.variable(id, "next").to_token_stream() } else { field }
    }

    /// Code that buffers an element for a later stratum.
    pub(super) fn buffer_element(&self, id: OperatorId, element: &Element) -> TokenStream {
        let (place, whole) = (self.waiting(id), self.take(element, self.element_type(id)));
        quote!(#place.push(#whole);)
    }

    /// Code that passes a buffered stream to the readers of this stratum.
    fn release(&self, id: OperatorId, stratum: usize) -> TokenStream {
        if self.plan.is_value(id) {
            return TokenStream::new();
        }
        let edges: Vec<Edge> = self.readers(id).into_iter().filter(|edge| self.is_cut(id, *edge)).collect();
        let due =
            |edge: &Edge| self.schedule.borrow().as_ref().map_or(0, |schedule| schedule.due(self.plan, id, *edge));
        let now: Vec<Edge> = edges.iter().copied().filter(|edge| due(edge) == stratum).collect();
        if now.is_empty() {
            return TokenStream::new();
        }
        let is_first = edges.iter().all(|edge| due(edge) >= stratum);
        let (place, name) = (self.waiting(id), self.result(id));
        let sort = (is_first && matches!(self.plan.op(id), Op::Sort)).then(|| quote!(#place.sort();));
        let is_table = self.plan.is_table(id);
        let lasts = match self.plan.op(id) {
            Op::Persist | Op::Snapshot(_) => true,
            _ => is_table && self.plan.is_incremental(id),
        };
        let stays = lasts || self.is_read_in_place(id) || edges.iter().any(|edge| due(edge) > stratum);
        let (from, (pattern, element)) = match (is_table, stays) {
            (true, true) => (quote!(#place.iter()), self.row(id, Hold::Borrowed)),
            (true, false) => (quote!(#place.drain()), self.row(id, Hold::Owned)),
            (false, true) => (quote!(&#place), (quote!(#name), Element::borrowed(&name))),
            (false, false) => (quote!(#place.drain(..)), (quote!(#name), Element::owned(&name))),
        };
        let body = self.give(id, &now, &element);
        // Pushed elements were counted before.
        let counts = is_first && matches!(self.plan.op(id), Op::Batch(_) | Op::DeferTick { .. });
        let count = counts.then(|| self.count(id, &quote!(#place.len())));
        let all = quote!(#sort #count for #pattern in #from { #body });
        match self.demand(&now, stratum).filter(|_| lasts) {
            Some(test) => quote!(if #test { #all }),
            None => all,
        }
    }

    /// Code for a stream operator at the start of a tick, if it needs any.
    pub(super) fn start_of_tick(&self, id: OperatorId) -> Option<TokenStream> {
        let name = self.local(id);
        let (ty, first) = match self.plan.op(id) {
            _ if joins_new_pairs(self.plan, id) => return Some(TokenStream::new()),
            _ if is_group(self.plan, id) => self.aggregate(id),
            Op::Unique => {
                let ty = self.element_type(id);
                (quote!(suki_runtime::op::Unique<#ty>), quote!(suki_runtime::op::Unique::new()))
            }
            Op::CrossProduct | Op::AntiJoin | Op::Join { .. } => match self.side(id) {
                Some(side) => side,
                None => return Some(TokenStream::new()),
            },
            _ => return None,
        };
        if self.plan.is_incremental(id) {
            let field = self.field(self.plan.names.get(id), ty, first);
            self.set_value(id, quote!(self.#field), false);
            return Some(TokenStream::new());
        }
        Some(quote!(let mut #name: #ty = #first;))
    }

    /// Code for an operator's element within a tick.
    pub(super) fn in_tick(&self, id: OperatorId, position: usize, element: &Element, ty: &Type) -> TokenStream {
        match self.plan.op(id) {
            Op::Join { .. } if self.plan.ticks[id].emits_new => return self.join(id, position, element, ty),
            Op::CrossProduct if self.plan.ticks[id].emits_new => return self.cross_product(id, position, element, ty),
            // All elements that it receives are new.
            Op::Delta if self.plan.is_incremental(id) => return self.emit(id, element),
            _ => {}
        }
        let name = self.result(id);
        let take = || self.take(element, ty);
        match self.plan.op(id) {
            Op::Persist => self.emit(id, element),
            _ if self.plan.evaluation(id) == Evaluation::Accumulate => {
                self.accumulate(id, &self.place(id), element, ty)
            }
            Op::Sort => self.buffer_element(id, element),
            Op::Unique => {
                let (lent, next) = (self.lend(element, ty), self.emit(id, element));
                let seen = self.place(id);
                quote!(if #seen.insert(#lent) { #next })
            }
            Op::Delta => {
                let new = quote!(suki_runtime::op::Delta);
                let field = self.field(self.plan.names.get(id), quote!(#new<#ty>), quote!(#new::new()));
                let (lent, next) = (self.lend(element, ty), self.emit(id, element));
                quote!(if self.#field.is_new(#lent) { #next })
            }
            Op::CrossProduct | Op::AntiJoin | Op::Join { .. } => self.tick_join(id, position, element, ty),
            Op::Enumerate => {
                let (position, whole) = (self.variable(id, "position"), take());
                let next = self.emit(id, &Element::owned(&name));
                quote!(let #name = (#position, #whole); #position += 1; #next)
            }
            Op::DeferTick { .. } => {
                let (buffer, whole) = (self.buffer(&self.plan.names.part(id, "next"), ty), take());
                quote!(self.#buffer.push(#whole);)
            }
            Op::CrossSingleton => {
                let single = self.plan.input(id, 1);
                let place = self.place(single);
                let whole = take();
                let next = self.emit(id, &Element::owned(&name));
                if self.is_optional(single) {
                    let found = self.variable(id, "other");
                    return quote!(if let Some(#found) = &#place { let #name = (#whole, #found); #next });
                }
                quote!(let #name = (#whole, &#place); #next)
            }
            Op::FilterIfSome | Op::FilterIfNone => {
                let place = self.place(self.plan.input(id, 1));
                let next = self.emit(id, element);
                let test = if matches!(self.plan.op(id), Op::FilterIfSome) { quote!(is_some) } else { quote!(is_none) };
                quote!(if #place.#test() { #next })
            }
            _ => TokenStream::new(),
        }
    }

    /// Code for an element that leaves its tick: directly if the code after it is short, else through a buffer.
    pub(super) fn leave_tick(&self, id: OperatorId, element: &Element) -> TokenStream {
        let readers = self.readers(id);
        if readers.iter().all(|edge| self.keeps(edge.reader)) {
            return self.unless_muted(id, self.fan_out(id, element));
        }
        if !self.leaving.borrow().contains(&id) {
            self.leaving.borrow_mut().push(id);
        }
        let ty = self.element_type(id);
        let (buffer, whole) = (self.buffer(self.plan.names.get(id), ty), self.take(element, ty));
        self.unless_muted(id, quote!(self.#buffer.push(#whole);))
    }

    /// Whether the operator stores its elements in a buffer.
    fn keeps(&self, id: OperatorId) -> bool {
        let op = self.plan.op(id);
        self.plan.is_channel(id)
            || self.plan.is_carried(id)
            || self.is_plain_batch(id)
            || matches!(op, Op::Output { .. } | Op::PersistTo { .. } | Op::Write(_))
    }
}
