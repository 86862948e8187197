//! Posting in a room.

mod readers;

use std::{pin::pin, sync::atomic::Ordering};

use distchat_crdt::{AuthorId, Key, Message, kind, team::Role};
use futures::FutureExt;
use tokio::task::unconstrained;

use super::{
    Room, RoomCommand,
    slot::{KindAndBody, Poster},
};
use crate::model::{
    error::RoomError,
    kinds::{self, KindRole},
    line::{Line, Page},
    post::{Post, PostToken, Posted},
    reactions,
};

/// How many bytes [`Room::post_texts`] takes at once. Each text counts as its bytes and 200 more, for its signature and
/// references.
pub const MAX_BATCH: usize = 256 << 10;
pub(super) const MESSAGE_OVERHEAD: usize = 200;

/// Who has caused a post. Only the user's posts must leave space for other authors in a nearly full room.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum PostOrigin {
    User,
    Node,
}

impl Room {
    /// Writes something for everybody who is in the room now, or enters it later. Returns once it is on this node's disk.
    /// From then on it is never lost, whether or not a peer is there.
    ///
    /// Calls take effect in the order in which they are first polled, except those that a crash of the room interrupts.
    ///
    /// ```
    /// # #[tokio::main]
    /// # async fn main() -> Result<(), Box<dyn std::error::Error>> {
    /// use distchat_node::{Node, Page, Post};
    ///
    /// let node = Node::builder().memory(true).offline(true).start().await?;
    /// let room = node.open_room(&"general".parse()?).await?;
    /// let question = room.post(&Post::text("lunch?")).await?;
    /// room.post(&Post::Reaction { to: question.key, emoji: "🍕".into() }).await?;
    /// assert_eq!(room.lines(Page::Newest(1)).await?[0].reactions[0].emoji, "🍕");
    /// # node.shutdown().await;
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// If the post is invalid or longer than [`crate::MAX_BODY`] bytes (in a conversation [`crate::MAX_DIRECT_BODY`]), of
    /// which a key takes [`crate::KEY_LEN`]. If the room has failed, is paused or was left, or the message could not be stored.
    /// [`RoomError::WrongReader`] if somebody would read it who was removed.
    /// [`RoomError::Paused`] also refuses an author who has filled more than half of a room that is nine tenths full. In all these cases nothing was written.
    pub async fn post(&self, post: &Post) -> Result<Posted, RoomError> {
        Ok(self.posted(&self.post_message(post, None).await?))
    }

    /// Like [`Room::post`], for a caller that may not learn the result, and then tries again with the same token. If a post
    /// with this token is in the room, returns that, also after a restart or a move. The tokens of a profile's latest 16,384 such posts
    /// are known.
    ///
    /// # Errors
    /// As for [`Room::post`], and with the [code](RoomError::code) `token-reused` if the token was used for another post.
    pub async fn post_once(&self, post: &Post, token: PostToken) -> Result<Posted, RoomError> {
        Ok(self.posted(&self.post_message(post, Some(token)).await?))
    }

