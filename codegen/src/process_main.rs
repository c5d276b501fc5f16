//! `src/main.rs` of a process: passes arrived elements to `Inputs`, and sends the contents of `Outputs`.
//!
//! Fused locations share a process. Elements between them are moved to the `Inputs` of the receiver and handled in the
//! next turn, as are elements that an instance sends to itself.

mod detour;
mod membership;
mod sending;
mod staged;

use crate::names::identifier;
use crate::plan::Plan;
use crate::print;
use crate::program_scope::imports;
use crate::transducer::{descriptor, log_part};
use crate::{connectors, state};
use proc_macro2::{Ident, Literal, TokenStream};
use quote::{format_ident, quote};
use suki_ir::{LocationId, Op, OperatorId};
use suki_physical::{Channel, Members, Partitioning, Parts, Process, Tag, WAITING, fingerprint};

struct Glue<'a> {
    plan: &'a Plan<'a>,
    process: &'a Process,
}

/// The form of the file.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Use {
    /// `src/main.rs` of the process with this number.
    Process(usize),
    /// A module of a simulation.
    Simulation,
    /// A module of the server for interpreters.
    Interpreter,
}

/// The file of a process.
pub(crate) fn file(plan: &Plan, process: &Process, used: Use) -> String {
    print::file(Glue { plan, process }.tokens(used), &[])
}

