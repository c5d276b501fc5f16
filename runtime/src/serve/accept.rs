//! Accepts connections and their handshakes.

use super::{Core, predecessor, reader, rejoin, turn};
use crate::ask::lookup;
use crate::control::CLOSED_FILE;
use crate::disk;
use crate::folder::Folder;
use crate::limits::{HANDSHAKES_MAX, HELLO_MS_MAX, READ_BYTES_MIN};
use crate::net::{Connection, Net, Target};
use crate::status::Status;
use crate::tls::{self, Door, Guest};
use crate::transport::{Listener, Reading, Writing};
use crate::wire::greeting::Greeting;
use crate::wire::hello::{From, HELLO_BYTES, Hello, PeerWelcome, Question, Refusal, Terms, Welcome, encode_answer};
use std::rc::Rc;
use std::time::Duration;
use tokio::io::AsyncReadExt;
use tokio::task::spawn_local;

/// How long is waited for bytes that are left unread.
const UNREAD: Duration = Duration::from_millis(100);

/// Accepts connections forever.
pub async fn accept(core: Rc<Core>, listener: Listener) {
    loop {
        match listener.accept().await {
            Ok(halves) => admit(&core, halves),
            Err(error) => {
                // Most likely there are no file descriptors left; that ends when connections are closed.
                core.net.borrow_mut().cx.log.refusal("cannot_accept", &[("error", &error)]);
                tokio::time::sleep(Duration::from_millis(50)).await;
            }
        }
    }
}

/// Starts the task that serves a new connection.
pub(super) fn admit(core: &Rc<Core>, halves: (Reading, Writing)) {
    let (all, core) = (core, core.clone());
    let number = core.handshakes.number();
    // The task needs its own handle, so that it can be aborted.
    let (sender, receiver) = tokio::sync::oneshot::channel();
    let from = halves.0.peer().map_or("?".into(), |from| from.to_string());
    let task = spawn_local(async move {
        let Some((mut reading, writing, guest)) = meet(&core, &from, halves).await else {
            return core.handshakes.remove(number);
        };
        let hello = hello(&mut reading).await;
        core.handshakes.remove(number);
        let Ok(handle) = receiver.await else { return };
        match hello {
            Ok((hello, _)) if hello.from == From::Asker(Question::Status) => {
                let reported = caller(&core.net.borrow(), &hello, &guest).map(|_| Status::here());
                // If the answer does not fit, the process counts as unreachable.
                let _ = writing.try_write(&encode_answer(reported));
            }
            Ok((hello, _)) if hello.from == From::Asker(Question::Lookup) => {
                // The asker reports the error, or connects again.
                let _ = lookup::serve(&core, &hello, &guest, (reading, writing)).await;
            }
            Ok((hello, None)) if predecessor::is_question(hello.from) => {
                let net = core.net.borrow();
                if let Ok(Caller::Peer(index)) = caller(&net, &hello, &guest) {
                    // The peer can do without an answer.
                    let _ = writing.try_write(&encode_answer(Ok(predecessor::answer(&net, index))));
                }
            }
            Ok((hello, greeting)) => {
                let connection = Rc::new(Connection::new(writing, handle));
                match greet(&core, &hello, greeting, &guest, &connection) {
                    Ok(target) => reader::read(core, target, connection, reading).await,
                    // These ask a peer to try again, which is part of the protocol.
                    Err(refusal @ (Refusal::Stopping | Refusal::Resume)) if greeting.is_some() => {
                        answer(&connection.writing, refusal);
                    }
                    Err(refusal) if is_question(&core, &hello, refusal) => answer(&connection.writing, refusal),
                    Err(refusal) => refuse(&core, &connection.writing, refusal, &format!("{from}, {guest}")),
                }
            }
            Err(Some(refusal)) => {
                refuse(&core, &writing, refusal, &from);
                // The answer would be lost with bytes that nobody reads.
                let _ = tokio::time::timeout(UNREAD, reading.read(&mut [0; READ_BYTES_MIN])).await;
            }
            Err(None) => {
                let mut net = core.net.borrow_mut();
                net.cx.counters.slow += 1;
                net.cx.log.refusal("no_hello", &[]);
            }
        }
    });
    // The task has not run yet.
    let _ = sender.send(task.abort_handle());
    if all.handshakes.add(number, task.abort_handle(), HANDSHAKES_MAX) {
        let mut net = all.net.borrow_mut();
        net.cx.counters.crowded += 1;
        net.cx.log.refusal("too_many_without_hello", &[]);
    }
}

/// Finds out who has connected. None: it is refused, or did not say in time.
async fn meet(core: &Core, from: &str, halves: (Reading, Writing)) -> Option<(Reading, Writing, Guest)> {
    let met = tls::accept(core.tls.as_ref(), Door::Members, halves);
    let met =
        tokio::time::timeout(Duration::from_millis(HELLO_MS_MAX), met).await.unwrap_or_else(|late| Err(late.into()));
    let mut net = core.net.borrow_mut();
    match met {
        Ok(met) => return Some(met),
        Err(why) if tls::is_refusal(&why) => {
            net.cx.counters.refuse(Refusal::Handshake);
            net.cx.log.once("connection_refused", &[("from", &from), ("why", &why)]);
        }
        // Whoever only looks whether somebody listens does the same.
        Err(_) => {
            net.cx.counters.slow += 1;
            net.cx.log.refusal("no_hello", &[]);
        }
    }
    None
}

