//! The effect of a migration on each stream, combined from the results of all new processes.

use super::StreamChanges;
use crate::{Error, Result};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use suki_runtime_base::control::{Outcome, ProcessMigration, SectionHeader, StateMigration};
use suki_runtime_base::file_lock::FileLock;

/// The section of a stream that holds elements for a later turn.
pub(super) const WAITING: &str = "waiting";

/// The result of a migration or a dry run.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct MigrationReport {
    /// The name of the new program.
    pub program: String,
    /// Whether the state already belongs to it, so that nothing was written.
    pub is_own: bool,
    /// The effect on each stream, or on each service of a program of services.
    pub rows: Vec<Row>,
    /// The number of client sessions that are retained.
    pub clients: usize,
    /// The method, if a running service has switched or messages were left in flight.
    pub how: Option<String>,
    /// Prevent the old processes from starting.
    #[serde(skip)]
    pub(super) _locks: Vec<FileLock>,
}

/// The effect of a migration on one stream.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Row {
    /// Its name in the new program, or in the old one if it was removed.
    pub name: String,
    /// Its old name, if that differs.
    pub was: Option<String>,
    /// Its location in the source program.
    pub location: String,
    /// Its operator.
    pub op: String,
    /// Its file and line.
    pub place: String,
    /// The most severe outcome among its states in all processes.
    pub outcome: Outcome,
    /// The reason for a refusal, or `converted` for such a service.
    pub why: String,
    /// The number of entries in the old state, or of the keys of a service.
    pub entries: u64,
}

impl Row {
    fn new(header: &SectionHeader) -> Self {
        let SectionHeader { name, location, op, place, .. } = header.clone();
        Row { name, location, op, place, ..Row::default() }
    }

    fn is_of(&self, header: &SectionHeader) -> bool {
        self.name == header.name && self.location == header.location
    }

    /// Returns whether it describes a service rather than a stream.
    pub fn is_service(&self) -> bool {
        self.op == SectionHeader::SERVICE
    }

    /// Returns its old name and the reason for a refusal as text, which may be empty.
    pub fn remarks(&self) -> String {
        let was = self.was.as_ref().map(|was| format!("was `{was}`"));
        was.into_iter().chain(self.why.lines().map(Into::into)).collect::<Vec<_>>().join("; ")
    }
}

impl MigrationReport {
    /// Returns a report without rows.
    pub(crate) fn new(program: &str, is_own: bool) -> Self {
        Self { program: program.into(), is_own, ..Self::default() }
    }

    pub(super) fn of(program: &str, results: &[ProcessMigration], changes: &StreamChanges) -> Self {
        let clients = results.iter().map(|result| result.clients).sum();
        let mut rows = rows(results, changes);
        refuse_divergence(&mut rows, results);
        Self { rows: without_protocol(rows), clients, ..Self::new(program, false) }
    }

    /// Returns whether no stream is refused.
    pub fn is_possible(&self) -> bool {
        self.rows.iter().all(|row| row.outcome != Outcome::Refused)
    }

    /// Fails with [`Error::Refused`] if a stream is refused.
    pub fn check(&self) -> Result<()> {
        let refused = self.rows.iter().filter(|row| row.outcome == Outcome::Refused);
        let describe = |row: &Row| match row.is_service() {
            true => row.why.clone(),
            false => format!("`{}` ({}, {}): {}", row.name, row.op, row.place, row.remarks()),
        };
        let streams = refused.map(describe).collect();
        if self.is_possible() { Ok(()) } else { Err(Error::Refused { program: self.program.clone(), streams }) }
    }
}

/// Refuses each service for which two processes have converted equal states into different ones.
fn refuse_divergence(rows: &mut [Row], results: &[ProcessMigration]) {
    for row in rows.iter_mut().filter(|row| row.is_service() && row.outcome != Outcome::Refused) {
        let (mut outputs, all) = (BTreeMap::new(), results.iter().flat_map(|result| &result.taken));
        let mut own = all.map(|state| &state.stream).filter(|stream| row.is_of(stream));
        if own.any(|stream| *outputs.entry(&stream.key).or_insert(stream.meaning) != stream.meaning) {
            row.outcome = Outcome::Refused;
            row.why = format!(
                "the conversion of the service `{}` is not deterministic: its replicas got different states; it may depend only \
                 on its argument",
                row.name
            );
        }
    }
}

