//! Checks histories on a separate thread, so that measurements are not delayed.

use super::check::{Linearizability, Operation, Spec, Tally};
use super::workload::key_of;
use std::mem;
use std::sync::Arc;
use std::sync::mpsc::{SyncSender, sync_channel};
use std::thread::JoinHandle;

/// Operations that are passed to the thread together.
const BATCH: usize = 1_024;
/// Batches that may wait. Beyond it the client blocks, so that memory stays bounded.
const BATCHES_MAX: usize = 256;

/// Completed operations, and the time before which no other operation began.
struct Batch<S: Spec> {
    operations: Vec<Operation<S::Request, S::Reply>>,
    watermark: u64,
}

/// The handle of the thread.
pub struct Checker<S: Spec> {
    spec: Arc<S>,
    /// Keys with a lower hash are checked.
    share: u64,
    collected: Vec<Operation<S::Request, S::Reply>>,
    batches: SyncSender<Batch<S>>,
    thread: JoinHandle<Tally>,
}

impl<S: Spec> Checker<S> {
    /// Checks the operations on a `share` of all keys against `spec`.
    ///
    /// # Errors
    /// The system cannot start a thread.
    pub fn start(spec: S, share: f64) -> std::io::Result<Self> {
        let spec = Arc::new(spec);
        let (batches, received) = sync_channel::<Batch<S>>(BATCHES_MAX);
        let of_thread = Arc::clone(&spec);
        let thread = std::thread::Builder::new().name("check".into()).spawn(move || {
            let mut check = Linearizability::new(of_thread);
            for batch in received {
                batch.operations.into_iter().for_each(|operation| check.over(operation));
                check.advance(batch.watermark);
            }
            check.finish()
        })?;
        let share = (share * u64::MAX as f64) as u64;
        Ok(Self { spec, share, collected: Vec::with_capacity(BATCH), batches, thread })
    }

    /// Adds a completed operation; returns whether to call [`Checker::pass_on`].
    #[inline]
    pub fn over(&mut self, operation: Operation<S::Request, S::Reply>) -> bool {
        let Some(key) = self.spec.key(&operation.request) else { return false };
        if self.share < u64::MAX && key_of(&key) >= self.share {
            return false;
        }
        self.collected.push(operation);
        self.collected.len() >= BATCH
    }

    /// Returns the number of operations that wait for [`Checker::pass_on`].
    pub fn collected(&self) -> usize {
        self.collected.len()
    }

    /// Passes the collected operations to the thread. Every operation that began before `watermark` is complete.
    pub fn pass_on(&mut self, watermark: u64) {
        let operations = mem::replace(&mut self.collected, Vec::with_capacity(BATCH));
        // If the thread has panicked, `finish` reports it.
        let _ = self.batches.send(Batch { operations, watermark });
    }

    /// The result of the check; none if the thread has panicked.
    pub fn finish(mut self) -> Option<Tally> {
        self.pass_on(0);
        drop(self.batches);
        self.thread.join().ok()
    }
}
