//! The client for applications.

use super::{Asked, Calls, Told};
use crate::clients::{At, Clients, Value};
use crate::{Data, Protocol, command};
use std::marker::PhantomData;
use std::time::Duration;
use suki_runtime::client::application::{Client as Connected, Error, Options, Watch};
use suki_runtime::client::workload::Workload;

/// Connects an application to a running program.
///
/// `membership` is the directory to which the processes write their addresses, or a file that lists them. Pass [`Options`]
/// instead for more settings. The call needs a Tokio runtime with time and I/O enabled.
///
/// ```no_run
/// # use suki::prelude::*;
/// # #[suki::data] struct Add { id: u64, price: u64 }
/// # #[suki::data] struct Total { id: u64, price: u64 }
/// # #[suki::process] struct Till;
/// # #[suki::external] struct Customers;
/// # #[suki::flow]
/// # fn shop(till: Till, customers: Customers) {
/// #     let adds = customers.input::<Add>("adds").send(till).arrival_order();
/// #     let totals = adds.scan(|| 0, |sum, (customer, add), out| {
/// #         *sum += add.price;
/// #         out.push((customer, Total { id: add.id, price: *sum }));
/// #     });
/// #     customers.output("totals", totals);
/// #     customers.drive("adds", |i, rng| Add { id: i, price: rng.below(100) });
/// #     customers.answer("adds", "totals", |add: &Add, total: &Total| add.id == total.id);
/// # }
/// # async fn used() -> Result<(), suki::Error> {
/// let shop = suki::connect(shop, "at").await?;
/// let total = shop.call(Add { id: 0, price: 5 }).await?;
/// println!("{}", total.price);
/// # Ok(())
/// # }
/// ```
///
/// # Errors
/// Fails if the program or its plan is invalid, if processes are unreachable, or if they run a different program.
pub async fn connect<Places, P: Protocol<Places>>(
    program: P,
    membership: impl Into<Options>,
) -> Result<Client<P::Clients>, Error> {
    let (connected, clients) = open(program, membership.into()).await?;
    Ok(Client { connected, clients, of: PhantomData })
}

/// Connects to the processes of a program, without the types of its ports.
pub(crate) async fn open<Places>(
    program: impl Protocol<Places>,
    options: Options,
) -> Result<(Connected<Clients>, Clients), Error> {
    let clients = command::clients(crate::build(program), &options.membership)?;
    let connected = Connected::connect_numbered(clients.clone(), options).await;
    let connected = connected.map_err(|error| match error {
        Error::OtherProgram { process, program } => Error::Program(format!(
            "{process} runs a different program or plan than `{program}`: build both from the same source, with the same \
             plan"
        )),
        other => other,
    })?;
    Ok((connected, clients))
}

/// A connection from an application to a running program, created by [`connect`].
///
/// `C` is the program's `#[suki::external]` location. Clones share their connections.
///
/// The client library assigns request IDs. The ID is the field to which the `drive` closure assigns `i`, and any value that
/// the application puts there is overwritten.
pub struct Client<C> {
    connected: Connected<Clients>,
    clients: Clients,
    of: PhantomData<fn() -> C>,
}

impl<C> Clone for Client<C> {
    fn clone(&self) -> Self {
        Self { connected: self.connected.clone(), clients: self.clients.clone(), of: PhantomData }
    }
}

impl<C> std::fmt::Debug for Client<C> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Client").field("of", &std::any::type_name::<C>()).finish_non_exhaustive()
    }
}

impl<C> Client<C> {
    /// Returns a clone of this client whose requests time out after `timeout`.
    #[must_use]
    pub fn within(&self, timeout: Duration) -> Self {
        Self { connected: self.connected.within(timeout), ..self.clone() }
    }

    /// Returns a clone of this client whose requests have an idempotency key, so that a caller can repeat one after any error.
    ///
    /// For 24 hours, every request with this key gets the first reply, or [`Error::IdempotencyKeyReused`] if it differs from the first
    /// request. The input must lead to [`replicated`](crate::protocols::replicated()) or a flow that is built on it.
    #[must_use]
    pub fn with_idempotency_key(&self, key: &str) -> Self {
        Self { connected: self.connected.with_idempotency_key(key), ..self.clone() }
    }

    /// Sends a request and waits for its reply. If the input has no `answer` clause, waits until the process has acknowledged it.
    ///
    /// # Errors
    /// Fails if the request cannot be sent or no reply or acknowledgement arrives. [`Error::is_unknown`] returns whether the request
    /// may have taken effect.
    pub async fn call<Request, Answer, By>(&self, request: Request) -> Result<Answer, Error>
    where
        Answer: 'static,
        C: Calls<Request, Answer, By>,
    {
        self.asked(C::ask(request)).await
    }

    /// Sends a request to the named input and waits for its reply. Unlike [`call`](Self::call), it checks the types at run
    /// time.
    ///
    /// # Errors
    /// Fails as [`call`](Self::call) does, and also if the input or its reply has a different type.
    pub async fn call_at<Request, Answer>(&self, input: &'static str, request: Request) -> Result<Answer, Error>
    where
        Request: Data + Send,
        Answer: 'static,
    {
        self.clients.check_port::<Request>(input, true)?;
        self.asked(Asked::new(input, request)).await
    }

    async fn asked<Answer: 'static>(&self, Asked { port, value }: Asked) -> Result<Answer, Error> {
        let request = At { port: self.clients.port(port, true), value };
        let reply = if self.clients.expects_answer(&request) {
            self.connected.call(request).await?
        } else {
            self.connected.send(request).await?;
            At { port: usize::MAX, value: Value::new(()) }
        };
        let other = || Error::Program(format!("the reply to `{port}` is not a `{}`", std::any::type_name::<Answer>()));
        Told::new(reply).take().ok_or_else(other)
    }

    /// Returns the elements of `output` that are not replies to this client's requests.
    ///
    /// # Errors
    /// Fails if the output does not exist or has a different element type.
    pub fn watch<T: Data + Send>(&self, output: &str) -> Result<Watch<T>, Error> {
        self.clients.check_port::<T>(output, false)?;
        let port = self.clients.port(output, false);
        Ok(self.connected.watch(move |reply: &At| reply.of::<T>(port).cloned()))
    }
}
