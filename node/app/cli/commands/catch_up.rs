//! `--sync`: catching up with other nodes before a room is read.

use std::time::Duration;

use clap::Args;
use distchat_node::{RoomName, RoomState, SyncState};
use tokio::time::{Instant, sleep};

use super::Context;
use crate::client::report::Report;
use crate::client::rpc::Room;
use crate::process::exit::Failure;

/// How often the room's state is checked.
const LOOK: Duration = Duration::from_millis(50);
/// For how long a room must be in sync. Peers are found at about the same time, and a later one may hold more.
const SETTLE: Duration = Duration::from_millis(500);
/// How long peers may be in the room without a transfer or an agreement.
const STUCK: Duration = Duration::from_secs(60);

/// Whether a command that reads a room catches up first.
#[derive(Args, Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct CatchUp {
    /// Catch up with other nodes first; if none is in the room within --linger seconds, print what is here and exit with 7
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
            let hint = "no node was running, so newer messages may be missing: --sync fetches them first";
            context.say(&Report::Notice(hint.to_owned())).await?;
        }
        Ok((room, Ok(())))
    }
}

/// Waits until the room is in sync with its peers.
pub(super) async fn wait(context: &Context, name: &RoomName) -> Result<(), Failure> {
    // Another process's node reports its state only to programs that want its events.
    let _events = context.client.events().await;
    let (mut state, mut since) = (SyncState::Alone, Instant::now());
    loop {
        let info = context.client.room_info(name);
        let now = info.as_ref().map_or(SyncState::Alone, |info| info.sync);
        if std::mem::replace(&mut state, now) != now {
            since = Instant::now();
        }
        let why = match state {
            _ if info.is_some_and(|info| info.state == RoomState::Paused) => "it is full, or its disk is",
            SyncState::InSync if since.elapsed() >= SETTLE => return Ok(()),
            SyncState::Alone if since.elapsed() >= context.args.linger => "no other node is in it",
            SyncState::Comparing | SyncState::CatchingUp { .. } if since.elapsed() >= STUCK => {
                "its peers do not deliver"
            }
            _ => {
                sleep(LOOK).await;
                continue;
            }
        };
        return Err(Failure::unconfirmed(format!(
            "{name} could not catch up, since {why}: newer messages may be missing"
        )));
    }
}
