//! The end of input outside scopes.
//!
//! The operators of a location handle an element completely within one turn. A stream has therefore ended once its origins at that
//! location have: sources, epochs, and channels on which every sender has sent [`Marker::End`].

use super::Staged;
use super::gate::Marker;
use super::schedule::{Entry, Upstream};
use super::steps::send;
use crate::Net;

impl Staged {
    pub(super) fn has_upstream_ended(&self, Upstream { files, epochs, channels }: &Upstream) -> bool {
        files.iter().all(|file| self.state.ended[*file])
            && epochs.iter().all(|epoch| self.has_ended(*epoch))
            && self.gate.links_on(channels).all(|link| self.state.links[link].marker.is_some())
    }

    pub(super) fn has_entry_ended(&self, entry: &Entry) -> bool {
        entry.is_finite && self.has_upstream_ended(&entry.upstream)
    }

    /// Returns whether all sources, epochs and incoming channels of this process are known to have ended.
    pub(super) fn has_everything_ended(&self) -> bool {
        !self.schedule.is_end_blocked
            && self.state.ended.iter().all(|it| *it)
            && (0..self.steps.len()).all(|epoch| self.has_ended(epoch))
            && self.gate.outer_links().all(|link| self.state.links[link].marker.is_some())
    }

    /// Delivers the elements of channels outside scopes. The late elements of a split file follow the order of their blocks.
    pub(super) fn deliver_outer(&mut self, net: &mut Net) {
        'channels: for index in 0..self.schedule.outer.len() {
            let channel = self.schedule.outer[index].channel;
            let links = self.gate.links_of_channel(channel);
            while let Some(block) = self.state.split_inputs.late_blocks.get(&channel).copied() {
                let link = links.start + block % links.len();
                self.deliver_links(link..link + 1, net);
                match self.state.links[link].marker {
                    Some(Marker::Complete) => self.state.links[link].marker = None,
                    Some(_) => break,
                    None => continue 'channels,
                }
                self.state.split_inputs.late_blocks.insert(channel, block + 1);
            }
            self.deliver_links(links, net);
        }
    }

    /// Sends the end of each stream that has ended in this turn.
    pub(super) fn send_ends(&mut self, net: &mut Net) {
        for outer in &self.schedule.outer {
            if self.has_upstream_ended(&outer.upstream) && self.state.closed.insert(outer.channel) {
                send(&self.gate, &[outer.channel], Marker::End, net);
            }
        }
    }

    /// Returns whether the results of `epoch` enter one that takes its steps earlier in a turn.
    pub(super) fn feeds_earlier_epoch(&self, epoch: usize) -> bool {
        (0..epoch).flat_map(|earlier| self.entries(earlier)).any(|entry| entry.upstream.epochs.contains(&epoch))
    }
}
