//! Deleting a room, or one author's messages in it, from this profile.

use distchat_node::{AuthorId, Code, DeviceKind, RoomName};

use super::rooms;
use super::run::Run;
use crate::base::memory::erase;
use crate::features::private::report::{self, PrivateReport};
use crate::features::private::roll;
use crate::features::team::private::PrivateRoom;
use crate::model::command::{Agreed, Command};
use crate::model::counts;
use crate::model::question::{Consent, Question};
use crate::model::report::Report;
use crate::rpc::{Client, MEMBERS, Problem};

pub(super) async fn room(run: &mut Run, yes: bool) -> Result<(), Problem> {
    let room = rooms::stored(run).await?;
    let consequences = consequences(&run.node(), &room).await?;
    run.notices(consequences).await;
    if yes {
        return delete_room(run).await;
    }
    let prompt = format!("delete {room} from this profile? What no other member has is lost for good");
    run.ask(before_deleting(&room, prompt, Agreed::ForgetRoom)).await
}

pub(super) async fn delete_room(run: &mut Run) -> Result<(), Problem> {
    let node = run.node();
    let room = run.current()?;
    let private = PrivateRoom::find(&node, &room).await.unwrap_or(None);
    let was_in_group = private.is_some_and(|private| private.details.is_group && private.team.role.is_some());
    node.forget_room(room.clone()).await?;
    if let Some(directory) = node.directory() {
        let erased = erase::forget_room(directory.to_owned(), room.to_string()).await;
        erased.map_err(|why| Problem::new(Code::Store, why))?;
    }
    run.notice(format!("{room} is deleted from this profile")).await;
    // This fails if the team was forgotten with its last room.
    let remaining = PrivateRoom::find(&node, &room).await.unwrap_or(None);
    let stays_in_group = remaining.is_some_and(|private| private.details.is_group);
    if stays_in_group {
        run.notice(
            "you stay in this group message: its members send its history again, and their next message reopens it"
                .to_owned(),
        )
        .await;
    } else if was_in_group {
        let text = "you get nothing more from this group message, and its members are not told: `/msg` with their names brings it back";
        run.notice(text.to_owned()).await;
    }
    Ok(())
}

pub(super) async fn messages_of(run: &mut Run, who: String, yes: bool) -> Result<(), Problem> {
    let node = run.node();
    let room = rooms::stored(run).await?;
    node.check_thinnable(room.clone()).await?;
    let mut members = node.visit_room(&room).await?.members(MEMBERS).await?;
    members.retain(|member| !member.own);
    let author = roll::pick(&node, &room, &members, &who).await?;
    if yes {
        return delete_messages(run, author).await;
    }
    members.retain(|member| member.author == author);
    counts::of_members(&node, &room, &mut members).await;
    let named = members.first().map(report::member).unwrap_or_default();
    let prompt = format!(
        "delete everything that {named} wrote in {room} from this computer? Then {room} stays offline: you can no longer \
         delete your messages there, and do not see what others delete"
    );
    run.ask(before_deleting(&room, prompt, Agreed::Thin(author))).await
}

pub(super) async fn delete_messages(run: &mut Run, author: AuthorId) -> Result<(), Problem> {
    let room = run.current()?;
    let messages = run.node().thin_room(room.clone(), author).await?;
    run.tell(Report::Private(PrivateReport::Thinned { room, author, messages })).await;
    Ok(())
}

fn before_deleting(room: &RoomName, prompt: String, deletion: Agreed) -> Question {
    let question = Question::yes_or_no(prompt, Consent::Required).unchanged(format!("{room} is kept"));
    question.answer("delete", Command::Agreed(deletion))
}

/// Returns what forgetting a room leaves, and what else it affects.
async fn consequences(node: &Client, room: &RoomName) -> Result<Vec<String>, Problem> {
    let mut all = Vec::new();
    if let Some(earlier) = roll::earlier_messages(node, room).await {
        all.push(format!("this keeps {earlier}: to delete those, too, `forget` each room"));
    }
    let successions = node.successions().await?;
    for succession in successions.iter().filter(|succession| succession.earlier == *room) {
        all.push(format!("{} then no longer shows the messages and files of {room}", succession.room));
        let awaited: Vec<String> = succession.awaited.iter().map(report::person).collect();
        if !awaited.is_empty() {
            all.push(format!(
                "the invitation for {} still waits in {room}, so they may not get it",
                awaited.join(", ")
            ));
        }
    }
    let devices = node.devices().await?;
    if devices.iter().any(|device| device.kind == DeviceKind::Linked) {
        all.push(format!("your other devices leave {room}, too, but keep its messages until you forget it on each"));
    }
    Ok(all)
}
