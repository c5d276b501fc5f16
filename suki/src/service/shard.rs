//! The replicated state machine of one shard.
//!
//! A method that fails leaves only its position behind. Its client is notified; a timer or message is retained for the operator.

mod culprit;
mod listing;
#[cfg(test)]
mod tests;

use super::agenda::{Agenda, BATCH_MAX, Delivery, Message};
use super::arguments::{self, Encoded};
use super::call::{Envelope, Metadata, Parts};
use super::command::{Action, Applied, Chore, Outcome, Response, ServiceCommand, ShardNews, ShardReport};
use super::context::Scope;
use super::describe::{Body, Descriptor, Returned};
use super::digest::Digest;
use super::divergence::Sampler;
use super::replies::{KeyedCall, Replies};
use super::rollback::{self, Rollback, Target};
use super::suspension::Suspension;
use super::table::Tables;
use super::{Services, admin, audit};
use serde::{Deserialize, Serialize};
use std::any::Any;
use std::cell::RefCell;
use suki_runtime::clock::SPREAD_MS_MAX;
use suki_runtime::poison::{self, MethodLabel};
use suki_runtime::watchdog::crashes::{CallId, Tracker};
use suki_runtime::watchdog::{self, overdue, trial};
use suki_simulator::probe;

/// The time within which a replica normally applies a command, by its own clock.
const IDLE_MS: u64 = 500;

/// The version of the stored state.
#[derive(Default, Serialize, Deserialize)]
enum Format {
    #[default]
    V1,
    /// It has failed calls, cancelled messages or held commands, which a reader of `V1` would discard.
    V2,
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
    #[serde(default, deserialize_with = "Suspension::deserialize_checked")]
    suspension: Suspension,
    #[serde(skip)]
    rollback: RefCell<Rollback>,
}

/// The reason why a call has had no effect.
enum Failure {
    /// It does not fit this version.
    Rejected(String),
    /// It has panicked, exceeded the time limit or crashed its process.
    Aborted(String),
}

/// The command that is being applied.
struct Step {
    services: Services,
    shard: u8,
    /// The position of the shard before it.
    start: u64,
    /// Whether panics are caught.
    is_isolated: bool,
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
    /// Applies a command in a unit test, which a panic fails.
    pub fn apply(&mut self, services: Services, command: ServiceCommand) -> Applied {
        self.execute(services, command, false).unwrap_or_default()
    }

    /// Applies a command of the log. It must be the machine of a [`poison::Guarded`], to which it reports a failed call.
    pub fn apply_isolated(&mut self, services: Services, command: ServiceCommand) -> Applied {
        let applied = if self.suspension.blocks(command.shard, self.position) {
            let outcome = admin::verdict(&command.action).map(|_| repaired());
            self.suspension.hold(command);
            // Other held commands get no response, and the sweep of the scheduler replaces their reports.
            while let Some(command) = self.suspension.release(self.position) {
                self.execute(services, command, true);
            }
            let response = outcome.map(|outcome| Response { position: self.position, is_write: true, outcome });
            Some(Applied { response, report: None })
        } else {
            self.execute(services, command, true)
        };
        let fits_first = self.agenda.fits_first_format() && self.suspension.awaited().is_none();
        self.format = if fits_first { Format::V1 } else { Format::V2 };
        poison::contained(applied.is_none());
        applied.unwrap_or_default()
    }

    /// Returns `None` if the command is a client's call, and is aborted.
    fn execute(&mut self, services: Services, command: ServiceCommand, is_isolated: bool) -> Option<Applied> {
        self.sampler.advance(command.now_ms, (self.position, self.now_ms), || self.digest());
        self.agenda.mark_immediate(self.now_ms);
        self.now_ms = self.now_ms.max(command.now_ms);
        self.replies.expire(self.now_ms);
        let mut step = Step { services, shard: command.shard, start: self.position, is_isolated, wake_ms: None };
        Some(match command.action {
            Action::Call(envelope) => {
                self.position += 1;
                audit::applied_once(command.seq, &envelope.call, self.position, self.now_ms);
                let outcome = match self.write(&mut step, &envelope) {
                    Ok(outcome) => outcome,
                    Err(Failure::Rejected(why)) => Outcome::Rejected(why),
                    Err(Failure::Aborted(_)) => return None,
                };
                let response = Some(Response { position: self.position, is_write: true, outcome });
                Applied { response, report: report(step.shard, step.wake_ms, None) }
            }
            Action::Chore { chore, .. } => {
                let news = self.do_chore(&mut step, *chore, command.now_ms);
                Applied { response: None, report: report(step.shard, Some(0), news) }
            }
            Action::Poll(_) | Action::Sample { .. } | Action::Progress { .. } | Action::Untimed => Applied::default(),
        })
    }

    /// Answers a read or a poll.
    pub fn read(&self, services: Services, command: &ServiceCommand) -> Applied {
        self.answer(services, command, false)
    }

