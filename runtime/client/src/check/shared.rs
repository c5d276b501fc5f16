//! Checks of what all clients see together: invariants, and messages that are delivered to several of them.

use super::observe::View;
use crate::limits::MESSAGES_MAX;
use rustc_hash::FxHashMap;
use std::collections::VecDeque;
use std::fmt::Debug;

/// An event at some client.
#[derive(Debug)]
pub enum Seen<'a, Q, R> {
    /// A request is sent for the first time.
    Asked(&'a Q),
    /// A request gets its first answer.
    Answered(&'a Q, &'a R),
    /// An element of an output arrives, whether or not it answers something.
    Told(&'a R),
}

/// Handles an event, and returns whether all is well.
type Holds<Q, R> = Box<dyn FnMut(Seen<'_, Q, R>) -> bool>;

/// The `invariant(..)` clause of a workload: a condition on the events at all clients, in the order in which they happen.
pub struct Invariant<Q, R> {
    name: &'static str,
    holds: Holds<Q, R>,
}

impl<Q, R> Invariant<Q, R> {
    /// A condition, with its name for reports. `holds` keeps what it has to know of earlier events.
    pub fn new(name: &'static str, holds: impl FnMut(Seen<'_, Q, R>) -> bool + 'static) -> Self {
        Self { name, holds: Box::new(holds) }
    }

    /// The same where events have other types, in which those of this condition are found.
    pub(crate) fn within<P: 'static, S: 'static>(
        mut self,
        request: fn(&P) -> &Q,
        reply: fn(&S) -> &R,
    ) -> Invariant<P, S>
    where
        Q: 'static,
        R: 'static,
    {
        Invariant::new(self.name, move |seen| {
            (self.holds)(match seen {
                Seen::Asked(asked) => Seen::Asked(request(asked)),
                Seen::Answered(asked, answer) => Seen::Answered(request(asked), reply(answer)),
                Seen::Told(told) => Seen::Told(reply(told)),
            })
        })
    }
}

/// The key of an element; none: the clause does not speak of it.
pub type KeyOf<T> = Box<dyn Fn(&T) -> Option<u64>>;
/// Whether a request and an element of an output belong together.
pub type Match<Q, R> = Box<dyn Fn(&Q, &R) -> bool>;

/// The `deliver(..)` clause of a workload.
pub struct Delivery<Q, R> {
    /// The key of a message; none: the request is no message of this clause. Messages without keys have all the same.
    pub message: KeyOf<Q>,
    /// The same of an element that clients get.
    pub got: KeyOf<R>,
    /// Whether an element delivers a message with the same key.
    pub matches: Match<Q, R>,
    /// How often each message is delivered to all clients together; none: at least once.
    pub times: Option<u32>,
    /// What is observed of the output.
    pub view: View,
}

impl<Q: 'static, R: 'static> Delivery<Q, R> {
    /// As [`Invariant::within`].
    pub(crate) fn within<P: 'static, S: 'static>(self, request: fn(&P) -> &Q, reply: fn(&S) -> &R) -> Delivery<P, S> {
        let Delivery { message, got, matches, times, view } = self;
        Delivery {
            message: Box::new(move |sent| message(request(sent))),
            got: Box::new(move |told| got(reply(told))),
            matches: Box::new(move |sent, told| matches(request(sent), reply(told))),
            times,
            view,
        }
    }
}

/// What is wrong.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Breach {
    /// An invariant does not hold.
    Invariant(String),
    /// An element delivers no message.
    Wrong(String),
    /// A message is delivered too often.
    Duplicated(String),
}

impl Breach {
    /// A description.
    pub fn into_why(self) -> String {
        match self {
            Breach::Invariant(why) | Breach::Wrong(why) | Breach::Duplicated(why) => why,
        }
    }
}

/// The state of all these checks.
pub struct Shared<Q, R> {
    invariants: Vec<Invariant<Q, R>>,
    deliveries: Vec<Messages<Q, R>>,
}

