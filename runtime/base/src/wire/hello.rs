//! The handshake at the start of a connection.
//!
//! The connecting side sends a [`Hello`], the other answers with a [`Welcome`]. Both have a fixed length, so that other
//! protocols are detected after a few bytes. Integers are little-endian.

use super::greeting::Greeting;
use crate::{ClientId, Place};

/// "suki" on the wire.
pub const MAGIC: [u8; 4] = *b"suki";
/// Must change with every change of the wire format.
pub const VERSION: u16 = 1;
/// Length of a [`Hello`].
pub const HELLO_BYTES: usize = 60;
/// Length of a [`Welcome`].
pub const WELCOME_BYTES: usize = 24;

/// The position of the kind in a hello.
const KIND_AT: usize = 6;
/// The kind of a peer's hello that a greeting follows. Earlier releases refuse it.
const GREETED: u8 = 4;
/// The kind of any other peer's hello.
const PEER: u8 = 2;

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
}

impl From {
    /// A check for a duplicate process. The process refuses it as a stranger if plan and place are its own.
    pub const PROBE: From = From::reserved(0);
    /// A request for the status of the process.
    pub const STATUS: From = From::reserved(1);
    /// Another program's lookup of ports.
    pub const LOOKUP: From = From::reserved(2);

    /// Returns a client of a role that no plan has.
    const fn reserved(number: u64) -> From {
        From::Client { role: u16::MAX, client: ClientId::new(number) }
    }

    /// The number on the wire. 0 were peers that counted control frames too.
    fn kind(&self) -> u8 {
        match self {
            From::Client { .. } => 1,
            From::Peer { .. } => PEER,
            From::Session { .. } => 3,
        }
    }
}

/// The answer to a [`Hello`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Welcome {
    /// The incarnation of the answering side. For a client: the terms of the connection.
    pub incarnation: u64,
    /// Bytes of the session that it has received. For a client without a session: 1 if clients of another identity have
    /// connected, else 0.
    pub received: u64,
}

/// The terms that a process announces to a client, in the place of its incarnation. Clients of earlier releases ignore that field.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Terms {
    /// The size limit of requests and replies: a whole number of MiB.
    pub message_bytes: usize,
    /// The number of sessions that the process had ended by force when this one began.
    pub generation: u32,
    /// Whether the process answers [`CONFIRM`](super::frame::CONFIRM). Earlier releases would close the connection.
    pub confirms: bool,
}

impl Terms {
    /// The top 24 bits: "ST" and the version of this layout.
    const MARKER: u64 = 0x53_54_01;
    /// The bit above the generation.
    const CONFIRMS: u32 = 1 << 31;

    /// Packs the terms into one word.
    pub fn encode(self) -> u64 {
        let low = self.generation & !Self::CONFIRMS | if self.confirms { Self::CONFIRMS } else { 0 };
        Self::MARKER << 40 | u64::from((self.message_bytes >> 20) as u8) << 32 | u64::from(low)
    }

    /// Reads the terms in a welcome. Processes of earlier releases announce none.
    pub fn of(welcome: Welcome) -> Option<Terms> {
        let bits = welcome.incarnation;
        let message_bytes = usize::from((bits >> 32) as u8) << 20;
        let generation = bits as u32 & !Self::CONFIRMS;
        let confirms = bits as u32 & Self::CONFIRMS != 0;
        (bits >> 40 == Self::MARKER).then_some(Terms { message_bytes, generation, confirms })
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
        out.put(&MAGIC).put(&VERSION.to_le_bytes());
        out.put(&[self.from.kind(), 0]).put(&self.plan.to_le_bytes()).place(self.to);
        match self.from {
            From::Peer { place, incarnation, met, received } => {
                out.place(place);
                out.put(&incarnation.to_le_bytes()).put(&met.to_le_bytes()).put(&received.to_le_bytes());
            }
            From::Client { role, client } => {
                out.put(&role.to_le_bytes()).put(&client.number().to_le_bytes());
            }
            From::Session { role, client, incarnation, received, acknowledged } => {
                out.put(&role.to_le_bytes()).put(&client.number().to_le_bytes());
                out.put(&incarnation.to_le_bytes()).put(&received.to_le_bytes()).put(&acknowledged.to_le_bytes());
            }
        }
        out.bytes
    }

    /// Encodes the hello of a peer, and the greeting that follows it if one of the two belongs to a `#[rejoin]` member.
    pub fn encode_with(&self, greeting: Option<Greeting>) -> Vec<u8> {
        let mut bytes = self.encode().to_vec();
        if let Some(greeting) = greeting {
            bytes[KIND_AT] = GREETED;
            bytes.extend(greeting.encode());
        }
        bytes
    }

    /// Decodes a hello of any kind, and returns whether a greeting follows it.
    pub fn decode_any(mut bytes: [u8; HELLO_BYTES]) -> Result<(Hello, bool), Refusal> {
        let is_greeted = bytes[KIND_AT] == GREETED;
        if is_greeted {
            bytes[KIND_AT] = PEER;
        }
        Ok((Hello::decode(&bytes)?, is_greeted))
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
            (PEER, 0) => From::Peer {
                place: input.place(),
                incarnation: u64::from_le_bytes(input.take()),
                met: u64::from_le_bytes(input.take()),
                received: u64::from_le_bytes(input.take()),
            },
            (1, 0) => From::Client {
                role: u16::from_le_bytes(input.take()),
                client: ClientId::new(u64::from_le_bytes(input.take())),
            },
            (3, 0) => From::Session {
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
pub fn encode_answer(answer: Result<Welcome, Refusal>) -> [u8; WELCOME_BYTES] {
    let mut out = Writer::<WELCOME_BYTES>::new();
    out.put(&MAGIC).put(&VERSION.to_le_bytes()).put(&[answer.err().map_or(0, Refusal::number), 0]);
    if let Ok(Welcome { incarnation, received }) = answer {
        out.put(&incarnation.to_le_bytes()).put(&received.to_le_bytes());
    }
    out.bytes
}

/// Decodes an answer.
///
/// # Errors
/// The refusal of the other side, or [`Refusal::Magic`] or [`Refusal::Version`] for bytes that are no answer.
pub fn decode_answer(bytes: &[u8; WELCOME_BYTES]) -> Result<Welcome, Refusal> {
    let mut input = Reader { bytes };
    head(&mut input)?;
    match input.take() {
        [0, 0] => {
            Ok(Welcome { incarnation: u64::from_le_bytes(input.take()), received: u64::from_le_bytes(input.take()) })
        }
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
