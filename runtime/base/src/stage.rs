//! The stages of a detour, in which all messages between fault domains pass their root processes.
//!
//! What two root processes say to one another does not depend on their plans. So while the fault domains are [apart](Stage::Apart), each can be
//! replaced by its processes in another plan, and to the others that is a broken connection.
//!
//! A durable process goes to the next stage when the file [`FILE`] in its `--data` names it. Whoever writes the file waits until all
//! processes have reached a stage, and no barrier is open, before it names the next.

use serde::{Deserialize, Serialize};

/// The name of the file.
pub const FILE: &str = "stage";

/// How messages travel between fault domains.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Stage {
    /// As the plan says.
    #[default]
    Direct,
    /// The same, and root processes have connected.
    Linked,
    /// Through the root processes, once a barrier has passed the direct route.
    Diverted,
    /// The same, and the direct sessions have ended.
    Apart,
    /// The same, and new direct sessions have begun.
    Reconnected,
    /// As the plan says, once a barrier has passed the root processes.
    Returned,
}

impl Stage {
    /// All of them in their order, with their names. The first follows the last.
    pub const ALL: [(Stage, &str); 6] = [
        (Stage::Direct, "direct"),
        (Stage::Linked, "linked"),
        (Stage::Diverted, "diverted"),
        (Stage::Apart, "apart"),
        (Stage::Reconnected, "reconnected"),
        (Stage::Returned, "returned"),
    ];

    /// Parses the name of a stage.
    pub fn named(name: &str) -> Option<Stage> {
        Stage::ALL.iter().find(|(_, known)| *known == name).map(|(stage, _)| *stage)
    }

    /// Returns the name of the stage, as written in [`STAGE_FILE`](FILE).
    pub fn name(self) -> &'static str {
        Stage::ALL[self as usize].1
    }

    /// Returns the following stage.
    pub fn next(self) -> Stage {
        Stage::ALL[(self as usize + 1) % Stage::ALL.len()].0
    }

    /// Whether messages pass the root processes.
    pub fn is_detoured(self) -> bool {
        matches!(self, Stage::Diverted | Stage::Apart | Stage::Reconnected)
    }
}
