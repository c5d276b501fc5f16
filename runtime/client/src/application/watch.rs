//! Outputs that nobody asked for.

use super::Connection;
use crate::erased::Reply;
use std::future::poll_fn;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::task::{Context, Poll};
use tokio::sync::mpsc::{self, error::TrySendError};

/// Elements that are kept for somebody who reads slowly.
const KEPT_MAX: usize = 1_024;

/// Elements of outputs that answer no request, in the order of their arrival.
pub struct Watch<T> {
    elements: mpsc::Receiver<T>,
    missed: Arc<AtomicU64>,
    /// Elements come as long as there is somebody who reads them.
    _connection: Arc<Connection>,
}

impl<T: Send + 'static> Watch<T> {
    pub(super) fn new(connection: Arc<Connection>, pick: impl Fn(&Reply) -> Option<T> + Send + 'static) -> Self {
        let (sender, elements) = mpsc::channel(KEPT_MAX);
        let missed = Arc::new(AtomicU64::new(0));
        let count = Arc::clone(&missed);
        connection.add_watcher(Box::new(move |reply, error| {
            if sender.is_closed() {
                return false;
            }
            if let Some(element) = pick(reply)
                && (error.is_some() || matches!(sender.try_send(element), Err(TrySendError::Full(_))))
            {
                count.fetch_add(1, Ordering::Relaxed);
            }
            true
        }));
        Self { elements, missed, _connection: connection }
    }

    /// The next element.
    pub async fn next(&mut self) -> T {
        poll_fn(|context| self.poll_next(context)).await
    }

    /// The same for streams written by hand.
    pub fn poll_next(&mut self, context: &mut Context<'_>) -> Poll<T> {
        match self.elements.poll_recv(context) {
            Poll::Ready(Some(element)) => Poll::Ready(element),
            Poll::Ready(None) | Poll::Pending => Poll::Pending,
        }
    }

    /// How many elements were dropped since the last call, because 1,024 others had not been read, or because
    /// they exceeded the size limit.
    pub fn missed(&self) -> u64 {
        self.missed.swap(0, Ordering::Relaxed)
    }
}
