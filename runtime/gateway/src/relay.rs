//! The handover between gateways that serve the same address: each request is answered once, here or there.
//!
//! SIGUSR1 holds new requests while those in flight are answered, so that the processes can change to another version. SIGUSR2
//! resumes. SIGTERM ends the gateway once no more callers come. Until then it serves them, and closes each connection after its
//! response. If it holds requests, it cannot serve them any more, and forwards them to its successor.

use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::Duration;
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::Notify;
use tokio::time::{sleep, timeout};

/// The longest time for which a gateway that ends takes requests: Kubernetes gives it 30 s.
const LINGER_MAX: Duration = Duration::from_secs(20);
/// The time in which the last responses are written.
const FLUSH: Duration = Duration::from_millis(100);

/// Which requests may go on.
#[derive(Default)]
pub struct Relay {
    /// Until new connections no longer come to a gateway that ends: whoever is sent on before would come back.
    pub moment: Duration,
    /// How long nobody must have come before it ends.
    linger: Duration,
    /// The address of the gateways that replace this one.
    successor: Option<String>,
    /// The time limit of a held request. Another process ends the hold, and may have been killed.
    hold_max: Duration,
    is_held: AtomicBool,
    is_leaving: AtomicBool,
    /// Whether it takes no more requests.
    is_closed: AtomicBool,
    under_way: AtomicUsize,
    /// The requests that have come since it began to leave.
    latecomers: AtomicUsize,
    changed: Notify,
    /// Notified only when it begins to leave. Many connections wait for that, and `changed` would wake them at every request.
    leaves: Notify,
}

/// The treatment of a request.
pub enum Admission<'a> {
    Serve(Call<'a>),
    /// The gateways at this address serve it.
    Forward(Call<'a>, &'a str),
    /// The caller has to connect again.
    Redirect,
    /// It was held for too long.
    TimedOut,
}

/// A request in flight.
pub struct Call<'a>(&'a Relay);

impl Drop for Call<'_> {
    fn drop(&mut self) {
        self.0.under_way.fetch_sub(1, Ordering::SeqCst);
        self.0.changed.notify_waiters();
    }
}

impl Relay {
    /// For a gateway with a socket of its own. It may take a while until all know that it ends.
    pub fn among_others(successor: Option<String>) -> Relay {
        Relay { successor, ..Relay::new(Duration::from_secs(1), Duration::from_secs(3)) }
    }

    /// For a gateway whose socket another one gets. It accepts nobody once it ends.
    pub fn followed() -> Relay {
        Relay::new(Duration::ZERO, FLUSH)
    }

    /// Limits the time for which a request is held.
    pub fn holding_at_most(self, hold_max: Duration) -> Relay {
        Relay { hold_max, ..self }
    }

    fn new(moment: Duration, linger: Duration) -> Relay {
        Relay { moment, linger, hold_max: Duration::MAX, ..Relay::default() }
    }

