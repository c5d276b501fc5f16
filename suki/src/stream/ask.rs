//! Requests to a separately deployed program.

use super::{Handle, Source, Stream};
use crate::lower::{self, Signature};
use crate::{Data, Location, native};
use suki_ir::{Op, Span, ask};
use suki_runtime::ask::{AskState, Undecided};

impl<T: Data, L: Location> Stream<T, L> {
    /// Sends a request for each element to the `input` of the program `callee`, and pairs the element with the reply from its `output`.
    ///
    /// `request` builds a request with the given ID, and `id` reads that ID from a reply. If both programs are durable, each request
    /// takes effect exactly once. If the callee has lost its session, the result is [`Undecided`], and the request is not repeated.
    /// Elements wait while the callee is down. A stream in a tick or an epoch must first leave it with `all_ticks()`.
    ///
    /// The addresses of the callee are in the folder of its name, or at the path in the variable `SUKI_MEMBERSHIP_<CALLEE>`.
    ///
    /// ```
    /// # use suki::prelude::*;
    /// # #[suki::process(durable)] struct Front;
    /// # #[suki::external] struct Clients;
    /// #[suki::flow]
    /// fn quotes(front: Front, clients: Clients) {
    ///     let items = clients.input::<String>("items").send(front);
    ///     let prices = items.ask::<(u64, String), (u64, u32)>(
    ///         "prices", "look_up", "found", |id, (_, item)| (id, item.clone()), |reply| reply.0,
    ///     );
    ///     clients.output("quotes", prices.map(|((client, _), reply)| (client, reply.ok())));
    /// }
    /// # suki::build(quotes).unwrap();
    /// ```
    #[track_caller]
    pub fn ask<Request: Data, Reply: Data>(
        self,
        callee: &'static str,
        input: &'static str,
        output: &'static str,
        request: impl Fn(u64, &T) -> Request + Send + Sync + 'static,
        id: impl Fn(&Reply) -> u64 + Send + Sync + 'static,
    ) -> Stream<(T, Result<Reply, Undecided>), L> {
        type Events<T, L> = Stream<Option<T>, L>;
        let (at, target, location) = (Source::caller(), [callee, input, output], lower::location::<L>());
        let [wrap, blank, keep] = ask::adapters(Span::NONE);
        let elements: Events<T, L> = lower::operator(at, &[self.id()], native::map(Some::<T>), |_| wrap);
        let interval = Op::Interval { period_ms: ask::POLL_MS, at: location };
        let timer: Stream<(), L> = lower::operator(at, &[], native::interval(), |_| interval);
        let polls: Events<T, L> = lower::operator(at, &[timer.id()], native::map(|(): ()| None::<T>), |_| blank);
        let events: Events<T, L> =
            lower::operator(at, &[elements.id(), polls.id()], native::union::<Option<T>>(), |_| Op::Union);
        let events: Events<T, L> =
            lower::operator(at, &[events.id()], native::arrival_order::<Option<T>>(), |_| Op::ArrivalOrder);
        let step = move |state: &mut AskState<T, Request, Reply>, event: Option<T>, out: &mut Vec<_>| {
            out.extend(state.ask(target, event, &request, &id));
        };
        let scan = |texts: &mut lower::Texts| {
            let build = texts.closure(3, Signature::of::<(u64, T), Request>(2));
            let id = texts.closure(4, Signature::of::<Reply, u64>(1));
            let mut scan =
                ask::scan([&texts.ty::<Request>(), &texts.ty::<Reply>()], target, [&build, &id], build.span());
            // The step contains both closures without their attributes.
            if let Op::Scan { step, .. } = &mut scan {
                *step = texts.distinguish(step.clone(), std::any::type_name::<T>(), Some(format!("{build} {id}")));
            }
            scan
        };
        let make = native::scan::<_, _, (T, Result<Reply, Undecided>)>(AskState::default, step);
        let results: Stream<(T, Result<Reply, Undecided>), L> = lower::operator(at, &[events.id()], make, scan);
        let silent = native::inspect(|_: &(T, Result<Reply, Undecided>)| String::new());
        lower::operator(at, &[results.id()], silent, |_| keep)
    }
}
