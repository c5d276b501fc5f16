//! The tests of the certificate checker and of the proofs.

#[path = "../../tests/support/checker.rs"]
mod checker;
#[path = "../../verification/tests/corruption/mod.rs"]
mod corruption;
#[path = "../../verification/tests/plans/mod.rs"]
mod plans;
#[path = "../../tests/support/stopwatch.rs"]
mod stopwatch;
#[path = "../../verification/tests/support/mod.rs"]
mod support;

#[path = "../../verification/tests/corruptions.rs"]
mod corruptions;
#[path = "../../verification/tests/optimized.rs"]
mod optimized;
#[path = "../../verification/tests/proofs/main.rs"]
mod proofs;
#[path = "../../verification/tests/refused/main.rs"]
mod refused;
