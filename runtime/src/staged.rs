//! Progress tracking for epochs and loops (*scopes*).
//!
//! The compiler divides each scope into *stages*, such that every channel leads from one stage to the next. For each epoch or round,
//! all processes go through the stages in the same order. A process closes a stage when it has a *marker* from every sender of every
//! channel into that stage, and then sends its own markers. A marker is an ordinary frame of its channel, so sessions deliver it
//! exactly once and behind the elements, also across crashes. Elements therefore carry no timestamps.
//!
//! [`Staged`] implements this protocol around the operators of either back end, which implement [`Operators`]. It is deterministic:
//! whatever depends on timing goes through [`answers`], so that replay repeats it.

pub mod blocks;
mod carried;
mod clock;
mod ends;
mod files;
mod gaps;
mod gate;
mod held;
#[cfg(feature = "durable")]
mod migration;
mod schedule;
mod sink;
mod sources;
mod split_input;
mod split_output;
mod steps;
mod window;

pub use crate::counters::Progress;
pub use carried::{Carried, Contents, DebugContents};
pub use files::{Disk, Publication};
pub use gate::describe_frame;
pub use sink::{Format, Rows, Target};
#[cfg(feature = "durable")]
pub use window::saved::UnsavableWindows;
pub use window::{Watermark, Windows};

use crate::keep::{EPOCH_PROGRESS, KeepError, Parts};
use crate::limits::HELD_BYTES_HIGH;
use crate::rejoin::{Change, Layout};
use crate::wire::WireError;
use crate::{LogKey, Net, Node, Place, Plan, Recovered, Sender, answers};
use clock::Clock;
use gate::{Gate, Link};
use schedule::Schedule;
use serde::{Deserialize, Serialize};
use sink::Sink;
use split_input::SplitInputs;
use split_output::SplitOutputs;
use std::collections::BTreeSet;
use std::rc::Rc;
use steps::Step;

/// The operators of a process with scopes.
pub trait Operators: Node {
    /// Performs an action. Returns the number of rows for [`Action::Read`], and otherwise 0. A turn follows.
    fn perform(&mut self, action: Action, net: &mut Net) -> usize;

