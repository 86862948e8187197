//! `distchat addresses`: the addresses that this profile remembers.

use clap::Args;
use distchat_client::exit::Failure;
use distchat_client::report::Report;
use distchat_client::{address, execute};
use distchat_node::Multiaddr;

use super::Context;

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
    pub(super) async fn run(&self, context: &mut Context) -> Result<(), Failure> {
        let report = match &self.forget {
            Some(address) => execute::forget(&context.client, address.clone()).await?,
            None => Report::Addresses(context.client.remembered().await?),
        };
        context.say(&report).await
    }
}
