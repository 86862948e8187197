//! Tests of the store: against a model, and with damaged files and failing disks.

mod creation;
mod damage;
mod disk;
mod erasures;
mod faults;
mod last_change;
mod model;
mod moved;
mod repair;
mod rolled_back;
mod search;
mod search_damage;
mod search_faults;
mod search_scripts;
mod shown;
mod unlisted;

use std::sync::Arc;

use distchat_crdt::{
    AuthorId, AuthorLog, Commit, Draft, Key, Keypair, Message, MessageId, RoomId, RoomName, Signer, Timestamp,
};
use tokio::sync::oneshot;

use super::*;
use crate::model::line::Page;

/// Nothing was shown before.
pub(super) const FRONTIER: Frontier = Frontier { key: Key::MIN, is_catching_up: false };

/// The key pair of a numbered author.
pub(super) fn keypair(author: u8) -> Keypair {
    Keypair::from_seed([author; 32])
}

/// A message that refers to nothing held.
pub(super) fn message(author: u8, seq: u64, time: u64, kind: u32, body: &[u8]) -> Message {
    let prev = (seq > 0).then(|| Key { time: Timestamp(time - 1), id: MessageId([7; 32]) });
    let room = RoomId::of(&name("general"));
    let draft = Draft { room, seq, time: Timestamp(time), prev, seen: Vec::new(), kind, body: body.to_vec() };
    draft.sign(&keypair(author)).unwrap()
}

fn name(text: &str) -> RoomName {
    RoomName::parse(text).unwrap()
}

pub(super) fn commit_of(messages: Vec<Message>) -> Commit {
    let author = messages[0].author();
    let log = AuthorLog::from_parts(vec![(0, messages.len() as u64)], false, messages.len() as u64).unwrap();
    Commit { messages, authors: vec![(author, log)], ..Commit::default() }
}

/// Queues a commit. The receiver gets the result when it is done.
async fn submit(
    store: &Store,
    room: RoomNo,
    own: AuthorId,
    commit: Commit,
) -> oneshot::Receiver<Result<(), StoreError>> {
    let (sender, done) = oneshot::channel();
    let done_fn = Box::new(move |result| drop(sender.send(result)));
    let job = CommitJob {
        is_outgoing: false,
        is_gossip: false,
        tokens: Vec::new(),
        room,
        own,
        commit: Arc::new(commit),
        arrived_ms: 1234,
        frontier: FRONTIER,
        done: done_fn,
    };
    store.submit(job).await.unwrap();
    done
}

async fn save(store: &Store, room: RoomNo, messages: Vec<Message>) -> Result<(), StoreError> {
    submit(store, room, keypair(0).author(), commit_of(messages)).await.await.unwrap()
}

/// All keys of a room, ascending.
fn keys_of(index: &Index) -> Vec<Key> {
    let mut keys = index.newest(&Key::MIN, &Key::last_of(Timestamp(u64::MAX)), usize::MAX);
    keys.reverse();
    keys
}
