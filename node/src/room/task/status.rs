//! What a room reports besides its messages: its status, the user's name, peers, receipts and wrong clocks.

use std::sync::PoisonError;

use distchat_crdt::{
    AuthorId, Fingerprint, Key,
    clock::{Clock, Now},
    sync::{Peer, SyncState},
};

use super::{RoomTask, peers::peer_id};
use crate::{
    model::error::Code,
    model::{private::gap::Coverage, update::Update, update::trace::Transfer},
    room::slot::{RoomPeer, Status},
    store::Frontier,
};

/// Among how many members the name of a peer with a wrong clock is looked for.
const MAX_MEMBERS_SEARCHED: usize = 1_000;

/// What this task has done so far to make the user's display name known.
#[derive(Default)]
pub(super) struct Introduction {
    /// When the user chose their name, as of this task's last post.
    name_chosen_at_ms: Option<u64>,
    /// Whether this task has set the node's *member record*, which tells peers that the user is online.
    has_announced: bool,
    /// The name in that record.
    announced_nick: Option<String>,
}

impl Introduction {
    /// Whether the user has chosen a name since the last call. True at the first call, too.
    pub(super) fn take_name_change(&mut self, name_chosen_at_ms: u64) -> bool {
        let previous = self.name_chosen_at_ms.replace(name_chosen_at_ms);
        previous != Some(name_chosen_at_ms)
    }
}

impl RoomTask {
    /// Updates the status that the rest of the node sees.
    pub(super) fn show_status(&mut self) {
        let now = self.shared.now();
        let peers = self.replica.peers().filter_map(|(peer, author)| {
            Some(RoomPeer { peer: peer_id(peer)?, author, clock_offset_ms: self.replica.clock_offset_ms(now, peer) })
        });
        let peers = peers.collect();
        let own_nick = self.own_nick();
        self.announce_nick(&own_nick);

        let Clock { horizon, off_ms: clock_off_ms, .. } = self.replica.clock(now);
        let horizon_ms = i64::try_from(i128::from(horizon.millis()) - i128::from(now.wall_ms)).unwrap_or(0);
        let room = self.replica.room();
        self.slot.status.send_replace(Status {
            messages: room.index().len(),
            fingerprint: room.fingerprint(),
            sync: self.replica.sync_state(),
            missing: room.missing(),
            horizon_ms,
            clock_off_ms,
            own_nick,
            peers,
        });
        self.warn_of_clocks(now);
    }

    /// Puts the user's name into this node's member record, unless it is there already.
    fn announce_nick(&mut self, own_nick: &Option<String>) {
        let has_member_record = self.slot.access.partner().is_none() && !self.slot.access.is_thinned;
        let has_changed = !self.introduction.has_announced || self.introduction.announced_nick != *own_nick;
        if has_member_record && has_changed {
            self.introduction.has_announced = true;
            self.introduction.announced_nick.clone_from(own_nick);
            let nick = own_nick.as_deref().unwrap_or_default();
            self.shared.network.introduce(self.slot.handle(), self.slot.id, self.shared.signer.clone(), nick);
        }
    }

    /// Notes how the messages have come that the room has gained since it held `held_before`, and counts them.
    pub(super) fn note_arrivals(&mut self, transfer: Transfer, held_before: u64) {
        let new = self.replica.room().index().len() - held_before;
        if new == 0 {
            return;
        }
        self.commits.note_transfer(transfer);
        match transfer {
            Transfer::Gossip => self.slot.statistics.send_modify(|counts| counts.by_gossip += new),
            Transfer::AntiEntropy => self.slot.statistics.send_modify(|counts| counts.by_anti_entropy += new),
            Transfer::Import => {}
        }
    }

