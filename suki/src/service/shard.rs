//! The replicated state machine of one shard.
//!
//! The replicated log rolls a command back if it panics. That is the right outcome for the call of a client, but a timer or message
//! that panics would block all those behind it. The retry of a chore therefore clones the state of each key before it calls a
//! method, and drops a call that panics. First attempts avoid the cost of that clone.

use super::agenda::{Agenda, BATCH_MAX, Delivery, Message};
use super::arguments::Encoded;
use super::call::{Envelope, Metadata, Parts};
use super::command::{Action, Applied, Chore, Outcome, Response, ServiceCommand, ShardNews, ShardReport};
use super::context::Scope;
use super::describe::{Body, Descriptor, Method, Returned};
use super::divergence::Sampler;
use super::replies::{KeyedCall, Replies};
use super::table::Tables;
use super::{Services, audit};
use serde::{Deserialize, Serialize};
use std::any::Any;
use suki_runtime::clock::SPREAD_MS_MAX;
use suki_runtime::poison::{self, MethodLabel};
use suki_runtime::watchdog;
use suki_simulator::probe;

/// The time within which a replica normally applies a command, by its own clock.
const IDLE_MS: u64 = 2_000;

/// The version of the stored state.
#[derive(Default, Serialize, Deserialize)]
enum Format {
    #[default]
    V1,
}

/// The state of a shard.
#[derive(Default, Serialize, Deserialize)]
pub(crate) struct Shard {
    format: Format,
    services: Tables,
    /// The number of calls in the log so far.
    position: u64,
    /// The latest time of any command.
    now_ms: u64,
    #[serde(deserialize_with = "Replies::deserialize_checked")]
    replies: Replies,
    #[serde(deserialize_with = "Agenda::deserialize_checked")]
    agenda: Agenda,
    #[serde(skip)]
    sampler: Sampler,
}

/// The command that is being applied.
struct Step {
    services: Services,
    shard: u8,
    is_retry: bool,
    wake_ms: Option<u64>,
}

impl Step {
    fn wake(&mut self, at_ms: Option<u64>) {
        self.wake_ms = self.wake_ms.into_iter().chain(at_ms).min();
    }
}

fn report(shard: u8, wake_ms: Option<u64>, news: Option<ShardNews>) -> Option<Box<ShardReport>> {
    (wake_ms.is_some() || news.is_some()).then(|| Box::new(ShardReport { shard, wake_ms, news }))
}

impl Shard {
    /// Applies a command of the log.
    pub fn apply(&mut self, services: Services, command: ServiceCommand) -> Applied {
        self.sampler.advance(command.now_ms, self.position, || self.services.digest());
        self.now_ms = self.now_ms.max(command.now_ms);
        self.replies.expire(self.now_ms);
        let mut step = Step { services, shard: command.shard, is_retry: false, wake_ms: None };
        match command.action {
            Action::Call(envelope) => {
                self.position += 1;
                audit::applied_once(command.seq, &envelope.call, self.position);
                let outcome = self.write(&mut step, &envelope).unwrap_or_else(Outcome::Rejected);
                let response = Some(Response { position: self.position, is_write: true, outcome });
                Applied { response, report: report(step.shard, step.wake_ms, None) }
            }
            Action::Chore { chore, is_retry } => {
                // A simulation must report a panic even if it ends before the retry.
                step.is_retry = is_retry || audit::is_simulated();
                let news = self.do_chore(&mut step, *chore, command.now_ms);
                Applied { response: None, report: report(step.shard, Some(0), news) }
            }
            Action::Poll(_) | Action::Sample { .. } | Action::Untimed => Applied::default(),
        }
    }

    /// Answers a read or a poll.
    pub fn read(&self, services: Services, command: &ServiceCommand) -> Applied {
        let now_ms = self.now_ms.max(command.now_ms);
        match &command.action {
            Action::Call(Envelope { call, metadata }) => {
                let scope = Scope::new(services, call.parts(), metadata.as_deref(), now_ms, self.position);
                let result = services.find_public(scope.call).and_then(|(service, method)| {
                    let Body::Read(read) = &method.body else { return Err(format!("`{}` is not a read", scope.call)) };
                    let (_span, _label) = (scope.span(), MethodLabel::new(service.name, method.name));
                    self.look_up(service, scope.call.key, &mut |state| read(state, &scope))
                        .map_err(|why| invalid_arguments(scope.call, &why))
                });
                let outcome = result.map_or_else(Outcome::Rejected, |result| Outcome::Returned(Encoded(result)));
                Applied { response: Some(Response { position: self.position, is_write: false, outcome }), report: None }
            }
            Action::Poll(poll) => {
                let due = Some(self.agenda.due(command.shard, poll, now_ms)).filter(|due| !due.is_empty());
                let wake_ms = self.agenda.wake_ms(now_ms).filter(|wake_ms| Some(*wake_ms) != poll.wake_ms);
                let ahead = (now_ms - command.now_ms > SPREAD_MS_MAX).then_some(ShardNews::Ahead { stored_ms: now_ms });
                Applied { response: None, report: report(command.shard, wake_ms, due.map(ShardNews::Due).or(ahead)) }
            }
            &Action::Sample { member } => {
                // An idle shard has no command that passes the boundary.
                self.sampler.advance(command.now_ms.saturating_sub(IDLE_MS), self.position, || self.services.digest());
                let news = self
                    .sampler
                    .request(command.shard, command.now_ms)
                    .map(|sample| ShardNews::Sampled { member, sample });
                Applied { response: None, report: report(command.shard, None, news) }
            }
            Action::Chore { .. } | Action::Untimed => Applied::default(),
        }
    }

