//! Conversions between streams and keyed streams.

use super::{Handle, Keyed, Source, Stream};
use crate::lower::{self, Signature};
use crate::{Data, Key, Location, Place, native};
use suki_ir::{Closure, Op, Span, key_order};

impl<T: Data, P: Place> Stream<T, P> {
    /// Groups the elements by the key that `f` returns. Later operators work on each key independently.
    #[track_caller]
    pub fn key_by<K: Key>(self, f: impl Fn(&T) -> K + Send + Sync + 'static) -> Keyed<K, T, P> {
        let op = |texts: &mut lower::Texts| Op::KeyBy(texts.closure(0, Signature::of::<T, K>(1)));
        lower::operator(Source::caller(), &[self.id()], native::key_by(f), op)
    }

    /// Keeps only the order of elements with equal keys, so that partitions can send them directly.
    ///
    /// That order lasts through stateless operators, network operators and unions, up to an output or an `arrival_order`. After a
    /// crash, the receiver has a prefix of the elements of each key.
    #[track_caller]
    pub fn ordered_by<K: Key>(self, key: impl Fn(&T) -> K + Send + Sync + 'static) -> Self
    where
        P: Location,
    {
        self.keep_order_of(key, |texts| texts.closure(0, Signature::of::<T, K>(1)))
    }

    /// Merges two streams into one sequence, and keeps the order of each.
    #[track_caller]
    pub fn interleave(self, other: Self) -> Self
    where
        P: Location,
    {
        let whole = |_: &mut lower::Texts| Closure::from_canonical(key_order::WHOLE, Span::NONE);
        let one = self.arrival_order().keep_order_of(|_| (), whole);
        one.union(other.arrival_order().keep_order_of(|_| (), whole)).arrival_order()
    }

    /// Adds the operators of an `ordered_by`, whose key has the given `text`.
    #[track_caller]
    fn keep_order_of<K: Key>(
        self,
        key: impl Fn(&T) -> K + Send + Sync + 'static,
        text: impl FnOnce(&mut lower::Texts) -> Closure,
    ) -> Self {
        let make = native::key_by(move |element: &T| {
            let key = key(element);
            suki_simulator::open_order::keep_order_of(&key);
            key
        });
        let keyed: Keyed<K, T, P> =
            lower::operator(Source::caller(), &[self.id()], make, |texts| key_order::key_by(&text(texts)));
        keyed.values()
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
