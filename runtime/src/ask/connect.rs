//! The task of an `ask`: it finds the callee, compares the ports, and begins or resumes the sessions, again after each break.

use super::exchange::Shared;
use super::interface::{Contract, Endpoint, Interface};
use super::ledger::{Event, Link, Session};
use super::lookup::{self, Found};
use super::transfer::{self, Connections};
use crate::handshake::{self, Greeted};
use crate::ids::random_id;
use crate::limits::{ASK_OUTDATED_MS_MAX, ASK_REDIAL_MS, ASK_SILENT_MS, HELLO_MS_MAX};
use crate::log::Level;
use crate::process::Core;
use crate::transport::{Reading, Writing};
use crate::wire::hello::{From, Hello, Refusal, Welcome};
use crate::{ClientId, Membership};
use std::io;
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::time::Duration;
use tokio::time::{Instant, sleep, timeout, timeout_at};

/// The reason why the task has no connections.
#[derive(Debug)]
pub(super) enum Break {
    /// The callee cannot be reached for now.
    Away(String),
    /// One side has to be changed. Requests wait for that.
    Mismatch(String),
    /// The sessions cannot continue.
    Lost(String),
}

/// The addresses of a callee, and the certificate for it.
struct Access<'a> {
    target: &'a [String; 3],
    path: PathBuf,
    processes: handshake::Access,
}

impl<'a> Access<'a> {
    fn read(target: &'a [String; 3]) -> Result<Self, Break> {
        let callee = &target[0];
        let [variable, tls] = super::variables(callee);
        let path = crate::environment::variable(&variable).map_or_else(|| PathBuf::from(callee), PathBuf::from);
        let membership = Membership::read(&path).map_err(|error| {
            Break::Away(format!(
                "{error}; start it with `--serve {}`, or set {variable} to its addresses",
                path.display()
            ))
        })?;
        let folder = crate::environment::variable(&tls);
        let processes = handshake::Access::new(callee, membership, folder.as_ref().map(Path::new));
        Ok(Access { target, path, processes: processes.map_err(|error| Break::Mismatch(error.to_string()))? })
    }

    async fn greet(&self, process: &str, hello: Hello) -> Result<Greeted, Break> {
        self.processes.greet(process, hello).await.map_err(|error| away(process, &error))
    }

    /// Gets the contract from one process. The connection stays open for routing.
    async fn look_up(&self, process: &str) -> Result<(Contract, Reading, Writing), Break> {
        let (mut reading, writing, answer) = self.greet(process, lookup::HELLO).await?;
        answer.map_err(|refusal| match refusal {
            Refusal::Plan => Break::Mismatch(format!("{process} was built by a release without `ask`; upgrade it")),
            refusal => refused(process, refusal),
        })?;
        let found = async {
            lookup::write(&writing, &[&self.target[1], &self.target[2]]).await?;
            lookup::read::<Found>(&mut reading).await
        };
        let found = timeout(Duration::from_millis(HELLO_MS_MAX), found).await.unwrap_or_else(|late| Err(late.into()));
        let found = found.map_err(|error| away(process, &error))?;
        if found.program != self.target[0] || found.process != process {
            let (path, other, program) = (self.path.display(), found.process, found.program);
            return Err(Break::Mismatch(format!("{path} leads to {other} of the program `{program}`")));
        }
        match found.contract {
            Ok(contract) if contract.is_well_formed() => Ok((contract, reading, writing)),
            Ok(_) => Err(Break::Mismatch(format!("{process} has sent an invalid description of its ports"))),
            Err(why) => Err(Break::Mismatch(why)),
        }
    }

    /// Gets the contract from any process, since addresses may be left from an earlier plan.
    async fn contract(&self) -> Result<Contract, Break> {
        let mut why = Break::Away(format!("{} has no addresses, so it has not started", self.path.display()));
        for process in self.processes.membership.names() {
            match self.look_up(&process).await {
                Ok((contract, ..)) => return Ok(contract),
                Err(error) if !matches!(why, Break::Mismatch(_)) => why = error,
                Err(_) => {}
            }
        }
        Err(why)
    }

