//! The commands for one person's devices.

pub(super) mod aside;
mod link;
mod retire;
mod retiring;
mod teams;

use clap::Args;
use distchat_client::features::devices::DeviceAction;
use distchat_client::model::command::Command;

pub(crate) use self::{link::Link, retire::Retire};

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
    pub(super) fn command(&self) -> Command {
        let action = match (self.accept.clone(), self.forget.clone()) {
            (Some(id), _) => DeviceAction::Accept(id),
            (None, Some(id)) => DeviceAction::Forget(id),
            (None, None) => DeviceAction::List,
        };
        Command::Device(action)
    }
}
