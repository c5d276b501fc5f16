//! The lookup protocol, by which an asker learns what a generated client has compiled in: the ports and the routes of a plan.
//!
//! After a handshake for a reserved role, the asker sends the names of two ports, and gets their contract. It may then send
//! requests, and gets the partition of each. Lookups have no effect, so they can be repeated. Each message is a length of four
//! bytes and its content in bincode.

use super::interface::{Contract, Interface};
use super::ledger::Payload;
use crate::limits::{ASK_WINDOW_BYTES, FRAME_BYTES_MAX, HELLO_MS_MAX, READ_BYTES_MAX};
use crate::process::Core;
use crate::tls::Guest;
use crate::transport::{Reading, Watched, Writing};
use crate::wire::hello::{From, Hello, Question, Refusal, encode_answer};
use crate::wire::{Bincode, Codec};
use crate::{ClientId, Place, Sender, poison};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::io;
use std::time::Duration;
use tokio::io::AsyncReadExt;
use tokio::time::timeout;

/// The handshake of a lookup. It has the version of this protocol in place of the hash of a plan.
pub(crate) const HELLO: Hello =
    Hello { plan: 1, to: Place { process: 0, member: 0, part: 0 }, from: From::Asker(Question::Lookup) };

/// The longest time for the content of a message.
const CONTENT_TIME_MAX: Duration = Duration::from_secs(60);

/// The response to the names of two ports.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Found {
    pub program: String,
    pub process: String,
    pub contract: Result<Contract, String>,
}

/// The client, the channel and the encoded requests whose partitions are wanted.
pub(super) type Routing = (ClientId, u16, Vec<Payload>);

/// Writes one message.
pub(super) async fn write(writing: &Writing, message: &impl Serialize) -> io::Result<()> {
    let mut bytes = vec![0; 4];
    Bincode::encode(message, &mut bytes).map_err(io::Error::other)?;
    let length = u32::try_from(bytes.len() - 4).map_err(io::Error::other)?;
    bytes[..4].copy_from_slice(&length.to_le_bytes());
    writing.write_all(&bytes).await
}

/// Reads one short message.
pub(super) async fn read<T: DeserializeOwned>(reading: &mut Reading) -> io::Result<T> {
    let mut reading = Watched::new(reading);
    let length = reading.read_u32_le().await?;
    read_content(&mut reading, length, FRAME_BYTES_MAX).await
}

async fn read_content<T: DeserializeOwned>(reading: &mut Watched<'_>, length: u32, bytes_max: usize) -> io::Result<T> {
    if length as usize > bytes_max {
        return Err(io::Error::other("a lookup message is too long"));
    }
    let (mut content, mut bytes) = (reading.take(length.into()), Vec::new());
    timeout(CONTENT_TIME_MAX, content.read_to_end(&mut bytes)).await??;
    Bincode::decode(&bytes).map_err(io::Error::other)
}

/// Answers the lookups on a connection until it ends, or until a message is invalid.
pub(crate) async fn serve(core: &Core, hello: &Hello, guest: &Guest, halves: (Reading, Writing)) -> io::Result<()> {
    let (mut reading, writing) = halves;
    let mut reading = Watched::new(&mut reading);
    let permit = guest.check(core.plan, &hello.from).and_then(|()| match hello.plan == HELLO.plan {
        true => core.lookups.try_acquire().map_err(|_| Refusal::Full),
        false => Err(Refusal::Version),
    });
    let welcome = permit.as_ref().map(|_| ()).map_err(|refusal| *refusal);
    writing.write_all(&encode_answer(welcome)).await?;
    let _permit = permit.map_err(io::Error::other)?;
    let names = async {
        let length = reading.read_u32_le().await?;
        read_content::<[String; 2]>(&mut reading, length, READ_BYTES_MAX).await
    };
    let [input, output] = timeout(Duration::from_millis(HELLO_MS_MAX), names).await??;
    let contract = Interface::parse(core.node.borrow().interface()).contract(core.plan, &input, &output);
    let channels: Vec<u16> = contract.iter().flat_map(|it| &it.inlets).map(|inlet| inlet.channel).collect();
    write(&writing, &Found { program: core.plan.program.into(), process: core.plan.name(core.me), contract }).await?;
    loop {
        let length = reading.read_u32_le().await?;
        let _upload = if length as usize > READ_BYTES_MAX { core.uploads.acquire().await.ok() } else { None };
        let bytes_max = 2 * ASK_WINDOW_BYTES + core.options.message_bytes();
        let (client, channel, requests): Routing = read_content(&mut reading, length, bytes_max).await?;
        if !channels.contains(&channel) {
            return Err(io::Error::other("the channel belongs to another port"));
        }
        let part =
            |it: &Payload| poison::catch(|| core.node.borrow().part(channel, Sender::Client(client), &it.0))?.ok();
        write(&writing, &requests.iter().map(part).collect::<Vec<Option<u32>>>()).await?;
    }
}
