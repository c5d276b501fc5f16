//! The certificates of a process or client, and the handshakes with them.

mod folder;
mod identity;
mod scope;

use super::{Door, Guest, TlsError};
use crate::transport::encrypted::{Reading, Writing, meet, refused};
use folder::{Credentials, Stamp};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::{ClientConnection, Connection, ServerConnection};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};
use tokio::net::tcp::{OwnedReadHalf, OwnedWriteHalf};

/// The certificates in a folder, which are read again when they change.
pub struct Tls {
    folder: PathBuf,
    /// What its own certificate must be called.
    name: String,
    loaded: Mutex<Loaded>,
}

struct Loaded {
    /// The files when they were last read.
    stamp: Stamp,
    credentials: Arc<Credentials>,
    /// What was wrong with them. Somebody may be writing one file after the other, so it is told if it lasts.
    problem: Option<TlsError>,
}

impl std::fmt::Debug for Tls {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Tls").field("folder", &self.folder).field("name", &self.name).finish_non_exhaustive()
    }
}

impl Tls {
    /// Reads the certificates in `folder`, of which the own one is called `name`.
    ///
    /// # Errors
    /// A file is missing, or they do not belong together.
    pub fn open(folder: &Path, name: String) -> Result<Tls, TlsError> {
        let stamp = Stamp::of(folder);
        let credentials = Arc::new(Credentials::read(folder, &name)?);
        let loaded = Mutex::new(Loaded { stamp, credentials, problem: None });
        Ok(Tls { folder: folder.into(), name, loaded })
    }

    /// Reads the files again if they have changed; returns whether new ones are used from now on.
    ///
    /// # Errors
    /// They have changed and cannot be used: the old ones stay in use.
    pub fn refresh(&self) -> Result<bool, TlsError> {
        let stamp = Stamp::of(&self.folder);
        let mut loaded = self.loaded.lock().unwrap_or_else(PoisonError::into_inner);
        if loaded.stamp == stamp {
            return loaded.problem.take().map_or(Ok(false), Err);
        }
        loaded.stamp = stamp;
        match Credentials::read(&self.folder, &self.name) {
            Ok(credentials) => (loaded.credentials, loaded.problem) = (Arc::new(credentials), None),
            Err(problem) => loaded.problem = Some(problem),
        }
        Ok(loaded.problem.is_none())
    }

    /// What is wrong with the own certificate because of the time, or soon will be.
    pub fn warning(&self) -> Option<String> {
        self.credentials().warning(UnixTime::now())
    }

    /// Returns the time at which the own certificate expires, in seconds since 1970.
    pub fn expiry_s(&self) -> u64 {
        self.credentials().expiry_s()
    }

    fn credentials(&self) -> Arc<Credentials> {
        Arc::clone(&self.loaded.lock().unwrap_or_else(PoisonError::into_inner).credentials)
    }

    /// Meets a process, which has to prove that it is called `name`.
    pub(super) async fn connect(
        &self,
        reading: OwnedReadHalf,
        writing: OwnedWriteHalf,
        host: &str,
        name: String,
    ) -> io::Result<(Reading, Writing)> {
        // Proxies may choose by the host. Certificates are not compared with it.
        let host = ServerName::try_from(host.to_string()).or_else(|_| ServerName::try_from("suki")).map_err(refused)?;
        let connection = ClientConnection::new(self.credentials().client(name), host).map_err(refused)?;
        let (reading, writing, _) = meet(Connection::Client(connection), reading, writing).await?;
        Ok((reading, writing))
    }

    /// Completes the handshake of an accepted connection, and identifies the peer.
    pub(super) async fn accept(
        &self,
        reading: OwnedReadHalf,
        writing: OwnedWriteHalf,
        door: Door,
    ) -> io::Result<(Reading, Writing, Guest)> {
        let credentials = self.credentials();
        let connection = ServerConnection::new(credentials.server(door)).map_err(refused)?;
        let (reading, writing, chain) = meet(Connection::Server(connection), reading, writing).await?;
        let guest = match chain.as_deref().and_then(<[CertificateDer]>::first).map(identity::names) {
            None => Guest::Stranger,
            Some(names) if credentials.scope.admits(&names) => Guest::Named(names),
            Some(names) => Guest::Foreign(names),
        };
        Ok((reading, writing, guest))
    }
}
