//! Migration to another version or plan, between two epochs.
//!
//! Channels are empty then, and no operator has partial results. The operators migrate their own state, including file positions and
//! the elements that wait at entries. This module adds the clocks, and the sources and `whole` epochs that have ended. All other ends
//! follow from these, so the new processes announce them again.

use super::clock::Clock;
use super::schedule::{File, Kind, Scope};
use super::{Handle, Sink, Staged, State, Target, runs};
use crate::keep::{EPOCH_PROGRESS, KeepError, Parts, Stream};
use serde::{Deserialize, Serialize};

/// The subject of a refusal that ends with the current epoch. A dry run on running processes ignores sections with this `part`.
const OPEN: Stream = Stream { part: "waiting", ..EPOCH_PROGRESS };
const NEW_DIRECTORY: &str = "Undo that change, or start again with another --data";

/// The state of one process, by names instead of the numbers of its plan.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Summary {
    /// The name of the process.
    process: String,
    /// The epochs that it takes part in.
    epochs: Vec<Epoch>,
    /// The sources that it reads.
    sources: Vec<Source>,
    /// Its outputs with complete files that are not published yet, each after its location and target.
    #[serde(default)]
    unpublished: Vec<(String, Target, Sink)>,
    /// See [`Schedule::histories`](super::schedule::Schedule::histories).
    histories: Vec<(u64, bool)>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Epoch {
    name: String,
    /// Its kind and its clock, as in a declaration.
    declaration: String,
    /// Whether operators have partial results.
    is_open: bool,
    /// The clock, if this process has it.
    clock: Option<Clock>,
    /// See [`Scope::results`].
    results: Vec<u64>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Source {
    name: Option<String>,
    location: String,
    connector: String,
    has_ended: bool,
}

impl Staged {
    fn epochs(&self) -> impl Iterator<Item = (usize, &Scope)> {
        self.schedule.scopes.iter().enumerate().filter(|(_, scope)| scope.kind.is_epoch())
    }

    fn declaration(&self, scope: &Scope) -> String {
        let clock = self.plan.roles[usize::from(scope.clock)].name;
        match scope.kind {
            Kind::Windows { size_ms, .. } => format!("at {clock}: windows({size_ms}ms)"),
            Kind::Batches => format!("at {clock}: batches"),
            Kind::Whole | Kind::Rounds { .. } => format!("at {clock}: whole"),
        }
    }

    fn source(&self, file: &File, has_ended: bool) -> Source {
        let location = self.plan.roles[usize::from(file.role)].name.into();
        Source { name: file.name.clone(), location, connector: file.connector.clone(), has_ended }
    }

    /// Returns the position, the location and the target of each `write_to` of this process.
    fn outputs(&mut self) -> Vec<(usize, String, Target)> {
        let mut outputs = Vec::new();
        for (index, sink) in self.schedule.sinks.iter().enumerate().filter(|(_, it)| runs(self.plan, self.me, it.role))
        {
            let location = self.plan.roles[usize::from(sink.role)].name;
            self.operators.visit(sink.operator, &mut |handle| {
                if let Handle::Rows(rows) = handle {
                    outputs.push((index, location.to_string(), rows.target.clone()));
                }
            });
        }
        outputs
    }

    pub(super) fn summary(&mut self) -> Summary {
        let outputs = self.outputs();
        let outputs = outputs.into_iter().map(|(index, at, target)| (at, target, self.state.sinks[index].clone()));
        let epochs = self.epochs().filter(|(index, _)| !self.steps[*index].is_empty()).map(|(index, scope)| {
            let at = &self.state.positions[index];
            let is_running = scope.kind == Kind::Whole || at.step > 0 || at.clock.has_admitted() || at.awaits_requests;
            Epoch {
                name: scope.name.clone(),
                declaration: self.declaration(scope),
                is_open: is_running && !self.has_ended(index),
                clock: runs(self.plan, self.me, scope.clock).then(|| at.clock.clone()),
                results: scope.results.clone(),
            }
        });
        let files =
            self.schedule.files.iter().zip(&self.state.ended).filter(|(it, _)| runs(self.plan, self.me, it.role));
        Summary {
            process: self.plan.name(self.me),
            epochs: epochs.collect(),
            sources: files.map(|(file, has_ended)| self.source(file, *has_ended)).collect(),
            unpublished: outputs.filter(|(.., sink)| sink.is_publishing()).collect(),
            histories: self.schedule.histories.clone(),
        }
    }

    /// Summarizes a state of version 1. It has no names, so this works only for a single scope of `batches` without files.
    fn summary_of_unnamed(&self, old: &State) -> Option<Summary> {
        let ([at], [scope]) = (&old.positions[..], &self.schedule.scopes[..]) else { return None };
        let epoch = Epoch {
            name: scope.name.clone(),
            declaration: self.declaration(scope),
            is_open: at.step > 0 || at.clock.has_admitted() || old.sinks.iter().any(Sink::is_publishing),
            clock: (at.clock.frontier() > 0).then(|| at.clock.clone()),
            results: Vec::new(),
        };
        (scope.kind == Kind::Batches && old.ended.is_empty() && at.clock.awaited.is_none())
            .then(|| Summary { epochs: vec![epoch], ..Summary::default() })
    }

    /// Loads the state that the old processes with this member number have saved. Incompatible state is reported to `parts`.
    pub(super) fn migrate(&mut self, parts: &mut Parts<'_>) -> Result<(), KeepError> {
        let entries: Vec<(usize, u32)> =
            self.epochs().flat_map(|(epoch, _)| self.entries(epoch).map(move |it| (epoch, it.operator))).collect();
        let settings: Vec<_> = entries
            .iter()
            .map(|(_, entry)| self.with_watermark(*entry, |it, _| (it.size_ms, it.late_after_ms)))
            .collect();
        self.operators.keep(parts)?;
        self.state.split_inputs.keep(parts)?;
        if !self.has_state() {
            return Ok(());
        }
        let states: Vec<State> = parts.all_saved(&EPOCH_PROGRESS)?;
        let old = states.iter().map(|state| state.summary.clone().or_else(|| self.summary_of_unnamed(state)));
        let Some(old) = old.collect::<Option<Vec<Summary>>>() else {
            let why = "an earlier release wrote this state. Run the unchanged program and plan once with this release, then upgrade";
            parts.refuse(&EPOCH_PROGRESS, why.into());
            return Ok(());
        };
        if let Some(Epoch { name, .. }) = old.iter().flat_map(|it| &it.epochs).find(|epoch| epoch.is_open) {
            let why = format!(
                "an epoch of `{name}` is partly computed. Run the previous program and plan until it has closed"
            );
            parts.refuse(&OPEN, why);
        }
        if states.iter().any(|state| state.split_inputs.has_blocks_in_flight()) {
            parts.refuse(&OPEN, "blocks of a split file are in flight. Run the previous program once more".into());
        }
        if let Err(why) = self
            .check_histories(&old)
            .and_then(|()| self.migrate_epochs(&old))
            .and_then(|()| self.migrate_sources(&old))
        {
            parts.refuse(&EPOCH_PROGRESS, why);
        }
        if !self.migrate_outputs(&old) {
            parts
                .refuse(&OPEN, "a removed `write_to` has unpublished files. Run the previous program once more".into());
        }
        for ((epoch, entry), settings) in entries.into_iter().zip(settings) {
            let Some((size_ms, late_after_ms)) = settings else { continue };
            let frontier = self.state.positions[epoch].clock.frontier();
            let is_reachable = self.with_watermark(entry, |it, first| {
                (it.late_after_ms, it.passed) = (late_after_ms, it.passed.max(frontier));
                it.size_ms == size_ms && first.is_none_or(|first| first >= frontier)
            });
            if is_reachable == Some(false) {
                let name = &self.schedule.scopes[epoch].name;
                parts.refuse(
                    &EPOCH_PROGRESS,
                    format!("a stream that enters `{name}` had other windows before. {NEW_DIRECTORY}"),
                );
            }
        }
        let own = old.iter().position(|it| it.process == self.plan.name(self.me));
        (self.state.progress, self.state.is_migrated) = (own.map(|at| states[at].progress).unwrap_or_default(), true);
        Ok(())
    }

    /// Migrates the unpublished files. Returns false if their `write_to` no longer exists.
    fn migrate_outputs(&mut self, old: &[Summary]) -> bool {
        let own = self.outputs();
        old.iter().flat_map(|it| &it.unpublished).all(|(location, target, sink)| {
            if let Some((index, ..)) = own.iter().find(|(_, at, other)| at == location && other == target) {
                self.state.sinks[*index] = sink.clone();
                return true;
            }
            // The process of that location decides.
            let mut elsewhere = self.schedule.sinks.iter().filter(|it| !runs(self.plan, self.me, it.role));
            elsewhere.any(|it| self.plan.roles[usize::from(it.role)].name == location.as_str())
        })
    }

    fn check_histories(&self, old: &[Summary]) -> Result<(), String> {
        let is_moved = |&(meaning, is_own): &(u64, bool)| {
            old.iter()
                .any(|it| it.histories.contains(&(meaning, !is_own)) && !it.histories.contains(&(meaning, is_own)))
        };
        if self.schedule.histories.iter().any(is_moved) {
            return Err(format!("new hops change which operator stores the elements of a `persist`. {NEW_DIRECTORY}"));
        }
        Ok(())
    }

    fn migrate_epochs(&mut self, old: &[Summary]) -> Result<(), String> {
        let old = || old.iter().flat_map(|summary| &summary.epochs);
        let removed = old().find(|it| self.epochs().all(|(_, new)| new.name != it.name));
        for (index, scope) in self.schedule.scopes.iter().enumerate().filter(|(_, scope)| scope.kind.is_epoch()) {
            let (name, declaration, is_whole) = (&scope.name, self.declaration(scope), scope.kind == Kind::Whole);
            let change = match old().find(|it| it.name == *name) {
                // Only the first members see the state of every location.
                _ if self.me.member > 0 => None,
                None if is_whole => Some("is new, but its input may have been read already".into()),
                None => removed.map(|it| format!("replaces `{}`, but an epoch cannot be renamed", it.name)),
                Some(it) if it.declaration != declaration => {
                    Some(format!("was `{}`, and is now `{declaration}`", it.declaration))
                }
                Some(it) => scope
                    .results
                    .iter()
                    .any(|result| !it.results.contains(result))
                    .then(|| "has other results now, but runs only once".into()),
            };
            if let Some(change) = change {
                return Err(format!("`{name}` {change}. {NEW_DIRECTORY}"));
            }
            let position = &mut self.state.positions[index];
            if is_whole {
                (position.step, position.is_open) = (self.steps[index].len(), false);
            } else if runs(self.plan, self.me, scope.clock) {
                position.clock =
                    old().filter(|it| it.name == *name).find_map(|it| it.clock.clone()).unwrap_or_default();
                position.clock.share_reaches(scope.gaps.queries.len());
            }
        }
        Ok(())
    }

    fn migrate_sources(&mut self, old: &[Summary]) -> Result<(), String> {
        for (index, file) in self.schedule.files.iter().enumerate().filter(|(_, it)| runs(self.plan, self.me, it.role))
        {
            // Partitions have ended if their root process has.
            let split = self.split_inputs.iter().find(|input| input.parser == index);
            let new = self.source(split.map_or(file, |input| &self.schedule.files[input.cutter]), false);
            let old = old.iter().flat_map(|it| &it.sources).filter(|it| it.location == new.location);
            let (same, others): (Vec<&Source>, Vec<&Source>) = old.partition(|it| it.connector == new.connector);
            let is_gone = |it: &Source| self.schedule.files.iter().all(|file| file.connector != it.connector);
            if let Some(other) = others.iter().find(|it| same.is_empty() && it.name == new.name && is_gone(it)) {
                return Err(format!(
                    "the source `{}` is now `{}`. To read it from its start, give its stream a new name and upgrade with `--drop`",
                    other.connector, new.connector
                ));
            }
            self.state.ended[index] = !same.is_empty() && same.iter().all(|it| it.has_ended);
        }
        Ok(())
    }
}
