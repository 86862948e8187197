//! Writing as a guest, under a key that this node derives and keeps.
//!
//! The invariant: each message of a guest has the guest's previous one as its `prev`. So a guest writes one at a time. After
//! a call with an unknown outcome, the guest's last message is read from the store.

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, PoisonError},
};

use distchat_crdt::{AuthorId, Key, Keypair, Message, Signer};
use ring::digest::{SHA256, digest};
use tokio::task::unconstrained;

use super::{Room, RoomCommand, RoomContext, slot::Poster};
use crate::model::{
    error::RoomError,
    guest::GuestId,
    kinds,
    post::{Post, PostToken},
};

/// The room remembers the last message of this many idle guests.
const MAX_IDLE_GUESTS: usize = 1024;

/// The key and sequence number of an author's last message, if there is one.
pub(crate) type LastMessage = Option<(Key, u64)>;

/// What the room remembers of a guest's last message.
#[derive(Debug, Default)]
enum GuestTip {
    /// It must be read from the store.
    #[default]
    Unknown,
    Known(LastMessage),
}

/// Held while the guest writes.
type LastMessageLock = Arc<tokio::sync::Mutex<GuestTip>>;

#[derive(Debug, Default)]
pub(crate) struct GuestTips(Mutex<BTreeMap<AuthorId, LastMessageLock>>);

impl GuestTips {
    fn lock_of(&self, guest: AuthorId) -> LastMessageLock {
        let mut tips = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if tips.len() >= MAX_IDLE_GUESTS {
            // Keeps the guests who are writing now.
            tips.retain(|_, tip_lock| Arc::strong_count(tip_lock) > 1);
        }
        tips.entry(guest).or_default().clone()
    }
}

impl RoomContext {
    /// Derives a guest's key from a signature. Ed25519 signatures are deterministic, and this one never leaves the node.
    pub(crate) fn guest_key(&self, GuestId(number): GuestId) -> Keypair {
        let secret = self.signer.sign(&[b"distchat/1/guest\0".as_slice(), &number.to_be_bytes()].concat());
        let mut seed = [0; 32];
        seed.copy_from_slice(digest(&SHA256, &secret.0).as_ref());
        Keypair::from_seed(seed)
    }
}

impl Room {
    /// Posts under a guest's key, and only in a public room. Returns the message's key. With a token this is like
    /// [`Room::post_once`]. A guest's first post should be their [nick](GuestId::nick).
    ///
    /// # Errors
    /// As for [`Room::post`].
    pub async fn post_as(&self, guest: GuestId, post: &Post, token: Option<PostToken>) -> Result<Key, RoomError> {
        let (kind, body) = kinds::encode(post)?;
        if let Post::Emoji { to, emoji, given } = post {
            let author = self.shared.guest_key(guest).author();
            let _turn = unconstrained(self.slot.reacting.lock()).await;
            let body = self.changed_reaction(author, *to, emoji, *given).await?;
            let message = self.submit_as(guest, kind, &body, token).await?;
            return Ok(super::posting::same_reaction_target(message, *to)?.key());
        }
        Ok(self.post_body_as(guest, kind, body, token).await?.key())
    }

    pub(crate) async fn post_body_as(
        &self,
        guest: GuestId,
        kind: u32,
        body: Vec<u8>,
        token: Option<PostToken>,
    ) -> Result<Message, RoomError> {
        let message = self.submit_as(guest, kind, &body, token).await?;
        super::posting::same_post(message, kind, &body)
    }

    /// Returns the new message, or the one that was posted with this token before.
    async fn submit_as(
        &self,
        guest: GuestId,
        kind: u32,
        body: &[u8],
        token: Option<PostToken>,
    ) -> Result<Message, RoomError> {
        if self.slot.name.is_alias() {
            return Err(self.slot.refusal_error("guests can write only in public rooms".to_owned()));
        }
        self.check_length(body)?;
        let signer = Arc::new(self.shared.guest_key(guest));
        let tip_lock = self.slot.guests.lock_of(signer.author());
        let mut known = tip_lock.lock().await;
        // If this call fails or is cancelled, the tip stays unknown.
        let prev = match std::mem::replace(&mut *known, GuestTip::Unknown) {
            GuestTip::Known(last) => last,
            GuestTip::Unknown => {
                // Only the wait is needed: the answer comes once all earlier messages are on disk.
                self.fingerprint().await?;
                self.slot.store.tip(self.slot.number, signer.author()).await?
            }
        };
        let post = |reply| {
            let poster = Poster { count: 1, token, reply };
            RoomCommand::PostAs { signer: signer.clone(), prev, kind, body: body.to_vec(), poster }
        };
        let message = self.only(self.call(post).await?)?;
        let may_have_erasures = kinds::KindRole::of(kind).is_revision();
        if !may_have_erasures {
            // A repeated token returns an earlier message, which must not move the tip back.
            *known = GuestTip::Known(prev.max(Some((message.key(), message.seq()))));
        }
        Ok(message)
    }
}
