//! What a snapshot has of a detour.

use crate::net::{Context, Detour, Earlier, Peers};
use crate::stage::Stage;
use crate::stored::links::PeerLink;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// A detour between two turns.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct SavedDetour {
    pub stage: Stage,
    /// By the position of a peer in the plan.
    held: BTreeMap<usize, Vec<u8>>,
    /// The sessions of a root process, by the name of the other one.
    pub links: BTreeMap<String, PeerLink>,
}

impl SavedDetour {
    /// That of a helper that begins while fault domains are apart.
    pub fn apart() -> SavedDetour {
        SavedDetour { stage: Stage::Apart, ..SavedDetour::default() }
    }

    /// Whether messages wait for a barrier.
    pub fn has_barriers(&self) -> bool {
        !self.held.is_empty()
    }
}

impl Detour {
    /// Continues to serve the clients of earlier plans.
    pub fn restore_earlier(&mut self, earlier: Earlier) {
        self.earlier = earlier;
    }

    /// Returns the detour of a process that has handled all its log entries.
    pub fn saved(&self, cx: &Context, peers: &Peers) -> SavedDetour {
        let links = self.roots.links().map(|index| &peers[index]).filter(|peer| peer.wanted());
        let links = links.map(|peer| (cx.plan.name(peer.place), peer.saved())).collect();
        SavedDetour { stage: self.stage, held: self.held.clone(), links }
    }

    /// Continues a detour.
    ///
    /// # Errors
    /// The program has other hops than the one that has begun it.
    pub fn restore(&mut self, cx: &Context, peers: &mut Peers, saved: SavedDetour) -> Result<(), String> {
        if saved.stage != Stage::Direct && !self.roots.exist() {
            return Err("it was saved during a live migration, which this program does not support".into());
        }
        for (name, link) in saved.links {
            let index = self.roots.links().find(|index| cx.plan.name(peers[*index].place) == name);
            peers.restore(index.ok_or_else(|| format!("the program has no channel from or to {name}"))?, link);
        }
        (self.stage, self.held) = (saved.stage, saved.held);
        self.follow_stage(peers);
        Ok(())
    }
}
