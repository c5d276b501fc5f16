//! The hash of texts that versions and processes of a program compare: the same in each build and on each machine.

/// Where a hash begins.
pub const HASH_START: u64 = 0xcbf2_9ce4_8422_2325;

/// FNV-1a of `text`, after what `start` is the hash of.
pub fn hash_text(start: u64, text: &str) -> u64 {
    text.bytes().fold(start, |hash, byte| (hash ^ u64::from(byte)).wrapping_mul(0x0100_0000_01b3))
}
