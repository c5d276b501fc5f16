//! Planning on behalf of a command: builds requests for `suki-driver` from flags, explains failures, and rechecks stored plans.

pub mod caveats;
pub mod local;
pub mod printed;
pub mod recheck;
mod refused;
pub mod request;
