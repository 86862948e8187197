//! Holds back what is written in a conversation until it is accepted.
//!
//! Anybody can begin a conversation, which is a *contact request* until the user accepts it. A script that obeys the
//! messages of its room must not take a stranger's for one of them. No event says that a conversation is accepted, so the
//! node is asked for its contacts while something is held.

use std::collections::{BTreeMap, BTreeSet};

use distchat_client::rpc::Client;
use distchat_node::{AuthorId, Contact, RoomName, RoomState, Standing, Update};
use futures::FutureExt;
use futures::future::BoxFuture;

use super::await_if_some;

/// How many updates may wait for the node's answer.
const MAX_HELD: usize = 4096;
/// How many stay held after the answer. The others are counted as lost, and can be read in the history.
const MAX_HELD_AFTER_ANSWER: usize = MAX_HELD / 2;

#[derive(Default)]
pub(super) struct ContactRequests {
    /// Set for a script without `--requests`. Otherwise all updates pass.
    is_enabled: bool,
    /// The conversations that are accepted, or that the user has entered.
    wanted: BTreeSet<RoomName>,
    /// The authors of the contact requests that existed at the start, and that `--room` names.
    initial_requesters: BTreeSet<AuthorId>,
    held: Vec<(RoomName, Update)>,
    /// The conversations that have lost updates, and how many.
    lost: BTreeMap<RoomName, u64>,
    /// The node's answer, while it is awaited.
    awaited_contacts: Option<BoxFuture<'static, Vec<Contact>>>,
}

impl ContactRequests {
    pub(super) async fn new(node: &Client, rooms: &[RoomName], is_enabled: bool) -> Self {
        let wanted: BTreeSet<RoomName> = rooms.iter().filter(|room| room.is_conversation()).cloned().collect();
        let contacts = if wanted.is_empty() { Vec::new() } else { node.contacts().await.unwrap_or_default() };
        let requests =
            contacts.iter().filter(|contact| contact.standing == Standing::Request && wanted.contains(&contact.room));
        let initial_requesters = requests.map(|contact| contact.author).collect();
        Self { is_enabled, wanted, initial_requesters, ..Self::default() }
    }

    pub(super) fn is_enabled(&self) -> bool {
        self.is_enabled
    }

    pub(super) fn want(&mut self, room: &RoomName) {
        if room.is_conversation() {
            self.wanted.insert(room.clone());
        }
    }

    /// Whether to stop reading events until the node has answered. Nothing may be dropped before that, since it may belong
    /// to an accepted conversation.
    pub(super) fn is_full(&self) -> bool {
        self.awaited_contacts.is_some() && self.held.len() >= MAX_HELD
    }

    pub(super) fn is_holding(&self) -> bool {
        !self.held.is_empty()
    }

    /// Returns an update unless it is held.
    pub(super) fn pass_or_hold(&mut self, node: &Client, update: Update) -> Option<Update> {
        if !self.is_enabled {
            return Some(update);
        }
        if let Update::Request(contact) = &update {
            // A new request may reuse the alias of a forgotten conversation, so the alias is no longer wanted. But this may
            // also be the late announcement of a request that the user has named with `--room`.
            let was_given = self.initial_requesters.remove(&contact.author);
            if !was_given {
                self.wanted.remove(&contact.room);
            }
        }
        let Some(room) = room_of(&update).filter(|room| room.is_conversation()) else { return Some(update) };
        // An update must not overtake held ones of its room.
        if self.wanted.contains(room) && !self.held.iter().any(|(held, _)| held == room) {
            return Some(update);
        }
        self.held.push((room.clone(), update));
        self.ask_for_contacts(node);
        None
    }

    /// Does nothing while nothing is held, or an answer is awaited already.
    pub(super) fn ask_for_contacts(&mut self, node: &Client) {
        if self.is_holding() && self.awaited_contacts.is_none() {
            let node = node.clone();
            // Without an answer, everything stays held until the next attempt.
            self.awaited_contacts = Some(async move { node.contacts().await.unwrap_or_default() }.boxed());
        }
    }

    /// Waits for the answer to [`Self::ask_for_contacts`]. Cancel safe.
    pub(super) async fn next_contacts(&mut self) -> Vec<Contact> {
        await_if_some(&mut self.awaited_contacts).await
    }

    /// Returns the updates of the conversations that are wanted now, and drops those of blocked ones.
    pub(super) fn release(&mut self, contacts: &[Contact]) -> Vec<Update> {
        let rooms_with = |standing| {
            contacts.iter().filter(move |contact| contact.standing == standing).map(|contact| contact.room.clone())
        };
        self.wanted.extend(rooms_with(Standing::Accepted));
        let blocked: BTreeSet<RoomName> = rooms_with(Standing::Blocked).collect();
        let released = self.held.extract_if(.., |(room, _)| self.wanted.contains(room));
        let mut released: Vec<Update> = released.map(|(_, update)| update).collect();
        let lost = self.lost.extract_if(.., |room, _| self.wanted.contains(room));
        released.extend(lost.map(|(_, missed)| Update::Lagged { missed }));
        self.held.retain(|(room, _)| !blocked.contains(room));
        if self.awaited_contacts.is_some() {
            // The awaited list of contacts may release more, so nothing is dropped yet.
            return released;
        }
        let kept = self.held.len().min(MAX_HELD_AFTER_ANSWER);
        for (room, _) in self.held.drain(kept..) {
            *self.lost.entry(room).or_default() += 1;
        }
        released
    }
}

/// Returns the room of an update that may have to be held. `None` means that the update always passes.
fn room_of(update: &Update) -> Option<&RoomName> {
    match update {
        Update::Room { state: RoomState::Left, .. } => None,
        Update::Room { room, .. }
        | Update::Named { room, .. }
        | Update::Reacted { room, .. }
        | Update::Topic { room, .. }
        | Update::Receipt { room, .. }
        | Update::Synced { room, .. }
        | Update::Forked { room, .. }
        | Update::Line { room, .. }
        | Update::Revised { room, .. }
        | Update::Carried { room, .. }
        | Update::Transfer { room, .. } => Some(room),
        _ => None,
    }
}
