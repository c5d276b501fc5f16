//! The transducer of `leader`.
#![allow(
    clippy::type_complexity,
    clippy::explicit_counter_loop,
    clippy::let_unit_value,
    non_snake_case,
    unused_variables,
    reason = "types, loops and names are those of the operators"
)]
#[allow(unused_imports, reason = "not every file needs them")]
use ::{std::prelude::rust_2024::*, suki_runtime::{ClientId, MemberId}};
/// The inputs of the next step, which drains them.
#[derive(Clone, Debug, Default)]
pub struct Inputs {
    /// Arrived from `clients`, voting.ir:13.
    pub requests: Vec<(ClientId, ::messages::Request)>,
    /// Arrived from `participants`, voting.ir:17.
    pub votes: Vec<(MemberId<::messages::participants>, ::messages::Vote)>,
}
/// The outputs of all steps since it was last emptied.
#[derive(Clone, Debug, Default)]
pub struct Outputs {
    /// A copy to each of `participants`, voting.ir:15.
    pub votes_broadcast: Vec<::messages::Request>,
    /// Leaves by port `replies`, voting.ir:22.
    pub replies: Vec<(ClientId, u64)>,
}
/// The state between two steps.
#[derive(Clone, Debug)]
pub struct State {
    replies_join: suki_runtime::op::UniqueJoin<u64, ClientId, ()>,
    ready: suki_runtime::op::Quorum<u64>,
}
impl State {
    /// The initial state of a member of `leader`.
    #[allow(clippy::new_without_default)]
    pub fn new(me: MemberId<::messages::leader>) -> Self {
        State {
            replies_join: suki_runtime::op::UniqueJoin::new(),
            ready: suki_runtime::op::Quorum::new(3, 3),
        }
    }
    /// Handles all inputs and adds to the outputs.
    pub fn step(&mut self, inputs: &mut Inputs, outputs: &mut Outputs) {
        // voting.ir:13 .send(leader)
        for requests in inputs.requests.drain(..) {
            self.on_requests_element(requests, outputs);
        }
        // voting.ir:17 .send(leader)
        for votes in inputs.votes.drain(..) {
            self.on_votes_element(votes, outputs);
        }
    }
    /// `requests`, voting.ir:13.
    #[inline]
    fn on_requests_element(
        &mut self,
        requests: (ClientId, ::messages::Request),
        outputs: &mut Outputs,
    ) {
        {
            // voting.ir:14 .map(|(_, request)| request)
            let votes_map_2 = closures::votes_map_2(Clone::clone(&requests));
            // voting.ir:15 .broadcast(participants)
            outputs.votes_broadcast.push(votes_map_2);
        }
        // voting.ir:19 .map(|(client, request)| (request.id, client))
        let replies_map_2 = closures::replies_map_2(requests);
        // voting.ir:20 .join(ready.map(|id| (id, ())))
        let (replies_join_key, replies_join_value) = replies_map_2;
        if let Some(replies_join) = self
            .replies_join
            .left(
                replies_join_key,
                replies_join_value,
                suki_runtime::op::Repeat::Violation("replies_join"),
            )
        {
            self.on_replies_join_element(replies_join, outputs);
        }
    }
    /// `votes`, voting.ir:17.
    #[inline]
    fn on_votes_element(
        &mut self,
        votes: (MemberId<::messages::participants>, ::messages::Vote),
        outputs: &mut Outputs,
    ) {
        // voting.ir:18 .quorum(|vote| vote.id, N)
        let (ready_member, ready_vote) = &votes;
        let ready_key = closures::ready(ready_vote);
        if let Some(ready) = self
            .ready
            .vote_at(
                &(),
                ready_key,
                ready_member.index(),
                Some(suki_runtime::op::Repeat::Violation("ready")),
                |ready_new_key| {},
            )
        {
            // voting.ir:20 .map(|id| (id, ()))
            let replies_map = closures::replies_map(ready);
            // voting.ir:20 .join(ready.map(|id| (id, ())))
            let (replies_join_key, replies_join_value) = replies_map;
            if let Some(replies_join) = self
                .replies_join
                .right(
                    replies_join_key,
                    (),
                    suki_runtime::op::Repeat::Violation("replies_join"),
                )
            {
                self.on_replies_join_element(replies_join, outputs);
            }
        }
    }
    /// `replies_join`, voting.ir:20.
    #[inline]
    fn on_replies_join_element(
        &mut self,
        replies_join: (u64, (ClientId, ())),
        outputs: &mut Outputs,
    ) {
        // voting.ir:21 .map(|(id, (client, ()))| (client, id))
        let replies = closures::replies(replies_join);
        // voting.ir:22 .output("replies", replies)
        outputs.replies.push(replies);
    }
}
#[cfg(feature = "durable")]
impl State {
    /// Saves the state, or replaces it by a saved one.
    pub fn keep(
        &mut self,
        parts: &mut suki_runtime::keep::Parts<'_>,
    ) -> Result<(), suki_runtime::keep::KeepError> {
        parts.form(15365112528022029929)?;
        parts
            .of(
                &suki_runtime::keep::Stream {
                    name: "replies_join",
                    part: "",
                    op: "join",
                    place: "voting.ir:20",
                    location: "leader",
                    meaning: 5495503637778510432,
                    key: "",
                    entry: "u64: (ClientId, ())",
                    copied: None,
                },
            );
        suki_runtime::keep_table!(
            parts, self, replies_join, | _ : & u64 | suki_runtime::keep::Share::All
        );
        parts
            .of(
                &suki_runtime::keep::Stream {
                    name: "ready",
                    part: "",
                    op: "quorum",
                    place: "voting.ir:18",
                    location: "leader",
                    meaning: 4554234304010773246,
                    key: "|vote| vote.id, 3 votes",
                    entry: "u64",
                    copied: None,
                },
            );
        suki_runtime::keep_table!(
            parts, self, ready, | _ : & u64 | suki_runtime::keep::Share::All
        );
        Ok(())
    }
}
