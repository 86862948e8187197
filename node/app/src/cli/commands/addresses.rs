//! `distchat addresses`: the addresses that this profile remembers.

use clap::Args;
use distchat_client::base::address;
use distchat_client::model::command::Command;
use distchat_node::Multiaddr;

/// List the remembered addresses of other computers, or forget one.
///
/// distchat remembers addresses that worked with /connect, and those of members on other networks, and connects to them
/// again. It forgets an address that has not worked for 30 days.
#[derive(Args, Clone, Debug, PartialEq, Eq)]
pub(crate) struct Addresses {
    /// Forget this address, and stop connecting to it
    #[arg(long, value_name = "ADDR", value_parser = address::remote)]
    forget: Option<Multiaddr>,
}

impl Addresses {
    pub(super) fn command(&self) -> Command {
        match &self.forget {
            Some(address) => Command::ForgetAddress(address.clone()),
            None => Command::Addresses,
        }
    }
}
