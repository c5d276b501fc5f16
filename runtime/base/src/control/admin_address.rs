//! The file in which a member without a supervisor publishes its `--admin` address, for commands on the same host.

use crate::Address;
use std::io;
use std::path::{Path, PathBuf};

/// The name and version of the format. The address follows.
const MARKER: &str = "suki-admin-1 ";

fn path(data: &Path, process: &str) -> PathBuf {
    data.join(process.replace('/', "-") + ".admin")
}

/// Writes the file. It is not synced, because each start writes it again.
pub fn publish(data: &Path, process: &str, address: &Address) -> io::Result<()> {
    let address = match address {
        Address::Unix(socket) => Address::Unix(std::path::absolute(socket)?),
        Address::Tcp(_) => address.clone(),
    };
    std::fs::write(path(data, process), format!("{MARKER}{address}\n"))
}

/// Returns the address of the last start of a process, if it has published one.
pub fn read(data: &Path, process: &str) -> Option<Address> {
    std::fs::read_to_string(path(data, process)).ok()?.strip_prefix(MARKER)?.trim_end().parse().ok()
}
