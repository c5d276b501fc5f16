//! The methods of `Node` for clusters whose members come and go.

use super::{Glue, Role};
use proc_macro2::{Literal, TokenStream};
use quote::quote;
use suki_physical::{Cluster, Membership, role};

impl Glue<'_> {
    /// Returns `layout`, `observe`, `renew` and `reset_volatile`, as far as the process needs them.
    pub(super) fn membership(&self) -> TokenStream {
        if !self.plan.program.has_rejoin() {
            return TokenStream::new();
        }
        let (layout, observe, reset) = (layout(&self.plan.membership()), self.observe(), self.reset_volatile());
        let renew = self.renew();
        quote!(fn layout(&self) -> suki_runtime::rejoin::Layout { #layout } #observe #renew #reset)
    }

    fn renew(&self) -> Option<TokenStream> {
        self.process.rejoin?;
        let states = self.process.locations.iter().map(|at| {
            let Role { krate, state, domain, .. } = self.role(*at);
            let guarded = self.plan.needs_part(*at).then(|| quote!(.guarded_as_part(self.me.part)));
            quote!(self.#state = ::#krate::State::new(MemberId::<#domain>::new(self.me.member)) #guarded;)
        });
        Some(quote!(fn renew(&mut self) { #(#states)* }))
    }

    fn observe(&self) -> Option<TokenStream> {
        let streams = self.entries().filter_map(|(id, inputs)| {
            let (name, role) = (self.field(id), Literal::u16_unsuffixed(role(self.plan.observed(id)?)));
            let members = Literal::u32_unsuffixed(self.plan.topology.members(self.plan.at(id)));
            // A fused location may have fewer members than its process.
            let is_fewer = self.plan.topology.members(self.plan.at(id)) < self.process.members;
            let is_member = is_fewer.then(|| quote!(&& self.me.member < #members));
            Some(quote!(if cluster == #role #is_member { self.#inputs.#name.push(change.cast()); }))
        });
        let dealing = self.process.locations.iter().filter(|at| self.plan.dealers_at(**at).next().is_some());
        let dealers =
            dealing.map(|at| self.role(*at).state).map(|state| quote!(self.#state.observe_cluster(cluster, change);));
        let body: TokenStream = streams.chain(dealers).collect();
        (!body.is_empty())
            .then(|| quote!(fn observe(&mut self, cluster: u16, change: &suki_runtime::Change<()>) { #body }))
    }

    fn reset_volatile(&self) -> Option<TokenStream> {
        self.process.rejoin.filter(|rejoin| rejoin.lazy)?;
        let resets = self.process.locations.iter().map(|at| {
            let Role { krate, state, domain, .. } = self.role(*at);
            quote!(self.#state.reset_volatile(::#krate::State::new(MemberId::<#domain>::new(self.me.member)));)
        });
        Some(quote!(fn reset_volatile(&mut self) { #(#resets)* }))
    }
}

fn layout(Membership { clusters, observers, reporters, logged, synced }: &Membership) -> TokenStream {
    let clusters = clusters.iter().map(|Cluster { role, founders, is_durable, is_lazy }| {
        let (role, founders) = (Literal::u16_unsuffixed(*role), Literal::u32_unsuffixed(*founders));
        let storage = match (is_durable, is_lazy) {
            (_, true) => quote!(Lazy),
            (true, false) => quote!(Durable),
            (false, false) => quote!(None),
        };
        quote!(suki_runtime::rejoin::Cluster {
            role: #role, founders: #founders, storage: suki_runtime::rejoin::Storage::#storage
        })
    });
    let list = |numbers: &[u16]| numbers.iter().copied().map(Literal::u16_unsuffixed).collect::<Vec<_>>();
    let observers =
        observers.iter().map(|(observer, cluster)| list(&[*observer, *cluster])).map(|pair| quote!((#(#pair),*)));
    let [reporters, logged, synced] = [reporters, logged, synced].map(|numbers| list(numbers));
    quote!(suki_runtime::rejoin::Layout {
        clusters: &[#(#clusters),*],
        observers: &[#(#observers),*],
        reporters: &[#(#reporters),*],
        logged: &[#(#logged),*],
        synced: &[#(#synced),*],
    })
}
