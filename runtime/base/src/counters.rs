//! The counters of a process.

use crate::wire::hello::Refusal;
use serde::{Deserialize, Serialize};

/// Messages on one channel of this process.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Traffic {
    /// Messages that came in.
    pub messages_in: u64,
    /// Their bytes, with headers.
    pub bytes_in: u64,
    /// Messages that went out; a broadcast counts once for each receiver.
    pub messages_out: u64,
    /// Their bytes, with headers.
    pub bytes_out: u64,
}

/// All counters of a process.
#[derive(Clone, Debug, Default)]
pub struct Counters {
    /// By channel.
    pub channels: Vec<Traffic>,
    /// Successful reads from connections.
    pub reads: u64,
    /// Their bytes.
    pub read_bytes: u64,
    /// Successful writes to connections.
    pub writes: u64,
    /// Their bytes.
    pub written_bytes: u64,
    /// Turns.
    pub turns: u64,
    /// Writes to logs, each followed by a sync.
    pub syncs: u64,
    /// Messages for peers that have failed or clients that are gone, and losses on lossy channels.
    pub dropped: u64,
    /// Connections closed because of invalid frames or messages.
    pub bad_frames: u64,
    /// Connections closed because a frame or hello took too long.
    pub slow: u64,
    /// Connections closed because there were too many, or too many large frames at the same time.
    pub crowded: u64,
    /// Connections closed because the client did not read its replies.
    pub clients_overflowed: u64,
    /// Refused handshakes, by [`Refusal::ALL`].
    pub refused: [u64; Refusal::ALL.len()],
    /// Reconnections to peers.
    pub reconnects: u64,
    /// Peers declared failed.
    pub crashed: u64,
    /// Elements whose key contradicts a `#[unique]` fact.
    pub false_facts: u64,
}

impl Counters {
    /// All zero.
    pub fn new(channels: usize) -> Self {
        Counters { channels: vec![Traffic::default(); channels], ..Counters::default() }
    }

    /// Counts a refused handshake.
    pub fn refuse(&mut self, refusal: Refusal) {
        if let Some(at) = Refusal::ALL.iter().position(|one| *one == refusal) {
            self.refused[at] += 1;
        }
    }
}

/// The work that a process has done since its state was created.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Progress {
    /// Whether all of its files and epochs have ended, and all of its output is published.
    pub is_finished: bool,
    /// Rows read from files.
    pub rows: u64,
    /// Epochs completed.
    pub epochs: u64,
    /// Rounds completed.
    pub rounds: u64,
    /// Elements that came too late for their window.
    pub late: u64,
    /// Whether a `window` has ended with a watermark that most of its elements contradict.
    #[serde(default)]
    pub has_wrong_watermark: bool,
    /// Elements that cycles still deferred when the limit of windows after the end of the input was reached.
    #[serde(default)]
    pub abandoned: u64,
}

/// The label of each entry of [`Refusal::ALL`] in metrics. Dashboards match on these, so they do not follow the log messages.
pub const REFUSAL_LABELS: [&str; Refusal::ALL.len()] = [
    "it speaks another protocol",
    "it speaks another version of the protocol",
    "it runs another plan",
    "it looks for another process",
    "it has no channel with this process",
    "it is another incarnation of a process already met",
    "it has been declared crashed",
    "it goes on where nothing was sent",
    "there are too many connections",
    "the process is stopping",
    "the connecting side has shown no certificate: it needs `--tls`",
    "the connecting side has shown the certificate of somebody else",
    "the connecting side speaks TLS, and the other was started without `--tls`",
    "a certificate is missing or not valid",
    "it is at another stage of a change of plans",
];

impl Refusal {
    /// Returns the label under which metrics and `/counters` count this refusal.
    pub fn label(self) -> &'static str {
        Refusal::ALL.iter().position(|other| *other == self).map_or("", |at| REFUSAL_LABELS[at])
    }
}
