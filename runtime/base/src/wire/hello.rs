//! The handshake at the start of a connection.
//!
//! The connecting side sends a [`Hello`], the other sends an [`Answer`] or a [`Refusal`]. Both have a fixed length, so that other
//! protocols are detected after a few bytes. Integers are little-endian.

use crate::{ClientId, Place};

/// "suki" on the wire.
pub const MAGIC: [u8; 4] = *b"suki";
/// Must change with every change of the wire format.
pub const VERSION: u16 = 1;
/// Length of a [`Hello`].
pub const HELLO_BYTES: usize = 60;
/// Length of an [`Answer`].
pub const WELCOME_BYTES: usize = 24;

// The kinds of a hello. 0 were peers that counted control frames too.
const CLIENT: u8 = 1;
const PEER: u8 = 2;
const SESSION: u8 = 3;
const PEER_WITH_GREETING: u8 = 4;

/// The role with which a question is encoded as a client. No plan has it, and the client's number is the position in [`QUESTIONS`].
const QUESTION_ROLE: u16 = u16::MAX;
const QUESTIONS: [Question; 3] = [Question::Probe, Question::Status, Question::Lookup];

/// The message of the connecting side.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Hello {
    /// The hash of its plan; between processes, of all that both must have alike.
    pub plan: u64,
    /// The process that it connects to.
    pub to: Place,
    /// The sender.
    pub from: From,
}

/// The connecting side.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum From {
    /// A process of the program.
    Peer {
        /// The process.
        place: Place,
        /// Drawn at random at its start.
        incarnation: u64,
        /// The incarnation of the other side in earlier connections, 0 for none.
        met: u64,
        /// Bytes of the session that it has received; the other side continues after them.
        received: u64,
        /// Whether a [`Greeting`](super::greeting::Greeting) follows, because one of the two belongs to a `#[rejoin]` member.
        has_greeting: bool,
    },
    /// An external client. Messages to clients are not retransmitted.
    Client {
        /// The external location that it belongs to.
        role: u16,
        /// Its number.
        client: ClientId,
    },
    /// An external client with a session, which durable processes offer: messages are retransmitted both ways.
    Session {
        /// The external location that it belongs to.
        role: u16,
        /// Its number.
        client: ClientId,
        /// Drawn at random by the client for each session.
        incarnation: u64,
        /// Bytes of the session that it has received; the process continues after them.
        received: u64,
        /// Bytes of the session that the process has acknowledged.
        acknowledged: u64,
    },
    /// A caller that only asks a question, and sends no elements.
    Asker(Question),
}

/// The question of a [`From::Asker`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Question {
    /// A check for a duplicate process. The process refuses it as a stranger if plan and place are its own.
    Probe,
    /// A request for the [`Status`](crate::status::Status) of the process.
    Status,
    /// Another program's lookup of ports.
    Lookup,
}

/// The answer to an accepted [`Hello`], whose sender decides the type. Each has two words on the wire.
pub trait Answer {
    /// Encodes the answer.
    fn to_words(self) -> [u64; 2];
    /// Decodes the answer.
    fn from_words(words: [u64; 2]) -> Self;
}

/// An answer that only accepts the hello.
impl Answer for () {
    fn to_words(self) -> [u64; 2] {
        [0, 0]
    }

    fn from_words(_: [u64; 2]) {}
}

/// The answer to a process of the program.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PeerWelcome {
    /// The incarnation of the answering side.
    pub incarnation: u64,
    /// Bytes of the session that it has received.
    pub received: u64,
}

impl Answer for PeerWelcome {
    fn to_words(self) -> [u64; 2] {
        [self.incarnation, self.received]
    }

    fn from_words([incarnation, received]: [u64; 2]) -> Self {
        Self { incarnation, received }
    }
}

/// The answer to a client.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Welcome {
    /// The terms of the connection, if the process announces them.
    pub terms: Option<Terms>,
    /// Bytes of the session that the process has received. For a client without a session: 1 if clients of another identity have
    /// connected, else 0.
    pub received: u64,
}

/// The terms that a process announces to a client.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Terms {
    /// The size limit of requests and replies: a whole number of MiB.
    pub message_bytes: usize,
    /// The number of sessions that the process had ended by force when this one began.
    pub generation: u32,
    /// Whether the process answers [`CONFIRM`](super::frame::CONFIRM). Any other would close the connection.
    pub confirms: bool,
}

impl Terms {
    /// The top 24 bits: "ST" and the version of this layout.
    const MARKER: u64 = 0x53_54_01;
    /// The bit above the generation.
    const CONFIRMS: u32 = 1 << 31;

    fn encode(self) -> u64 {
        let low = self.generation & !Self::CONFIRMS | if self.confirms { Self::CONFIRMS } else { 0 };
        Self::MARKER << 40 | u64::from((self.message_bytes >> 20) as u8) << 32 | u64::from(low)
    }

