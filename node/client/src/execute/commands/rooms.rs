//! Entering, leaving and listing rooms.

use std::collections::BTreeMap;

use distchat_node::{Code, RoomName, RoomRef, StateChange};

use super::run::Run;
use super::{closed, unlisted};
use crate::base::room_kind::RoomKind;
use crate::execute::review::target;
use crate::features::hall;
use crate::features::homes::new_room;
use crate::features::nearby::MAX_SEEN_ROOMS;
use crate::features::private::{self, roll, secret};
use crate::features::team::lookup::{self, Purpose};
use crate::features::team::private::{PrivateRoom, private_titles};
use crate::features::team::{groups, sync, titles};
use crate::model::question::switch;
use crate::model::report::{Report, Row};
use crate::rpc::{Client, OrLog, Problem, Room};

pub(super) async fn join(run: &mut Run, typed: RoomName) -> Result<(), Problem> {
    let node = run.node();
    if typed.is_conversation()
        && let Some(people) = groups::listed_in(&node, &typed).await
    {
        return Box::pin(unlisted::open_group(run, people)).await;
    }
    let name = resolve(run, typed).await?;
    // A person has been asked already.
    let is_person = run.policy().is_person_in_chat();
    if !is_person && let Some(doubt) = Box::pin(target::doubt(&node, &name, is_person)).await? {
        return Err(Problem::new(Code::HeldBack, target::refusal_in_pipe(&doubt, &name)));
    }
    // A room that is open already is entered all the same: it may be open only for as long as somebody reads it.
    let already_open = node.room_info(&name);
    // Opening a conversation sends nothing, not even a name.
    let takes_nick = already_open.is_none() && !name.is_conversation();
    let nick = if takes_nick { run.context.nick.clone() } else { None };
    if let Err(problem) = run.enter(&name, nick.as_deref()).await {
        if node.room(&name).is_none() {
            run.outcome.closed = Some(name);
        }
        return Err(problem);
    }
    if let Some(info) = already_open {
        run.tell(Report::Switched(info)).await;
    }
    // A public room may be mistaken for one with fewer readers. Only the most specific warning is given.
    if let Some(notice) = namesake_notice(&node, &name) {
        run.tell(notice).await;
    } else if let Some(titled) = titles::namesake(&node, &name).await {
        run.notice(switch::namesake_warning(&name, &titled)).await;
    } else if let Some(warning) = lookup::clash_warning(&node, &name).await {
        run.notice(warning).await;
    }
    Ok(())
}

/// Returns the room that a user means.
async fn resolve(run: &mut Run, typed: RoomName) -> Result<RoomName, Problem> {
    let node = run.node();
    match typed.to_ref() {
        RoomRef::Public(_) | RoomRef::Secret => {
            secret::check_room(&node, &typed).await?;
            Ok(typed)
        }
        RoomRef::Private(_) => lookup::resolve(&node, &typed, Purpose::writing(run.policy().is_person())).await,
        RoomRef::Direct(_) => {
            if !run.policy().is_person() {
                private::people::refuse_ambiguous(&node, typed.as_str()).await?;
            }
            conversation(run, &typed).await
        }
    }
}

/// Returns the conversation with a person, and warns if the user may mean somebody else.
pub(super) async fn conversation(run: &mut Run, typed: &RoomName) -> Result<RoomName, Problem> {
    let mut doubts = Vec::new();
    let contact = private::addressee(&run.node(), typed.as_str(), &mut doubts).await?;
    run.tell_private(doubts).await;
    Ok(contact.room)
}

/// Says so if a public room is named like a private one.
pub(crate) fn namesake_notice(node: &Client, room: &RoomName) -> Option<Report> {
    let open = node.rooms();
    let alias = switch::namesake(room, open.iter().map(|info| &info.name))?;
    Some(Report::Notice(switch::namesake_warning(room, alias)))
}