    /// Posts several texts, all or none, which costs less than posting each. With a token this is like [`Room::post_once`].
    ///
    /// ```
    /// # #[tokio::main]
    /// # async fn main() -> Result<(), Box<dyn std::error::Error>> {
    /// # let node = distchat_node::Node::builder().memory(true).offline(true).start().await?;
    /// # let room = node.open_room(&"general".parse()?).await?;
    /// let posted = room.post_texts(&["one", "two"], None).await?;
    /// assert!(posted[0].key < posted[1].key);
    /// # node.shutdown().await;
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// As for [`Room::post`], if the texts exceed [`MAX_BATCH`], and if the token was used for other texts. After
    /// [`RoomError::Clock`], the first texts may be stored.
    pub async fn post_texts(
        &self,
        texts: &[impl AsRef<str>],
        token: Option<PostToken>,
    ) -> Result<Vec<Posted>, RoomError> {
        let len = texts.iter().map(|text| text.as_ref().len() + MESSAGE_OVERHEAD).sum();
        if len > MAX_BATCH {
            return Err(RoomError::TooLong { len, max: MAX_BATCH });
        }
        let bodies = texts.iter().map(|text| kinds::non_empty_bytes(text.as_ref())).collect::<Result<Vec<_>, _>>()?;
        self.check_writable()?;
        let messages = self.post_for_user(kind::TEXT, bodies, token).await?;
        // A repeated token returns the messages of its first use.
        let is_same = |(message, text): (&Message, &str)| has_body(message, text.as_bytes());
        if messages.len() != texts.len() || !messages.iter().zip(texts.iter().map(AsRef::as_ref)).all(is_same) {
            return Err(RoomError::TokenReused);
        }
        Ok(messages.iter().map(|message| self.posted(message)).collect())
    }

    fn posted(&self, message: &Message) -> Posted {
        let line = KindRole::of(message.kind()).is_line().then(|| self.own_line(message));
        Posted { key: message.key(), line }
    }

    /// Shows a line that was just posted here.
    pub(crate) fn own_line(&self, message: &Message) -> Line {
        let key = message.key();
        let author = message.author();
        let (body, quote) = kinds::decode(message.kind(), key, author, message.body());
        let nick = self.slot.status.borrow().own_nick.clone().unwrap_or_else(|| author.short());
        Line { quote, own: true, ..Line::new(key, author, nick, message.seq(), body) }
    }

    pub(crate) async fn post_message(&self, post: &Post, token: Option<PostToken>) -> Result<Message, RoomError> {
        let (kind, body) = kinds::encode(post)?;
        if self.needs_write_access(kind) {
            self.check_writable()?;
        }
        if kind == kinds::HIDE {
            self.check_may_hide()?;
        }
        if let Post::Emoji { to, emoji, given } = post {
            let _turn = unconstrained(self.slot.reacting.lock()).await;
            let body = self.changed_reaction(self.shared.signer.author(), *to, emoji, *given).await?;
            let messages = self.post_for_user(kind, vec![body], token).await?;
            return same_reaction_target(self.only(messages)?, *to);
        }
        let messages = self.post_for_user(kind, vec![body.clone()], token).await?;
        same_post(self.only(messages)?, kind, &body)
    }

    /// Returns the body of the reaction that a [`Post::Emoji`] leads to. The caller holds the slot's `reacting`.
    pub(super) async fn changed_reaction(
        &self,
        author: AuthorId,
        to: Key,
        emoji: &str,
        is_given: bool,
    ) -> Result<Vec<u8>, RoomError> {
        // Boxed, so that the future of every other post stays small.
        let reading = self.lines(Page::These(vec![to])).boxed();
        let lines = reading.await?;
        let line = lines.first().ok_or(RoomError::TargetGone)?;
        let current = line.reaction_of(author);
        let changed = if is_given { reactions::with(current, emoji)? } else { reactions::without(current, emoji) };
        let (_, body) = kinds::encode(&Post::Reaction { to, emoji: changed })?;
        Ok(body)
    }

    /// A user who must not write here can still change their name, and take a line back.
    fn needs_write_access(&self, kind: u32) -> bool {
        match kind {
            kind::NICK => false,
            // No member would ever get a retraction by somebody who is out of the team.
            kind::RETRACTION => self.is_out_of_team(),
            _ => true,
        }
    }

    fn is_out_of_team(&self) -> bool {
        let Some(team_id) = self.slot.access.team() else { return false };
        let account = self.shared.account();
        account.teams.get(team_id).is_none_or(|team| team.role(self.shared.signer.author()).is_none())
    }

