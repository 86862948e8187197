//! `distchat history`: a room's messages, page by page.

use clap::Args;
use distchat_client::base::units::Moment;
use distchat_client::execute::slash::room_name;
use distchat_client::model::command::{self, Command, Listing};
use distchat_node::RoomName;

use super::catch_up::CatchUp;

/// Print the messages of a room, oldest first.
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

    /// With --json, also print the messages of the old rooms that this one replaced; a team's room always includes them
    #[arg(long)]
    earlier: bool,

    #[command(flatten)]
    catch_up: CatchUp,
}

impl History {
    pub(crate) fn syncs(&self) -> bool {
        self.catch_up.sync
    }

    pub(super) fn command(&self) -> Command {
        let history = command::HistorySelection {
            newest: self.newest,
            since: self.since,
            until: self.until,
            with_earlier: self.earlier,
        };
        self.catch_up.then_print(Listing::History(history))
    }
}
