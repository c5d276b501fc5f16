//! Reports of failed requests to their clients.

use super::Net;
use crate::wire::frame;
use crate::{ClientId, poison};

impl Net {
    /// Sends the reports that closures have passed to [`poison::fail`] in this turn.
    #[inline]
    pub(crate) fn report_failures(&mut self) {
        for (client, seq) in poison::take_failures() {
            self.reply(frame::FAILED, client, &seq);
        }
    }

    /// Finds the external location of a client, for frames that belong to no channel of the plan.
    #[cold]
    pub(super) fn role_of(&self, client: ClientId) -> u16 {
        let mut roles = 0..self.plan.roles.len() as u16;
        roles.find(|role| self.clients.find(*role, client).is_some()).unwrap_or(u16::MAX)
    }
}
