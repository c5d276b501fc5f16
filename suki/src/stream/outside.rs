//! Operators that connect streams to files and external programs.

use super::{Handle, Keyed, Optional, Singleton, Source, Stream};
use crate::lower;
use crate::{Batched, Data, Key, Location, Place, State, native};
use std::sync::{Mutex, PoisonError};
use suki_connectors::{CsvConnector, JsonLinesConnector, LinesConnector, ProgramConnector, StdoutConnector};
use suki_ir::Op;
use suki_ir::text::connectors::READ_MS;
use suki_runtime::staged::Rows;

/// A file or external program that [`Location::read_from`] can read.
#[diagnostic::on_unimplemented(
    message = "`{Self}` is not a readable file or program",
    note = "write `suki::csv(\"..\")`, `suki::json_lines(\"..\")` or `suki::program(\"..\")`"
)]
pub trait SourceConnector: State + Clone + Send {
    /// The elements that have come since the last call.
    #[doc(hidden)]
    fn elements<T: Data>(&mut self) -> Vec<T>;
}

/// A file or external program that [`Stream::write_to`] can write to.
#[diagnostic::on_unimplemented(
    message = "`{Self}` is not a writable file or program",
    note = "write `suki::csv(\"..\")`, `suki::json_lines(\"..\")` or `suki::program(\"..\")`"
)]
pub trait SinkConnector: Clone + Send + 'static {
    /// Gives it an element. Returns what is to be logged.
    #[doc(hidden)]
    fn give<T: Data>(&self, element: &T) -> String;

    /// Returns an empty buffer for the rows of an epoch, unless this connector is not published by epoch.
    #[doc(hidden)]
    fn rows<T: Data>(&self) -> Option<Rows> {
        None
    }

    /// Adds an element to such a buffer.
    #[doc(hidden)]
    fn add_row<T: Data>(&self, _: &mut Rows, _: &T) {}
}

macro_rules! sources {
    ($($ty:ty)*) => { $(
        impl SourceConnector for $ty {
            fn elements<T: Data>(&mut self) -> Vec<T> {
                self.read()
            }
        }
    )* };
}
sources!(CsvConnector JsonLinesConnector LinesConnector ProgramConnector);

macro_rules! published_sinks {
    ($($ty:ty)*) => { $(
        impl SinkConnector for $ty {
            fn give<T: Data>(&self, element: &T) -> String {
                self.write(element)
            }

            fn rows<T: Data>(&self) -> Option<Rows> {
                Some(Rows::with_fields(self, suki_connectors::field_names::<T>()))
            }

            fn add_row<T: Data>(&self, rows: &mut Rows, element: &T) {
                rows.push(self, element);
            }
        }
    )* };
}
published_sinks!(CsvConnector JsonLinesConnector LinesConnector StdoutConnector);

impl SinkConnector for ProgramConnector {
    fn give<T: Data>(&self, element: &T) -> String {
        self.write(element)
    }
}

/// Copies of a program or file, each of which starts or opens it for itself.
fn copies<C: Clone + Send + 'static>(connector: C) -> impl Fn() -> C + Send + Sync + 'static {
    let connector = Mutex::new(connector);
    move || connector.lock().unwrap_or_else(PoisonError::into_inner).clone()
}

/// `place.read_from::<T>(source)`: beats, at each of which what has come is read.
pub(crate) fn read_from<T: Data, L: Location, C: SourceConnector>(
    source: C,
    at: crate::problem::Place,
) -> Stream<T, L> {
    let location = lower::location::<L>();
    let interval = |_: &mut lower::Texts| Op::Interval { period_ms: READ_MS, at: location };
    let beats: Stream<(), L> = lower::operator(at, &[], native::interval(), interval);
    let in_epoch = native::read::<T, C>(copies(source.clone()));
    let make = native::scan(copies(source), |source: &mut C, (), out: &mut Vec<T>| out.extend(source.elements::<T>()));
    lower::or_in_epoch(lower::operator(at, &[beats.id()], make, |texts| texts.read_from::<T>()), in_epoch)
}

/// `x.write_to(sink)` for any kind of handle.
fn write_to<H: Handle<Element: Data>, C: SinkConnector>(stream: H, sink: C, at: crate::problem::Place) -> H {
    let in_epoch = native::write::<H::Element, C>(copies(sink.clone()));
    let sinks = copies(sink);
    let make = native::inspect(move |element: &H::Element| sinks().give(element));
    lower::or_in_epoch(lower::operator(at, &[stream.id()], make, |texts| texts.write_to()), in_epoch)
}