    /// Ends a catch-up, and reports that a peer holds the same messages.
    pub(super) fn report_synced(&mut self, peer: &Peer, received: u64, sent: u64, mut fingerprint: Fingerprint) {
        self.end_catch_up();
        self.name_wait.renew();
        let previous = self.synced.insert(peer.clone(), fingerprint);
        // Sync rounds never end, so users are only told what is new.
        let is_news = received + sent > 0 || previous != Some(fingerprint);
        if !is_news {
            return;
        }
        self.review_gaps();
        let Some(peer_id) = peer_id(peer) else { return };

        // Users see all periods of a room that forgets as one room.
        if self.slot.access.lineage.lifetime.is_some() {
            // Brings this part's status up to date, because `info` adds up those of all parts.
            self.show_status();
            let whole = self.slot.anchor().as_ref().unwrap_or(&self.slot).info();
            if received + sent == 0 && whole.sync != SyncState::InSync {
                return;
            }
            fingerprint = whole.fingerprint;
        }
        self.shared.events.emit(Update::Synced { room: self.slot.name.clone(), peer_id, received, sent, fingerprint });
    }

    /// Lets the node check whether a sync has filled a gap.
    fn review_gaps(&mut self) {
        let topic = self.slot.access.lineage.topic;
        let has_gaps = self.shared.state.read().coverage.get(&topic).is_some_and(Coverage::has_gaps);
        if has_gaps {
            self.show_status();
            self.shared.gap_work.mark(topic, ());
        }
    }

    /// Marks the room as caught up. The messages on disk have been shown. Those still on their way to the disk keep the
    /// frontier that they arrived with.
    pub(super) fn end_catch_up(&mut self) {
        self.frontier = Frontier { key: self.feed.view.newest_shown, is_catching_up: false };
    }

    /// Reports that another author has on disk what was written here, up to and including one message.
    pub(super) fn report_receipt(&self, author: AuthorId, through: Key) {
        self.slot.note_confirmed(author, through);
        if author == self.shared.signer.author() && !self.slot.access.is_own_room() {
            // The receipt is from the user's own key, for example on another device. It is not reported, because it does
            // not mean that anybody else has the messages.
            return;
        }
        self.slot.wake_receipt_waiters();
        self.shared.events.emit(Update::Receipt { room: self.slot.name.clone(), author, through });
    }

    /// Reports who the author at a peer is, unless another room has done so.
    pub(super) fn report_entered(&self, peer: &Peer, author: AuthorId) {
        let Some(peer_id) = peer_id(peer) else { return };
        let connected = self.shared.network.peers().into_iter().find(|(id, _)| *id == peer_id);
        let Some((_, address)) = connected else { return };
        let is_news = self.shared.note_proof(peer_id, author);
        if is_news {
            self.shared.events.emit(Update::Peer { peer_id, author: Some(author), connected: true, address });
        }
    }

    /// Tells users when this computer's clock turns out to be off, or a peer's.
    fn warn_of_clocks(&self, now: Now) {
        let off_ms = self.replica.clock(now).off_ms;
        let mut warnings = self.shared.clock_warnings.lock().unwrap_or_else(PoisonError::into_inner);
        let is_news = warnings.note_offset(now, off_ms);
        if let Some(offset_ms) = off_ms {
            if is_news {
                self.shared.events.emit(Update::ClockOff { offset_ms });
            }
            // A wrong clock cannot judge those of peers.
            return;
        }

        for peer in self.replica.clocks().left_out(now) {
            let Some((_, author)) = self.replica.peers().find(|(other, _)| *other == peer) else { continue };
            if let Some(name) = warnings.note_ignored_peer(now, author, || self.nick_of_online(author)) {
                let is_behind = self.replica.clock_offset_ms(now, peer).is_some_and(i64::is_negative);
                let how = if is_behind { "behind" } else { "ahead" };
                let message =
                    format!("the clock of {name} is {how}, and is ignored; it should be set on that computer");
                self.shared.events.emit(Update::Warning { code: Code::PeerClockOff, message });
            }
        }
    }

    /// The list of members begins with those who are online, so only its start is searched.
    fn nick_of_online(&self, author: AuthorId) -> String {
        match self.members(MAX_MEMBERS_SEARCHED).into_iter().find(|member| member.author == author) {
            Some(member) => member.nick,
            None => author.short(),
        }
    }
}
