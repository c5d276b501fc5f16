//! Keeps a node of a service from serving once its state differs from that of the others.
//!
//! The verdict is stored in the [`Identity`] of the process, so it survives restarts and migrations, and ends with a replacement.
//! Differences are stored there before any verdict. A backup could not find them itself, because its replay runs the calls again.

use super::Core;
use crate::control::is_draining;
use crate::net::Net;
use crate::rejoin::Identity;
use crate::status::{DIFFERS_FROM, IS_OUTVOTED};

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
    identity.differs_from = 0;
}

/// Stores the known differences in a maintenance round, and ends the process if it has been outvoted.
pub fn enforce(core: &Core, net: &mut Net) {
    let [differs_from, stored] = DIFFERS_FROM.get();
    if differs_from != stored && store(core, net, |identity| identity.differs_from = differs_from) {
        DIFFERS_FROM.set([differs_from; 2]);
    }
    if !IS_OUTVOTED.take() {
        return;
    }
    if is_overridden() {
        let why = format!("{OVERRIDE} is set, so its answers may differ from those of other nodes");
        return net.cx.log.once("diverged_but_serving", &[("why", &why)]);
    }
    store(core, net, |identity| identity.has_diverged = true);
    net.fail(Identity::DIVERGED.into());
}

/// Changes the identity of the process, if it has one. Returns false after an error.
fn store(core: &Core, net: &mut Net, change: impl FnOnce(&mut Identity)) -> bool {
    let Some(data) = core.options.data.as_deref().filter(|_| core.options.durable) else { return true };
    let name = core.plan.name(core.me);
    let written = Identity::read(data, &name).and_then(|found| {
        let Some(mut identity) = found else { return Ok(()) };
        change(&mut identity);
        identity.write(data, &name)
    });
    written.inspect_err(|error| net.cx.log.once("identity_not_written", &[("why", error)])).is_ok()
}
