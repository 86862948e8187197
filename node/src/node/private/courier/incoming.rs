//! Opening envelopes. They name no recipient, so each is tried with the key that this node shares with its author.

use std::collections::BTreeMap;

use distchat_crdt::{AuthorId, Message, RoomId, private::Conversation};

use crate::{
    model::{error::RoomError, private::PrivateError},
    node::{Node, author_key::AuthorKey},
    store::Place,
};

/// For how many authors the key is kept during a round. Deriving one takes as long as trying fifty envelopes.
const KEYS: usize = 4096;

type Keys = BTreeMap<AuthorId, Option<Conversation>>;

/// The envelopes of one author that are for this node, and the messages in them.
#[derive(Default)]
struct Opened {
    envelopes: Vec<Place>,
    messages: Vec<Vec<u8>>,
}

/// Tries all unopened envelopes, and imports those for this node. Returns whether any have to wait.
pub(in crate::node::private) async fn open_envelopes(node: &Node) -> Result<bool, PrivateError> {
    let (store, mut keys) = (&node.0.shared.store, Keys::new());
    let (mut after, mut waits, mut done) = (None, false, Vec::new());
    loop {
        let own = node.0.account.key.clone();
        let next = async move {
            let page = store.unopened(after).await?;
            let Some(&(last, _)) = page.last() else { return Ok(None) };
            let sorted = tokio::task::spawn_blocking(move || (last, sort(page, &own, &mut keys), keys)).await;
            sorted.map(Some).map_err(|_| RoomError::Closed)
        };
        // The writer notes one page while the next is tried.
        let noted = async move { if done.is_empty() { Ok(()) } else { store.mark_opened(done).await } };
        let (next, noted) = tokio::join!(next, noted);
        noted.map_err(RoomError::from)?;
        let Some((last, (foreign, opened), kept)) = next? else { return Ok(waits) };
        (after, done, keys) = (Some(last), foreign, kept);
        for (author, Opened { envelopes, messages }) in opened {
            let imported = async { Ok(node.admit(author).await?.import(messages).await?) };
            match imported.await {
                Ok(_) | Err(PrivateError::Blocked(_)) => done.extend(envelopes),
                Err(error) => {
                    tracing::debug!(%error, "envelopes wait");
                    waits = true;
                }
            }
        }
    }
}

/// Separates the envelopes for others from those for this node.
fn sort(
    page: Vec<(Place, Option<Message>)>,
    own: &AuthorKey,
    keys: &mut Keys,
) -> (Vec<Place>, BTreeMap<AuthorId, Opened>) {
    let (mut foreign, mut opened) = (Vec::new(), BTreeMap::<AuthorId, Opened>::new());
    for (place, envelope) in page {
        if keys.len() >= KEYS {
            keys.clear();
        }
        let content = envelope.and_then(|envelope| {
            let author = envelope.author();
            let conversation = keys.entry(author).or_insert_with(|| own.conversation(author)).as_ref()?;
            let messages = Message::decode_all(&conversation.open(envelope.body())?).ok()?;
            let room = RoomId::of(conversation.name());
            let belong = messages.iter().all(|message| message.author() == author && message.room() == room);
            (belong && !messages.is_empty()).then_some((author, messages))
        });
        let Some((author, messages)) = content else {
            foreign.push(place);
            continue;
        };
        let of_author = opened.entry(author).or_default();
        of_author.envelopes.push(place);
        of_author.messages.extend(messages.iter().map(|message| message.bytes().to_vec()));
    }
    (foreign, opened)
}
