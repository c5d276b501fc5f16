//! Cloud providers and their machine types.

use serde::{Deserialize, Serialize};
use std::fmt;

/// The cloud in which the machines of a target are provisioned.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Cloud {
    /// The cloud provider.
    pub provider: Provider,
    /// The provider's name for the machine type.
    pub machine: String,
}

/// A cloud provider.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Provider {
    /// Google Cloud.
    Google,
    /// Amazon Web Services.
    Aws,
}

impl Provider {
    /// Returns whether `machine` looks like the name of one of this provider's machine types.
    pub fn has(self, machine: &str) -> bool {
        // Only AWS names contain a dot: compare `m6i.xlarge` with `n2-standard-4`.
        machine.contains('.') == (self == Provider::Aws)
    }
}

impl fmt::Display for Provider {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Provider::Google => "Google Cloud",
            Provider::Aws => "AWS",
        })
    }
}