    /// Posts in the part of the room where the post belongs, without waiting for the user's other devices. The account's
    /// intents must post this way: the wait for devices ends only once the intents are done, so they would wait for ever.
    pub(crate) async fn post_in_part(
        &self,
        kind: u32,
        bodies: Vec<Vec<u8>>,
        token: Option<PostToken>,
    ) -> Result<Vec<Message>, RoomError> {
        match &self.slot.series {
            Some(series) => Box::pin(self.route(series, kind, bodies, token)).await,
            None => self.submit(kind, bodies, token, PostOrigin::User).await,
        }
    }

    /// Like [`Self::post_in_part`]. In a private room, first waits to hear whether the user has made a move on
    /// another device.
    async fn post_for_user(
        &self,
        kind: u32,
        bodies: Vec<Vec<u8>>,
        token: Option<PostToken>,
    ) -> Result<Vec<Message>, RoomError> {
        let mut posting = pin!(self.post_in_part(kind, bodies, token));
        let own_peers = &self.shared.own_peers;
        if self.name().is_private() && own_peers.may_have_moved() {
            // Without `unconstrained`, tokio's cooperative budget could put off a first poll, and so reorder posts.
            let _turn = unconstrained(own_peers.posting.lock()).await;
            if !is_name_or_retraction(kind) {
                Box::pin(self.await_writable()).await?;
            }
            // The first poll queues the post. That must happen under the lock, but waiting for the disk need not.
            if let Some(posted) = unconstrained(&mut posting).now_or_never() {
                return posted;
            }
        }
        posting.await
    }

    /// Like [`Room::check_writable`], once the user's other devices have had time to report a move.
    pub(crate) async fn await_writable(&self) -> Result<(), RoomError> {
        let account = self.shared.account();
        let team = account.teams.state(self.slot.access.team());
        // Only a user who may remove members can have done so on another device.
        let may_remove = team.is_none_or(|team| team.role(account.me).is_some_and(|role| role >= Role::Admin));
        if self.name().is_private() && may_remove {
            self.shared.await_devices().await;
            // The plan already has the move, but this slot was opened before it.
            let plan_has_successor = || self.shared.plan().earlier.contains_key(&self.slot.access.lineage.topic);
            let has_just_moved =
                self.shared.own_peers.may_have_moved() && !self.slot.access.is_replaced && plan_has_successor();
            if has_just_moved {
                let why = "it has just become a new room; send this again to reach the new one";
                return Err(self.slot.refusal_error(why.to_owned()));
            }
        }
        self.check_writable()
    }

    /// Returns a handle for a user who has named a key, and so means it. If this is the conversation with that key, its
    /// posts go there even if it is a [wrong reader](crate::Node::wrong_readers), unless it is retired.
    #[must_use]
    pub fn addressed_to(self, key: AuthorId) -> Self {
        let addressee = self.slot.access.partner().filter(|partner| *partner == key);
        Self { addressee, ..self }
    }

    /// Fails if users must not write here.
    pub(crate) fn check_writable(&self) -> Result<(), RoomError> {
        self.shared.check_moves(self.name(), self.slot.access.lineage.topic)?;
        self.check_writable_but_for_moves()
    }

    pub(crate) fn check_writable_but_for_moves(&self) -> Result<(), RoomError> {
        self.shared.check_unretired(self.name())?;
        if let Some(why) = crate::account::teams::rooms::refusal(&self.shared.account(), self.slot.access.lineage.topic)
        {
            return Err(self.slot.refusal_error(why));
        }
        let retired = &self.shared.retirements;
        let refusal = match self.slot.access.partner() {
            Some(partner) if retired.has(&partner) => {
                Some("this person has replaced their key; `contacts` shows the new one, and `rebind` uses it")
            }
            _ => self.slot.access.refusal(),
        };
        match refusal {
            Some(why) => Err(self.slot.refusal_error(why.to_owned())),
            None => self.shared.check_readers(self.name(), self.slot.access.lineage.topic, self.addressee),
        }
    }

