//! Drives the [teams](crate::account::teams) of the account.
//!
//! [`Teams`] is what users do with them. One task runs the [`exchange`] of greetings with peers, and another reports the [`news`].
//! The task of relays carries the rosters by mail.

mod exchange;
mod handle;
mod links;
mod news;

use std::collections::{BTreeMap, BTreeSet};

use distchat_crdt::{
    AuthorId, RoomId, Timestamp,
    clock::FUTURE_LIMIT_MS,
    sync::SyncState,
    team::{Entry, EntryId, MAX_TIPS, TeamId, Tip},
};
use tokio::sync::{Mutex, Notify, mpsc};

pub use self::handle::Teams;
use self::links::Links;
use super::{Node, account::observe, private::relays::rosters};
use crate::{
    account::{
        Input,
        teams::{Record, TeamInput},
    },
    model::error::RoomError,
    net::teams::Asked,
    util::time::now_ms,
};

/// A node's part for teams.
pub(super) struct Driver {
    requests: Mutex<mpsc::Receiver<Asked>>,
    links: Links,
    /// The entries that the history has.
    copied: Mutex<BTreeMap<TeamId, BTreeSet<EntryId>>>,
    /// A member has come or gone, or a key may have been retired.
    pub(super) changed: Notify,
}

impl Driver {
    pub(super) fn new(requests: mpsc::Receiver<Asked>) -> Self {
        Self { requests: requests.into(), links: Links::default(), copied: Mutex::default(), changed: Notify::new() }
    }
}

/// Gives the account what the history has of rosters. This comes before any room is opened.
pub(super) async fn recover(node: &Node) {
    // A history that cannot be read is reported when a room is opened.
    for (team, entries) in node.0.shared.store.rosters().await.unwrap_or_default() {
        node.0.teams.copied.lock().await.insert(team, entries.iter().map(Entry::id).collect());
        if let Err(error) = node.0.account.note(Input::Team(team, TeamInput::Recover(entries))).await {
            node.0.teams.requests.lock().await.close();
            node.warn(error.code(), format!("your teams stay offline until the next start: {error}"));
        }
    }
}

pub(super) fn start(node: &Node) {
    if node.0.teams.requests.try_lock().is_ok_and(|requests| !requests.is_closed()) {
        node.supervise("greeting of team members", exchange::run);
    }
    let account = node.0.account.read();
    node.supervise("news of teams", move |node| news::run(node, account.clone()));
}

/// The tasks have ended.
pub(super) async fn stop(node: &Node) {
    if let Err(error) = note_heard(node).await.and(copy_rosters(node).await) {
        tracing::warn!(%error, "the state of teams is completed at the next start");
    }
}

async fn copy_rosters(node: &Node) -> Result<(), RoomError> {
    let (mut copied, account, store) = (node.0.teams.copied.lock().await, node.0.account.read(), &node.0.shared.store);
    for team in account.teams.iter() {
        let known = copied.entry(team.id()).or_default();
        let new = Vec::from_iter(team.roster.entries().filter(|entry| !known.contains(&entry.id())).cloned());
        if !new.is_empty() {
            store.extend_roster(team.id(), new.clone()).await?;
            known.extend(new.iter().map(Entry::id));
        }
    }
    Ok(())
}

/// Deletes the copies of the teams that the user has just forgotten.
pub(super) async fn forget_rosters(node: &Node, before: &crate::account::Account) -> Result<(), RoomError> {
    for team in before.teams.iter().map(Record::id).filter(|team| node.0.account.read().teams.get(*team).is_none()) {
        node.0.teams.copied.lock().await.remove(&team);
        node.0.shared.store.forget_roster(team).await?;
    }
    Ok(())
}

async fn note_heard(node: &Node) -> Result<(), RoomError> {
    for (team, heard) in node.0.teams.links.take_heard() {
        if node.0.account.read().teams.get(team).is_some_and(|it| !it.unaware.is_empty()) {
            node.0.account.note(Input::Team(team, TeamInput::Heard(heard))).await?;
        }
    }
    Ok(())
}

/// Whether somebody has spoken since the start who would know of a removal: the relay, the owner, or two members. A single one
/// may be the removed.
pub(super) fn has_heard(node: &Node, team: &Record) -> bool {
    let level = node.0.teams.links.level_with(team);
    level.len() > 1
        || level.iter().any(|author| team.team().role(*author) == Some(distchat_crdt::team::Role::Owner))
        || rosters::is_fetched(node, team.id())
}

/// Returns how far authors have written in the rooms of a team, up to a time. The latest tips are kept if there are too many.
///
/// Other members may have more of a room that is not in sync here. There, all that is dated before now counts.
async fn tips(node: &Node, team: &Record, authors: &[AuthorId], until: Timestamp) -> Result<Vec<Tip>, RoomError> {
    let (shared, now, mut tips) = (&node.0.shared, until.min(Timestamp::end_of_millis(now_ms())), Vec::new());
    let until = until.min(Timestamp::end_of_millis(now_ms() + FUTURE_LIMIT_MS));
    for room in &team.team().rooms {
        let is_whole = node.room(&room.name).is_some_and(|room| room.info().sync == SyncState::InSync);
        let mut parts =
            vec![(room.topic, shared.store.find_room(&room.name).await?.map(|it| (shared.store.clone(), it)))];
        for period in room.name.lifetime().into_iter().flat_map(|lifetime| lifetime.periods_at(now_ms())) {
            parts.push((RoomId::of(&period.name(&room.name)).topic(), shared.periods.get(&room.name, period).await?));
        }
        for (topic, stored) in parts {
            for &author in authors {
                let held = match &stored {
                    Some((store, number)) => store.reach(*number, author, until).await?,
                    None => None,
                };
                let reach = if is_whole { held } else { Some((held.map_or(now, |(time, _)| time.max(now)), u64::MAX)) };
                tips.extend(reach.map(|(time, seq)| Tip { chain: Tip::chain(topic, author), time, seq }));
            }
        }
    }
    tips.sort_by_key(|tip| std::cmp::Reverse(tip.time));
    tips.truncate(MAX_TIPS);
    Ok(tips)
}

/// The name under which the user founds or joins a team. It is empty if they have none.
async fn own_nick(node: &Node) -> Result<String, RoomError> {
    let written = observe::people(node, Some(node.author())).await?.person(node.author()).nick;
    let stored = node.0.shared.state.read();
    let chosen = stored.configured_nick.clone().or_else(|| stored.state.nick.clone());
    Ok(chosen.or(written).or_else(|| node.0.shared.default_nick.clone()).unwrap_or_default())
}
