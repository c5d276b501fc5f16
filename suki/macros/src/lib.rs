//! The attributes of `suki`.
//!
//! **In this room**: what they read of Rust text, and write beside it: [`macro@flow`] the text of closures, [`macro@data`] the
//! text of types, the others the declarations of places. Functions and closures stay as they are written.
//! **Not in this room**: programs and plans.

mod calls;
mod closure;
mod connector;
mod data;
mod flow;
mod form;
mod place;
mod versions;
mod words;

use proc_macro::TokenStream;

/// A function that builds a program or a part of one.
///
/// Closures become a part of the program that the optimizer reads. They can take numbers, `bool`, `char` and `&'static str` from
/// the function around them. Each `let` gives its stream a name; facts about the stream are attributes of the `let`, such as
/// `#[unique(id)]`.
#[proc_macro_attribute]
pub fn flow(arguments: TokenStream, item: TokenStream) -> TokenStream {
    finished(flow::expand(&arguments.into(), item.into()))
}

/// A struct or enum whose values travel between machines.
///
/// It derives `Clone`, `Debug`, the comparisons, `Hash` and serde's traits, as far as the fields allow them. Write
/// `#[suki::data(partial)]` if a field's own type has no `Eq`, `Ord` and `Hash`.
///
/// For states that an earlier version has saved, a new field can have `#[default(expression)]`, and one with another name
/// `#[was(old_name)]`.
#[proc_macro_attribute]
pub fn data(arguments: TokenStream, item: TokenStream) -> TokenStream {
    finished(data::expand(&arguments.into(), item.into()))
}

/// A location with one instance: `#[suki::process] struct Leader;`.
///
/// Its machine can be described: `#[suki::process(machine = "n2-standard-4", region = "us-east1", cpu = 2.0, memory_mib = 512)]`.
/// `name = ".."` is what the program's text calls it, if that is not the struct's name.
#[proc_macro_attribute]
pub fn process(arguments: TokenStream, item: TokenStream) -> TokenStream {
    finished(place::expand(place::Kind::Process, arguments.into(), item.into()))
}

/// A location with several members: `#[suki::cluster(3)] struct Participants;`.
///
/// What describes its machines comes after the number, as in [`macro@process`].
#[proc_macro_attribute]
pub fn cluster(arguments: TokenStream, item: TokenStream) -> TokenStream {
    finished(place::expand(place::Kind::Cluster, arguments.into(), item.into()))
}

/// Clients outside of the program: `#[suki::external] struct Clients;`.
#[proc_macro_attribute]
pub fn external(arguments: TokenStream, item: TokenStream) -> TokenStream {
    finished(place::expand(place::Kind::External, arguments.into(), item.into()))
}

/// A tick of a location: `#[suki::tick(Leader)] struct Round;`.
#[proc_macro_attribute]
pub fn tick(arguments: TokenStream, item: TokenStream) -> TokenStream {
    finished(place::expand(place::Kind::Tick, arguments.into(), item.into()))
}

fn finished(made: syn::Result<proc_macro2::TokenStream>) -> TokenStream {
    made.unwrap_or_else(|error| error.to_compile_error()).into()
}
