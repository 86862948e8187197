//! Lists the inbox with one card for each thread.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
};

use distchat_crdt::{Key, RoomName};

use super::{Inbox, empty_if_gone, groups::Group, rooms_with_inbox};
use crate::{
    model::{
        error::RoomError,
        inbox::cards::{InboxCard, InboxCards},
        line::Line,
        team::is_direct,
    },
    room::Room,
    store::arrivals::inbox::MAX_ENTRIES,
    util::sorted_map::SortedMap,
};

/// Up to how many unread cards are counted.
const MAX_COUNTED: usize = 100;
/// Of how many groups the lines are read at once.
const BATCH: usize = 128;

impl Inbox {
    /// Returns up to `at_most` cards, and never more than 1,000. Unlike in [`Self::list`], a [folded](Line::folded) reply
    /// stays unread when its room's position passes it, until [its thread is read](Self::read_thread).
    ///
    /// With `mentions_only`, the cards are made only of the lines with the user's name, `@all` or `@here`.
    ///
    /// Cards are for people. So after the first call, the profile follows each thread in which it is mentioned while
    /// [notifications](Self::start_notifications) run.
    ///
    /// # Errors
    /// As for [`Self::list`].
    pub async fn cards(&self, at_most: usize, mentions_only: bool) -> Result<InboxCards, RoomError> {
        self.state.note_person();
        let rooms = rooms_with_inbox(&self.rooms);
        let groups = self.ranked_groups(&rooms).await?;
        let mut list = CardList { at_most: at_most.min(MAX_ENTRIES), mentions_only, ..CardList::default() };
        for batch in groups.chunks(BATCH) {
            let lines = self.card_lines(&rooms, batch, mentions_only).await?;
            for group in batch {
                if let Some(of_room) = lines.get(group.room()) {
                    list.add(group, of_room);
                }
            }
            let may_unread_follow = batch.last().is_some_and(Group::may_have_unread);
            if list.is_complete(may_unread_follow) {
                break;
            }
        }
        Ok(list.finish())
    }

    /// Returns a group for each possible card: those that may be unread first, and then the newest.
    async fn ranked_groups(&self, rooms: &[Room]) -> Result<Vec<Group>, RoomError> {
        let mut ranked = Vec::new();
        for room in rooms {
            let groups = empty_if_gone(self.groups(room).await)?;
            if is_direct(room.name()) {
                ranked.extend(groups.iter().flat_map(Group::split));
            } else {
                ranked.extend(groups);
            }
        }
        // What both a public room and its successor show is listed under the successor.
        ranked.sort_by_cached_key(|group| Reverse((group.may_have_unread(), group.place(), group.room().is_private())));
        Ok(ranked)
    }

    async fn card_lines(
        &self,
        rooms: &[Room],
        groups: &[Group],
        mentions_only: bool,
    ) -> Result<SortedMap<RoomName, BTreeMap<Key, Line>>, RoomError> {
        let mut lines = SortedMap::new();
        for room in rooms {
            let mut keys = BTreeSet::new();
            for group in groups.iter().filter(|group| group.room() == room.name()) {
                keys.extend(group.card_keys());
                if mentions_only {
                    keys.extend(group.keys());
                }
            }
            lines.insert(room.name().clone(), self.entry_lines(room, keys).await?);
        }
        Ok(lines)
    }
}

/// Collects the cards of ranked groups.
#[derive(Default)]
struct CardList {
    at_most: usize,
    mentions_only: bool,
    /// Each with its [place](Group::place).
    cards: Vec<(InboxCard, Option<(u64, Key)>)>,
    /// The keys of the lines that have a card.
    listed: BTreeSet<Key>,
    /// How many of the cards no later group can overtake.
    settled: usize,
    unread: usize,
}

impl CardList {
    fn add(&mut self, group: &Group, lines: &BTreeMap<Key, Line>) {
        let Some(unfiltered) = group.card(lines, false) else { return };
        let is_first = self.listed.insert(unfiltered.line.key);
        if !is_first {
            return;
        }
        if unfiltered.unread > 0 {
            self.unread += 1;
        }
        let card = if self.mentions_only { group.card(lines, true) } else { Some(unfiltered) };
        let Some(card) = card else { return };
        let is_ranked_too_high = card.unread == 0 && group.may_have_unread();
        if !is_ranked_too_high {
            self.settled += 1;
        }
        self.cards.push((card, group.place()));
    }

    fn is_complete(&self, may_unread_follow: bool) -> bool {
        let is_counted = !may_unread_follow || self.unread >= MAX_COUNTED;
        is_counted && self.settled > self.at_most
    }

    fn finish(mut self) -> InboxCards {
        self.cards.sort_by_key(|(card, place)| Reverse((card.unread > 0, *place)));
        let more = self.cards.len() > self.at_most && self.at_most < MAX_ENTRIES;
        let cards = self.cards.into_iter().take(self.at_most).map(|(card, _)| card).collect();
        InboxCards { cards, more, unread: self.unread.min(MAX_COUNTED) }
    }
}
