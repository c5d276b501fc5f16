//! The paths and names that earlier releases had.

#![allow(deprecated)]

use crate::{Role, unsupported};
use suki_ir::{Fact, LocationId, OperatorId, Program, Stream};

macro_rules! moved {
    ($($name:ident => $note:literal { $($path:tt)* })*) => {$(
        #[doc(hidden)]
        #[deprecated(since = "0.1.5", note = $note)]
        pub mod $name {
            pub use crate::{$($path)*};
        }
    )*};
}

moved! {
    certify => "moved to `decode`" { decode::certify }
    combiner => "moved to `analyses::combiner`" { analyses::combiner::* }
    condition => "moved to `language::condition`" { language::condition::* }
    dependency => "moved to `analyses::dependency`" { analyses::dependency::* }
    epochs => "moved to `analyses::epochs` and `decode`" { analyses::epochs::*, decode::Draft }
    facts => "moved to `analyses::facts`" { analyses::facts::* }
    lineage => "moved to `analyses::lineage`" { analyses::lineage::* }
    rule => "moved to `rules` and `language`" {
        language::{Demand, Derived, Implementation as Means, Need, Offer, Side},
        language::{GATHER_TOGETHER, PARTITION_TOGETHER, SEND_BY_KEY},
        rules::{Apply, Rule, Strength, rules},
    }
    space => "moved to `analyses::space`" { analyses::space::* }
    spread => "moved to `analyses::spread`" { analyses::spread::* }
}

/// Earlier paths of the items that are now in [`crate::analyses`].
// A deprecation would also warn at each import of the function `encode`.
pub mod encode {
    pub use crate::analyses::encode::{encode, encode_with, encode_with_combiners, variables};
    pub use crate::analyses::{Constraints, Encoded, Rejection, opaque_hops, twins};
}

#[doc(hidden)]
#[deprecated(since = "0.1.5", note = "moved to `analyses::ticks`")]
pub mod ticks {
    pub use crate::analyses::ticks::*;

    pub mod filter_across_batch {}
    pub mod map_across_batch {}
    pub mod split_by_key {}
    pub mod split_stateless_tick {}
    pub mod stateless_across_all_ticks {}
}

#[doc(hidden)]
#[deprecated(since = "0.1.5", note = "moved to `analyses::barrier` and `decode`")]
pub mod barrier {
    pub use crate::analyses::barrier::*;
    pub use crate::decode::is_degenerate;

    use super::{OperatorId, Program, Stream, unsupported};
    use crate::analyses::encode::encode;
    use crate::analyses::lineage::Unknown;

    /// Finds the places for barriers in a program without errors. `rate` predicts the elements of a stream per unit of workload.
    #[deprecated(since = "0.1.4", note = "use `Encoded::find_barriers`, which does not encode the program again")]
    pub fn find(program: &Program, streams: &[Stream], rate: &dyn Fn(OperatorId) -> f64) -> Barriers {
        match unsupported(program, streams) {
            Some(_) => Barriers::default(),
            None => encode(program, streams).find_barriers(rate),
        }
    }

    /// Lists the [`barrier_obstacles`](crate::Encoded::barrier_obstacles) of a program without errors.
    #[deprecated(since = "0.1.4", note = "use `Encoded::barrier_obstacles`, which does not encode the program again")]
    pub fn obstacles(
        program: &Program,
        streams: &[Stream],
        rate: &dyn Fn(OperatorId) -> f64,
    ) -> Vec<(OperatorId, Unknown)> {
        if unsupported(program, streams).is_some() {
            return Vec::new();
        }
        let mut encoded = encode(program, streams);
        encoded.use_barriers(&encoded.find_barriers(rate));
        encoded.barrier_obstacles(rate, &|_| true)
    }
}

/// Returns the first lossy network operator, or else the operator that [`unsupported`] finds.
#[deprecated(since = "0.1.1", note = "lossy hops are planned around: `unsupported` says what is not")]
pub fn unplanned(program: &Program, streams: &[Stream]) -> Option<OperatorId> {
    let is_lossy = |id: &OperatorId| program.operator(*id).facts.contains(&Fact::Lossy);
    program.operator_ids().find(is_lossy).or_else(|| unsupported(program, streams))
}

impl Role {
    /// Returns [`Role::domain`].
    #[deprecated(since = "0.1.5", note = "renamed to `domain`")]
    pub fn family(self) -> LocationId {
        self.domain()
    }
}

/// The former name of [`HELPERS_PER_DOMAIN`](crate::limits::HELPERS_PER_DOMAIN), which `limits` exports.
pub(crate) mod limit_names {
    /// The number of helpers of each kind that the e-graph has for one fault domain.
    #[deprecated(since = "0.1.5", note = "renamed to `HELPERS_PER_DOMAIN`")]
    pub const HELPERS_PER_FAMILY: u8 = crate::limits::HELPERS_PER_DOMAIN;
}