/// Reads a handshake. None: it did not arrive in time.
async fn hello(reading: &mut Reading) -> Result<(Hello, Option<Greeting>), Option<Refusal>> {
    let read = async {
        let mut bytes = [0; HELLO_BYTES];
        reading.read_exact(&mut bytes).await.map_err(|_| None)?;
        let hello = Hello::decode(&bytes).map_err(Some)?;
        let has_greeting = matches!(hello.from, From::Peer { has_greeting: true, .. });
        Ok((hello, rejoin::read_greeting(reading, has_greeting).await.map_err(|_| None)?))
    };
    tokio::time::timeout(Duration::from_millis(HELLO_MS_MAX), read).await.unwrap_or(Err(None))
}

/// Who says a hello.
#[derive(Clone, Copy, Debug)]
enum Caller {
    /// By its position among the peers.
    Peer(usize),
    /// By its role.
    Client(u16),
    /// Nobody that the plan has.
    Stranger,
}

/// Finds out who says a hello, and whether it is meant for this process.
fn caller(net: &Net, hello: &Hello, guest: &Guest) -> Result<Caller, Refusal> {
    // The positions in the hello of another root process, or of an earlier client, are those of its own plan.
    if let (From::Peer { incarnation, met, received, has_greeting, .. }, Some(link)) =
        (hello.from, net.detour.link_with(&net.peers, hello.plan))
    {
        let place = net.peers[link].place;
        return guest
            .check(net.cx.plan, &From::Peer { place, incarnation, met, received, has_greeting })
            .map(|()| Caller::Peer(link));
    }
    guest.check(net.cx.plan, &hello.from)?;
    if let (From::Session { .. }, Some(role)) = (hello.from, net.detour.earlier_role(&net.cx, hello.plan, hello.to)) {
        return Ok(Caller::Client(role));
    }
    let is_known_client = || hello.plan == net.cx.plan.hash || net.clients.callers().contains(&hello.plan);
    let (agrees, caller) = match hello.from {
        From::Peer { place, .. } => {
            let known = net.peers.find(place);
            let agreement = known.map_or(net.cx.plan.hash, |index| net.peers[index].agreement());
            (hello.plan == agreement, known.map(Caller::Peer))
        }
        From::Client { role, .. } | From::Session { role, .. } => {
            let is_external = net.cx.plan.roles.get(role as usize).is_some_and(|role| role.process.is_none());
            (is_known_client(), is_external.then_some(Caller::Client(role)))
        }
        From::Asker(_) => (is_known_client(), None),
    };
    match (agrees, hello.to == net.cx.me) {
        (false, _) => Err(Refusal::Plan),
        (true, false) => Err(Refusal::Address),
        (true, true) => Ok(caller.unwrap_or(Caller::Stranger)),
    }
}