    fn decode(bits: u64) -> Option<Terms> {
        let message_bytes = usize::from((bits >> 32) as u8) << 20;
        let generation = bits as u32 & !Self::CONFIRMS;
        let confirms = bits as u32 & Self::CONFIRMS != 0;
        (bits >> 40 == Self::MARKER).then_some(Terms { message_bytes, generation, confirms })
    }
}

impl Answer for Welcome {
    fn to_words(self) -> [u64; 2] {
        [self.terms.map_or(0, Terms::encode), self.received]
    }

    fn from_words([terms, received]: [u64; 2]) -> Self {
        Self { terms: Terms::decode(terms), received }
    }
}

/// Why a handshake is refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, thiserror::Error)]
pub enum Refusal {
    /// It is no handshake of this protocol.
    #[error("the peer uses a different protocol")]
    Magic,
    /// Another version of the protocol.
    #[error("the peer uses a different protocol version")]
    Version,
    /// Another plan, another executable of a program of services, or another service id.
    #[error("the two sides run different plans or executables, or belong to different services")]
    Plan,
    /// Another process was expected at this address.
    #[error("a different process was expected at this address")]
    Address,
    /// There is no such peer or client.
    #[error("the plan has no channel between the two sides")]
    Stranger,
    /// The process was connected with another incarnation, and its location cannot restart.
    #[error("the connecting process has restarted without its state")]
    Incarnation,
    /// It was declared failed.
    #[error("the connecting process has been declared crashed")]
    Fenced,
    /// It continues after bytes that were never sent.
    #[error("one side has no record of the session to resume: its data directory may be empty or out of date")]
    Resume,
    /// There are too many connections.
    #[error("there are too many connections")]
    Full,
    /// The process is stopping.
    #[error("the process is stopping")]
    Stopping,
    /// The process has certificates, and the other side has shown none.
    #[error("the connecting side presented no certificate: it needs `--tls`")]
    Plain,
    /// The certificate is that of another instance, or of no client.
    #[error("the connecting side presented the certificate of another instance")]
    Certificate,
    /// The TLS handshake has failed, so that there was no hello. It is only counted.
    #[error("a certificate is missing or not valid")]
    Handshake,
    /// The other side begins with a TLS handshake.
    #[error("the connecting side uses TLS, but the other was started without `--tls`")]
    Tls,
    /// The two have no session at this stage of a change of plans.
    #[error("the two sides are at different stages of a live migration")]
    Stage,
}

impl Refusal {
    /// All reasons; the number on the wire is the position plus one.
    pub const ALL: [Refusal; 15] = [
        Refusal::Magic,
        Refusal::Version,
        Refusal::Plan,
        Refusal::Address,
        Refusal::Stranger,
        Refusal::Incarnation,
        Refusal::Fenced,
        Refusal::Resume,
        Refusal::Full,
        Refusal::Stopping,
        Refusal::Plain,
        Refusal::Certificate,
        Refusal::Tls,
        Refusal::Handshake,
        Refusal::Stage,
    ];

    /// Whether somebody has to be given a certificate, or another one, before the answer is another.
    pub fn is_about_certificates(self) -> bool {
        matches!(self, Refusal::Plain | Refusal::Certificate | Refusal::Tls | Refusal::Handshake)
    }

    /// Whether the answer stays the same until somebody changes one of the two.
    pub fn lasts(self) -> bool {
        self.is_about_certificates() || matches!(self, Refusal::Magic | Refusal::Version | Refusal::Plan)
    }

    fn number(self) -> u8 {
        Self::ALL.iter().position(|one| *one == self).map_or(u8::MAX, |at| at as u8 + 1)
    }
}

impl Hello {
    /// Its bytes.
    pub fn encode(&self) -> [u8; HELLO_BYTES] {
        let mut out = Writer::new();
        let kind = match self.from {
            From::Peer { has_greeting: false, .. } => PEER,
            From::Peer { has_greeting: true, .. } => PEER_WITH_GREETING,
            From::Client { .. } | From::Asker(_) => CLIENT,
            From::Session { .. } => SESSION,
        };
        out.put(&MAGIC).put(&VERSION.to_le_bytes());
        out.put(&[kind, 0]).put(&self.plan.to_le_bytes()).place(self.to);
        match self.from {
            From::Peer { place, incarnation, met, received, .. } => {
                out.place(place);
                out.put(&incarnation.to_le_bytes()).put(&met.to_le_bytes()).put(&received.to_le_bytes());
            }
            From::Client { role, client } => {
                out.put(&role.to_le_bytes()).put(&client.number().to_le_bytes());
            }
            From::Asker(question) => {
                let number = QUESTIONS.iter().position(|it| *it == question).expect("all questions are listed") as u64;
                out.put(&QUESTION_ROLE.to_le_bytes()).put(&number.to_le_bytes());
            }
            From::Session { role, client, incarnation, received, acknowledged } => {
                out.put(&role.to_le_bytes()).put(&client.number().to_le_bytes());
                out.put(&incarnation.to_le_bytes()).put(&received.to_le_bytes()).put(&acknowledged.to_le_bytes());
            }
        }
        out.bytes
    }

