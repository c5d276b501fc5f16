//! The operators of epochs and loops, and the two methods through which `suki_runtime::staged` drives them.

use super::element::Element;
use super::tick::Tick;
use super::{Field, Transducer};
use crate::closures;
use crate::limits::BATCH_CAPACITY_RETAINED;
use proc_macro2::{Ident, Literal, TokenStream};
use quote::quote;
use std::collections::BTreeMap;
use suki_ir::dataflow::Edge;
use suki_ir::{Op, OperatorId, Order, TickId, TickKind};
use syn::Type;
use syn::ext::IdentExt;

/// The fields that an operator in a scope can have besides its main one.
const PARTS: [&str; 3] = ["all", "held", "next"];

impl Transducer<'_> {
    fn operators(&self) -> impl Iterator<Item = OperatorId> + '_ {
        self.plan.order().filter(|id| self.is_here(*id))
    }

    /// Returns the operator of each field that belongs to a source, an entry, an output or a buffer of a scope.
    pub(super) fn staged_owners(&self) -> BTreeMap<Ident, OperatorId> {
        let (plan, names) = (self.plan, &self.plan.names);
        let owners = self
            .operators()
            .filter(|id| matches!(plan.op(*id), Op::Read { .. }) || plan.enters_epoch(*id) || plan.is_per_epoch(*id));
        owners
            .flat_map(|id| [names.get(id), &names.part(id, "connector")].map(|name| (crate::print::ident(name), id)))
            .collect()
    }

    /// Returns the field that tells an `all_ticks` to discard the results of the current window, if it has one.
    fn muted(&self, id: OperatorId) -> Option<Ident> {
        (*self.plan.op(id) == Op::AllTicks && self.plan.can_be_muted(id))
            .then(|| self.field(&self.plan.names.part(id, "is_muted"), quote!(bool), quote!(false)))
    }

    /// Returns whether `field` mutes an `all_ticks`. The runtime sets it before each use, so it is not part of snapshots.
    pub(super) fn is_mute_flag(&self, field: &Ident) -> bool {
        let mut exits = self.operators().filter(|id| *self.plan.op(*id) == Op::AllTicks && self.plan.can_be_muted(*id));
        self.plan.stages.is_some() && exits.any(|id| *field == self.plan.names.part(id, "is_muted"))
    }

    /// Wraps the `code` for an element of an `all_ticks`.
    pub(super) fn unless_muted(&self, id: OperatorId, code: TokenStream) -> TokenStream {
        if let Some(field) = self.muted(id) { quote!(if !self.#field { #code }) } else { code }
    }

    /// Returns the field of a `window`.
    fn windows(&self, id: OperatorId) -> Ident {
        let kind = self.plan.op(id).tick().map(|tick| self.plan.program.tick_kind(tick));
        let Some(TickKind::Windows { size_ms, late_after_ms, .. }) = kind else {
            unreachable!("the checks admit no other")
        };
        let ([size, late], ty) = ([size_ms, late_after_ms].map(Literal::u64_unsuffixed), self.element_type(id));
        let windows = quote!(suki_runtime::staged::Windows);
        self.field(self.plan.names.get(id), quote!(#windows<#ty>), quote!(#windows::new(#size, #late)))
    }

    /// Returns the field with the connector of a `read_from` or `write_to`, and its initial value.
    fn connector(&self, id: OperatorId) -> (Ident, TokenStream) {
        let ((ty, stored), first) =
            (closures::connector(self.plan, id), self.first(id, self.plan.op(id).closures()[0]));
        let (name, declared) = (self.plan.names.part(id, "connector"), [quote!(#ty), first.clone()]);
        (self.field_stored_as(&name, declared, quote!(#stored), first.clone()), first)
    }

    /// Returns the field with the rows of a `write_to`.
    fn rows(&self, id: OperatorId) -> Ident {
        let (rows, first) = (quote!(suki_runtime::staged::Rows), self.connector(id).1);
        let fields = self.field_names(self.element_type(id));
        self.field(self.plan.names.get(id), rows.clone(), quote!(#rows::with_fields(&#first, &[#(#fields),*])))
    }

    /// Returns the names of the fields of `ty`, if it is a struct of the program.
    fn field_names(&self, ty: &Type) -> Vec<String> {
        let Type::Path(syn::TypePath { path, .. }) = ty else { return Vec::new() };
        let fields = crate::program_items::items(self.plan.program).into_iter().find_map(|item| match item {
            syn::Item::Struct(item) if path.segments.last()?.ident == item.ident => Some(item.fields),
            _ => None,
        });
        fields.into_iter().flatten().filter_map(|field| Some(field.ident?.unraw().to_string())).collect()
    }

    /// Returns the field with the elements that a `defer_tick` or `next_round` has for the next time.
    fn deferred(&self, id: OperatorId) -> Ident {
        self.buffer(&self.plan.names.part(id, "next"), self.element_type(id))
    }

    /// Returns the readers of an entry that get its late elements, and those that get the others.
    fn late_and_timely(&self, id: OperatorId) -> (Vec<Edge>, Vec<Edge>) {
        self.readers(id).into_iter().partition(|edge| *self.plan.op(edge.reader) == Op::Late)
    }

    /// Returns the code for an element of a `window`.
    pub(super) fn window(&self, id: OperatorId, time: &suki_ir::Closure, element: &Element, ty: &Type) -> TokenStream {
        let (field, name) = (self.windows(id), self.result(id));
        let (time, whole) = (self.call(id, "", time, &[self.lend(element, ty)]), self.take(element, ty));
        if self.plan.is_split_window(id) {
            return quote!(self.#field.hold(#time, #whole););
        }
        let late = self.give(id, &self.late_and_timely(id).0, &Element::owned(&name));
        let offer = quote!(self.#field.offer(#time, #whole));
        if late.is_empty() { quote!(#offer;) } else { quote!(if let Some(#name) = #offer { #late }) }
    }

    /// Returns the code for an element of a `write_to`.
    pub(super) fn write(&self, id: OperatorId, element: &Element, ty: &Type) -> TokenStream {
        let (rows, connector, lent) = (self.rows(id), self.connector(id).0, self.lend(element, ty));
        quote!(self.#rows.push(&self.#connector, #lent);)
    }

    /// Declares a value that comes from outside its stage's tick: `number()`, or a value of an earlier stage.
    pub(super) fn start_staged_value(&self, id: OperatorId) -> Option<TokenStream> {
        let name = self.plan.names.get(id);
        match self.plan.op(id) {
            Op::Number { .. } => {
                let field = self.field(name, quote!(u64), quote!(0));
                self.set_value(id, quote!(self.#field), false);
                Some(TokenStream::new())
            }
            Op::Batch(_) if self.plan.is_value(id) => {
                let field = self.buffer(name, self.element_type(id));
                let expect = (!self.is_optional(id)).then(|| quote!(.expect("a singleton has a value")));
                let value = self.local(id);
                self.set_value(id, quote!(#value), true);
                Some(quote!(let #value = self.#field.pop() #expect;))
            }
            _ => None,
        }
    }

    /// Returns the match arms for the actions that emit elements.
    pub(super) fn emitting_actions(&self, stages: &[Tick]) -> TokenStream {
        let close = |tick: &Tick| {
            let is_number = |id: &OperatorId| {
                matches!(self.plan.op(*id), Op::Number { .. }) && self.plan.clock(*id) == Some(tick.id)
            };
            let numbers = self.operators().filter(is_number).map(|id| self.field_name(id));
            let (number, run) = (Literal::usize_unsuffixed(tick.id.index()), self.run_once(tick));
            let time = self.variables.parameter("time");
            quote!(suki_runtime::staged::Action::Close { tick: #number, number: #time } => { #(self.#numbers = #time;)* #run })
        };
        self.operators().filter_map(|id| self.source(id)).chain(stages.iter().map(close)).collect()
    }

    /// Returns the match arm that reads a file, admits the elements of an entry, or mutes an exit.
    fn source(&self, id: OperatorId) -> Option<TokenStream> {
        let (operator, name, ty) = (Literal::u32_unsuffixed(id.0), self.result(id), self.element_type(id));
        let [batch, given] = ["batch", "argument"].map(|role| self.variable(id, role));
        if let Op::Read { .. } = self.plan.op(id) {
            let (connector, next) = (self.connector(id).0, self.emit(id, &Element::owned(&name)));
            let length = self.variable(id, "length");
            return Some(quote!(suki_runtime::staged::Action::Read { operator: #operator } => {
                let #batch = self.#connector.read::<#ty>();
                let #length = #batch.len();
                for #name in #batch { #next }
                return #length;
            }));
        }
        if let Some(field) = self.muted(id) {
            return Some(
                quote!(suki_runtime::staged::Action::Mute { operator: #operator, is_muted: #given } => self.#field = #given,),
            );
        }
        if !self.plan.enters_epoch(id) {
            return None;
        }
        let (count, next) =
            (self.count(id, &quote!(1)), self.give(id, &self.late_and_timely(id).1, &Element::owned(&name)));
        Some(if let Op::Window { .. } = self.plan.op(id) {
            let field = self.windows(id);
            let judge = self.plan.is_split_window(id).then(|| {
                let late = self.give(id, &self.late_and_timely(id).0, &Element::owned(&name));
                quote!(suki_runtime::staged::Action::Judge { operator: #operator } => for #name in self.#field.judge() { #late },)
            });
            quote!(#judge suki_runtime::staged::Action::Admit { operator: #operator, window: #given } => for #name in self.#field.take(#given) { #count #next },)
        } else {
            let field = self.buffer(self.plan.names.get(id), ty);
            quote!(suki_runtime::staged::Action::Admit { operator: #operator, .. } => {
                let mut #batch = std::mem::take(&mut self.#field);
                for #name in #batch.drain(..) { #count #next }
                self.#field = #batch;
            })
        })
    }

    /// Returns the methods for the runtime, given the [`emitting_actions`](Self::emitting_actions). All other code must exist.
    pub(super) fn staged_methods(&self, emitting: &TokenStream) -> Option<TokenStream> {
        self.plan.stages.as_ref()?;
        let handles: TokenStream = self.operators().filter_map(|id| self.handle(id)).collect();
        let endings: TokenStream = self.plan.program.scopes().map(|scope| self.endings(scope)).collect();
        let (action, outputs, member) = (self.variables.parameter("action"), &self.outputs, &self.member);
        let me = self.uses_self_id_in_init.get().then(|| self.me()).map(|me| quote!(let #member = #me;));
        Some(quote! {
            #[doc = " Performs an action of the progress protocol. Returns the number of rows that it has read."]
            #[allow(clippy::all, reason = "the arms are those of the operators")]
            pub fn perform_staged_action(&mut self, #action: suki_runtime::staged::Action, #outputs: &mut Outputs) -> usize {
                #me
                match #action { #emitting #endings _ => {} }
                0
            }

            #[doc = " Shows the state of an operator to the progress protocol."]
            #[allow(clippy::all, reason = "the arms are those of the operators")]
            pub fn visit_staged_state(&mut self, operator: u32, visit: &mut dyn FnMut(suki_runtime::staged::Handle<'_>)) {
                match operator { #handles _ => {} }
            }
        })
    }

    /// Returns the match arm that shows the state of an operator.
    fn handle(&self, id: OperatorId) -> Option<TokenStream> {
        let queue = |field: Ident| quote!(suki_runtime::staged::Handle::Queue(self.#field.len()));
        let handle = match self.plan.op(id) {
            Op::Window { .. } => {
                let field = self.windows(id);
                quote!(self.#field.handle())
            }
            Op::Write(_) => {
                let field = self.rows(id);
                quote!(suki_runtime::staged::Handle::Rows(&mut self.#field))
            }
            _ if self.plan.enters_epoch(id) => queue(self.buffer(self.plan.names.get(id), self.element_type(id))),
            _ if self.plan.is_carrier(id) => {
                let (field, is_ordered) = (self.deferred(id), self.plan.streams[id.index()].order == Order::Total);
                quote!({
                    #[allow(unused_imports, reason = "only elements without `Serialize` need it")]
                    use suki_runtime::staged::DebugContents as _;
                    let contents = suki_runtime::staged::Contents { elements: self.#field.as_slice(), is_ordered: #is_ordered };
                    suki_runtime::staged::Handle::Carried(contents.summary())
                })
            }
            _ if self.plan.is_carried(id) => queue(self.deferred(id)),
            // Between two local ticks, the main field has the deferred elements.
            Op::DeferTick { init } => {
                let field = self.field_name(id);
                match (self.plan.is_value(id), init) {
                    (false, _) => queue(self.buffer(self.plan.names.get(id), self.element_type(id))),
                    (true, None) => quote!(suki_runtime::staged::Handle::Queue(usize::from(self.#field.is_some()))),
                    (true, Some(_)) => quote!(suki_runtime::staged::Handle::Queue(1)),
                }
            }
            _ => return None,
        };
        let operator = Literal::u32_unsuffixed(id.0);
        Some(quote!(#operator => visit(#handle),))
    }

    /// Returns the match arms that end one time of a scope, and the scope itself.
    fn endings(&self, scope: TickId) -> TokenStream {
        let own: Vec<OperatorId> =
            self.operators().filter(|id| suki_physical::PhysicalPlan::scope(self.plan, *id) == Some(scope)).collect();
        let carried: TokenStream =
            own.iter().filter(|id| self.plan.is_carried(**id)).map(|id| self.carry(*id)).collect();
        let resets = |is_reset: &dyn Fn(OperatorId) -> bool, is_reused: bool| -> TokenStream {
            let names = |id: OperatorId| {
                PARTS.map(|part| self.plan.names.part(id, part)).into_iter().chain([self
                    .plan
                    .names
                    .get(id)
                    .to_string()])
            };
            let names: Vec<Ident> = own
                .iter()
                .filter(|id| is_reset(**id))
                .flat_map(|id| names(*id))
                .map(|it| crate::print::ident(&it))
                .collect();
            let fields = self.fields.borrow();
            let fields = fields.iter().filter(|field| names.contains(&field.name));
            let reset = |Field { name, ty, init, .. }: &Field| match super::keep::arguments(ty) {
                Some((kind, _)) if is_reused && kind == "Groups" => quote!(self.#name.reset();),
                _ => quote!(self.#name = #init;),
            };
            fields.map(reset).collect()
        };
        let (each_time, at_end) = (
            resets(&|id| self.plan.is_reset_each_time(id), true),
            resets(&|id| self.plan.is_dropped_with_scope(id), false),
        );
        let shrunk = (!self.plan.program.tick_kind(scope).is_epoch()).then(|| self.shrink_batches(&own));
        let scope = Literal::usize_unsuffixed(scope.index());
        quote! {
            suki_runtime::staged::Action::Advance { scope: #scope } => { #each_time #carried #shrunk }
            suki_runtime::staged::Action::Clear { scope: #scope } => { #at_end }
        }
    }

    /// Returns the code that frees the unused memory of large batches. All input of a loop passes through them in its first round.
    fn shrink_batches(&self, operators: &[OperatorId]) -> TokenStream {
        let batches = operators.iter().filter(|id| matches!(self.plan.op(**id), Op::Batch(_)));
        let names: Vec<Ident> = batches.map(|id| self.field_name(*id)).collect();
        let (fields, capacity) = (self.fields.borrow(), Literal::usize_unsuffixed(BATCH_CAPACITY_RETAINED));
        let fields = fields.iter().filter(|field| names.contains(&field.name));
        fields.map(|Field { name, .. }| quote!(self.#name.shrink_to(#capacity);)).collect()
    }

    /// Returns the code that makes the deferred elements of an operator available.
    fn carry(&self, id: OperatorId) -> TokenStream {
        let (now, next) = (self.field_name(id), self.deferred(id));
        if !self.plan.is_value(id) {
            let now = self.buffer(self.plan.names.get(id), self.element_type(id));
            return quote!(self.#now.clear(); std::mem::swap(&mut self.#now, &mut self.#next););
        }
        let expect = (!self.is_optional(id)).then(|| quote!(.expect("a singleton has a value")));
        quote!(self.#now = self.#next.pop() #expect;)
    }
}
