//! The bookkeeping for requests that a [`Proxy`](crate::drive::Proxy) carries.

use super::Driver;
use crate::check::Spec;
use crate::program::Program;

/// A request for the proxy.
pub(crate) struct Call<Q> {
    pub request: Q,
    pub client: u32,
    pub i: u64,
    /// Whether the client waits for a reply.
    pub is_awaited: bool,
}

/// The requests that the proxy has not completed.
pub(crate) struct Proxied<Q> {
    /// Those that it has not taken yet.
    pub queue: Vec<Call<Q>>,
    /// By client: the requests in flight whose replies are not awaited. They count as outstanding, which bounds their number.
    unawaited: Vec<usize>,
}

impl<Q> Proxied<Q> {
    pub fn new(clients: u32) -> Self {
        Self { queue: Vec::new(), unawaited: vec![0; clients as usize] }
    }

    pub(super) fn push(&mut self, call: Call<Q>) {
        self.unawaited[call.client as usize] += usize::from(!call.is_awaited);
        self.queue.push(call);
    }

    pub(super) fn unawaited(&self, client: u32) -> usize {
        self.unawaited[client as usize]
    }
}

impl<P, S> Driver<P, S>
where
    P: Program,
    S: Spec<Request = P::Request, Reply = P::Reply>,
{
    /// Handles the result of a call. A failure counts as a wrong reply, unless the request may stay unanswered.
    pub fn completed(&mut self, call: &Call<P::Request>, result: Result<Option<P::Reply>, String>) {
        let now_ns = self.now_ns();
        if let Some(proxied) = &mut self.proxied {
            proxied.unawaited[call.client as usize] -= usize::from(!call.is_awaited);
        }
        match result {
            Ok(Some(reply)) => self.handle(call.client, reply, &[], now_ns),
            Ok(None) => {}
            Err(_) if self.program.may_stay_open(&call.request) => {}
            Err(why) => {
                self.figures.wrong(|| format!("{:?} failed: {why}", call.request));
                self.clients[call.client as usize].requests.forget(call.i);
            }
        }
        self.refill(call.client, now_ns);
    }

    /// Handles an output that the proxy could not match to a request.
    pub fn notified(&mut self, output: Result<P::Reply, String>) {
        match output {
            Ok(output) => self.handle(0, output, &[], self.now_ns()),
            Err(why) => self.figures.wrong(|| why),
        }
    }
}
