//! Formats the counters: for Prometheus, and as one JSON object.

use crate::counters::Progress;
use crate::counters::REFUSAL_LABELS;
use crate::cpu_time::process_cpu_ns;
use crate::log::escape;
use crate::net::{Net, Peer, State};
use crate::profile;
use crate::status::{DIVERGED, Status};
use crate::tls::Tls;
use std::fmt::{Display, Write as _};

/// A monotonic counter: name, description, value.
type Total = (&'static str, &'static str, u64);

fn totals(net: &Net) -> [Total; 15] {
    let counters = &net.cx.counters;
    [
        ("cpu_ns", "CPU time of the process", process_cpu_ns()),
        ("turns", "iterations of the event loop", counters.turns),
        ("reads", "successful reads from connections", counters.reads),
        ("read_bytes", "bytes read from connections", counters.read_bytes),
        ("writes", "successful writes to connections", counters.writes),
        ("written_bytes", "bytes written to connections", counters.written_bytes),
        ("syncs", "writes to logs, each synced", counters.syncs),
        ("dropped", "messages dropped because the peer crashed or the client disconnected", counters.dropped),
        ("bad_frames", "connections closed because of a malformed message", counters.bad_frames),
        ("slow", "connections closed because a handshake or frame timed out", counters.slow),
        ("crowded", "connections closed because of too many connections or large frames", counters.crowded),
        ("clients_overflowed", "connections closed because their client did not read", counters.clients_overflowed),
        ("reconnects", "reconnections to peers", counters.reconnects),
        ("crashed", "peers declared crashed", counters.crashed),
        ("false_facts", "elements whose key contradicts a #[unique] fact", counters.false_facts),
    ]
}

/// Returns the counters of a process with scopes.
fn epoch_totals(Progress { rows, epochs, rounds, late, .. }: Progress) -> [Total; 4] {
    [
        ("rows_read", "rows read from files that feed an epoch", rows),
        ("epochs", "epochs completed", epochs),
        ("rounds", "rounds of loops completed", rounds),
        ("late_elements", "elements that came too late for their window", late),
    ]
}

/// Current values.
fn gauges(net: &Net) -> [(&'static str, &'static str, u64); 4] {
    let missing = net.peers.missing().count() as u64;
    let connected = net.clients.all().filter(|client| client.queue.connection.is_some()).count() as u64;
    [
        ("clients", "clients with a connection or a session", net.clients.len() as u64),
        ("clients_connected", "clients with a connection", connected),
        ("peers_missing", "disconnected peers", missing),
        (
            "family_stands",
            "whether all sessions in the fault domain are established",
            u64::from(net.peers.domain_stands()),
        ),
    ]
}

/// The counters of each channel.
fn traffic(net: &Net) -> impl Iterator<Item = (&'static str, [(&'static str, u64); 4])> {
    net.cx.plan.channels.iter().zip(&net.cx.counters.channels).map(|(channel, traffic)| {
        let numbers = [
            ("messages_in", traffic.messages_in),
            ("bytes_in", traffic.bytes_in),
            ("messages_out", traffic.messages_out),
            ("bytes_out", traffic.bytes_out),
        ];
        (channel.name, numbers)
    })
}

