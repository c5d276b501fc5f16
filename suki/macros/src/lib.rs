//! The attribute macros of `suki`.
//!
//! **Scope**: [`macro@flow`] records the source text of closures, [`macro@data`] records type definitions,
//! [`macro@service`] registers methods, and the other macros declare locations, ticks and scopes.
//! Functions and closures still compile as they are written.
//! **Out of scope**: programs and plans.

mod calls;
mod closure;
mod connector;
mod data;
mod definitions;
mod equality;
mod flow;
mod form;
mod overflow;
mod place;
mod scope;
mod self_id;
mod service;
mod versions;
mod words;

use proc_macro::TokenStream;

/// Marks a function that builds a program or a part of one.
///
/// The macro records the source of each closure for the optimizer, so write closures inline. They may capture numbers,
/// `bool`, `char` and `&'static str` from the function. Each `let` names its stream. Declare facts about a stream as
/// attributes of its `let`, such as `#[unique(id)]`.
#[proc_macro_attribute]
pub fn flow(arguments: TokenStream, item: TokenStream) -> TokenStream {
    finished(flow::expand(&arguments.into(), item.into()))
}

/// Marks a struct or enum that is used in messages or state.
///
/// It derives `Clone`, `Debug`, the comparison traits, `Hash` and the serde traits, as far as the fields allow. Write
/// `#[suki::data(partial)]` if the type of a field lacks `Eq`, `Ord` or `Hash`.
///
/// To migrate state that an earlier version saved, mark a new field `#[default(expression)]` and a renamed field
/// `#[was(old_name)]`.
#[proc_macro_attribute]
pub fn data(arguments: TokenStream, item: TokenStream) -> TokenStream {
    finished(data::expand(&arguments.into(), item.into()))
}

/// Turns the methods of an `impl` block into a replicated service. Each key has its own value of the type, which starts as `default()`.
///
/// | function | role |
/// | --- | --- |
/// | `pub fn m(&mut self, ..)` | a write that clients can call |
/// | `pub fn m(&self, ..)` | a read, which writes nothing |
/// | `fn m(&mut self, ..)`, or a `pub(crate)` method | a target of timers, messages and results, unless it is generic or borrows |
/// | `async fn e(attempt: Attempt, value: T) -> Result<R, E>` | the handler of an effect |
///
/// A method may take a `Context`. For `impl Queue`, the macro adds `Queue::service()`, which returns the program, and `QueueClient`.
///
/// The options are `key = Type` (default: `String`), `name = "Queue"` for the name in calls and stored state, and
/// `idempotency_window = duration` (default: 24 hours). With `version = 2, convert(1 = function)`, an upgrade passes each state of
/// version 1, which is the default, to a `fn(Old) -> Self`.
#[proc_macro_attribute]
pub fn service(arguments: TokenStream, item: TokenStream) -> TokenStream {
    service::expand(arguments.into(), item.into()).into()
}

/// Declares a location with one instance: `#[suki::process] struct Leader;`.
///
/// Optional arguments describe its machine:
/// `#[suki::process(machine = "n2-standard-4", region = "us-east1", cpu = 2.0, memory_mib = 512)]`. `name = ".."` overrides
/// the location's name, which is otherwise derived from the struct's name. With `durable`, only the locations so marked keep their
/// state on disk.
#[proc_macro_attribute]
pub fn process(arguments: TokenStream, item: TokenStream) -> TokenStream {
    finished(place::expand(place::Kind::Process, arguments.into(), item.into()))
}

/// Declares a location with several members: `#[suki::cluster(3)] struct Participants;`.
///
/// The optional arguments of [`macro@process`] may follow the number. The members are fixed unless the cluster has `rejoin`:
/// `#[suki::cluster(3, rejoin, slots = 7, durable = lazy)]` starts with three members, can grow to seven, and syncs its log in the
/// background.
#[proc_macro_attribute]
pub fn cluster(arguments: TokenStream, item: TokenStream) -> TokenStream {
    finished(place::expand(place::Kind::Cluster, arguments.into(), item.into()))
}

/// Declares a location for external clients: `#[suki::external] struct Clients;`.
///
/// `region = "us-east-1, eu-west-1"` lists the regions from which they send equal shares of the requests.
#[proc_macro_attribute]
pub fn external(arguments: TokenStream, item: TokenStream) -> TokenStream {
    finished(place::expand(place::Kind::External, arguments.into(), item.into()))
}

/// Declares a tick of a location: `#[suki::tick(Leader)] struct Round;`.
#[proc_macro_attribute]
pub fn tick(arguments: TokenStream, item: TokenStream) -> TokenStream {
    finished(place::expand(place::Kind::Tick, arguments.into(), item.into()))
}

/// Declares an epoch with its clock process: `#[suki::epoch(Reader, whole)] struct Job;`.
///
/// | kind | an epoch is |
/// | --- | --- |
/// | `whole` | all elements of some finite sources |
/// | `windows(2s).late_after(1s).idle_after(5s)` | a tumbling window of event time; both options may be left out |
/// | `batches(2ms)` | the elements that arrive within that time after the first one |
#[proc_macro_attribute]
pub fn epoch(arguments: TokenStream, item: TokenStream) -> TokenStream {
    finished(scope::epoch(arguments.into(), item.into()))
}

/// Declares a loop in an epoch or in another loop: `#[suki::rounds(Job)] struct Level;`.
///
/// `#[suki::rounds(Job, at_most(20))]` limits the number of rounds.
#[proc_macro_attribute]
pub fn rounds(arguments: TokenStream, item: TokenStream) -> TokenStream {
    finished(scope::rounds(arguments.into(), item.into()))
}

fn finished(made: syn::Result<proc_macro2::TokenStream>) -> TokenStream {
    made.unwrap_or_else(|error| error.to_compile_error()).into()
}
