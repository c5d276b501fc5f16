//! The clauses of a workload as rustc has compiled them: how clients make requests, and what is right.

mod run;
mod spec;
mod value;

pub(crate) use run::{Clients, inputs};
pub(crate) use spec::Specification;
use std::any::Any;
use std::fmt::{self, Debug, Formatter};
use std::sync::Arc;
use suki_ir::View;
use suki_runtime::client::check::{Delivery, Invariant, Seen};
use suki_runtime::client::rng::Rng;
use suki_runtime::client::workload::Call;
pub(crate) use value::{Port, Value};

/// An element with its port, by the number of the port among all.
#[derive(Clone)]
pub(crate) struct At {
    pub port: usize,
    pub value: Value,
}

impl Debug for At {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        self.value.fmt(f)
    }
}

impl At {
    /// The element, if it is of this port.
    pub fn of<T: 'static>(&self, port: usize) -> Option<&T> {
        if self.port == port { self.value.get() } else { None }
    }
}

type Make = Arc<dyn Fn(&Call, &mut Rng) -> Value + Send + Sync>;
type Matches = Arc<dyn Fn(&dyn Any, &dyn Any) -> bool + Send + Sync>;
type Accepts = Arc<dyn Fn(&dyn Any) -> bool + Send + Sync>;
type Target = Arc<dyn Fn(&dyn Any) -> (u64, u32) + Send + Sync>;
type Set = Arc<dyn Fn(&mut dyn Any, &Call) + Send + Sync>;
type Conditions = Arc<dyn Fn() -> Invariant<At, At> + Send + Sync>;

/// A clause about two ports.
#[derive(Clone)]
pub(crate) struct Pair {
    pub input: usize,
    pub output: usize,
    pub matches: Matches,
    /// How often a message is delivered; none: at least once.
    pub times: Option<u32>,
}

/// All clauses, and the ports that they speak of.
#[derive(Clone, Default)]
pub(crate) struct Workload {
    pub ports: Vec<Port>,
    pub drives: Vec<(usize, Make)>,
    /// For each of `drives`, its weight together with those before it.
    pub weight_sums: Vec<u64>,
    pub answers: Vec<Pair>,
    pub deliveries: Vec<Pair>,
    pub redirects: Vec<(usize, Target)>,
    pub unanswered: Vec<(usize, Accepts)>,
    pub views: Vec<(usize, View)>,
    pub invariants: Vec<Conditions>,
    pub specification: Option<Specification>,
    pub retry_after_ms: Option<u64>,
    pub atomic: Vec<Vec<String>>,
    /// Parts of requests that clients can fill.
    numbers: Vec<Number>,
}

/// A part of a request that its client knows.
#[derive(Clone)]
struct Number {
    input: &'static str,
    /// The fields that lead there, with points between them.
    path: &'static str,
    set: Set,
}

/// Whether `matches` holds of two elements, as of values of any type.
fn erased<Q: 'static, R: 'static>(matches: impl Fn(&Q, &R) -> bool + Send + Sync + 'static) -> Matches {
    Arc::new(move |request, reply| match (request.downcast_ref(), reply.downcast_ref()) {
        (Some(request), Some(reply)) => matches(request, reply),
        _ => false,
    })
}

impl Workload {
    /// The number of a port. A clause about a port that does not exist is an error that the checks find; it does nothing here.
    pub fn port(&self, name: &str, is_input: bool) -> usize {
        let is_meant = |port: &Port| port.name == name && port.is_input == is_input;
        self.ports.iter().position(is_meant).unwrap_or(usize::MAX)
    }

    pub fn drive(&mut self, port: &str, make: impl Fn(&Call, &mut Rng) -> Value + Send + Sync + 'static) {
        self.drives.push((self.port(port, true), Arc::new(make)));
    }

