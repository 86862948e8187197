//! Which lines a team's admins have hidden. A *hide* is a message that hides a line, or shows it again. The last one holds.
//!
//! The invariant: the result depends only on the messages, the roster and the horizon. A later roster can change it, so it
//! is decided at each read, and nothing is erased: neither words in the search index, nor copies of files.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use distchat_crdt::{
    AuthorId, Key, RoomId, RoomName, Timestamp, Topic,
    clock::Clocks,
    private::{self, Period},
    team::{Action, Role, Team, TeamId},
};

use super::view::{View, shown_nick};
use crate::{
    account::{Account, rooms::RoomEntry},
    model::{
        error::RoomError,
        kinds::{Annotation, HIDDEN, HIDE},
        line::{Body, Line},
        private::Person,
        team::tenure::Tenure,
    },
    room::{Room, RoomContext, Slot, retirements::Vouched},
    store::{PeriodId, RoomNo, Store, StoreError},
    util::time::now_ms,
};

/// The hide that holds for a line.
struct Hide {
    key: Key,
    /// Its author, under their name in the roster.
    admin: Person,
    /// False if it shows the line again.
    is_hidden: bool,
    /// Whether the thief of a retired key may have hidden the line. The hide counts all the same: a key that is retired
    /// from an old backup casts doubt on honest hides, too.
    is_doubted: bool,
}

/// The hidden ones among some lines.
#[derive(Default)]
pub(crate) struct HiddenLines(BTreeMap<Key, Hide>);

impl HiddenLines {
    pub(crate) async fn in_slot(slot: &Slot, shared: &RoomContext, keys: &BTreeSet<Key>) -> Result<Self, StoreError> {
        // Nothing is hidden in a public room, even if a team's room shows its history and hides lines of it there.
        let is_public = !slot.name.is_alias();
        if keys.is_empty() || is_public {
            return Ok(Self::default());
        }
        Box::pin(Self::among(slot.access.lineage.topic, Some(slot), shared, keys)).await
    }

    /// The room need not be open. If it is an earlier room, the team of its last successor decides.
    pub(crate) async fn in_room(room: Topic, shared: &RoomContext, keys: &BTreeSet<Key>) -> Result<Self, StoreError> {
        Self::among(room, None, shared, keys).await
    }

    async fn among(
        room: Topic,
        slot: Option<&Slot>,
        shared: &RoomContext,
        keys: &BTreeSet<Key>,
    ) -> Result<Self, StoreError> {
        let account = shared.account();
        let Some(entry) = account.rooms.last_of(room) else { return Ok(Self::default()) };
        let reader = HideReader { shared, account: &account, team_id: entry.team, slot, lines: Some(keys) };
        reader.hidden_in(entry).await
    }

    /// Returns all lines that are hidden in a room by the team in which it was created, even if another has it by now.
    pub(crate) async fn all_in(full_name: &RoomName, shared: &RoomContext) -> Result<Vec<Key>, StoreError> {
        let account = shared.account();
        let Some(entry) = account.rooms.find(full_name) else { return Ok(Vec::new()) };
        let reader = HideReader { shared, account: &account, team_id: full_name.team_id(), slot: None, lines: None };
        let hidden = reader.hidden_in(entry).await?;
        Ok(hidden.0.into_keys().collect())
    }

    /// Returns the hidden lines of a room that its successor in another team has neither hidden nor shown again yet.
    pub(crate) async fn missing_in_successor(
        room: &RoomName,
        successor: &RoomName,
        shared: &RoomContext,
    ) -> Result<Vec<Key>, StoreError> {
        let account = shared.account();
        let reader = HideReader { shared, account: &account, team_id: successor.team_id(), slot: None, lines: None };
        let decided = reader.last_hides(&[successor]).await?;
        let mut lines = Self::all_in(room, shared).await?;
        lines.retain(|line| !decided.contains_key(line));
        Ok(lines)
    }

    pub(crate) fn contains(&self, line: Key) -> bool {
        self.0.contains_key(&line)
    }

    /// Takes the content out of the hidden lines. Call it after their edits, which would put a text back.
    pub(super) fn fold(&self, view: &View, lines: &mut [Line]) {
        for line in lines.iter_mut().filter(|line| !line.body.is_deleted()) {
            let Some(hide) = self.0.get(&line.key) else { continue };
            let mut admin = hide.admin.clone();
            let (nick_in_room, _) = view.nick_now(&admin.author);
            // An author without a name is shown by the digits of their key.
            let has_name_in_room = nick_in_room != admin.author.short();
            if has_name_in_room {
                admin.nick = Some(nick_in_room);
            }
            line.body = Body::Deleted { action: line.body.is_action() };
            line.edited = false;
            line.retired |= hide.is_doubted;
            line.hidden_by = Some(admin);
        }
    }
}

/// A stored room, anchor or period, which may have hides.
struct Source {
    store: Store,
    number: RoomNo,
    tenure: Tenure,
    period: Option<Period>,
}

/// Reads hides, and judges them by one team's roster.
struct HideReader<'a> {
    shared: &'a RoomContext,
    account: &'a Arc<Account>,
    team_id: Option<TeamId>,
    /// An open room, whose number need not be looked up.
    slot: Option<&'a Slot>,
    /// The lines whose hides are wanted, or `None` for all.
    lines: Option<&'a BTreeSet<Key>>,
}

