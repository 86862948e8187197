//! `distchat forget`: deletes a room from this profile.

use clap::Args;
use distchat_node::RoomName;

use super::Context;
use crate::process::exit::Failure;
use crate::process::input::{Input, LONGEST, Stdin};
use crate::tui;

/// Delete a room from this profile, and free its space.
///
/// Other members keep their copies. If you enter the room again, let it catch up before you write.
#[derive(Args, Clone, Debug, PartialEq, Eq)]
pub(crate) struct Forget {
    /// The room to delete
    #[arg(value_name = "ROOM", value_parser = RoomName::parse)]
    target: RoomName,

    /// Do not ask
    #[arg(short, long)]
    yes: bool,
}

impl Forget {
    pub(super) async fn run(&self, context: &mut Context) -> Result<(), Failure> {
        let room = &self.target;
        context.check_stored(room).await?;
        if !self.yes {
            self.ask(context).await?;
        }
        context.client.forget_room(room).await?;
        if let Some(directory) = context.client.directory() {
            tui::forget_room(directory, room).await.map_err(Failure::unexpected)?;
        }
        context.notice(format!("{room} is deleted from this profile")).await
    }

    async fn ask(&self, context: &mut Context) -> Result<(), Failure> {
        let room = &self.target;
        let question = format!("delete {room} from this profile? What no other member has is lost for good [y/N]");
        context.notice(question).await?;
        let mut stdin =
            Stdin::start(LONGEST).map_err(|error| Failure::unexpected(format!("stdin cannot be read: {error}")))?;
        match stdin.next().await {
            Some(Input::Line(answer)) if matches!(&*answer.trim().to_lowercase(), "y" | "yes") => Ok(()),
            _ => Err(Failure::usage(format!("{room} is kept: answer y, or give --yes"))),
        }
    }
}
