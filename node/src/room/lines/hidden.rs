//! Which lines a team's admins have hidden. A *hide* is a message that hides a line, or shows it again. The last one holds.
//!
//! The invariant: the result depends only on the messages, the roster and the horizon. A later roster can change it, so it
//! is decided at each read, and nothing is erased: neither words in the search index, nor copies of files.

use std::collections::{BTreeMap, BTreeSet};

use distchat_crdt::{
    AuthorId, Key, RoomId, RoomName, Timestamp, Topic,
    clock::Clocks,
    private::{self, Period},
    team::{Action, Role, Team},
};

use super::view::{View, shown_nick};
use crate::{
    model::{
        error::{PostError, RoomError},
        kinds::{Annotation, HIDDEN, HIDE},
        line::{Body, Line},
        private::Person,
    },
    room::{Room, RoomContext, Slot},
    store::{PeriodId, RoomNo, Store, StoreError},
    util::time::now_ms,
};

/// The hidden ones among some lines. Each has the admin who hid it, under their name in the roster.
#[derive(Default)]
pub(crate) struct HiddenLines(BTreeMap<Key, Person>);

impl HiddenLines {
    pub(crate) async fn in_slot(slot: &Slot, shared: &RoomContext, keys: &BTreeSet<Key>) -> Result<Self, StoreError> {
        // Nothing is hidden in a public room, even if a team's room shows its history and hides lines of it there.
        let is_public = !slot.name.is_alias();
        if keys.is_empty() || is_public {
            return Ok(Self::default());
        }
        Box::pin(Self::in_room(slot.access.lineage.topic, shared, keys)).await
    }

    /// The room need not be open. If it is an earlier room, the team of its last successor decides.
    pub(crate) async fn in_room(room: Topic, shared: &RoomContext, keys: &BTreeSet<Key>) -> Result<Self, StoreError> {
        let account = shared.account();
        let Some(entry) = account.rooms.last_of(room) else { return Ok(Self::default()) };
        let team_id = entry.team;
        let Some(team) = account.teams.state(team_id) else { return Ok(Self::default()) };

        let mut sources = sources_of(entry.name.expose(), shared).await?;
        for earlier in account.rooms.earlier(entry) {
            let name = earlier.full_name.expose();
            // Hides are posted only in a team's rooms.
            if name.team_id().is_some() {
                sources.extend(sources_of(name, shared).await?);
            }
        }

        let horizon = Clocks::default().read(shared.now()).horizon;
        let mut hides: Vec<Annotation> = Vec::new();
        for Source { store, number, topic, period } in sources {
            // `counts` runs on the store's thread, so it cannot borrow `team`, and looks it up again.
            let account = account.clone();
            let counts = move |hide: &Annotation<&[u8]>| {
                let Some(team) = account.teams.state(team_id) else { return false };
                let was_member = team.vouches_for(topic, hide.author, hide.key.time, hide.seq);
                was_member && may_hide(team, hide.author, hide.key.time)
            };
            match store.last_about(number, HIDE, keys.clone(), horizon, counts).await {
                Ok(found) => hides.extend(found),
                // The period has just been erased, and its lines with it.
                Err(_) if period.is_some_and(|period| period.expiry_ms() <= now_ms()) => {}
                Err(error) => return Err(error),
            }
        }
        Ok(Self::from_hides(hides, team))
    }

    /// Applies hides that count, in the room's order.
    fn from_hides(mut hides: Vec<Annotation>, team: &Team) -> Self {
        hides.sort_by_key(|hide| hide.key);
        let mut hidden = BTreeMap::new();
        for Annotation { author, to, text, .. } in hides {
            if text == HIDDEN {
                let nick = team.nicks.get(&author).map(|nick| shown_nick(nick.as_bytes(), &author));
                hidden.insert(to, Person { author, nick });
            } else {
                hidden.remove(&to);
            }
        }
        Self(hidden)
    }

    pub(crate) fn contains(&self, line: Key) -> bool {
        self.0.contains_key(&line)
    }

    /// Takes the content out of the hidden lines. Call it after their edits, which would put a text back.
    pub(super) fn fold(&self, view: &View, lines: &mut [Line]) {
        for line in lines.iter_mut().filter(|line| !line.body.is_deleted()) {
            let Some(mut admin) = self.0.get(&line.key).cloned() else { continue };
            let (nick_in_room, _) = view.nick_now(&admin.author);
            // An author without a name is shown by the digits of their key.
            let has_name_in_room = nick_in_room != admin.author.short();
            if has_name_in_room {
                admin.nick = Some(nick_in_room);
            }
            line.body = Body::Deleted { action: line.body.is_action() };
            line.edited = false;
            line.hidden_by = Some(admin);
        }
    }
}

/// A stored room, anchor or period, which may have hides.
struct Source {
    store: Store,
    number: RoomNo,
    topic: Topic,
    period: Option<Period>,
}

async fn sources_of(full_name: &RoomName, shared: &RoomContext) -> Result<Vec<Source>, StoreError> {
    let mut sources = Vec::new();
    if let Some(number) = shared.store.find_room(full_name).await? {
        let topic = RoomId::of(full_name).topic();
        sources.push(Source { store: shared.store.clone(), number, topic, period: None });
    }
    let Some(lifetime) = private::lifetime(full_name) else { return Ok(sources) };
    for period in lifetime.periods_at(now_ms()) {
        if let Some((store, number)) = shared.periods.get(full_name, period).await? {
            let topic = PeriodId::of(full_name, period).topic;
            sources.push(Source { store, number, topic, period: Some(period) });
        }
    }
    Ok(sources)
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
        if is_admin { Ok(()) } else { Err(PostError::MayNotHide.into()) }
    }
}
