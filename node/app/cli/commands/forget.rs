//! `distchat forget`: deletes a room from this profile.

use clap::Args;
use distchat_node::RoomName;

use super::Context;
use crate::client::memory::erase;
use crate::process::exit::Failure;

/// Delete a room from this profile, and free its space.
///
/// Other members keep their copies. If you enter the room again, let it catch up before you write.
#[derive(Args, Clone, Debug, PartialEq, Eq)]
pub(crate) struct Forget {
    /// The room to delete
    #[arg(value_name = "ROOM", value_parser = RoomName::parse_local)]
    pub(super) target: RoomName,

    /// Do not ask
    #[arg(short, long)]
    yes: bool,
}

impl Forget {
    pub(super) async fn run(&self, context: &mut Context) -> Result<(), Failure> {
        let room = &self.target;
        context.check_stored(room).await?;
        if !self.yes {
            let question = format!("delete {room} from this profile? What no other member has is lost for good");
            context.confirm(&question, &format!("{room} is kept")).await?;
        }
        context.client.forget_room(room.clone()).await?;
        if let Some(directory) = context.client.directory() {
            erase::forget_room(directory.to_owned(), room.to_string()).await.map_err(Failure::unexpected)?;
        }
        context.notice(format!("{room} is deleted from this profile")).await
    }
}