/// Records the room that a person has gone to, so that later starts open it, too.
pub(super) async fn remember_joined(run: &Run) -> Result<(), Problem> {
    let room = run.outcome.entered.as_ref().or(run.outcome.written_to.as_ref());
    if let Some(room) = room
        && run.policy().is_person()
    {
        run.context.node.change_state(StateChange::Joined(room.clone())).await?;
    }
    Ok(())
}

pub(super) async fn new_room_here(run: &mut Run) -> Result<(), Problem> {
    let old = run.current()?;
    let new = new_room::choose(&run.node(), &old).await?;
    join(run, new.clone()).await?;
    run.notice(format!("{new} is open to this network, without the messages of {old}; others type /join {new}")).await;
    Ok(())
}

pub(super) async fn leave(run: &mut Run, named: Option<RoomName>) -> Result<(), Problem> {
    let node = run.node();
    let mut name = run.named_or_current(named)?;
    lookup::expand(&node, &mut name, Purpose::Harmless).await?;
    let private = PrivateRoom::find(&node, &name).await?;
    let is_current = run.context.current.as_ref() == Some(&name);
    // A group message is only closed, as is a team's open room for a person: it leaves the list, but the node goes on receiving it.
    let can_close = name.team().is_some() && run.policy().is_person_in_chat() && node.room_info(&name).is_some();
    let keeps_receiving = match &private {
        None if can_close => {
            closed::close(run, &name).await?;
            true
        }
        Some(group) if group.details.is_group => {
            node.change_state(StateChange::Closed { room: name.clone(), closed: true }).await?;
            true
        }
        _ => false,
    };
    if !keeps_receiving {
        if let Some(target) = &private {
            Box::pin(unlisted::deliver_before_leaving(run, target)).await;
        }
        match node.leave_room(name.clone()).await {
            // Another program has left the room, or it was never opened. This chat still has to switch away from it.
            Err(problem) if problem.code == Code::RoomNotOpen && is_current => {}
            left => left?,
        }
        if let Some(left) = private.filter(|private| !private.details.is_group) {
            run.notice(format!(
                "you have left {}, and get nothing new there; a member can add you again",
                left.shown()
            ))
            .await;
        }
        warn_of_hooks(run, &name).await;
    }
    if is_current {
        // The next typed line must not reach unexpected readers. So after a private room or a conversation, no room is
        // current. After a public room, another public one is.
        let next = if name.is_alias() { None } else { node.rooms().into_iter().rfind(|room| !room.name.is_alias()) };
        run.outcome.current = next.map(|room| room.name);
    }
    run.outcome.closed = Some(name);
    Ok(())
}

async fn warn_of_hooks(run: &mut Run, name: &RoomName) {
    let hooks = run.node().hooks().await.or_log();
    for hook in hooks {
        if hook.room == *name {
            let move_hooks = format!("`distchat hook move {name} NEW_ROOM`");
            let text =
                format!("the webhook {} posts nothing until you open {name} again, or run {move_hooks}", hook.name);
            run.notice(text).await;
        }
    }
}

pub(super) async fn list_open(run: &mut Run) -> Result<(), Problem> {
    let rooms = run.node().rooms();
    let current = run.context.current.clone();
    let titles = private_titles(&run.node()).await;
    run.tell(Report::Rooms { rooms, current, private_titles: titles }).await;
    if run.policy().is_person_in_chat() {
        closed::list(run).await?;
    }
    if hall::is_inside(&run.node()).await {
        run.notice(hall::SOME_PEERS.to_owned()).await;
    }
    Ok(())
}

