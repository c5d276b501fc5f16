//! Observable events, and their text form.

use crate::{Store, Value, ValueId};

/// An observable event.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Event {
    /// A client sends an element.
    In {
        /// The client.
        client: u32,
        /// The input's name.
        port: String,
        /// The element.
        element: ValueId,
    },
    /// A client receives an element; for a lattice, the join so far.
    Out {
        /// The output's name.
        port: String,
        /// A pair of the client and what it receives.
        element: ValueId,
    },
    /// A member of a location stops.
    Crash {
        /// The location's name.
        location: String,
        /// The member.
        member: u32,
    },
    /// A stopped member restarts with the contents of its disk.
    Restart {
        /// The location's name.
        location: String,
        /// The member.
        member: u32,
    },
}

impl Event {
    /// One line: `c0 > requests: 7`, `c0 < replies: 7`, `crash acceptors[1]`, `restart acceptors[1]`.
    pub fn line(&self, store: &Store) -> String {
        self.format(store, |value| value.to_string())
    }

    /// The same, with long lists abbreviated.
    pub(crate) fn short_line(&self, store: &Store) -> String {
        self.format(store, |value| format!("{value:#}"))
    }

    fn format(&self, store: &Store, words: impl Fn(&Value) -> String) -> String {
        match self {
            Event::In { client, port, element } => format!("c{client} > {port}: {}", words(&store.value(*element))),
            Event::Out { port, element } => {
                let client = store.as_number(store.component(*element, 0));
                format!("c{client} < {port}: {}", words(&store.value(store.component(*element, 1))))
            }
            Event::Crash { location, member } => format!("crash {location}[{member}]"),
            Event::Restart { location, member } => format!("restart {location}[{member}]"),
        }
    }
}
