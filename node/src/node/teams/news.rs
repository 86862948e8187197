//! The task that tells users what has changed in their teams, and does the bookkeeping that can wait a moment.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use distchat_crdt::{RoomId, Timestamp, device::Retired, team::Role};
use tokio::time::sleep;

use super::{copy_rosters, note_heard, tips};
use crate::{
    account::{
        Account, Input,
        teams::{Record, TeamInput, report::Report},
    },
    model::{error::RoomError, line::Change, team::TeamStanding, update::Update},
    node::{
        Node,
        account::{observe, upkeep},
    },
    util::time::now_ms,
};

/// The pause between two rounds, and after one that has failed.
const PAUSE: Duration = Duration::from_millis(100);
const RETRY: Duration = Duration::from_secs(5);

pub(super) async fn run(node: Node, mut reported: Arc<Account>) {
    let (mut changes, mut online) = (node.0.account.changes(), BTreeMap::new());
    reported.teams.iter().filter(|it| it.standing(reported.me) == TeamStanding::Behind).for_each(|it| warn(&node, it));
    loop {
        let mut result = copy_rosters(&node).await.and(note_heard(&node).await);
        let (account, mut is_reported) = (node.0.account.read(), true);
        for team in account.teams.iter() {
            let (before, inside) = (reported.teams.get(team.id()), node.0.account.clearances.authors_inside(team.id()));
            if before.is_none_or(|it| it.roster != team.roster || it.standing(account.me) != team.standing(account.me))
            {
                result = result.and(Box::pin(report(&node, before, team)).await.inspect_err(|_| is_reported = false));
            }
            if online.insert(team.id(), inside.clone()).unwrap_or_default() != inside || before != Some(team) {
                node.hub().emit(Update::Team { team: team.alias.clone(), event: None });
            }
            result = result.and(Box::pin(copy_retirements(&node, team)).await);
        }
        for gone in reported.teams.iter().filter(|team| account.teams.get(team.id()).is_none()) {
            node.hub().emit(Update::Team { team: gone.alias.clone(), event: None });
        }
        if is_reported {
            reported = account;
        }
        if let Err(error) = &result {
            tracing::warn!(%error, "the upkeep of teams is tried again");
        }
        sleep(PAUSE).await;
        tokio::select! {
            _ = changes.changed() => {}
            () = node.0.teams.changed.notified() => {}
            () = sleep(RETRY), if result.is_err() => {}
        }
    }
}

fn warn(node: &Node, team: &Record) {
    if let Err(error) = team.check_member(node.author()) {
        node.warn(error.code(), format!("{}: {error}", team.alias));
    }
}

async fn report(node: &Node, before: Option<&Record>, team: &Record) -> Result<(), RoomError> {
    match team.standing(node.author()) {
        standing if before.map(|it| it.standing(node.author())) == Some(standing) => {}
        TeamStanding::Removed => {
            node.warn("team-removed", format!("you are no longer in the team {}: its rooms are read-only", team.alias))
        }
        TeamStanding::Refused(_) => warn(node, team),
        TeamStanding::Behind if team.has_roster() => warn(node, team),
        _ => {}
    }
    // New rooms have their aliases after this.
    upkeep::refresh(node).await?;
    // A newcomer is not told the team's whole past.
    let Some(before) = before.filter(|it| it.team().nicks.contains_key(&node.author())) else { return Ok(()) };
    let (people, account) = (observe::people(node, None).await?, node.0.account.read());
    let report = |record| Report { account: &account, record, people: &people, now_ms: now_ms() };
    for event in report(team).log(Some(before)) {
        node.hub().emit(Update::Team { team: team.alias.clone(), event: Some(event.into()) });
    }
    let known = report(before).alerts();
    for alert in report(team).alerts().into_iter().filter(|alert| !known.contains(alert)) {
        node.warn("team-alert", format!("{}: {alert}", team.alias));
    }
    if before.team().former != team.team().former {
        for entry in account.rooms.iter().filter(|entry| entry.team == Some(team.id())) {
            node.hub().emit(Update::Line { room: entry.alias.name(), change: Change::Reload });
        }
    }
    Ok(())
}

/// Takes the keys that were retired out of the roster. That of the owner stays until it has handed over.
async fn copy_retirements(node: &Node, team: &Record) -> Result<(), RoomError> {
    let (shared, me) = (&node.0.shared, node.author());
    let is_due = |author| author != me && team.team().role(author).is_some_and(|role| role < Role::Owner);
    for author in
        node.retirements().iter().map(|it| it.author).filter(|it| is_due(*it) && team.check_member(me).is_ok())
    {
        // A message has the id of its room, which is the key of a private one.
        let rooms = shared.store.rooms().await?.into_iter().map(|(name, _)| name);
        let harmless = Vec::from_iter(
            rooms.filter(|it| it.is_public() || it.team_id() == Some(team.id())).map(|it| RoomId::of(&it)),
        );
        let message = shared.store.retirements(None).await?.into_iter().find(|it| {
            it.author() == author
                && harmless.contains(&it.room())
                && shared.verifier.verify_one(it)
                && Retired::read(&it.room(), author, it.body(), &*shared.verifier).is_some()
        });
        if let Some(message) = message {
            let tips = tips(node, team, &[author], message.time().min(Timestamp::MAX)).await?;
            node.0.account.note(Input::Team(team.id(), TeamInput::Retired(message, tips))).await?;
        }
    }
    Ok(())
}
