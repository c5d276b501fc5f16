//! Finds out whether the same process is running already, at the address that it has announced, and whether that address is
//! still free.

use crate::exposure::Protection;
use crate::limits::ALONE_MS_MAX;
use crate::tls::{Tls, connect, is_refusal};
use crate::transport::Listener;
use crate::wire::hello::{From, Hello, Question, Refusal, WELCOME_BYTES, decode_answer};
use crate::{Address, Membership, Place, Plan, ServeError};
use std::io::ErrorKind;
use std::time::Duration;
use tokio::io::AsyncReadExt;
use tokio::time::timeout;

/// Listens where this process did before. If another program has taken the port since, it listens at another one.
///
/// # Errors
/// The address cannot be bound.
pub async fn listen_again(
    plan: &Plan,
    me: Place,
    membership: &Membership,
    tls: Option<&Tls>,
    before: &Address,
    protection: Protection,
) -> Result<(Listener, Address), ServeError> {
    let host = match (before, membership) {
        (Address::Tcp(address), Membership::Directory(_)) => address.rsplit_once(':').map(|(host, _)| host),
        _ => None,
    };
    match (super::listen(before, protection).await, host) {
        (Err(ServeError::Listen { error, .. }), Some(host))
            if error.kind() == ErrorKind::AddrInUse
                && !membership.is_held(plan, me)
                && !is_same(asked(plan, me, tls, before).await) =>
        {
            super::listen(&Address::Tcp(format!("{host}:0")), protection).await
        }
        (listening, _) => listening,
    }
}

/// Refuses to start beside another process of the same member and part, whose address would be replaced by `own`.
///
/// # Errors
/// [`ServeError::Running`], or the membership cannot be read.
pub async fn check(
    plan: &Plan,
    me: Place,
    membership: &Membership,
    tls: Option<&Tls>,
    own: &Address,
) -> Result<(), ServeError> {
    // A file with addresses is not written by processes.
    let Membership::Directory(_) = membership else { return Ok(()) };
    let Ok(Some(address)) = membership.address(plan, me) else { return Ok(()) };
    let is_running = address != *own
        && match asked(plan, me, tls, &address).await {
            // Another program has a process of this name, or has got the address since.
            Some(Refusal::Plan | Refusal::Plain | Refusal::Tls) => membership.is_held(plan, me),
            answer => is_same(answer),
        };
    if is_running { Err(ServeError::Running { name: plan.name(me), address }) } else { Ok(()) }
}

/// What is answered at `address` to a client that this process would refuse as a stranger. None: nothing, or not in time.
async fn asked(plan: &Plan, me: Place, tls: Option<&Tls>, address: &Address) -> Option<Refusal> {
    timeout(Duration::from_millis(ALONE_MS_MAX), refusal(plan, me, tls, address)).await.ok()?
}

/// Whether the same process has answered: it knows no such client, or it knows one that shows this process's certificate.
fn is_same(answer: Option<Refusal>) -> bool {
    matches!(answer, Some(Refusal::Stranger | Refusal::Certificate))
}

async fn refusal(plan: &Plan, me: Place, tls: Option<&Tls>, address: &Address) -> Option<Refusal> {
    let (mut reading, writing) = match connect(tls, plan, me, address).await {
        Ok(halves) => halves,
        // It may be the same process with other certificates.
        Err(error) => return is_refusal(&error).then_some(Refusal::Plan),
    };
    let hello = Hello { plan: plan.hash, to: me, from: From::Asker(Question::Probe) };
    let mut answer = [0; WELCOME_BYTES];
    writing.write_all(&hello.encode()).await.ok()?;
    reading.read_exact(&mut answer).await.ok()?;
    decode_answer::<()>(&answer).err()
}