impl<T: Data, P: Place> Stream<T, P> {
    /// Passes each element through an external program, which reads one line of JSON and replies with one line.
    ///
    /// The program may be stateful, so a single instance receives all elements in order. Mark it `#[pure]` if its reply
    /// depends only on the element. A plan may then run several instances.
    ///
    /// ```
    /// # use suki::prelude::*;
    /// # #[suki::process] struct Worker;
    /// # #[suki::external] struct Clients;
    /// #[suki::flow]
    /// fn halves(worker: Worker, clients: Clients) {
    ///     let requests = clients.input::<u64>("requests").send(worker);
    ///     let replies = requests.through::<(ClientId, u64)>(#[pure] suki::program("sed -u s/42/21/"));
    ///     clients.output("replies", replies);
    /// }
    /// assert_eq!(suki::simulate(halves).send("requests", [42_u64]).replies::<u64>("replies"), [21]);
    /// ```
    #[track_caller]
    pub fn through<U: Data>(self, program: ProgramConnector) -> Stream<U, P> {
        let step = |program: &mut ProgramConnector, element: T, out: &mut Vec<U>| out.push(program.step(&element));
        let make = native::scan(copies(program), step);
        lower::operator(Source::caller(), &[self.id()], make, |texts| texts.through::<U>())
    }

    /// Implements [`through`](Self::through) for a `#[pure]` program. `#[suki::flow]` generates calls to this method.
    #[doc(hidden)]
    #[track_caller]
    pub fn through_function<U: Data>(self, program: ProgramConnector) -> Stream<U, P> {
        let programs = copies(program);
        let make = native::map(move |element: T| programs().call::<U>(&element));
        lower::operator(Source::caller(), &[self.id()], make, |texts| texts.through::<U>())
    }

    /// Writes each element to a file or an external program, and passes it on. The program does not have to reply.
    ///
    /// In an epoch, the rows of a file are published together when the epoch is complete.
    #[track_caller]
    pub fn write_to(self, sink: impl SinkConnector) -> Self {
        write_to(self, sink, Source::caller())
    }
}

impl<K: Key, V: Data, P: Place> Keyed<K, V, P> {
    /// Passes each element through an external program. Each key has its own instance, which receives that key's elements in
    /// order.
    ///
    /// ```
    /// # use suki::prelude::*;
    /// # #[suki::process] struct Worker;
    /// # #[suki::external] struct Clients;
    /// #[suki::flow]
    /// fn counted(worker: Worker, clients: Clients) {
    ///     let requests = clients.input::<u64>("requests").send(worker);
    ///     let numbered = requests.key_by(|(_, n)| *n).arrival_order().through::<(ClientId, u64)>(suki::program("sed -u 2s/7/8/"));
    ///     clients.output("replies", numbered.values());
    /// }
    /// assert_eq!(suki::simulate(counted).send("requests", [7_u64, 1, 7]).replies::<u64>("replies"), [7, 1, 8]);
    /// ```
    #[track_caller]
    pub fn through<U: Data>(self, program: ProgramConnector) -> Keyed<K, U, P> {
        let step = |program: &mut ProgramConnector, element: V, out: &mut Vec<U>| out.push(program.step(&element));
        let make = native::keyed_scan::<K, V, ProgramConnector, U>(copies(program), step);
        lower::operator(Source::caller(), &[self.id()], make, |texts| texts.through::<U>())
    }

    /// Reports an error: a `#[pure]` program needs no keys. `#[suki::flow]` generates calls to this method from
    /// [`through`](Self::through).
    #[doc(hidden)]
    #[track_caller]
    pub fn through_function<U: Data>(self, program: ProgramConnector) -> Keyed<K, U, P> {
        self.through(program)
    }

    /// Writes each element with its key to a file or an external program, and passes it on. The program does not have to
    /// reply.
    #[track_caller]
    pub fn write_to(self, sink: impl SinkConnector) -> Self {
        write_to(self, sink, Source::caller())
    }
}

impl<T: Data, P: Batched> Singleton<T, P> {
    /// Writes the value to a file or an external program, and passes it on. See [`Stream::write_to`].
    #[track_caller]
    pub fn write_to(self, sink: impl SinkConnector) -> Self {
        write_to(self, sink, Source::caller())
    }
}

impl<T: Data, P: Batched> Optional<T, P> {
    /// Writes the value to a file or an external program, and passes it on. See [`Stream::write_to`].
    #[track_caller]
    pub fn write_to(self, sink: impl SinkConnector) -> Self {
        write_to(self, sink, Source::caller())
    }
}
