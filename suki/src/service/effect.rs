//! Runs the handlers of effects on a thread beside the event loop of a node.

use super::Services;
use super::agenda::{ATTEMPT_TIMEOUT, Run};
use super::arguments::Encoded;
use super::command::Chore;
use std::fmt::Display;
use std::pin::Pin;
use std::sync::mpsc;
use suki_runtime::{log, poison};
use tokio::sync::mpsc::{UnboundedSender, unbounded_channel};
use tokio::task::{LocalSet, spawn_local};
use tracing::Instrument;

/// One attempt at an effect.
#[derive(Clone, Debug)]
pub struct Attempt {
    id: String,
    number: u32,
    traceparent: Option<String>,
}

impl Attempt {
    /// Returns the ID of the effect, which all its attempts share. Pass it to the other system as an idempotency key.
    pub fn id(&self) -> &str {
        &self.id
    }

    /// Returns the number of this attempt, from 1.
    pub fn number(&self) -> u32 {
        self.number
    }

    /// Returns the `traceparent` of the call that has led to this effect.
    pub fn traceparent(&self) -> Option<&str> {
        self.traceparent.as_deref()
    }
}

/// An attempt in progress.
pub(super) type Running<R> = Pin<Box<dyn Future<Output = Result<R, String>>>>;

/// The handler of an effect: an `async fn(Attempt, T) -> Result<R, E>`, where `E` implements `Display`.
#[diagnostic::on_unimplemented(
    message = "this is not the handler of an effect with a value of type `{T}`",
    note = "write `async fn name(attempt: Attempt, value: T) -> Result<R, E>`, where `E` implements `Display`"
)]
pub trait EffectHandler<T, R>: Copy + Send + Sync + 'static {
    /// Calls the handler.
    #[doc(hidden)]
    fn start(self, attempt: Attempt, value: T) -> Pin<Box<dyn Future<Output = Result<R, String>>>>;
}

impl<F, T, R, E, Started> EffectHandler<T, R> for F
where
    F: Fn(Attempt, T) -> Started + Copy + Send + Sync + 'static,
    Started: Future<Output = Result<R, E>> + 'static,
    E: Display,
{
    fn start(self, attempt: Attempt, value: T) -> Running<R> {
        let started = self(attempt, value);
        Box::pin(async move { started.await.map_err(|error| format!("{error:#}")) })
    }
}

impl Run {
    fn attempt(&self) -> Attempt {
        Attempt { id: self.id.clone(), number: self.attempt, traceparent: self.message.traceparent.clone() }
    }

    /// Returns the chore that ends this attempt, with its shard.
    fn finished(&self, result: Option<Vec<u8>>) -> (u8, Chore) {
        let chore = Chore::FinishEffect { effect: self.effect, attempt: self.attempt, result: result.map(Encoded) };
        (self.message.call.shard(), chore)
    }

    /// Runs the mock of the effect. Without one the attempt fails.
    pub(super) fn mock(&self, services: Services) -> (u8, Chore) {
        let call = self.message.call.parts();
        let mock = services.find_effect(call).ok().and_then(|(_, effect)| services.mock_of(effect.function));
        self.finished(mock.and_then(|mock| mock(self.attempt(), call.arguments).ok()))
    }

    /// Runs the handler, and logs its failure.
    async fn perform(self, services: Services) -> (u8, Chore) {
        let (run, name) = (self.clone(), self.message.call.parts());
        let (id, attempt, traceparent) = (self.id.as_str(), self.attempt, self.message.traceparent.as_deref());
        let handled = async move {
            let call = run.message.call.parts();
            let (service, effect) = services.find_effect(call)?;
            let mut running = (effect.start)(run.attempt(), call.arguments)?;
            let running = std::future::poll_fn(|context| {
                let _label = poison::MethodLabel::new(service.name, effect.name).at(call.key);
                running.as_mut().poll(context)
            });
            let late = |_| format!("no result within {ATTEMPT_TIMEOUT:?}");
            tokio::time::timeout(ATTEMPT_TIMEOUT, running).await.map_err(late)?
        };
        // A task of its own contains a panic.
        let task = spawn_local(handled.instrument(tracing::info_span!("effect", %name, id, attempt, traceparent)));
        let result = task.await.unwrap_or_else(|error| Err(error.to_string()));
        if let Err(why) = &result {
            log::plain(&format!(
                "warning: attempt {attempt} at the effect `{name}` ({id}) of the key {:?} failed: {why}",
                name.key
            ));
        }
        self.finished(result.ok())
    }
}

/// A thread that runs effects. Dropping the executor cancels them.
pub(super) struct Executor {
    runs: UnboundedSender<Run>,
    finished: mpsc::Receiver<(u8, Chore)>,
}

impl Executor {
    /// Starts the thread.
    pub fn start(services: Services) -> Result<Self, String> {
        let ((runs, mut queue), (report, finished)) = (unbounded_channel::<Run>(), mpsc::channel());
        // Tokio catches the panics of tasks. Without the guards, the panic hook would end the process before that.
        let runtime =
            tokio::runtime::Builder::new_current_thread().enable_all().on_thread_start(poison::guard_thread).build();
        let runtime = runtime.map_err(|error| error.to_string())?;
        let serve = async move {
            while let Some(run) = queue.recv().await {
                let report = report.clone();
                spawn_local(async move { report.send(run.perform(services).await).is_ok() });
            }
        };
        let body = move || {
            poison::guard_thread();
            LocalSet::new().block_on(&runtime, serve);
            // Blocking tasks cannot be cancelled, and must not be waited for.
            runtime.shutdown_background();
        };
        std::thread::Builder::new().name("effects".into()).spawn(body).map_err(|error| error.to_string())?;
        Ok(Executor { runs, finished })
    }

    /// Starts an attempt. If it is lost, its lease expires.
    pub fn run(&self, run: Run) {
        let _ = self.runs.send(run);
    }

    /// Takes the attempts that have ended.
    pub fn finished(&self) -> Vec<(u8, Chore)> {
        self.finished.try_iter().collect()
    }
}
