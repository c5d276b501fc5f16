//! Rolling restart with another version of the same plan, one fault domain at a time.
//!
//! To clients and the other processes, this looks as if the fault domain had crashed and recovered with all its state.

use super::{Process, ProcessGroup};
use crate::child::stop_all;
use crate::restart::Restarts;
use crate::{Manifest, POLL_INTERVAL, Result};
use std::path::PathBuf;
use std::rc::Rc;

impl ProcessGroup<'_> {
    /// Returns whether a rolling restart can switch to `new`.
    pub(crate) fn can_roll(&self, new: &Manifest) -> bool {
        let can_restart = self.processes.iter().all(Process::can_restart);
        !new.forms.is_empty() && self.manifest.is_similar(new) && can_restart && !self.is_switching()
    }

    /// Restarts all processes with the current executables of the run directory, which belong to `new`.
    ///
    /// # Errors
    /// If a fault domain does not start, it runs its old executables again. Those before it keep the new ones.
    pub(crate) fn roll(&mut self, new: &Manifest) -> Result<()> {
        let shared = Rc::new(new.clone());
        for root in self.roots().map(|process| process.root.clone()).collect::<Vec<_>>() {
            let domain = self.processes.iter().filter(|process| process.root == root);
            let (old, next): (Vec<_>, Vec<_>) =
                domain.map(|it| (it.executable.clone(), self.context.dir.executable(&it.kind.name))).unzip();
            if let Err(error) = self.restart_domain(&root, next) {
                return Err(error.after("restarting the old version", self.restart_domain(&root, old)));
            }
            self.domain(&root).for_each(|process| process.manifest = Rc::clone(&shared));
        }
        self.adopt(new);
        Ok(())
    }

    /// Returns the processes of the fault domain with this `root`.
    pub(super) fn domain(&mut self, root: &str) -> impl Iterator<Item = &mut Process> {
        self.processes.iter_mut().filter(move |process| process.root == root)
    }

    /// Stops a fault domain, restarts it with these `executables`, and waits until it is ready.
    fn restart_domain(&mut self, root: &str, executables: Vec<PathBuf>) -> Result<()> {
        let (context, was_ready) = (self.context, self.ready_members().iter().any(|ready| ready == root));
        stop_all(self.domain(root).map(|process| &mut process.child), || context.stop.check())?;
        for (process, executable) in self.domain(root).zip(executables) {
            (process.executable, process.restarts) = (executable, Restarts::default());
            process.restart(&context.dir)?;
        }
        self.wait_until_ready()?;
        // A `#[rejoin]` member may have lost state, which it must get back before the next one stops.
        self.wait_for("catch up", POLL_INTERVAL, |group| {
            let is_behind = was_ready && !group.ready_members().iter().any(|ready| ready == root);
            is_behind.then(|| root.to_string()).into_iter().collect()
        })
    }
}