pub(super) async fn list_all(run: &mut Run) -> Result<(), Problem> {
    let node = run.node();
    let waiting = run.policy().waiting;
    if let Some(patience) = waiting.for_own_node(&node) {
        let catching_up = Box::pin(sync::catch_up_all(&node, patience));
        // The teams catch up meanwhile, but the list does not wait for them.
        tokio::select! {
            () = waiting.find_peers(&node) => {}
            Err(problem) = catching_up => return Err(problem),
        }
    }
    let open: BTreeMap<RoomName, Row> = node.rooms().iter().map(|info| (info.name.clone(), info.into())).collect();
    let not_open = Row { room: None, topic: None, messages: 0, peers: 0, state: "closed", private_title: None };
    let mut rows = Vec::new();
    for stored in node.stored_rooms().await? {
        rows.push(match open.get(&stored.name) {
            // Peers do not announce their conversations.
            Some(open) if stored.name.is_conversation() => open.clone(),
            // The next loop counts the peers, whether or not the room is open.
            Some(open) => Row { peers: 0, ..open.clone() },
            None => Row { room: Some(stored.name), messages: stored.messages, ..not_open.clone() },
        });
    }
    for seen in node.seen_rooms(MAX_SEEN_ROOMS).await? {
        let stored_row = rows.iter_mut().find(|row| row.room.is_some() && row.room == seen.name);
        match stored_row {
            Some(row) => row.peers = seen.peers,
            None => rows.push(Row { room: seen.name, topic: Some(seen.topic), peers: seen.peers, ..not_open.clone() }),
        }
    }
    let mut titles = private_titles(&node).await;
    for row in &mut rows {
        row.private_title = row.room.as_ref().and_then(|room| titles.remove(room));
    }
    run.tell(Report::Catalogue { rooms: rows }).await;
    if hall::is_inside(&node).await {
        run.notice(hall::SOME_PEERS.to_owned()).await;
    }
    Ok(())
}

pub(super) async fn usage(run: &mut Run) -> Result<(), Problem> {
    let usage = run.node().usage().await?;
    run.tell(Report::Usage(usage)).await;
    Ok(())
}

pub(super) async fn fingerprint(run: &mut Run) -> Result<(), Problem> {
    let room = run.room()?;
    let info = room.fingerprint().await?;
    run.tell(Report::Fingerprint { room: room.name().clone(), info }).await;
    if let Some(earlier) = roll::earlier_messages(room.client(), room.name()).await {
        run.notice(format!("this fingerprint does not cover {earlier}")).await;
    }
    Ok(())
}

pub(super) async fn crash(run: &mut Run, named: Option<RoomName>) -> Result<(), Problem> {
    let mut name = run.named_or_current(named)?;
    lookup::expand(&run.node(), &mut name, Purpose::Harmless).await?;
    run.room_named(&name)?.crash().await
}

pub(super) async fn restart(run: &mut Run, named: Option<RoomName>) -> Result<(), Problem> {
    let mut name = run.named_or_current(named)?;
    lookup::expand(&run.node(), &mut name, Purpose::Harmless).await?;
    run.room_named(&name)?.restart().await
}

pub(super) async fn is_stored(node: &Client, name: &RoomName) -> Result<bool, Problem> {
    // Try a cheaper check first: listing all rooms opens the periods of each.
    if RoomKind::of(name).has_invitation() {
        let counts = node.line_counts(Some(name.clone())).await;
        if counts.is_ok_and(|counts| !counts.is_empty()) {
            return Ok(true);
        }
    }
    let stored = node.stored_rooms().await?;
    Ok(stored.iter().any(|room| room.name == *name))
}

/// Returns the name of the current room, and fails unless the profile has it. A chat's current room is always stored.
pub(super) async fn stored(run: &mut Run) -> Result<RoomName, Problem> {
    let name = run.current()?;
    if run.policy().keeps_rooms_open || is_stored(&run.node(), &name).await? {
        return Ok(name);
    }
    Err(no_such_room(&name))
}

pub(super) fn no_such_room(name: &RoomName) -> Problem {
    Problem::new(Code::NoSuchRoom, format!("this profile has no room {name}: `distchat rooms` lists its rooms"))
}

/// Opens the current room, which must be stored. This is only a visit: what a user only reads does not stay in their chats.
pub(super) async fn visit_stored(run: &mut Run) -> Result<Room, Problem> {
    let name = stored(run).await?;
    run.node().visit_room(&name).await
}
