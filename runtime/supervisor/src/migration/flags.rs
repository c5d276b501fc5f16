//! The flags `--drop` and `--rename`, and the check that each of them has decided something.

use super::catch_up::PREVIOUS_VERSION;
use super::{Outcome, Row};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use suki_runtime_base::control::{ProcessMigration, StateMigration, within};

/// The user's decisions about the states that an edit puts in doubt.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct StreamChanges {
    /// The streams whose state is discarded.
    #[serde(rename = "drops")]
    pub drop: Vec<String>,
    /// The renamed streams, each as `OLD=NEW`.
    #[serde(rename = "renames", default)]
    pub rename: Vec<String>,
}

impl StreamChanges {
    /// Returns whether no stream is dropped or renamed.
    pub fn is_empty(&self) -> bool {
        self.drop.is_empty() && self.rename.is_empty()
    }

    /// Validates a value of `--rename`.
    ///
    /// # Errors
    /// Fails unless it has the form `OLD=NEW`.
    pub fn parse_rename(text: &str) -> Result<String, String> {
        match text.split_once('=') {
            Some((old, new)) if !old.is_empty() && !new.is_empty() => Ok(text.into()),
            _ => Err("expected OLD=NEW: the names of a stream in the old program and in the new one".into()),
        }
    }

    /// Returns whether `--drop` names a state, or a statement around it.
    pub(super) fn drops(&self, name: &str) -> bool {
        self.drop.iter().any(|flag| within(name, flag).is_some())
    }

    pub(super) fn renamed(&self) -> impl Iterator<Item = (&str, &str)> {
        self.rename.iter().filter_map(|names| names.split_once('='))
    }
}

/// The migrations of all processes.
#[derive(Default)]
pub(super) struct Results {
    pub processes: Vec<ProcessMigration>,
    /// The names that the processes have been told to drop.
    pub dropped: Vec<String>,
    /// The values of `--drop` that have resolved a conflict.
    pub resolving: BTreeSet<String>,
}

impl Results {
    /// Applies `--drop` to the states that have conflicts, and returns whether that drops another one.
    ///
    /// A state without a conflict is never dropped, so a flag that remains in a script cannot erase it at the next start.
    pub(crate) fn drop_conflicts(&mut self, changes: &StreamChanges) -> bool {
        let known = self.dropped.len();
        for state in self.processes.iter().flat_map(|it| &it.taken).filter(|state| state.has_conflicts) {
            for flag in changes.drop.iter().filter(|flag| is_named(state, flag)) {
                self.resolving.insert(flag.clone());
                if !self.dropped.contains(&state.stream.name) {
                    self.dropped.push(state.stream.name.clone());
                }
            }
        }
        self.dropped.len() > known
    }
}

/// Returns whether `--drop flag` names a state. The old name counts if it would be renamed silently.
fn is_named(state: &StateMigration, flag: &str) -> bool {
    let was = state.before.as_ref().filter(|_| state.outcome < Outcome::Dropped);
    was.into_iter().chain([&state.stream]).any(|header| within(&header.name, flag).is_some())
}

