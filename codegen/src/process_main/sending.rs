//! The code that sends the outputs of a turn. Consecutive elements with the same receivers are sent together.

use super::Glue;
use proc_macro2::{Ident, Literal, TokenStream};
use quote::quote;
use suki_ir::OperatorId;
use suki_physical::{Channel, Members, Parts, Route};

impl Glue<'_> {
    /// Returns the field with the undecoded elements of the channel `exit`, if it only passes on those of an exchange.
    ///
    /// The elements of an exchange have transparent types, so decoding changes nothing. If one is invalid, the next receiver blames
    /// this process, which is in the fault domain of the sender.
    pub(super) fn relay(&self, exit: OperatorId) -> Option<Ident> {
        let plan = self.plan;
        let channel = |id| plan.is_channel(id).then(|| plan.topology.channel(id));
        let (to, from) = (channel(exit)?, channel(plan.input(exit, 0))?);
        let is_observed = plan.counts
            || plan.reports_elements
            || plan.reordered.contains_key(&exit)
            || plan.constraints.iter().any(|constraint| constraint.stream == from.id)
            || plan.round_trip(exit, &quote!(x)).is_some();
        let arrives_as_sent = from.is_exchange && from.tag.is_none() && !from.is_within_process;
        let has_fixed_route = to.route.members != Members::Addressed && to.key().is_none() && !to.route.is_local;
        (plan.stages.is_none() && plan.edges(from.id).len() == 1 && arrives_as_sent && has_fixed_route && !is_observed)
            .then(|| self.own_field("relay", exit))
    }

    /// Returns code that sends and empties one field of `Outputs`.
    pub(super) fn send(&self, id: OperatorId) -> TokenStream {
        let plan = self.plan;
        let (outputs, field) = (self.role(plan.from(id)).outputs, plan.outgoing(id));
        let queue = quote!(self.#outputs.#field);
        let drain = quote!(#queue.drain(..));
        let x = plan.forms.written(&plan.wire_type(id), &quote!(x));
        if let Some(log) = plan.topology.log(id).map(Literal::u16_unsuffixed) {
            let written = self.persisted().into_iter().find(|(.., name)| *name == self.field(id));
            let retain = written.map(|(name, ..)| quote!(self.#name.push(x);));
            return quote!(for x in #drain { net.persist(#log, #x); #retain });
        }
        let channel = plan.topology.channel(id);
        if let Some(relay) = self.relay(id) {
            return self.route(channel, &quote!(send_relayed), &quote!(&mut self.#relay));
        }
        let member = (plan.is_channel(id) && channel.route.members == Members::Addressed).then(|| quote!(member,));
        let part = channel.key().map(|_| quote!(part,));
        let is_tuple = member.is_some() || part.is_some();
        let (ty, sent) = (plan.wire_type(id), if is_tuple { quote!((.., x)) } else { quote!(x) });
        let check = plan.round_trip(id, &quote!(*x)).map(|check| quote!(for #sent in &#queue { #check }));
        let [number, role] = [channel.number, channel.roles[1]].map(Literal::u16_unsuffixed);
        let (encoded, has_form) = (plan.forms.encoded(&ty), plan.forms.has_form(&ty));
        if plan.is_external(channel.to) {
            let send = match (plan.is_event(id), has_form) {
                (true, _) => quote!(publish(#number, client, #x)),
                (false, true) => quote!(reply(#number, client, #x)),
                (false, false) => quote!(reply_with(#number, client, #x, |x, out| #encoded)),
            };
            return quote!(#check for (client, x) in #drain { net.#send; });
        }
        let is_single = channel.route.members == Members::First && !matches!(channel.route.parts, Parts::All);
        let pattern = if is_tuple { quote!((#member #part x)) } else { quote!(x) };
        if plan.has_runs(id) {
            if is_single && !is_tuple && !has_form {
                return quote!(#check net.send_each_in_run(#number, Instance::new(#role, 0, 0), #drain););
            }
            let send = self.route(channel, &quote!(send_in_runs), &x);
            return quote!(#check for #pattern in #drain { #send });
        }
        let send_each = |arguments| self.route(channel, &quote!(send_each), &arguments);
        // The elements for this process move only after the others are encoded, so that those are still sent together.
        let empty = match self.hand_over(channel) {
            Some(hand_over) => quote!(for #pattern in #drain { #hand_over }),
            None => quote!(#queue.clear();),
        };
        if !is_tuple {
            let send = send_each(quote!(&#queue, |x, out| #encoded));
            return quote!(#check #send #empty);
        }
        let send = send_each(quote!(run, |#sent, out| #encoded));
        let same_part = (member.is_some() && part.is_some()).then(|| quote!(&&a.1 == b.1));
        quote! {
            #check
            for run in #queue.chunk_by(|a, b| a.0 == b.0 #same_part) { let (#member #part _) = run[0]; #send }
            #empty
        }
    }

    /// Returns code that calls the method `send_all` with the receivers in other processes and the arguments `x`,
    /// given the variables `member` and `part` if the route has them.
    fn route(&self, channel: &Channel, send_all: &TokenStream, x: &TokenStream) -> TokenStream {
        let Route { members, parts, is_local } = &channel.route;
        let [number, role] = [channel.number, channel.roles[1]].map(Literal::u16_unsuffixed);
        let list = self.own_field("to", channel.id);
        let count = Literal::u32_unsuffixed(self.plan.topology.members(channel.to));
        let one = |member: TokenStream| {
            let part = if channel.key().is_some() { quote!(part) } else { quote!(0) };
            quote!(net.#send_all(#number, &[Instance::new(#role, #member, #part)], #x);)
        };
        let send = match (members, parts) {
            (Members::All, Parts::ByKey(_)) => quote! {
                let first = part as usize * #count;
                net.#send_all(#number, &self.#list[first..first + #count], #x);
            },
            (Members::All, _) | (_, Parts::All) => quote!(net.#send_all(#number, &self.#list, #x);),
            (Members::First, _) => one(quote!(0)),
            (Members::Addressed, _) => one(quote!(member.index())),
            (Members::Same, _) => one(quote!(self.me.member)),
        };
        let Some(is_here) = self.is_here(channel).filter(|_| *is_local) else { return send };
        match members {
            // The list of all receivers omits this process.
            Members::All if channel.key().is_none() => send,
            Members::All => quote! {
                let first = part as usize * #count;
                net.#send_all(#number, &self.#list[first..first + #count - usize::from(#is_here)], #x);
            },
            _ => quote!(if !(#is_here) { #send }),
        }
    }

    /// Returns code that passes the element `x` to its receiver in this process, if the route may have one.
    fn hand_over(&self, channel: &Channel) -> Option<TokenStream> {
        let inputs = channel.route.is_local.then(|| self.role(channel.to).inputs)?;
        let name = self.field(channel.id);
        let element = if channel.tag.is_some() { quote!((MemberId::new(self.me.member), x)) } else { quote!(x) };
        let here = quote!(self.#inputs.#name.push(#element); net.again(););
        Some(self.is_here(channel).map_or(here.clone(), |is_here| quote!(if #is_here { #here })))
    }

    /// Returns the condition under which this process is a receiver on a local route, or `None` if it always is.
    fn is_here(&self, channel: &Channel) -> Option<TokenStream> {
        let members = channel.route.members;
        let count = self.plan.topology.members(channel.to);
        // A fused location may have fewer members than its process.
        let is_fewer = count < self.process.members && members != Members::First;
        let is_member = is_fewer.then(|| Literal::u32_unsuffixed(count)).map(|count| quote!(self.me.member < #count));
        let is_part = channel.key().map(|_| quote!(part == self.me.part));
        let is_addressed = match members {
            Members::All => None,
            Members::Addressed => Some(quote!(member.index() == self.me.member)),
            Members::First | Members::Same => Some(quote!(self.me.member == 0)),
        };
        let conditions: Vec<TokenStream> = [is_addressed, is_member, is_part].into_iter().flatten().collect();
        (!conditions.is_empty()).then(|| quote!(#(#conditions)&&*))
    }
}
