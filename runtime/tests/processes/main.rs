//! Whole processes of small programs, each on a thread of its own, over Unix sockets and loopback.

mod admin;
mod authority;
mod away;
mod certificates;
mod cluster;
mod cut;
mod domain;
mod durable;
mod echo;
mod fencing;
mod hostile;
mod lazy;
mod members;
mod namespace;
mod outage;
mod overflow;
mod persist;
#[path = "../../src/tests.rs"]
mod plans;
mod pressure;
mod proxy;
mod relay;
mod signals;
mod silence;
mod sources;
mod tls;
