//! The commands for webhooks.

use std::net::{Ipv4Addr, SocketAddr};

use clap::Subcommand;
use distchat_node::{BotName, RoomName};

#[derive(Clone, Debug, PartialEq, Eq, Subcommand)]
pub enum HookAction {
    /// Create a webhook, and print its URL
    ///
    /// The URL works while distchat is running. If the room already has a webhook of this name, prints its URL again.
    Add {
        /// The room
        #[arg(value_name = "ROOM", value_parser = RoomName::parse_typed)]
        target: RoomName,
        /// The name shown beside its messages
        #[arg(value_name = "NAME")]
        bot: BotName,
    },
    /// List the webhooks with their URLs, and warn of broken ones
    List,
    /// Remove a webhook; its URL stops working at once
    #[command(allow_missing_positional = true)]
    Remove {
        /// Its room, if several have a webhook of this name
        #[arg(value_name = "ROOM", value_parser = RoomName::parse_typed)]
        target: Option<RoomName>,
        /// Its name
        #[arg(value_name = "NAME")]
        bot: String,
    },
    /// Let the webhooks of one room post in another; their URLs stay the same
    Move {
        /// The room that they post in now
        #[arg(value_name = "ROOM", value_parser = RoomName::parse_typed)]
        from: RoomName,
        /// The room that they are to post in
        #[arg(value_name = "NEW_ROOM", value_parser = RoomName::parse_typed)]
        to: RoomName,
    },
    /// Move all webhooks to another address, and list their new URLs
    Listen {
        /// IP:PORT, such as 0.0.0.0:7670 for all networks, or a PORT for this computer only
        #[arg(value_name = "ADDR", value_parser = address)]
        address: SocketAddr,
    },
}

fn address(text: &str) -> Result<SocketAddr, &'static str> {
    let address = text.parse().or_else(|_| text.parse::<u16>().map(|port| (Ipv4Addr::LOCALHOST, port).into()));
    address.map_err(|_| "an address looks like 7670, 0.0.0.0:7670 or [fd00::5]:7670")
}
