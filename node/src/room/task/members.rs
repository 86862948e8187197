//! The members of a room.

use std::collections::{BTreeMap, BTreeSet};

use distchat_crdt::AuthorId;

use super::RoomTask;
use crate::{model::event::Member, room::lines::team::RosterView};

/// As much of a [`Member`] as is needed to rank it.
struct MemberCandidate {
    author: AuthorId,
    messages: u64,
    forked: bool,
}

impl RoomTask {
    /// The authors who have written here or are here now, at most `at_most`, in the order of [`crate::room::Room::members`].
    pub(super) fn members(&self, at_most: usize) -> Vec<Member> {
        let room = self.replica.room();
        let own = self.shared.signer.author();
        // The members who have announced to the network that they are online, each with a name.
        let present = self.shared.network.present(self.slot.handle());
        let relayed_authors = present.iter().filter(|member| member.relayed).map(|member| member.author);
        // A guest is listed only after their first post, which is their name.
        let guests = self.shared.presence.guests(&self.slot.id).into_iter();
        let guests = guests.filter(|guest| room.authors().contains_key(guest));
        let here: BTreeSet<AuthorId> =
            self.replica.peers().map(|(_, author)| author).chain(relayed_authors).chain(guests).chain([own]).collect();

        let mut announced: BTreeMap<AuthorId, &[u8]> =
            present.iter().map(|member| (member.author, &*member.nick)).collect();
        let own_nick = self.own_nick();
        announced.insert(own, own_nick.as_deref().unwrap_or_default().as_bytes());
        announced.retain(|author, nick| here.contains(author) && !nick.is_empty());
        if let (Some(partner), Some(nick)) = (self.slot.access.partner(), &self.slot.access.partner_nick) {
            announced.entry(partner).or_insert(nick.as_bytes());
        }
        let mut unposted_names = self.feed.view.unposted_names(&announced);

        let mut members = Vec::new();
        for MemberCandidate { author, messages, forked } in self.rank_authors(&here, at_most) {
            let (mut nick, nick_shared) =
                unposted_names.remove(&author).unwrap_or_else(|| self.feed.view.nick_now(&author));
            if author == own
                && let Some(known) = &own_nick
            {
                known.clone_into(&mut nick);
            }
            let missing = room.missing_by(&author);
            let online = here.contains(&author);
            members.push(Member { author, nick, nick_shared, online, own: author == own, forked, messages, missing });
        }
        members
    }

    /// Returns the first `at_most` of the authors who have written in the room or are `here`.
    fn rank_authors(&self, here: &BTreeSet<AuthorId>, at_most: usize) -> Vec<MemberCandidate> {
        let room = self.replica.room();
        let own = self.shared.signer.author();
        let writers = room.authors().iter().map(|(author, log)| MemberCandidate {
            author: *author,
            messages: log.count(),
            forked: log.is_forked(),
        });
        let silent = here.iter().filter(|author| !room.authors().contains_key(author)).map(|author| MemberCandidate {
            author: *author,
            messages: 0,
            forked: false,
        });
        let membership = RosterView::of(&self.slot, &self.shared);
        let is_listed =
            |author: AuthorId| self.slot.access.admits(&author) && (author == own || membership.has(author));
        let mut all: Vec<MemberCandidate> =
            writers.chain(silent).filter(|candidate| is_listed(candidate.author)).collect();

        let rank = |candidate: &MemberCandidate| {
            let is_own = candidate.author == own;
            let is_online = here.contains(&candidate.author);
            (std::cmp::Reverse((is_own, is_online, candidate.messages)), candidate.author)
        };
        if all.len() > at_most {
            // A peer can make up any number of authors, so not all of them are sorted.
            all.select_nth_unstable_by_key(at_most, rank);
            all.truncate(at_most);
        }
        all.sort_unstable_by_key(rank);
        all
    }
}
