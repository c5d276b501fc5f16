// The types of `grammar/events.txt`. Both the analysis and rustc read this file.

use std::collections::{BTreeMap, BTreeSet};

#[derive(Clone, Copy, Debug)]
enum Event {
    Put(u64, u64),
    Get(u64, u64),
    Set(u64, u64),
    Report(u64, u64),
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
struct Stats {
    hits: u64,
    top: u64,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Out {
    Flag(bool),
    Number(u64),
    Small(u32),
    Pair(u64, u64),
    Both { flag: bool, number: u64 },
    Maybe(Option<u64>),
    Stats(Stats),
}

struct State {
    limit: u64,
    is_open: bool,
    tiers: Vec<u64>,
    total: u64,
    small: u32,
    capped: u64,
    low: u64,
    seen: bool,
    valid: bool,
    stats: Stats,
    own: BTreeMap<u64, u64>,
    marks: BTreeSet<u64>,
    due: BTreeSet<(u64, u64)>,
}

impl State {
    fn new() -> State {
        State {
            limit: 2,
            is_open: true,
            tiers: vec![1, 3],
            total: 0,
            small: 0,
            capped: 0,
            low: 9,
            seen: false,
            valid: true,
            stats: Stats::default(),
            own: BTreeMap::new(),
            marks: BTreeSet::new(),
            due: BTreeSet::new(),
        }
    }
}

/// The element of filters.
#[derive(Clone, Copy, Debug)]
struct Probe {
    a: u64,
    b: u64,
    real: f64,
    maybe: Option<u64>,
    event: Event,
}
