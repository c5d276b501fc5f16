//! The halves of an encrypted connection. They behave like those of a socket: writing takes what fits, without blocking.

pub mod reason;

use crate::limits::{READ_BYTES_MAX, READ_BYTES_MIN};
use rustls::Connection;
use rustls::pki_types::CertificateDer;
use std::fmt;
use std::io::{self, IoSlice, Read, Write};
use std::pin::Pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll, ready};
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncReadExt, ReadBuf};
use tokio::net::TcpStream;
use tokio::net::tcp::{OwnedReadHalf, OwnedWriteHalf};
use tokio::time::timeout;

/// How long the other side has to read why it is refused.
const LINGER: Duration = Duration::from_secs(1);

/// The state that both halves share.
struct Session {
    connection: Connection,
    /// The number of bytes that were encrypted, and are not yet reported as written.
    held: usize,
}

type Shared = Arc<Mutex<Session>>;

fn lock(shared: &Shared) -> MutexGuard<'_, Session> {
    shared.lock().unwrap_or_else(PoisonError::into_inner)
}

/// The reading half.
pub struct Reading {
    half: OwnedReadHalf,
    shared: Shared,
    /// Encrypted bytes; those before `start` have been handled. It grows with what arrives at once.
    encrypted: Vec<u8>,
    start: usize,
    end: usize,
}

/// The writing half.
pub struct Writing {
    half: OwnedWriteHalf,
    shared: Shared,
}

impl fmt::Debug for Reading {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Reading").field(&self.half).finish()
    }
}

impl fmt::Debug for Writing {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Writing").field(&self.half).finish()
    }
}

/// The socket as rustls writes to it.
struct Socket<'a>(&'a OwnedWriteHalf);

impl Write for Socket<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.try_write(bytes)
    }

    fn write_vectored(&mut self, slices: &[IoSlice<'_>]) -> io::Result<usize> {
        self.0.try_write_vectored(slices)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

type Met = (Reading, Writing, Option<Vec<CertificateDer<'static>>>);

/// Does the handshake. Returns the halves, and the certificates of the other side.
///
/// # Errors
/// What the system says, or why one side does not accept the other. The other side is told.
pub async fn meet(mut connection: Connection, mut half: OwnedReadHalf, writing: OwnedWriteHalf) -> io::Result<Met> {
    let mut encrypted = vec![0; READ_BYTES_MIN];
    while connection.is_handshaking() || connection.wants_write() {
        match connection.write_tls(&mut Socket(&writing)) {
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => writing.writable().await?,
            Err(error) => return Err(error),
            Ok(_) if connection.wants_write() || !connection.is_handshaking() => {}
            Ok(_) => {
                let count = half.read(&mut encrypted).await?;
                if count == 0 {
                    return Err(io::ErrorKind::UnexpectedEof.into());
                }
                if let Err(error) = handle(&mut connection, &encrypted[..count]) {
                    // If the alert does not fit, the end of the connection shows the refusal. It would be lost with bytes
                    // that nobody reads.
                    let _ = connection.write_tls(&mut Socket(&writing));
                    drop(writing);
                    let _ = timeout(LINGER, async {
                        while half.read(&mut encrypted).await.is_ok_and(|count| count > 0) {}
                    })
                    .await;
                    return Err(refused(error));
                }
            }
        }
    }
    let chain =
        connection.peer_certificates().map(|chain| chain.iter().cloned().map(CertificateDer::into_owned).collect());
    let shared = Arc::new(Mutex::new(Session { connection, held: 0 }));
    let reading = Reading { half, shared: Arc::clone(&shared), encrypted, start: 0, end: 0 };
    Ok((reading, Writing { half: writing, shared }, chain))
}

/// Handles bytes of a handshake. What comes after it is so little that it is kept.
fn handle(connection: &mut Connection, mut bytes: &[u8]) -> Result<(), rustls::Error> {
    while !bytes.is_empty() {
        connection.read_tls(&mut bytes).map_err(|error| rustls::Error::General(error.to_string()))?;
        connection.process_new_packets()?;
    }
    Ok(())
}

impl Reading {
    pub(crate) fn socket(&self) -> &TcpStream {
        self.half.as_ref()
    }

    /// Reads what has arrived, at least one byte; nothing at the end of the connection.
    pub(crate) fn poll_read(&mut self, context: &mut Context<'_>, out: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        loop {
            if let Some(count) = self.decrypted(out.initialize_unfilled())? {
                out.advance(count);
                return Poll::Ready(Ok(()));
            }
            if self.end == self.encrypted.len() && self.end < READ_BYTES_MAX {
                self.encrypted.resize(self.end * 2, 0);
            }
            let mut read = ReadBuf::new(&mut self.encrypted);
            ready!(Pin::new(&mut self.half).poll_read(context, &mut read))?;
            (self.start, self.end) = (0, read.filled().len());
            if self.end == 0 {
                return Poll::Ready(Ok(()));
            }
        }
    }

    /// Fills `out` from what was received; none if more has to be received first.
    fn decrypted(&mut self, out: &mut [u8]) -> io::Result<Option<usize>> {
        let mut session = lock(&self.shared);
        let mut filled = 0;
        loop {
            match session.connection.reader().read(&mut out[filled..]) {
                Ok(count) => {
                    filled += count;
                    // The other side has closed the connection, or there is no room.
                    if count == 0 || filled == out.len() {
                        return Ok(Some(filled));
                    }
                }
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => {}
                Err(error) => return Err(error),
            }
            if self.start == self.end {
                return Ok(Some(filled).filter(|filled| *filled > 0));
            }
            let mut bytes = &self.encrypted[self.start..self.end];
            session.connection.read_tls(&mut bytes)?;
            self.start = self.end - bytes.len();
            session.connection.process_new_packets().map_err(refused)?;
        }
    }
}

impl Writing {
    pub(crate) fn socket(&self) -> &TcpStream {
        self.half.as_ref()
    }

    /// Writes what fits. The next call must begin with the bytes that were not reported as written, because one may be encrypted already.
    ///
    /// The peer may acknowledge every complete record, so no such record may contain unreported bytes. If the socket does not take all
    /// records, this therefore reports all bytes except the last, whose record is incomplete. That byte makes the caller try again.
    pub(crate) fn try_write(&self, slices: &[io::IoSlice<'_>]) -> io::Result<usize> {
        let mut session = lock(&self.shared);
        if session.held == 0 {
            session.held = session.connection.writer().write_vectored(slices)?;
        }
        while session.connection.wants_write() {
            match session.connection.write_tls(&mut Socket(&self.half)) {
                Ok(_) => {}
                Err(_) if session.held > 1 => return Ok(std::mem::replace(&mut session.held, 1) - 1),
                Err(error) => return Err(error),
            }
        }
        Ok(std::mem::take(&mut session.held))
    }

    pub(crate) async fn writable(&self) -> io::Result<()> {
        self.half.writable().await
    }
}

impl Drop for Writing {
    /// Says that this is the end, and no broken connection.
    fn drop(&mut self) {
        let mut session = lock(&self.shared);
        session.connection.send_close_notify();
        let _ = session.connection.write_tls(&mut Socket(&self.half));
    }
}

/// Wraps an error of the handshake as `InvalidData`, which marks a refusal.
pub fn refused(error: impl std::error::Error + Send + Sync + 'static) -> io::Error {
    let error: Box<dyn std::error::Error + Send + Sync> = Box::new(error);
    let text = error.downcast_ref::<rustls::Error>().map_or_else(|| error.to_string(), reason::reason);
    io::Error::new(io::ErrorKind::InvalidData, text)
}
