//! A socket that the parent process listens at, and goes on to keep: whoever connects while nobody accepts waits, and is not refused.

use rustix::net::{RecvAncillaryBuffer, RecvAncillaryMessage, RecvFlags, recvmsg};
use std::io::{self, IoSliceMut};
use std::mem::MaybeUninit;
use std::net::TcpListener;

/// Takes the socket that the standard input brings, which is one end of a pair of Unix sockets.
///
/// # Errors
/// It brings none.
pub fn listener() -> io::Result<TcpListener> {
    let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(1))];
    let mut control = RecvAncillaryBuffer::new(&mut space);
    let mut byte = [0];
    recvmsg(io::stdin(), &mut [IoSliceMut::new(&mut byte)], &mut control, RecvFlags::empty())?;
    let sockets = control.drain().filter_map(|message| match message {
        RecvAncillaryMessage::ScmRights(sockets) => Some(sockets),
        _ => None,
    });
    let none = || io::Error::new(io::ErrorKind::NotFound, "no socket was received on standard input");
    sockets.flatten().next().map(TcpListener::from).ok_or_else(none)
}
