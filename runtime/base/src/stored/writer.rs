//! The identity of the code that wrote a file.
//!
//! The plan hash covers only the text of a plan. Another version of the compiler or of the runtime can turn the same text into
//! code that sends other bytes, encodes values differently, or assigns keys to other partitions.

use crate::route;
use serde::{Deserialize, Serialize};
use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;
use twox_hash::XxHash3_64;

const CODEC: &str = if cfg!(feature = "postcard") { "postcard" } else { "bincode" };

/// The length of the pieces in which an executable is hashed.
const PIECE_BYTES: u64 = 4_096;
/// The type and the owner of the ELF note that holds the build id. Linkers put it into the first piece.
const BUILD_ID: &[u8] = b"\x03\0\0\0GNU\0";

/// The properties of a build on which its files depend.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Writer {
    /// The fingerprint of the executable; none if it is unknown.
    pub executable: Option<u64>,
    /// The name of the codec of messages.
    pub codec: String,
    /// The fingerprint of the partition hash.
    pub partitioning: u64,
    /// Whether an overflow in the program's code is certain to have panicked. Releases up to 0.1.7 let it wrap.
    #[serde(default)]
    pub checks_overflow: bool,
}

impl Writer {
    /// Describes the running executable.
    pub fn current() -> Writer {
        Writer {
            executable: executable_fingerprint(),
            codec: CODEC.into(),
            partitioning: route::fingerprint(),
            checks_overflow: true,
        }
    }

    /// Describes the writer of a head in the first format, which records none. Such a head is itself encoded with the codec, so
    /// only a build with the same codec gets this far.
    pub fn unrecorded() -> Writer {
        Writer { executable: None, codec: CODEC.into(), partitioning: route::FIRST_FINGERPRINT, checks_overflow: false }
    }

    /// Checks that this build uses the same codec.
    ///
    /// # Errors
    /// Fails otherwise. No migration converts between codecs, because a state can contain encoded values and their hashes.
    pub fn check_codec(&self) -> Result<(), String> {
        if self.codec == CODEC {
            return Ok(());
        }
        Err(format!(
            "it was written with the codec {}, but this program uses {CODEC}. Build the program with the same codec: the \
             cargo feature `postcard` selects it",
            self.codec
        ))
    }
}

/// Returns the fingerprint of the running executable, if that can be read.
pub fn executable_fingerprint() -> Option<u64> {
    static EXECUTABLE: LazyLock<Option<u64>> = LazyLock::new(|| fingerprint(&own_executable()).ok());
    on_simulated_machine!(machine => return Some(machine.executable.get()));
    *EXECUTABLE
}

/// Returns the path of the running executable. On Linux it stays valid if the file is replaced.
pub fn own_executable() -> PathBuf {
    let own = Path::new("/proc/self/exe");
    if own.exists() { own.into() } else { std::env::current_exe().unwrap_or_default() }
}

/// Hashes an executable. A build id stands for everything that was linked, so that only the two ends of the file are read:
/// hashing all of an unoptimized build would delay each start by seconds.
fn fingerprint(path: &Path) -> io::Result<u64> {
    let file = File::open(path)?;
    let length = file.metadata()?.len();
    let piece = |at: u64| {
        let mut bytes = vec![0; (length - at).min(PIECE_BYTES) as usize];
        file.read_exact_at(&mut bytes, at).map(|()| bytes)
    };
    let add = |hash: u64, at: u64| Ok(XxHash3_64::oneshot_with_seed(hash, &piece(at)?));
    if piece(0)?.windows(BUILD_ID.len()).any(|bytes| bytes == BUILD_ID) {
        [0, length.saturating_sub(PIECE_BYTES)].into_iter().try_fold(length, add)
    } else {
        (0..length).step_by(PIECE_BYTES as usize).try_fold(length, add)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn executables_differ_by_build_id_or_else_by_any_byte() {
        let temporary = tempfile::tempdir().expect("a temporary directory");
        let path = temporary.path().join("executable");
        let of = |start: &[u8], changed: usize| {
            let mut bytes = [start, &[0; 20_000]].concat();
            bytes[changed] ^= 1;
            std::fs::write(&path, bytes).expect("it can be written");
            fingerprint(&path).expect("it can be read")
        };
        assert_eq!(of(BUILD_ID, 10), of(BUILD_ID, 10));
        assert_ne!(of(BUILD_ID, 10), of(BUILD_ID, 11));
        assert_ne!(of(BUILD_ID, 20_000), of(BUILD_ID, 20_001));
        assert_ne!(of(b"", 10_000), of(b"", 10_001));
    }
}
