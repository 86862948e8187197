//! The commands for one person's devices.

pub(super) mod aside;
mod copying;
mod link;
mod retire;
mod retiring;
mod teams;

use clap::Args;
use distchat_client::devices::{self, Action};
use distchat_client::exit::Failure;
use distchat_client::report::Report;

pub(crate) use self::{link::Link, retire::Retire};
use super::Context;

/// List your linked computers, and copies of this profile
#[derive(Args, Clone, Debug, PartialEq, Eq)]
pub(crate) struct Devices {
    /// Accept the copy with this id as one of your computers; do this on both
    #[arg(long, value_name = "ID")]
    accept: Option<String>,

    /// Remove a computer from the list after you have erased its profile
    #[arg(long, value_name = "ID", conflicts_with = "accept")]
    forget: Option<String>,
}

impl Devices {
    pub(super) async fn run(&self, context: &mut Context) -> Result<(), Failure> {
        if self.accept.is_none() {
            context.await_peers().await;
        }
        let action = self.accept.clone().map(Action::Accept).or_else(|| self.forget.clone().map(Action::Forget));
        let report = devices::run(&context.client, action.unwrap_or(Action::List)).await?;
        context.say(&Report::Device(report)).await
    }
}
