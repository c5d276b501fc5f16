//! What applications call a program with: each request is a future of its answer.
//!
//! **Scope**: a client with the types of its program ([`Client`]); its requests, links and watchers without any
//! waiting (`state`), one process (`remote`), and the tasks that wait (`connection`), all compiled once for all programs.
//! **Out of scope**: the methods that a program's inputs and outputs are called by; the generated crate has them.

mod connection;
mod error;
mod options;
mod remote;
mod state;
mod survey;
mod watch;
mod window;

pub use connection::Connection;
pub use error::Error;
pub use options::Options;
pub use survey::MemberStatus;
pub use watch::Watch;

use super::erased::{self, Number, Reply, Request};
use super::program::Program;
use std::marker::PhantomData;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::mpsc;

/// A client of the program `P`. Its clones share their connections.
pub struct Client<P: Program> {
    connection: Arc<Connection>,
    timeout: Duration,
    idempotency_key: Option<Arc<str>>,
    program: PhantomData<fn(P)>,
}

impl<P: Program> Clone for Client<P> {
    fn clone(&self) -> Self {
        Self { connection: Arc::clone(&self.connection), idempotency_key: self.idempotency_key.clone(), ..*self }
    }
}

impl<P> Client<P>
where
    P: Program + Send + Sync,
    P::Request: Send + 'static,
    P::Reply: Send + 'static,
{
    /// Connects to the processes of `program`. `number` gives its requests their numbers.
    ///
    /// # Errors
    /// The membership cannot be read, processes are missing, or they run another program.
    pub async fn connect(program: P, number: Number<P::Request>, options: impl Into<Options>) -> Result<Self, Error> {
        Self::open(program, Some(number), options.into()).await
    }

    /// The same for a program whose [`again`](super::workload::Workload::again) gives requests their numbers, and leaves all
    /// else as it is.
    ///
    /// # Errors
    /// As [`connect`](Self::connect).
    pub async fn connect_numbered(program: P, options: impl Into<Options>) -> Result<Self, Error> {
        Self::open(program, None, options.into()).await
    }

    async fn open(program: P, number: Option<Number<P::Request>>, options: Options) -> Result<Self, Error> {
        let timeout = options.timeout;
        let connection = Connection::open(erased::numbered_program(program, number), options).await?;
        Ok(Self { connection: Arc::new(connection), timeout, idempotency_key: None, program: PhantomData })
    }

    /// The same client, whose requests may take so long.
    #[must_use]
    pub fn within(&self, timeout: Duration) -> Self {
        Self { timeout, ..self.clone() }
    }

    /// Returns a clone of this client whose requests have an [idempotency key](crate::idempotency).
    ///
    /// Only [`call`](Self::call) on an input that leads to `std::replicated` can honor it. Other requests fail with
    /// [`Error::InvalidIdempotencyKey`].
    #[must_use]
    pub fn with_idempotency_key(&self, key: &str) -> Self {
        Self { idempotency_key: Some(key.into()), ..self.clone() }
    }

    /// Sends a request, and waits for its answer.
    ///
    /// # Errors
    /// There was no answer in time, or the request could not be sent.
    pub async fn call(&self, request: P::Request) -> Result<P::Reply, Error> {
        self.connection.call(Request::of(request), self.idempotency_key.as_deref(), self.timeout).await.map(Reply::take)
    }

    /// Sends an input as it is, and waits until every process that it goes to has acknowledged it.
    ///
    /// A process acknowledges an input after the turn that has received it. A durable one first syncs its log.
    ///
    /// # Errors
    /// Fails with [`Error::Unacknowledged`] if the outcome is unknown. After any other error, no process gets the input.
    pub async fn send(&self, request: P::Request) -> Result<(), Error> {
        self.refuse_idempotency_key()?;
        self.connection.send(Request::of(request), self.timeout).await
    }

    fn refuse_idempotency_key(&self) -> Result<(), Error> {
        match self.idempotency_key {
            Some(_) => Err(Error::InvalidIdempotencyKey(state::KEY_UNSUPPORTED.into())),
            None => Ok(()),
        }
    }

    /// Sends a request as it is, and waits for the first output for which `answer` yields something.
    ///
    /// # Errors
    /// There was none in time, or the request could not be sent.
    pub async fn ask<T: Send + 'static>(
        &self,
        request: P::Request,
        answer: impl Fn(&P::Reply) -> Option<T> + Send + 'static,
    ) -> Result<T, Error> {
        self.refuse_idempotency_key()?;
        let (sender, mut answers) = mpsc::channel(1);
        self.connection.add_watcher(Box::new(move |reply, error| {
            let Some(answer) = answer(reply.get()) else { return !sender.is_closed() };
            // The caller may have gone.
            let _ = sender.try_send(error.map_or(Ok(answer), Err));
            false
        }));
        self.connection.queue(Request::of(request), state::State::queue, self.timeout).await?;
        let answer = tokio::time::timeout(self.timeout, answers.recv()).await;
        answer.ok().flatten().unwrap_or_else(|| Err(self.connection.timed_out(self.timeout)))
    }

    /// Returns the connection that all clones share.
    pub fn connection(&self) -> Arc<Connection> {
        Arc::clone(&self.connection)
    }

    /// The outputs that answer no request, as far as `pick` yields something for them.
    pub fn watch<T: Send + 'static>(&self, pick: impl Fn(&P::Reply) -> Option<T> + Send + 'static) -> Watch<T> {
        Watch::new(Arc::clone(&self.connection), move |reply: &Reply| pick(reply.get()))
    }
}
