//! Names that a program declares and generated code uses as well: where they meet, generated code says which it means.

use crate::plan::Plan;
use proc_macro2::TokenStream;
use quote::{format_ident, quote};
pub(crate) use suki_calls::untyped;
use syn::Pat;

/// Names of the standard library that generated code uses without a path, with their paths.
const STANDARD: &[(&str, &str)] = &[
    ("Option", "std::option::Option"),
    ("Result", "std::result::Result"),
    ("Vec", "std::vec::Vec"),
    ("String", "std::string::String"),
    ("Box", "std::boxed::Box"),
    ("Default", "std::default::Default"),
    ("Iterator", "std::iter::Iterator"),
    ("IntoIterator", "std::iter::IntoIterator"),
];
/// Types that generated crates declare, or import from the runtime.
const GENERATED: &[&str] = &[
    "State",
    "Inputs",
    "Outputs",
    "Glue",
    "Instance",
    "Net",
    "Node",
    "Place",
    "Recovered",
    "Sender",
    "WireError",
    "CodecOf",
    "Clients",
    "ClientInput",
    "ClientOutput",
    "Call",
    "Meaning",
    "NoSpec",
    "Outbox",
    "Plan",
    "Program",
    "Rng",
    "Sequential",
    "Spec",
    "View",
    "Workload",
    "Claim",
    "ExitCode",
    "SimulatedProgram",
    "Dynamic",
    "Processes",
    "Value",
    "ValueError",
];

/// Whether generated code needs the path `messages::NAME` for a type of the program.
pub(crate) fn is_shadowed(name: &str) -> bool {
    GENERATED.contains(&name) || STANDARD.iter().any(|(standard, _)| *standard == name)
}

impl Plan<'_> {
    /// Whether the program declares a name that means something else at the root of generated crates.
    fn is_shadowed(&self) -> bool {
        self.declared.iter().any(|name| is_shadowed(name))
    }

    /// Returns whether [`Self::imports`] hides an item of the program.
    pub fn declares_standard_name(&self) -> bool {
        STANDARD.iter().any(|(name, _)| self.declared.contains(*name))
    }

    /// The imports of a generated file: the program's items, and what they would hide of the standard library.
    pub fn imports(&self) -> TokenStream {
        let hidden = STANDARD.iter().filter(|(name, _)| self.declared.contains(*name));
        let paths = hidden.filter_map(|(_, path)| syn::parse_str::<syn::Path>(path).ok());
        quote!(use messages::*; #(use #paths;)*)
    }

    /// The start of code from the program, in which names have the meaning that they have there.
    pub fn scope(&self) -> TokenStream {
        if self.is_shadowed() {
            quote!(
                use messages::*;
            )
        } else {
            TokenStream::new()
        }
    }

    /// The parameters of a function made of a closure, and the statements that its body begins with. In a `scope`,
    /// patterns are part of the body.
    pub fn parameters<'p>(
        scope: &TokenStream,
        patterns: impl Iterator<Item = &'p Pat>,
        types: &[TokenStream],
    ) -> (TokenStream, TokenStream) {
        let patterns = patterns.map(untyped);
        if scope.is_empty() {
            return (quote!(#(#patterns: #types),*), TokenStream::new());
        }
        let names: Vec<_> = (0..types.len()).map(|position| format_ident!("argument_{position}")).collect();
        (quote!(#(#names: #types),*), quote!(#scope #(let #patterns = #names;)*))
    }
}