    /// `set` fills a part of the requests of an input, which may come later.
    pub fn numbered<T: 'static>(&mut self, input: &'static str, path: &'static str, set: fn(&mut T, &Call)) {
        let set = move |element: &mut dyn Any, call: &Call| {
            if let Some(element) = element.downcast_mut() {
                set(element, call);
            }
        };
        self.numbers.push(Number { input, path, set: Arc::new(set) });
    }

    fn pair<Q: 'static, R: 'static>(
        &self,
        (input, output): (&str, &str),
        matches: impl Fn(&Q, &R) -> bool + Send + Sync + 'static,
        times: Option<u32>,
    ) -> Pair {
        Pair { input: self.port(input, true), output: self.port(output, false), matches: erased(matches), times }
    }

    pub fn answer<Q: 'static, R: 'static>(
        &mut self,
        input: &str,
        output: &str,
        matches: impl Fn(&Q, &R) -> bool + Send + Sync + 'static,
    ) {
        self.answers.push(self.pair((input, output), matches, None));
    }

    pub fn deliver<Q: 'static, R: 'static>(
        &mut self,
        input: &str,
        output: &str,
        matches: impl Fn(&Q, &R) -> bool + Send + Sync + 'static,
        times: Option<u32>,
    ) {
        self.deliveries.push(self.pair((input, output), matches, times));
    }

    pub fn redirect<R: 'static>(&mut self, port: &str, target: impl Fn(&R) -> (u64, u32) + Send + Sync + 'static) {
        let target = move |reply: &dyn Any| reply.downcast_ref().map(&target).unwrap_or_default();
        self.redirects.push((self.port(port, false), Arc::new(target)));
    }

    pub fn unanswered<Q: 'static>(&mut self, port: &str, may: impl Fn(&Q) -> bool + Send + Sync + 'static) {
        let may = move |request: &dyn Any| request.downcast_ref().is_some_and(&may);
        self.unanswered.push((self.port(port, true), Arc::new(may)));
    }

    pub fn observe(&mut self, port: &str, view: View) {
        self.views.push((self.port(port, false), view));
    }

    /// An invariant of what an output tells.
    pub fn told<S: 'static, R: 'static>(
        &mut self,
        port: &str,
        init: impl Fn() -> S + Send + Sync + 'static,
        holds: impl Fn(&mut S, &R) -> bool + Send + Sync + 'static,
    ) {
        let (port, holds) = (self.port(port, false), Arc::new(holds));
        self.invariants.push(Arc::new(move || {
            let (mut state, holds) = (init(), holds.clone());
            Invariant::new("an invariant", move |seen: Seen<'_, At, At>| match seen {
                Seen::Told(reply) => reply.of(port).is_none_or(|reply| holds(&mut state, reply)),
                _ => true,
            })
        }));
    }

    /// An invariant of requests and the answers that come from the output `port`.
    pub fn answered<S: 'static, Q: 'static, R: 'static>(
        &mut self,
        port: &str,
        init: impl Fn() -> S + Send + Sync + 'static,
        holds: impl Fn(&mut S, &Q, Option<&R>) -> bool + Send + Sync + 'static,
    ) {
        let (output, holds) = (self.port(port, false), Arc::new(holds));
        let Some(input) = self.answers.iter().find(|pair| pair.output == output).map(|pair| pair.input) else { return };
        self.invariants.push(Arc::new(move || {
            let (mut state, holds) = (init(), holds.clone());
            Invariant::new("an invariant", move |seen: Seen<'_, At, At>| match seen {
                Seen::Asked(request) => request.of(input).is_none_or(|request| holds(&mut state, request, None)),
                Seen::Answered(request, reply) => match (request.of(input), reply.of(output)) {
                    (Some(request), Some(reply)) => holds(&mut state, request, Some(reply)),
                    _ => true,
                },
                Seen::Told(_) => true,
            })
        }));
    }

    /// What the clauses `deliver(..)` ask of messages.
    pub fn deliveries(&self) -> Vec<Delivery<At, At>> {
        let delivery = |pair: &Pair| {
            let Pair { input, output, matches, times } = pair.clone();
            Delivery {
                message: Box::new(move |request: &At| (request.port == input).then_some(0)),
                got: Box::new(move |reply: &At| (reply.port == output).then_some(0)),
                matches: Box::new(move |request, reply| matches(request.value.any(), reply.value.any())),
                times,
                view: self.view(output),
            }
        };
        self.deliveries.iter().map(delivery).collect()
    }

    /// What is observed of an output.
    pub fn view(&self, port: usize) -> suki_runtime::client::check::View {
        use suki_runtime::client::check::View as Observed;
        let view = self.views.iter().find(|(of, _)| *of == port).map_or(View::Bag, |(_, view)| *view);
        match view {
            View::Sequence => Observed::Sequence,
            View::PerKey => Observed::PerKey,
            View::Bag => Observed::Bag,
            View::Set => Observed::Set,
            View::Lattice => Observed::Lattice,
        }
    }
}
