//! The question before a move.

use distchat_node::RoomName;

use super::Question;
use crate::counts;
use crate::private::Action;
use crate::private::moving::Moving;
use crate::private::report::member;
use crate::rpc::{Client, Problem};
use crate::slash::Command;

/// The answer names the keys, so that nobody who enters meanwhile is invited unseen.
pub async fn ask(node: &Client, room: &RoomName, moving: &Moving) -> Result<Question, Problem> {
    let mut roll = moving.roll(node, room).await?;
    counts::of_members(node, room, &mut roll.members).await;
    let (members, excluded) = (&roll.members, roll.exclusions().and_then(|it| it.text("/").1));
    let excluded = excluded.map(|it| format!("; {it}")).unwrap_or_default();
    let names =
        if members.is_empty() { "nobody".to_owned() } else { Vec::from_iter(members.iter().map(member)).join(", ") };
    let label = moving.label.label();
    let text = format!(
        "{room} continues as a private room, with: {names}{excluded}.\nTo choose others: `/move {label} without WHO`, \
         or `/move {label} with WHO`."
    );
    let with = Some(members.iter().map(|member| member.author.to_string()).collect());
    let confirmed = Moving { label: moving.label.clone(), with, without: Vec::new(), confirmed: true };
    Ok(Question::new("move", text).answer("move, and invite these people", Command::Private(Action::Move(confirmed))))
}
