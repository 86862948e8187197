//! The question before a doubtful `/share`.

use super::Question;
use crate::base::enumeration::join_first;
use crate::base::room_kind::RoomKind;
use crate::features::files::FileAction;
use crate::features::files::plan::SharePlan;
use crate::model::command::Command;
use crate::rpc::{Problem, Room};

/// How many members of the room are read, and how many are named.
const READ_MEMBERS: usize = 1_000;
const NAMED_MEMBERS: usize = 5;

pub(crate) async fn before(plan: SharePlan, remarks: &[String], room: &Room) -> Result<Question, Problem> {
    let others = room.members(READ_MEMBERS).await?.into_iter().filter(|member| !member.own);
    let readers = RoomKind::of(room.name()).audience(room.name());
    let member_names = join_first(others.map(|member| member.nick).collect(), NAMED_MEMBERS);
    let text = format!("{}\n\nIt goes to {readers}.\nOthers there so far: {member_names}", remarks.join("\n"));
    let question = Question::new("share", text).about(room.name());
    Ok(question.answer(plan.label(), Command::File(FileAction::Send(plan))))
}