/// Adds a refusal to `rows` for each flag that names nothing or has no effect.
pub(super) fn refuse_idle(changes: &StreamChanges, results: &Results, rows: &mut Vec<Row>) {
    let states = || results.processes.iter().flat_map(|it| &it.taken);
    let old = || results.processes.iter().flat_map(|it| &it.before).map(|(header, _)| &header.name);
    let is_continued = |name: &String| states().any(|it| it.before.as_ref().is_some_and(|it| it.name == *name));
    let exists = |flag: &str| old().chain(states().map(|it| &it.stream.name)).any(|name| within(name, flag).is_some());
    let has_effect = |flag: &&String| {
        results.resolving.contains(*flag)
            || results.dropped.contains(flag)
            || old().any(|name| within(name, flag).is_some() && !is_continued(name))
            || rows.iter().any(|row| row.outcome == Outcome::Dropped && row.name == **flag)
            || *flag == PREVIOUS_VERSION && rows.iter().any(Row::is_service)
    };
    let mut idle = Vec::new();
    for name in changes.drop.iter().filter(|flag| !has_effect(flag)) {
        let why = match exists(name) {
            true => {
                "its state is valid or confirmed, so nothing is dropped: remove the flag, and give the state a new name to start it empty"
            }
            false => "no stored state or field has this name: correct the flag, or remove it if the migration is done",
        };
        idle.push((name.as_str(), "--drop", why.to_string()));
    }
    let is_applied =
        |old: &str, new: &str| results.processes.iter().any(|it| it.applied.contains(&format!("{old}={new}")));
    for (was, new) in changes.renamed().filter(|(was, new)| !is_applied(was, new)) {
        let why = match was == new {
            true if exists(was) => "its state needs no confirmation: remove the flag".into(),
            false if old().any(|name| within(name, was).is_some()) => {
                format!("the new program has no state `{new}` with its operator at its location")
            }
            _ => "the old program has no state for a stream with this name".into(),
        };
        idle.push((was, "--rename", why));
    }
    for (name, flag, why) in idle {
        // A state that is refused anyway already has the reason.
        if !rows.iter().any(|row| row.name == name && row.outcome == Outcome::Refused) {
            rows.push(Row {
                name: name.into(),
                op: "flag".into(),
                place: flag.into(),
                outcome: Outcome::Refused,
                why,
                ..Row::default()
            });
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use suki_runtime_base::control::SectionHeader;

    /// Returns the results of a migration in which `new` continues `was`, beside an empty old state `gone`.
    fn results(was: &str, new: &str, has_conflicts: bool) -> Results {
        let header = |name: &str| SectionHeader { name: name.into(), op: "scan".into(), ..Default::default() };
        let (stream, before) = (header(new), Some(header(was)));
        let taken = vec![StateMigration {
            stream,
            before,
            outcome: Outcome::Same,
            why: String::new(),
            entries: 1,
            has_conflicts,
        }];
        let before = vec![(header(was), 1), (header("gone"), 0)];
        let process =
            ProcessMigration { process: "a/0/0".into(), taken, before, clients: 0, applied: vec!["a=b".into()] };
        Results { processes: vec![process], ..Results::default() }
    }

    /// Checks the start of the reason for which the flags are refused. It is empty if they are not.
    #[track_caller]
    fn check(mut results: Results, drop: &[&str], rename: &[&str], expected: &str) {
        let [drop, rename] = [drop, rename].map(|all| all.iter().map(ToString::to_string).collect());
        let (changes, mut rows) = (StreamChanges { drop, rename }, Vec::new());
        results.drop_conflicts(&changes);
        refuse_idle(&changes, &results, &mut rows);
        let why = String::from_iter(rows.into_iter().map(|row| row.why));
        assert!(why.starts_with(expected) && why.is_empty() == expected.is_empty(), "{why}");
    }

    #[test]
    fn a_drop_must_discard_something() {
        check(results("all", "all", true), &["all"], &[], "");
        check(results("all.flow.sums", "all.flow.sums", true), &["all"], &[], "");
        check(results("all", "all", false), &["gone"], &[], "");
        check(results("all", "all", false), &["all"], &[], "its state is valid");
        check(results("all", "all", true), &["al"], &[], "no stored state");
        check(Results::default(), &["all"], &[], "no stored state");
    }

    #[test]
    fn dropping_the_old_name_prevents_a_silent_rename() {
        let mut results = results("one", "two", true);
        assert!(results.drop_conflicts(&StreamChanges { drop: vec!["one".into()], rename: Vec::new() }));
        assert_eq!(results.dropped, ["two"]);
    }

    #[test]
    fn a_rename_must_decide_something() {
        check(results("a", "b", false), &[], &["a=b"], "");
        check(results("all", "all", false), &[], &["all=all"], "its state needs no confirmation");
        check(results("all", "all", false), &[], &["lal=all"], "the old program has no state");
        check(results("all", "all", false), &[], &["gone=lal"], "the new program has no state `lal`");
    }
}