    /// Answers like [`read`](Self::read), and ends the process if a method exceeds the time limit. Simulations have none.
    pub fn read_within_limit(&self, services: Services, command: &ServiceCommand) -> Applied {
        self.answer(services, command, !audit::is_simulated())
    }

    fn answer(&self, services: Services, command: &ServiceCommand, is_watched: bool) -> Applied {
        let (now_ms, is_suspended) = (self.now_ms.max(command.now_ms), self.suspension.awaited().is_some());
        let progress = |member| {
            let progress = self.suspension.progress(self.position, command.now_ms);
            Applied {
                response: None,
                report: report(command.shard, None, Some(ShardNews::Progressed { member, progress })),
            }
        };
        match &command.action {
            Action::Call(envelope @ Envelope { call, metadata }) => {
                let scope = Scope::new(services, call.parts(), metadata.as_deref(), now_ms, self.position);
                let copy = || rollback::detach(&self.services, envelope, &scope);
                let watched = is_watched.then(|| CallId::unlogged(call.bytes()));
                let is_fatal = watched.is_some_and(|id| Tracker::current().is_fatal(id));
                let result = if admin::is_listing(scope.call) {
                    self.list(services, command.shard, scope.call.arguments)
                } else if is_suspended
                    || is_watched && !is_fatal && !trial::admits(call.bytes(), command.attempt > 0, copy)
                {
                    return Applied::default();
                } else {
                    self.run_read(&scope, watched, is_fatal)
                };
                let outcome = result.map_or_else(Outcome::Rejected, |result| Outcome::Returned(Encoded(result)));
                Applied { response: Some(Response { position: self.position, is_write: false, outcome }), report: None }
            }
            &Action::Sample { member } if is_suspended => progress(member),
            &Action::Progress { member } if !is_suspended => progress(member),
            Action::Poll(poll) => {
                self.report_metrics(command.shard, command.now_ms);
                self.rollback.borrow_mut().expire();
                if is_suspended {
                    return Applied::default();
                }
                let due = Some(self.agenda.due(command.shard, poll, now_ms)).filter(|due| !due.is_empty());
                let wake_ms = self.agenda.wake_ms(now_ms).filter(|wake_ms| Some(*wake_ms) != poll.wake_ms);
                let ahead = (now_ms - command.now_ms > SPREAD_MS_MAX).then_some(ShardNews::Ahead { stored_ms: now_ms });
                Applied { response: None, report: report(command.shard, wake_ms, due.map(ShardNews::Due).or(ahead)) }
            }
            &Action::Sample { member } => {
                trial::expire(member);
                // An idle shard has no command that passes the boundary.
                self.sampler
                    .advance(command.now_ms.saturating_sub(IDLE_MS), (self.position, self.now_ms), || self.digest());
                let news = self
                    .sampler
                    .request(command.shard, command.now_ms)
                    .map(|sample| ShardNews::Sampled { member, sample });
                Applied { response: None, report: report(command.shard, None, news) }
            }
            Action::Chore { .. } | Action::Progress { .. } | Action::Untimed => Applied::default(),
        }
    }

    /// Hashes the states, the future timers and the latest stored results. No chore changes these without the position or the time.
    ///
    /// Messages and effects need no comparison, because only those of the leader are carried out.
    #[inline(never)] // `benches/service_checks.sh` finds it by name.
    fn digest(&self) -> Digest {
        let mut digest = self.services.digest();
        for (due_ms, call) in self.agenda.timers_after(self.now_ms) {
            digest.add(&(due_ms, call.key, str::from_utf8(call.method).ok()));
            digest.add_encoded(call.arguments);
        }
        self.replies.latest(self.now_ms).for_each(|result| digest.add_encoded(result));
        digest
    }

