//! Generates a crate for each location: a pure function `step` from inputs to outputs.
//!
//! An element is pushed through operators until one stores it: in a buffer of outputs, the batch of a tick, or a state.
//! Streams with several sources are methods; all other code is nested in place, so that rustc sees one loop.

mod barrier;
mod channel;
mod count;
mod demand;
mod element;
mod facts;
mod freeing;
mod guard;
mod keep;
mod membership;
mod omission;
mod open_order;
mod pipeline;
mod running;
mod schedule;
mod scope;
mod stateful;
mod step;
mod tick;
mod tick_join;
mod value;
mod variables;
mod variants;

pub(crate) use keep::descriptor;

use crate::plan::Plan;
use crate::print::{self, Notes};
use proc_macro2::{Ident, TokenStream};
use quote::quote;
use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use suki_ir::{LocationId, OperatorId};
use syn::Type;
use variables::{Variable, Variables};

/// The generator of one location.
pub(crate) struct Transducer<'a> {
    plan: &'a Plan<'a>,
    at: LocationId,
    notes: Notes,
    variables: Variables,
    /// The parameters of the methods of `State`.
    inputs: Variable,
    outputs: Variable,
    member: Variable,
    /// Fields of `State` in order of their first use: name, type, initial value.
    fields: RefCell<Vec<Field>>,
    /// The schedule of the current tick.
    schedule: RefCell<Option<schedule::Schedule>>,
    /// Streams that leave the current tick through a buffer.
    leaving: RefCell<Vec<OperatorId>>,
    /// The only readers that get elements while a value is computed on demand.
    demand_path: RefCell<Option<Vec<suki_ir::dataflow::Edge>>>,
    /// Variables of the singletons and optionals of the current tick.
    values: RefCell<BTreeMap<OperatorId, value::Value>>,
    /// Whether a closure uses `self_id()` in the initial state, and in steps.
    uses_self_id_in_init: Cell<bool>,
    uses_self_id_in_step: Cell<bool>,
}

struct Field {
    name: Ident,
    /// The type and the initial value that snapshots and fingerprints name.
    ty: TokenStream,
    init: TokenStream,
    /// The type and the initial value in memory, which are stored in the same way.
    declared: [TokenStream; 2],
}

/// The method of `State` that says which part recovers an element of a split log.
pub(crate) fn log_part(plan: &Plan, id: OperatorId) -> Ident {
    crate::closures::name(plan, id, "route")
}

/// `src/lib.rs` of the location's crate.
pub(crate) fn file(plan: &Plan, at: LocationId) -> String {
    let transducer = Transducer::new(plan, at);
    let tokens = transducer.tokens();
    print::file(tokens, &transducer.notes.into_inner())
}

impl<'a> Transducer<'a> {
    fn new(plan: &'a Plan<'a>, at: LocationId) -> Self {
        let logs = plan.entries(at).into_iter().filter(|id| matches!(plan.op(*id), suki_ir::Op::RecoverPart { .. }));
        let variables = Variables::new(logs.map(|id| log_part(plan, id)));
        // The fingerprint of the state includes its initial values, and so the name `me`.
        let [inputs, outputs, member] = ["inputs", "outputs", "me"].map(|role| variables.parameter(role));
        Self {
            plan,
            at,
            variables,
            inputs,
            outputs,
            member,
            notes: Notes::default(),
            fields: RefCell::default(),
            schedule: RefCell::default(),
            leaving: RefCell::default(),
            demand_path: RefCell::default(),
            values: RefCell::default(),
            uses_self_id_in_init: Cell::new(false),
            uses_self_id_in_step: Cell::new(false),
        }
    }

