//! The questions before a room continues as a new private one.

use distchat_node::{Member, RoomName};

use super::{Consent, Question, alert};
use crate::base::hints::Hints;
use crate::features::private::report::member;
use crate::features::private::roll::Roll;
use crate::model::command::{Agreed, Command};
use crate::model::counts;
use crate::rpc::{Client, MEMBERS};

/// Asks in a shell, which has listed the people already.
pub(crate) fn invite_listed(room: &RoomName, step: Agreed) -> Question {
    let question = Question::yes_or_no("invite these people to the new room?", Consent::Required);
    question.unchanged(format!("{room} stays as it is")).answer("invite these people", Command::Agreed(step))
}

/// Asks whether to move on with the people in `roll`. The answer lists their keys, so that somebody who enters the room
/// meanwhile is not invited unseen.
pub(crate) async fn moving(node: &Client, room: &RoomName, label: RoomName, mut roll: Roll) -> Question {
    counts::of_members(node, room, &mut roll.members).await;
    let names: Vec<String> = roll.members.iter().map(member).collect();
    let mut company = if names.is_empty() { "nobody".to_owned() } else { names.join(", ") };
    if let Some(exclusions) = roll.exclusions()
        && let (_rows, Some(notice)) = exclusions.text(Hints::Slash)
    {
        company += &format!("; {notice}");
    }
    let short = label.label();
    let text = format!(
        "{room} continues as a private room, with: {company}.\nTo choose others: `/move {short} without WHO`, \
         or `/move {short} with WHO`."
    );
    Question::new("move", text).answer("move, and invite these people", Command::Agreed(Agreed::Move { label, roll }))
}

/// Asks whether to remove the people with these names or keys. `roll` has those who stay.
pub(crate) async fn removal(node: &Client, room: &RoomName, who: &[String], roll: Roll) -> Question {
    let removed = names(node, room, who).await;
    let staying: Vec<String> =
        roll.members.iter().map(|member| format!("{} ({})", member.nick, member.author.short())).collect();
    let others = if staying.is_empty() {
        "Nobody else stays in the room.".to_owned()
    } else {
        let staying = staying.join(", ");
        format!(
            "These people are invited to the new room: {staying}. Check that none of them is {removed} under another \
             name."
        )
    };
    let text = format!(
        "Remove {removed} from {room}? They keep the earlier messages, and cannot read the new room that takes its \
         place.\n{others}"
    );
    let command = Command::Agreed(Agreed::Removal(roll));
    // If somebody else has replaced the room already, the answers are to follow them, to stay, or to remove all the same.
    let moved = alert::of_move_from(node, room).await;
    match moved.and_then(|alert| alert.before(&command)) {
        Some(moved) => Question { text: format!("{text}\n{}", moved.text), ..moved },
        None => Question::new("remove", text).answer(format!("Remove {removed}"), command),
    }
}

/// Lists the people in `who`. A whole key, as a menu passes it, is replaced by the member's name.
async fn names(node: &Client, room: &RoomName, who: &[String]) -> String {
    let members: Vec<Member> = node.members(room.clone(), MEMBERS).await.unwrap_or_default();
    let mut names = Vec::new();
    for typed in who {
        let by_key = members.iter().find(|member| member.author.to_string() == *typed);
        names.push(by_key.map_or(typed, |member| &member.nick).as_str());
    }
    names.join(", ")
}