/// Removes the streams of the protocol from the rows of a program of services, unless they lose state for a reason of their own.
fn without_protocol(mut rows: Vec<Row>) -> Vec<Row> {
    if !rows.iter().any(Row::is_service) {
        return rows;
    }
    let refused = rows.iter().filter(|row| row.is_service() && row.outcome == Outcome::Refused);
    let refusals: Vec<String> = refused.map(|row| row.why.clone()).collect();
    rows.retain(|row| match row.is_service() {
        true => refusals.is_empty() || row.outcome == Outcome::Refused,
        false => row.outcome >= Outcome::Dropped && !refusals.iter().any(|why| row.why.contains(why)),
    });
    rows
}

/// Returns the key that identifies a state in all processes.
fn identity(header: &SectionHeader) -> [&str; 3] {
    [&header.location, &header.name, &header.part]
}

/// Returns a row for each stream of the new program in order, followed by those that it no longer has.
fn rows(results: &[ProcessMigration], changes: &StreamChanges) -> Vec<Row> {
    // The old states with their entry counts by member. All processes of a member report the same counts.
    let mut old: BTreeMap<[&str; 3], (&SectionHeader, BTreeMap<&str, u64>)> = BTreeMap::new();
    for result in results {
        let member = result.process.split('/').nth(1).unwrap_or_default();
        for (header, entries) in &result.before {
            old.entry(identity(header)).or_insert_with(|| (header, BTreeMap::new())).1.insert(member, *entries);
        }
    }
    let entries = |header: &SectionHeader| old.get(&identity(header)).map_or(0, |(_, counts)| counts.values().sum());
    let states = || results.iter().flat_map(|result| &result.taken);
    let mut rows: Vec<Row> = Vec::new();
    for StateMigration { stream, before, outcome, why, entries: loaded, .. } in states() {
        let at = rows.iter().position(|row| row.is_of(stream)).unwrap_or_else(|| {
            rows.push(Row::new(stream));
            rows.len() - 1
        });
        let row = &mut rows[at];
        if let Some(before) = before.as_ref().filter(|_| stream.part.is_empty()) {
            row.entries = entries(before);
            row.was = Some(before.name.clone()).filter(|was| *was != stream.name);
        }
        if row.is_service() || row.op == SectionHeader::FIELD {
            // Each partition of a replica reads all entries of its member.
            row.entries = row.entries.max(*loaded);
        }
        if *outcome > row.outcome {
            (row.outcome, row.why) = (*outcome, why.clone());
        }
    }
    let is_migrated = |header: &SectionHeader| {
        states().filter_map(|it| it.before.as_ref()).any(|it| identity(it) == identity(header))
    };
    // A round-robin position or a first-tick flag can be lost without harm.
    let is_lost =
        |header: &SectionHeader| !["deal", "first_tick"].contains(&header.op.as_str()) && !is_migrated(header);
    for (header, _) in old.values().filter(|(header, _)| is_lost(header) && entries(header) > 0) {
        let name = &header.name;
        let is_dropped = changes.drops(name) || header.is_obsolete(old.values().map(|(header, _)| *header));
        let (outcome, why) = match is_dropped {
            true => (Outcome::Dropped, String::new()),
            false => (Outcome::Refused, lack_of_successor(header, &rows, changes)),
        };
        // A state that has its name only at another location, or with another operator, has the same row.
        let is_namesake =
            |row: &&mut Row| row.name == *name && (row.location == header.location || row.outcome == Outcome::New);
        match rows.iter_mut().find(is_namesake) {
            None => rows.push(Row { outcome, why, entries: entries(header), ..Row::new(header) }),
            Some(row) if !header.part.is_empty() || row.outcome == Outcome::Refused => {}
            // The name now belongs to an operator that continues another state.
            Some(row) if row.was.is_some() => {
                rows.push(Row { outcome, why, entries: entries(header), ..Row::new(header) })
            }
            Some(row) => {
                let (SectionHeader { op, location, .. }, or_drop) =
                    (header, format!("`--drop {name}` discards that state"));
                (row.outcome, row.entries) = (outcome, entries(header));
                row.why = match outcome {
                    Outcome::Refused if row.location != *location => {
                        format!(
                            "it was at `{location}`, and state never moves: keep its operator and the name of that location; {or_drop}"
                        )
                    }
                    Outcome::Refused if row.op != *op => format!("it was a `{op}`: {or_drop}"),
                    _ => why,
                };
            }
        }
    }
    rows
}