    /// Decodes a handshake.
    ///
    /// # Errors
    /// [`Refusal::Magic`] for another protocol, [`Refusal::Version`] for another version.
    pub fn decode(bytes: &[u8; HELLO_BYTES]) -> Result<Hello, Refusal> {
        let mut input = Reader { bytes };
        head(&mut input)?;
        let [kind, zero] = input.take();
        let plan = u64::from_le_bytes(input.take());
        let to = input.place();
        let from = match (kind, zero) {
            (0, 0) => return Err(Refusal::Version),
            (PEER | PEER_WITH_GREETING, 0) => From::Peer {
                place: input.place(),
                incarnation: u64::from_le_bytes(input.take()),
                met: u64::from_le_bytes(input.take()),
                received: u64::from_le_bytes(input.take()),
                has_greeting: kind == PEER_WITH_GREETING,
            },
            (CLIENT, 0) => {
                let role = u16::from_le_bytes(input.take());
                let number = u64::from_le_bytes(input.take());
                match usize::try_from(number).ok().and_then(|number| QUESTIONS.get(number)) {
                    Some(question) if role == QUESTION_ROLE => From::Asker(*question),
                    _ => From::Client { role, client: ClientId::new(number) },
                }
            }
            (SESSION, 0) => From::Session {
                role: u16::from_le_bytes(input.take()),
                client: ClientId::new(u64::from_le_bytes(input.take())),
                incarnation: u64::from_le_bytes(input.take()),
                received: u64::from_le_bytes(input.take()),
                acknowledged: u64::from_le_bytes(input.take()),
            },
            _ => return Err(Refusal::Magic),
        };
        Ok(Hello { plan, to, from })
    }
}

/// Encodes an answer.
pub fn encode_answer(answer: Result<impl Answer, Refusal>) -> [u8; WELCOME_BYTES] {
    let mut out = Writer::<WELCOME_BYTES>::new();
    out.put(&MAGIC).put(&VERSION.to_le_bytes()).put(&[answer.as_ref().err().map_or(0, |refusal| refusal.number()), 0]);
    if let Ok([first, second]) = answer.map(Answer::to_words) {
        out.put(&first.to_le_bytes()).put(&second.to_le_bytes());
    }
    out.bytes
}

/// Decodes an answer.
///
/// # Errors
/// The refusal of the other side, or [`Refusal::Magic`] or [`Refusal::Version`] for bytes that are no answer.
pub fn decode_answer<A: Answer>(bytes: &[u8; WELCOME_BYTES]) -> Result<A, Refusal> {
    let mut input = Reader { bytes };
    head(&mut input)?;
    match input.take() {
        [0, 0] => Ok(A::from_words([input.take(), input.take()].map(u64::from_le_bytes))),
        [number, 0] => Err(Refusal::ALL.get(number as usize - 1).copied().unwrap_or(Refusal::Magic)),
        _ => Err(Refusal::Magic),
    }
}

fn head(input: &mut Reader<'_>) -> Result<(), Refusal> {
    match input.take() {
        MAGIC => {}
        // A handshake record of TLS.
        [22, 3, ..] => return Err(Refusal::Tls),
        _ => return Err(Refusal::Magic),
    }
    if u16::from_le_bytes(input.take()) != VERSION {
        return Err(Refusal::Version);
    }
    Ok(())
}

/// Fills a fixed number of bytes; the rest stays 0.
struct Writer<const N: usize> {
    bytes: [u8; N],
    at: usize,
}

impl<const N: usize> Writer<N> {
    fn new() -> Self {
        Writer { bytes: [0; N], at: 0 }
    }

    fn put(&mut self, bytes: &[u8]) -> &mut Self {
        self.bytes[self.at..self.at + bytes.len()].copy_from_slice(bytes);
        self.at += bytes.len();
        self
    }

    fn place(&mut self, place: Place) {
        self.put(&place.process.to_le_bytes()).put(&place.member.to_le_bytes()).put(&place.part.to_le_bytes());
    }
}

/// Takes fixed pieces from the front. There are always enough, since the layouts have fixed lengths.
struct Reader<'a> {
    bytes: &'a [u8],
}

impl Reader<'_> {
    fn take<const N: usize>(&mut self) -> [u8; N] {
        let (piece, rest) = self.bytes.split_first_chunk().expect("the layouts are shorter than the arrays");
        self.bytes = rest;
        *piece
    }

    fn place(&mut self) -> Place {
        Place {
            process: u16::from_le_bytes(self.take()),
            member: u32::from_le_bytes(self.take()),
            part: u32::from_le_bytes(self.take()),
        }
    }
}
