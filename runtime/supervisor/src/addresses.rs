//! The file through which a command that knows only the data directory finds the processes of a running service.

use crate::members::request::MEMBER_REQUESTS;
use crate::{IoContext, Result, RunDirectory};
use std::ffi::OsString;
use std::os::unix::ffi::{OsStrExt, OsStringExt};
use std::path::{Path, PathBuf};
use suki_runtime_base::file_lock::is_locked;

/// The file with the path of the address directory. Its digit is the version of the format.
const FILE: &str = "addresses1";

/// Writes the file, if the run has a data directory. The inbox for requests about members must be open.
pub(crate) fn publish(dir: &RunDirectory) -> Result<()> {
    if !dir.is_durable() {
        return Ok(());
    }
    let path = dir.data().join(MEMBER_REQUESTS).join(FILE);
    std::fs::write(&path, dir.addresses().as_os_str().as_bytes()).context("write", &path)
}

/// Returns the address directory of the service on the data directory `path`, or `None` if it is stopped. Any other path is returned as it is.
pub fn resolve(path: &Path) -> Option<PathBuf> {
    let Ok(stored) = std::fs::read(path.join(MEMBER_REQUESTS).join(FILE)) else { return Some(path.into()) };
    // The file in a stopped or copied data directory may lead to another service.
    is_locked(&path.join(MEMBER_REQUESTS)).then(|| OsString::from_vec(stored).into())
}