impl Glue<'_> {
    fn tokens(&self, used: Use) -> TokenStream {
        let roles: Vec<Role> = self.process.locations.iter().map(|at| self.role(*at)).collect();
        let fields = roles.iter().map(|Role { krate, state, inputs, outputs, .. }| {
            quote!(#state: ::#krate::State, #inputs: ::#krate::Inputs, #outputs: ::#krate::Outputs)
        });
        let made =
            roles.iter().zip(&self.process.locations).map(|(Role { krate, state, inputs, outputs, domain }, at)| {
                let guarded = self.plan.needs_part(*at).then(|| quote!(.guarded_as_part(me.part)));
                quote! {
                    #state: ::#krate::State::new(MemberId::<#domain>::new(me.member)) #guarded,
                    #inputs: ::#krate::Inputs::default(),
                    #outputs: ::#krate::Outputs::default()
                }
            });
        let lists = self.lists();
        let (list_fields, list_made): (Vec<_>, Vec<_>) =
            lists.iter().map(|(name, made)| (quote!(#name: Vec<Instance>), quote!(#name: #made))).unzip();
        let relays = Vec::from_iter(self.exits().filter_map(|id| self.relay(id)));
        let written = self.persisted();
        let written_fields = written.iter().map(|(name, _, ty, _)| quote!(#name: Vec<#ty>));
        let written_made = written.iter().map(|(name, ..)| quote!(#name: Vec::new()));
        let back = written.iter().map(|(name, inputs, _, field)| quote!(self.#inputs.#field.append(&mut self.#name);));
        let (receive, fire, start) = (self.receive(), self.fire(), self.start());
        let turn = self.turn(&roles);
        let docs = format!(" The process `{}`.", self.process.name);
        let random = self.entries().any(|(id, _)| matches!(self.plan.op(id), Op::Random { .. })).then(|| match used {
            Use::Simulation => quote!(
                use suki_simulator::random;
            ),
            Use::Process(_) | Use::Interpreter => quote!(
                use suki_runtime::host::random;
            ),
        });
        let persisted = (!written.is_empty()).then(|| quote!(fn persisted(&mut self) { #(#back)* }));
        let log_keys = self.log_keys();
        let membership = self.membership();
        let node = quote!(#receive #fire #start #log_keys #turn #persisted #membership);
        let keep = matches!(used, Use::Process(_) | Use::Simulation).then(|| self.keep(&roles));
        let detour = (matches!(used, Use::Process(_)) && self.plan.stages.is_none()).then(|| self.detour()).flatten();
        let ports = matches!(used, Use::Process(_) | Use::Simulation).then(|| self.ports());
        let is_declared = matches!(used, Use::Process(_)) && self.process.is_declared_durable(self.plan.program);
        let declared = is_declared.then(|| {
            quote!(
                fn is_declared_durable(&self) -> bool {
                    true
                }
            )
        });
        let node = quote!(impl Node for Glue { #node #declared #keep #detour #ports });
        let (imports, constant) = (imports(), self.plan.constant());
        let (staged, made) = self.staged(&roles, quote!(Glue { #(#made,)* #(#written_made,)* #(#list_made,)* #(#relays: suki_runtime::Relay::default(),)* me }));
        let main = match used {
            Use::Process(index) => {
                let index = Literal::usize_unsuffixed(index);
                let waits = connectors::are_used(self.plan.program).then(|| quote!(suki_runtime::answers::expect();));
                quote!(fn main() -> std::process::ExitCode { #waits suki_runtime::serve(&#constant, #index, |me| #made) })
            }
            Use::Simulation | Use::Interpreter => quote! {
                #[doc = " Creates the process at a place."]
                pub fn node(me: suki_runtime::Place) -> Box<dyn Node> { Box::new(#made) }
            },
        };
        quote! {
            #![doc = #docs]
            #![allow(clippy::redundant_closure, clippy::type_complexity, non_snake_case, unused, reason = "all processes have one form of code")]

            #imports
            use suki_runtime::wire::inlined::{CodecOf, WithSerde as _};
            use suki_runtime::wire::{WireError, decode};
            use suki_runtime::{Instance, Net, Node, Place, Recovered, Sender};

            #[doc = " The locations of this process, with their inputs and outputs."]
            struct Glue { me: Place, #(#fields,)* #(#written_fields,)* #(#list_fields,)* #(#relays: suki_runtime::Relay,)* }

            #node

            #staged

            #random

            #main
        }
    }

    fn role(&self, at: LocationId) -> Role {
        let name = self.plan.crates.get(at);
        let single = self.process.locations.len() == 1;
        let field = |part: &str| if single { format_ident!("{part}") } else { format_ident!("{part}_of_{name}") };
        Role {
            krate: print::ident(name),
            domain: self.plan.marker(self.plan.program.root_of(at)),
            state: field("state"),
            inputs: field("inputs"),
            outputs: field("outputs"),
        }
    }

    fn field(&self, id: OperatorId) -> Ident {
        print::ident(self.plan.names.get(id))
    }

    /// Returns a field of `Glue` that belongs to an operator. The operator's number makes it unique.
    fn own_field(&self, prefix: &str, id: OperatorId) -> Ident {
        format_ident!("{prefix}_{}_{}", identifier(self.plan.names.get(id)), id.0)
    }

    /// Returns the operators that receive, each with the field of `Glue` that holds its `Inputs`.
    fn entries(&self) -> impl Iterator<Item = (OperatorId, Ident)> + '_ {
        let entries = self.process.locations.iter().flat_map(|at| self.plan.entries(*at));
        entries.map(|id| (id, self.role(self.plan.at(id)).inputs))
    }

    /// Returns the operators that write to a channel or a log.
    fn exits(&self) -> impl Iterator<Item = OperatorId> + '_ {
        self.process.locations.iter().flat_map(|at| self.plan.exits(*at))
    }

    /// Returns the pattern for a message on a channel and its sender, and the expression for the element that delivers `value`.
    fn arrival(&self, channel: &Channel, value: TokenStream) -> (TokenStream, TokenStream) {
        let number = Literal::u16_unsuffixed(channel.number);
        match channel.tag {
            Some(Tag::Client) => (quote!((#number, Sender::Client(client))), quote!((client, #value))),
            Some(Tag::Member) => (quote!((#number, Sender::Peer(peer))), quote!((MemberId::new(peer.member), #value))),
            None => (quote!((#number, Sender::Peer(_))), value),
        }
    }

    fn receive(&self) -> TokenStream {
        let arms = self.entries().filter(|(id, _)| self.plan.is_channel(*id)).map(|(id, inputs)| {
            let (name, channel) = (self.field(id), self.plan.topology.channel(id));
            if self.plan.has_runs(channel.id) {
                return self.run_arrival(channel, &quote!(self.#inputs.#name));
            }
            if let Some((exit, relay)) =
                self.plan.edges(id).iter().find_map(|it| Some((it.reader, self.relay(it.reader)?)))
            {
                let [from, to] = [id, exit].map(|id| Literal::u16_unsuffixed(self.plan.topology.channel(id).number));
                return quote!((#from, Sender::Peer(_)) => self.#relay.add(#to, run),);
            }
            let decoded = self.plan.forms.decoded(&self.plan.wire_type(id));
            let (pattern, element) = self.arrival(channel, quote!(#decoded?));
            let element = if channel.tag.is_some() { quote!(Ok(#element)) } else { decoded };
            quote!(#pattern => run.decode_into(&mut self.#inputs.#name, |payload| #element),)
        });
        let arms: Vec<TokenStream> = arms.collect();
        if arms.is_empty() {
            return quote! {
                fn receive(&mut self, channel: u16, _: Sender, _: &[u8]) -> Result<(), WireError> {
                    Err(WireError::Channel(channel))
                }
            };
        }
        quote! {
            fn receive(&mut self, channel: u16, from: Sender, payload: &[u8]) -> Result<(), WireError> {
                self.receive_run(from, &mut suki_runtime::wire::Run::single(channel, payload))
            }

            fn receive_run(&mut self, from: Sender, run: &mut suki_runtime::wire::Run<'_>) -> Result<(), WireError> {
                match (run.channel(), from) { #(#arms)* (channel, _) => Err(WireError::Channel(channel)) }
            }
        }
    }

    fn fire(&self) -> TokenStream {
        let timers = self.entries().filter_map(|(id, inputs)| {
            let (name, number) = (self.field(id), self.plan.topology.timers.iter().position(|timer| timer.id == id)?);
            let event =
                if matches!(self.plan.op(id), Op::Random { .. }) { quote!(.push(random())) } else { quote!(+= 1) };
            Some((Literal::usize_unsuffixed(number), quote!(self.#inputs.#name #event)))
        });
        match &timers.collect::<Vec<_>>()[..] {
            [] => quote!(
                fn fire(&mut self, _: u16) {}
            ),
            [(number, then)] => quote!(fn fire(&mut self, timer: u16) { if timer == #number { #then; } }),
            several => {
                let arms = several.iter().map(|(number, then)| quote!(#number => #then,));
                quote!(fn fire(&mut self, timer: u16) { match timer { #(#arms)* _ => {} } })
            }
        }
    }

    fn start(&self) -> TokenStream {
        let read = self.entries().filter_map(|(id, inputs)| {
            let name = self.field(id);
            match self.plan.op(id) {
                Op::SourceIter { at, .. } => {
                    let members = Literal::u32_unsuffixed(self.plan.topology.members(*at));
                    Some(quote!(self.#inputs.#name = self.me.member < #members;))
                }
                Op::Recover { .. } | Op::RecoverPart { .. } => {
                    let number = Literal::u16_unsuffixed(self.plan.topology.log(id)?);
                    let found = match self.plan.forms.reader(self.plan.types.element(id)) {
                        (_, None) => quote!(disk.read(#number)?),
                        (read, value) => {
                            quote!(disk.read::<#read>(#number)?.into_iter().map(|found| found #value).collect())
                        }
                    };
                    Some(quote!(self.#inputs.#name = #found;))
                }
                _ => None,
            }
        });
        quote!(fn start(&mut self, disk: &Recovered) -> Result<(), WireError> { #(#read)* Ok(()) })
    }

    /// The keys by which logs are split; nothing if none is.
    fn log_keys(&self) -> Option<TokenStream> {
        let keys = self.entries().filter_map(|(id, _)| {
            let Op::RecoverPart { key, at, .. } = self.plan.op(id) else { return None };
            let (log, state) = (Literal::u16_unsuffixed(self.plan.topology.log(id)?), self.role(*at).state);
            let text = self.plan.topology.partitions(*at).log_key(key);
            let (part, value) = (log_part(self.plan, id), self.plan.forms.read(self.plan.types.element(id)));
            Some(quote!(suki_runtime::LogKey::new(#log, #text, |payload| Ok(self.#state.#part(&#value)))))
        });
        let keys: Vec<TokenStream> = keys.collect();
        (!keys.is_empty()).then(|| {
            quote!(
                fn log_keys(&self) -> Vec<suki_runtime::LogKey<'_>> {
                    vec![#(#keys),*]
                }
            )
        })
    }

    /// Elements that are being written to disk: the field of `Outputs`, that of `Glue`, the type, and the field of
    /// `Inputs`.
    fn persisted(&self) -> Vec<(Ident, Ident, syn::Type, Ident)> {
        let entries = self.entries().filter(|(id, _)| matches!(self.plan.op(*id), Op::PersistTo { .. }));
        let part = |id| self.own_field("writing", id);
        entries.map(|(id, inputs)| (part(id), inputs, self.plan.types.element(id).clone(), self.field(id))).collect()
    }

    /// Returns the methods that save and load the process state: that of its locations, and the elements that wait for the next turn.
    fn keep(&self, roles: &[Role]) -> TokenStream {
        let states = roles.iter().map(|Role { state, .. }| quote!(self.#state.keep(parts)?;));
        let waiting = self.entries().filter(|(id, _)| self.plan.has_queue(*id)).map(|(id, inputs)| {
            let (name, ty) = (self.field(id), self.plan.types.element(id));
            let descriptor = descriptor(self.plan, id, WAITING, quote!(#ty));
            let is_replicated = self.plan.partitioning(id, WAITING) == Partitioning::Replicated;
            let share = if is_replicated { state::Share::All } else { state::Share::Unknown };
            match self.plan.forms.tokens(ty) {
                Some(form) => {
                    quote!(#descriptor parts.queue::<#form, _>(stringify!(#name), &mut self.#inputs.#name, #share)?;)
                }
                None => quote!(#descriptor suki_runtime::keep_table!(parts, self.#inputs, #name, |_: &#ty| #share);),
            }
        });
        let clients = Literal::u64_unsuffixed(fingerprint::clients(self.plan, self.plan.fingerprints()));
        let list = self.plan.state_list(self.process);
        quote! {
            #[cfg(feature = "durable")]
            fn keep(
                &mut self,
                parts: &mut suki_runtime::keep::Parts<'_>,
            ) -> Result<(), suki_runtime::keep::KeepError> {
                parts.clients(#clients)?;
                parts.states(#list)?;
                #(#states)*
                #(#waiting)*
                Ok(())
            }
        }
    }

    /// Returns the fields with the receivers of channels that have several, and their values.
    fn lists(&self) -> Vec<(Ident, TokenStream)> {
        let topology = &self.plan.topology;
        let list = |Channel { id, to, roles, route, .. }: &Channel| {
            let [members, parts] = [topology.members(*to), topology.parts(*to)].map(Literal::u32_unsuffixed);
            let role = Literal::u16_unsuffixed(roles[1]);
            let others = route.is_local.then(|| quote!(.filter(|member| *member != me.member)));
            let all = match (route.members, &route.parts) {
                (Members::All, Parts::First) => {
                    quote!((0..#members) #others .map(|member| Instance::new(#role, member, 0)))
                }
                // The own member comes last in each partition's list, so that a sender can leave itself out.
                (Members::All, _) if route.is_local => quote! {
                    (0..#parts).flat_map(|part| (1..=#members).map(move |next| Instance::new(#role, (me.member + next) % #members, part)))
                },
                (Members::All, _) => {
                    quote!((0..#parts).flat_map(|part| (0..#members).map(move |member| Instance::new(#role, member, part))))
                }
                (_, Parts::All) => quote!((0..#parts).map(|part| Instance::new(#role, me.member, part))),
                _ => return None,
            };
            Some((self.own_field("to", *id), quote!(#all.collect())))
        };
        self.exits().filter(|id| self.plan.is_channel(*id)).filter_map(|id| list(topology.channel(id))).collect()
    }

    fn turn(&self, roles: &[Role]) -> TokenStream {
        let steps = roles.iter().map(
            |Role { state, inputs, outputs, .. }| quote!(self.#state.step(&mut self.#inputs, &mut self.#outputs);),
        );
        let sends = self.exits().map(|id| self.send(id));
        let logs = self.process.locations.iter().filter(|at| self.plan.inspects(**at)).map(|at| {
            let (outputs, log) = (self.role(*at).outputs, self.plan.log_field(*at));
            quote!(for line in self.#outputs.#log.drain(..) { net.log(&line); })
        });
        let versions = self.process.locations.iter().flat_map(|at| self.plan.reports_at(*at)).map(|id| {
            let (outputs, field) = (self.role(self.plan.at(id)).outputs, self.plan.outgoing(id));
            quote!(if let Some(version) = self.#outputs.#field.take() { net.ready(version); })
        });
        quote!(fn turn(&mut self, net: &mut Net) { #(#steps)* #(#sends)* #(#logs)* #(#versions)* })
    }
}

/// The fields of one location in `Glue`.
struct Role {
    krate: Ident,
    domain: syn::Type,
    state: Ident,
    inputs: Ident,
    outputs: Ident,
}
