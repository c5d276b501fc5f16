//! Finds the call that suspends a shard, without running any method.
//!
//! A suspension knows only the position of the call. The shard has stopped before the command that makes it, and perhaps before
//! some chores that make no call. So the call follows from the agenda and the held commands.

use super::Shard;
use crate::service::agenda::Message;
use crate::service::call::MethodCall;
use crate::service::command::{Action, Chore};

/// The call at the position of an overdue write.
pub(super) struct Culprit {
    pub call: MethodCall,
    /// `call`, `timer` or `message`. The result of an effect and a retry run as timers.
    pub kind: &'static str,
    /// False if an earlier call of the same command may cancel a timer, so that a later one gets this position.
    pub is_certain: bool,
}

impl Shard {
    /// Returns the call at `position`. There is none if it does not exist yet, or if a held command sets the clock back.
    pub(super) fn culprit(&self, position: u64) -> Option<Culprit> {
        let index = usize::try_from(position.checked_sub(self.position + 1)?).ok()?;
        // The results of effects, each after the time at which it is due and the number of its effect.
        let (mut now_ms, mut results) = (self.now_ms, Vec::<(u64, u64, Message)>::new());
        for command in self.suspension.held() {
            now_ms = now_ms.max(command.now_ms);
            let chore = match &command.action {
                Action::Call(envelope) => {
                    return (index == 0).then(|| Culprit {
                        call: envelope.call.clone(),
                        kind: "call",
                        is_certain: true,
                    });
                }
                Action::Chore { chore, .. } => &**chore,
                _ => continue,
            };
            let (kind, mut calls): (&'static str, Vec<&Message>) = match chore {
                Chore::RunTimers => {
                    let mut due: Vec<(u64, &Message)> = self.agenda.due_timers(now_ms).collect();
                    due.extend(results.iter().map(|(due_ms, _, call)| (*due_ms, call)));
                    due.sort_by_key(|(due_ms, _)| *due_ms);
                    ("timer", due.into_iter().map(|(_, timer)| timer).collect())
                }
                Chore::Deliver { from, first, messages } => ("message", self.agenda.accepted(*from, *first, messages)),
                Chore::FinishEffect { effect, result: Some(result), .. } => {
                    if results.iter().all(|(_, other, _)| other != effect) {
                        results
                            .extend(self.agenda.continuation(*effect, &result.0).map(|call| (now_ms, *effect, call)));
                    }
                    continue;
                }
                Chore::Rewind { .. } => return None,
                _ => continue,
            };
            calls.retain(|message| !message.is_dropped());
            if calls.is_empty() {
                continue;
            }
            let calls = calls.get(..=index)?;
            // A method can cancel only the timers of its own key.
            let is_alone = |at: usize| calls[..at].iter().all(|earlier| !has_same_key(earlier, calls[at]));
            let is_certain = kind == "message" || (0..=index).all(is_alone);
            return Some(Culprit { call: calls[index].call.clone(), kind, is_certain });
        }
        None
    }
}

fn has_same_key(one: &Message, other: &Message) -> bool {
    let (one, other) = (one.call.parts(), other.call.parts());
    one.service == other.service && one.key == other.key
}
