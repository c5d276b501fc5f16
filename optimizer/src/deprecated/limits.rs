//! Constants of released versions that no longer affect the search.

use crate::limits::{GAP_TOLERANCE, THROUGHPUT_MAX};

macro_rules! unused {
    ($($name:ident: $type:ty = $value:expr;)*) => {$(
        /// A limit of an earlier search.
        #[deprecated(since = "0.1.2", note = "the search no longer has this limit")]
        pub const $name: $type = $value;
    )*};
}

unused! {
    BOUND_ROUNDS: usize = 200;
    BOUND_ROUNDS_MIN: usize = 6;
    TIGHTENING_ROUNDS: usize = 40;
    WORK_MAX: u64 = 8_000_000;
    ANNEALING_WORK_MAX: u64 = 5 * WORK_MAX;
    AIMS_MAX: usize = 10;
    FAMILIES_WORK_MAX: u64 = 25 * WORK_MAX;
    PRICE_WANTED: f64 = 1.0;
    PRICE_UNWANTED: f64 = 3.0;
    PRICE_IDLE: f64 = 0.1;
    PRICE_BUSY: f64 = 2.0;
    FILLED_MAX: f64 = 0.95;
    FILLED_MAX_FINE: f64 = 0.99;
    AIM_STEP: f64 = 0.75;
    FIRST_AIM: f64 = 1.03;
    SMALL_FAMILY_SITES_MAX: usize = 1_000;
    CUTS_MAX: u32 = 64;
    FINE_CUTS_MAX: u32 = 256;
    CUT_TOLERANCE: f64 = 0.005;
    BOUND_WORK_MAX: u64 = 4_000_000;
    EXACT_WORK_MAX: u64 = 12_000_000;
    PREDICTION_WORK_MAX: u64 = EXACT_WORK_MAX / 4;
    BRIEF_BOUND_ROUNDS: usize = 60;
    BRIEF_TIGHTENING_ROUNDS: usize = 10;
    BRIEF_IDLE_ROUNDS_MAX: usize = 12;
    BRIEF_EXACT_WORK_MAX: u64 = 200_000;
    BRIEF_EXACT_WORK_MAX_AS_WRITTEN: u64 = 5 * BRIEF_EXACT_WORK_MAX;
    BRIEF_START_FAMILIES_MAX: usize = 3;
    BRIEF_SMALL_SITES_MAX: usize = 100;
    BRIEF_ANNEALINGS: usize = 2;
    BRIEF_ANNEALING_STEPS_OF_SITE: usize = 50;
    BRIEF_ROUNDS_MAX: usize = 3;
    MIXTURES_MAX: usize = 8;
    NODE_ROUNDS: usize = 8;
    NODES_OPEN_MAX: usize = 100_000;
    START_FAMILIES_MAX: usize = 4;
    SMALL_WAYS_MAX: usize = 4_000;
    LARGE_SITES_MIN: usize = 3_000;
    ANNEALINGS: usize = 8;
    ANNEALING_STEPS_MAX: usize = 100_000;
    ANNEALING_STEPS_OF_SITE: usize = 200;
    CLIMBS_MAX: usize = 6;
    OTHER_START_GAIN_MIN: f64 = 1.1;
    MULTIPLY_PLACED_MAX: usize = 8;
    SPARING_WORK_MAX: u64 = WORK_MAX / 8;
    CONSTRAINT_ROUNDS_MAX: usize = 4;
    THROUGHPUT_ROUNDS_MAX: usize = 3;
    THROUGHPUT_SLACK: f64 = 0.01;
    TORN_MAX: usize = MULTIPLY_PLACED_MAX;
    WISHES_MAX: usize = CONSTRAINT_ROUNDS_MAX;
    PACES: usize = THROUGHPUT_ROUNDS_MAX;
    PACE_SLACK: f64 = THROUGHPUT_SLACK;
}

/// The former name of [`GAP_TOLERANCE`].
#[deprecated(since = "0.1.1", note = "renamed to `GAP_TOLERANCE`")]
pub const ENOUGH: f64 = GAP_TOLERANCE;
/// The former name of [`THROUGHPUT_MAX`].
#[deprecated(since = "0.1.1", note = "renamed to `THROUGHPUT_MAX`")]
pub const PACE_MAX: f64 = THROUGHPUT_MAX;
