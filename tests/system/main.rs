//! Tests that build programs with the binary, and run, measure, upgrade or deploy them. They belong to the slow tier.

#[macro_use]
#[path = "../support/cases.rs"]
mod cases;

mod applications;
mod ask;
mod atoms;
mod backup;
mod bench;
mod bench_hosts;
mod cache;
mod campaign;
mod counterexamples;
mod datalog;
mod delegation;
mod dependencies;
mod deploy;
mod emit;
mod epochs;
mod examples;
mod faults;
mod generated;
mod hosts;
mod instructions;
mod interrupt;
mod invocations;
mod laws;
mod logs;
mod members;
mod overload;
mod profile;
mod program;
mod programs;
mod rates;
mod regions;
mod run;
mod serving;
mod shards;
mod storage;
#[path = "../support/mod.rs"]
mod support;
mod toolchain;
mod upgrade;
mod verify;
