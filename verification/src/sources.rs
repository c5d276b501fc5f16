//! The place of each rule's check in this crate, for readers. No verdict depends on it.

use crate::algebra::Equality;

/// Returns the file or folder, from the root of the repository, that validates the uses of `rule`.
pub fn source_of_check(rule: &str) -> &'static str {
    match rule {
        _ if Equality::named(rule).is_ok() => "verification/src/algebra/",
        "combine-before-send" => "verification/src/combiner.rs",
        "fuse" => "verification/src/kernel/affinity.rs",
        "lock-keys" => "verification/src/locks.rs",
        "split-behind-barrier" => "verification/src/barrier.rs",
        "split-epoch" | "split-file" => "verification/src/scopes.rs",
        _ => "verification/src/conditions/",
    }
}
