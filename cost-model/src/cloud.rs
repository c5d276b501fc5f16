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

    /// Returns whether this provider names a whole region so, as in `us-east-1` on AWS or `us-east1` on Google Cloud.
    pub fn names_region(self, name: &str) -> bool {
        let stem = name.trim_end_matches(|digit: char| digit.is_ascii_digit());
        let words = Vec::from_iter(stem.split('-'));
        stem != name
            && match self {
                Provider::Aws => matches!(words[..], [country, _, .., ""] if country.len() == 2),
                Provider::Google => matches!(words[..], [_, direction] if direction.len() > 3),
            }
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_names_of_the_provider_are_regions() {
        let names =
            ["us-east-1", "us-gov-west-1", "europe-west4", "us-east-1a", "us-east1-b", "zone-1", "rack-a1", "az1"];
        let regions = |provider: Provider| Vec::from_iter(names.into_iter().filter(|name| provider.names_region(name)));
        assert_eq!(regions(Provider::Aws), ["us-east-1", "us-gov-west-1"]);
        assert_eq!(regions(Provider::Google), ["europe-west4"]);
    }
}
