//! Counts the elements of named streams and their sizes, from which `suki-opt` plans. Both back ends report each element here.

use crate::limits::RATE_TOLERANCE;
use serde::Serialize;
use std::cell::RefCell;
use std::collections::BTreeMap;

/// The totals of one stream, over all processes.
#[derive(Debug, Default, Serialize)]
pub(crate) struct Totals {
    elements: u64,
    /// The sum of the encoded sizes, if the type has an encoding.
    bytes: Option<u64>,
    /// Whether the round before had another rate.
    is_unsettled: bool,
}

/// The result of one round of a counting run. Streams without elements are left out.
#[derive(Debug, Serialize)]
pub(crate) struct Counts {
    pub requests: u64,
    pub streams: BTreeMap<&'static str, Totals>,
    /// The elements per second that flow without requests, if each timer has kept its period.
    pub idle_per_s: Option<BTreeMap<&'static str, f64>>,
}

impl Counts {
    /// Returns the encoded size of all elements.
    pub fn bytes(&self) -> u64 {
        self.streams.values().filter_map(|totals| totals.bytes).sum()
    }

    /// Returns the elements of each stream per second, if they were counted for `duration_us`.
    pub fn per_s(&self, duration_us: u64) -> BTreeMap<&'static str, f64> {
        self.streams.iter().map(|(name, totals)| (*name, totals.elements as f64 * 1e6 / duration_us as f64)).collect()
    }

    /// Removes the elements that flow without requests. `idle` has them for a period that is shorter by `factor`.
    pub fn subtract(&mut self, idle: &Counts, factor: f64) {
        for (name, totals) in &mut self.streams {
            let Some(idle) = idle.streams.get(name) else { continue };
            let rest = totals.elements as f64 - idle.elements as f64 * factor;
            // A small rest only shows that a timer has fired once more.
            let rest = if rest < RATE_TOLERANCE * self.requests as f64 { 0 } else { rest.round() as u64 };
            totals.bytes = totals.bytes.map(|bytes| bytes * rest / totals.elements);
            totals.elements = rest;
        }
    }

    /// Marks the streams whose rates differ from those in `previous` by more than three standard deviations. Returns their number.
    pub fn mark_unsettled(&mut self, previous: &Counts) -> usize {
        for name in previous.streams.keys() {
            self.streams.entry(name).or_default();
        }
        let [requests, requests_before] = [self.requests, previous.requests].map(|count| count.max(1) as f64);
        for (name, totals) in &mut self.streams {
            let before = previous.streams.get(name).map_or(0, |it| it.elements) as f64 / requests_before;
            let rate = totals.elements as f64 / requests;
            // The elements of a request are taken to have a Bernoulli distribution below the rate 1, and a geometric one above it.
            let variance = (rate * (1.0 - rate)).abs() * (1.0 / requests + 1.0 / requests_before);
            totals.is_unsettled = (rate - before).abs() > RATE_TOLERANCE + 3.0 * variance.sqrt();
        }
        self.streams.values().filter(|totals| totals.is_unsettled).count()
    }
}

thread_local! {
    /// The totals so far, while a count is in progress.
    static STREAMS: RefCell<Option<BTreeMap<&'static str, Totals>>> = const { RefCell::new(None) };
}

pub(crate) fn begin() {
    STREAMS.set(Some(BTreeMap::new()));
}

/// Returns the totals since the last call, which are those of `requests`.
pub(crate) fn take(requests: u64) -> Counts {
    Counts { requests, streams: STREAMS.replace(Some(BTreeMap::new())).unwrap_or_default(), idle_per_s: None }
}

/// Returns whether this thread makes a counting run.
pub fn is_active() -> bool {
    STREAMS.with_borrow(Option::is_some)
}

/// Counts one element of `stream`. Outside a counting run, it does not call `size`.
pub fn element(stream: &'static str, size: &dyn Fn() -> Option<usize>) {
    STREAMS.with_borrow_mut(|streams| {
        if let Some(streams) = streams {
            let totals = streams.entry(stream).or_default();
            totals.elements += 1;
            totals.bytes = size().map(|size| totals.bytes.unwrap_or(0) + size as u64);
        }
    });
}

/// An element whose type may have no encoding. Method resolution prefers the inherent `size` to that of [`WithoutEncoding`].
pub struct Element<T>(pub T);

impl<T: Serialize> Element<T> {
    /// Returns the encoded size.
    pub fn size(&self) -> Option<usize> {
        Some(crate::encoded(&self.0).len())
    }
}

/// The fallback for elements that never leave their process.
pub trait WithoutEncoding {
    /// Returns `None`.
    fn size(&self) -> Option<usize> {
        None
    }
}

impl<T> WithoutEncoding for Element<T> {}