    /// Begins or resumes the session with one process. Returns no welcome if the process is not durable.
    async fn link(&self, session: &Session, index: usize, is_new: bool) -> Result<Linked, Break> {
        let (Session { contract, client, incarnation, .. }, link) = (session, &session.links[index]);
        let endpoint @ Endpoint { name, root, .. } = &contract.endpoints[index];
        let (role, client, Link { received, acknowledged, .. }) = (contract.role, *client, link);
        let from =
            From::Session { role, client, incarnation: *incarnation, received: *received, acknowledged: *acknowledged };
        let hello = Hello { plan: contract.plan, to: endpoint.place(), from };
        let root = if is_new { name } else { root };
        let mut greeted = self.processes.resume(name, root, hello).await.map_err(|error| away(name, &error));
        let is_durable = !(is_new && matches!(greeted, Ok((_, _, Err(Refusal::Stranger)))));
        if !is_durable {
            greeted = self.greet(name, Hello { from: From::Client { role, client }, ..hello }).await;
        }
        match greeted? {
            (reading, writing, Ok(welcome)) => Ok(Linked { reading, writing, welcome, is_durable }),
            (.., Err(Refusal::Resume | Refusal::Stranger)) if !is_new => Err(forgotten(name)),
            (.., Err(refusal)) => Err(refused(name, refusal)),
        }
    }
}

/// A connection that carries a session.
struct Linked {
    reading: Reading,
    writing: Writing,
    welcome: Welcome,
    is_durable: bool,
}

fn away(process: &str, error: &io::Error) -> Break {
    Break::Away(format!("{process}: {error}"))
}

fn refused(process: &str, refusal: Refusal) -> Break {
    let why = format!("{process} refuses the connection: {refusal}");
    if refusal.is_about_certificates() { Break::Mismatch(why) } else { Break::Away(why) }
}

fn forgotten(process: &str) -> Break {
    Break::Lost(format!("{process} no longer has the session"))
}

/// The task of one operator.
pub(super) struct Task {
    pub core: Rc<Core>,
    pub shared: Rc<Shared>,
    /// The callee, its input and its output.
    pub target: [String; 3],
}

/// The state of the task between two attempts to connect.
#[derive(Default)]
struct Attempts {
    /// The identity for the next sessions. Failed attempts share it, so that they leave one session at each process.
    identity: Option<(ClientId, u64)>,
    /// The time at which the sessions end, because they belong to an earlier plan.
    deadline: Option<Instant>,
    /// The start of the last connections, until their end has been handled.
    connected: Option<Instant>,
    reported: Option<String>,
}

impl Task {
    pub async fn run(self) {
        let (mut attempts, mut away_since, mut pause_ms) = (Attempts::default(), Instant::now(), ASK_REDIAL_MS.0);
        loop {
            let ended = match self.connect(&mut attempts).await {
                Ok(connections) => self.transfer(connections, &mut attempts).await,
                Err(why) => why,
            };
            self.shared.close();
            if let Some(connected) = attempts.connected.take() {
                away_since = Instant::now();
                if connected.elapsed() > Duration::from_millis(ASK_REDIAL_MS.1) {
                    pause_ms = ASK_REDIAL_MS.0;
                }
            }
            match ended {
                Break::Away(_) if away_since.elapsed() < Duration::from_millis(ASK_SILENT_MS) => {}
                Break::Away(why) | Break::Mismatch(why) => {
                    if attempts.reported.as_ref() != Some(&why) {
                        self.log(Level::Warn, "cannot_ask", &why);
                        attempts.reported = Some(why);
                    }
                }
                Break::Lost(why) => {
                    if self.in_flight() > 0 {
                        self.log(Level::Warn, "ask_undecided", &why);
                    }
                    self.shared.post(Event::Lost);
                    attempts.deadline = None;
                }
            }
            sleep(Duration::from_millis(pause_ms)).await;
            pause_ms = (2 * pause_ms).min(ASK_REDIAL_MS.1);
            self.shared.drained().await;
        }
    }

    pub fn log(&self, level: Level, event: &str, why: &str) {
        let why = format!("`{}`: {why}", self.target[0]);
        self.core.net.borrow().cx.log.line(level, event, &[("why", &why)]);
    }

    fn in_flight(&self) -> usize {
        self.shared.mailbox.borrow().in_flight
    }

    /// Puts all turns so far on disk. Until the next `await`, the ledger has only what a crash would preserve.
    pub fn commit(&self) -> Result<(), Break> {
        let mut net = self.core.net.borrow_mut();
        while net.turns_written(true) {
            crate::durable::write_turns(&mut net, false);
        }
        net.cx.ended.as_ref().map_or(Ok(()), |why| Err(Break::Away(why.to_string())))
    }

