//! Wrong plans and wrong certificates, each refused for the right reason.
//!
//! These tests edit programs and certificates in ways that the `[[forged]]` cases of the target `rules` cannot express.
#![allow(missing_docs)]

mod barriers;
mod certificates;
mod channels;
mod combiners;
mod declarations;
mod siblings;

use crate::support::{Case, all_refused, changed, said};
use suki_cost_model::Flush;
use suki_ir::Program;
use suki_optimizer::Goal;
use suki_rewrites::Certificate;

/// Returns the accepted plan of a program with one write for each turn, and its certificate.
fn planned(text: &str) -> (Program, Certificate) {
    let Case { plan, certificate, .. } = Case::optimized(text, &Goal { flush: Flush::Turn, ..Goal::default() });
    (plan, certificate)
}

#[track_caller]
fn assert_refused(source: &Program, plan: &Program, certificate: &Certificate, reason: &str) {
    let refusals = said(&crate::checker::check(source, plan, certificate).expect_err(reason));
    assert!(refusals.contains(reason), "{reason}: {refusals}");
}