    /// Waits until a request is no longer held, or times out.
    pub async fn enter(&self) -> Admission<'_> {
        loop {
            if self.is_held.load(Ordering::SeqCst) {
                let is_released = || !self.is_held.load(Ordering::SeqCst) || self.is_leaving();
                if Box::pin(timeout(self.hold_max, self.until(is_released))).await.is_err() {
                    return Admission::TimedOut;
                }
            }
            // Another thread may begin to hold or to close now, so the call is counted before that is checked.
            self.under_way.fetch_add(1, Ordering::SeqCst);
            let (call, is_held) = (Call(self), self.is_held.load(Ordering::SeqCst));
            if self.is_leaving() {
                self.latecomers.fetch_add(1, Ordering::SeqCst);
                return match &self.successor {
                    _ if self.is_closed.load(Ordering::SeqCst) => Admission::Redirect,
                    _ if !is_held => Admission::Serve(call),
                    Some(successor) => Admission::Forward(call, successor),
                    None => Admission::Redirect,
                };
            }
            if !is_held {
                return Admission::Serve(call);
            }
        }
    }

    async fn until(&self, holds: impl Fn() -> bool) {
        loop {
            let changed = self.changed.notified();
            if holds() {
                return;
            }
            changed.await;
        }
    }

    /// Counts the requests in flight, without those that are held.
    pub fn in_flight(&self) -> usize {
        self.under_way.load(Ordering::SeqCst)
    }

    /// Whether the gateway ends.
    pub fn is_leaving(&self) -> bool {
        self.is_leaving.load(Ordering::SeqCst)
    }

    /// Holds new requests back, or lets them go on.
    pub fn hold(&self, is_held: bool) {
        self.is_held.store(is_held, Ordering::SeqCst);
        self.changed.notify_waiters();
    }

    /// Waits until no request is in flight. Returns false if new ones are not held.
    pub async fn is_at_rest(&self) -> bool {
        self.until(|| !self.is_held.load(Ordering::SeqCst) || self.in_flight() == 0).await;
        self.is_held.load(Ordering::SeqCst)
    }

    /// Waits until the gateway ends.
    pub async fn left(&self) {
        let leaves = self.leaves.notified();
        if !self.is_leaving() {
            leaves.await;
        }
    }

    /// Begins to leave, and returns when all requests are answered and no more come.
    pub async fn leave(&self) {
        self.is_leaving.store(true, Ordering::SeqCst);
        self.leaves.notify_waiters();
        self.changed.notify_waiters();
        let quiet = async {
            loop {
                let before = self.latecomers.load(Ordering::SeqCst);
                self.until(|| self.in_flight() == 0).await;
                sleep(self.linger).await;
                if self.latecomers.load(Ordering::SeqCst) == before {
                    return;
                }
            }
        };
        let is_late = timeout(LINGER_MAX, quiet).await.is_err();
        self.is_closed.store(true, Ordering::SeqCst);
        if is_late || self.in_flight() > 0 {
            self.until(|| self.in_flight() == 0).await;
            sleep(FLUSH).await;
        }
    }

    /// Does what signals ask for, until one ends the gateway.
    ///
    /// # Errors
    /// The system passes on no signals.
    pub async fn obey(&self) -> std::io::Result<()> {
        let [mut hold, mut go_on] = [signal(SignalKind::user_defined1())?, signal(SignalKind::user_defined2())?];
        let mut terminate = signal(SignalKind::terminate())?;
        std::future::poll_fn(|context| {
            while hold.poll_recv(context).is_ready() {
                self.hold(true);
            }
            while go_on.poll_recv(context).is_ready() {
                self.hold(false);
            }
            terminate.poll_recv(context).map(drop)
        })
        .await;
        self.leave().await;
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::pin::pin;

    const MOMENT: Duration = Duration::from_millis(20);

    #[test]
    fn held_requests_are_served_or_redirected() {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("an event loop");
        runtime.block_on(async {
            let relay = Relay::among_others(None);
            let first = relay.enter().await;
            assert!(!relay.is_at_rest().await, "nothing is held back");
            relay.hold(true);
            let mut second = pin!(relay.enter());
            assert!(timeout(MOMENT, &mut second).await.is_err(), "it is held back");
            let mut rest = pin!(relay.is_at_rest());
            assert!(timeout(MOMENT, &mut rest).await.is_err(), "one is under way");
            drop(first);
            assert!(rest.await);
            relay.hold(false);
            assert!(matches!(second.await, Admission::Serve(_)));
            relay.hold(true);
            let mut third = pin!(relay.enter());
            assert!(timeout(MOMENT, &mut third).await.is_err());
            let _ = timeout(MOMENT, relay.leave()).await;
            assert!(matches!((third.await, relay.enter().await), (Admission::Redirect, Admission::Redirect)));
        });
    }
    /// On a busy machine it takes long until all know that a gateway ends.
    #[test]
    fn it_stays_as_long_as_somebody_comes() {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("an event loop");
        runtime.block_on(async {
            let relay = Relay::new(Duration::ZERO, 20 * MOMENT);
            let mut left = pin!(relay.leave());
            for _ in 0..30 {
                assert!(timeout(MOMENT, &mut left).await.is_err(), "somebody has just come");
                assert!(matches!(relay.enter().await, Admission::Serve(_)));
            }
            left.await;
        });
    }
}
