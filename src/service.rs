//! Operates the processes of a program: chooses and stores their plan, migrates their state, and reaches them on a host or a cluster.

pub mod advice;
pub mod backup;
pub mod choice;
pub mod cluster;
pub mod compiled;
pub mod counters;
pub mod deletion;
pub mod migration;
pub mod old_data;
pub mod origin;
pub mod report;
pub mod stored;
pub mod supervisor;
pub mod target;
