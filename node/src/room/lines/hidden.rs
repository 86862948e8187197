//! Which lines a team's admins have hidden.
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
        person::Person,
    },
    room::{Room, RoomContext, Slot},
    store::{PeriodId, RoomNo, Store, StoreError},
    util::time::now_ms,
};

/// The hidden ones among some lines. Each has its admin, with the name from the roster.
#[derive(Default)]
pub(crate) struct HiddenLines(BTreeMap<Key, Person>);

impl HiddenLines {
    pub(crate) async fn in_slot(slot: &Slot, shared: &RoomContext, keys: &BTreeSet<Key>) -> Result<Self, StoreError> {
        // A public room goes on unchanged after a team has taken its history.
        if keys.is_empty() || !slot.name.is_alias() {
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
            if name.team_id().is_some() {
                sources.extend(sources_of(name, shared).await?);
            }
        }

        let horizon = Clocks::default().read(shared.now()).horizon;
        let mut hides: Vec<Annotation> = Vec::new();
        for Source { store, number, topic, period } in sources {
            let account = account.clone();
            let counts = move |hide: &Annotation<&[u8]>| {
                let Some(team) = account.teams.state(team_id) else { return false };
                team.vouches_for(topic, hide.author, hide.key.time, hide.seq)
                    && may_hide(team, hide.author, hide.key.time)
            };
            match store.last_about(number, HIDE, keys.clone(), horizon, counts).await {
                Ok(found) => hides.extend(found),
                // The period has just been erased, and its lines with it.
                Err(_) if period.is_some_and(|period| period.expiry_ms() <= now_ms()) => {}
                Err(error) => return Err(error),
            }
        }
        Ok(Self::after(hides, team))
    }

    /// Applies hides that count, in the room's order.
    fn after(mut hides: Vec<Annotation>, team: &Team) -> Self {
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

/// Whether somebody is an admin, or has lost that right no earlier than `time`.
fn may_hide(team: &Team, author: AuthorId, time: Timestamp) -> bool {
    if team.role(author) >= Some(Role::Admin) {
        return true;
    }
    admin_until_ms(team, author).is_some_and(|until_ms| time.millis() <= until_ms)
}

/// Returns when somebody last ceased to be an admin. An owner who hands the team over stays one.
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

    /// Refuses a hide by a user who is no admin. It would take effect as soon as they became one.
    pub(in crate::room) fn check_may_hide(&self) -> Result<(), RoomError> {
        let account = self.shared.account();
        let role = account.teams.state(self.slot.access.team()).and_then(|team| team.role(account.me));
        if role >= Some(Role::Admin) { Ok(()) } else { Err(PostError::MayNotHide.into()) }
    }
}
