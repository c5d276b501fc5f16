//! Conversions between streams and keyed streams.

use super::{Handle, Keyed, Source, Stream};
use crate::lower::{self, Signature};
use crate::{Data, Key, Place, native};
use suki_ir::Op;

impl<T: Data, P: Place> Stream<T, P> {
    /// Groups the elements by the key that `f` returns. Later operators work on each key independently.
    #[track_caller]
    pub fn key_by<K: Key>(self, f: impl Fn(&T) -> K + Send + Sync + 'static) -> Keyed<K, T, P> {
        let op = |texts: &mut lower::Texts| Op::KeyBy(texts.closure(0, Signature::of::<T, K>(1)));
        lower::operator(Source::caller(), &[self.id()], native::key_by(f), op)
    }
}

impl<K: Key, V: Data, P: Place> Keyed<K, V, P> {
    /// Returns the elements without their keys, unordered.
    #[track_caller]
    pub fn values(self) -> Stream<V, P> {
        lower::operator(Source::caller(), &[self.id()], native::values::<K, V>(), |_| Op::Values)
    }

    /// Returns the key of each element, unordered.
    #[track_caller]
    pub fn keys(self) -> Stream<K, P> {
        lower::operator(Source::caller(), &[self.id()], native::keys::<K, V>(), |_| Op::Keys)
    }

    /// Returns the `(key, element)` pairs, unordered.
    #[track_caller]
    pub fn entries(self) -> Stream<(K, V), P> {
        lower::operator(Source::caller(), &[self.id()], native::entries::<K, V>(), |_| Op::Entries)
    }
}
