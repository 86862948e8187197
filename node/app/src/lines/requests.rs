//! Holds back what is written in a conversation until it is accepted.
//!
//! Anybody can begin a conversation. A script that obeys the messages of its room must not get a stranger's as one of
//! them. No event says that a conversation is accepted, so the node is asked while something is held.

use std::collections::{BTreeMap, BTreeSet};

use distchat_client::rpc::Client;
use distchat_node::{AuthorId, Contact, Event, RoomName, RoomState, Standing, Update};
use futures::FutureExt;
use futures::future::BoxFuture;

/// How many updates may wait for the node's answer. Half as many stay held after it; the rest is counted, and is in the
/// history.
const MAX_HELD: usize = 4096;

#[derive(Default)]
pub(super) struct LineRequests {
    /// The conversations that are accepted, or that the user has entered.
    wanted: BTreeSet<RoomName>,
    /// The authors of the requests that the chat was started with. Their updates may still be on their way.
    initial_requesters: BTreeSet<AuthorId>,
    held: Vec<(RoomName, Update)>,
    /// The conversations that have lost updates, and how many.
    lost: BTreeMap<RoomName, u64>,
    /// The node's answer, while it is awaited.
    pub(super) contacts: Option<BoxFuture<'static, Vec<Contact>>>,
}

impl LineRequests {
    pub(super) async fn new(node: &Client, rooms: &[RoomName]) -> Self {
        let wanted: BTreeSet<RoomName> = rooms.iter().filter(|room| room.is_conversation()).cloned().collect();
        let contacts = if wanted.is_empty() { Vec::new() } else { node.contacts().await.unwrap_or_default() };
        let requests =
            contacts.iter().filter(|contact| contact.standing == Standing::Request && wanted.contains(&contact.room));
        let initial_requesters = requests.map(|contact| contact.author).collect();
        Self { wanted, initial_requesters, ..Self::default() }
    }

    pub(super) fn want(&mut self, room: &RoomName) {
        if room.is_conversation() {
            self.wanted.insert(room.clone());
        }
    }

    /// Whether updates should wait in the node until it has answered. They may be those of an accepted conversation.
    pub(super) fn is_full(&self) -> bool {
        self.contacts.is_some() && self.held.len() >= MAX_HELD
    }

    pub(super) fn is_holding(&self) -> bool {
        !self.held.is_empty()
    }

    /// Returns an update unless it is held.
    pub(super) fn admit(&mut self, node: &Client, update: Update) -> Option<Update> {
        if let Update::Request(contact) = &update {
            let was_given = self.initial_requesters.remove(&contact.author);
            if !was_given {
                // The alias may have been that of a conversation that was forgotten.
                self.wanted.remove(&contact.room);
            }
        }
        let Some(room) = room_of(&update).filter(|room| room.is_conversation()) else { return Some(update) };
        if self.wanted.contains(room) && !self.held.iter().any(|(held, _)| held == room) {
            return Some(update);
        }
        self.held.push((room.clone(), update));
        self.ask(node);
        None
    }

    pub(super) fn ask(&mut self, node: &Client) {
        if self.is_holding() && self.contacts.is_none() {
            let node = node.clone();
            // Without an answer, everything stays held until the next attempt.
            self.contacts = Some(async move { node.contacts().await.unwrap_or_default() }.boxed());
        }
    }

    /// Returns the updates of the conversations that are accepted now.
    pub(super) fn release(&mut self, contacts: &[Contact]) -> Vec<Update> {
        let rooms_with = |standing| {
            contacts.iter().filter(move |contact| contact.standing == standing).map(|contact| contact.room.clone())
        };
        self.wanted.extend(rooms_with(Standing::Accepted));
        let blocked: BTreeSet<RoomName> = rooms_with(Standing::Blocked).collect();
        let released = self.held.extract_if(.., |(room, _)| self.wanted.contains(room));
        let mut released: Vec<Update> = released.map(|(_, update)| update).collect();
        let lost = self.lost.extract_if(.., |room, _| self.wanted.contains(room));
        released.extend(lost.map(|(_, missed)| Event::Lagged { missed }.into()));
        self.held.retain(|(room, _)| !blocked.contains(room));
        if self.contacts.is_some() {
            return released;
        }
        let kept = self.held.len().min(MAX_HELD / 2);
        for (room, _) in self.held.drain(kept..) {
            *self.lost.entry(room).or_default() += 1;
        }
        released
    }
}

/// Returns the room whose news an update is.
fn room_of(update: &Update) -> Option<&RoomName> {
    match update {
        Update::Event(Event::Room { state: RoomState::Left, .. }) => None,
        Update::Event(
            Event::Room { room, .. }
            | Event::Named { room, .. }
            | Event::Reacted { room, .. }
            | Event::Topic { room, .. }
            | Event::Receipt { room, .. }
            | Event::Synced { room, .. }
            | Event::Forked { room, .. },
        )
        | Update::Line { room, .. }
        | Update::Revised { room, .. }
        | Update::Carried { room, .. }
        | Update::Shared { room, .. }
        | Update::Transfer { room, .. } => Some(room),
        _ => None,
    }
}