    /// Compares the types of the callee's ports with those of the operator.
    fn check(&self, contract: &Contract) -> Result<(), Break> {
        if contract.is_postcard != cfg!(feature = "postcard") {
            return Err(Break::Mismatch("only one of the two programs was built with the feature `postcard`".into()));
        }
        let interface = Interface::parse(self.core.node.borrow().interface());
        for ask in interface.asks.iter().filter(|ask| ask.target == self.target) {
            for (at, kind) in ["input", "output"].into_iter().enumerate() {
                let (port, found, expected) = (&self.target[at + 1], &contract.shapes[at], &ask.shapes[at]);
                if found != expected {
                    let why = format!("its {kind} `{port}` has the type `{found}`, but `ask` has `{expected}`");
                    return Err(Break::Mismatch(format!("{why}; declare the same fields in both programs")));
                }
            }
        }
        Ok(())
    }

    /// Connects to all processes of the session, which begins here if there is none. The mailbox has no events at the start.
    async fn connect(&self, attempts: &mut Attempts) -> Result<Connections, Break> {
        let is_volatile = |session: &Session| session.links.iter().any(|link| link.generation.is_none());
        if self.shared.ledger.borrow().session.as_ref().is_some_and(is_volatile) {
            return Err(Break::Lost("the connection has ended, and the program is not durable".into()));
        }
        let access = Access::read(&self.target)?;
        let contract = access.contract().await?;
        self.check(&contract)?;
        self.commit()?;
        let stored = self.shared.ledger.borrow().session.clone();
        let is_new = stored.is_none();
        let mut session = stored.unwrap_or_else(|| {
            let (client, incarnation) = *attempts.identity.get_or_insert((ClientId::draw_for_asker(), random_id()));
            let links = vec![Link::default(); contract.endpoints.len()];
            Session { contract: contract.clone(), client, incarnation, links }
        });
        if session.contract == contract {
            attempts.deadline = None;
        } else {
            let deadline =
                *attempts.deadline.get_or_insert(Instant::now() + Duration::from_millis(ASK_OUTDATED_MS_MAX));
            let has_same_ports =
                session.contract.target == contract.target && session.contract.shapes == contract.shapes;
            if !has_same_ports || self.in_flight() == 0 || Instant::now() >= deadline {
                return Err(outdated());
            }
        }
        // Every process is greeted even if another is down, so that its session does not expire meanwhile.
        let mut linked = Vec::new();
        for index in 0..session.links.len() {
            linked.push(access.link(&session, index, is_new).await);
        }
        let linked = linked.into_iter().collect::<Result<Vec<Linked>, Break>>()?;
        let mut connections = Connections { links: Vec::new(), routers: Vec::new(), message_bytes: usize::MAX };
        for (index, Linked { reading, writing, welcome, is_durable }) in linked.into_iter().enumerate() {
            let (link, terms) = (&mut session.links[index], welcome.terms);
            if is_new {
                link.generation = terms.filter(|_| is_durable).map(|terms| terms.generation);
            } else if !link.can_resume(welcome, self.in_flight() > 0) {
                return Err(forgotten(&session.contract.endpoints[index].name));
            }
            connections.message_bytes = connections.message_bytes.min(terms.map_or(0, |terms| terms.message_bytes));
            connections.links.push((reading, writing, if is_new { 0 } else { welcome.received }));
        }
        for inlet in &contract.inlets {
            let root = &contract.endpoints[inlet.parts[0]].root;
            connections.routers.push(match inlet.parts.len() {
                1 => None,
                _ => match access.look_up(root).await? {
                    (same, reading, writing) if same == contract => Some((reading, writing)),
                    _ => return Err(Break::Away(format!("{root} runs another plan than the other processes"))),
                },
            });
        }
        if is_new {
            attempts.identity = None;
            self.shared.post(Event::Opened(Box::new(session)));
            self.shared.drained().await;
        }
        Ok(connections)
    }

    /// Uses the connections until one breaks. A session of an earlier plan takes no new requests, and ends after its last reply.
    async fn transfer(&self, connections: Connections, attempts: &mut Attempts) -> Break {
        attempts.connected = Some(Instant::now());
        if attempts.reported.take().is_some() {
            self.log(Level::Info, "ask_connected", "it can be asked now");
        }
        match attempts.deadline {
            Some(deadline) => {
                timeout_at(deadline, transfer::run(self, connections, true)).await.unwrap_or_else(|_| outdated())
            }
            None => transfer::run(self, connections, false).await,
        }
    }
}

pub(super) fn outdated() -> Break {
    Break::Lost("the session belongs to an earlier plan or version".into())
}
