//! `impl Workload`: the clauses of the program's workload.

use super::functions::{Functions, inlined, key_hash, place, written};
use super::ports::{Port, Ports};
use super::shared;
use crate::plan::Plan;
use crate::print;
use proc_macro2::{Ident, Literal, TokenStream};
use quote::quote;
use std::collections::BTreeSet;
use suki_calls::{Keys, untyped};
use suki_ir::shards::shard_function;
use suki_ir::{Clause, Closure, Op, View};

/// The clauses, with the ports that they refer to.
#[derive(Default)]
struct Clauses<'a> {
    drives: Vec<(&'a Port<'a>, &'a Closure)>,
    answers: Vec<Answer<'a>>,
    redirects: Vec<(&'a Port<'a>, &'a Closure)>,
    retry_after_ms: Option<u64>,
    /// Requests that may stay without an answer.
    unanswered: Vec<(&'a Port<'a>, &'a Closure)>,
}

/// An `answer` clause.
struct Answer<'a> {
    input: &'a Port<'a>,
    output: &'a Port<'a>,
    matches: &'a Closure,
    /// The parts of requests and replies that are equal, if they can be looked up by them.
    keys: Option<Keys>,
}

impl<'a> Clauses<'a> {
    fn of(plan: &'a Plan, ports: &'a Ports<'a>) -> Self {
        let mut all = Clauses::default();
        for clause in plan.program.clauses() {
            match clause {
                Clause::Drive { port, make } => all.drives.extend(ports.input(port).map(|port| (port, make))),
                Clause::Answer { input, output, matches } => {
                    let ports = ports.input(input).zip(ports.output(output));
                    let keys = suki_calls::keys(matches);
                    all.answers.extend(ports.map(|(input, output)| Answer { input, output, matches, keys }));
                }
                Clause::Redirect { port, target } => {
                    all.redirects.extend(ports.output(port).map(|port| (port, target)));
                }
                Clause::RetryAfter { after_ms } => all.retry_after_ms = Some(*after_ms),
                Clause::Observe { .. } => {}
                Clause::Unanswered { port, may } => all.unanswered.extend(ports.input(port).map(|port| (port, may))),
                // These are read elsewhere.
                Clause::Linearizable { .. } | Clause::Atomic { .. } => {}
                Clause::Deliver { .. } | Clause::Invariant { .. } => {}
            }
        }
        all.drop_ambiguous_keys();
        all
    }

    /// A request has one key, whatever answers it, and so has a reply: where clauses that share a port disagree, replies
    /// are compared with all requests.
    fn drop_ambiguous_keys(&mut self) {
        loop {
            let parts: Vec<[Option<String>; 2]> = self.answers.iter().map(Answer::parts).collect();
            let disagrees = |at: usize| {
                self.answers.iter().zip(&parts).any(|(other, part)| {
                    let one = &self.answers[at];
                    (one.input.id == other.input.id && parts[at][0] != part[0])
                        || (one.output.id == other.output.id && parts[at][1] != part[1])
                })
            };
            let ambiguous: Vec<usize> =
                (0..parts.len()).filter(|at| self.answers[*at].keys.is_some() && disagrees(*at)).collect();
            if ambiguous.is_empty() {
                return;
            }
            ambiguous.into_iter().for_each(|at| self.answers[at].keys = None);
        }
    }
}

impl Answer<'_> {
    /// The keys of requests and replies as functions, as text.
    fn parts(&self) -> [Option<String>; 2] {
        let closure = written(self.matches);
        let text = |position: usize, key: &syn::Expr| {
            let parameter = closure.inputs.iter().nth(position).map(untyped);
            quote!(|#parameter| #key).to_string()
        };
        let keys = self.keys.as_ref();
        [keys.map(|keys| text(0, &keys.request)), keys.map(|keys| text(1, &keys.reply))]
    }
}

/// `impl Workload for Clients`, and the functions that it is made of.
pub(super) fn tokens(plan: &Plan, ports: &Ports) -> (TokenStream, TokenStream) {
    let clauses = Clauses::of(plan, ports);
    let mut functions = Functions::new(plan);
    let request = request(plan, &clauses, &mut functions);
    let meaning = meaning(plan, ports, &clauses, &mut functions);
    let keys = keys(plan, &clauses);
    let answers = answers(&clauses, &mut functions);
    let shared = shared::tokens(plan, ports, &mut functions);
    let may_stay_open = may_stay_open(&clauses, &mut functions);
    let shard = shard(plan, ports);
    let views = ports.outputs.iter().map(|port| {
        let (variant, view) = (&port.variant, view(plan, port));
        quote!(ClientOutput::#variant(_) => View::#view)
    });
    let retry = match clauses.retry_after_ms {
        Some(after_ms) => quote!(Some(#after_ms)),
        None => quote!(None),
    };
    let targets = Literal::u32_unsuffixed(targets(plan, ports));
    let is_answered = |port: &&Port| clauses.answers.iter().any(|answer| answer.input.id == port.id);
    let unanswered: Vec<&Ident> =
        ports.inputs.iter().filter(|port| !is_answered(port)).map(|port| &port.variant).collect();
    let expects_answer = (!unanswered.is_empty()).then(|| {
        quote! {
            fn expects_answer(&self, request: &ClientInput) -> bool { !matches!(request, #(ClientInput::#unanswered(_))|*) }
        }
    });
    let drives = clauses.drives.is_empty().then(|| {
        quote!(
            fn drives(&self) -> bool {
                false
            }
        )
    });
    let workload = quote! {
        impl Workload for Clients {
            type Request = ClientInput;
            type Reply = ClientOutput;

            fn request(&self, call: &Call, rng: &mut Rng) -> ClientInput { #request }
            fn meaning(&self, reply: &ClientOutput) -> Meaning { match *reply { #meaning } }
            fn key(&self, request: &ClientInput) -> Option<u64> { match request { #keys _ => None } }
            fn answers(&self, request: &ClientInput, reply: &ClientOutput) -> bool {
                match (request, reply) { #answers _ => false }
            }
            fn view(&self, reply: &ClientOutput) -> View { match *reply { #(#views,)* } }
            fn targets(&self) -> u32 { #targets }
            fn retry_after_ms(&self) -> Option<u64> { #retry }
            #expects_answer
            #may_stay_open
            #shard
            #drives
            #shared
        }
    };
    (workload, functions.code)
}

/// The body of `request`: chooses between the drives, with equal probability.
fn request(plan: &Plan, clauses: &Clauses, functions: &mut Functions) -> TokenStream {
    let made: Vec<TokenStream> = clauses
        .drives
        .iter()
        .map(|(port, make)| {
            let (variant, closure) = (&port.variant, written(make));
            let target = cluster_of(plan, port);
            let (types, arguments): (Vec<TokenStream>, TokenStream) = match (closure.inputs.len(), target) {
                (5, Some(cluster)) => (
                    vec![quote!(u64), quote!(u64), quote!(u64), quote!(MemberId<#cluster>), quote!(&mut Rng)],
                    quote!(call.i, call.acked, call.attempt, MemberId::new(call.target), rng),
                ),
                (5, None) => (
                    vec![quote!(u64), quote!(u64), quote!(u64), quote!(u32), quote!(&mut Rng)],
                    quote!(call.i, call.acked, call.attempt, call.target, rng),
                ),
                _ => (vec![quote!(u64), quote!(&mut Rng)], quote!(call.i, rng)),
            };
            let name = functions.add(&format!("drive_{}", port.function), make, &types, &port.element);
            quote!(ClientInput::#variant(#name(#arguments)))
        })
        .collect();
    match made.as_slice() {
        [] => quote!(unreachable!("the workload drives no input")),
        [only] => only.clone(),
        [all @ .., last] => {
            let mut count = 0;
            let numbers = Vec::from_iter(clauses.drives.iter().map(|(_, make)| {
                count += make.weight();
                let [first, last] = [count - make.weight(), count - 1].map(Literal::u64_unsuffixed);
                if make.weight() == 1 { quote!(#first) } else { quote!(#first..=#last) }
            }));
            quote!(match rng.below(#count) { #(#numbers => #all,)* _ => #last })
        }
    }
}

fn meaning(plan: &Plan, ports: &Ports, clauses: &Clauses, functions: &mut Functions) -> TokenStream {
    let arms = ports.outputs.iter().map(|port| {
        let variant = &port.variant;
        if let Some((_, target)) = clauses.redirects.iter().find(|(of, _)| of.id == port.id) {
            let element = &port.element;
            // The type of the member is known if the closure takes it from the reply, and must be given if it creates one.
            let driven = clauses.drives.iter().map(|(port, _)| *port);
            let answered = clauses.answers.iter().map(|answer| answer.input);
            let cluster = driven.chain(answered).chain(&ports.inputs).find_map(|port| cluster_of(plan, port));
            let member = cluster.map_or_else(|| quote!(MemberId<impl Sized>), |cluster| quote!(MemberId<#cluster>));
            let name = format!("redirect_{}", port.function);
            let name = functions.add(&name, target, &[quote!(&#element)], quote!((u64, #member)));
            return quote! {
                ClientOutput::#variant(ref element) => {
                    let (i, member) = #name(element);
                    Meaning::Redirect { i, member: member.index() }
                }
            };
        }
        let Some(Answer { matches, keys, .. }) = clauses.answers.iter().find(|answer| answer.output.id == port.id)
        else {
            return quote!(ClientOutput::#variant(_) => Meaning::Notice,);
        };
        match keys {
            Some(keys) => {
                let element = plan.unused("element");
                let key = key_hash(matches, 1, &keys.reply, &element);
                quote!(ClientOutput::#variant(ref #element) => Meaning::Answer(Some(#key)),)
            }
            None => quote!(ClientOutput::#variant(_) => Meaning::Answer(None),),
        }
    });
    quote!(#(#arms)*)
}

fn keys(plan: &Plan, clauses: &Clauses) -> TokenStream {
    let mut asked = BTreeSet::new();
    let arms = clauses.answers.iter().filter_map(|Answer { input: port, matches, keys, .. }| {
        let keys = keys.as_ref().filter(|_| asked.insert(port.id))?;
        let (variant, element) = (&port.variant, plan.unused("element"));
        let key = key_hash(matches, 0, &keys.request, &element);
        Some(quote!(ClientInput::#variant(#element) => Some(#key),))
    });
    quote!(#(#arms)*)
}

fn answers(clauses: &Clauses, functions: &mut Functions) -> TokenStream {
    let arms = clauses.answers.iter().map(|Answer { input, output, matches, .. }| {
        let types = [&input.element, &output.element].map(|ty| quote!(&#ty));
        let name =
            functions.add(&format!("answers_{}_{}", input.function, output.function), matches, &types, quote!(bool));
        let (input, output) = (&input.variant, &output.variant);
        quote!((ClientInput::#input(request), ClientOutput::#output(reply)) => #name(request, reply),)
    });
    quote!(#(#arms)*)
}

/// `fn may_stay_open`, if some request may.
fn may_stay_open(clauses: &Clauses, functions: &mut Functions) -> Option<TokenStream> {
    let arms: Vec<TokenStream> = clauses
        .unanswered
        .iter()
        .map(|(port, may)| {
            let (element, variant) = (&port.element, &port.variant);
            let name = functions.add(&format!("unanswered_{}", port.function), may, &[quote!(&#element)], quote!(bool));
            quote!(ClientInput::#variant(element) => #name(element),)
        })
        .collect();
    (!arms.is_empty()).then(|| {
        quote! {
            fn may_stay_open(&self, request: &ClientInput) -> bool { match request { #(#arms)* _ => false } }
        }
    })
}

/// Generates `fn shard`, if the program has shards and its clients select members.
fn shard(plan: &Plan, ports: &Ports) -> Option<TokenStream> {
    let addressed = ports.inputs.iter().filter(|port| cluster_of(plan, port).is_some());
    let arms = Vec::from_iter(addressed.filter_map(|port| {
        let (variant, function) = (&port.variant, print::ident(&shard_function(plan.program, port.name)?));
        Some(quote!(ClientInput::#variant(element) => Some(::messages::#function(&element.1) as u32),))
    }));
    (!arms.is_empty()).then(|| {
        quote! {
            fn shard(&self, request: &ClientInput) -> Option<u32> { match request { #(#arms)* _ => None } }
        }
    })
}

/// `fn spec`: the sequential specification, if there is one.
///
/// Its closures are written where they are used, since rustc can infer the type of the state only there.
pub(super) fn spec(plan: &Plan, ports: &Ports) -> TokenStream {
    let clauses = Clauses::of(plan, ports);
    let parts = plan.program.clauses().find_map(|clause| match clause {
        Clause::Linearizable { key, init, apply, value, place } => Some((key, init, apply, value, place)),
        _ => None,
    });
    let (Some((key, init, apply, value, at)), Some(Answer { input, output, .. })) = (parts, clauses.answers.first())
    else {
        return quote! {
            #[doc = " The program has no `linearizable` clause."]
            pub fn spec() -> impl Spec<Request = ClientInput, Reply = ClientOutput> { NoSpec::new() }
        };
    };
    let (asked, told) = (&input.variant, &output.variant);
    let (place, [state, element]) = (place(plan, apply), ["state", "element"].map(|name| plan.unused(name)));
    let of_element = |closure| inlined(plan, closure, std::slice::from_ref(&element));
    let (key, value) = (key.as_ref().map_or(quote!(()), of_element), of_element(value));
    let (init, apply) = (inlined(plan, init, &[]), inlined(plan, apply, &[state.clone(), element.clone()]));
    let placed = at.as_ref().map(of_element).map(|place| {
        quote!(.placed(|reply: &ClientOutput| match reply { ClientOutput::#told(#element) => Some(#place), _ => None }))
    });
    quote! {
        #[doc = #place]
        pub fn spec() -> impl Spec<Request = ClientInput, Reply = ClientOutput> {
            Sequential::new(
                |request: &ClientInput| match request { ClientInput::#asked(#element) => Some(#key), _ => None },
                || #init,
                |#state, request: &ClientInput| match request {
                    ClientInput::#asked(#element) => #apply
                    _ => unreachable!("it has no key"),
                },
                |reply: &ClientOutput| match reply { ClientOutput::#told(#element) => Some(#value), _ => None },
            )
            #placed
        }
    }
}

/// The cluster of which a client selects a member for elements of `port`.
fn cluster_of(plan: &Plan, port: &Port) -> Option<syn::Type> {
    let cluster = plan.edges(port.id).iter().find_map(|edge| match plan.op(edge.reader) {
        Op::Demux { to, .. } => Some(plan.program.root_of(*to)),
        _ => None,
    })?;
    Some(plan.marker(cluster))
}

/// Returns the number of slots that clients select from.
fn targets(plan: &Plan, ports: &Ports) -> u32 {
    let clusters =
        ports.inputs.iter().flat_map(|port| plan.edges(port.id)).filter_map(|edge| match plan.op(edge.reader) {
            Op::Demux { to, .. } => Some(plan.program.root_of(*to)),
            _ => None,
        });
    clusters.map(|cluster| plan.topology.members(cluster)).max().unwrap_or(1)
}

/// What is observed of an output: a variant of the runtime's `View`.
pub(super) fn view(plan: &Plan, port: &Port) -> Ident {
    let mut observed = plan.program.clauses().filter_map(|clause| match clause {
        Clause::Observe { port: of, view } if of == port.name => Some(*view),
        _ => None,
    });
    let name = match observed.next().unwrap_or(View::Bag) {
        View::Sequence => "Sequence",
        View::PerKey => "PerKey",
        View::Bag => "Bag",
        View::Set => "Set",
        View::Lattice => "Lattice",
    };
    print::ident(name)
}
