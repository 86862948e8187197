//! `distchat history`: a room's messages, page by page.

use std::time::Duration;

use clap::Args;
use distchat_client::base::units::Moment;
use distchat_client::execute::slash::room_name;
use distchat_client::model::command::{self, Command, Listing};
use distchat_node::RoomName;

use super::catch_up::CatchUp;

/// Print the messages of a room, oldest first.
///
/// Includes the old rooms that this one replaced. If distchat is not running yet, this first gets new messages from
/// whoever answers within a second.
#[derive(Args, Clone, Debug, PartialEq, Eq)]
pub(crate) struct History {
    /// The room to read
    #[arg(value_name = "ROOM", value_parser = room_name::parse)]
    pub(super) target: RoomName,

    /// Print only the newest N messages (default: 50)
    #[arg(short = 'n', value_name = "N", conflicts_with = "since")]
    newest: Option<usize>,

    /// Print all messages since WHEN, such as 2h, 1d, today, 09:00 or 2026-11-23
    #[arg(long, value_name = "WHEN", value_parser = Moment::parse)]
    since: Option<Moment>,

    /// Print only messages from before WHEN
    #[arg(long, value_name = "WHEN", value_parser = Moment::parse)]
    until: Option<Moment>,

    /// Has no effect: the messages of earlier rooms are always printed
    #[arg(long, hide = true)]
    earlier: bool,

    #[command(flatten)]
    catch_up: CatchUp,
}

impl History {
    /// Whether the node's other rooms may be needed for catching up: they bring direct messages, and news of a team.
    pub(crate) fn needs_other_rooms(&self, linger: Duration) -> bool {
        let catches_up_briefly = !linger.is_zero();
        self.catch_up.sync || (catches_up_briefly && !self.target.is_public())
    }

    pub(super) fn command(&self) -> Command {
        let history = command::HistorySelection { newest: self.newest, since: self.since, until: self.until };
        self.catch_up.then_print(Listing::History(history))
    }
}