/// The peers with a session, and the lengths of their queues.
fn queues(net: &Net) -> impl Iterator<Item = (&Peer, [(&'static str, usize); 2])> {
    let outbox = |peer: &Peer| (peer.queue.outbox.unwritten_bytes(), peer.queue.outbox.kept_bytes());
    net.peers.iter().filter(|peer| peer.wanted()).map(move |peer| {
        let (unwritten, kept) = outbox(peer);
        (peer, [("queued_bytes", unwritten), ("kept_bytes", kept)])
    })
}

/// In the text format of Prometheus.
pub fn prometheus(net: &Net, tls: Option<&Tls>) -> String {
    let mut out = String::new();
    for (name, help, value) in totals(net) {
        let _ = writeln!(out, "# HELP suki_{name}_total {help}\n# TYPE suki_{name}_total counter");
        let _ = writeln!(out, "suki_{name}_total {value}");
    }
    let Status { is_leader, applied, .. } = Status::here();
    let leads = is_leader.map(|is_leader| ("leader", "whether it leads a replicated log", u64::from(is_leader)));
    let applied = applied.map(|count| ("applied_commands", "commands of replicated logs in its state", count));
    let diverged = DIVERGED.get().map(|count| ("diverged_shards", "shards that differ at another replica", count));
    let expiry =
        tls.map(|tls| ("certificate_expiry_timestamp_seconds", "when its certificate expires", tls.expiry_s()));
    let readiness = [
        ("ready", "whether /ready succeeds", u64::from(net.members.obstacle(&net.cx, &net.peers).is_none())),
        (
            "sync_wait_seconds",
            "time for which the current write has waited for the disk",
            net.cx.readiness.sync_wait_s(),
        ),
    ];
    for (name, help, value) in
        gauges(net).into_iter().chain(readiness).chain(leads).chain(applied).chain(diverged).chain(expiry)
    {
        let _ = writeln!(out, "# HELP suki_{name} {help}\n# TYPE suki_{name} gauge\nsuki_{name} {value}");
    }
    for (name, help, value) in net.scopes.progress.into_iter().flat_map(epoch_totals) {
        let _ = writeln!(
            out,
            "# HELP suki_{name}_total {help}\n# TYPE suki_{name}_total counter\nsuki_{name}_total {value}"
        );
    }
    crate::service_metrics::write(&mut out);
    let channels = traffic(net).map(|(channel, numbers)| (escape(channel), numbers));
    out.push_str(&labelled(channels, "channel", "counter", "_total"));
    let peers = queues(net).map(|(peer, numbers)| (escape(&peer.name), numbers));
    out.push_str(&labelled(peers, "peer", "gauge", ""));
    out.push_str("# TYPE suki_hellos_refused_total counter\n");
    for (refusal, count) in refusals(net) {
        let _ = writeln!(out, "suki_hellos_refused_total{{why=\"{refusal}\"}} {count}");
    }
    out
}

/// Formats one metric of this `kind` for each number, with a line for each value of `label`.
fn labelled<const N: usize, V: Display>(
    rows: impl Iterator<Item = (String, [(&'static str, V); N])>,
    label: &str,
    kind: &str,
    suffix: &str,
) -> String {
    let (rows, mut out): (Vec<_>, _) = (rows.collect(), String::new());
    for at in 0..N {
        for (row, (value, numbers)) in rows.iter().enumerate() {
            let (name, number) = &numbers[at];
            if row == 0 {
                let _ = writeln!(out, "# TYPE suki_{label}_{name}{suffix} {kind}");
            }
            let _ = writeln!(out, "suki_{label}_{name}{suffix}{{{label}=\"{value}\"}} {number}");
        }
    }
    out
}

/// As one JSON object.
pub fn json(net: &Net) -> String {
    let mut out = format!("{{\"process\":\"{}\"", escape(&net.cx.plan.name(net.cx.me)));
    for (name, _, value) in totals(net).into_iter().chain(gauges(net)) {
        let _ = write!(out, ",\"{name}\":{value}");
    }
    let channels = traffic(net).map(|(channel, numbers)| {
        let numbers = numbers.map(|(name, value)| format!(",\"{name}\":{value}")).concat();
        format!("{{\"name\":\"{}\"{numbers}}}", escape(channel))
    });
    let _ = write!(out, ",\"channels\":[{}]", channels.collect::<Vec<_>>().join(","));
    let peers = queues(net).map(|(peer, numbers)| {
        let state = match peer.state() {
            State::Disconnected => "away",
            State::Connected => "here",
            State::Failed => "crashed",
        };
        let numbers = numbers.map(|(name, value)| format!(",\"{name}\":{value}")).concat();
        format!("{{\"name\":\"{}\",\"state\":\"{state}\"{numbers}}}", escape(&peer.name))
    });
    let _ = write!(out, ",\"peers\":[{}]", peers.collect::<Vec<_>>().join(","));
    let refused = refusals(net).map(|(refusal, count)| format!("\"{refusal}\":{count}"));
    let _ = write!(out, ",\"hellos_refused\":{{{}}}", refused.collect::<Vec<_>>().join(","));
    if let Some(progress) = net.scopes.progress.and_then(|progress| serde_json::to_string(&progress).ok()) {
        let _ = write!(out, ",\"progress\":{progress}");
    }
    let _ = write!(out, ",\"streams\":{}", by_number(profile::counted()));
    let _ = write!(out, ",\"operators_ns\":{}", by_number(profile::taken_ns()));
    let _ = write!(out, ",\"operators_turns\":{}}}", by_number(profile::turns()));
    out
}

fn by_number(sums: impl Iterator<Item = (usize, u64)>) -> String {
    let sums = sums.map(|(number, sum)| format!("\"{number}\":{sum}"));
    format!("{{{}}}", sums.collect::<Vec<_>>().join(","))
}

/// Whether all peers are connected, and which ones are missing.
pub fn health(net: &Net) -> (bool, String) {
    let missing: Vec<String> = net.peers.missing().map(|peer| format!("\"{}\"", escape(&peer.name))).collect();
    let ready = missing.is_empty() && !net.cx.stopping;
    let text = format!("{{\"ready\":{ready},\"stopping\":{},\"missing\":[{}]}}", net.cx.stopping, missing.join(","));
    (ready, text)
}

fn refusals(net: &Net) -> impl Iterator<Item = (&'static str, u64)> {
    REFUSAL_LABELS.into_iter().zip(net.cx.counters.refused)
}
