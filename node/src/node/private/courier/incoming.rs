//! Opening envelopes. They name no recipient, so each is tried with the key that this node shares with its author.

use std::{collections::BTreeMap, sync::Arc};

use distchat_crdt::{AuthorId, Message, RoomId, private::Conversation};

use crate::{
    model::{error::RoomError, private::PrivateError},
    node::{author_key::AuthorKey, private::Conversations},
    store::{MessageLocation, Store},
};

/// For how many authors the key is kept during a round. Deriving one takes as long as trying fifty envelopes.
const MAX_CACHED_KEYS: usize = 4096;

type ConversationKeys = BTreeMap<AuthorId, Option<Conversation>>;

/// The envelopes of one author that are for this node, and the messages in them.
#[derive(Default)]
struct OpenedEnvelopes {
    envelopes: Vec<MessageLocation>,
    messages: Vec<Vec<u8>>,
}

/// A page of envelopes that were tried.
struct TriedEnvelopes {
    last: MessageLocation,
    /// The envelopes that are not for this node.
    foreign: Vec<MessageLocation>,
    opened: BTreeMap<AuthorId, OpenedEnvelopes>,
    /// The keys that are known after this page.
    keys: ConversationKeys,
}

/// Tries all unopened envelopes, and imports those for this node. Returns whether any have to wait.
pub(super) async fn open_envelopes(
    store: &Store,
    own_key: &Arc<AuthorKey>,
    conversations: &Conversations,
) -> Result<bool, PrivateError> {
    let mut keys = ConversationKeys::new();
    let mut after = None;
    // The envelopes of the last page that need no further try.
    let mut done = Vec::new();
    let mut any_waits = false;
    loop {
        // The writer notes one page while the next is tried.
        let (page, noted) = tokio::join!(try_page(store, own_key.clone(), after, keys), mark_opened(store, done));
        noted?;
        let Some(page) = page? else { return Ok(any_waits) };
        after = Some(page.last);
        done = page.foreign;
        keys = page.keys;
        for (author, OpenedEnvelopes { envelopes, messages }) in page.opened {
            match import(conversations, author, messages).await {
                Ok(()) | Err(PrivateError::Blocked(_)) => done.extend(envelopes),
                Err(error) => {
                    tracing::debug!(%error, "envelopes wait");
                    any_waits = true;
                }
            }
        }
    }
}

async fn try_page(
    store: &Store,
    own_key: Arc<AuthorKey>,
    after: Option<MessageLocation>,
    keys: ConversationKeys,
) -> Result<Option<TriedEnvelopes>, RoomError> {
    let envelopes = store.unopened(after).await?;
    let Some(&(last, _)) = envelopes.last() else { return Ok(None) };
    let mut page = TriedEnvelopes { last, foreign: Vec::new(), opened: BTreeMap::new(), keys };
    let trying = tokio::task::spawn_blocking(move || {
        for (place, envelope) in envelopes {
            page.add(place, envelope, &own_key);
        }
        page
    });
    let page = trying.await.map_err(|_| RoomError::Closed)?;
    Ok(Some(page))
}

async fn mark_opened(store: &Store, envelopes: Vec<MessageLocation>) -> Result<(), RoomError> {
    if !envelopes.is_empty() {
        store.mark_opened(envelopes).await?;
    }
    Ok(())
}

async fn import(conversations: &Conversations, author: AuthorId, messages: Vec<Vec<u8>>) -> Result<(), PrivateError> {
    let room = conversations.admit(author).await?;
    room.import(messages).await?;
    Ok(())
}

impl TriedEnvelopes {
    fn add(&mut self, place: MessageLocation, envelope: Option<Message>, own_key: &AuthorKey) {
        if self.keys.len() >= MAX_CACHED_KEYS {
            self.keys.clear();
        }
        // An envelope that the store cannot return needs no further try either.
        let Some(envelope) = envelope else { return self.foreign.push(place) };
        let author = envelope.author();
        let conversation = self.keys.entry(author).or_insert_with(|| own_key.conversation(author));
        let messages = conversation.as_ref().and_then(|conversation| open(&envelope, conversation));
        let Some(messages) = messages else { return self.foreign.push(place) };
        let of_author = self.opened.entry(author).or_default();
        of_author.envelopes.push(place);
        of_author.messages.extend(messages.iter().map(|message| message.bytes().to_vec()));
    }
}

/// Returns an envelope's messages, if all are its author's in this conversation.
fn open(envelope: &Message, conversation: &Conversation) -> Option<Vec<Message>> {
    let content = conversation.open(envelope.body())?;
    let messages = Message::decode_all(&content).ok()?;
    let room = RoomId::of(conversation.name());
    let all_belong = messages.iter().all(|message| message.author() == envelope.author() && message.room() == room);
    (all_belong && !messages.is_empty()).then_some(messages)
}
