//! The commands for one person's devices.

mod link;
mod retire;
mod retiring;

use clap::Args;

pub(crate) use self::{link::Link, retire::Retire};
use super::Context;
use crate::client::devices::{self, Action};
use crate::client::report::Report;
use crate::process::exit::Failure;

/// List your devices, and copies of this profile
#[derive(Args, Clone, Debug, PartialEq, Eq)]
pub(crate) struct Devices {
    /// Take the copy with this id for a device of yours; do that on both machines
    #[arg(long, value_name = "ID")]
    accept: Option<String>,
}

impl Devices {
    pub(super) async fn run(&self, context: &mut Context) -> Result<(), Failure> {
        if self.accept.is_none() {
            context.await_peers().await;
        }
        let report = devices::run(&context.client, self.accept.clone().map_or(Action::List, Action::Accept)).await?;
        context.say(&Report::Device(report)).await
    }
}
