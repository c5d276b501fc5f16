//! Another version of the program takes the places of the processes, one family at a time. The others go on: to them and to clients
//! it is as if the processes of the family had crashed, and come back with all they had.

use super::{Fleet, end_together};
use crate::cmd::run::folder::Folder;
use crate::cmd::run::restart::Restarts;
use crate::cmd::run::signals::Asked;
use crate::problem::Problem;
use std::path::PathBuf;
use std::rc::Rc;
use suki_codegen::Manifest;

impl Fleet {
    /// Whether the processes of another version can take the places of these, one after the other.
    pub fn is_replaceable(&self, new: &Manifest) -> bool {
        let is_known = !new.forms.is_empty();
        is_known && self.manifest.is_similar(new) && self.processes.iter().all(|process| process.is_durable)
    }

    /// Goes on with the programs in `folder`, which are those of `new`.
    ///
    /// # Errors
    /// A family cannot go on: it runs its old programs again. Those that were changed before stay so.
    pub fn replace(&mut self, new: Manifest, folder: &Folder, asked: &Asked) -> Result<(), Problem> {
        let shared = Rc::new(new.clone());
        for home in self.homes() {
            let family: Vec<usize> = (0..self.processes.len()).filter(|at| self.processes[*at].home == home).collect();
            let of = |at: &usize| {
                let process = &self.processes[*at];
                (process.start.program.clone(), folder.program(&new.processes[process.kind].name))
            };
            let (old, next): (Vec<_>, Vec<_>) = family.iter().map(of).unzip();
            if let Err(problem) = self.restart(&family, &next, folder, asked) {
                return Err(match self.restart(&family, &old, folder, asked) {
                    Ok(()) => problem,
                    Err(other) => {
                        problem.notes(vec![format!("the old version does not start again: {}", other.message)])
                    }
                });
            }
            family.iter().for_each(|at| self.processes[*at].manifest = Rc::clone(&shared));
        }
        self.manifest = new;
        Ok(())
    }

    /// Stops some processes together, starts `programs` in their places, and waits until these have met their peers.
    fn restart(
        &mut self,
        family: &[usize],
        programs: &[PathBuf],
        folder: &Folder,
        asked: &Asked,
    ) -> Result<(), Problem> {
        let ending = self.processes.iter_mut().enumerate().filter(|(at, _)| family.contains(at));
        end_together(ending.map(|(_, process)| process), || {
            asked.to_stop().map_or(Ok(()), |word| Err(Problem::could_not_run(word)))
        })?;
        for (at, program) in family.iter().zip(programs) {
            self.processes[*at].start.program.clone_from(program);
            self.processes[*at].restarts = Restarts::default();
            self.processes[*at].start_again(folder)?;
        }
        self.wait_until_ready(folder, asked)
    }
}
