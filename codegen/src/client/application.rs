//! The crate that applications depend on: a client with a method for each input and output.

use super::call::{Call, Parameter, answers, call};
use super::ports::{Port, Ports};
use crate::names::Namespace;
use crate::plan::Plan;
use crate::print;
use crate::program_scope::cloned;
use proc_macro2::{Ident, TokenStream};
use quote::{format_ident, quote};
use suki_ir::Clause;

/// Methods that every client has.
const METHODS: [&str; 7] = ["connect", "within", "with_idempotency_key", "send", "ask", "watch", "clone"];

/// The name of the crate.
pub(crate) fn name(program: &str) -> String {
    named(program, "client")
}

/// The name of a crate that is called after the program. No location has a name like this.
pub(super) fn named(program: &str, what: &str) -> String {
    let letters = program.chars().map(|it| if it.is_ascii_alphanumeric() { it.to_ascii_lowercase() } else { '-' });
    let name: String = letters.collect();
    let name = name.trim_matches(|it: char| !it.is_ascii_alphabetic());
    format!("{}-{what}", if name.is_empty() { "program" } else { name })
}

/// `src/lib.rs` of the crate.
pub(crate) fn file(plan: &Plan) -> String {
    let ports = Ports::of(plan);
    let calls: Vec<(&Port, Call)> = ports.inputs.iter().map(|port| (port, call(plan, port))).collect();
    let numbers = calls.iter().filter(|(_, call)| !call.number.is_empty()).map(|(port, call)| {
        let (variant, number) = (&port.variant, &call.number);
        quote!(ClientInput::#variant(element) => { #number })
    });
    let numbers: Vec<TokenStream> = numbers.collect();
    let input = cloned(&quote!(input));
    let number = if numbers.is_empty() {
        input
    } else {
        quote!(let mut input = #input; match &mut input { #(#numbers)* _ => {} } input)
    };
    let methods =
        Namespace::from_iter(METHODS.into_iter().chain(ports.inputs.iter().map(|port| port.function.as_str())));
    let requests =
        calls.iter().map(|(port, call)| request(plan, &ports, port, &method(&port.function, &methods), call));
    let watches = ports.outputs.iter().filter(|port| !is_redirect(plan, port)).map(|port| watch(port));
    let is_keyed = |port: &Port| suki_calls::accepts_idempotency_key(plan.program, port.name);
    let with_key = ports.inputs.iter().any(is_keyed).then(|| {
        quote! {
            #[doc = " Returns a clone of this client whose requests have an idempotency key."]
            #[must_use]
            pub fn with_idempotency_key(&self, key: &str) -> Self {
                Self(self.0.with_idempotency_key(key))
            }
        }
    });
    let (program, module, imports) = (plan.source.stem(), plan.unused("generated"), crate::program_scope::imports());
    let docs = [
        format!(" Calls `{program}` from an application: [`Client`] has a method for each input."),
        String::new(),
        " Each request is answered once, even if connections break or durable processes are killed".into(),
        " and restarted.".into(),
    ];
    print::file(
        quote! {
            #(#![doc = #docs])*
            #![allow(non_snake_case, unused, clippy::all, reason = "names and types are those of the program")]

            pub use ::client::{ClientInput, ClientOutput};
            pub use ::messages::{self, *};
            pub use ::suki_runtime::client::application::{Error, Options, Watch};
            pub use #module::{Client, number};

            mod #module {
                #imports
                use super::{ClientInput, ClientOutput, Error, Options, Watch};

                #[doc = " A client of the program. Clones share its connections."]
                #[derive(Clone)]
                pub struct Client(::suki_runtime::client::application::Client<::client::Clients>);

                impl Client {
                    #[doc = " Connects to the processes whose addresses are in `membership`: a file, or the directory that they"]
                    #[doc = " write them to. See `Options` for more settings."]
                    pub async fn connect(membership: impl Into<Options>) -> Result<Self, Error> {
                        ::suki_runtime::client::application::Client::connect(::client::Clients, number, membership).await.map(Self)
                    }

                    #[doc = " Returns a clone of this client with a different request timeout."]
                    #[must_use]
                    pub fn within(&self, timeout: ::std::time::Duration) -> Self {
                        Self(self.0.within(timeout))
                    }

                    #[doc = " Sends a request unchanged, and waits for the first output for which `answer` returns a value."]
                    pub async fn ask<T: Send + 'static>(
                        &self,
                        request: ClientInput,
                        answer: impl Fn(&ClientOutput) -> Option<T> + Send + 'static,
                    ) -> Result<T, Error> {
                        self.0.ask(request, answer).await
                    }

                    #with_key
                    #(#requests)*
                    #(#watches)*
                }

                #[doc = " Sets the request ID and the target for one attempt."]
                pub fn number(input: &ClientInput, call: &::suki_runtime::client::workload::Call) -> ClientInput { #number }
            }
        },
        &[],
    )
}

/// The method that calls an input.
fn request(plan: &Plan, ports: &Ports, port: &Port, name: &Ident, call: &Call) -> TokenStream {
    let (variant, element) = (&port.variant, &call.element);
    let parameters = call.parameters.iter().map(|Parameter { name, ty }| quote!(#name: #ty));
    let parameters = quote!(&self, #(#parameters),*);
    let input = quote!(ClientInput::#variant(#element));
    let answers = answers(plan, ports, port);
    let outputs = answers.iter().map(|port| format!("`{}`", port.name)).collect::<Vec<_>>().join(" or ");
    match answers.as_slice() {
        [] => {
            let docs =
                format!(" Sends an element to `{}`, and waits until the process has acknowledged it.", port.name);
            quote! {
                #[doc = #docs]
                pub async fn #name(#parameters) -> Result<(), Error> { self.0.send(#input).await }
            }
        }
        [answer] => {
            let docs = format!(" Sends an element to `{}`, and waits for its reply from {outputs}.", port.name);
            let (told, ty) = (&answer.variant, &answer.element);
            quote! {
                #[doc = #docs]
                pub async fn #name(#parameters) -> Result<#ty, Error> {
                    match self.0.call(#input).await? {
                        ClientOutput::#told(answer) => Ok(answer),
                        _ => unreachable!("other outputs do not answer it"),
                    }
                }
            }
        }
        _ => {
            let docs = format!(" Sends an element to `{}`, and waits for its reply from {outputs}.", port.name);
            quote! {
                #[doc = #docs]
                pub async fn #name(#parameters) -> Result<ClientOutput, Error> { self.0.call(#input).await }
            }
        }
    }
}

/// The method that watches an output.
fn watch(port: &Port) -> TokenStream {
    let (name, variant, ty) = (format_ident!("watch_{}", port.function), &port.variant, &port.element);
    let docs = format!(" Returns the elements of `{}` that are not replies to this client's requests.", port.name);
    let copy = cloned(&quote!(element));
    quote! {
        #[doc = #docs]
        pub fn #name(&self) -> Watch<#ty> {
            self.0.watch(|output| match output { ClientOutput::#variant(element) => Some(#copy), _ => None })
        }
    }
}

fn is_redirect(plan: &Plan, output: &Port) -> bool {
    plan.program.clauses().any(|clause| matches!(clause, Clause::Redirect { port, .. } if port == output.name))
}

/// Returns the name of an input's method, given the names that other `methods` have or want.
fn method(function: &str, methods: &Namespace) -> Ident {
    let is_taken = METHODS.contains(&function) || function.starts_with("watch_");
    if is_taken { print::ident(&methods.claim(&format!("call_{function}"))) } else { print::ident(function) }
}
