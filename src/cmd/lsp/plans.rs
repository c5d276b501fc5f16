//! The plan of the text that was changed last, made while the editor waits for nothing.

use std::sync::mpsc::{Receiver, Sender, channel};
use std::sync::{Arc, Condvar, Mutex, PoisonError};
use std::time::Duration;
use suki_driver::alternatives::Alternative;
use suki_driver::{CheckedPlan, Options, explain};
use suki_ir::Program;

/// A program with more operators is not planned.
const OPERATORS_MAX: usize = 150;
/// Of a program with more operators it is not asked what would help: that takes a plan for each stream.
const FIX_OPERATORS_MAX: usize = 40;
/// How long the first plan is waited for.
const WAIT: Duration = Duration::from_millis(300);

/// What the planning thread has come to.
#[derive(Default)]
struct State {
    /// The last plan; none as long as nothing could be planned.
    last: Option<Arc<CheckedPlan>>,
    /// What the author could state so that there is a better one, with the plan that it is better than.
    fix: Option<(Arc<CheckedPlan>, Alternative)>,
    /// Programs that were given to the thread and not planned or passed over yet.
    waiting: usize,
}

/// A thread that plans, and its last plan.
pub struct Plans {
    programs: Sender<Program>,
    shared: Arc<(Mutex<State>, Condvar)>,
}

impl Plans {
    /// Starts the thread. It ends with this value.
    pub fn start() -> Self {
        let (programs, received) = channel();
        let shared = Arc::new((Mutex::new(State::default()), Condvar::new()));
        let theirs = Arc::clone(&shared);
        let thread = std::thread::Builder::new().name("plans".into()).stack_size(suki_driver::STACK_BYTES);
        // Without the thread there are no plans, and everything else is answered.
        let _ = thread.spawn(move || work(&received, &theirs));
        Self { programs, shared }
    }

    /// Has a program planned that has no errors. Programs that come while another is planned replace one another.
    pub fn put(&self, program: Program) {
        if program.operators.len() > OPERATORS_MAX || program.is_placed() {
            return;
        }
        lock(&self.shared.0).waiting += 1;
        if self.programs.send(program).is_err() {
            lock(&self.shared.0).waiting = 0;
        }
    }

    /// The last plan, be it that of an earlier text. Only the very first is waited for, and not long.
    pub fn last(&self) -> Option<Arc<CheckedPlan>> {
        let (state, changed) = &*self.shared;
        let is_missing = |state: &mut State| state.last.is_none() && state.waiting > 0;
        let (state, _) =
            changed.wait_timeout_while(lock(state), WAIT, is_missing).unwrap_or_else(PoisonError::into_inner);
        state.last.clone()
    }
}

impl Plans {
    /// What the author of a program could state to gain something, if that has been found out already.
    pub fn fix(&self, program: &Program) -> Option<(Arc<CheckedPlan>, Alternative)> {
        lock(&self.shared.0).fix.clone().filter(|(plan, _)| *plan.source() == program.without_inert_facts())
    }
}

fn lock(state: &Mutex<State>) -> std::sync::MutexGuard<'_, State> {
    state.lock().unwrap_or_else(PoisonError::into_inner)
}

fn work(programs: &Receiver<Program>, (state, changed): &(Mutex<State>, Condvar)) {
    while let Ok(first) = programs.recv() {
        let newer: Vec<Program> = programs.try_iter().collect();
        let taken = 1 + newer.len();
        let program = newer.into_iter().next_back().unwrap_or(first);
        let plan = suki_driver::plan(&program, &Options::default());
        let mut shared = lock(state);
        shared.waiting = shared.waiting.saturating_sub(taken);
        let plan = plan.ok().map(Arc::new);
        if plan.is_some() {
            shared.last.clone_from(&plan);
        }
        drop(shared);
        changed.notify_all();
        // Nobody waits for this.
        let fix = plan.filter(|plan| plan.source().operators.len() <= FIX_OPERATORS_MAX);
        let fix = fix.and_then(|plan| Some((plan.clone(), explain::statements_that_gain(&plan)?)));
        lock(state).fix = fix;
    }
}
