//! Who is in an unlisted room of a team, and since when the user is.

use distchat_crdt::{AuthorId, Message, clock::Clocks, kind, private::Invitation};

use super::view::View;
use crate::{
    model::{
        kinds::ADDED,
        private::Person,
        team::{TeamEvent, TeamEventKind},
        update::Update,
    },
    room::{RoomContext, Slot},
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

/// Returns who has first added the user to an unlisted room, and when.
pub(in crate::room) async fn admission(
    slot: &Slot,
    shared: &RoomContext,
) -> Result<Option<(AuthorId, u64)>, StoreError> {
    let Some(facts) = facts(slot, shared).await? else { return Ok(None) };
    let me = shared.signer.author();
    let full_name = slot.access.lineage.full_name.expose();
    let stored_ms = shared.store.added_ms(vec![full_name.clone()]).await?;
    let (by, added_ms) = match facts.first_addition_of(me) {
        Some(addition) => (addition.by, addition.key.time.millis()),
        // The room's older messages may arrive before the addition. The invitation was written together with it.
        None => {
            let mut invitations = shared.store.account_messages().await?;
            invitations.retain(|message| message.kind() == kind::INVITATION);
            invitations.retain(|message| {
                Invitation::read_unlisted(message.body()).is_some_and(|invitation| invitation.room == *full_name)
            });
            match invitations.iter().min_by_key(|message| message.key()) {
                Some(first) => (first.author(), first.time().millis()),
                None => (me, stored_ms),
            }
        }
    };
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
    let mut updates = vec![Update::Team { team: team.to_owned(), event: None }];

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

    for addition in facts.additions.iter().rev().take(MAX_REPORTED).rev() {
        let is_new = messages.iter().any(|message| message.key() == addition.key);
        let is_news = is_new && addition.key >= own_addition.key && addition.by != account.me;
        let others = addition.added.iter().filter(|author| **author != addition.by);
        let people: Vec<Person> = others.map(|author| person(*author)).collect();
        if is_news && !people.is_empty() {
            let kind = TeamEventKind::Added { room: slot.name.clone(), title: title.to_owned(), people };
            let event = TeamEvent { time_ms: addition.key.time.millis(), by: person(addition.by), kind };
            updates.push(Update::Team { team: team.to_owned(), event: Some(event.into()) });
        }
    }
    Ok(updates)
}
