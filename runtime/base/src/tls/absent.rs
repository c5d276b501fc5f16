//! The same without the feature `tls`: there are no certificates, and nothing here is ever called.

use super::{Door, Guest, Reading, TlsError, Writing};
use std::io;
use std::path::Path;
use tokio::net::tcp::{OwnedReadHalf, OwnedWriteHalf};

/// The certificates of a process or client.
#[derive(Debug)]
pub enum Tls {}

impl Tls {
    pub fn open(_: &Path, _: String) -> Result<Tls, TlsError> {
        Err(TlsError::Absent)
    }

    pub fn refresh(&self) -> Result<bool, TlsError> {
        match *self {}
    }

    pub fn expiry_s(&self) -> u64 {
        match *self {}
    }

    pub fn warning(&self) -> Option<String> {
        match *self {}
    }

    pub(super) async fn connect(
        &self,
        _: OwnedReadHalf,
        _: OwnedWriteHalf,
        _: &str,
        _: String,
    ) -> io::Result<(Reading, Writing)> {
        match *self {}
    }

    pub(super) async fn accept(
        &self,
        _: OwnedReadHalf,
        _: OwnedWriteHalf,
        _: Door,
    ) -> io::Result<(Reading, Writing, Guest)> {
        match *self {}
    }
}
