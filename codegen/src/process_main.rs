//! `src/main.rs` of a process: passes arrived elements to `Inputs`, and sends the contents of `Outputs`.
//!
//! Fused locations share a process. Elements between them are moved to the `Inputs` of the receiver and handled in the
//! next turn, as are elements that an instance sends to itself.

mod detour;

use crate::names::crate_name;
use crate::network::{self, Process, channel, role, target};
use crate::plan::Plan;
use crate::print;
use crate::transducer::{Ports, log_part, ports};
use crate::types::pair;
use crate::{connectors, state};
use proc_macro2::{Ident, Literal, TokenStream, TokenTree};
use quote::{format_ident, quote};
use std::collections::BTreeSet;
use suki_ir::{Kind, LocationId, Op, OperatorId};

struct Glue<'a> {
    plan: &'a Plan<'a>,
    process: &'a Process,
    ports: Vec<(LocationId, Ports)>,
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
    let ports = process.locations.iter().map(|at| (*at, ports(plan, *at))).collect();
    let glue = Glue { plan, process, ports };
    print::file(glue.tokens(used), &[])
}

impl Glue<'_> {
    fn tokens(&self, used: Use) -> TokenStream {
        let roles: Vec<Role> = self.ports.iter().map(|(at, _)| self.role(*at)).collect();
        let fields = roles.iter().map(|Role { krate, state, inputs, outputs, .. }| {
            quote!(#state: ::#krate::State, #inputs: ::#krate::Inputs, #outputs: ::#krate::Outputs)
        });
        let made = roles.iter().zip(&self.ports).map(|(Role { krate, state, inputs, outputs, family }, (at, _))| {
            let guarded = self.plan.guarded_at(*at).next().map(|_| quote!(.guarded_as_part(me.part)));
            quote! {
                #state: ::#krate::State::new(MemberId::<messages::#family>::new(me.member)) #guarded,
                #inputs: ::#krate::Inputs::default(),
                #outputs: ::#krate::Outputs::default()
            }
        });
        let lists = self.lists();
        let (list_fields, list_made): (Vec<_>, Vec<_>) =
            lists.iter().map(|(name, made)| (quote!(#name: Vec<Instance>), quote!(#name: #made))).unzip();
        let written = self.persisted();
        let written_fields = written.iter().map(|(name, _, ty, _)| quote!(#name: Vec<#ty>));
        let written_made = written.iter().map(|(name, ..)| quote!(#name: Vec::new()));
        let back = written.iter().map(|(name, inputs, _, field)| quote!(self.#inputs.#field.append(&mut self.#name);));
        let (receive, fire, start) = (self.receive(), self.fire(), self.start());
        let turn = self.turn(&roles);
        let docs = format!(" The process `{}`.", self.process.name);
        let random = self.any(|op| matches!(op, Op::Random { .. })).then(|| match used {
            Use::Simulation => quote!(
                use suki_simulator::random;
            ),
            Use::Process(_) | Use::Interpreter => quote!(
                use suki_runtime::host::random;
            ),
        });
        let persisted = (!written.is_empty()).then(|| quote!(fn persisted(&mut self) { #(#back)* }));
        let log_keys = self.log_keys();
        let node = quote!(#receive #fire #start #log_keys #turn #persisted);
        let asks = names_in(node.clone());
        let keep = matches!(used, Use::Process(_) | Use::Simulation).then(|| self.keep(&roles));
        let detour = matches!(used, Use::Process(_)).then(|| self.detour());
        let types = state::log_types(self.plan);
        let has_types = matches!(used, Use::Process(_)) && types.iter().any(|text| !text.is_empty());
        let types = has_types.then(|| quote!(fn log_types(&self) -> &'static [&'static str] { &[#(#types),*] }));
        let node = quote!(impl Node for Glue { #node #types #keep #detour });
        let (me, own) = if asks.contains("me") { (quote!(me: Place,), quote!(me)) } else { Default::default() };
        let (program, imports) = (self.plan.imports(), imports(&asks, !lists.is_empty()));
        let made = quote!(Glue { #(#made,)* #(#written_made,)* #(#list_made,)* #own });
        let main = match used {
            Use::Process(index) => {
                let index = Literal::usize_unsuffixed(index);
                let waits = connectors::are_used(self.plan.program).then(|| quote!(suki_runtime::answers::expect();));
                quote!(fn main() -> std::process::ExitCode { #waits suki_runtime::serve(&PLAN, #index, |me| #made) })
            }
            Use::Simulation | Use::Interpreter => quote! {
                #[doc = " Creates the process at a place."]
                pub fn node(me: suki_runtime::Place) -> Box<dyn Node> { Box::new(#made) }
            },
        };
        quote! {
            #![doc = #docs]

            #[allow(unused_imports, reason = "not every process uses the types of the program")]
            #program
            #(#imports)*

            #[doc = " The locations of this process, with their inputs and outputs."]
            struct Glue { #me #(#fields,)* #(#written_fields,)* #(#list_fields,)* }

            #node

            #random

            #main
        }
    }

    fn any(&self, wanted: impl Fn(&Op) -> bool) -> bool {
        self.ports.iter().any(|(_, ports)| ports.entries.iter().any(|id| wanted(self.plan.op(*id))))
    }

    fn role(&self, at: LocationId) -> Role {
        let name = crate_name(self.plan.location_name(at));
        let single = self.process.locations.len() == 1;
        let field = |part: &str| if single { format_ident!("{part}") } else { format_ident!("{name}_{part}") };
        Role {
            krate: print::ident(&name),
            family: print::ident(self.plan.location_name(self.plan.program.family(at))),
            state: field("state"),
            inputs: field("inputs"),
            outputs: field("outputs"),
        }
    }

    fn field(&self, id: OperatorId) -> Ident {
        print::ident(self.plan.names.get(id))
    }

    /// Everything that arrives, with its field in `Glue`.
    fn entries(&self) -> impl Iterator<Item = (OperatorId, Ident)> + '_ {
        self.ports.iter().flat_map(|(at, ports)| {
            let inputs = self.role(*at).inputs;
            ports.entries.iter().map(move |id| (*id, inputs.clone()))
        })
    }

    fn receive(&self) -> TokenStream {
        let arms = self.entries().filter(|(id, _)| self.plan.is_channel(*id));
        let arms: Vec<TokenStream> = arms
            .map(|(id, inputs)| {
                let (name, number) = (self.field(id), Literal::u16_unsuffixed(channel(self.plan, id)));
                let from = self.plan.from(id);
                let is_move = self.plan.op(id).kind() == Kind::Move;
                let value = self.plan.forms.read(&self.carried(id));
                if self.plan.is_external(from) {
                    quote!((#number, Sender::Client(client)) => self.#inputs.#name.push((client, #value)),)
                } else if self.plan.is_cluster(from) && !is_move {
                    let member = quote!(MemberId::new(peer.member));
                    quote!((#number, Sender::Peer(peer)) => self.#inputs.#name.push((#member, #value)),)
                } else {
                    quote!((#number, Sender::Peer(_)) => self.#inputs.#name.push(#value),)
                }
            })
            .collect();
        if arms.is_empty() {
            return quote! {
                fn receive(&mut self, channel: u16, _: Sender, _: &[u8]) -> Result<(), WireError> {
                    Err(WireError::Channel(channel))
                }
            };
        }
        quote! {
            fn receive(&mut self, channel: u16, from: Sender, payload: &[u8]) -> Result<(), WireError> {
                match (channel, from) { #(#arms)* _ => Err(WireError::Channel(channel))? }
                Ok(())
            }
        }
    }

    fn fire(&self) -> TokenStream {
        let timers = self.entries().filter_map(|(id, inputs)| {
            let name = self.field(id);
            let number = Literal::u16_unsuffixed(network::timer(self.plan, id));
            match self.plan.op(id) {
                Op::Interval { .. } => Some((number, quote!(self.#inputs.#name += 1))),
                Op::Random { .. } => Some((number, quote!(self.#inputs.#name.push(random())))),
                _ => None,
            }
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
                    let members = Literal::u32_unsuffixed(self.plan.program.members(*at));
                    Some(quote!(self.#inputs.#name = self.me.member < #members;))
                }
                Op::Recover { .. } | Op::RecoverPart { .. } => {
                    let number = self.recovered_log(id)?;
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
        let read = quote!(#(#read)*);
        let disk = if names_in(read.clone()).contains("disk") { quote!(disk) } else { quote!(_) };
        quote!(fn start(&mut self, #disk: &Recovered) -> Result<(), WireError> { #read Ok(()) })
    }

    /// The number of the log that an operator recovers.
    fn recovered_log(&self, id: OperatorId) -> Option<Literal> {
        let writer = suki_ir::dataflow::writer(self.plan.program, &self.plan.streams, id)?;
        Some(Literal::u16_unsuffixed(network::log(self.plan, writer)))
    }

    /// The keys by which logs are split; nothing if none is.
    fn log_keys(&self) -> Option<TokenStream> {
        let keys = self.entries().filter_map(|(id, _)| {
            let Op::RecoverPart { key, at, .. } = self.plan.op(id) else { return None };
            let (log, text, state) = (self.recovered_log(id)?, key.text(), self.role(*at).state);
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
        let part = |id| format_ident!("{}_on_its_way", self.plan.names.get(id));
        entries.map(|(id, inputs)| (part(id), inputs, self.plan.types.element(id).clone(), self.field(id))).collect()
    }

    /// Saves and loads what is there between two turns: states, and elements that wait for the next one.
    fn keep(&self, roles: &[Role]) -> TokenStream {
        let states = roles.iter().map(|Role { state, .. }| quote!(self.#state.keep(parts)?;));
        let waiting = self.entries().filter(|(id, _)| match self.plan.op(*id) {
            Op::PersistTo { .. } => true,
            _ => self.plan.is_channel(*id) && self.process.locations.contains(&self.plan.from(*id)),
        });
        let meanings = suki_ir::state::Meanings::of(self.plan.program, &self.plan.streams);
        let waiting = waiting.map(|(id, inputs)| {
            let meaning = Literal::u64_unsuffixed(meanings.get(id));
            let (name, ty, place) =
                (self.field(id), self.plan.types.element(id), self.plan.source.place(self.plan.operator(id).span));
            let location = self.plan.location_name(self.plan.program.family(self.plan.at(id)));
            let (stream, entry) = (self.plan.names.get(id), suki_ir::text::tokens(quote!(#ty)));
            // They wait for a moment only: it is not worth much to find out to whom they belong.
            let share = if self.process.parts > 1 { quote!(Unknown) } else { quote!(All) };
            quote! {
                parts.of(&suki_runtime::keep::Stream {
                    name: #stream, part: "waiting", op: "waiting", place: #place, location: #location, meaning: #meaning, key: "", entry: #entry, copied: None,
                });
                suki_runtime::keep_table!(parts, self.#inputs, #name, |_: &#ty| suki_runtime::keep::Share::#share);
            }
        });
        let clients = Literal::u64_unsuffixed(state::clients(self.plan));
        let forms = state::forms(self.plan).into_iter().map(Literal::u64_unsuffixed);
        quote! {
            fn forms(&self) -> &'static [u64] { &[#(#forms),*] }

            #[cfg(feature = "durable")]
            fn keep(
                &mut self,
                parts: &mut suki_runtime::keep::Parts<'_>,
            ) -> Result<(), suki_runtime::keep::KeepError> {
                parts.clients(#clients)?;
                #(#states)*
                #(#waiting)*
                Ok(())
            }
        }
    }

    /// Receivers of broadcasts and replications, as constants.
    fn lists(&self) -> Vec<(Ident, TokenStream)> {
        let mut lists = Vec::new();
        for id in self.ports.iter().flat_map(|(_, ports)| &ports.exits) {
            let to = target(self.plan, *id);
            let (number, name) = (Literal::u16_unsuffixed(role(to)), self.list(*id));
            let members = Literal::u32_unsuffixed(self.plan.program.members(to));
            let parts = Literal::u32_unsuffixed(self.plan.program.parts(to));
            let others = self.process.locations.contains(&to).then(|| quote!(.filter(|member| *member != me.member)));
            lists.extend(match self.plan.op(*id) {
                Op::Broadcast { key: None, .. } => Some((
                    name,
                    quote!((0..#members) #others .map(|member| Instance::new(#number, member, 0)).collect()),
                )),
                Op::Broadcast { .. } => Some((
                    name,
                    quote!((0..#parts).flat_map(|part| (0..#members).map(move |member| Instance::new(#number, member, part))).collect()),
                )),
                Op::Replicate { .. } => {
                    Some((name, quote!((0..#parts).map(|part| Instance::new(#number, me.member, part)).collect())))
                }
                _ => None,
            });
        }
        lists
    }

    fn list(&self, id: OperatorId) -> Ident {
        format_ident!("to_{}", network::channel_name(self.plan, id))
    }

    fn turn(&self, roles: &[Role]) -> TokenStream {
        let steps = roles.iter().map(
            |Role { state, inputs, outputs, .. }| quote!(self.#state.step(&mut self.#inputs, &mut self.#outputs);),
        );
        let sends = self.ports.iter().flat_map(|(at, ports)| ports.exits.iter().map(|id| self.send(*at, *id)));
        let logs = self.ports.iter().filter(|(_, ports)| ports.inspects).map(|(at, _)| {
            let outputs = self.role(*at).outputs;
            quote!(for line in self.#outputs.log.drain(..) { net.log(&line); })
        });
        let says = quote!(#(#sends)* #(#logs)*);
        // A location may send nothing itself if its helpers do.
        let net = if names_in(says.clone()).contains("net") { quote!(net) } else { quote!(_net) };
        quote!(fn turn(&mut self, #net: &mut Net) { #(#steps)* #says })
    }

    /// Code that sends and empties one field of `Outputs`.
    fn send(&self, at: LocationId, id: OperatorId) -> TokenStream {
        let plan = self.plan;
        let (op, outputs) = (plan.op(id), self.role(at).outputs);
        let field = print::ident(&network::channel_name(plan, id));
        let mut drain = quote!(self.#outputs.#field.drain(..));
        if let Some(check) = plan.round_trip(id, &quote!(*x)) {
            let is_addressed = !op.closures().is_empty() || matches!(op, Op::Demux { .. });
            let sent = if is_addressed { quote!((.., x)) } else { quote!(x) };
            drain = quote!(#drain.inspect(|#sent| { #check }));
        }
        let number = Literal::u16_unsuffixed(channel(plan, id));
        let to = target(plan, id);
        let to_role = Literal::u16_unsuffixed(role(to));
        let list = self.list(id);
        let here = self.process.locations.contains(&to).then(|| (self.arrive(at, to, id), self.is_home(to)));
        let x = plan.forms.written(&self.carried(id), &quote!(x));
        match op {
            Op::Output { .. } => quote!(for (client, x) in #drain { net.reply(#number, client, #x); }),
            Op::PersistTo { .. } => {
                let log = Literal::u16_unsuffixed(network::log(plan, id));
                let kept = self.persisted().into_iter().find(|(.., name)| *name == self.field(id));
                let keep = kept.map(|(name, ..)| quote!(self.#name.push(x);));
                quote!(for x in #drain { net.persist(#log, #x); #keep })
            }
            Op::Broadcast { key: None, .. } => {
                let here = here.map(|(here, home)| match home {
                    Some(home) => quote!(if #home { #here }),
                    None => here,
                });
                quote!(for x in #drain { net.send_all(#number, &self.#list, #x); #here })
            }
            Op::Broadcast { .. } => {
                let members = Literal::usize_unsuffixed(plan.program.members(to) as usize);
                quote!(for (part, x) in #drain {
                    let first = part as usize * #members;
                    net.send_all(#number, &self.#list[first..first + #members], #x);
                })
            }
            Op::Replicate { .. } => quote!(for x in #drain { net.send_all(#number, &self.#list, #x); }),
            Op::Demux { key: None, .. } => {
                let send = quote!(net.send(#number, Instance::new(#to_role, member.index(), 0), #x););
                let send = match here {
                    Some((here, home)) => {
                        let home = home.map(|home| quote!(&& #home));
                        quote!(if member.index() == self.me.member #home { #here } else { #send })
                    }
                    None => send,
                };
                quote!(for (member, x) in #drain { #send })
            }
            Op::Demux { .. } => quote!(for (member, part, x) in #drain {
                net.send(#number, Instance::new(#to_role, member.index(), part), #x);
            }),
            Op::Send { key: None, .. } => {
                let send = quote!(net.send(#number, Instance::new(#to_role, 0, 0), #x););
                let send = match here {
                    Some((here, _)) => quote!(if self.me.member == 0 { #here } else { #send }),
                    None => send,
                };
                quote!(for x in #drain { #send })
            }
            Op::Send { .. } => {
                quote!(for (part, x) in #drain { net.send(#number, Instance::new(#to_role, 0, part), #x); })
            }
            Op::Exchange { .. } => quote!(for (part, x) in #drain {
                net.send(#number, Instance::new(#to_role, self.me.member, part), #x);
            }),
            Op::Gather { .. } => quote!(for x in #drain {
                net.send(#number, Instance::new(#to_role, self.me.member, 0), #x);
            }),
            _ => TokenStream::new(),
        }
    }

    /// The type of elements on a channel or in a log: without the id of the sender, and for replies without that of the
    /// client.
    fn carried(&self, id: OperatorId) -> syn::Type {
        if matches!(self.plan.op(id), Op::Output { .. }) {
            return pair(self.plan.types.element(self.plan.input(id, 0))).1;
        }
        let (from, element) = (self.plan.from(id), self.plan.types.element(id));
        let is_tagged =
            self.plan.op(id).kind() == Kind::Hop && (self.plan.is_cluster(from) || self.plan.is_external(from));
        if is_tagged { pair(element).1 } else { element.clone() }
    }

    /// The test whether `to` has a member in this process; none if it always has. A fused location may have fewer
    /// members than others.
    fn is_home(&self, to: LocationId) -> Option<TokenStream> {
        let members = self.plan.program.members(to);
        let wide = Literal::u32_unsuffixed(members);
        (members < self.process.members).then(|| quote!(self.me.member < #wide))
    }

    /// Code that passes an element to a location of this process.
    fn arrive(&self, from: LocationId, to: LocationId, id: OperatorId) -> TokenStream {
        let (inputs, name) = (self.role(to).inputs, self.field(id));
        if self.plan.is_cluster(from) {
            quote!(self.#inputs.#name.push((MemberId::new(self.me.member), x)); net.again();)
        } else {
            quote!(self.#inputs.#name.push(x); net.again();)
        }
    }
}

/// The imports from the runtime for a process whose `Node` uses these `names`.
fn imports(names: &BTreeSet<String>, has_lists: bool) -> [TokenStream; 2] {
    let decode = names.contains("decode").then(|| quote!(, decode));
    let instance = (has_lists || names.contains("Instance")).then(|| quote!(Instance,));
    let place = names.contains("me").then(|| quote!(Place,));
    [
        quote!(use suki_runtime::wire::{WireError #decode};),
        quote!(use suki_runtime::{#instance Net, Node, #place Recovered, Sender};),
    ]
}

/// All identifiers in `tokens`.
fn names_in(tokens: TokenStream) -> BTreeSet<String> {
    let mut names = BTreeSet::new();
    for token in tokens {
        match token {
            TokenTree::Ident(name) => drop(names.insert(name.to_string())),
            TokenTree::Group(group) => names.extend(names_in(group.stream())),
            TokenTree::Punct(_) | TokenTree::Literal(_) => {}
        }
    }
    names
}

/// The fields of one location in `Glue`.
struct Role {
    krate: Ident,
    family: Ident,
    state: Ident,
    inputs: Ident,
    outputs: Ident,
}
