//! The alert of a room that refuses posts, because somebody reads it who is known not to be meant.

use distchat_node::RoomName;

use super::Answer;
use super::alert::Alert;
use crate::base::room_kind::RoomKind;
use crate::features::private::PrivateAction;
use crate::features::private::report::person;
use crate::rpc::Client;

pub(super) const TITLE: &str = "who reads this?";

pub(super) async fn alert(node: &Client, room: &RoomName) -> Option<Alert> {
    if !matches!(RoomKind::of(room), RoomKind::Private | RoomKind::Conversation) {
        return None;
    }
    // If this fails, the node still refuses the post, with its own error.
    let readers = node.wrong_readers(room.clone()).await.ok()?;
    let summary = match &readers[..] {
        [] => return None,
        [reader] => format!("{reader}, but can still read this"),
        several => format!("{} people can still read this, who should not", several.len()),
    };
    let mut lines: Vec<String> = readers.iter().map(|reader| format!("{reader}, but can still read this.")).collect();
    lines.push("Nothing is sent here until you decide.".to_owned());

    let mut alert = Alert::notice(TITLE, room, summary, lines.join("\n"));
    alert.hint = "/dismiss to write anyway";
    if !room.is_conversation() {
        let names: Vec<String> = readers.iter().map(|reader| person(&reader.person)).collect();
        let who = readers.iter().map(|reader| reader.person.author.to_string()).collect();
        let remove = PrivateAction::Remove { who, yes: false };
        alert.answers.push(Answer::to_alert(format!("move to a new room without {}", names.join(", ")), remove.into()));
        alert.hint = "/remove or /dismiss";
    }
    let dismiss = Answer::to_alert("let them read what I write here", PrivateAction::Dismiss.into());
    alert.answers.push(dismiss.typed_as("/dismiss"));
    Some(alert)
}
