//! Finds the bytes that wait in the kernel for a process to read them.

use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::fs;

/// The local and the remote address of a socket, as the kernel prints them.
type Ends = (String, String);

/// The queues of the TCP sockets of one host.
#[derive(Serialize, Deserialize)]
pub(crate) struct Queues {
    /// Each socket that has bytes to send, with their number.
    unsent: Vec<(Ends, u64)>,
    /// The sockets of each process, with the bytes that they have received.
    processes: Vec<Vec<(Ends, u64)>>,
}

impl Queues {
    /// Reads the queues of this host, and the sockets of some processes. There are none if the system does not list them.
    pub fn read(pids: impl Iterator<Item = u32>) -> Self {
        let tables = ["/proc/net/tcp", "/proc/net/tcp6"].map(|path| fs::read_to_string(path).unwrap_or_default());
        Self::parse(&tables.concat(), pids.map(sockets))
    }

    fn parse(table: &str, inodes: impl Iterator<Item = BTreeSet<String>>) -> Self {
        let row = |line| {
            let [_, local, remote, _, queues, _, _, _, _, inode, ..] = Vec::from_iter(str::split_whitespace(line))[..]
            else {
                return None;
            };
            let [unsent, unread] =
                <[&str; 2]>::from(queues.split_once(':')?).map(|bytes| u64::from_str_radix(bytes, 16).ok());
            Some(((local.to_string(), remote.to_string()), inode, unsent?, unread?))
        };
        let rows = Vec::from_iter(table.lines().filter_map(row));
        let of_process = |inodes: BTreeSet<String>| {
            rows.iter()
                .filter(|(_, inode, ..)| inodes.contains(*inode))
                .map(|(ends, .., unread)| (ends.clone(), *unread))
                .collect()
        };
        let unsent =
            rows.iter().filter(|(.., unsent, _)| *unsent > 0).map(|(ends, _, unsent, _)| (ends.clone(), *unsent));
        Self { unsent: unsent.collect(), processes: inodes.map(of_process).collect() }
    }

    /// Returns for each process the bytes in its sockets and in the send queues of their other ends, which are on any of the `hosts`.
    pub(crate) fn unread_bytes<'a>(&self, hosts: impl IntoIterator<Item = &'a Queues>) -> Vec<u64> {
        let unsent = hosts.into_iter().flat_map(|host| &host.unsent);
        let unsent = BTreeMap::from_iter(unsent.map(|((local, remote), bytes)| ((remote, local), *bytes)));
        let waiting = |((local, remote), unread): &(Ends, u64)| unread + unsent.get(&(local, remote)).unwrap_or(&0);
        self.processes.iter().map(|sockets| sockets.iter().map(waiting).sum()).collect()
    }
}

/// Lists the inodes of the sockets of a process.
fn sockets(pid: u32) -> BTreeSet<String> {
    let files = fs::read_dir(format!("/proc/{pid}/fd")).into_iter().flatten().flatten();
    let targets = files.filter_map(|file| fs::read_link(file.path()).ok());
    targets.filter_map(|it| Some(it.to_str()?.strip_prefix("socket:[")?.strip_suffix(']')?.to_string())).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::io::Write;
    use std::net::{TcpListener, TcpStream};

    #[test]
    fn a_send_queue_counts_for_the_receiver_on_another_host() {
        let hosts = [
            "0: 0100000A:1000 0200000A:2000 01 00000000:00000100 00:00000000 00000000 0 0 71 1",
            "0: 0200000A:2000 0100000A:1000 01 00000020:00000003 00:00000000 00000000 0 0 71 1",
        ];
        let hosts = hosts.map(|table| Queues::parse(table, [BTreeSet::from(["71".into()])].into_iter()));
        assert_eq!(hosts.each_ref().map(|host| host.unread_bytes(&hosts)), [[0x120], [3]]);
    }

    #[test]
    #[cfg(target_os = "linux")]
    fn bytes_that_this_process_has_not_read_are_found() {
        let listener = TcpListener::bind("127.0.0.1:0").expect("a port is free");
        let mut sender = TcpStream::connect(listener.local_addr().expect("it is bound")).expect("it listens");
        let _receiver = listener.accept().expect("there is a connection");
        sender.write_all(&[0; 10_000]).expect("it fits the buffers");
        let queues = Queues::read([std::process::id()].into_iter());
        assert!(queues.unread_bytes([&queues])[0] >= 10_000);
    }
}
