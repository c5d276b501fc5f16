//! Connects the clients of a load driver to the processes, and reconnects them.

use super::Shared;
use super::write::write_all;
use crate::check::Spec;
use crate::dial::{LinkHandle, dial, stay_connected};
use crate::handshake::Access;
use crate::link::Greeting;
use crate::program::Program;
use crate::tls::is_refusal;
use crate::transport::Writing;
use crate::wire::WireError;
use crate::wire::hello::{From, Refusal, Welcome};
use crate::{Place, Plan};
use std::io;
use std::rc::Rc;
use std::time::Duration;
use tokio::task::spawn_local;
use tokio::time::{Instant, sleep};

/// Time between two attempts to connect: first, and at most.
const REDIAL: (Duration, Duration) = (Duration::from_millis(20), Duration::from_secs(1));
/// How long to wait for members that are missing, since the last one was reached.
const ABSENT_MAX: Duration = Duration::from_secs(10);
/// Longest time until all processes are reachable.
const CONNECT_MAX: Duration = Duration::from_secs(60);
/// The error numbers for too many open files in the system and in the process, which are the same on every Unix.
const ENFILE: i32 = 23;
const EMFILE: i32 = 24;

/// Connects all clients to all processes.
pub(super) async fn connect_all<P, S>(shared: &Rc<Shared<P, S>>) -> Result<(), String>
where
    P: Program,
    S: Spec<Request = P::Request, Reply = P::Reply>,
{
    let deadline = Instant::now() + CONNECT_MAX;
    let is_here = connect_first(shared, deadline).await?;
    let clients = shared.driver.borrow().clients();
    for client in 1..clients {
        for (place, is_here) in is_here.iter().enumerate() {
            let link = Handle { shared: Rc::clone(shared), client, place };
            let reading = loop {
                if !is_here {
                    break None;
                }
                match dial(&link).await {
                    Ok(reading) => break Some(reading),
                    Err(error) if error.kind() == io::ErrorKind::QuotaExceeded || lacks_descriptors() => {
                        return Err(exhausted(client, &unreachable(shared, place, &error)));
                    }
                    Err(_) if shared.driver.borrow().routes.can_rejoin[place] => break None,
                    Err(error) if Instant::now() > deadline => return Err(unreachable(shared, place, &error)),
                    Err(_) => sleep(REDIAL.0).await,
                }
            };
            spawn_local(stay_connected(link, reading));
        }
    }
    Ok(())
}

/// Connects the first client; returns which processes are running. A program may continue without some members of a location, so
/// if nothing has changed for a while and each location has a member, the others are not waited for. Slots of `#[rejoin]`
/// clusters are tried only once in that case.
async fn connect_first<P, S>(shared: &Rc<Shared<P, S>>, deadline: Instant) -> Result<Vec<bool>, String>
where
    P: Program,
    S: Spec<Request = P::Request, Reply = P::Reply>,
{
    let places = shared.driver.borrow().routes.places.clone();
    let can_rejoin = shared.driver.borrow().routes.can_rejoin.clone();
    let mut is_here = vec![false; places.len()];
    let link = |place| Handle { shared: Rc::clone(shared), client: 0, place };
    let mut changed = Instant::now();
    loop {
        let (mut missing, mut refused) = (Vec::new(), None);
        for place in (0..places.len()).filter(|place| !is_here[*place]).collect::<Vec<_>>() {
            match dial(&link(place)).await {
                Ok(reading) => {
                    (is_here[place], changed) = (true, Instant::now());
                    spawn_local(stay_connected(link(place), Some(reading)));
                }
                Err(error) if lacks_descriptors() => return Err(exhausted(0, &unreachable(shared, place, &error))),
                Err(error) => {
                    let why = unreachable(shared, place, &error);
                    refused = refused.or(is_refusal(&error).then(|| why.clone()));
                    missing.push((place, why));
                }
            }
        }
        // Waiting does not give this client another certificate.
        if let Some(why) = refused.filter(|_| !is_here.contains(&true)) {
            return Err(why);
        }
        let has_member =
            |process| places.iter().zip(&is_here).any(|(place, is_here)| *is_here && place.process == process);
        let has_waited = changed.elapsed() > ABSENT_MAX;
        let is_needed = |place: usize| !has_member(places[place].process) || !(has_waited || can_rejoin[place]);
        let needed = missing.iter().position(|(place, _)| is_needed(*place));
        let Some(needed) = needed else {
            for (place, why) in missing {
                if !can_rejoin[place] {
                    crate::log::plain(&format!("continuing without a process: {why}"));
                }
                spawn_local(stay_connected(link(place), None));
            }
            return Ok(is_here);
        };
        if Instant::now() > deadline {
            return Err(missing.swap_remove(needed).1);
        }
        sleep(REDIAL.0).await;
    }
}

/// Returns whether this process can open no more files. The error of an attempt to connect may hide that, as in a failed name lookup.
fn lacks_descriptors() -> bool {
    std::os::unix::net::UnixDatagram::unbound()
        .is_err_and(|error| matches!(error.raw_os_error(), Some(ENFILE | EMFILE)))
}

/// Describes a limit on connections. Waiting would not help, because the clients that are `connected` stay so.
fn exhausted(connected: u32, why: &str) -> String {
    format!("only {connected} clients could connect: {why}; use fewer connections, or raise `ulimit -n`")
}

fn unreachable<P, S>(shared: &Shared<P, S>, place: usize, error: &io::Error) -> String
where
    P: Program,
    S: Spec<Request = P::Request, Reply = P::Reply>,
{
    let driver = shared.driver.borrow();
    let name = driver.program.plan().name(driver.routes.places[place]);
    format!("{name} cannot be reached: {error}")
}

/// The link from one client to one process.
struct Handle<P: Program, S: Spec> {
    shared: Rc<Shared<P, S>>,
    client: u32,
    place: usize,
}

impl<P, S> LinkHandle for Handle<P, S>
where
    P: Program,
    S: Spec<Request = P::Request, Reply = P::Reply>,
{
    fn target(&self) -> (&'static Plan, &Access, Place) {
        let driver = self.shared.driver.borrow();
        (driver.program.plan(), &self.shared.access, driver.routes.places[self.place])
    }

    fn redial(&self) -> (Duration, Duration) {
        (REDIAL.0, self.shared.driver.borrow().routes.redial_max(self.place, REDIAL.1))
    }

    fn hello(&self) -> From {
        self.shared.driver.borrow_mut().hello(self.client, self.place)
    }

    fn greeted(&self, writing: Writing, answer: Result<Welcome, Refusal>) -> Greeting {
        self.shared.dirty.notify_one();
        self.shared.driver.borrow_mut().greeted(self.client, self.place, writing, answer)
    }

    fn take(&self, bytes: &[u8]) -> Result<usize, WireError> {
        let mut driver = self.shared.driver.borrow_mut();
        let taken = driver.take(self.client, self.place, bytes);
        if driver.is_dirty() {
            self.shared.dirty.notify_one();
        }
        if let Err(error) = &taken {
            driver.figures.wrong(|| format!("cannot decode a frame: {error}"));
        } else if driver.is_late() {
            drop(driver);
            write_all(&self.shared);
        }
        taken
    }

    fn lost(&self, _: &io::Error) {
        self.shared.driver.borrow_mut().lost(self.client, self.place);
    }
}
