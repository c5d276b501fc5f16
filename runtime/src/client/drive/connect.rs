//! Connects the clients of a load driver to the processes, and reconnects them.

use super::{Shared, read};
use crate::client::check::Spec;
use crate::client::greeting::{self, Greeted};
use crate::client::program::Program;
use crate::tls::is_refusal;
use crate::transport::Reading;
use crate::wire::hello::From;
use std::io;
use std::rc::Rc;
use std::time::{Duration, Instant};
use tokio::task::spawn_local;
use tokio::time::sleep;

/// Time between two attempts to connect: first, and at most.
const REDIAL: (Duration, Duration) = (Duration::from_millis(20), Duration::from_secs(1));
/// How long to wait for members that are missing, since the last one was reached.
const ABSENT_MAX: Duration = Duration::from_secs(10);
/// Longest time until all processes are reachable.
const CONNECT_MAX: Duration = Duration::from_secs(60);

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
            let reading = loop {
                if !is_here {
                    break None;
                }
                match dial(shared, client, place).await {
                    Ok(reading) => break Some(reading),
                    Err(_) if shared.driver.borrow().routes.can_rejoin[place] => break None,
                    Err(error) if Instant::now() > deadline => return Err(unreachable(shared, place, &error)),
                    Err(_) => sleep(REDIAL.0).await,
                }
            };
            spawn_local(stay_connected(Rc::clone(shared), client, place, reading));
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
    let mut changed = Instant::now();
    loop {
        let (mut missing, mut refused) = (Vec::new(), None);
        for place in (0..places.len()).filter(|place| !is_here[*place]).collect::<Vec<_>>() {
            match dial(shared, 0, place).await {
                Ok(reading) => {
                    (is_here[place], changed) = (true, Instant::now());
                    spawn_local(stay_connected(Rc::clone(shared), 0, place, Some(reading)));
                }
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
                spawn_local(stay_connected(Rc::clone(shared), 0, place, None));
            }
            return Ok(is_here);
        };
        if Instant::now() > deadline {
            return Err(missing.swap_remove(needed).1);
        }
        sleep(REDIAL.0).await;
    }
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

/// Connects a client to a process.
async fn dial<P, S>(shared: &Shared<P, S>, client: u32, place: usize) -> io::Result<Reading>
where
    P: Program,
    S: Spec<Request = P::Request, Reply = P::Reply>,
{
    let (from, reading, writing, answer) = loop {
        let from = shared.driver.borrow_mut().hello(client, place);
        let (reading, writing, answer) = greet(shared, from, place).await?;
        let is_session = matches!(from, From::Session { .. });
        let refused = answer.err().filter(|_| is_session);
        if !refused.is_some_and(|refusal| shared.driver.borrow_mut().refused(client, place, refusal)) {
            break (from, reading, writing, answer);
        }
    };
    let mut driver = shared.driver.borrow_mut();
    let welcome = answer.map_err(|refusal| {
        let name = driver.program.plan().name(driver.routes.places[place]);
        let kind = if refusal.is_about_certificates() { io::ErrorKind::InvalidData } else { io::ErrorKind::Other };
        io::Error::new(kind, format!("{name} refused the connection: {refusal}"))
    })?;
    if let From::Client { .. } = from {
        driver.has_others |= welcome.received > 0;
    }
    if !driver.connected(client, place, writing, welcome) {
        return Err(io::Error::other("it expects requests that were never sent"));
    }
    shared.dirty.notify_one();
    Ok(reading)
}

/// Makes a connection to a process.
pub(super) async fn greet<P, S>(shared: &Shared<P, S>, from: From, place: usize) -> io::Result<Greeted>
where
    P: Program,
    S: Spec<Request = P::Request, Reply = P::Reply>,
{
    let (plan, to) = {
        let driver = shared.driver.borrow();
        (driver.program.plan(), driver.routes.places[place])
    };
    greeting::greet(plan, &shared.access, to, from).await
}

/// Reads from a connection, and connects whenever there is none.
async fn stay_connected<P, S>(shared: Rc<Shared<P, S>>, client: u32, place: usize, mut reading: Option<Reading>)
where
    P: Program,
    S: Spec<Request = P::Request, Reply = P::Reply>,
{
    loop {
        if let Some(reading) = reading {
            read(&shared, client, place, reading).await;
            shared.driver.borrow_mut().lost(client, place);
        }
        let mut pause = REDIAL.0;
        reading = loop {
            sleep(pause).await;
            pause = (pause * 2).min(shared.driver.borrow().routes.redial_max(place, REDIAL.1));
            if let Ok(reading) = dial(&shared, client, place).await {
                break Some(reading);
            }
        };
    }
}