    /// Passes the state of an entry, a `next_round` or a `write_to` to `visit`.
    fn visit(&mut self, operator: u32, visit: &mut dyn FnMut(Handle<'_>));
}

/// A request of the protocol to the operators. Operators, ticks and scopes are identified by their numbers in the physical plan.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Action {
    /// Emits the next rows of a file. There are none at its end.
    Read {
        /// The source.
        operator: u32,
    },
    /// Emits the elements that wait at an entry of an epoch.
    Admit {
        /// The entry.
        operator: u32,
        /// For a `window`, the index of the window to emit.
        window: u64,
    },
    /// Emits the late elements that [`Windows::judge`] returns.
    Judge {
        /// The `window` of a split file.
        operator: u32,
    },
    /// Runs the blocking operators of a stage, whose inputs are complete.
    Close {
        /// The tick that contains them.
        tick: u32,
        /// The value of `number()`.
        number: u64,
    },
    /// Sets whether an `all_ticks` discards the results of the stage that closes next.
    Mute {
        /// The exit.
        operator: u32,
        /// Whether it discards them.
        is_muted: bool,
    },
    /// Ends an epoch or a round: clears its aggregates and sets, and passes deferred elements on to the next one.
    Advance {
        /// The scope.
        scope: u32,
    },
    /// Ends a loop or a `whole`, and drops all of its state.
    Clear {
        /// The scope.
        scope: u32,
    },
}

/// The state of an operator, as far as the protocol uses it.
#[derive(Debug)]
pub enum Handle<'a> {
    /// The number of elements that wait at a `batch`, a `next_round` or a `defer_tick`.
    Queue(usize),
    /// The elements that a `defer_tick` on a cycle of `windows` has for the next window.
    Carried(Carried),
    /// The watermark of a `window`, and the first window with waiting elements.
    Window(&'a mut Watermark, Option<u64>),
    /// The encoded rows of a `write_to`.
    Rows(&'a mut Rows),
}

/// The position of a process in one scope.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
struct Position {
    /// Whether the channels of the scope deliver.
    is_open: bool,
    /// The value of `number()`.
    number: u64,
    /// Whether this process has elements that request another round.
    vote: bool,
    /// In an epoch: the index of the next step, which is past the last one after the end.
    step: usize,
    clock: Clock,
    /// The number of empty windows in a row, up to the current one.
    gap: u64,
    /// The outputs that discard the results of the current window.
    muted: Vec<u32>,
    /// At the clock: whether it has yet to decide which outputs need the next window.
    awaits_requests: bool,
    /// By carrier: its contents at this process after the last window.
    carriers: Vec<Carried>,
    /// At the clock, by carrier: its contents at all processes, as of the last decision.
    totals: Vec<Carried>,
    /// By holder: the number of its elements at this process after the last epoch or round.
    held: Vec<u64>,
}

/// Everything that the protocol remembers between two turns.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
struct State {
    has_started: bool,
    /// By scope.
    positions: Vec<Position>,
    /// In the order of the gate's senders.
    links: Vec<Link>,
    /// By file: whether it has ended, or is read by another process.
    ended: Vec<bool>,
    /// By `write_to`.
    sinks: Vec<Sink>,
    progress: Progress,
    /// The source programs that had no rows at their last poll, by their positions among the files.
    silent: BTreeSet<usize>,
    /// Whether these are polled again in the next turn.
    is_poll_due: bool,
    /// The channels outside scopes on which this process has sent its end.
    closed: BTreeSet<u16>,
    split_inputs: SplitInputs,
    collectors: SplitOutputs,
    /// Whether another version or plan has begun the run.
    is_migrated: bool,
    /// The state in terms that other versions and plans understand. Version 1 has none.
    #[cfg(feature = "durable")]
    summary: Option<migration::Summary>,
}

/// A process with scopes.
pub struct Staged {
    operators: Box<dyn Operators>,
    plan: &'static Plan,
    me: Place,
    schedule: Schedule,
    /// Those of the schedule, which can be borrowed while operators run.
    split_inputs: Rc<[schedule::SplitInput]>,
    gate: Gate,
    /// By scope: the steps of an epoch and its loops at this process. Loops have none of their own.
    steps: Vec<Vec<Step>>,
    state: State,
    /// The timers of the protocol that need not fire at present.
    disarmed: Vec<u16>,
    /// The rows that a source may yield in the next turn. Replay takes them from the log instead.
    rows_max: Option<usize>,
    spare: gate::Spare,
    /// The operators whose deferred elements have been reported since the process started.
    reported_holders: BTreeSet<u32>,
    /// Whether the files that had ended before this start have been compared with their positions.
    has_verified_files: bool,
}

impl Staged {
    /// Wraps the `operators` of the process `me`. `schedule` is the JSON text from the physical plan.
    ///
    /// # Panics
    /// Panics if the schedule comes from another version of the compiler.
    pub fn new(plan: &'static Plan, schedule: &str, me: Place, operators: Box<dyn Operators>) -> Self {
        let schedule: Schedule = serde_json::from_str(schedule).expect("the schedule matches the runtime");
        let (gate, steps) = (Gate::new(plan, &schedule, me), steps::of(plan, &schedule, me));
        let position = |scope: &schedule::Scope| Position { is_open: scope.kind.is_epoch(), ..Position::default() };
        let state = State {
            positions: schedule.scopes.iter().map(position).collect(),
            links: vec![Link::default(); gate.links()],
            ended: schedule.files.iter().map(|file| !runs(plan, me, file.role)).collect(),
            sinks: vec![Sink::default(); schedule.sinks.len()],
            split_inputs: SplitInputs::new(&schedule.split_inputs, |file| runs(plan, me, schedule.files[file].role)),
            collectors: SplitOutputs::new(&schedule.split_outputs),
            ..State::default()
        };
        let split_inputs = schedule.split_inputs.as_slice().into();
        Staged {
            operators,
            plan,
            me,
            schedule,
            split_inputs,
            gate,
            steps,
            state,
            disarmed: Vec::new(),
            rows_max: None,
            spare: gate::Spare::default(),
            reported_holders: BTreeSet::new(),
            has_verified_files: false,
        }
    }

    /// Performs an action, and handles its results.
    fn perform(&mut self, action: Action, net: &mut Net) -> usize {
        let rows = self.operators.perform(action, net);
        self.operators.turn(net);
        rows
    }

    /// Returns the number of elements that wait at a `batch` or a `next_round`.
    fn queued(&mut self, operator: u32) -> usize {
        let mut count = 0;
        self.operators.visit(operator, &mut |handle| {
            if let Handle::Queue(waiting) = handle {
                count = waiting;
            }
        });
        count
    }

    /// Passes the runs of elements that the gate lets through to the operators of a scope.
    fn deliver(&mut self, scope: usize, net: &mut Net) {
        if self.state.positions[scope].is_open {
            self.deliver_links(self.gate.links_of(scope), net);
        }
    }

    fn deliver_links(&mut self, links: std::ops::Range<usize>, net: &mut Net) {
        for link in links {
            while let Some(run) = self.state.links[link].next_run() {
                let (channel, from) = self.gate.sender(link);
                let received = match run[0] {
                    gate::BYTES => self
                        .state
                        .collectors
                        .collect(&self.schedule.split_outputs, &mut *self.operators, channel, from.part, &run[1..])
                        .ok_or(WireError::Channel(channel)),
                    _ => self.operators.receive(channel, Sender::Peer(from), &run[1..]),
                };
                if let Err(error) = received {
                    net.fail(format!("cannot decode `{}`: {error}", self.plan.channels[usize::from(channel)].name));
                }
                self.spare.recycle(run);
                self.operators.turn(net);
            }
        }
    }

    fn flush_split_outputs(&mut self, net: &mut Net) {
        self.state.collectors.flush(&self.schedule.split_outputs, &mut *self.operators, &self.gate, net);
    }

    /// Claims the outputs of the epochs that have not ended, and removes the late elements of an earlier run.
    fn prepare_outputs(&mut self, net: &mut Net) {
        let ended: Vec<bool> = (0..self.steps.len()).map(|scope| self.has_ended(scope)).collect();
        let is_migrated = self.state.is_migrated;
        self.each_sink(net, |sink| !ended[sink.scope], |sink, context| sink.prepare(is_migrated, context));
        for (role, path) in &self.schedule.late_files {
            if runs(self.plan, self.me, *role) && !is_migrated {
                sink::once(path, || files::truncate(path)).unwrap_or_else(|why| net.fail(why));
            }
        }
    }

    /// Applies `action` to each `write_to` of this process that `is_selected`.
    fn each_sink(
        &mut self,
        net: &mut Net,
        is_selected: impl Fn(&schedule::Sink) -> bool,
        action: impl Fn(&mut Sink, &mut sink::Context<'_>) -> Result<(), String>,
    ) {
        for (place, sink) in self.schedule.sinks.iter().zip(&mut self.state.sinks) {
            if runs(self.plan, self.me, place.role) && is_selected(place) {
                let (kind, blocks) = (self.schedule.scopes[place.scope].kind, net.cx.storage.blocks());
                self.operators.visit(place.operator, &mut |handle| {
                    let Handle::Rows(rows) = handle else { return };
                    let mut context = sink::Context { operator: place.operator, rows, kind, blocks, net };
                    action(sink, &mut context).unwrap_or_else(|why| net.fail(why));
                });
            }
        }
    }

    /// Returns whether this process takes part in the protocol. Otherwise it has nothing to save, and may be lazy or diskless.
    fn has_state(&self) -> bool {
        let outer = self.schedule.outer.iter().map(|it| &self.plan.channels[usize::from(it.channel)]);
        let mut roles = outer.flat_map(|it| [it.from, it.to]).chain(self.schedule.files.iter().map(|it| it.role));
        self.steps.iter().any(|steps| !steps.is_empty()) || roles.any(|role| runs(self.plan, self.me, role))
    }

    fn keep_progress(&mut self, parts: &mut Parts<'_>) -> Result<(), KeepError> {
        parts.of(&EPOCH_PROGRESS);
        parts.part(EPOCH_PROGRESS.name, &mut self.state)
    }

    /// Reports backpressure, progress and the timers that are needed.
    fn end_turn(&mut self, must_poll: bool, net: &mut Net) {
        let epochs = (0..self.steps.len()).filter(|scope| !self.steps[*scope].is_empty());
        // The frames that an epoch still holds belong to later ones, so delaying the sources cannot block the current one.
        let links = epochs.flat_map(|scope| self.gate.links_of(scope));
        let is_holding = links.map(|link| self.state.links[link].held_bytes()).sum::<usize>() > HELD_BYTES_HIGH;
        net.peers.set_holding(is_holding, &net.cx.capacity_available);
        let is_publishing = self.state.sinks.iter().any(Sink::is_publishing);
        self.state.progress.is_finished = self.has_everything_ended() && !is_publishing && net.cx.ended.is_none();
        if self.state.progress.is_finished && self.schedule.is_finite {
            answers::finish_sinks();
        }
        let is_finished = self.state.progress.is_finished && !self.must_verify_files();
        net.scopes.progress = Some(Progress { is_finished, ..self.state.progress });

        let clocks = self.schedule.scopes.iter().zip(&self.state.positions);
        let mut disarmed: Vec<u16> = clocks.filter(|(_, at)| !at.clock.is_armed).flat_map(|(it, _)| it.timer).collect();
        disarmed.extend(self.schedule.polls.iter().filter(|_| !must_poll && !is_publishing));
        disarmed.extend(self.schedule.files.iter().filter_map(|file| file.timer));
        if std::mem::replace(&mut self.disarmed, disarmed) != self.disarmed {
            net.scopes.timers_armed.notify_waiters();
        }
    }
}

impl Node for Staged {
    fn receive(&mut self, channel: u16, from: Sender, payload: &[u8]) -> Result<(), WireError> {
        match self.gate.link(channel, from)? {
            Some(link) => self.state.links[link].hold(self.spare.copy(payload)),
            None => self.operators.receive(channel, from, payload),
        }
    }

    fn fire(&mut self, timer: u16) {
        match self.schedule.scopes.iter().position(|scope| scope.timer == Some(timer)) {
            Some(scope) => self.state.positions[scope].clock.fire(),
            None if self.schedule.polls.contains(&timer) => self.state.is_poll_due = true,
            None if self.schedule.files.iter().any(|file| file.timer == Some(timer)) => {}
            None => self.operators.fire(timer),
        }
    }

    fn is_armed(&self, timer: u16) -> bool {
        !self.disarmed.contains(&timer)
    }

    fn start(&mut self, disk: &Recovered) -> Result<(), WireError> {
        self.operators.start(disk)
    }

    fn log_keys(&self) -> Vec<LogKey<'_>> {
        self.operators.log_keys()
    }

    fn turn(&mut self, net: &mut Net) {
        if net.scopes.progress.is_none() {
            net.peers.depend_on(&net.cx, self.schedule.channels());
        }
        if !std::mem::replace(&mut self.state.has_started, true) {
            self.prepare_outputs(net);
        }
        self.state.split_inputs.begin_turn();
        self.flush_split_outputs(net);
        self.turn_and_verify_files(net);
        self.deliver_outer(net);
        (0..self.steps.len()).for_each(|scope| self.deliver(scope, net));
        self.check_idle(net);
        self.advance_all(net);
        let must_poll = self.read_files(net);
        self.send_ends(net);
        self.warn_of_ended_ticks(net);
        self.flush_split_outputs(net);
        net.send_runs();
        self.each_sink(net, |_| true, Sink::maintain);
        self.end_turn(must_poll, net);
    }

    fn persisted(&mut self) {
        self.operators.persisted();
    }

    // `forms` and `hops` keep their defaults, so that processes with scopes never run beside another version or plan.

    fn is_declared_durable(&self) -> bool {
        self.operators.is_declared_durable()
    }

    fn interface(&self) -> &'static str {
        self.operators.interface()
    }

    fn part(&self, channel: u16, from: Sender, payload: &[u8]) -> Result<u32, WireError> {
        self.operators.part(channel, from, payload)
    }

    fn layout(&self) -> Layout {
        self.operators.layout()
    }

    fn observe(&mut self, cluster: u16, change: &Change<()>) {
        self.operators.observe(cluster, change);
    }

    fn renew(&mut self) {
        self.operators.renew();
    }

    fn reset_volatile(&mut self) {
        self.operators.reset_volatile();
    }

    fn keep(&mut self, parts: &mut Parts<'_>) -> Result<(), KeepError> {
        #[cfg(feature = "durable")]
        if parts.is_migration() {
            return self.migrate(parts);
        }
        self.operators.keep(parts)?;
        if !self.has_state() {
            return Ok(());
        }
        #[cfg(feature = "durable")]
        {
            parts.save_per_epoch()?;
            self.state.split_inputs.keep(parts)?;
            self.state.summary = Some(self.summary());
        }
        self.keep_progress(parts)?;
        // Version 1 has no polled sources and no links outside scopes. Both are numbered after the others.
        self.state.links.resize(self.gate.links(), Link::default());
        let added = self.schedule.files.iter().skip(self.state.ended.len());
        self.state.ended.extend(added.map(|file| !runs(self.plan, self.me, file.role)));
        Ok(())
    }
}

/// Returns whether the process `me` runs an instance of `role`.
fn runs(plan: &Plan, me: Place, role: u16) -> bool {
    plan.roles_at(me).any(|(own, _)| own == role)
}
