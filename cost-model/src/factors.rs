//! Factors that adjust a target's prices to the measurements of one program, and the profiles that contain them.

use crate::profile::from_toml;
use crate::target::positive;
use crate::{Measured, Profile, ProfileError, Target};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// A multiplier for each group of CPU prices. [`fit`](crate::fit) finds them, and [`Target::with_factors`] applies them.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
#[non_exhaustive]
pub struct PriceFactors {
    /// Reads and writes of sockets.
    #[serde(deserialize_with = "positive")]
    pub calls: f64,
    /// The fixed cost of encoding or decoding a message.
    #[serde(deserialize_with = "positive")]
    pub messages: f64,
    /// Each byte of a message.
    #[serde(deserialize_with = "positive")]
    pub bytes: f64,
    /// Operators, without their closures.
    #[serde(deserialize_with = "positive")]
    pub operators: f64,
    /// The declared or profiled costs of closures.
    #[serde(deserialize_with = "positive")]
    pub closures: f64,
    /// Logs, syncs and snapshots.
    #[serde(deserialize_with = "positive")]
    pub logs: f64,
    /// The HTTP gateway.
    #[serde(deserialize_with = "positive")]
    pub gateway: f64,
}

impl Default for PriceFactors {
    fn default() -> Self {
        Self::from_array([1.0; Self::COUNT])
    }
}

impl PriceFactors {
    pub(crate) const COUNT: usize = 7;

    pub(crate) fn from_array([calls, messages, bytes, operators, closures, logs, gateway]: [f64; Self::COUNT]) -> Self {
        Self { calls, messages, bytes, operators, closures, logs, gateway }
    }
}

impl Target {
    /// Returns this target with its prices multiplied by `factors`, which replace any earlier ones.
    #[must_use]
    pub fn with_factors(mut self, factors: PriceFactors) -> Target {
        let Target { link, runtime, .. } = &mut self;
        let (turn, earlier) = (&mut link.turn, runtime.factors.replace(factors).unwrap_or_default());
        scale(
            factors.calls / earlier.calls,
            [&mut link.write_ns, &mut link.read_ns, &mut link.tls_ns_per_call, &mut runtime.wake_ns],
            [&mut turn.call_ns, &mut turn.client_write_ns],
        );
        scale(factors.messages / earlier.messages, [&mut link.codec_ns, &mut link.queue_ns], [&mut turn.codec_ns]);
        scale(
            factors.bytes / earlier.bytes,
            [&mut link.codec_ns_per_byte, &mut link.tls_ns_per_byte, &mut runtime.payload_ns_per_byte],
            [&mut turn.codec_ns_per_byte],
        );
        scale(
            factors.logs / earlier.logs,
            [
                &mut runtime.log_ns,
                &mut runtime.log_ns_per_byte,
                &mut runtime.snapshot_ns_per_byte,
                &mut runtime.sync_cpu_ns,
            ],
            [],
        );
        runtime.gateway_ns *= factors.gateway / earlier.gateway;
        // `op_ns` applies the factors of operators, because a profile adjusts their prices first.
        self
    }

    /// Returns the factors that were applied to this target, if any.
    pub fn factors(&self) -> Option<PriceFactors> {
        self.runtime.factors
    }
}

fn scale<const N: usize, const M: usize>(factor: f64, prices: [&mut f64; N], optional: [&mut Option<f64>; M]) {
    prices.into_iter().chain(optional.into_iter().flatten()).for_each(|price| *price *= factor);
}

/// The contents of a profile file: a [`Profile`], and the `[factors]` table that `suki-opt tune` adds.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub struct TunedProfile {
    /// The measured streams.
    #[serde(flatten)]
    pub profile: Profile,
    /// The fitted factors, if the program was tuned.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub factors: Option<PriceFactors>,
}

impl TunedProfile {
    /// Reads a profile with or without factors.
    pub fn parse(text: &str) -> Result<Self, ProfileError> {
        // A flattened `Profile` would accept unknown fields, and lose the positions of errors.
        #[derive(Deserialize)]
        #[serde(deny_unknown_fields)]
        struct Fields {
            hash_ns: Option<f64>,
            #[serde(default)]
            streams: BTreeMap<String, Measured>,
            factors: Option<PriceFactors>,
        }
        let Fields { hash_ns, streams, factors } = from_toml(text)?;
        Ok(Self { profile: Profile { hash_ns, streams, trace: None }.validated(text)?, factors })
    }

    /// Returns `target` with the factors of this profile.
    pub fn adjust(&self, target: Target) -> Target {
        self.factors.into_iter().fold(target, Target::with_factors)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Flush;
    use crate::testing::{cluster, voting};

    #[test]
    fn factors_replace_earlier_ones() {
        let [twice, fourfold] = [2.0, 4.0].map(|factor| PriceFactors::from_array([factor; PriceFactors::COUNT]));
        assert_eq!(cluster().with_factors(fourfold).with_factors(twice), cluster().with_factors(twice));
    }

    #[test]
    fn doubling_all_factors_halves_the_throughput() {
        let twice = PriceFactors::from_array([2.0; PriceFactors::COUNT]);
        for target in [cluster(), cluster().encrypted(), cluster().with_gateway()] {
            let per_s = |target: &Target| voting().estimate(target, Flush::Each).throughput_per_s;
            assert_eq!(per_s(&target), 2.0 * per_s(&target.clone().with_factors(twice)));
        }
    }

    #[test]
    fn errors_name_their_line() {
        for wrong in
            ["[factors]\ncalls = 0", "[factors]\ncals = 1", "[factors]\nlogs = nan", "\nhash_ns = -1", "\n[factor]"]
        {
            assert_eq!(TunedProfile::parse(wrong).unwrap_err().line, 2, "{wrong}");
        }
    }
}
