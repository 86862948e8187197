//! The members of a room.

use std::collections::{BTreeMap, BTreeSet};

use distchat_crdt::AuthorId;

use super::Task;
use crate::{model::event::Member, room::lines::team::Membership};

impl Task {
    /// The authors who have written here or are here now, at most `at_most`, in the order of [`crate::room::Room::members`].
    pub(super) fn members(&self, at_most: usize) -> Vec<Member> {
        let room = self.replica.room();
        let own = self.shared.signer.author();
        let present = self.shared.network.present(self.slot.handle());
        let behind_peers = present.iter().filter(|member| member.relayed).map(|member| member.author);
        // A guest's first post is their name. Without it, there is nobody to list.
        let guests = self.shared.presence.guests(&self.slot.id).into_iter();
        let guests = guests.filter(|guest| room.authors().contains_key(guest));
        let here: BTreeSet<AuthorId> =
            self.replica.peers().map(|(_, author)| author).chain(behind_peers).chain(guests).chain([own]).collect();
        let mut announced: BTreeMap<AuthorId, &[u8]> =
            present.iter().map(|member| (member.author, &*member.nick)).collect();
        let own_nick = self.own_nick();
        announced.insert(own, own_nick.as_deref().unwrap_or_default().as_bytes());
        announced.retain(|author, nick| here.contains(author) && !nick.is_empty());
        if let (Some(partner), Some(nick)) = (self.slot.access.partner(), &self.slot.access.partner_nick) {
            announced.entry(partner).or_insert(nick.as_bytes());
        }
        let mut announced = self.feed.view.announced(&announced);
        let silent =
            here.iter().filter(|author| !room.authors().contains_key(author)).map(|author| (*author, 0, false));
        let authors = room.authors().iter().map(|(author, log)| (*author, log.count(), log.is_forked()));
        let membership = Membership::of(&self.slot, &self.shared);
        let mut all: Vec<(AuthorId, u64, bool)> = authors
            .chain(silent)
            .filter(|(author, ..)| self.slot.access.admits(author) && (*author == own || membership.has(*author)))
            .collect();
        let rank = |(author, messages, _): &(AuthorId, u64, bool)| {
            (std::cmp::Reverse((*author == own, here.contains(author), *messages)), *author)
        };
        if all.len() > at_most {
            // A peer can make up any number of authors, so not all of them are sorted.
            all.select_nth_unstable_by_key(at_most, rank);
            all.truncate(at_most);
        }
        all.sort_unstable_by_key(rank);
        let member = |(author, messages, forked)| {
            let (mut nick, nick_shared) = announced.remove(&author).unwrap_or_else(|| self.feed.view.nick_now(&author));
            if author == own
                && let Some(known) = &own_nick
            {
                known.clone_into(&mut nick);
            }
            let missing = room.missing_by(&author);
            let (online, own) = (here.contains(&author), author == own);
            Member { author, nick, nick_shared, online, own, forked, messages, missing }
        };
        all.into_iter().map(member).collect()
    }
}
