//! Finds the bytes that wait in the kernel for a process to read them.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;

/// Returns for each process the bytes in its TCP sockets and in the send queues of their other ends.
///
/// The result is zero where the system does not list the queues.
pub(crate) fn unread_bytes(pids: impl Iterator<Item = u32>) -> Vec<u64> {
    let table = fs::read_to_string("/proc/net/tcp").unwrap_or_default();
    let unread = unread_by_inode(&table);
    pids.map(|pid| sockets(pid).iter().filter_map(|inode| unread.get(inode.as_str())).sum()).collect()
}

/// Lists the inodes of the sockets of a process.
fn sockets(pid: u32) -> BTreeSet<String> {
    let files = fs::read_dir(format!("/proc/{pid}/fd")).into_iter().flatten().flatten();
    let targets = files.filter_map(|file| fs::read_link(file.path()).ok());
    targets.filter_map(|it| Some(it.to_str()?.strip_prefix("socket:[")?.strip_suffix(']')?.to_string())).collect()
}

/// Reads the kernel's table of sockets, which has both ends of each connection on loopback.
fn unread_by_inode(table: &str) -> BTreeMap<&str, u64> {
    let row = |line| {
        let [_, local, remote, _, queues, _, _, _, _, inode, ..] = Vec::from_iter(str::split_whitespace(line))[..]
        else {
            return None;
        };
        let (unsent, unread) = queues.split_once(':')?;
        Some(((local, remote), (inode, u64::from_str_radix(unsent, 16).ok()?, u64::from_str_radix(unread, 16).ok()?)))
    };
    let rows: BTreeMap<_, _> = table.lines().filter_map(row).collect();
    let unsent_to = |(local, remote)| rows.get(&(remote, local)).map_or(0, |(_, unsent, _)| *unsent);
    rows.iter().map(|(ends, (inode, _, unread))| (*inode, unread + unsent_to(*ends))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::io::Write;
    use std::net::{TcpListener, TcpStream};

    #[test]
    fn a_send_queue_counts_for_the_receiver() {
        let table = "sl local_address rem_address st tx_queue rx_queue tr tm->when retrnsmt uid timeout inode\n\
                     0: 0100007F:1000 0100007F:2000 01 00000000:00000100 00:00000000 00000000 0 0 71 1\n\
                     1: 0100007F:2000 0100007F:1000 01 00000020:00000003 00:00000000 00000000 0 0 72 1";
        assert_eq!(unread_by_inode(table), BTreeMap::from([("71", 0x120), ("72", 3)]));
    }

    #[test]
    #[cfg(target_os = "linux")]
    fn bytes_that_this_process_has_not_read_are_found() {
        let listener = TcpListener::bind("127.0.0.1:0").expect("a port is free");
        let mut sender = TcpStream::connect(listener.local_addr().expect("it is bound")).expect("it listens");
        let _receiver = listener.accept().expect("there is a connection");
        sender.write_all(&[0; 10_000]).expect("it fits the buffers");
        assert!(unread_bytes([std::process::id()].into_iter())[0] >= 10_000);
    }
}
