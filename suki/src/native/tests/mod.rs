//! Programs beside the reference meaning, and what their ticks cost.

mod epochs;
mod examples;
mod gaps;
mod history;
mod programs;
mod reference;
mod run;
mod saved;
mod split;
mod stored;
