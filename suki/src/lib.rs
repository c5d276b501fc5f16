//! Write a distributed program as a Rust function, which `suki-opt` optimizes and this crate runs.
//!
#![doc = include_str!("../embedded/rust.md")]
//!
//! **Scope**: the stream API, the library [`protocols`], replicated [services](mod@service), the translation to a [`suki_ir::Program`], and the compiled
//! operators ([`native`]).
//! **Out of scope**: planning (`suki-opt`) and networking (`suki-runtime`).

// The protocols are flows.
extern crate self as suki;

pub mod calls;
mod clients;
mod command;
mod data;
pub mod http;
mod lower;
pub mod native;
mod place;
mod problem;
pub mod protocols;
mod scope;
pub mod service;
mod simulation;
mod stream;
pub mod text;
mod transparency;

pub use calls::{Calls, Client, connect};
pub use command::{Embedded, run};
pub use data::{Data, Key, State};
pub use lower::{Flow, build};
pub use native::{Ref, self_id};
pub use place::{AnyCluster, Observer, colocate, separate};
pub use place::{Cluster, IsCluster, IsExternal, IsProcess, Kind, Location, Nobody, Place, Process, Protocol, Tick};
pub use problem::{Problem, Problems};
pub use scope::{Batched, Enter, In, Scope, Windows};
pub use service::{Attempt, Context, Services, test};
pub use simulation::{Simulation, simulate};
pub use stream::{
    Answers, AtMostOne, External, Handle, Keyed, Later, Linearizable, Optional, Replies, Singleton, SinkConnector,
    SourceConnector, Stream, later,
};
pub use suki_connectors::{CsvConnector, JsonLinesConnector, LinesConnector, ProgramConnector, StdoutConnector};
pub use suki_connectors::{csv, json_lines, lines, program, stdout};
pub use suki_ir::View;
pub use suki_macros::{cluster, data, epoch, external, flow, process, rounds, service, tick};
pub use suki_runtime::ask::Undecided;
pub use suki_runtime::client::application::{Error, Options, Watch};
pub use suki_runtime::client::rng::Rng;
pub use suki_runtime::sequence::SequenceMap;
pub use suki_runtime::{Change, ClientId, Incarnation, MemberId, UniqueIds, lattice, poison, self_incarnation};

#[doc(hidden)]
pub use inventory;
pub use scope::ScopeDeclaration;
#[doc(hidden)]
pub use serde;
#[doc(hidden)]
pub use simulation::campaign;
#[doc(hidden)]
pub use suki_runtime::wire::form;
#[doc(hidden)]
pub use transparency::ignores_skipped_fields;

/// The types and traits that most programs need.
pub mod prelude {
    pub use crate::lattice::{Lattice, Lww, MapUnion, Max, Min, Pair, SetUnion};
    pub use crate::{AnyCluster, Change, Incarnation, Observer as _, self_incarnation};
    pub use crate::{
        ClientId, Data, Keyed, MemberId, Optional, Ref, Singleton, Stream, UniqueIds, View, later, self_id,
    };
    pub use crate::{Cluster, External, In, Location, Place, Process, Scope as _, Tick};
    pub use std::time::Duration;
    pub use suki_runtime::hashed::{HashMap, HashSet, Hashed as _};
}
