//! Constructors for the plans that tests write by hand. The integration tests include this file too.

use suki_runtime_base::{Channel, Process, Role};

/// Returns a process with one member and one partition.
pub const fn process(name: &'static str) -> Process {
    Process { name, members: 1, parts: 1 }
}

/// Returns a role with one member and one partition, which may not restart.
pub const fn role(name: &'static str, process: Option<u16>, domain: u16) -> Role {
    Role { name, process, members: 1, parts: 1, domain, restartable: false }
}

/// Returns a channel to all members that loses nothing.
pub const fn channel(name: &'static str, from: u16, to: u16) -> Channel {
    Channel::new(name, from, to)
}
