//! Notices about requests, which clients receive on reserved channels.

use super::frame;
use crate::ClientId;

/// The meaning of a notice.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// See `poison::fail`.
    Failed,
    /// See [`release::expect`](crate::release::expect).
    Retained,
    /// See [`release::not_retained`](crate::release::not_retained).
    NotRetained,
}

impl Kind {
    /// Returns the channel on which clients receive it.
    #[inline]
    pub fn channel(self) -> u16 {
        match self {
            Kind::Failed => frame::FAILED,
            Kind::Retained => frame::RETAINED,
            Kind::NotRetained => frame::NOT_RETAINED,
        }
    }

    /// Inverts [`Self::channel`].
    #[inline]
    pub fn of(channel: u16) -> Option<Kind> {
        [Kind::Failed, Kind::Retained, Kind::NotRetained].into_iter().find(|kind| kind.channel() == channel)
    }
}

/// A notice about request number `seq` of `client`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Notice {
    /// The event that the notice reports.
    pub kind: Kind,
    /// The client that has sent the request.
    pub client: ClientId,
    /// The number of the request.
    pub seq: u64,
}
