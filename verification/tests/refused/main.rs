//! Wrong plans and wrong certificates, each refused for the right reason.
//!
//! These tests edit programs and certificates in ways that the `[[forged]]` cases of the target `rules` cannot express.
#![allow(missing_docs)]

#[path = "../plans/mod.rs"]
mod plans;
#[path = "../support/mod.rs"]
mod support;

mod barriers;
mod certificates;
mod channels;
mod combiners;
mod declarations;
mod siblings;

use support::{all_refused, changed};
