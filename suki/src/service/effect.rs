//! The handlers of effects, and their attempts.

use super::Services;
use super::agenda::{Run, shortened};
use super::arguments::Encoded;
use super::command::Chore;
use std::fmt::Display;
use std::pin::Pin;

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
    pub(super) fn attempt(&self) -> Attempt {
        Attempt { id: self.id.clone(), number: self.attempt, traceparent: self.message.traceparent.clone() }
    }

    /// Returns the chore that ends this attempt, with its shard.
    pub(super) fn finished(&self, result: Result<Vec<u8>, String>) -> (u8, Chore) {
        let Run { effect, attempt, .. } = *self;
        let chore = match result {
            Ok(result) => Chore::FinishEffect { effect, attempt, result: Some(Encoded(result)) },
            Err(why) => Chore::FailEffect { effect, attempt, why: shortened(&why) },
        };
        (self.message.call.shard(), chore)
    }

    /// Runs the mock of the effect. Without one the attempt fails.
    pub(super) fn mock(&self, services: Services) -> (u8, Chore) {
        let call = self.message.call.parts();
        let mock = services.find_effect(call).ok().and_then(|(_, effect)| services.mock_of(effect.function));
        self.finished(mock.map_or_else(|| Err("it has no mock".into()), |mock| mock(self.attempt(), call.arguments)))
    }
}
