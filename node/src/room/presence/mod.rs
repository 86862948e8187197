//! Who is typing, and which guests are online.
//!
//! A *sign* tells peers that an author is typing, online or away. A *board* holds the current signs of one room.
//!
//! Only a room with a typist or a guest has a [`Board`]. One task serves all boards, and has no timer while there is
//! none. The rooms' own tasks take no part, so a sign wakes no room and reaches no disk.

mod board;
#[cfg(test)]
mod tests;

use std::{
    collections::BTreeSet,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use distchat_crdt::{AuthorId, RoomId, Signer, sync::List};
use tokio::{
    sync::{Notify, mpsc},
    time::{Instant, sleep_until},
};

use self::board::{Board, Report};
use super::{Room, RoomContext, Slot};
use crate::{
    model::{error::RoomError, event::RoomState, guest::GuestId, presence::Typist, private::Standing, update::Update},
    net::presence::{ReceivedSigns, wire::Guest},
    util::sorted_map::SortedMap,
};

/// The shortest time between two rounds, in which changes gather, and the longest while there is a board.
const MIN_ROUND_INTERVAL: Duration = Duration::from_millis(200);
const MAX_ROUND_INTERVAL: Duration = Duration::from_secs(1);
/// For how many authors peers may speak, in all rooms together. They are counted once for each batch of signs that
/// arrives, so one batch may exceed this.
const MAX_HEARD: usize = 16_384;
/// How many typists an update lists.
const MAX_TYPISTS: usize = 64;

#[derive(Default)]
pub(crate) struct Presence {
    rooms: Mutex<SortedMap<RoomId, ActiveRoom>>,
    changed: Notify,
}

/// A room with a board, and what users were last told of it.
struct ActiveRoom {
    slot: Arc<Slot>,
    board: Board,
    shown_typists: Vec<Typist>,
    shown_guests: BTreeSet<AuthorId>,
    shown_at: Instant,
}

impl Presence {
    /// Leases end by themselves, so a poisoned lock is used all the same.
    fn rooms(&self) -> MutexGuard<'_, SortedMap<RoomId, ActiveRoom>> {
        self.rooms.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn edit<T>(&self, slot: &Arc<Slot>, edit: impl FnOnce(&mut Board) -> T) -> T {
        let new = || ActiveRoom {
            slot: slot.clone(),
            board: Board::default(),
            shown_typists: Vec::new(),
            shown_guests: BTreeSet::new(),
            shown_at: Instant::now(),
        };
        let mut rooms = self.rooms();
        let active = rooms.entry(slot.id).or_insert_with(new);
        // The room may have been left, and opened again.
        active.slot = slot.clone();
        self.changed.notify_one();
        edit(&mut active.board)
    }

    /// The guests who are online in a room, here or at a peer.
    pub(super) fn guests(&self, room: &RoomId) -> BTreeSet<AuthorId> {
        self.rooms().get(room).map(|active| active.board.guests(Instant::now())).unwrap_or_default()
    }

    /// Notes that lines of these authors have arrived.
    pub(super) fn have_written(&self, room: &RoomId, authors: impl Iterator<Item = AuthorId>) {
        if let Some(active) = self.rooms().get_mut(room) {
            for author in authors {
                active.board.end_typing(&author);
            }
            self.changed.notify_one();
        }
    }
}

/// Whether signs pass in a room. They do not in a conversation that the user has not accepted, nor in an earlier room,
/// which removed members still read.
fn has_signs(slot: &Slot) -> bool {
    slot.access.standing() == Standing::Accepted && !slot.access.is_replaced && *slot.state.borrow() != RoomState::Left
}

/// Takes in peers' signs, sends own ones, and tells users. Runs until it is dropped. `slot_of` finds a room by its handle.
pub(crate) async fn run(
    shared: &RoomContext,
    mut heard: mpsc::Receiver<ReceivedSigns>,
    slot_of: impl Fn(u32) -> Option<Arc<Slot>>,
) {
    let mut last_round = Instant::now();
    let mut due = None;
    loop {
        tokio::select! {
            biased;
            () = sleep_until(due.unwrap_or(last_round)), if due.is_some() => {
                last_round = Instant::now();
                let mut rooms = shared.presence.rooms();
                for active in rooms.values_mut() {
                    active.step(shared, last_round);
                }
                rooms.retain(|_, active| !active.board.is_empty());
                due = if rooms.is_empty() { None } else { Some(last_round + MAX_ROUND_INTERVAL) };
            }
            () = shared.presence.changed.notified() => due = Some(last_round + MIN_ROUND_INTERVAL),
            Some(received) = heard.recv() => {
                let all_taken = match slot_of(received.handle) {
                    Some(slot) => hear(shared, &slot, &received),
                    None => false,
                };
                if !all_taken {
                    shared.network.signs_dropped();
                }
            }
        }
    }
}

/// Takes in a peer's signs. Stops and returns `false` at the first one that is refused.
fn hear(shared: &RoomContext, slot: &Arc<Slot>, ReceivedSigns { peer, signs, .. }: &ReceivedSigns) -> bool {
    let sender = slot.status.borrow().peers.iter().find(|known| known.peer == *peer).map(|known| known.author);
    let Some(sender) = sender else { return false };
    let heard_authors: usize = shared.presence.rooms().values().map(|active| active.board.heard()).sum();
    if !has_signs(slot) || !slot.access.admits(&sender) {
        return false;
    }

    for sign in signs.iter() {
        let (_, guest) = sign;
        let author = match guest {
            Some(guest) => guest.author(),
            None => sender,
        };
        let is_known = shared.presence.edit(slot, |board| board.knows(peer, &author));
        if !is_known {
            // A guest's signature names the peer that hosts them. It is checked only for the guest's first sign.
            let is_hosted = |guest: &Guest| slot.name.is_public() && guest.is_of(&*shared.verifier, &slot.id, peer);
            let may_add = heard_authors < MAX_HEARD && guest.as_ref().is_none_or(is_hosted);
            if !may_add {
                return false;
            }
        }
        let fits = shared.presence.edit(slot, |board| board.hear(Instant::now(), *peer, author, sign));
        if !fits {
            return false;
        }
    }
    true
}

impl ActiveRoom {
    /// Tells peers and users what has changed.
    fn step(&mut self, shared: &RoomContext, now: Instant) {
        let own = shared.signer.author();
        if !has_signs(&self.slot) {
            self.board = Board::default();
        }
        let is_typing_off = shared.state.read().state.typing_off;
        if is_typing_off {
            self.board.report(now, own, Report::Typing(false), || None);
        }
        let peers = self.slot.status.borrow().peers.iter().map(|known| known.peer).collect();
        for (recipients, signs) in self.board.step(now, peers) {
            if !recipients.is_empty() && !signs.is_empty() {
                shared.network.send_signs(self.slot.handle(), recipients, List::cut(signs));
            }
        }

        let room = &self.slot.name;
        let is_hidden = |author| is_typing_off || author == own || shared.state.read().state.is_muted(room, author);
        let typing = self.board.typing(now).into_iter().take(MAX_TYPISTS);
        let typing: Vec<_> = typing.map(|author| Typist { author, hidden: is_hidden(author) }).collect();
        // Users are told again while anybody types, even if nothing has changed.
        let is_due = !typing.is_empty() && now >= self.shown_at + Typist::RENEWAL;
        let guests = self.board.guests(now);
        let has_changed = typing != self.shown_typists || guests != self.shown_guests;
        if is_due || has_changed {
            shared.events.emit(Update::Presence { room: room.clone(), typing: typing.clone() });
            self.shown_typists = typing;
            self.shown_guests = guests;
            self.shown_at = now;
        }
    }
}

impl Room {
    /// Tells the peers in the room that the user is typing, or has stopped. It holds for 6 s, so repeat it every
    /// [`Typist::RENEWAL`]. Nothing is sent if the user has [turned this off](crate::StateChange::Typing), or has not
    /// accepted this conversation.
    ///
    /// # Errors
    /// If the room has failed or was left.
    pub fn set_typing(&self, typing: bool) -> Result<(), RoomError> {
        self.report(self.shared.signer.author(), Report::Typing(typing), || None)
    }

    /// Like [`Room::set_typing`], for a guest. What the user has turned off does not concern them.
    ///
    /// # Errors
    /// As for [`Room::set_guest_online`].
    pub fn set_guest_typing(&self, guest: GuestId, typing: bool) -> Result<(), RoomError> {
        self.report_guest(guest, Report::Typing(typing))
    }

    /// Lists a guest as [online](crate::Member::online), here and at the peers in the room, or no longer. It holds for
    /// 30 s, so repeat it every 10 s.
    ///
    /// # Errors
    /// If the room is not public, has failed or was left, or 256 guests are online.
    pub fn set_guest_online(&self, guest: GuestId, online: bool) -> Result<(), RoomError> {
        self.report_guest(guest, Report::Online(online))
    }

    fn report_guest(&self, guest: GuestId, report: Report) -> Result<(), RoomError> {
        if !self.slot.name.is_public() {
            return Err(self.slot.refusal_error("guests can be only in public rooms".to_owned()));
        }
        let key = self.shared.guest_key(guest);
        self.report(key.author(), report, || Some(Guest::sign(&key, &self.slot.id, &self.shared.network.peer_id())))
    }

    /// `guest` returns a guest's signature for this node, or `None` for the user.
    fn report(&self, author: AuthorId, report: Report, guest: impl FnOnce() -> Option<Guest>) -> Result<(), RoomError> {
        self.check_usable()?;
        let fits = self.shared.presence.edit(&self.slot, |board| board.report(Instant::now(), author, report, guest));
        if fits {
            Ok(())
        } else {
            Err(self.slot.refusal_error("too many guests are online to list one more".to_owned()))
        }
    }
}