    pub(crate) fn check_length(&self, body: &[u8]) -> Result<(), RoomError> {
        let max = self.slot.access.max_body();
        if body.len() > max { Err(RoomError::TooLong { len: body.len(), max }) } else { Ok(()) }
    }

    /// Posts for the node itself. In a room that forgets, this goes to the anchor, and stays.
    pub(crate) async fn post_body(
        &self,
        kind: u32,
        body: Vec<u8>,
        token: Option<PostToken>,
    ) -> Result<Message, RoomError> {
        self.only(self.post_bodies(kind, vec![body], token).await?)
    }

    pub(crate) async fn post_bodies(
        &self,
        kind: u32,
        bodies: Vec<Vec<u8>>,
        token: Option<PostToken>,
    ) -> Result<Vec<Message>, RoomError> {
        self.submit(kind, bodies, token, PostOrigin::Node).await
    }

    /// Posts in this very slot, without choosing a part.
    pub(crate) async fn submit(
        &self,
        kind: u32,
        bodies: Vec<Vec<u8>>,
        token: Option<PostToken>,
        origin: PostOrigin,
    ) -> Result<Vec<Message>, RoomError> {
        let posts = bodies.into_iter().map(|body| (kind, body)).collect();
        self.submit_together(posts, token, origin).await
    }

    /// Like [`Self::submit`], for posts of any kinds. They make one commit.
    pub(crate) async fn submit_together(
        &self,
        posts: Vec<KindAndBody>,
        token: Option<PostToken>,
        origin: PostOrigin,
    ) -> Result<Vec<Message>, RoomError> {
        for (_, body) in &posts {
            self.check_length(body)?;
        }
        let count = posts.len();
        if count == 0 {
            return Ok(Vec::new());
        }

        let kinds = || posts.iter().map(|(kind, _)| *kind);
        let has_note = kinds().any(|kind| ![kind::DECISION, kind::NICK].contains(&kind));
        self.slot.access.has_notes.fetch_or(has_note, Ordering::Relaxed);
        let must_leave_space = origin == PostOrigin::User && !kinds().all(is_name_or_retraction);
        let post = |reply| RoomCommand::Post {
            posts: posts.clone(),
            must_leave_space,
            poster: Poster { count, token, reply },
        };
        let messages = self.call(post).await?;
        if kinds().any(|kind| matches!(KindRole::of(kind), KindRole::Name)) {
            // Waits until the room's status has the new name, where `own_line` reads it. If this fails, the name was
            // changed all the same.
            let _ = self.await_commands().await;
        }
        Ok(messages)
    }

    /// Returns the message of a single post.
    pub(crate) fn only(&self, mut messages: Vec<Message>) -> Result<Message, RoomError> {
        messages.pop().ok_or_else(|| RoomError::Crashed(self.slot.name.clone()))
    }
}

/// A user may change their name, and take a line back, even where their other posts must wait or are refused.
fn is_name_or_retraction(kind: u32) -> bool {
    matches!(kind, kind::NICK | kind::RETRACTION)
}

/// Fails if a repeated token has returned another message than the one that was to be posted.
pub(super) fn same_post(message: Message, kind: u32, body: &[u8]) -> Result<Message, RoomError> {
    let is_same = message.kind() == kind && has_body(&message, body);
    if is_same { Ok(message) } else { Err(RoomError::TokenReused) }
}

/// Nothing can be compared of a message that was erased since.
fn has_body(message: &Message, body: &[u8]) -> bool {
    message.is_stand_in() || message.body() == body
}

/// Like [`same_post`] for a [`Post::Emoji`], whose body depends on the reactions at the time of each attempt.
pub(super) fn same_reaction_target(message: Message, to: Key) -> Result<Message, RoomError> {
    let is_same = message.kind() == kind::REACTION && kinds::target(&message) == Some(to);
    if is_same { Ok(message) } else { Err(RoomError::TokenReused) }
}
