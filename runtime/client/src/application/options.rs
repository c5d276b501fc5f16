//! How an application connects.

use crate::ClientId;
use std::path::{Path, PathBuf};
use std::time::Duration;

/// How an application connects to a program. A path alone is a membership, with the defaults for the rest.
#[derive(Clone, Debug)]
pub struct Options {
    /// The addresses of the processes: a TOML file, or the folder in which each one writes its own.
    pub membership: PathBuf,
    /// How long a request may take, and how long all processes may take to be there (10 seconds).
    pub timeout: Duration,
    /// Requests under way, of all clones together; others wait (1,024).
    pub outstanding: usize,
    /// The client's number, for programs that send to clients by their numbers; none: one is drawn.
    pub client: Option<ClientId>,
    /// The folder with a client's certificate, where processes want one: `ca.crt`, `tls.crt` and `tls.key`.
    pub tls: Option<PathBuf>,
}

impl Options {
    /// The defaults.
    pub fn new(membership: impl Into<PathBuf>) -> Self {
        Self {
            membership: membership.into(),
            timeout: Duration::from_secs(10),
            outstanding: 1_024,
            client: None,
            tls: None,
        }
    }

    /// Makes the client a gateway, unless it has a number: it then gets the events of all gateways. The
    /// result is for one client only.
    #[must_use]
    pub fn for_gateway(self) -> Self {
        Self { client: self.client.or_else(|| Some(ClientId::draw_for_gateway())), ..self }
    }
}

impl<P: AsRef<Path>> From<P> for Options {
    fn from(membership: P) -> Self {
        Self::new(membership.as_ref())
    }
}
