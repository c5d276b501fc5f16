//! Wrong plans and wrong certificates, each refused for the right reason.
#![allow(missing_docs)]

#[path = "../plans/mod.rs"]
mod plans;
#[path = "../support/mod.rs"]
mod support;

mod algebra;
mod atomicity;
mod barriers;
mod certificates;
mod channels;
mod choices;
mod combiners;
mod declarations;
mod delivery;
mod dependencies;
mod edges;
mod instances;
mod meaning;
mod members;
mod order_and_keys;
mod rows;
mod shares;
mod siblings;
mod ticks;
mod wholes;

use support::{Row, all_refused, changed};