    /// Answers like [`read`](Self::read), and ends the process if a method exceeds the time limit. Simulations have none.
    pub fn read_within_limit(&self, services: Services, command: &ServiceCommand) -> Applied {
        if let Action::Call(Envelope { call, .. }) = &command.action
            && !audit::is_simulated()
            && let Ok((service, method)) = services.find(call.parts())
        {
            return watchdog::watch(service.name, method.name, || self.read(services, command));
        }
        self.read(services, command)
    }

    /// Passes the state of a key to `read`.
    pub(super) fn look_up(
        &self,
        service: &Descriptor,
        key: &str,
        read: &mut dyn FnMut(&dyn Any) -> Returned,
    ) -> Returned {
        match self.services.get(service) {
            Some(table) => table.read(key, read),
            None => (service.new_table)().read(key, read),
        }
    }

    /// Applies the call of a client, unless its idempotency key has a reply. An error means that the call is rejected.
    fn write(&mut self, step: &mut Step, Envelope { call, metadata }: &Envelope) -> Result<Outcome, String> {
        let (call, metadata) = (call.parts(), metadata.as_deref());
        let (service, method) = step.services.find_public(call)?;
        let Some(Metadata { idempotency_key: Some(name), caller, .. }) = metadata else {
            return Ok(Outcome::Returned(Encoded(self.invoke(step, service, method, call, metadata)?)));
        };
        let keyed =
            KeyedCall::new(call, method, caller.as_deref(), name).map_err(|why| invalid_arguments(call, &why))?;
        if let Some(outcome) = self.replies.find(&keyed, self.now_ms) {
            return Ok(outcome);
        }
        let result = Encoded(self.invoke(step, service, method, call, metadata)?);
        let window_ms = u64::try_from(service.idempotency_window.as_millis()).unwrap_or(u64::MAX);
        self.replies.insert(keyed, &result.0, self.now_ms.saturating_add(window_ms));
        Ok(Outcome::Returned(result))
    }

    /// Runs a method, and adds its timers, messages and effects to the agenda. After an error nothing has changed.
    fn invoke(
        &mut self,
        step: &mut Step,
        service: &'static Descriptor,
        method: &Method,
        call: Parts<'_>,
        metadata: Option<&Metadata>,
    ) -> Returned {
        let scope = Scope::new(step.services, call, metadata, self.now_ms, self.position);
        let (table, _span) = (self.services.get_or_insert(service), scope.span());
        let _label = MethodLabel::new(service.name, method.name);
        let result = match &method.body {
            Body::Read(read) => table.read(call.key, &mut |state| read(state, &scope)),
            Body::Write(write) => table.update(call.key, &mut |state| write(state, &scope)),
        };
        let (result, outputs) = (result.map_err(|why| invalid_arguments(call, &why))?, scope.into_outputs());
        audit::replicas_agree(call, self.position, table, &result, &outputs);
        for (delivery, message) in outputs {
            step.wake(self.agenda.add(delivery, message, self.now_ms));
        }
        Ok(result)
    }

    fn do_chore(&mut self, step: &mut Step, chore: Chore, stamp_ms: u64) -> Option<ShardNews> {
        match chore {
            Chore::RunTimers => {
                for _ in 0..BATCH_MAX {
                    let timer = self.agenda.pop_timer(self.now_ms)?;
                    self.deliver(step, timer);
                }
            }
            Chore::Deliver { from, first, messages } => {
                for (number, message) in (first..).zip(messages) {
                    if number == *self.agenda.expected(from) {
                        *self.agenda.expected(from) += 1;
                        self.deliver(step, message);
                    }
                }
                return Some(ShardNews::Delivered { from, next: *self.agenda.expected(from) });
            }
            Chore::Rewind { from_ms } if from_ms == self.now_ms => {
                self.agenda.rewind(from_ms - stamp_ms);
                self.now_ms = stamp_ms;
            }
            Chore::Rewind { .. } => {}
            Chore::Acknowledge { to, next } => self.agenda.acknowledge(to, next),
            Chore::StartEffects { scheduler } => {
                return Some(ShardNews::Started { scheduler, runs: self.agenda.start_effects(scheduler, self.now_ms) });
            }
            Chore::FinishEffect { effect, attempt, result } => {
                self.agenda.finish_effect(effect, attempt, result.as_ref().map(|it| &it.0[..]), self.now_ms);
            }
        }
        None
    }

    /// Applies a timer or message, and sends the result to the method that waits for it.
    fn deliver(&mut self, step: &mut Step, message: Message) {
        if message.is_dropped() {
            return;
        }
        self.position += 1;
        let call = message.call.parts();
        let metadata = Metadata { traceparent: message.traceparent.clone(), ..Metadata::default() };
        let (found, is_retry) = (step.services.find(call), step.is_retry);
        let service = found.as_ref().ok().map(|(service, _)| *service).filter(|_| is_retry);
        let saved = service.map(|service| (service, self.services.get_or_insert(service).save(call.key)));
        let run = || {
            let result = found.and_then(|(service, method)| self.invoke(step, service, method, call, Some(&metadata)));
            result.unwrap_or_else(|why| panic!("{why}"))
        };
        let result = if is_retry { poison::catch(run) } else { Some(run()) };
        let Some(result) = result else {
            if let Some((service, saved)) = saved {
                self.services.get_or_insert(service).restore(call.key, saved);
            }
            return probe::report_panic(&format!("{:?}", message.call));
        };
        if let Some(reply) = message.reply(&result) {
            self.agenda.add(Delivery::Message, reply, self.now_ms);
        }
    }
}

fn invalid_arguments(call: Parts<'_>, why: &str) -> String {
    format!("the arguments do not fit `{call}`: {why}")
}