/// The messages of one clause.
struct Messages<Q, R> {
    rule: Delivery<Q, R>,
    by_key: FxHashMap<u64, VecDeque<Message<Q>>>,
    /// The keys of all messages that are remembered, oldest first.
    order: VecDeque<u64>,
    /// Whether messages have been forgotten: an element may then deliver one that is not known.
    has_forgotten: bool,
    /// Messages that are still to be delivered.
    open: usize,
}

struct Message<Q> {
    request: Q,
    got: u32,
}

impl<Q: Clone + Debug, R: Debug> Shared<Q, R> {
    /// Nothing has happened yet.
    pub fn new(invariants: Vec<Invariant<Q, R>>, deliveries: Vec<Delivery<Q, R>>) -> Self {
        let messages = |rule| Messages {
            rule,
            by_key: FxHashMap::default(),
            order: VecDeque::new(),
            has_forgotten: false,
            open: 0,
        };
        Self { invariants, deliveries: deliveries.into_iter().map(messages).collect() }
    }

    /// A client sends `request` for the first time.
    ///
    /// # Errors
    /// An invariant does not hold.
    #[inline]
    pub fn asked(&mut self, request: &Q) -> Result<(), Breach> {
        self.deliveries.iter_mut().for_each(|messages| messages.sent(request));
        self.hold(|| Seen::Asked(request))
    }

    /// A client gets the first answer to `request`.
    ///
    /// # Errors
    /// An invariant does not hold.
    #[inline]
    pub fn answered(&mut self, request: &Q, reply: &R) -> Result<(), Breach> {
        self.hold(|| Seen::Answered(request, reply))
    }

    /// A client gets `reply`.
    ///
    /// # Errors
    /// An invariant does not hold; or `reply` delivers nothing that was sent, or not once more.
    #[inline]
    pub fn told(&mut self, reply: &R) -> Result<(), Breach> {
        self.deliveries.iter_mut().try_for_each(|messages| messages.got(reply))?;
        self.hold(|| Seen::Told(reply))
    }

    /// Number of messages that are still to be delivered.
    pub fn undelivered(&self) -> usize {
        self.deliveries.iter().map(|messages| messages.open).sum()
    }

    /// One of them.
    pub fn example_undelivered(&self) -> Option<&Q> {
        let open = self.deliveries.iter().filter(|messages| messages.open > 0);
        open.filter_map(|messages| {
            let due = messages.rule.times.unwrap_or(1);
            let known = messages.order.iter().filter_map(|key| messages.by_key.get(key)).flatten();
            known.filter(|message| message.got < due).map(|message| &message.request).next()
        })
        .next()
    }

    #[inline]
    fn hold<'a>(&mut self, seen: impl Fn() -> Seen<'a, Q, R>) -> Result<(), Breach>
    where
        Q: 'a,
        R: 'a,
    {
        match self.invariants.iter_mut().find_map(|invariant| (!(invariant.holds)(seen())).then_some(invariant.name)) {
            None => Ok(()),
            Some(name) => Err(Breach::Invariant(format!("{name} does not hold after {}", words(&seen())))),
        }
    }
}

fn words<Q: Debug, R: Debug>(seen: &Seen<'_, Q, R>) -> String {
    match seen {
        Seen::Asked(request) => format!("the request {request:?}"),
        Seen::Answered(request, reply) => format!("the reply {reply:?} to {request:?}"),
        Seen::Told(reply) => format!("{reply:?}"),
    }
}

impl<Q: Clone + Debug, R: Debug> Messages<Q, R> {
    fn sent(&mut self, request: &Q) {
        let Some(key) = (self.rule.message)(request) else { return };
        self.by_key.entry(key).or_default().push_back(Message { request: request.clone(), got: 0 });
        self.order.push_back(key);
        self.open += 1;
        if self.order.len() > MESSAGES_MAX {
            self.forget();
        }
    }

    /// Forgets the oldest message. If it has not been delivered by now, it counts as lost.
    fn forget(&mut self) {
        let Some(key) = self.order.pop_front() else { return };
        if let Some(messages) = self.by_key.get_mut(&key) {
            messages.pop_front();
            if messages.is_empty() {
                self.by_key.remove(&key);
            }
        }
        self.has_forgotten = true;
    }

