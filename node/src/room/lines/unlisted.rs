//! Who is in an unlisted room of a team, and since when the user is.

use std::collections::BTreeSet;

use distchat_crdt::{AuthorId, Key, Message, clock::Clocks, kind};

use super::view::View;
use crate::{
    model::{
        kinds::ADDED,
        private::Person,
        team::{TeamEvent, TeamEventKind},
        update::Update,
    },
    room::{Room, RoomContext, Slot},
    store::{StoreError, teams::UnlistedFacts},
};

/// How many additions of one commit users are told of: the newest.
const MAX_REPORTED: usize = 8;

/// Returns `None` unless the slot is that of an unlisted room, or of one of its periods.
pub(super) async fn facts(slot: &Slot, shared: &RoomContext) -> Result<Option<UnlistedFacts>, StoreError> {
    let lineage = &slot.access.lineage;
    let Some(team) = slot.access.team() else { return Ok(None) };
    let account = shared.account();
    let Some(record) = account.teams.get(team) else { return Ok(None) };
    if !account.is_unlisted(lineage.topic) {
        return Ok(None);
    }
    let names = vec![lineage.full_name.expose().clone()];
    let horizon = Clocks::default().read(shared.now()).horizon;
    let mut found = Box::pin(shared.store.unlisted_facts(names, record.roster.clone(), horizon)).await?;
    Ok(found.pop())
}

impl Room {
    /// Returns who was in an unlisted room before they left the team, has returned to the team, and is not in the room again.
    pub(crate) async fn returned_outsiders(&self) -> Result<BTreeSet<AuthorId>, StoreError> {
        let facts = facts(&self.slot, &self.shared).await?;
        Ok(facts.map(|facts| facts.returned).unwrap_or_default())
    }

    /// Queues the others' additions to an unlisted room for the relay, which may have deleted them. A newcomer needs them to
    /// see who reads along. The user's own are renewed every day.
    pub(crate) async fn renew_additions(&self) -> Result<(), StoreError> {
        let Some(facts) = facts(&self.slot, &self.shared).await? else { return Ok(()) };
        let me = self.shared.signer.author();
        let keys: Vec<Key> =
            facts.additions.iter().filter(|addition| addition.by != me).map(|addition| addition.key).collect();
        self.shared.store.deposit_again(self.slot.number, keys).await
    }
}

/// Returns who has first added the user to an unlisted room, and when.
pub(in crate::room) async fn admission(
    slot: &Slot,
    shared: &RoomContext,
) -> Result<Option<(AuthorId, u64)>, StoreError> {
    let Some(facts) = facts(slot, shared).await? else { return Ok(None) };
    let me = shared.signer.author();
    let full_name = slot.access.lineage.full_name.expose();
    let stored_ms = shared.store.added_ms(vec![full_name.clone()]).await?;
    let mut first = facts.first_addition_of(me).map(|addition| (addition.by, addition.key.time.millis()));
    // The colleague's addition may arrive after the user's own, and after older messages. The invitation was written with it.
    let is_by_colleague = first.is_some_and(|(by, _)| by != me);
    if !is_by_colleague {
        let invitations = shared.store.unlisted_invitations(full_name).await?;
        let invited = invitations.first().map(|(message, _)| (message.author(), message.time().millis()));
        first = first.into_iter().chain(invited).min_by_key(|(_, at_ms)| *at_ms);
    }
    let (by, added_ms) = first.unwrap_or((me, stored_ms));
    // The other's clock may be fast.
    Ok(Some((by, added_ms.min(stored_ms))))
}

/// Returns the updates for stored messages that change who is in an unlisted room. Additions before the user's own are not told.
pub(super) async fn updates(
    slot: &Slot,
    shared: &RoomContext,
    view: &View,
    messages: &[&Message],
) -> Result<Vec<Update>, StoreError> {
    let Some(team) = slot.name.team() else { return Ok(Vec::new()) };
    let changes_people =
        messages.iter().any(|message| matches!(message.kind(), ADDED | kind::NICK) || message.seq() == 0);
    if !changes_people || slot.access.period.is_some() {
        return Ok(Vec::new());
    }
    let Some(facts) = facts(slot, shared).await? else { return Ok(Vec::new()) };
    shared.changed_people.mark(slot.access.lineage.topic, ());
    let mut updates = Vec::new();

    let account = shared.account();
    let Some(roster) = account.teams.state(slot.access.team()) else { return Ok(updates) };
    let Some(own_addition) = facts.first_addition_of(account.me) else { return Ok(updates) };
    // A group message announces itself by its first line.
    if account.is_group(slot.access.lineage.topic) {
        return Ok(updates);
    }
    let mut nicks = roster.nicks.clone();
    nicks.retain(|_, nick| !nick.is_empty());
    nicks.extend(view.current_names());
    let person = |author: AuthorId| Person { author, nick: nicks.get(&author).cloned() };
    let title = if facts.title.is_empty() { slot.access.full_name.expose().label() } else { facts.title.as_str() };

    let new_keys: BTreeSet<Key> = messages.iter().map(|message| message.key()).collect();
    for addition in &facts.additions {
        let is_new = new_keys.contains(&addition.key);
        let is_news = is_new && addition.key >= own_addition.key && addition.by != account.me;
        let others = addition.added.iter().filter(|author| **author != addition.by);
        let people: Vec<Person> = others.map(|author| person(*author)).collect();
        if is_news && !people.is_empty() {
            let kind = TeamEventKind::Added { room: slot.name.clone(), title: title.to_owned(), people };
            let event = TeamEvent { time_ms: addition.key.time.millis(), by: person(addition.by), kind };
            updates.push(Update::Team { team: team.to_owned(), event: Some(event.into()) });
        }
    }
    updates.drain(..updates.len().saturating_sub(MAX_REPORTED));
    Ok(updates)
}
