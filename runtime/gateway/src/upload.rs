//! Reads the bodies of requests within limits on size, time and total memory.
//!
//! A body reserves memory as it arrives, so a stalled caller holds at most twice what it has sent. Half-read bodies could then wait for
//! each other forever. A second pool prevents that: it grants only reservations that suffice for a whole body.

use crate::respond::{Refused, refused};
use hyper::StatusCode;
use hyper::body::{Body, Bytes};
use std::fmt::Display;
use std::future::poll_fn;
use std::pin::{Pin, pin};
use std::task::Poll;
use std::time::Duration;
use tokio::sync::{Semaphore, SemaphorePermit};
use tokio::time::{Instant, timeout_at};

/// Bodies up to this size never wait for memory: the limit on connections bounds them.
const SMALL_BYTES_MAX: usize = 16 << 10;
/// The unit in which memory is reserved.
const PERMIT_BYTES: usize = 1 << 10;

/// The limits for bodies, and the memory that all connections share.
pub struct Uploads {
    bytes_max: usize,
    timeout: Duration,
    /// The memory that is reserved in steps.
    stepwise: Semaphore,
    /// The memory that is reserved for whole bodies.
    whole: Semaphore,
}

impl Uploads {
    /// A body may have `bytes_max` bytes, and must arrive within `timeout`.
    pub fn new(bytes_max: u32, timeout: Duration) -> Self {
        let bytes_max = bytes_max as usize;
        let pool = || Semaphore::new(bytes_max.div_ceil(PERMIT_BYTES));
        Uploads { bytes_max, timeout, stepwise: pool(), whole: pool() }
    }

    /// Reads a body, without a byte order mark. Its memory stays reserved until the permit is dropped.
    ///
    /// # Errors
    /// It is too long, late, incomplete or not UTF-8, or no memory became free in time.
    pub async fn read<B>(&self, mut body: B) -> Result<(String, Option<SemaphorePermit<'_>>), Refused>
    where
        B: Body<Data = Bytes, Error: Display> + Unpin,
    {
        let declared = body.size_hint().exact().map(|bytes| usize::try_from(bytes).unwrap_or(usize::MAX));
        self.check_size(declared.unwrap_or(0))?;
        let (mut bytes, mut permit, mut deadline) = (Vec::new(), None, Instant::now() + self.timeout);
        while !body.is_end_stream() {
            // Most bodies arrive with their headers, and need no timer.
            let next = match poll_fn(|context| Poll::Ready(Pin::new(&mut body).poll_frame(context))).await {
                Poll::Ready(next) => Ok(next),
                Poll::Pending => {
                    Box::pin(timeout_at(deadline, poll_fn(|context| Pin::new(&mut body).poll_frame(context)))).await
                }
            };
            let Some(frame) = next.map_err(|_| self.late())? else { break };
            let frame =
                frame.map_err(|error| refused(StatusCode::BAD_REQUEST, &format!("the body is truncated: {error}")))?;
            let data = frame.into_data().unwrap_or_default();
            let length = bytes.len() + data.len();
            self.check_size(length)?;
            if length > SMALL_BYTES_MAX && length > permits(&permit) * PERMIT_BYTES {
                let (since, total) = (Instant::now(), declared.filter(|it| *it >= length).unwrap_or(self.bytes_max));
                let next = total.min(length.saturating_mul(2));
                permit = Some(Box::pin(self.grow(permit, next, total)).await?);
                deadline += since.elapsed();
                bytes.reserve_exact(permits(&permit) * PERMIT_BYTES - bytes.len());
            }
            bytes.extend_from_slice(&data);
        }
        if let Some(permit) = &mut permit {
            drop(permit.split(permit.num_permits().saturating_sub(bytes.len().div_ceil(PERMIT_BYTES))));
        }
        if bytes.starts_with("\u{feff}".as_bytes()) {
            bytes.drain(..'\u{feff}'.len_utf8());
        }
        let text = String::from_utf8(bytes);
        Ok((
            text.map_err(|error| refused(StatusCode::BAD_REQUEST, &format!("the body is not UTF-8: {error}")))?,
            permit,
        ))
    }

    fn check_size(&self, bytes: usize) -> Result<(), Refused> {
        if bytes <= self.bytes_max {
            return Ok(());
        }
        let error = format!("the body is longer than the limit of {} bytes (--body-bytes)", self.bytes_max);
        Err(refused(StatusCode::PAYLOAD_TOO_LARGE, &error))
    }

    fn late(&self) -> Refused {
        let error = format!("the body did not arrive within {} s (--transfer-timeout)", self.timeout.as_secs_f64());
        refused(StatusCode::REQUEST_TIMEOUT, &error)
    }

    /// Extends a stepwise reservation to `next` bytes, or exchanges it for one of `total` bytes if that is available first.
    async fn grow<'a>(
        &'a self,
        mut held: Option<SemaphorePermit<'a>>,
        next: usize,
        total: usize,
    ) -> Result<SemaphorePermit<'a>, Refused> {
        let mut step = pin!(self.stepwise.acquire_many((next.div_ceil(PERMIT_BYTES) - permits(&held)) as u32));
        let mut whole = pin!(self.whole.acquire_many(total.div_ceil(PERMIT_BYTES) as u32));
        let first = poll_fn(|context| {
            let Poll::Ready(Ok(mut permit)) = step.as_mut().poll(context) else { return whole.as_mut().poll(context) };
            if let Some(held) = held.take() {
                permit.merge(held);
            }
            Poll::Ready(Ok(permit))
        });
        // Longer than the deadline of the stalled bodies that may hold the memory.
        let reserved = tokio::time::timeout(2 * self.timeout, first).await.ok().and_then(Result::ok);
        reserved
            .ok_or_else(|| refused(StatusCode::SERVICE_UNAVAILABLE, "too many large requests are in flight; try again"))
    }
}

