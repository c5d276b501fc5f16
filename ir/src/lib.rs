//! The program: locations, operators, closures, properties, text and checks.
//!
//! **Scope**: the [`Program`] and what is known of it without optimizing anything: its text
//! ([`parse`], `Display`), its checks ([`check()`]), its streams ([`infer`]), pictures of it ([`view`]), what differs
//! from another ([`mod@compare`]).
//!
//! Modules use one another in one direction:
//!
//! | module | what is in it | uses |
//! | --- | --- | --- |
//! | `program`, `op`, `closure` and other files | the program as data | |
//! | [`text`], [`json`] | syntax | data |
//! | [`mod@check`] | analysis | data |
//! | [`combiner`], [`packing`] | the names and closures of ticks that only plans have | data |
//! | `idiom` | the classes of operators that stand for a feature, such as `ask` | data |
//! | `guarantees`, [`delivery`] | the order that each stream has and what a crash leaves of it; the part that its readers need | data |
//! | [`membership`], [`durability`] | members that come and go, and the streams that a lazy location logs | data |
//! | [`scope`] | epochs and loops: their entries and participants, and whether a program ends | data |
//! | [`dataflow`] | what is needed to run it | data, analysis |
//! | `blocks` | positions such as slots, and the keys that route them in blocks | data, analysis |
//! | [`projection`] | routing keys that programs in Rust evaluate as data | data, analysis |
//! | [`state`] | what its saved states are | data, syntax |
//! | `reading` | both, for a program with its files | syntax, analysis |
//! | [`view`], [`mod@compare`] | pictures and differences | all |
//!
//! **Out of scope**: files, terminals, costs, rewrites. Nothing here does I/O.

pub mod ask;
pub mod barrier;
pub mod blocks;
pub mod check;
mod closure;
pub mod combiner;
pub mod compare;
pub mod connectors;
mod constant;
pub mod dataflow;
pub mod delivery;
mod diagnostic;
pub mod durability;
mod explain;
mod fact;
pub mod guarantees;
mod hop_facts;
mod id;
mod idiom;
pub mod json;
pub mod key_order;
mod library;
pub mod limits;
mod location;
pub mod locks;
pub mod machines;
pub mod membership;
pub mod metadata;
pub mod old_data;
pub mod omitted;
pub mod op;
pub mod packing;
mod placed;
mod positions;
mod program;
pub mod projection;
pub mod reach;
mod reading;
mod regions;
pub mod scope;
mod serde_attribute;
mod sharding;
pub mod shards;
pub mod slots;
mod source;
mod span;
pub mod state;
mod stream;
mod suggest;
pub mod syntax;
pub mod text;
pub mod unique_ids;
pub mod view;
mod workload;
pub mod written;

pub use check::{Dependency, check, dependencies, infer};
pub use closure::{Closure, Constant, ElementType, Quoted};
pub use diagnostic::{Code, Diagnostic, Severity, Word};
pub use explain::{Page, explain};
pub use fact::Fact;
pub use id::{LocationId, OperatorId, TickId};
pub use idiom::Idiom;
pub use library::{LIBRARY, LibraryModule};
pub use location::{Affinity, AffinityKind, Location, LocationKind, Wishes, member_region};
pub use op::{Kind, Op};
pub use positions::is_enumerate;
pub use program::{Item, Operator, Program, Tick, TickKind};
pub use reading::{Reading, old_data::read_with_earlier_flows, read, read_with_remainders};
pub use regions::region_of_zone;
pub use source::{SourceFile, Sources};
pub use span::Span;
pub use stream::{Order, Retries, Shape, Stream, Ty};
pub use suggest::closest;
pub use suki_names::{HASH_START, hash_text};
pub use text::{canonicalize, parse};
pub use workload::{Clause, View, Workload};