    fn tokens(&self) -> TokenStream {
        let (stages, ticks): (Vec<_>, Vec<_>) = self.ticks().into_iter().partition(|tick| self.plan.is_stage(tick.id));
        let (step, emitting) = (self.step(&ticks), self.emitting_actions(&stages));
        let (methods, log_parts) = (self.methods(), self.log_parts());
        let [shuffles, shuffles_made, shuffling] = self.shuffles();
        let staged = self.staged_methods(&emitting);
        let tick_methods = ticks.iter().chain(&stages).map(|tick| &tick.method);
        let (inputs, outputs, keep) = (self.inputs(), self.outputs(), self.keep());
        let membership = self.membership();
        let [guards, guards_made, guarded] = self.guards();
        let root = self.plan.program.root_of(self.at);
        let domain = self.plan.marker(root);
        let imports = crate::program_scope::imports();
        let fields = self.fields.borrow();
        let declared = fields.iter().map(|Field { name, declared: [ty, _], .. }| quote!(#name: #ty));
        let made = fields.iter().map(|Field { name, declared: [_, init], .. }| quote!(#name: #init));
        let (me, me_name) = (self.uses_self_id_in_step.get().then(|| self.own_field("me")), &self.member);
        let (me_field, me_made) = me.map(|me| (quote!(#me: MemberId<#domain>,), quote!(#me: #me_name,))).unzip();
        let docs = format!(" The transducer of `{}`.", self.plan.location_name(self.at));
        let member = format!(" The initial state of a member of `{}`.", self.plan.location_name(root));
        quote! {
            #![doc = #docs]
            #![allow(clippy::type_complexity, clippy::explicit_counter_loop, clippy::let_unit_value, non_snake_case, unused_variables, reason = "types, loops and names are those of the operators")]

            #imports

            #inputs
            #outputs

            #[doc = " The state between two steps."]
            #[derive(Clone, Debug)]
            pub struct State { #me_field #(#declared,)* #guards #shuffles }

            impl State {
                #[doc = #member]
                #[allow(clippy::new_without_default)]
                pub fn new(#me_name: MemberId<#domain>) -> Self {
                    State { #me_made #(#made,)* #guards_made #shuffles_made }
                }

                #guarded
                #step
                #staged
                #(#tick_methods)*
                #methods
                #shuffling
                #log_parts
                #membership
            }

            #keep
        }
    }

    /// Adds a field to `State` and returns its name.
    fn field(&self, name: &str, ty: TokenStream, init: TokenStream) -> Ident {
        self.field_stored_as(name, [ty.clone(), init.clone()], ty, init)
    }

    /// Adds a field with the `declared` type and initial value, which is stored like one with `ty` and `init`.
    fn field_stored_as(&self, name: &str, declared: [TokenStream; 2], ty: TokenStream, init: TokenStream) -> Ident {
        let name = print::ident(name);
        let mut fields = self.fields.borrow_mut();
        if !fields.iter().any(|field| field.name == name) {
            fields.push(Field { name: name.clone(), ty, declared, init });
        }
        name
    }

    /// A buffer of elements of a stream.
    fn buffer(&self, name: &str, ty: &Type) -> Ident {
        self.field(name, quote!(Vec<#ty>), quote!(Vec::new()))
    }

    /// The member id of this instance, as an argument.
    fn me(&self) -> TokenStream {
        self.uses_self_id_in_step.set(true);
        let field = self.own_field("me");
        quote!(self.#field)
    }

    /// Returns the name of a field that belongs to no operator.
    fn own_field(&self, wanted: &str) -> Ident {
        print::ident(&self.plan.names.unused(wanted))
    }

    /// Returns the name of an operator's field of `State` or `Inputs`.
    fn field_name(&self, id: OperatorId) -> Ident {
        print::ident(self.plan.names.get(id))
    }

    fn element_type(&self, id: OperatorId) -> &'a Type {
        self.plan.types.element(id)
    }

    /// The comment of an operator: its position and text.
    fn note(&self, id: OperatorId) -> TokenStream {
        let operator = self.plan.operator(id);
        let place = self.plan.source.place(operator.span);
        let written = self.plan.source.first_line(operator.span);
        let name = operator.op.name();
        let what = if written.is_empty() { format!("{name}: {}", self.plan.names.get(id)) } else { written };
        self.notes.note(format!("{place} .{what}"))
    }

    /// Whether the operator runs here, outside ticks.
    fn is_here(&self, id: OperatorId) -> bool {
        self.plan.at(id) == self.at
    }
}
