//! The actions of a schedule. Any subsequence of a script is a script too, because an action that is not possible is skipped.

use super::pair::MemberIx;
use crate::Value;
use crate::layout::InstanceIx;
use crate::machine::StepEvent;
use std::rc::Rc;

/// An action of the plan or of its environment.
#[derive(Clone, Debug)]
pub(super) enum Action {
    /// A client sends an element to an input.
    Send(u32, Rc<(String, Value)>),
    /// The timers of a clock become due.
    Clock(usize),
    /// The plan takes the step that begins like this.
    Step(StepEvent),
    /// All instances but these paused ones take their steps, in a fixed order. The phase ends if no step is left.
    Drain(Rc<[InstanceIx]>),
    /// The plan becomes quiescent, and then the `#[lossy]` channels of these senders and receivers lose everything.
    Cut(Rc<[(MemberIx, MemberIx)]>),
    /// The member at this position in the bounds crashes.
    Crash(usize),
    /// The plan becomes quiescent, and then a crashed member restarts if it recovers in the source.
    Restart(usize),
}
