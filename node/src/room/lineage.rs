//! The rooms of the CRDT that front ends show as one: a successor with its earlier rooms, and the periods of each.

use std::sync::Arc;

use distchat_crdt::{
    AuthorId, Key, MessageId, RoomId, RoomName, Timestamp, Topic,
    clock::FUTURE_LIMIT_MS,
    private::{self, Lifetime, Period},
    team::{Action, Entry, Team},
};

use super::{
    RoomContext,
    lines::{
        cuts::{Ancestries, Cuts},
        unlisted,
    },
};
use crate::{
    account::{cut::Cut, rooms::Earlier},
    model::{error::RoomError, inbox::NewsStart, secret::Secret, team::is_direct},
    store::{PeriodId, RoomNo, Store, StoreError},
};

/// How far before and after a given time a message is looked for.
const NEAR_MS: u64 = 1000;
/// The time of joining for a user who has always been there, so that no message counts as older.
const SINCE_EVER_MS: u64 = 0;

#[derive(Debug)]
pub(crate) struct Lineage {
    pub(crate) full_name: Secret<RoomName>,
    pub(crate) topic: Topic,
    pub(crate) lifetime: Option<Lifetime>,
    pub(crate) team: Option<distchat_crdt::team::TeamId>,
    pub(crate) earlier: Vec<Earlier>,
    ancestries: Ancestries,
}

/// One room of the CRDT that is stored here, and has lines of a lineage.
#[derive(Clone)]
pub(crate) struct RoomPart {
    pub(crate) store: Store,
    pub(crate) number: RoomNo,
    pub(crate) topic: Topic,
    pub(crate) period: Option<Period>,
    /// Set if this is an earlier room, or a period of one.
    pub(crate) earlier: Option<Earlier>,
    /// The cut of an earlier room, if one was posted. Otherwise the time of the move decides which lines are shown.
    pub(crate) cut: Option<Arc<Cut>>,
}

impl RoomPart {
    pub(crate) fn expired_through(&self, now_ms: u64) -> Key {
        self.period.map_or(Key::MIN, |period| period.expired_through(now_ms))
    }

    /// The time up to which edits, reactions and pins count. In an earlier room it ends with the move, because removed
    /// members can go on posting there.
    pub(crate) fn horizon(&self, horizon: Timestamp) -> Timestamp {
        let margin_ms = 0;
        horizon.min(self.end(margin_ms))
    }

    /// No line with a greater key is shown. The margin is for lines that were here at the move, but dated a little ahead.
    pub(crate) fn last_place(&self) -> Key {
        Key::last_of(self.end(FUTURE_LIMIT_MS))
    }

    /// The time at which an earlier room ends: that of its cut, or else that of the move plus a margin.
    fn end(&self, margin_ms: u64) -> Timestamp {
        match (&self.cut, &self.earlier) {
            (Some(cut), _) => cut.end(),
            (None, Some(earlier)) => Timestamp::end_of_millis(earlier.moved_ms.saturating_add(margin_ms)),
            (None, None) => Timestamp::MAX,
        }
    }

    /// Whether a line that is left out may yet be shown: when the cut arrives, or when its author follows to the successor.
    /// Following counts only if the earlier room is private.
    pub(crate) fn may_show_later(&self, author: AuthorId, key: Key) -> bool {
        self.earlier.as_ref().is_some_and(|earlier| match &self.cut {
            Some(cut) => earlier.name.is_private() && !cut.followed.contains_key(&author),
            None => earlier.name.is_private() || key <= self.last_place(),
        })
    }

    /// Whether a message is within the cut. Without a cut, all are.
    pub(crate) fn counts(&self, author: AuthorId, key: Key, seq: u64) -> bool {
        self.cut.as_ref().is_none_or(|cut| cut.counts(author, key, seq))
    }
}

impl Lineage {
    pub(crate) fn new(full_name: Secret<RoomName>, earlier: Vec<Earlier>) -> Self {
        let topic = RoomId::of(full_name.expose()).topic();
        let lifetime = private::lifetime(full_name.expose());
        Self {
            team: full_name.expose().team_id(),
            full_name,
            topic,
            lifetime,
            earlier,
            ancestries: Ancestries::default(),
        }
    }

    /// Whether the lineage is just one room of the CRDT.
    pub(crate) fn is_plain(&self) -> bool {
        self.lifetime.is_none() && self.earlier.is_empty()
    }

    /// The full names of the room itself, and then of its earlier rooms.
    pub(super) fn rooms(&self) -> impl Iterator<Item = (&RoomName, Option<&Earlier>)> {
        let earlier = self.earlier.iter().map(|earlier| (earlier.full_name.expose(), Some(earlier)));
        [(self.full_name.expose(), None)].into_iter().chain(earlier)
    }

    /// Returns the topics of all its parts, stored or not. Of a room's periods, the newest comes first.
    pub(crate) fn topics(&self, now_ms: u64) -> Vec<Topic> {
        let topics_of_room = |(name, _)| match private::lifetime(name) {
            Some(lifetime) => {
                lifetime.periods_at(now_ms).rev().map(|period| PeriodId::of(name, period).topic).collect()
            }
            None => vec![RoomId::of(name).topic()],
        };
        self.rooms().flat_map(topics_of_room).collect()
    }

