//! Judges a run by what the users did, and by the bytes that each of them could read.

use std::collections::{BTreeMap, BTreeSet};

use distchat_crdt::{AuthorId, Key, RoomId, Topic, team::EntryId};

use super::profile::SimProfile;
use crate::{
    account::{
        names::SecretName,
        simulator::{Stop, require},
    },
    model::{kinds::ADDED, team::added},
};

/// What the users have done with one unlisted room.
#[derive(Default)]
struct Circle {
    /// The secret in its name, and its id, which is in each of its messages. Either opens the room.
    secrets: [Vec<u8>; 2],
    /// Who may know these, and who has added each. The creator and a member's new key have added themselves.
    adders: BTreeMap<AuthorId, BTreeSet<AuthorId>>,
    /// Who has ever left it.
    leavers: BTreeSet<AuthorId>,
}

impl Circle {
    fn is_revealed_by(&self, bytes: &[u8]) -> bool {
        self.secrets.iter().any(|secret| bytes.windows(secret.len()).any(|window| window == secret.as_slice()))
    }
}

#[derive(Default)]
pub(super) struct Oracle {
    circles: BTreeMap<Topic, Circle>,
    retired: BTreeSet<AuthorId>,
    /// The entries that were ever void for anybody.
    voided: BTreeSet<EntryId>,
    /// The rooms that each greeting or message reveals. Most come many times, and searching is slow.
    revealed: BTreeMap<Vec<u8>, Vec<Topic>>,
}

impl Oracle {
    pub(super) fn room_count(&self) -> usize {
        self.circles.len()
    }

    pub(super) fn is_retired(&self, author: AuthorId) -> bool {
        self.retired.contains(&author)
    }

    pub(super) fn was_added(&self, room: Topic, author: AuthorId) -> bool {
        self.circles[&room].adders.contains_key(&author)
    }

    pub(super) fn note_created(&mut self, room: &SecretName, by: AuthorId) {
        let (_, digits) = room.expose().as_str().rsplit_once('~').unwrap();
        let secrets = [digits.as_bytes().to_vec(), RoomId::of(room.expose()).0.to_vec()];
        self.circles.insert(room.topic, Circle { secrets, ..Circle::default() });
        self.note_added(room.topic, by, by);
    }

    pub(super) fn note_added(&mut self, room: Topic, who: AuthorId, by: AuthorId) {
        self.circles.get_mut(&room).unwrap().adders.entry(who).or_default().insert(by);
    }

    pub(super) fn note_left(&mut self, room: Topic, who: AuthorId) {
        self.circles.get_mut(&room).unwrap().leavers.insert(who);
    }

    /// The new key takes the old one's place in the rooms that have reached the retiring device.
    pub(super) fn note_retired(&mut self, old: &SimProfile, heir: AuthorId) {
        self.retired.insert(old.me());
        let rooms: Vec<Topic> = self.circles.keys().copied().collect();
        for room in rooms {
            let Some(entry) = old.account().rooms.get(room) else { continue };
            self.note_added(room, heir, heir);
            if !entry.is_joined() {
                self.note_left(room, heir);
            }
        }
    }

    /// Checks both invariants on everything that has arrived since the last call.
    pub(super) fn check_secrecy(&mut self, profiles: &mut [SimProfile]) -> Result<(), Stop> {
        for record in profiles.iter().filter_map(|profile| profile.device.record()) {
            self.voided.extend(record.team().void.iter().map(|entry| entry.id()));
        }
        for (at, profile) in profiles.iter_mut().enumerate() {
            let me = profile.me();
            for greeting in std::mem::take(&mut profile.device.received) {
                let mut bytes = Vec::new();
                ciborium::into_writer(&greeting, &mut bytes).unwrap();
                require(self.may_read(me, bytes), || format!("{at} was never added, but learns a room from a roster"))?;
            }
            for post in std::mem::take(&mut profile.unchecked) {
                let bytes = post.message.bytes().to_vec();
                require(self.may_read(me, bytes), || {
                    format!("{at} was never added, but learns a room from a message")
                })?;

                let is_after_removal =
                    post.known_removals.iter().any(|(who, removal)| *who == me && !self.voided.contains(removal));
                let place = if self.circles.contains_key(&post.room.topic) { "in" } else { "outside" };
                require(post.message.author() == me || !is_after_removal, || {
                    format!("{at} has what was written {place} an unlisted room after their removal")
                })?;
            }
        }
        Ok(())
    }

    fn may_read(&mut self, reader: AuthorId, bytes: Vec<u8>) -> bool {
        let circles = &self.circles;
        let rooms = self.revealed.entry(bytes).or_insert_with_key(|bytes| {
            circles.iter().filter(|(_, circle)| circle.is_revealed_by(bytes)).map(|(room, _)| *room).collect()
        });
        rooms.iter().all(|room| circles[room].adders.contains_key(&reader))
    }

    /// After everybody has met everybody, each added member has the room on all their devices. The first profile is the owner's.
    pub(super) fn check_agreement(&self, profiles: &[SimProfile]) -> Result<(), Stop> {
        let team = profiles[0].device.record().unwrap().team();
        let members: BTreeSet<AuthorId> =
            team.members.keys().copied().filter(|member| !self.is_retired(*member)).collect();
        let current: Vec<(usize, &SimProfile)> =
            profiles.iter().enumerate().filter(|(_, profile)| members.contains(&profile.me())).collect();
        for (&room, circle) in &self.circles {
            for &(at, profile) in &current {
                let Some(adders) = circle.adders.get(&profile.me()) else { continue };
                // The invitation of a former member waits for the user.
                let adders = adders & &members;
                if adders.is_empty() || circle.leavers.contains(&profile.me()) {
                    continue;
                }
                require(profile.is_in(room), || format!("{at} was added, but lacks the room"))?;
                // Whoever leaves a room no longer serves what they have posted there.
                let have_adders_left = adders.is_subset(&circle.leavers);
                require(have_adders_left || is_named_as_added(profile, room), || {
                    format!("{at} is not in the list of members")
                })?;
            }
            for &(at, one) in &current {
                for &(with, other) in &current {
                    require(agree_on(room, one, other), || format!("{at} and {with} disagree about a room"))?;
                }
            }
        }
        Ok(())
    }
}

fn is_named_as_added(profile: &SimProfile, room: Topic) -> bool {
    let mut addings = profile.posts(room).filter(|post| post.message.kind() == ADDED);
    addings.any(|post| added::read(post.message.body()).unwrap().contains(&profile.me()))
}

/// Everybody in a room has the same alias and history, and a person is in it on all their devices or on none.
fn agree_on(room: Topic, one: &SimProfile, other: &SimProfile) -> bool {
    let alias = |profile: &SimProfile| profile.account().rooms.get(room).map(|entry| entry.alias.clone());
    let keys = |profile: &SimProfile| -> Vec<Key> { profile.posts(room).map(|post| post.message.key()).collect() };
    match (one.is_in(room), other.is_in(room)) {
        (true, true) => alias(one) == alias(other) && keys(one) == keys(other),
        (false, false) => true,
        _ => one.me() != other.me(),
    }
}