/// Describes why none of the `rows` continues the old state with this `header`.
fn lack_of_successor(header: &SectionHeader, rows: &[Row], changes: &StreamChanges) -> String {
    let (name, removed) = (&header.name, "the new program does not have this stream");
    let assigned = changes.renamed().find(|(was, _)| was == name).map(|(_, new)| new);
    let successor = assigned.unwrap_or(name);
    let rival = rows.iter().find(|row| row.name == successor && row.location == header.location && row.op == header.op);
    let remedy = format!("`--rename {name}=NEW` moves its state, `--drop {name}` discards it");
    match (rival, assigned) {
        _ if header.part == WAITING => format!("{removed}, and it has elements in flight"),
        (Some(rival), _) if rival.outcome != Outcome::New => {
            format!(
                "the new `{successor}` continues the old `{}` instead: {remedy}",
                rival.was.as_ref().unwrap_or(&rival.name)
            )
        }
        (_, Some(new)) => format!("the new program has no `{}` called `{new}` at this location", header.op),
        (_, None) => format!("{removed}: {remedy}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the reasons for refusals if the new `all` continues the old state `was`, and all `old` states have entries.
    fn reasons(old: &[&str], was: &str, rename: &[&str]) -> Vec<String> {
        let header = |name: &str| SectionHeader { name: name.into(), op: "scan".into(), ..Default::default() };
        let (stream, before, why) = (header("all"), Some(header(was)), String::new());
        let taken =
            vec![StateMigration { stream, before, outcome: Outcome::Same, why, entries: 1, has_conflicts: false }];
        let before = old.iter().map(|name| (header(name), 1)).collect();
        let changes = StreamChanges { drop: Vec::new(), rename: rename.iter().map(ToString::to_string).collect() };
        let found = rows(
            &[ProcessMigration { process: "a/0/0".into(), taken, before, clients: 0, applied: Vec::new() }],
            &changes,
        );
        found.into_iter().filter(|row| row.outcome == Outcome::Refused).map(|row| row.why).collect()
    }

    #[test]
    fn another_operator_under_the_same_name_is_refused() {
        let header = |op: &str| SectionHeader { name: "all".into(), op: op.into(), ..Default::default() };
        let (stream, why) = (header("count"), String::new());
        let taken =
            vec![StateMigration { stream, before: None, outcome: Outcome::New, why, entries: 0, has_conflicts: false }];
        let before = vec![(header("fold"), 1)];
        let process = ProcessMigration { process: "a/0/0".into(), taken, before, clients: 0, applied: Vec::new() };
        let found = rows(&[process], &StreamChanges::default());
        assert!(
            found[0].outcome == Outcome::Refused && found[0].why.starts_with("it was a `fold`"),
            "{}",
            found[0].why
        );
    }

    #[test]
    fn a_removed_state_is_refused_although_another_gets_its_name() {
        for (was, rename) in [("all_2", &[][..]), ("all", &["all_2=all"])] {
            let found = reasons(&["all", "all_2"], was, rename);
            let expected = format!("the new `all` continues the old `{was}` instead");
            assert!(found.len() == 1 && found[0].starts_with(&expected), "{found:?}");
        }
    }
}
