//! The verbs of earlier releases, implemented with today's operations.

use distchat_node::{Found, Message, Post, Query, RoomName, StoredRoom};
use serde_json::Value;

use crate::rpc::operations::{ClientSession, Seen};
use crate::rpc::{Operation, Problem, Step, VerifiedRoom, operations, verb_of};

/// Returns an earlier release's operation for a request, or `None` if today's is to be used.
pub(crate) fn released_operation(request: &Value) -> Option<&'static Operation<ClientSession>> {
    let knows = |flag: &str| request[flag] == true;
    let verb = match verb_of(request) {
        // Verbs with the same kind of answer share an operation. Its `Post` is still read from the request's own verb.
        "act" | "reply" => "say",
        "set-topic" | "set-nick" | "edit" | "delete" => "react",
        // The old forms of these verbs hide the rooms whose names the client cannot decode.
        "stored-rooms" | "seen-rooms" if knows("private") => return None,
        "verify-step" if knows("private") && knows("teams") => return None,
        verb => verb,
    };
    Operation::find(&[OPERATIONS, super::lines::OPERATIONS], verb)
}

// Each `fn` becomes async, and returns a `Result` with a `Problem`. `rpc/operation.rs` explains the rest.
operations! {
    impl ClientSession, without stubs;

    #[operation("say", Once, answer = "message")]
    fn post_line(&self, room: RoomName, #[serde(flatten)] post: Post) -> Option<Message> {
        self.store_post(room, post, None).await
    }

    #[operation("react", Once)]
    fn post_other(&self, room: RoomName, #[serde(flatten)] post: Post) {
        self.store_post(room, post, None).await.map(drop)
    }

    #[operation("search", Read, answer = "found")]
    fn search(&self, words: String, limit: usize, #[serde(default)] private: bool) -> Found {
        let mut found = self.find(Query::new(words), limit).await?;
        found.hits.retain(|hit| private || !hit.room.is_alias());
        Ok(found)
    }

    #[operation("stored-rooms", Read)]
    fn stored_public_rooms(&self) -> Vec<StoredRoom> {
        Ok(self.stored_rooms().await?.into_iter().filter(|room| !room.name.is_alias()).collect())
    }

    #[operation("seen-rooms", Read)]
    fn seen_public_rooms(&self, at_most: usize) -> Vec<Seen> {
        let hide = |seen: Seen| Seen { name: seen.name.filter(|name| !name.is_alias()), ..seen };
        Ok(self.seen_rooms(at_most).await?.into_iter().map(hide).collect())
    }

    #[operation("verify-step", Read, answer = "verified")]
    fn verify_public_step(&self, #[serde(default)] private: bool) -> Option<Step> {
        let is_hidden = |room: &RoomName| room.team().is_some() || (room.is_alias() && !private);
        loop {
            match self.verify_step().await? {
                Some(Step::Progress { room, .. } | Step::Room(VerifiedRoom { room, .. })) if is_hidden(&room) => {}
                step => return Ok(step),
            }
        }
    }
}
