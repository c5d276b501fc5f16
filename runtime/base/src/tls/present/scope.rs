//! The deployment that a certificate is restricted to.

use crate::tls::{ACCEPT_UNSCOPED, SCOPE};

/// The peers that the owner of a certificate accepts.
#[derive(Clone, Debug)]
pub struct Scope {
    /// The scopes in its certificate. Without any, it accepts every certificate of its authority.
    own: Vec<String>,
    accepts_unscoped: bool,
}

impl Scope {
    /// Reads the scope from the URI names of the own certificate.
    pub fn of(names: &[String]) -> Self {
        Scope {
            own: names.iter().filter(|name| name.starts_with(SCOPE)).cloned().collect(),
            accepts_unscoped: names.iter().any(|name| name == ACCEPT_UNSCOPED),
        }
    }

    /// Returns whether a peer with these URI names belongs to the deployment.
    pub fn admits(&self, names: &[String]) -> bool {
        self.own.is_empty()
            || names.iter().any(|name| self.own.contains(name))
            || (self.accepts_unscoped && !names.iter().any(|name| name.starts_with(SCOPE)))
    }
}