/// Checks the handshake, answers, and sets the connection of the peer or client. This is one synchronous step, so
/// nothing can happen in between.
fn greet(
    core: &Core,
    hello: &Hello,
    greeting: Option<Greeting>,
    guest: &Guest,
    connection: &Rc<Connection>,
) -> Result<Target, Refusal> {
    let caller = caller(&core.net.borrow(), hello, guest)?;
    turn::settle(core);
    if let (From::Peer { incarnation, met, .. }, Caller::Peer(index)) = (hello.from, caller) {
        rejoin::meet(core, index, greeting, incarnation, met)?;
    }
    let mut borrowed = core.net.borrow_mut();
    let mut net = &mut *borrowed;
    if net.cx.stopping || net.cx.ended.is_some() {
        return Err(Refusal::Stopping);
    }
    let is_client = !matches!(hello.from, From::Peer { .. });
    if is_client && (is_closed(core) || (net.members.awaits_incarnation() && matches!(caller, Caller::Client(_)))) {
        // Clients retry after this refusal.
        return Err(Refusal::Stopping);
    }
    if is_client && net.clients.are_full(crate::transport::clients_max(net.peers.len())) {
        return Err(Refusal::Full);
    }
    if is_client {
        net.clients.evict_sessions(&mut net.cx);
    }
    if let Caller::Client(role) = caller
        && begin_session(net, role, hello.from)?
    {
        drop(borrowed);
        turn::settle(core);
        borrowed = core.net.borrow_mut();
        net = &mut *borrowed;
        if net.cx.ended.is_some() {
            return Err(Refusal::Stopping);
        }
    }
    let (target, received) = match (hello.from, caller) {
        (From::Peer { incarnation, met, received, .. }, Caller::Peer(index)) => {
            net.peers.yield_to_successor(&mut net.cx, index, incarnation)?;
            net.peers.yield_to_majority(&mut net.cx, index, incarnation)?;
            net.peers[index].check(incarnation)?;
            // It has met another process at this place. If that was an earlier one, which must not come back, this process
            // will be refused itself when it connects: anybody can say such a hello.
            let is_new = core.plan.is_restartable(core.me) && net.peers[index].met() != Some(incarnation);
            // A survivor of the previous incarnation of this fault domain has to exit, which this refusal causes.
            let may_begin = is_new && !net.peers[index].fails_together(&net.cx);
            if met != 0 && met != net.peers.token(&net.cx, index) && !may_begin {
                return Err(Refusal::Resume);
            }
            if net.peers[index].is_crossed() {
                // Peers of every release try again after this refusal, and do not log it.
                return Err(Refusal::Stage);
            }
            // An earlier incarnation of this process has sent those bytes.
            let received = if met == net.peers.token(&net.cx, index) { received } else { 0 };
            net.peers.connected(&mut net.cx, index, incarnation, received, connection.clone())?;
            (Target::Peer(index), net.peers[index].received())
        }
        (From::Client { client, .. }, Caller::Client(role)) => {
            let at = net.clients.connected(&mut net.cx, role, client, connection.clone())?;
            (Target::Client(at), u64::from(net.clients.have_others()))
        }
        (From::Session { client, incarnation, received, acknowledged, .. }, Caller::Client(role))
            if net.cx.storage.is_durable() =>
        {
            let positions = [received, acknowledged];
            let at = net.client_resumed((role, client), incarnation, positions, Some(connection.clone()))?;

            (Target::Client(at), net.clients.received(at))
        }
        _ => return Err(Refusal::Stranger),
    };
    let answer = match target {
        Target::Peer(index) => {
            let welcome = PeerWelcome { incarnation: net.peers.token(&net.cx, index), received };
            let greeting = rejoin::greeting(net, index);
            encode_answer(Ok(welcome)).into_iter().chain(greeting.iter().flat_map(Greeting::encode)).collect()
        }
        Target::Client(at) => {
            let generation = net.clients.session_generation(at);
            let terms = Terms { message_bytes: net.cx.message_bytes(), generation, confirms: true };
            encode_answer(Ok(Welcome { terms: Some(terms), received })).to_vec()
        }
    };
    // A new connection accepts these few bytes at once; otherwise it is broken.
    if connection.writing.try_write(&answer).ok() != Some(answer.len()) {
        connection.reader.abort();
    }
    net.flush_one(target);
    Ok(target)
}

/// Begins a session if `from` asks for a new one, and makes a turn due that logs it. Returns whether it has done so.
///
/// That turn must be on disk before the welcome. The client then sends requests to other processes, whose replies may come from this
/// one. After a crash, this process would drop them if it had no session.
fn begin_session(net: &mut Net, role: u16, from: From) -> Result<bool, Refusal> {
    let From::Session { client, incarnation, received: 0, acknowledged: 0, .. } = from else { return Ok(false) };
    if !net.cx.storage.is_durable() || net.clients.find_session((role, client), incarnation).is_some() {
        return Ok(false);
    }
    net.client_resumed((role, client), incarnation, [0, 0], None)?;
    net.cx.ask_for_turn();
    Ok(true)
}

/// Returns whether the directory of this process contains [`CLOSED_FILE`].
fn is_closed(core: &Core) -> bool {
    let data = core.options.data.as_deref().filter(|_| core.options.durable);
    data.is_some_and(|data| disk::exists(&Folder::new(data, &core.plan.name(core.me)).path().join(CLOSED_FILE)))
}

/// Whether nothing is wrong, and the refusal is the answer to a question.
fn is_question(core: &Core, hello: &Hello, refusal: Refusal) -> bool {
    let (net, is_session) = (core.net.borrow(), matches!(hello.from, From::Session { .. }));
    match refusal {
        // Clients ask for a session to find out whether a process is durable.
        Refusal::Stranger => is_session && !net.cx.storage.is_durable(),
        // They ask the root process of a helper that is away whether it has taken its place.
        Refusal::Address => is_session && core.plan.root_of(hello.to) == core.me,
        // A helper sends them on to its root process.
        Refusal::Plan => is_session && net.detour.earlier().0.iter().any(|plan| plan.hashes.contains(&hello.plan)),
        _ => refusal == Refusal::Stage,
    }
}

fn refuse(core: &Core, writing: &Writing, refusal: Refusal, from: &str) {
    let mut net = core.net.borrow_mut();
    net.cx.counters.refuse(refusal);
    if refusal.lasts() {
        net.cx.log.once("hello_refused", &[("from", &from), ("why", &refusal)]);
    } else {
        net.cx.log.refusal("hello_refused", &[("why", &refusal)]);
    }
    answer(writing, refusal);
}

fn answer(writing: &Writing, refusal: Refusal) {
    // If the answer does not fit, the end of the connection shows the refusal.
    let _ = writing.try_write(&encode_answer(Err::<(), _>(refusal)));
}
