//! Continuing a room as a new private one, without somebody or with chosen people.
//!
//! A [`Roll`] lists who is invited to the new room.

use distchat_node::{Code, RoomName};

use super::private::{conclude, require_private};
use super::run::Run;
use super::{people, posts, rooms, unlisted};
use crate::base::room_kind::{RoomKind, Successor};
use crate::execute::warnings;
use crate::features::private::moving::Moving;
use crate::features::private::report::PrivateReport;
use crate::features::private::roll::Roll;
use crate::features::{private, team};
use crate::model::command::Agreed;
use crate::model::question;
use crate::model::report::Report;
use crate::rpc::Problem;

pub(super) async fn remove(run: &mut Run, who: Vec<String>, yes: bool) -> Result<(), Problem> {
    if let Some(target) = unlisted::current(run).await? {
        return Box::pin(unlisted::remove(run, target, &who, yes)).await;
    }
    let node = run.node();
    let waiting = run.policy().waiting;
    let room = require_private(run.context.current.as_ref())?;
    node.open_room(&room).await?;
    let behind = private::catch_up(&node, &room, waiting.for_first_peer(&node)).await;
    run.notices(behind).await;
    tell_alerts(run, &room).await;
    let roll = match Roll::without(&node, &room, &who).await {
        Ok(roll) => roll,
        Err(problem) => {
            // At its start, the node may have finished an interrupted removal, so that the person is gone already.
            // The invitations of that removal must still go out before the node ends.
            waiting.linger(&node).await;
            return Err(problem);
        }
    };
    if yes {
        return replace(run, roll).await;
    }
    if run.policy().has_dialogs() {
        run.tell_private(roll.exclusions().into_iter().collect()).await;
        let question = question::successor::removal(&node, &room, &who, roll).await;
        return run.ask(question).await;
    }
    run.tell_private(roll.reports(|members| PrivateReport::Remaining { room: room.clone(), members })).await;
    confirm_list(run, &room, Agreed::Removal(roll)).await
}

/// Asks whether to invite the listed people. In line mode, the user agrees by repeating the command with `yes`.
async fn confirm_list(run: &mut Run, room: &RoomName, agreed: Agreed) -> Result<(), Problem> {
    if run.policy().takes_answers() {
        return run.ask(question::successor::invite_listed(room, agreed)).await;
    }
    if run.policy().is_person() {
        return Ok(());
    }
    Err(Problem::new(Code::HeldBack, format!("{room} stays as it is until you repeat the command with `yes`")))
}

pub(super) async fn replace(run: &mut Run, roll: Roll) -> Result<(), Problem> {
    let node = run.node();
    let reports = roll.replace(&node, run.current()?).await?;
    run.tell_private(reports).await;
    run.policy().waiting.linger(&node).await;
    Ok(())
}

pub(super) async fn move_on(run: &mut Run, moving: Moving) -> Result<(), Problem> {
    let node = run.node();
    let room = rooms::stored(run).await?;
    team::private::refuse(&node, &room, "cannot be moved: `team room TEAM/ROOM --private` creates another").await?;
    let behind = moving.catch_up(&node, &room, run.policy().waiting.for_first_peer(&node)).await?;
    run.notices(behind).await;
    tell_alerts(run, &room).await;
    let roll = moving.roll(&node, &room).await?;
    let label = moving.label;
    if moving.yes {
        return move_with(run, label, roll).await;
    }
    if run.policy().asks_in_doubt() {
        let question = question::successor::moving(&node, &room, label, roll).await;
        return run.ask(question).await;
    }
    run.tell_private(roll.reports(|members| PrivateReport::Moving { room: room.clone(), members })).await;
    confirm_list(run, &room, Agreed::Move { label, roll }).await
}

pub(super) async fn move_with(run: &mut Run, label: RoomName, roll: Roll) -> Result<(), Problem> {
    let node = run.node();
    let old = run.current()?;
    people::name_before_writing(run).await?;
    let new = node.move_room(old.clone(), label, roll.authors()).await?;
    let mut reports = Vec::new();
    // If the successor takes over the name, the user is there already.
    if RoomKind::of(&old).successor() == Successor::Renamed {
        reports.push(PrivateReport::Joined(new.clone()));
    }
    reports.extend(roll.reports(|members| PrivateReport::Moved { room: new, members }));
    conclude(run, reports).await?;
    run.policy().waiting.linger(&node).await;
    Ok(())
}

pub(super) async fn dismiss(run: &mut Run) -> Result<(), Problem> {
    let node = run.node();
    let room = match unlisted::current(run).await? {
        Some(private) => private.details.room,
        None => match &run.context.current {
            Some(conversation) if conversation.is_conversation() => conversation.clone(),
            current => require_private(current.as_ref())?,
        },
    };
    node.dismiss_moves(room.clone()).await?;
    let is_earlier_room = posts::is_earlier_room(&node, &room).await;
    // If the user has moved on from this room, dismissing ends their wait for the others. Otherwise it means staying.
    let report = if is_earlier_room { PrivateReport::Unawaited(room) } else { PrivateReport::Dismissed(room) };
    run.tell(Report::Private(report)).await;
    Ok(())
}

/// Warns a user who sees no alerts, for example if somebody else has made a successor already.
async fn tell_alerts(run: &mut Run, room: &RoomName) {
    if !run.policy().shows_events {
        let alerts = warnings::of_alerts(&run.node(), room).await;
        run.notices(alerts).await;
    }
}
