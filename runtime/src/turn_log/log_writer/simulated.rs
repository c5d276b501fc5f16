//! The log thread of a simulated process, as a task whose jobs take virtual time.

use super::{Job, Shared};
use crate::block_file::BlockFile;
use crate::environment::simulated::Machine;
use std::rc::Rc;
use std::sync::{Arc, Mutex, PoisonError};
use tokio::sync::Notify;

/// The state of the task.
#[derive(Debug, Default)]
pub struct Task {
    /// The job that has begun, and has not reached the disk.
    job: Mutex<Option<(BlockFile, Job)>>,
    woken: Notify,
}

impl Task {
    pub fn wake(&self) {
        self.woken.notify_one();
    }

    fn replace(&self, job: Option<(BlockFile, Job)>) -> Option<(BlockFile, Job)> {
        std::mem::replace(&mut self.job.lock().unwrap_or_else(PoisonError::into_inner), job)
    }
}

/// Performs jobs until the process ends.
pub async fn write_all(shared: Arc<Shared>, machine: Rc<Machine>) {
    loop {
        let job = shared.lock().begin_job();
        if job.is_none() {
            shared.task.woken.notified().await;
            continue;
        }
        shared.task.replace(job);
        machine.await_disk().await;
        drop(shared.task.replace(None).map(|job| shared.perform(job)));
    }
}

/// Performs all jobs at once, for an event loop that would block until the thread has done so.
pub fn finish_jobs(shared: &Shared) {
    let mut next = shared.task.replace(None).or_else(|| shared.lock().begin_job());
    while let Some(job) = next {
        next = shared.perform(job).begin_job();
    }
}
