//! The stages of a plan in the form that `suki_runtime::staged` reads, and the channels and timers that its protocol adds.

mod splits;

use super::Stages;
use super::ends::causes;
use super::held;
use crate::topology::number;
use crate::{PhysicalPlan, role};
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use suki_ir::{LocationId, Op, OperatorId, TickId, TickKind, connectors, scope};

/// The period in which a process looks whether its disk or a slow peer has caught up.
const POLL_MS: u64 = 10;
/// The number of timer events within `idle_after`.
const IDLE_EVENTS: u64 = 4;
/// The period in which `windows` without `idle_after` look for an entry that holds them open.
const QUIET_MS: u64 = 1_000;

/// The input of the runtime for a plan with scopes. It is empty for other plans.
#[derive(Clone, Debug, Default)]
pub struct Schedule {
    /// The JSON text for `suki_runtime::staged::Staged::new`.
    pub text: String,
    /// Channels whose numbers follow those of the topology.
    pub channels: Vec<ControlChannel>,
    /// Timers whose numbers follow those of the topology.
    pub timers: Vec<ControlTimer>,
}

/// A channel without elements, from each instance of one role to each instance of another.
#[derive(Clone, Debug)]
pub struct ControlChannel {
    /// Its name in logs and traces.
    pub name: String,
    /// The roles of the sender and the receiver.
    pub roles: [u16; 2],
}

/// A timer of the progress protocol.
#[derive(Clone, Debug)]
pub struct ControlTimer {
    /// Its name in logs and traces.
    pub name: String,
    /// The role that has it.
    pub role: u16,
    /// The time between two events.
    pub period_ms: u64,
}

impl Schedule {
    /// Derives the schedule of a lowered plan. `streams` are those of the written program.
    pub(crate) fn of(plan: &PhysicalPlan, stages: &Stages, streams: &[suki_ir::Stream]) -> Self {
        let is_polled = |id: &OperatorId| {
            scope::polled_source(plan.op(*id)).is_some()
                && stages.ends.awaited.contains(id)
                && matches!(plan.op(plan.input(*id, 0)), Op::Interval { .. })
        };
        // Snapshots refer to sources by position, so the polled ones must stay last.
        let files =
            plan.order().filter(|id| matches!(plan.op(*id), Op::Read { .. })).chain(plan.order().filter(is_polled));
        let sinks = plan.order().filter(|id| matches!(plan.op(*id), Op::Write(_)) && stages.origin(*id) == *id);
        let mut participants: BTreeMap<TickId, BTreeSet<LocationId>> = BTreeMap::new();
        for id in &stages.assignment.order {
            let scopes = plan.scope(*id).into_iter().flat_map(|own| plan.program.enclosing(own));
            scopes.for_each(|scope| participants.entry(scope).or_default().extend([plan.at(*id)]));
        }
        let mut builder =
            Builder { plan, stages, participants, files: files.clone().collect(), schedule: Schedule::default() };
        let ids: Vec<TickId> = builder.participants.keys().copied().collect();
        let mut scopes: Vec<Value> = ids.iter().map(|scope| builder.scope(*scope)).collect();
        // Snapshots refer to channels by number, so those for gaps must stay last.
        for (scope, id) in scopes.iter_mut().zip(ids) {
            scope["gaps"] = builder.gaps(id);
            let holders = builder.holders(id, streams);
            if !holders.is_empty() {
                scope["holders"] = holders.into();
            }
        }
        let polling: BTreeSet<LocationId> = files.clone().chain(sinks.clone()).map(|id| plan.at(id)).collect();
        let polls: Vec<u16> = polling
            .into_iter()
            .map(|at| builder.timer(format!("{}_poll", plan.location_name(at)), at, POLL_MS))
            .collect();
        let files: Vec<Value> = files.map(|id| builder.file(id)).collect();
        let outer = plan.topology.channels.iter().filter(|it| !it.is_in_scope && plan.has_runs(it.id));
        let outer: Vec<Value> =
            outer.map(|it| json!({ "channel": it.number, "upstream": builder.upstream(it.id) })).collect();
        let sink = |id: OperatorId| {
            let (scope, stage) = (plan.scope(id).map(|scope| builder.index(scope)), stages.assignment.stage(id));
            json!({ "operator": id.0, "role": role(plan.at(id)), "scope": scope, "stage": stage })
        };
        let sinks: Vec<Value> = sinks.map(sink).collect();
        let is_finite = scope::is_finite(&stages.written, streams);
        let late_files: Vec<_> = plan.order().filter(|_| is_finite).filter_map(|id| builder.late_file(id)).collect();
        let (split_inputs, split_outputs) = (builder.split_inputs(), builder.split_outputs(streams));
        let mut text = json!({
            "scopes": scopes, "files": files, "sinks": sinks, "polls": polls, "is_finite": is_finite, "outer": outer,
            "late_files": late_files, "histories": builder.histories(),
            "is_end_blocked": scope::end_obstacle(&stages.written).is_some(),
            "split_inputs": split_inputs, "split_outputs": split_outputs,
        });
        let tick_holders = builder.tick_holders(streams);
        if !tick_holders.is_empty() {
            text["tick_holders"] = tick_holders.into();
        }
        Schedule { text: text.to_string(), ..builder.schedule }
    }
}