fn permits(held: &Option<SemaphorePermit<'_>>) -> usize {
    held.as_ref().map_or(0, SemaphorePermit::num_permits)
}

#[cfg(test)]
mod tests {
    use super::*;
    use hyper::body::{Frame, SizeHint};
    use std::cell::Cell;
    use std::task::{Context, Waker};

    const LIMIT: usize = 1_000_000;
    const CHUNK: usize = 20_000;

    /// A body that delivers one chunk each time `is_due` is set.
    struct Slow<'a> {
        left: usize,
        declared: Option<usize>,
        is_due: &'a Cell<bool>,
    }

    impl Body for Slow<'_> {
        type Data = Bytes;
        type Error = String;

        fn poll_frame(mut self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, String>>> {
            let Some(left) = self.left.checked_sub(CHUNK) else { return Poll::Ready(None) };
            if !self.is_due.take() {
                return Poll::Pending;
            }
            self.left = left;
            Poll::Ready(Some(Ok(Frame::data(vec![b'7'; CHUNK].into()))))
        }

        fn size_hint(&self) -> SizeHint {
            self.declared.map_or_else(SizeHint::default, |bytes| SizeHint::with_exact(bytes as u64))
        }
    }

    /// Reads `active` bodies of the largest size in turns, beside `stalled` ones that stop after a chunk. Returns how many end.
    fn completed(stalled: usize, active: usize, declared: Option<usize>) -> usize {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_time().build().expect("an event loop");
        let (_entered, uploads) = (runtime.enter(), Uploads::new(LIMIT as u32, Duration::from_secs(3_600)));
        let is_due = &Cell::new(false);
        let mut all: Vec<_> =
            (0..stalled + active).map(|_| Box::pin(uploads.read(Slow { left: LIMIT, declared, is_due }))).collect();
        for round in 0..=active * LIMIT / CHUNK {
            for at in (if round == 0 { 0..stalled } else { stalled..all.len() }).rev() {
                is_due.set(true);
                if let Poll::Ready(read) = all[at].as_mut().poll(&mut Context::from_waker(Waker::noop())) {
                    assert_eq!(read.map(|(text, _)| text.len()), Ok(LIMIT));
                    drop(all.remove(at));
                }
            }
        }
        stalled + active - all.len()
    }

    #[test]
    fn stalled_bodies_hold_only_the_memory_that_they_need() {
        assert_eq!([None, Some(LIMIT)].map(|declared| completed(5, 1, declared)), [1, 1]);
    }

    #[test]
    fn half_read_bodies_do_not_deadlock() {
        assert_eq!([None, Some(LIMIT)].map(|declared| completed(0, 8, declared)), [8, 8]);
    }
}