    /// Returns its parts. They are looked up each time, because a room may be forgotten, and another one get its number.
    pub(crate) async fn parts(&self, shared: &RoomContext, now_ms: u64) -> Result<Vec<RoomPart>, StoreError> {
        let mut parts = Vec::new();
        for (name, earlier) in self.rooms() {
            let part = |store, number, topic, period| RoomPart {
                store,
                number,
                topic,
                period,
                earlier: earlier.cloned(),
                cut: None,
            };
            let Some(lifetime) = private::lifetime(name) else {
                if let Some(number) = shared.store.find_room(name).await? {
                    parts.push(part(shared.store.clone(), number, RoomId::of(name).topic(), None));
                }
                continue;
            };
            for period in lifetime.periods_at(now_ms) {
                if let Some((store, number)) = shared.periods.get(name, period).await? {
                    parts.push(part(store, number, PeriodId::of(name, period).topic, Some(period)));
                }
            }
        }

        let cuts = Box::pin(Cuts::read(&shared.store, &self.earlier)).await?;
        for RoomPart { store, number, period, earlier, cut, .. } in &mut parts {
            if let Some(earlier) = earlier {
                *cut = Box::pin(cuts.of(earlier, *period, (store, *number), &self.ancestries)).await?.map(Arc::new);
            }
        }
        Ok(parts)
    }
}

impl super::Slot {
    /// Returns the parts of the whole room, of which this may be a period.
    pub(crate) async fn parts(&self, shared: &RoomContext) -> Result<Vec<RoomPart>, StoreError> {
        if !self.access.lineage.is_plain() {
            return Box::pin(self.access.lineage.parts(shared, crate::util::time::now_ms())).await;
        }
        let topic = self.access.lineage.topic;
        Ok(vec![RoomPart {
            store: self.store.clone(),
            number: self.number,
            topic,
            period: None,
            earlier: None,
            cut: None,
        }])
    }
}

impl super::Room {
    /// See [`super::Slot::parts`].
    pub(crate) async fn parts(&self) -> Result<Vec<RoomPart>, StoreError> {
        self.slot.parts(&self.shared).await
    }

    /// Returns the key of the message with this id, if it is here. With `near`, only those within a second of that time are looked
    /// at. Without, the search goes back from the newest message, so an unknown id reads all keys.
    ///
    /// # Errors
    /// As for [`Self::lines`].
    pub async fn key_of(&self, id: MessageId, near: Option<Timestamp>) -> Result<Option<Key>, RoomError> {
        self.check_usable()?;
        let times = match near {
            Some(time) => {
                let earliest = Timestamp::from_millis(time.millis().saturating_sub(NEAR_MS));
                let latest = Timestamp::end_of_millis(time.millis().saturating_add(NEAR_MS));
                (earliest, latest)
            }
            None => (Timestamp(0), Timestamp::MAX),
        };
        for part in self.slot.parts(&self.shared).await? {
            if let Some(key) = part.store.key_of(part.number, id, times).await? {
                return Ok(Some(key));
            }
        }
        Ok(None)
    }

    /// Returns when this device joined the room, an earlier one, or its team. Older lines are not news to the user.
    pub(crate) async fn joined_ms(&self) -> Result<u64, StoreError> {
        // All of a conversation or group message is addressed to the user, however late this device has opened it.
        if is_direct(self.name()) {
            return Ok(SINCE_EVER_MS);
        }
        let lineage = &self.slot.access.lineage;
        let account = self.shared.account();
        let of_team = account.rooms.iter().filter(|room| room.team.is_some() && room.team == lineage.team);
        let mut names: Vec<RoomName> = lineage.rooms().map(|(name, _)| name.clone()).collect();
        names.extend(of_team.map(|room| room.name.expose().clone()));
        let stored_ms = self.shared.store.added_ms(names).await?;
        let admission = Box::pin(unlisted::admission(&self.slot, &self.shared)).await?;
        Ok(admission.map_or(stored_ms, |(_, added_ms)| added_ms.max(stored_ms)))
    }

    /// Returns when the user joined, on any device, and who invited them to the room's team or added them to the room.
    pub(crate) async fn news_start(&self) -> Result<NewsStart, StoreError> {
        if !is_direct(self.name())
            && let Some((by, added_ms)) = Box::pin(unlisted::admission(&self.slot, &self.shared)).await?
        {
            return Ok(NewsStart { joined_ms: added_ms, invited: Some((by, added_ms)) });
        }
        let device_joined_ms = self.joined_ms().await?;
        let account = self.shared.account();
        let team = account.teams.state(self.slot.access.lineage.team);
        let user_joined_ms = match team.and_then(|team| first_join(team, account.me)) {
            Some(join) => join.time_ms().min(device_joined_ms),
            None if self.may_have_joined_earlier() => SINCE_EVER_MS,
            None => device_joined_ms,
        };
        let invitation = team.and_then(|team| first_invitation(team, account.me));
        let invited = invitation.map(|entry| (entry.author(), entry.time_ms()));
        Ok(NewsStart { joined_ms: user_joined_ms, invited })
    }

    /// Whether the user may know the room from another device, or from before its history was lost.
    fn may_have_joined_earlier(&self) -> bool {
        let position = self.shared.state.read().state.read(self.name());
        let has_read_before = position.is_some_and(|read| read > Key::MIN);
        self.has_other_devices() || has_read_before
    }

    pub(crate) fn has_other_devices(&self) -> bool {
        self.shared.account().devices.list(crate::util::time::now_ms()).len() > 1
    }
}

/// Returns the entry by which somebody founded a team, or first joined it.
fn first_join(team: &Team, member: AuthorId) -> Option<&Entry> {
    team.log.iter().find(|entry| match entry.action() {
        Action::Found { .. } => entry.author() == member,
        Action::Join(claim) => claim.member == member,
        _ => false,
    })
}

/// Returns the invitation with which somebody first joined a team.
fn first_invitation(team: &Team, member: AuthorId) -> Option<&Entry> {
    let Action::Join(claim) = first_join(team, member)?.action() else { return None };
    team.invitations.get(&claim.invitation).map(|invite| &invite.entry)
}
