//! Reads the counters of a process over HTTP.

use crate::Error;
use std::io::ErrorKind;
use std::net::{SocketAddr, TcpStream};
use std::time::Duration;

/// A busy process with a small quota may take a while to answer.
const ANSWER_WITHIN: Duration = Duration::from_secs(5);

/// Counters of reads and writes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct Counters {
    /// System calls that brought bytes.
    pub reads: u64,
    /// System calls that took bytes.
    pub writes: u64,
    /// Bytes read.
    pub read_bytes: u64,
    /// Bytes written.
    pub written_bytes: u64,
    /// Messages received, over all channels.
    pub messages_in: u64,
    /// Messages sent, over all channels.
    pub messages_out: u64,
    /// Peers that have no connection at present.
    pub peers_missing: u64,
}

impl Counters {
    /// Reads the text format of Prometheus.
    ///
    /// ```
    /// use suki_benches::metrics::Counters;
    /// let text = "# TYPE suki_reads_total counter\nsuki_reads_total 7\n\
    ///             suki_channel_messages_in_total{channel=\"a\"} 2\nsuki_channel_messages_in_total{channel=\"b c\"} 3\n";
    /// let counters = Counters::parse(text);
    /// assert_eq!((counters.reads, counters.messages_in, counters.writes), (7, 5, 0));
    /// ```
    #[must_use]
    pub fn parse(text: &str) -> Self {
        let mut counters = Counters::default();
        for line in text.lines().filter(|line| !line.starts_with('#')) {
            let Some((metric, value)) = line.rsplit_once(' ') else { continue };
            let name = metric.split('{').next().unwrap_or(metric);
            let (Some(counter), Ok(value)) = (counters.by_name(name), value.parse::<u64>()) else { continue };
            *counter += value;
        }
        counters
    }

    fn by_name(&mut self, name: &str) -> Option<&mut u64> {
        match name {
            "suki_reads_total" => Some(&mut self.reads),
            "suki_writes_total" => Some(&mut self.writes),
            "suki_read_bytes_total" => Some(&mut self.read_bytes),
            "suki_written_bytes_total" => Some(&mut self.written_bytes),
            "suki_channel_messages_in_total" => Some(&mut self.messages_in),
            "suki_channel_messages_out_total" => Some(&mut self.messages_out),
            "suki_peers_missing" => Some(&mut self.peers_missing),
            _ => None,
        }
    }

    /// The difference since `before`.
    #[must_use]
    pub fn since(&self, before: &Counters) -> Counters {
        Counters {
            reads: self.reads.saturating_sub(before.reads),
            writes: self.writes.saturating_sub(before.writes),
            read_bytes: self.read_bytes.saturating_sub(before.read_bytes),
            written_bytes: self.written_bytes.saturating_sub(before.written_bytes),
            messages_in: self.messages_in.saturating_sub(before.messages_in),
            messages_out: self.messages_out.saturating_sub(before.messages_out),
            peers_missing: self.peers_missing,
        }
    }
}

/// Requests the counters of the process `name`.
///
/// # Errors
/// It does not answer.
pub fn ask(name: &str, address: SocketAddr) -> Result<Counters, Error> {
    let ask = || -> std::io::Result<String> {
        let stream = TcpStream::connect_timeout(&address, ANSWER_WITHIN)?;
        stream.set_read_timeout(Some(ANSWER_WITHIN))?;
        suki_supervisor::admin::get(stream, "/metrics")
    };
    let body = ask().map_err(|error| match error.kind() {
        // A read timeout is reported like missing data.
        ErrorKind::WouldBlock | ErrorKind::TimedOut => Error::Silent { name: name.into(), within: ANSWER_WITHIN },
        _ => Error::Ended { name: name.into(), how: error.to_string() },
    })?;
    Ok(Counters::parse(&body))
}
