//! The handshake of all clients: applications, the load driver and `ask`.

use crate::tls::{Tls, TlsError, client_name, connect_named, instance_name};
use crate::transport::{Reading, Writing};
use crate::wire::hello::{Answer, From, Hello, Refusal, WELCOME_BYTES, Welcome, decode_answer};
use crate::{Membership, Place, Plan};
use std::io;
use std::path::Path;
use std::time::Duration;
use tokio::io::AsyncReadExt;
use tokio::time::timeout;

/// A connection with what the process has answered to the handshake.
pub type Greeted<A = Welcome> = (Reading, Writing, Result<A, Refusal>);

/// How the processes of a program are reached.
pub struct Access {
    program: String,
    /// The addresses of all processes.
    pub membership: Membership,
    tls: Option<Tls>,
}

impl Access {
    /// With the certificates in the folder `tls`, if there is one.
    pub fn new(program: &str, membership: Membership, tls: Option<&Path>) -> Result<Access, TlsError> {
        let tls = tls.map(|folder| Tls::open(folder, client_name(program))).transpose()?;
        Ok(Access { program: program.into(), membership, tls })
    }

    /// Checks whether the address of `place` can be known. The list of a client may omit the processes that it does not call.
    pub fn may_know(&self, plan: &Plan, place: Place) -> bool {
        self.membership.address(plan, place).is_ok()
    }

    /// Connects to `process`, sends `hello`, and reads the answer.
    pub async fn greet<A: Answer>(&self, process: &str, hello: Hello) -> io::Result<Greeted<A>> {
        let address = self.membership.address_of(process).map_err(io::Error::other)?;
        let address = address.ok_or_else(|| io::Error::other(format!("{process} has not started yet")))?;
        // The old certificates may still be good.
        let _ = self.tls.as_ref().map(Tls::refresh);
        let patience = Duration::from_millis(crate::limits::HELLO_MS_MAX);
        let name = || instance_name(&self.program, process);
        let (mut reading, writing) = timeout(patience, connect_named(self.tls.as_ref(), name, &address)).await??;
        writing.write_all(&hello.encode()).await?;
        let mut answer = [0; WELCOME_BYTES];
        timeout(patience, reading.read_exact(&mut answer)).await??;
        Ok((reading, writing, decode_answer(&answer)))
    }

    /// Greets `process`, or its `root` process if it is gone. After a change of plan, that continues the sessions of former helpers.
    pub async fn resume<A: Answer>(&self, process: &str, root: &str, hello: Hello) -> io::Result<Greeted<A>> {
        let greeted = self.greet(process, hello).await;
        if root == process || !matches!(greeted, Err(_) | Ok((_, _, Err(Refusal::Plan | Refusal::Address)))) {
            return greeted;
        }
        let instead = self.greet(root, hello).await;
        if matches!(instead, Ok((_, _, Ok(_) | Err(Refusal::Resume)))) { instead } else { greeted }
    }
}

/// Connects to a process of `plan` and introduces a client.
pub async fn greet<A: Answer>(plan: &Plan, access: &Access, to: Place, from: From) -> io::Result<Greeted<A>> {
    let root = if matches!(from, From::Session { .. }) { plan.root_of(to) } else { to };
    access.resume(&plan.name(to), &plan.name(root), Hello { plan: plan.hash, to, from }).await
}
