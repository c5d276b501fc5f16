//! The topology as a constant for the runtime.

use crate::plan::Plan;
use crate::state::{Hop, log_types};
use proc_macro2::{Literal, TokenStream};
use quote::{ToTokens, quote};
use suki_physical::{Channel, ControlChannel, ControlTimer, Log, Process, Role, Timer, fingerprint, role};

/// Returns `pub static PLAN`, for the `messages` crate.
pub(crate) fn constant(plan: &Plan) -> TokenStream {
    let (topology, wide, small) = (&plan.topology, Literal::u32_unsuffixed, Literal::u16_unsuffixed);
    let (program, hash) = (plan.source.stem(), Literal::u64_unsuffixed(fingerprint::plan(plan)));
    let processes = topology.processes.iter().map(|Process { name, members, parts, .. }| {
        let (members, parts) = (wide(*members), wide(*parts));
        quote!(::suki_runtime::Process { name: #name, members: #members, parts: #parts })
    });
    let roles = plan.program.location_ids().map(|at| {
        let Role { process, domain, is_restartable, .. } = topology.roles[at.index()];
        let process = optional(process.map(small));
        let name = plan.location_name(at);
        let domain = small(domain);
        let (members, parts) = (wide(topology.members(at)), wide(topology.parts(at)));
        quote!(::suki_runtime::Role {
            name: #name, process: #process, members: #members, parts: #parts, domain: #domain, restartable: #is_restartable
        })
    });
    // A program with stages runs only with processes of its own plan.
    let is_staged = plan.stages.is_some();
    let channels = topology.channels.iter().map(|Channel { number, name, roles, is_exchange, is_lossy, is_piggyback, .. }| {
        let [from, to] = roles.map(small);
        let reach = if *is_exchange { quote!(Domain) } else { quote!(Everyone) };
        let form = optional((!is_staged).then(|| hash_literal(plan.fingerprints()[usize::from(*number)])));
        let hop = optional((!is_staged).then(|| hop(&plan.hops()[usize::from(*number)])));
        quote!(::suki_runtime::Channel {
            name: #name, from: #from, to: #to, reach: ::suki_runtime::Reach::#reach, lossy: #is_lossy, piggyback: #is_piggyback,
            form: #form, hop: #hop
        })
    });
    let timers = topology.timers.iter().map(|Timer { id, name, period_ms }| {
        let (role, period) = (small(role(plan.at(*id))), Literal::u64_unsuffixed(*period_ms));
        quote!(::suki_runtime::Timer { name: #name, role: #role, period_ms: #period })
    });
    let channels = channels.chain(plan.schedule.channels.iter().map(|ControlChannel { name, roles }| {
        let [from, to] = roles.map(small);
        quote!(::suki_runtime::Channel::new(#name, #from, #to))
    }));
    let timers = timers.chain(plan.schedule.timers.iter().map(|ControlTimer { name, role, period_ms }| {
        let (role, period) = (small(*role), Literal::u64_unsuffixed(*period_ms));
        quote!(::suki_runtime::Timer { name: #name, role: #role, period_ms: #period })
    }));
    let described = log_types(plan).into_iter().zip(plan.log_issuers());
    let logs = topology.logs.iter().zip(described).map(|(Log { id, name, .. }, (element_type, issuers))| {
        let role = small(role(plan.at(*id)));
        quote!(::suki_runtime::Log { name: #name, role: #role, element_type: #element_type, issuers: #issuers })
    });
    let name = plan.unused("PLAN");
    quote! {
        #[doc = " The plan, for the runtime."]
        pub static #name: ::suki_runtime::Plan = ::suki_runtime::Plan {
            program: #program,
            hash: #hash,
            processes: &[#(#processes),*],
            roles: &[#(#roles),*],
            channels: &[#(#channels),*],
            timers: &[#(#timers),*],
            logs: &[#(#logs),*],
        };
    }
}

fn hop(Hop { signature, is_ordered, .. }: &Hop) -> TokenStream {
    let signature = hash_literal(signature.unwrap_or(0));
    let constructor = if *is_ordered { quote!(ordered) } else { quote!(new) };
    quote!(::suki_runtime::Hop::#constructor(#signature))
}

/// Returns the literal for a hash of a channel. [`Stamp`](crate::stamp::Stamp) finds these by their suffix.
fn hash_literal(hash: u64) -> Literal {
    Literal::u64_suffixed(hash)
}

fn optional(value: Option<impl ToTokens>) -> TokenStream {
    value.map_or(quote!(::std::option::Option::None), |value| quote!(::std::option::Option::Some(#value)))
}
