//! The way into an epoch: reads files, admits the elements that wait at entries, and applies the decisions of the clock.

use super::clock::{Cut, View};
use super::gate::Marker;
use super::schedule::{Entry, File, Kind};
use super::split_input::SplitFiles;
use super::steps::{Next, Step};
use super::{Action, Handle, Staged, State, Watermark, runs};
use crate::guard::is_draining;
use crate::limits::{PIECE_SENT_BYTES, QUIET_EVENTS_MAX, QUIET_TABLE_MS_MAX, WITHHELD_ELEMENTS_MAX};
use crate::log::Level;
use crate::{Net, answers};

impl Staged {
    /// Returns the entries of an epoch at this process.
    pub(super) fn entries(&self, epoch: usize) -> impl Iterator<Item = &Entry> {
        self.schedule.scopes[epoch].entries.iter().filter(|entry| runs(self.plan, self.me, entry.role))
    }

    pub(super) fn operators_of_entries(&self, epoch: usize) -> Vec<u32> {
        self.entries(epoch).map(|entry| entry.operator).collect()
    }

    /// Applies `action` to the watermark of a `window`, and to its first waiting window.
    pub(super) fn with_watermark<T>(
        &mut self,
        operator: u32,
        mut action: impl FnMut(&mut Watermark, Option<u64>) -> T,
    ) -> Option<T> {
        let mut result = None;
        let mut visit = |handle: Handle<'_>| {
            if let Handle::Window(watermark, first) = handle {
                result = Some(action(watermark, first));
            }
        };
        match self.state.split_inputs.windows.get_mut(&operator) {
            Some(windows) => visit(windows.handle()),
            None => self.operators.visit(operator, &mut visit),
        }
        result
    }

    /// Takes [`Step::Cut`].
    pub(super) fn cut(&mut self, epoch: usize, net: &mut Net) -> Next {
        let (kind, operators) = (self.schedule.scopes[epoch].kind, self.operators_of_entries(epoch));
        let has_ended = self.entries(epoch).all(|entry| self.has_entry_ended(entry));
        let views = self.views(epoch);
        let (cut, size_ms) = match kind {
            Kind::Windows { size_ms, trailing, .. } => {
                let Some(()) = self.take_reports(epoch) else { return Next::Wait };
                let clock = &mut self.state.positions[epoch].clock;
                if self.state.split_inputs.is_draining && !clock.has_admitted() {
                    return Next::Wait;
                }
                let cut = clock.cut_window(&views, trailing, u64::MAX / size_ms);
                clock.is_armed = clock.awaited.is_some() && !has_ended;
                (cut, size_ms)
            }
            Kind::Batches => {
                self.start_batch(epoch);
                (self.state.positions[epoch].clock.cut_batch(has_ended), 1)
            }
            Kind::Whole | Kind::Rounds { .. } => (if has_ended { Cut::Close(0) } else { Cut::Admit(0) }, 1),
        };
        let (window, is_closed) = match cut {
            Cut::Wait => return Next::Wait,
            Cut::Admit(window) => (window, false),
            Cut::Close(window) => (window, true),
            Cut::End => {
                self.count_late(epoch, true, net);
                self.announce(epoch, Marker::End, net);
                return Next::End;
            }
        };
        let is_withheld = !is_closed && self.withholds(epoch, &operators);
        for operator in operators {
            // An idle entry may come back with elements for windows that have gone.
            let passed = window.saturating_add(is_closed.into());
            self.with_watermark(operator, |watermark, _| watermark.passed = watermark.passed.max(passed));
            match self.state.split_inputs.windows.get_mut(&operator) {
                _ if is_withheld => {}
                Some(windows) => drop(windows.take(window)),
                None => _ = self.perform(Action::Admit { operator, window }, net),
            }
        }
        if !is_closed {
            return Next::Wait;
        }
        let (number, gap) = (window * size_ms, self.state.positions[epoch].clock.gap);
        let Ok(muted) = self.unneeded_outputs(epoch, window, &views).map_err(|why| net.fail(why)) else {
            return Next::Wait;
        };
        self.state.positions[epoch].awaits_requests = self.schedule.scopes[epoch].gaps.are_requested();
        self.announce(
            epoch,
            if gap == 0 { Marker::Epoch(number) } else { Marker::Empty(number, gap, muted.clone()) },
            net,
        );
        self.begin(epoch, number, gap, muted)
    }

    /// Starts the timer of `batches` if an element waits, which may happen while the previous epoch is still running.
    fn start_batch(&mut self, epoch: usize) {
        if self.operators_of_entries(epoch).into_iter().any(|operator| self.queued(operator) > 0) {
            self.state.positions[epoch].clock.start_batch();
        }
    }

    /// Returns whether the elements of the open epoch stay at their entries for now.
    ///
    /// Durable processes are then between two epochs whenever no message is in flight, which a migration requires.
    fn withholds(&mut self, epoch: usize, entries: &[u32]) -> bool {
        let is_durable = answers::is_logged() || answers::is_repeated();
        // A simulation has few elements, and must cover both cases.
        let limit = if answers::is_simulated() { 1 } else { WITHHELD_ELEMENTS_MAX };
        let waiting =
            |entry: &u32| self.with_watermark(*entry, |it, _| it.waiting).unwrap_or_else(|| self.queued(*entry));
        let fits = is_durable && entries.iter().map(waiting).sum::<usize>() <= limit;
        let clock = &mut self.state.positions[epoch].clock;
        clock.is_withheld &= fits;
        clock.is_withheld
    }

    /// Describes the entries of `windows`. At an idle one, event time continues from the largest time of all at the speed of the timer.
    fn views(&mut self, epoch: usize) -> Vec<View> {
        let Kind::Windows { idle_events, period_ms, .. } = self.schedule.scopes[epoch].kind else { return Vec::new() };
        let entries: Vec<(u32, bool, bool)> =
            self.entries(epoch).map(|it| (it.operator, it.is_table, self.has_entry_ended(it))).collect();
        let timed = entries.iter().filter(|(_, is_table, _)| !is_table);
        let largest_ms = timed.filter_map(|(operator, ..)| self.with_watermark(*operator, |it, _| it.time_ms())?).max();
        let views = entries.into_iter().filter_map(|(operator, is_table, has_ended)| {
            self.with_watermark(operator, |watermark, first| {
                let is_idle = !is_table && idle_events.is_some_and(|events| watermark.quiet_events > events);
                // The first event may directly follow the last element.
                let quiet_ms = u64::from(watermark.quiet_events.saturating_sub(1)).saturating_mul(period_ms);
                let now_ms = largest_ms.filter(|_| is_idle).map_or(0, |it| it.saturating_add(quiet_ms));
                let passed = watermark.passed.max(now_ms.saturating_sub(watermark.late_after_ms) / watermark.size_ms);
                View { first, passed, is_idle, has_ended }
            })
        });
        views.collect()
    }

    /// Counts the timer events that entries of `windows` have been quiet for. Time under backpressure does not count.
    pub(super) fn check_idle(&mut self, net: &mut Net) {
        for epoch in 0..self.steps.len() {
            let Kind::Windows { idle_events, period_ms, .. } = self.schedule.scopes[epoch].kind else { continue };
            if !std::mem::take(&mut self.state.positions[epoch].clock.has_fired) || is_congested(net) {
                continue;
            }
            // Rows may be waiting in any other source.
            let polled: Vec<usize> =
                self.state.silent.clone().into_iter().filter(|file| self.is_wanted(*file)).collect();
            let is_quiet = |file: &usize| self.state.ended[*file] || polled.contains(file);
            let quiet = self
                .entries(epoch)
                .filter(|it| it.is_live && !self.has_entry_ended(it) && it.upstream.files.iter().all(is_quiet));
            let quiet: Vec<_> = quiet.map(|entry| (entry.operator, entry.name.clone(), entry.is_table)).collect();
            for (operator, name, is_table) in quiet {
                let events = self.with_watermark(operator, |watermark, _| {
                    watermark.quiet_events = watermark.quiet_events.saturating_add(1);
                    if idle_events.is_some_and(|events| watermark.quiet_events > events) {
                        watermark.confirm_when_idle();
                    }
                    watermark.quiet_events
                });
                let scope = &self.schedule.scopes[epoch].name;
                if is_table && events.map(u64::from) == Some(QUIET_TABLE_MS_MAX.div_ceil(period_ms)) {
                    let why = format!("windows of `{scope}` stay open until the source of the table `{name}` exits");
                    net.log_unless_replayed(Level::Warn, "slow_table", &why);
                } else if idle_events.is_none() && events == Some(QUIET_EVENTS_MAX) {
                    let why = format!("`{name}` gets no elements, so windows of `{scope}` stay open; see `idle_after`");
                    net.log_unless_replayed(Level::Info, "idle_entry", &why);
                }
            }
        }
    }

    /// Counts late elements, and warns of times far in the future. `is_last` holds at the end of the input.
    fn count_late(&mut self, epoch: usize, is_last: bool, net: &Net) {
        for (index, operator) in self.operators_of_entries(epoch).into_iter().enumerate() {
            let found = self.with_watermark(operator, |it, _| {
                (std::mem::take(&mut it.late), it.is_contradicted(), it.take_warnings(is_last))
            });
            let Some((late, is_contradicted, warnings)) = found else { return };
            self.state.progress.late += late;
            self.state.progress.has_wrong_watermark |= is_last && is_contradicted;
            let name = self.entries(epoch).nth(index).map_or("", |entry| &entry.name);
            for (event, why) in warnings {
                net.log_unless_replayed(Level::Warn, event, &format!("in `{name}`, {why}"));
            }
        }
    }

    /// Returns whether the next rows of a file are needed: its epochs admit elements, and it is not ahead of all its readers.
    pub(super) fn is_wanted(&mut self, file: usize) -> bool {
        let fed = |epoch| {
            self.entries(epoch).filter(|it| it.upstream.files.contains(&file)).map(move |it| (epoch, it.operator))
        };
        let fed: Vec<(usize, u32)> =
            (0..self.steps.len()).filter(|epoch| !self.has_ended(*epoch)).flat_map(fed).collect();
        let is_busy = |epoch: usize| self.step(epoch) != Some(Step::Cut) || self.state.positions[epoch].awaits_requests;
        if self.state.ended[file] || fed.iter().any(|(epoch, _)| is_busy(*epoch)) {
            return false;
        }
        fed.is_empty()
            || self.state.split_inputs.is_draining
            || self.split_inputs.iter().any(|input| input.cutter == file && input.feeds_whole)
            || self.schedule.outer.iter().any(|outer| outer.upstream.files.contains(&file))
            || fed.into_iter().any(|(epoch, operator)| {
                let passed = self.with_watermark(operator, |watermark, _| watermark.passed);
                passed.zip(self.state.positions[epoch].clock.awaited).is_none_or(|(passed, awaited)| passed <= awaited)
            })
    }

    /// Returns whether this process of a job has yet to compare the files that it has read to their end.
    pub(super) fn must_verify_files(&self) -> bool {
        self.schedule.is_finite && !self.has_verified_files && !is_draining() && !answers::is_simulated()
    }

    /// Runs a turn of the operators. In the first one after a replay, the sources that have ended fail if their files have changed.
    ///
    /// They yield no rows and log nothing, so a replay of this turn has the same result without them.
    pub(super) fn turn_and_verify_files(&mut self, net: &mut Net) {
        if answers::is_repeated() || !self.must_verify_files() {
            return self.operators.turn(net);
        }
        self.has_verified_files = true;
        // The partitions that parse a split file have no position.
        let is_parser = |file: usize| self.split_inputs.iter().any(|input| input.parser == file);
        let files = self.schedule.files.iter().enumerate();
        let ended =
            files.filter(|(at, it)| self.state.ended[*at] && runs(self.plan, self.me, it.role) && !is_parser(*at));
        let ended = Vec::from_iter(ended.map(|(_, file)| (file.operator, file.timer)));
        if ended.is_empty() {
            return self.operators.turn(net);
        }
        answers::verifying(|| {
            for (operator, timer) in ended {
                match timer {
                    None => _ = self.operators.perform(Action::Read { operator }, net),
                    Some(timer) => self.operators.fire(timer),
                }
            }
            self.operators.turn(net);
        });
    }

    /// Reads the next rows of a source. Returns whether it had any, or has ended.
    fn read(&mut self, file: usize, net: &mut Net) -> bool {
        // Small pieces give a simulation more schedules, and must not depend on its speed.
        let rows_max = answers::is_simulated().then(|| 1 + self.state.progress.rows as usize / 8).or(self.rows_max);
        let File { operator, timer, .. } = self.schedule.files[file];
        let (rows, is_running) = answers::read_now(rows_max, || match timer {
            None => (self.perform(Action::Read { operator }, net), false),
            Some(timer) => answers::poll_source(|| {
                self.operators.fire(timer);
                self.operators.turn(net);
            }),
        });
        self.state.ended[file] = rows == 0 && !is_running;
        self.state.silent.remove(&file);
        self.state.silent.extend((rows == 0 && is_running).then_some(file));
        self.state.progress.rows += rows as u64;
        rows > 0 || !is_running
    }

    pub(super) fn split_files(&mut self) -> SplitFiles<'_> {
        let Staged { state: State { split_inputs, links, positions, .. }, operators, gate, schedule, .. } = self;
        SplitFiles { state: split_inputs, links, operators: &mut **operators, gate, schedule, positions }
    }

    /// Does the work of one turn for all split inputs. Returns whether one has to wait for a slow peer.
    fn read_split_files(&mut self, net: &mut Net) -> bool {
        let (inputs, mut is_held) = (self.split_inputs.clone(), false);
        for (index, input) in inputs.iter().enumerate() {
            let mut has_progressed = false;
            if !self.state.ended[input.parser] {
                let rows = self.split_files().parse_block(input, net);
                self.state.progress.rows += rows.unwrap_or(0) as u64;
                self.state.ended[input.parser] = self.split_files().is_parsed(input);
                has_progressed = rows.is_some() || self.state.ended[input.parser];
            }
            if !self.state.ended[input.cutter] {
                while self.is_wanted(input.cutter) && self.split_files().judge_block(index, input, net) {
                    has_progressed = true;
                    self.advance_all(net);
                }
                is_held |= !self.split_files().deal_blocks(index, input, net);
                self.state.ended[input.cutter] = self.state.split_inputs.is_judged(index);
                has_progressed |= self.state.ended[input.cutter];
            }
            if has_progressed {
                self.advance_all(net);
                net.again();
            }
        }
        is_held
    }

    /// Reads the next rows of each source that is wanted. Returns whether one has to wait for a slow peer or for its program.
    pub(super) fn read_files(&mut self, net: &mut Net) -> bool {
        let is_due = std::mem::take(&mut self.state.is_poll_due);
        let wanted: Vec<usize> = (0..self.state.ended.len())
            .filter(|file| {
                !self.schedule.is_split(*file) && (is_due || !self.state.silent.contains(file)) && self.is_wanted(*file)
            })
            .collect();
        let is_held = !wanted.is_empty() && is_congested(net);
        let (rows, bytes) = (self.state.progress.rows, net.scopes.framed_bytes);
        if !is_held && wanted.into_iter().filter(|file| self.read(*file, net)).count() > 0 {
            self.advance_all(net);
            let fitting =
                ((self.state.progress.rows - rows) * PIECE_SENT_BYTES).checked_div(net.scopes.framed_bytes - bytes);
            self.rows_max = fitting.map(|rows| 1 + rows as usize);
            net.again();
        }
        let is_held = self.read_split_files(net) || is_held;
        for epoch in 0..self.steps.len() {
            match self.schedule.scopes[epoch].kind {
                Kind::Batches => self.start_batch(epoch),
                Kind::Windows { .. } => self.count_late(epoch, false, net),
                Kind::Whole | Kind::Rounds { .. } => {}
            }
        }
        is_held || !self.state.silent.is_empty()
    }
}

/// Returns whether sources must wait. The answer is logged, because it depends on the speed of other processes.
pub(super) fn is_congested(net: &Net) -> bool {
    answers::io(|| vec![u8::from(net.peers.is_congested(&net.cx) || is_draining())]) == [1]
}
