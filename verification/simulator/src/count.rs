//! Counts the elements of named streams and their sizes, from which `suki-opt` plans. Generated code reports each element here.

use serde::Serialize;
use std::cell::RefCell;
use std::collections::BTreeMap;

/// The totals of one stream, over all processes.
#[derive(Debug, Default, Serialize)]
pub(crate) struct Totals {
    elements: u64,
    /// The sum of the encoded sizes, if the type has an encoding.
    bytes: Option<u64>,
}

/// The result of a counting run. Streams without elements are left out.
#[derive(Debug, Serialize)]
pub(crate) struct Counts {
    pub requests: u64,
    pub streams: BTreeMap<&'static str, Totals>,
}

thread_local! {
    /// The totals so far, while a count is in progress.
    static STREAMS: RefCell<Option<BTreeMap<&'static str, Totals>>> = const { RefCell::new(None) };
}

pub(crate) fn begin() {
    STREAMS.set(Some(BTreeMap::new()));
}

pub(crate) fn end(requests: u64) -> Counts {
    Counts { requests, streams: STREAMS.take().unwrap_or_default() }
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
