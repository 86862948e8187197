//! The posts of users and guests: checking them, and queueing them so that many make one commit.

use std::collections::{BTreeSet, HashSet};

use distchat_crdt::{Key, Keypair, Message, Signer, kind, sync::Input};

use super::{RoomTask, posters::Posters};
use crate::{
    model::{
        error::RoomError,
        kinds::{self, KindRole},
        post::{MAX_TOKENS, Post, PostToken},
    },
    room::{
        RoomFailure,
        guest::LastMessage,
        slot::{KindAndBody, Poster},
    },
    store::NewRevision,
};

#[derive(Default)]
pub(super) struct PostQueue {
    queued: Vec<QueuedPost>,
    /// The tokens that may have been used here. `None` until a post with a token makes the task read them.
    tokens: Option<HashSet<PostToken>>,
    /// The messages of guests that are on their way to the disk.
    of_guests: BTreeSet<Key>,
}

struct QueuedPost {
    kind: u32,
    body: Vec<u8>,
    /// The caller that waits for this post to be on disk. A caller with several posts waits for the last one.
    poster: Option<Poster>,
}

impl PostQueue {
    pub(super) fn len(&self) -> usize {
        self.queued.len()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.queued.is_empty()
    }

    pub(super) fn bodies(&self) -> impl Iterator<Item = &Vec<u8>> {
        self.queued.iter().map(|post| &post.body)
    }

    pub(super) fn revisions(&self) -> Vec<NewRevision> {
        self.queued.iter().filter_map(|post| NewRevision::of(post.kind, &post.body)).collect()
    }

    /// Adds a post that no caller waits for.
    pub(super) fn push_for_node(&mut self, kind: u32, body: Vec<u8>) {
        self.queued.push(QueuedPost { kind, body, poster: None });
    }

    fn push(&mut self, posts: Vec<KindAndBody>, poster: Poster) {
        self.queued.extend(posts.into_iter().map(|(kind, body)| QueuedPost { kind, body, poster: None }));
        if let Some(last) = self.queued.last_mut() {
            last.poster = Some(poster);
        }
    }

    /// Empties the queue. Returns the posts, and who waits for each.
    pub(super) fn take(&mut self) -> (Vec<KindAndBody>, Posters) {
        let mut posts = Vec::with_capacity(self.queued.len());
        let mut posters = Posters::default();
        for QueuedPost { kind, body, poster } in std::mem::take(&mut self.queued) {
            posts.push((kind, body));
            posters.push(poster);
        }
        (posts, posters)
    }

    /// Forgets a guest's message, which is on disk now. Returns `false` if no guest of this node wrote it.
    pub(super) fn remove_guest_message(&mut self, key: Key) -> bool {
        self.of_guests.remove(&key)
    }
}

impl RoomTask {
    /// Queues a caller's posts, after the user's display name if the room lacks it.
    pub(super) fn queue_posts(&mut self, posts: Vec<KindAndBody>, poster: Poster) {
        let name_chosen_at_ms = self.shared.state.read().named_ms;
        let name_may_be_new = self.introduction.take_name_change(name_chosen_at_ms);
        let posts_name = posts.iter().any(|(kind, _)| matches!(KindRole::of(*kind), KindRole::Name));
        if name_may_be_new && !posts_name {
            self.queue_own_nick();
        }
        self.posts.push(posts, poster);
    }

    fn queue_own_nick(&mut self) {
        let Some(nick) = self.own_nick() else { return };
        let is_posted = self.feed.view.own_nick().is_some_and(|(_, posted)| posted == nick);
        if is_posted {
            return;
        }
        if let Ok((kind, body)) = kinds::encode(&Post::Nick { nick }) {
            self.posts.push_for_node(kind, body);
        }
    }

    /// Remembers a post's token. If it was used before, returns the messages of that first attempt. This may commit the
    /// queued posts.
    pub(super) async fn register_token(
        &mut self,
        token: PostToken,
        messages_in_post: usize,
    ) -> Result<Option<Vec<Message>>, RoomFailure> {
        // The store keeps only the newest tokens, so reading them again bounds the set.
        let must_read = self.posts.tokens.as_ref().is_none_or(|tokens| tokens.len() > 2 * MAX_TOKENS);
        if must_read {
            // The tokens of queued posts must reach the store first, or the new set would lack them.
            self.post_queued().await?;
            self.posts.tokens = Some(self.slot.store.tokens(self.slot.number).await?);
        }
        let is_new = self.posts.tokens.get_or_insert_default().insert(token);
        if is_new {
            return Ok(None);
        }

        // The first attempt may still be queued. If it was refused, the store finds nothing, and the post is made anew.
        self.post_queued().await?;
        let messages = self.slot.store.posted_with(self.slot.number, token, messages_in_post).await?;
        if messages.is_empty() { Ok(None) } else { Ok(Some(messages)) }
    }

    /// Signs a guest's post with the erasures that it makes due, and merges them like an import. They are published once they
    /// are on disk.
    pub(super) async fn post_as_guest(
        &mut self,
        signer: &Keypair,
        mut prev: LastMessage,
        (kind, body): KindAndBody,
        poster: Poster,
    ) -> Result<(), RoomFailure> {
        let mut superseded = Vec::new();
        if let Some(revision) = NewRevision::of(kind, &body) {
            superseded = self.slot.store.superseded_by(self.slot.number, signer.author(), vec![revision]).await?;
        }
        let mut posts = vec![(kind, body)];
        posts.extend(superseded.iter().filter_map(Message::erasure_body).map(|body| (kind::ERASURE, body)));

        let clock = self.replica.clock(self.shared.now());
        let mut messages = Vec::new();
        for (kind, body) in posts {
            // The length was checked before, so the remaining cause is a clock that is out of range.
            let Ok(message) = self.replica.room().sign_after(prev, signer, &clock, kind, body) else {
                poster.reply.send(Err(RoomError::Clock)).ok();
                return Ok(());
            };
            prev = Some((message.key(), message.seq()));
            messages.push(message);
        }

        // Unlike other posts, these need not wait until peers confirm a team's roster: guests write only in public rooms.
        self.posts.of_guests.extend(messages.iter().map(Message::key));
        // Each message vouches for the one before it, so the commit has the erasures first, and the post last.
        let mut posters = Posters::default();
        for _erasure in messages.iter().skip(1) {
            posters.push(None);
        }
        posters.push(Some(poster));
        let messages = messages.iter().map(|message| message.bytes().to_vec()).collect();
        let import = Input::Import { ticket: self.tickets.next(), messages };
        let outputs = self.replica.handle(self.shared.now(), import);
        self.perform(outputs, Some(&mut posters)).await?;
        posters.fail_uncommitted();
        Ok(())
    }
}
