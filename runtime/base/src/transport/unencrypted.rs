//! The types of encrypted connections without the feature `tls`. They have no values.

use std::io;
use std::task::{Context, Poll};
use tokio::io::ReadBuf;
use tokio::net::TcpStream;

/// The reading half of a connection.
#[derive(Debug)]
pub enum Reading {}

/// The writing half of a connection.
#[derive(Debug)]
pub enum Writing {}

impl Reading {
    pub(crate) fn socket(&self) -> &TcpStream {
        match *self {}
    }

    pub(crate) fn poll_read(&mut self, _: &mut Context<'_>, _: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        match *self {}
    }
}

impl Writing {
    pub(crate) fn socket(&self) -> &TcpStream {
        match *self {}
    }

    pub(crate) fn try_write(&self, _: &[io::IoSlice<'_>]) -> io::Result<usize> {
        match *self {}
    }

    pub(crate) async fn writable(&self) -> io::Result<()> {
        match *self {}
    }
}
