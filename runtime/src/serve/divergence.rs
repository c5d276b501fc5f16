//! Keeps a node of a service from serving once its state differs from that of the others.
//!
//! The verdict is stored in the [`Identity`] of the process, so it survives restarts and migrations, and ends with a replacement.

use super::Core;
use crate::control::is_draining;
use crate::log::Level;
use crate::net::Net;
use crate::rejoin::Identity;
use crate::status::IS_OUTVOTED;

/// The variable with which the operator lets nodes serve although they differ.
const OVERRIDE: &str = "SUKI_SERVE_DIVERGED";

fn is_overridden() -> bool {
    crate::environment::variable(OVERRIDE).is_some_and(|value| value == "1")
}

/// Returns whether a process may start with this identity. A migration needs its log, and lets no client reach it.
pub fn may_start(identity: &Identity) -> bool {
    !identity.has_diverged || is_draining() || is_overridden()
}

/// Clears the verdict of a process that starts to serve, which only the operator can have allowed.
pub fn start(identity: &mut Identity) {
    identity.has_diverged &= is_draining();
}

/// Ends the process in a maintenance round if it has been outvoted.
pub fn enforce(core: &Core, net: &mut Net) {
    if !IS_OUTVOTED.take() {
        return;
    }
    if is_overridden() {
        let why = format!("{OVERRIDE} is set, so its answers may differ from those of other nodes");
        return net.cx.log.once("diverged_but_serving", &[("why", &why)]);
    }
    if let Some(data) = core.options.data.as_deref().filter(|_| core.options.durable) {
        let name = core.plan.name(core.me);
        let mark = |identity: Identity| Identity { has_diverged: true, ..identity }.write(data, &name);
        if let Err(error) = Identity::read(data, &name).and_then(|found| found.map_or(Ok(()), mark)) {
            net.cx.log.line(Level::Warn, "identity_not_written", &[("why", &error)]);
        }
    }
    net.fail(Identity::DIVERGED.into());
}
