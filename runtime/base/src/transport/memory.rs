//! Connections in memory, for simulations. A *carrier*, which holds a clone of each pipe, decides when bytes arrive.

use std::future::poll_fn;
use std::io;
use std::sync::{Arc, Mutex, MutexGuard};
use std::task::{Context, Poll, Waker};
use tokio::io::ReadBuf;

/// One direction of a connection. Clones share it.
#[derive(Clone, Debug)]
pub struct Pipe(Arc<Mutex<State>>);

#[derive(Debug, Default)]
struct State {
    /// The bytes that are written and not read. The first `arrived` of them can be read.
    bytes: Vec<u8>,
    arrived: usize,
    capacity: usize,
    is_closed: bool,
    waiting: Vec<Waker>,
    carrier: Option<Waker>,
}

impl State {
    fn wake(&mut self) {
        self.waiting.drain(..).for_each(Waker::wake);
    }

    fn wake_carrier(&mut self) {
        self.carrier.take().into_iter().for_each(Waker::wake);
    }

    fn wait<T>(&mut self, context: &Context<'_>) -> Poll<T> {
        self.waiting.push(context.waker().clone());
        Poll::Pending
    }
}

impl Pipe {
    /// Creates a pipe that holds at most `capacity` unread bytes.
    pub fn new(capacity: usize) -> Pipe {
        Pipe(Arc::new(Mutex::new(State { capacity, ..State::default() })))
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().expect("no holder panics")
    }

    /// Lets up to `count` more bytes arrive, and returns their number.
    pub fn deliver(&self, count: usize) -> usize {
        let mut state = self.state();
        let count = count.min(state.bytes.len() - state.arrived);
        state.arrived += count;
        state.wake();
        count
    }

    /// Reads up to `count` bytes that have arrived.
    pub fn take(&self, count: usize) -> Vec<u8> {
        let mut state = self.state();
        let count = count.min(state.arrived);
        let rest = state.bytes.split_off(count);
        state.arrived -= count;
        state.wake();
        std::mem::replace(&mut state.bytes, rest)
    }

    /// Ends the pipe. Bytes that have not arrived are lost, and writes fail.
    pub fn close(&self) {
        let mut state = self.state();
        let arrived = state.arrived;
        state.bytes.truncate(arrived);
        state.is_closed = true;
        state.wake();
    }

    /// Checks whether the other end has dropped the pipe.
    pub fn is_abandoned(&self) -> bool {
        Arc::strong_count(&self.0) == 1
    }

    /// Waits for bytes that have not arrived, and returns their number. Returns 0 once the reader or the writer is gone.
    pub async fn in_flight(&self) -> usize {
        poll_fn(|context| {
            let mut state = self.state();
            let count = state.bytes.len() - state.arrived;
            if count > 0 || Arc::strong_count(&self.0) < 3 {
                return Poll::Ready(count);
            }
            state.carrier = Some(context.waker().clone());
            Poll::Pending
        })
        .await
    }

    pub(super) fn poll_read(&self, context: &Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        let mut state = self.state();
        if state.arrived == 0 && !state.is_closed {
            return state.wait(context);
        }
        drop(state);
        buffer.put_slice(&self.take(buffer.remaining()));
        Poll::Ready(Ok(()))
    }

    /// Writes as many bytes as fit without waiting, and returns their number.
    pub fn try_write(&self, bytes: &[u8]) -> io::Result<usize> {
        let mut state = self.state();
        let count = bytes.len().min(state.capacity - state.bytes.len());
        match (state.is_closed, count) {
            (true, _) => Err(io::ErrorKind::BrokenPipe.into()),
            (false, 0) => Err(io::ErrorKind::WouldBlock.into()),
            (false, _) => {
                state.bytes.extend_from_slice(&bytes[..count]);
                state.wake_carrier();
                Ok(count)
            }
        }
    }

    pub(super) async fn writable(&self) -> io::Result<()> {
        poll_fn(|context| {
            let mut state = self.state();
            if state.is_closed || state.bytes.len() < state.capacity {
                Poll::Ready(Ok(()))
            } else {
                state.wait(context)
            }
        })
        .await
    }
}

impl Drop for Pipe {
    fn drop(&mut self) {
        self.state().wake_carrier();
    }
}