impl HideReader<'_> {
    async fn hidden_in(&self, entry: &RoomEntry) -> Result<HiddenLines, StoreError> {
        if self.team_id.is_none() {
            return Ok(HiddenLines::default());
        }
        let earlier_rooms = self.account.rooms.earlier(entry);
        let mut rooms = vec![entry.name.expose()];
        for earlier in &earlier_rooms {
            let name = earlier.full_name.expose();
            // Hides are posted only in a team's rooms.
            if name.team_id().is_some() {
                rooms.push(name);
            }
        }
        let mut hides = self.last_hides(&rooms).await?;
        hides.retain(|_, hide| hide.is_hidden);
        Ok(HiddenLines(hides))
    }

    /// Returns for each line the last hide that counts, in any of these rooms.
    async fn last_hides(&self, full_names: &[&RoomName]) -> Result<BTreeMap<Key, Hide>, StoreError> {
        let mut sources = Vec::new();
        for full_name in full_names {
            sources.extend(self.sources_of(full_name).await?);
        }
        let mut last = BTreeMap::<Key, Hide>::new();
        for source in sources {
            let found = match self.read(&source).await {
                Ok(found) => found,
                // The period has just been erased, and its lines with it.
                Err(_) if source.period.is_some_and(|period| period.expiry_ms() <= now_ms()) => continue,
                Err(error) => return Err(error),
            };
            for (line, hide) in found {
                if last.get(&line).is_none_or(|other| other.key < hide.key) {
                    last.insert(line, hide);
                }
            }
        }
        Ok(last)
    }

    async fn read(&self, source: &Source) -> Result<BTreeMap<Key, Hide>, StoreError> {
        let team_id = self.team_id;
        let Some(team) = self.account.teams.state(team_id) else { return Ok(BTreeMap::new()) };
        let tenure = source.tenure;
        // `counts` runs on the store's thread, so it cannot borrow `team`, and looks it up again.
        let account = Arc::clone(self.account);
        let counts = move |hide: &Annotation<&[u8]>| {
            let Some(team) = account.teams.state(team_id) else { return false };
            let was_member = tenure.covers(team, hide.author, hide.key.time, hide.seq);
            was_member && may_hide(team, hide.author, hide.key.time)
        };
        let horizon = Clocks::default().read(self.shared.now()).horizon;
        let found = source.store.last_about(source.number, HIDE, self.lines.cloned(), horizon, counts).await?;

        let retirements = &self.shared.retirements;
        let is_any_by_retired_key = found.iter().any(|hide| hide.text == HIDDEN && retirements.has(&hide.author));
        let vouched = if is_any_by_retired_key {
            Vouched::read(&source.store, source.number, self.shared).await?
        } else {
            Vouched::default()
        };
        let mut hides = BTreeMap::new();
        for Annotation { key, author, to, text, .. } in found {
            let nick = team.nicks.get(&author).map(|nick| shown_nick(nick.as_bytes(), &author));
            let is_hidden = text == HIDDEN;
            let is_doubted = is_hidden && vouched.doubts(retirements, &author, key);
            hides.insert(to, Hide { key, admin: Person { author, nick }, is_hidden, is_doubted });
        }
        Ok(hides)
    }

    async fn sources_of(&self, full_name: &RoomName) -> Result<Vec<Source>, StoreError> {
        let topic = RoomId::of(full_name).topic();
        let number = match self.slot {
            Some(slot) if slot.id.topic() == topic => Some(slot.number),
            _ => self.shared.store.find_room(full_name).await?,
        };
        let mut sources = Vec::new();
        if let Some(number) = number {
            let tenure = self.account.tenure(topic, topic);
            sources.push(Source { store: self.shared.store.clone(), number, tenure, period: None });
        }
        let Some(lifetime) = private::lifetime(full_name) else { return Ok(sources) };
        for period in lifetime.periods_at(now_ms()) {
            if let Some((store, number)) = self.shared.periods.get(full_name, period).await? {
                let tenure = self.account.tenure(topic, PeriodId::of(full_name, period).topic);
                sources.push(Source { store, number, tenure, period: Some(period) });
            }
        }
        Ok(sources)
    }
}

/// Whether an author's hide of this time counts. All those of a present admin do. Those of a former admin count up to the
/// time when they lost that right.
fn may_hide(team: &Team, author: AuthorId, time: Timestamp) -> bool {
    if team.role(author).is_some_and(|role| role >= Role::Admin) {
        return true;
    }
    admin_until_ms(team, author).is_some_and(|until_ms| time.millis() <= until_ms)
}

/// Returns when somebody last ceased to be an admin. An owner who hands the team over stays an admin.
fn admin_until_ms(team: &Team, author: AuthorId) -> Option<u64> {
    let mut is_admin = false;
    let mut until_ms = None;
    for entry in &team.log {
        let grants = match entry.action() {
            Action::Found { .. } => entry.author() == author,
            Action::Appoint(member) | Action::HandOver(member) => *member == author,
            _ => false,
        };
        let dismisses = matches!(entry.action(), Action::Dismiss(admin) if *admin == author);
        let revokes = dismisses || entry.excludes() == Some(author);
        if grants {
            is_admin = true;
        } else if is_admin && revokes {
            is_admin = false;
            until_ms = Some(entry.time_ms());
        }
    }
    until_ms
}

impl Room {
    pub(crate) async fn hidden_among(&self, lines: &BTreeSet<Key>) -> Result<HiddenLines, RoomError> {
        Ok(HiddenLines::in_slot(&self.slot, &self.shared, lines).await?)
    }

    /// Refuses a hide by a user who is no admin. If it were posted, it would begin to count when they are made one.
    pub(in crate::room) fn check_may_hide(&self) -> Result<(), RoomError> {
        let account = self.shared.account();
        let role = account.teams.state(self.slot.access.team()).and_then(|team| team.role(account.me));
        let is_admin = role.is_some_and(|role| role >= Role::Admin);
        if is_admin { Ok(()) } else { Err(RoomError::MayNotHide) }
    }
}