struct Builder<'a> {
    plan: &'a PhysicalPlan,
    stages: &'a Stages,
    /// By scope with live operators: the locations of these, and of those in its loops.
    participants: BTreeMap<TickId, BTreeSet<LocationId>>,
    files: Vec<OperatorId>,
    schedule: Schedule,
}

impl Builder<'_> {
    /// Returns the position of a scope in the schedule.
    fn index(&self, scope: TickId) -> usize {
        self.participants.range(..scope).count()
    }

    /// Returns the written operators of a scope, without those of its loops.
    fn operators(&self, scope: TickId) -> impl Iterator<Item = OperatorId> + '_ {
        self.stages.assignment.order.iter().copied().filter(move |id| self.plan.scope(*id) == Some(scope))
    }

    fn scope(&mut self, scope: TickId) -> Value {
        let (plan, written) = (self.plan, &self.stages.written);
        let (tick, mut locations) = (written.tick(scope), self.participants[&scope].clone());
        // Windows and batches are entered at their clock, so it takes part anyway.
        let senders = match tick.kind {
            TickKind::Local | TickKind::Whole => Vec::new(),
            TickKind::Windows { .. } | TickKind::Batches { .. } => vec![tick.at],
            TickKind::Rounds { .. } => self.representatives(&locations),
        };
        locations.extend(&senders);
        let control = self.control(&tick.name, &senders, &self.representatives(&locations));
        let entries: Vec<OperatorId> = self.operators(scope).filter(|id| plan.enters_epoch(*id)).collect();
        let (kind, period_ms) = match tick.kind {
            TickKind::Local | TickKind::Whole => (json!("whole"), None),
            TickKind::Batches { wait_ms } => (json!("batches"), Some(wait_ms.max(1))),
            TickKind::Rounds { at_most, .. } => (json!({ "rounds": { "at_most": at_most } }), None),
            TickKind::Windows { size_ms, idle_after_ms, .. } => {
                let period_ms = idle_after_ms.map_or(QUIET_MS, |idle_ms| (idle_ms / IDLE_EVENTS).max(1));
                let idle_events = idle_after_ms.map(|idle_ms| idle_ms.div_ceil(period_ms));
                let trailing = self.stages.gaps[&scope].trailing;
                let kind = json!({ "windows": {
                    "size_ms": size_ms, "trailing": trailing, "idle_events": idle_events, "period_ms": period_ms,
                } });
                (kind, entries.iter().any(|id| self.is_live(*id)).then_some(period_ms))
            }
        };
        let timer = period_ms.map(|period_ms| self.timer(format!("{}_clock", tick.name), tick.at, period_ms));
        let entry = |id: &OperatorId| {
            let (at, upstream) = self.entry_at_clock(*id).unwrap_or_else(|| (plan.at(*id), self.upstream(*id)));
            let is_finite = self.stages.ends.is_finite[plan.input(*id, 0).index()];
            json!({
                "operator": id.0, "name": plan.label(*id), "role": role(at), "upstream": upstream,
                "is_finite": is_finite, "is_live": self.is_live(*id),
                "is_table": is_finite && scope::has_constant_time(&written.operator(*id).op),
            })
        };
        let votes = self.operators(scope).filter(|id| written.operator(*id).op == Op::NextRound);
        json!({
            "id": scope.index(),
            "name": tick.name,
            "kind": kind,
            "roles": locations.iter().map(|at| role(*at)).collect::<Vec<_>>(),
            "clock": role(tick.at),
            "stages": self.stages_of(scope),
            "control": control,
            "timer": timer,
            "results": self.results(scope),
            "entries": entries.iter().map(entry).collect::<Vec<_>>(),
            "votes": votes.map(|id| (role(plan.at(id)), id.0)).collect::<Vec<_>>(),
        })
    }

    fn file(&self, id: OperatorId) -> Value {
        let plan = self.plan;
        let timer = plan.topology.timers.iter().position(|timer| plan.inputs(id).contains(&timer.id));
        let connector = connectors::expression(plan.op(id)).or_else(|| scope::polled_source(plan.op(id)));
        json!({
            "operator": id.0, "role": role(plan.at(id)), "timer": timer,
            "name": plan.program.operator(plan.saved_as(id)).name, "connector": connector.unwrap_or_default(),
        })
    }

    /// Lists the sources, epochs and channels from which the input of `id` gets elements at its own location.
    fn upstream(&self, id: OperatorId) -> Value {
        let (plan, written) = (self.plan, &self.stages.written);
        let found =
            causes(written, written.operator(id).inputs.clone(), |id| plan.scope(id).is_none() && !plan.is_channel(id));
        let files: Vec<usize> = (0..self.files.len()).filter(|at| found.contains(&self.files[*at])).collect();
        let epochs = found.iter().filter_map(|id| plan.scope(*id)).filter(|it| self.participants.contains_key(it));
        let epochs: Vec<usize> = epochs.map(|epoch| self.index(epoch)).collect();
        let channels = plan.topology.channels.iter().filter(|it| !it.is_in_scope && found.contains(&it.id));
        json!({ "files": files, "epochs": epochs, "channels": channels.map(|it| it.number).collect::<Vec<_>>() })
    }

    /// Returns whether the input of `id` may pause for any time, which that of files does not.
    fn is_live(&self, id: OperatorId) -> bool {
        let (written, input) = (&self.stages.written, self.stages.written.operator(id).inputs[0]);
        let is_program =
            |id: OperatorId| scope::polled_source(self.plan.op(id)).is_some_and(|it| it.starts_with("program("));
        !self.stages.ends.is_finite[input.index()] || causes(written, vec![input], |_| true).into_iter().any(is_program)
    }

    /// Returns the role and the path of a `write_to` that has a file to itself, and gets only the late elements of files.
    fn late_file(&self, id: OperatorId) -> Option<(u16, String)> {
        let (plan, at) = (self.plan, self.plan.at(id));
        if !connectors::is_write(plan.op(id)) || plan.scope(id).is_some() || self.is_live(id) {
            return None;
        }
        let used = connectors::uses_of(plan.op(id)).pop().filter(|used| !used.is_read)?;
        let is_late = |id: OperatorId| *plan.op(id) == Op::Late;
        let passes = |id: OperatorId| scope::is_elementwise(plan.op(id)) || matches!(plan.op(id), Op::Gather { .. });
        let found = causes(plan.written(), vec![id], passes);
        let has_only_late = found.into_iter().all(|id| is_late(id) || passes(id));
        let users =
            connectors::uses(plan.written()).into_iter().filter(|other| other.argument == used.argument).count();
        (has_only_late && users == 1).then_some((role(at), used.argument?))
    }

    /// Describes the empty windows of a scope, and adds the channels on which its processes report their carriers.
    fn gaps(&mut self, scope: TickId) -> Value {
        let (plan, stages, tick) = (self.plan, self.stages, self.plan.program.tick(scope));
        let Some(gaps) = stages.gaps.get(&scope) else { return json!({}) };
        let carriers: Vec<OperatorId> = self.operators(scope).filter(|id| gaps.carriers.contains(id)).collect();
        let senders = self.representatives(&carriers.iter().map(|id| plan.at(*id)).collect());
        let requests = self.control(&format!("{}_request", tick.name), &senders, &[tick.at]);
        let name = |id: OperatorId| held::name(&stages.written, id);
        let carrier = |id: &OperatorId| {
            json!({
                "operator": id.0, "role": role(plan.at(*id)), "name": name(*id), "is_filtered": gaps.filtered.contains(id),
                "is_timed": gaps.timed.contains(id),
            })
        };
        let indices =
            |ids: &[OperatorId]| (0..carriers.len()).filter(|at| ids.contains(&carriers[*at])).collect::<Vec<_>>();
        let query = |it: &scope::Query| {
            json!({
                "output": it.output.0, "name": plan.label(it.output), "depth": it.depth, "carriers": indices(&it.carriers),
                "pending": indices(&it.pending), "is_dense": it.is_dense,
            })
        };
        let live = gaps.queries.iter().filter(|query| plan.order().any(|id| id == query.output));
        json!({
            "carriers": carriers.iter().map(carrier).collect::<Vec<_>>(),
            "requests": requests,
            "requested_max": scope::REQUESTED_WINDOWS_MAX,
            "queries": live.map(query).collect::<Vec<_>>(),
        })
    }

    /// Describes the operators whose elements must be reported if they are still deferred at the end of a scope.
    fn holders(&self, scope: TickId, streams: &[suki_ir::Stream]) -> Vec<Value> {
        let all = held::holders(&self.stages.written, streams, scope);
        self.operators(scope).filter_map(|id| Some(self.holder(id, *all.get(&id)?))).collect()
    }

    /// Describes the holders in the local ticks whose end the protocol can detect.
    fn tick_holders(&self, streams: &[suki_ir::Stream]) -> Vec<Value> {
        let (written, ends) = (&self.stages.written, &self.stages.ends);
        let ticks = (0..written.ticks.len()).map(TickId::new).filter(|tick| !written.tick_kind(*tick).is_scope());
        let mut found = Vec::new();
        for tick in ticks {
            for (id, is_lost) in held::holders(written, streams, tick) {
                if ends.is_finite[id.index()] && ends.awaited.contains(&id) && self.plan.order().any(|it| it == id) {
                    let name = &written.tick(tick).name;
                    let holder = self.holder(id, is_lost);
                    found.push(json!({ "holder": holder, "tick": name, "upstream": self.upstream(id) }));
                }
            }
        }
        found
    }

    fn holder(&self, id: OperatorId, is_lost: bool) -> Value {
        let name = held::name(&self.stages.written, id);
        json!({ "operator": id.0, "role": role(self.plan.at(id)), "name": name, "is_lost": is_lost })
    }

    /// Returns the semantic hashes of the streams that are written in a `whole` or leave it.
    fn results(&self, scope: TickId) -> Vec<u64> {
        let written = &self.stages.written;
        let is_result = |id: &OperatorId| {
            let operator = written.operator(*id);
            (connectors::is_write(&operator.op) || operator.op == Op::AllTicks)
                && self.plan.scope(operator.inputs[0]) == Some(scope)
        };
        let all = written.operator_ids().filter(|_| written.tick_kind(scope) == TickKind::Whole);
        all.filter(is_result).map(|id| self.stages.meaning(id)).collect()
    }

    /// Lists the operators behind a `persist` of an epoch by their semantic hashes, each with whether it retains its own state.
    ///
    /// That depends on the stages, and so on the plan.
    fn histories(&self) -> Vec<(u64, bool)> {
        let (plan, written) = (self.plan, &self.stages.written);
        let reads_history = |id: &&OperatorId| {
            plan.scope(**id).is_some_and(|it| matches!(written.tick_kind(it), TickKind::Windows { .. }))
                && written.operator(**id).inputs.iter().any(|input| plan.ticks[*input].is_append_only)
                && plan.ticks[**id].takes_new.is_some()
        };
        let is_incremental =
            |id: OperatorId| plan.ticks[id].takes_new.is_some_and(|at| plan.ticks[plan.input(id, at)].is_append_only);
        self.stages
            .assignment
            .order
            .iter()
            .filter(reads_history)
            .map(|id| (self.stages.meaning(*id), is_incremental(*id)))
            .collect()
    }

    fn stages_of(&self, scope: TickId) -> Vec<Value> {
        let (plan, assignment) = (self.plan, &self.stages.assignment);
        let loops = self.participants.keys().copied().filter(|it| plan.program.tick_kind(*it).parent() == Some(scope));
        let used =
            self.operators(scope).map(|id| assignment.stage(id)).chain(loops.clone().map(|it| assignment.level(it)));
        let stage = |stage: usize| {
            let channels = self.operators(scope).filter(|id| plan.is_channel(*id) && assignment.stage(*id) == stage);
            let ticks = self.stages.ticks.iter().filter(|((own, at, _), _)| (*own, *at) == (scope, stage));
            let loops = loops.clone().filter(|inner| assignment.level(*inner) == stage);
            json!({
                "channels": channels.map(|id| plan.topology.channel(id).number).collect::<Vec<_>>(),
                "ticks": ticks.map(|((.., at), tick)| (role(*at), tick.index())).collect::<Vec<_>>(),
                "loops": loops.map(|inner| self.index(inner)).collect::<Vec<_>>(),
            })
        };
        (0..=used.max().unwrap_or(0)).map(stage).collect()
    }

    /// Returns one of `locations` for each kind of process: the one that the most of its processes run.
    fn representatives(&self, locations: &BTreeSet<LocationId>) -> Vec<LocationId> {
        let topology = &self.plan.topology;
        let own = |process: &crate::Process| {
            process.locations.iter().copied().filter(|at| locations.contains(at)).max_by_key(|at| topology.members(*at))
        };
        topology.processes.iter().filter_map(own).collect()
    }

    /// Adds a channel for each pair of a sender and a receiver that are not one process, and returns their numbers.
    fn control(&mut self, scope: &str, senders: &[LocationId], receivers: &[LocationId]) -> Vec<u16> {
        let (plan, mut numbers) = (self.plan, Vec::new());
        let process = |at: LocationId| plan.topology.roles[at.index()].process;
        for (from, to) in senders.iter().flat_map(|from| receivers.iter().map(move |to| (*from, *to))) {
            if process(from) != process(to) || plan.topology.members(to) * plan.topology.parts(to) > 1 {
                numbers.push(number(plan.topology.channels.len() + self.schedule.channels.len()));
                let name = format!("{scope}_{}_to_{}", plan.location_name(from), plan.location_name(to));
                self.schedule.channels.push(ControlChannel { name, roles: [role(from), role(to)] });
            }
        }
        numbers
    }

    /// Adds a timer, and returns its number.
    fn timer(&mut self, name: String, at: LocationId, period_ms: u64) -> u16 {
        self.schedule.timers.push(ControlTimer { name, role: role(at), period_ms });
        number(self.plan.topology.timers.len() + self.schedule.timers.len() - 1)
    }
}
