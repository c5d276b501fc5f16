//! Drives a program through an intermediary, such as its HTTP gateway, with the usual measurements and checks.

use super::{Outcome, Shared, block_on, run};
use crate::check::Spec;
use crate::driver::proxied::Proxied;
use crate::load::Load;
use crate::program::Program;
use crate::report::Event;
use std::rc::Rc;
use tokio::task::spawn_local;

/// Receives each output that answers no request, or the reason why outputs are missing.
pub type Subscriber<R> = Rc<dyn Fn(Result<R, String>)>;

/// An intermediary that is the program's actual client. It routes and retries requests, and matches their replies.
///
/// Its futures run in a [`tokio::task::LocalSet`].
pub trait Proxy<P: Program>: 'static {
    /// Waits until the proxy serves, and subscribes to all outputs.
    fn open(&self, subscriber: Subscriber<P::Reply>) -> impl Future<Output = Result<(), String>>;

    /// Sends a request. Returns its reply, or `None` if no output answers its input.
    fn call(&self, request: &P::Request) -> impl Future<Output = Result<Option<P::Reply>, String>>;
}

/// Drives `program` like [`drive`](super::drive), but sends all requests through `proxy`.
///
/// The history check assumes that the program has had no other clients.
///
/// # Errors
/// Describes why it cannot run.
pub fn drive_through<P, S>(
    proxy: impl Proxy<P>,
    program: P,
    spec: S,
    load: Load,
    emit: impl FnMut(Event),
) -> Result<Outcome, String>
where
    P: Program,
    S: Spec<Request = P::Request, Reply = P::Reply>,
{
    let proxied = Proxied::new(load.connections);
    // With an identity, the driver does not ask the processes for other clients.
    let shared = Shared::new(program, spec, Load { identity: load.identity.or(Some(0)), ..load })?;
    shared.driver.borrow_mut().proxied = Some(proxied);
    block_on(async {
        let subscribed = Rc::clone(&shared);
        proxy.open(Rc::new(move |output| subscribed.driver.borrow_mut().notified(output))).await?;
        spawn_local(forward(Rc::clone(&shared), Rc::new(proxy)));
        run(shared, emit).await
    })
}

/// Starts a task for each new request.
async fn forward<P, S>(shared: Rc<Shared<P, S>>, proxy: Rc<impl Proxy<P>>)
where
    P: Program,
    S: Spec<Request = P::Request, Reply = P::Reply>,
{
    loop {
        shared.dirty.notified().await;
        for call in shared.driver.borrow_mut().proxied.iter_mut().flat_map(|proxied| proxied.queue.drain(..)) {
            let (shared, proxy) = (Rc::clone(&shared), Rc::clone(&proxy));
            spawn_local(async move {
                let result = proxy.call(&call.request).await;
                shared.driver.borrow_mut().completed(&call, result);
                shared.dirty.notify_one();
            });
        }
    }
}
