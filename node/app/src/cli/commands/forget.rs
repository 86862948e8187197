//! `distchat forget`: deletes a room, or one author's messages in it, from this profile.

use clap::Args;
use distchat_client::execute::slash::room_name;
use distchat_client::model::command::Command;
use distchat_node::RoomName;

/// Delete a room from this computer, and free its space.
///
/// Other members keep their copies. If you join the room again, wait for its history before you write.
#[derive(Args, Clone, Debug, PartialEq, Eq)]
pub(crate) struct Forget {
    /// The room to delete
    #[arg(value_name = "ROOM", value_parser = room_name::parse)]
    pub(super) target: RoomName,

    /// Delete only this person's messages, in an old room that `move` or `remove` has replaced; a name or a key
    #[arg(long, value_name = "WHO")]
    from: Option<String>,

    /// Do not ask
    #[arg(short, long)]
    yes: bool,
}

impl Forget {
    pub(super) fn command(&self) -> Command {
        match self.from.clone() {
            Some(who) => Command::Thin { who, yes: self.yes },
            None => Command::ForgetRoom { yes: self.yes },
        }
    }
}
