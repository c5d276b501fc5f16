//! The oracles: laws that the requests and replies of one simulation must satisfy.
//!
//! Every write carries a bit of its own, and a store answers a read with the sum of the writes that it has applied. A reply therefore
//! shows exactly which writes it has seen, whatever operators the store consists of.

/// The number of clients that request IDs distinguish.
pub const CLIENTS: u64 = 4;

/// The properties of programs whose replies cannot be compared across migrations.
pub const NOT_MIGRATED: [&str; 5] = ["epoch", "reshaped", "members", "unsaved", "plan-dependent"];

/// A request or reply. The ID of a request is `2 * (CLIENTS * sequence number + client)`, plus 1 for a write.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Row {
    pub client: u64,
    pub id: u64,
    pub key: u64,
    pub value: u64,
}

impl Row {
    /// Creates request `number` of a client, if there is a bit left for it.
    pub fn request(client: u64, number: u64, key: u64, is_write: bool) -> Option<Row> {
        let (bit, write) = (CLIENTS * number + client, u64::from(is_write));
        (bit < 64).then(|| Row { client, id: 2 * bit + write, key, value: write << bit })
    }

    pub fn is_write(&self) -> bool {
        self.id % 2 == 1
    }
}

/// An event that a client observes.
#[derive(Clone, Copy, Debug)]
pub enum Event {
    Request(Row),
    Reply(Row),
}

/// A request with its first reply. Times are positions in the history.
struct Call {
    request: Row,
    sent: usize,
    reply: Option<(usize, Row)>,
}

impl Call {
    /// Returns the writes that this call has made or read.
    fn writes(&self) -> u64 {
        self.reply.filter(|_| !self.request.is_write()).map_or(self.request.value, |(_, reply)| reply.value)
    }

    fn sees(&self, other: &Call) -> bool {
        other.writes() & !self.writes() == 0
    }

    fn follows_in_time(&self, other: &Call) -> bool {
        other.reply.is_some_and(|(at, _)| at < self.sent)
    }

    fn follows_at_client(&self, other: &Call) -> bool {
        other.request.client == self.request.client && other.sent < self.sent
    }

    /// A lazy member puts its generation into the key of a reply.
    fn follows_restart(&self, other: &Call) -> bool {
        self.reply.zip(other.reply).is_some_and(|((_, own), (_, other))| other.key < own.key)
    }
}

/// A condition on an answered read, given the writes and the reads of the same state.
type Law = fn(&Call, &[&Call], &[&Call]) -> bool;

const LAWS: [(&str, Law); 9] = [
    ("only-written", |read, writes, _| read.writes() & !writes.iter().map(|write| write.writes()).sum::<u64>() == 0),
    ("conserved", |read, _, _| read.writes() == 0),
    ("acknowledged", |read, writes, _| writes.iter().all(|write| !read.follows_in_time(write) || read.sees(write))),
    ("durable", |read, writes, _| writes.iter().all(|write| !read.follows_restart(write) || read.sees(write))),
    ("own-writes", |read, writes, _| writes.iter().all(|write| !read.follows_at_client(write) || read.sees(write))),
    ("never-stale", |read, _, reads| reads.iter().all(|other| !read.follows_in_time(other) || read.sees(other))),
    ("monotonic", |read, _, reads| reads.iter().all(|other| !read.follows_at_client(other) || read.sees(other))),
    ("one-order", |read, _, reads| reads.iter().all(|other| read.sees(other) || other.sees(read))),
    ("prefix", |read, writes, _| {
        let mut seen = writes.iter().filter(|write| read.sees(write));
        seen.all(|later| writes.iter().all(|write| !later.follows_at_client(write) || read.sees(write)))
    }),
];

/// Returns the replies of a history with their positions.
pub fn replies(history: &[Event]) -> impl Iterator<Item = (usize, Row)> {
    history
        .iter()
        .enumerate()
        .filter_map(|(at, event)| if let Event::Reply(row) = event { Some((at, *row)) } else { None })
}

/// Checks the laws that a program `has`. An error begins with the name of the law.
pub fn check(history: &[Event], has: &dyn Fn(&str) -> bool) -> Result<(), String> {
    let mut calls = Vec::new();
    for (sent, event) in history.iter().enumerate() {
        let Event::Request(request) = *event else { continue };
        let answers: Vec<_> = replies(history).filter(|(_, reply)| reply.id == request.id).collect();
        if has("answered") && !request.is_write() && answers.len() != 1 {
            return Err(format!("answered: {request:?} has {} replies", answers.len()));
        }
        if has("balanced") && answers.iter().fold(0, |sum, (_, reply)| sum ^ reply.value) != 0 {
            return Err(format!("balanced: the replies to {request:?} do not cancel out"));
        }
        calls.push(Call { request, sent, reply: answers.first().copied() });
    }
    for client in (0..CLIENTS).filter(|_| has("in-order")) {
        if !replies(history).filter(|(_, reply)| reply.client == client).is_sorted_by_key(|(_, reply)| reply.id) {
            return Err(format!("in-order: the replies of client {client} are reordered"));
        }
    }
    let (laws, is_shared) = (Vec::from_iter(LAWS.iter().filter(|(name, _)| has(name))), has("shared"));
    for read in calls.iter().filter(|call| !call.request.is_write() && call.reply.is_some()) {
        let related = calls.iter().filter(|call| is_shared || call.request.key == read.request.key);
        let (writes, reads): (Vec<_>, Vec<_>) = related.partition(|call| call.request.is_write());
        if let Some((name, _)) = laws.iter().find(|(_, holds)| !holds(read, &writes, &reads)) {
            return Err(format!("{name}: {:?} reads {:#b}", read.request, read.writes()));
        }
    }
    Ok(())
}

#[test]
fn each_law_rejects_its_anomaly_and_accepts_the_repaired_history() {
    let row = |client, number, is_write| Row::request(client, number, 0, is_write).expect("the number is small");
    let [first, second, read, again] = [row(0, 0, true), row(0, 1, true), row(0, 2, false), row(0, 3, false)];
    let history = |values: [u64; 2]| {
        let replies =
            [first, second, Row { value: values[0], key: 1, ..read }, Row { value: values[1], key: 1, ..again }];
        let calls = [first, second, read, again].into_iter().zip(replies);
        Vec::from_iter(calls.flat_map(|(request, reply)| [Event::Request(request), Event::Reply(reply)]))
    };
    let (one, two, both) = (first.value, second.value, first.value + second.value);
    let (complete, mut reordered) = (history([both; 2]), history([both; 2]));
    reordered.swap(5, 7);
    for (law, wrong, right) in [
        ("only-written", history([2, both]), &complete),
        ("conserved", history([0, one]), &history([0, 0])),
        ("balanced", complete[..2].to_vec(), &vec![complete[0], complete[1], complete[1]]),
        ("acknowledged", history([one, both]), &complete),
        ("durable", history([one, both]), &complete),
        ("own-writes", history([one, both]), &complete),
        ("never-stale", history([both, one]), &history([one, both])),
        ("monotonic", history([both, one]), &history([one, both])),
        ("one-order", history([one, two]), &history([both, one])),
        ("prefix", history([two, both]), &history([one, both])),
        ("answered", complete[..7].to_vec(), &complete),
        ("in-order", reordered, &complete),
    ] {
        assert!(check(&wrong, &|name| name == law).is_err_and(|error| error.starts_with(law)), "{law}");
        assert_eq!(check(right, &|name| name == law), Ok(()));
    }
}
