//! The cost model: predicts the rates, loads, throughput, latency and machine count of a placed program.
//!
//! **Scope**: a [`Target`] specifies the prices of messages, operators and machines, and an optional [`Profile`] supplies measurements and a [`Trace`]. [`rates`]
//! computes how many elements each stream carries. [`op_ns`] and [`edge`] price one element at an operator and on a channel; extraction
//! sums these prices. [`throughput`] finds the bottleneck among *roles*, which are locations or groups of fused locations. [`estimate`]
//! combines these steps for a whole program or plan, and [`shares`] breaks the result down by operator.
//!
//! **Out of scope**: the e-graph, the search, and I/O. Callers pass targets and profiles as TOML text.
//!
//! Rates and costs are per *unit of workload*: one element at each input that clients drive. Times are CPU nanoseconds on one whole
//! core unless a name indicates otherwise. The *hottest* member or partition is the one with the highest load. All functions are
//! deterministic.

mod alignment;
mod annotate;
mod annotations;
mod assumption;
mod base;
mod bytes;
mod cases;
mod charge;
mod cloud;
mod cores;
mod counts;
mod edge;
mod estimate;
mod factors;
mod fit;
mod gateway;
mod graph;
mod idle;
mod key_origins;
mod key_values;
mod keys;
mod latency;
pub mod limits;
mod load;
mod memory;
mod message;
mod op_cost;
mod piggyback;
mod profile;
mod queueing_delay;
mod rate;
mod region;
mod role;
mod routing;
mod rule;
mod runtime;
pub mod scopes;
mod shares;
mod target;
mod throughput_limit;
#[path = "../embedded/toml_error.rs"]
mod toml_error;
mod trace;
mod traffic;
mod turn_rate;
mod usage;
mod variants;

#[cfg(test)]
mod testing;

pub use annotate::annotate;
pub use assumption::Assumption;
pub use base::Load;
pub use bytes::element_bytes;
pub use cloud::{Cloud, Provider};
pub use cores::{LOOPBACK_DELAY_NS, machines_on, usable_cores};
pub use counts::Counts;
pub use edge::{
    Edge, Flush, MessageCalls, Peer, UnknownFlush, connections, edge, local_edge, message_calls, turn_calls,
};
pub use estimate::{Estimate, RoleEstimate, estimate, estimate_within, role_includes};
pub use factors::{PriceFactors, TunedProfile};
pub use fit::{Observation, fit};
pub use gateway::{Gateway, GatewayEstimate};
pub use idle::IdleRoot;
pub use keys::{KeySpread, ignores_keys, partitions_by_client};
pub use latency::{ClientLatency, Guess, OutputLatency, gateway_delay_ns, link_delay_ns};
pub use load::{Bound, RoleLoad, Throughput, throughput};
pub use memory::kept_bytes;
pub use message::{LocalShare, MessageCost};
pub use op_cost::{lock_ns, op_ns, stated_ns, whole_key_ns};
pub use piggyback::piggyback;
pub use profile::{Measured, Profile, ProfileError, operators_of_lets};
pub use rate::{Rate, Rates, rates};
pub use region::{Regions, clients_differ, clients_of};
pub use routing::Routing;
pub use runtime::{LogCost, Runtime};
pub use shares::{RateSource, Share, rate_source, shares};
pub use target::{Calls, Isolation, Link, Machine, Operators, Target, TargetError, Turn};
pub use trace::{LinkTraffic, Paths, Scene, Trace, TracedRun};
pub use traffic::{HOURS_PER_MONTH, Traffic};
pub use usage::{RoleUsage, usage};
