//! The distribution of the time from a request to its element in some stream.

/// The number of quantiles. It is odd, so that one of them is the median.
const QUANTILES: usize = 25;

/// Equally likely times in nanoseconds, in descending order.
#[derive(Clone, Copy, Default)]
pub(super) struct Distribution([f64; QUANTILES]);

impl Distribution {
    pub fn median(&self) -> f64 {
        self.0[QUANTILES / 2]
    }

    pub fn delayed(self, ns: f64) -> Self {
        Self(self.0.map(|time| time + ns))
    }

    /// Returns the time at which both have arrived, assuming that the same requests are slow in both.
    pub fn latest(self, other: Self) -> Self {
        Self(std::array::from_fn(|at| self.0[at].max(other.0[at])))
    }

    /// Merges two streams, each given with its rate. `requests` is the rate of the requests that cause them.
    ///
    /// If there are more elements than requests, some requests are in both streams. They wait for the later element, so the
    /// earliest elements do not count.
    pub fn union(streams: [(Self, f64); 2], requests: f64) -> Self {
        let [(one, one_rate), (other, other_rate)] = streams.map(|(times, rate)| (times.0, rate.min(requests)));
        let mut weighted = [one.map(|time| (time, one_rate)), other.map(|time| (time, other_rate))].concat();
        weighted.sort_by(|one, other| other.0.total_cmp(&one.0));
        // The margin resolves a tie in favor of the later time, whatever the rounding of the rates.
        let step = (one_rate + other_rate).min(requests) * (1.0 - 1e-6);
        let (mut at, mut covered) = (0, weighted[0].1);
        Self(std::array::from_fn(|quantile| {
            while covered < (quantile as f64 + 0.5) * step && at + 1 < weighted.len() {
                at += 1;
                covered += weighted[at].1;
            }
            weighted[at].0
        }))
    }
}