    fn got(&mut self, reply: &R) -> Result<(), Breach> {
        let Some(key) = (self.rule.got)(reply) else { return Ok(()) };
        let (times, matches) = (self.rule.times, &self.rule.matches);
        let known = self.by_key.get_mut(&key).into_iter().flatten();
        let mut delivered = known.filter(|message| matches(&message.request, reply)).peekable();
        if delivered.peek().is_none() {
            let wrong = || Breach::Wrong(format!("{reply:?} does not match anything that a client sent"));
            return if self.has_forgotten { Ok(()) } else { Err(wrong()) };
        }
        // Equal messages are delivered one after the other.
        let Some(message) = delivered.find(|message| times.is_none_or(|times| message.got < times)) else {
            let times = times.unwrap_or(0);
            let too_often = || Breach::Duplicated(format!("{reply:?} was delivered more than {times} times"));
            return if self.rule.view.counts() { Err(too_often()) } else { Ok(()) };
        };
        message.got += 1;
        if message.got == times.unwrap_or(1) {
            self.open -= 1;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeMap;

    /// Messages and what is got of them are numbers; below 100 they are no messages.
    fn deliveries(times: Option<u32>, view: View) -> Shared<u64, u64> {
        let message = Box::new(|request: &u64| (*request >= 100).then_some(request % 2));
        let (got, matches) = (Box::new(|reply: &u64| Some(reply % 2)), Box::new(|one: &u64, other: &u64| one == other));
        Shared::new(Vec::new(), vec![Delivery { message, got, matches, times, view }])
    }

    #[test]
    fn messages_are_delivered_as_often_as_is_said() {
        let check = |times, view, got: &[u64], expect: &[&str], open: usize| {
            let mut shared = deliveries(times, view);
            [5, 100, 102].iter().for_each(|request| assert_eq!(shared.asked(request), Ok(())));
            let word = |reply: &u64| match shared.told(reply) {
                Ok(()) => "right",
                Err(Breach::Wrong(_)) => "wrong",
                Err(Breach::Duplicated(_)) => "duplicated",
                Err(Breach::Invariant(_)) => "invariant",
            };
            assert_eq!(got.iter().map(word).collect::<Vec<_>>(), expect, "{got:?}");
            assert_eq!(shared.undelivered(), open, "{got:?}");
        };
        check(None, View::Bag, &[100, 100, 100, 104], &["right", "right", "right", "wrong"], 1);
        check(Some(2), View::Bag, &[100, 100, 100, 102], &["right", "right", "duplicated", "right"], 1);
        check(Some(2), View::Set, &[100, 100, 100, 102, 102], &["right"; 5], 0);
        check(None, View::Bag, &[5], &["wrong"], 2);
    }

    #[test]
    fn what_is_not_delivered_is_shown() {
        let mut shared = deliveries(Some(1), View::Bag);
        [100, 101, 103].iter().for_each(|request| assert_eq!(shared.asked(request), Ok(())));
        let _ = (shared.told(&100), shared.told(&101));
        assert_eq!((shared.undelivered(), shared.example_undelivered()), (1, Some(&103)));
    }

    #[test]
    fn invariants_see_all_clients_in_one_order() {
        // A lock is held from the answer that grants it until its holder asks to release it.
        let mut holders: BTreeMap<u64, u64> = BTreeMap::new();
        let held_by_one = Invariant::new("`held`", move |seen: Seen<'_, (u64, bool), bool>| match seen {
            Seen::Asked((lock, false)) => holders.remove(lock).is_none_or(|_| true),
            Seen::Answered((lock, true), true) => holders.insert(*lock, 0).is_none(),
            _ => true,
        });
        let mut shared = Shared::new(vec![held_by_one], Vec::new());
        assert_eq!(shared.answered(&(1, true), &true), Ok(()));
        assert_eq!(shared.answered(&(1, true), &false), Ok(()));
        assert_eq!(shared.asked(&(1, false)), Ok(()));
        assert_eq!(shared.answered(&(1, true), &true), Ok(()));
        let why = "`held` does not hold after the reply true to (1, true)";
        assert_eq!(shared.answered(&(1, true), &true), Err(Breach::Invariant(why.into())));
    }
}
