//! The variables and secrets that the user gives to processes and gateways.

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::collections::BTreeMap;

/// The environment of all containers that run the program.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Environment {
    /// Literal values by name. They override those of `secrets`.
    pub variables: BTreeMap<String, String>,
    /// The names of secrets, each of whose keys becomes a variable.
    pub secrets: Vec<String>,
}

impl Environment {
    /// The variables that a deployment sets itself.
    pub const RESERVED: [&str; 5] = ["SUKI_PROCESS", "SUKI_PLAN", "SUKI_SUCCESSOR", "PATH", "LD_LIBRARY_PATH"];

    pub(super) fn add_to(&self, container: &mut Value) {
        if !self.variables.is_empty() {
            // Kubernetes would expand `$(NAME)`, and reduce `$$` to `$`.
            let own =
                self.variables.iter().map(|(name, value)| json!({ "name": name, "value": value.replace('$', "$$") }));
            super::append(&mut container["env"], own);
        }
        if !self.secrets.is_empty() {
            let sources = self.secrets.iter().map(|name| json!({ "secretRef": { "name": name } }));
            super::append(&mut container["envFrom"], sources);
        }
    }
}
