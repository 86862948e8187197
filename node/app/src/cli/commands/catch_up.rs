//! `--sync`: catching up with other nodes before a room is read.

use clap::Args;
use distchat_client::catch_up;
use distchat_client::exit::Failure;
use distchat_client::report::Report;
use distchat_client::rpc::Room;
use distchat_node::RoomName;

use super::Context;

/// Whether a command that reads a room catches up first.
#[derive(Args, Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct CatchUp {
    /// Get new messages from the others first; if neither a member nor the relay answers within --linger seconds, print
    /// what is here and exit with 7
    #[arg(long)]
    pub(super) sync: bool,
}

impl CatchUp {
    /// Opens a room for reading. The second result is the command's own, once it has printed the messages.
    pub(super) async fn open(
        self,
        context: &mut Context,
        name: &RoomName,
    ) -> Result<(Room, Result<(), Failure>), Failure> {
        if self.sync {
            let room = context.client.visit_room(name).await?;
            return Ok((room, wait(context, name).await));
        }
        let room = context.open_stored(name).await?;
        if context.client.attached_to().is_none() {
            let hint = "distchat was not running, so newer messages may be missing: --sync fetches them first";
            context.say(&Report::Notice(hint.to_owned())).await?;
        }
        Ok((room, Ok(())))
    }
}

/// Waits until the room is in sync with its peers.
pub(super) async fn wait(context: &Context, name: &RoomName) -> Result<(), Failure> {
    let caught_up = catch_up::wait(&context.client, name, context.args.linger).await;
    caught_up.map_err(|why| Failure::unconfirmed(format!("{why}: newer messages may be missing")))
}

/// A node that ends with `accept` fetches all rooms of the team first.
pub(super) async fn with_team(context: &mut Context, team: &str) -> Result<(), Failure> {
    /// For how long nothing may arrive.
    const STALLED: std::time::Duration = std::time::Duration::from_secs(6);
    if context.client.attached_to().is_none()
        && !distchat_client::team::sync::rooms(&context.client, team, STALLED).await?
    {
        context
            .notice(format!("not all of the history of {team} is here yet: the rest comes while distchat runs"))
            .await?;
    }
    Ok(())
}
