//! The names that earlier releases had.

use crate::{Profile, RateSource, Rates, annotate, rate_source};

/// The origin of a stream's rate.
#[deprecated(since = "0.1.1", note = "renamed to `RateSource`")]
pub type Says = RateSource;

/// Returns the origin of the rate of an operator's result.
#[deprecated(since = "0.1.1", note = "renamed to `rate_source`")]
pub fn says(program: &suki_ir::Program, profile: &Profile, rates: &Rates, id: suki_ir::OperatorId) -> RateSource {
    rate_source(program, profile, rates, id)
}

/// Corrects the rate facts of a program.
#[deprecated(since = "0.1.1", note = "renamed to `annotate`")]
pub fn restate(
    program: &mut suki_ir::Program,
    streams: &[suki_ir::Stream],
    profile: &Profile,
    carried: &[Option<f64>],
) {
    annotate(program, streams, profile, carried);
}
