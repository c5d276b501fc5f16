//! One connection of a caller. Whatever the caller stops doing, a deadline closes it.

use crate::Server;
use crate::respond::respond;
use hyper_util::rt::{TokioIo, TokioTimer};
use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll, ready};
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::TcpStream;
use tokio::time::{Sleep, sleep, timeout};

/// The size of a connection's buffers, which also limits the headers of a request.
const BUFFER_BYTES_MAX: usize = 64 << 10;
/// How long the rest of a refused body is discarded. Closing at once would reset the connection and hide the response.
const LINGER: Duration = Duration::from_secs(2);

/// Serves requests until the connection ends.
pub async fn serve(server: Arc<Server>, stream: TcpStream) {
    let patience = server.transfer_timeout;
    let is_uploading = AtomicBool::new(false);
    let mut socket = Socket { stream, patience, stalled: None, is_uploading: &is_uploading };
    let service = hyper::service::service_fn(|request| respond(&server, request, &is_uploading));
    let mut http = hyper::server::conn::http1::Builder::new();
    http.timer(TokioTimer::new()).header_read_timeout(patience).max_buf_size(BUFFER_BYTES_MAX);
    // Otherwise hyper reads ahead to notice a caller that has left, for which it allocates a new buffer during each request.
    // `Socket::poll_flush` does that job instead.
    http.half_close(true);
    // The caller knows when its connection breaks.
    if http.serve_connection(TokioIo::new(&mut socket), service).await.is_ok() {
        let _ = timeout(LINGER, discard(&socket.stream)).await;
    }
}

async fn discard(stream: &TcpStream) {
    while stream.readable().await.is_ok() {
        // A buffer that lived across an `await` would be part of the task of every connection.
        let read = stream.try_read(&mut [0; BUFFER_BYTES_MAX]);
        match read {
            Ok(1..) => tokio::task::yield_now().await,
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => {}
            Ok(0) | Err(_) => return,
        }
    }
}

/// A socket whose writes fail when the caller has read nothing for `patience`.
struct Socket<'a> {
    stream: TcpStream,
    patience: Duration,
    /// The deadline of a write that is blocked.
    stalled: Option<Pin<Box<Sleep>>>,
    /// Whether a body is being read. The end of the stream then gets a response.
    is_uploading: &'a AtomicBool,
}

impl AsyncRead for Socket<'_> {
    fn poll_read(mut self: Pin<&mut Self>, context: &mut Context<'_>, into: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_read(context, into)
    }
}

impl AsyncWrite for Socket<'_> {
    fn poll_write(self: Pin<&mut Self>, context: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        let Socket { stream, patience, stalled, .. } = self.get_mut();
        if let Poll::Ready(written) = Pin::new(stream).poll_write(context, bytes) {
            *stalled = None;
            return Poll::Ready(written);
        }
        ready!(stalled.get_or_insert_with(|| Box::pin(sleep(*patience))).as_mut().poll(context));
        Poll::Ready(Err(io::ErrorKind::TimedOut.into()))
    }

    /// Fails if the caller has left, which cancels its call or subscription. hyper flushes whenever its task has been woken and has
    /// nothing more to write. Peeking makes no system call unless the socket is readable.
    fn poll_flush(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        if self.is_uploading.load(Ordering::Relaxed) {
            return Poll::Ready(Ok(()));
        }
        Poll::Ready(match self.stream.poll_peek(context, &mut ReadBuf::new(&mut [0])) {
            Poll::Ready(Ok(0)) => Err(io::ErrorKind::ConnectionAborted.into()),
            Poll::Ready(Err(error)) => Err(error),
            Poll::Ready(Ok(_)) | Poll::Pending => Ok(()),
        })
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(context)
    }
}