    /// Runs a read, under the time limit if it is `watched`. One that `is_fatal` for the process panics instead.
    fn run_read(&self, scope: &Scope<'_>, watched: Option<CallId>, is_fatal: bool) -> Returned {
        let ((service, method), key) = (scope.services.find_public(scope.call)?, scope.call.key);
        let Body::Read(read) = &method.body else { return Err(format!("`{}` is not a read", scope.call)) };
        let (_span, _label) = (scope.span(), MethodLabel::new(service.name, method.name).at(key));
        assert!(!is_fatal, "the read was not run, because it has crashed this node twice");
        let (name, run) = ([service.name, method.name], || self.look_up(service, key, &mut |state| read(state, scope)));
        let result = match watched {
            Some(id) => watchdog::watch(name, key, None, || Tracker::current().run(id, name, key, run)),
            None => run(),
        };
        result.map_err(|why| invalid_arguments(scope.call, &why))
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

    /// Applies the call of a client, unless its idempotency key has a reply.
    fn write(&mut self, step: &mut Step, envelope: &Envelope) -> Result<Outcome, Failure> {
        let (call, metadata) = (envelope.call.parts(), envelope.metadata.as_deref());
        if admin::is_request(call) {
            return self.repair(step, call.arguments).map_err(Failure::Rejected);
        }
        let (service, method) = step.services.find_public(call).map_err(Failure::Rejected)?;
        let target = Target { service, method, call: &envelope.call };
        let Some(Metadata { idempotency_key: Some(name), caller, .. }) = metadata else {
            return Ok(Outcome::Returned(Encoded(self.invoke(step, target, call, metadata)?)));
        };
        let keyed = KeyedCall::new(call, method, caller.as_deref(), name)
            .map_err(|why| Failure::Rejected(invalid_arguments(call, &why)))?;
        // The comparison may run the author's deserializers.
        if let Some(outcome) =
            poison::catch_message(|| self.replies.find(&keyed, self.now_ms)).map_err(Failure::Aborted)?
        {
            return Ok(outcome);
        }
        let result = Encoded(self.invoke(step, target, call, metadata)?);
        let window_ms = u64::try_from(service.idempotency_window.as_millis()).unwrap_or(u64::MAX);
        self.replies.insert(keyed, &result.0, self.now_ms.saturating_add(window_ms));
        Ok(Outcome::Returned(result))
    }

    /// Applies an operator's request to cancel or retry work.
    fn repair(&mut self, step: &mut Step, request: &[u8]) -> Result<Outcome, String> {
        let (repair, kind, number) = arguments::decode(request)?;
        self.agenda.repair(repair, kind, number, self.now_ms)?;
        step.wake(Some(0));
        Ok(repaired())
    }

    /// Runs a method, and adds its timers, messages and effects to the agenda. After an error nothing has changed.
    fn invoke(
        &mut self,
        step: &mut Step,
        target: Target<'_>,
        call: Parts<'_>,
        metadata: Option<&Metadata>,
    ) -> Result<Vec<u8>, Failure> {
        let verdict = self.suspension.take_verdict(self.position);
        if verdict == Some(true) {
            return Err(Failure::Aborted("it has exceeded the time limit or crashed its node".into()));
        }
        let scope = Scope::new(step.services, call, metadata, self.now_ms, self.position);
        let (table, _span) = (self.services.get_or_insert(target.service), scope.span());
        let _label = MethodLabel::new(target.service.name, target.method.name).at(call.key);
        let result = if step.is_isolated {
            let write = overdue::Write { shard: step.shard, start: step.start, position: self.position };
            let watched = (verdict.is_none() && !audit::is_simulated()).then_some(write);
            self.rollback.get_mut().attempt(table, target, &scope, watched).map_err(Failure::Aborted)?
        } else {
            rollback::run(table, target.method, &scope, |_| {})
        };
        let result = result.map_err(|why| Failure::Rejected(invalid_arguments(call, &why)))?;
        let outputs = scope.into_outputs();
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
                    if self.agenda.receive(from, number) {
                        self.deliver(step, message);
                    }
                }
                return Some(ShardNews::Delivered { from, next: *self.agenda.expected(from) });
            }
            Chore::Rewind { from_ms } if from_ms == self.now_ms => {
                self.agenda.rewind(from_ms - stamp_ms);
                self.now_ms = stamp_ms;
            }
            Chore::Rewind { .. } | Chore::Verdict { .. } => {}
            Chore::Acknowledge { to, next } => self.agenda.acknowledge(to, next),
            Chore::StartEffects { scheduler } => {
                return Some(ShardNews::Started { scheduler, runs: self.agenda.start_effects(scheduler, self.now_ms) });
            }
            Chore::FailEffect { effect, attempt, why } => self.agenda.fail_effect(effect, attempt, why, self.now_ms),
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
        let result = step.services.find(call).map_err(Failure::Rejected).and_then(|(service, method)| {
            self.invoke(step, Target { service, method, call: &message.call }, call, Some(&metadata))
        });
        // No client would see a rejection, so it is reported as a panic.
        if let Err(Failure::Rejected(why)) = &result {
            let reject = || panic!("cannot call the key {:?}: {why}", call.key);
            if step.is_isolated {
                poison::catch::<()>(reject);
            } else {
                reject();
            }
        }
        let result = match result {
            Ok(result) => result,
            Err(Failure::Rejected(why) | Failure::Aborted(why)) => {
                probe::report_panic(&format!("{:?}", message.call));
                return self.agenda.add_failed(message, &why, self.now_ms);
            }
        };
        if let Some(reply) = message.reply(&result) {
            self.agenda.add(Delivery::Message, reply, self.now_ms);
        }
    }
}

/// Returns the outcome of an operator's request that has succeeded.
fn repaired() -> Outcome {
    Outcome::Returned(Encoded(arguments::encode(&()).unwrap_or_default()))
}

fn invalid_arguments(call: Parts<'_>, why: &str) -> String {
    format!("the arguments do not fit `{call}`: {why}")
}
