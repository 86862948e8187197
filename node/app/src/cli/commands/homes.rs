//! `distchat here`: the home networks of a public room.

use clap::Args;
use clap::builder::{PossibleValuesParser, TypedValueParser};
use distchat_client::features::homes::HomeAction;
use distchat_client::model::command::Command;
use distchat_node::RoomName;

/// Trust this network, so that anybody on it can join a public room.
///
/// A room trusts the network on which somebody else first joins it. On other networks, strangers wait for your
/// approval. If you let them in, their room of that name and yours are merged, with all messages. This cannot be
/// undone.
#[derive(Args, Clone, Debug, PartialEq, Eq)]
#[command(group = clap::ArgGroup::new("instead").args(["list", "drop", "admit", "guard"]))]
pub(crate) struct Here {
    /// The public room
    #[arg(value_name = "ROOM", value_parser = RoomName::parse_local)]
    #[arg(required_unless_present = "guard", conflicts_with = "guard")]
    pub(super) target: Option<RoomName>,

    /// Only list the room's trusted networks, and who is waiting for your approval
    #[arg(long)]
    list: bool,

    /// Stop trusting this network, or the one with number N in the list
    #[arg(long, value_name = "N")]
    drop: Option<Option<usize>>,

    /// Let in only this person, by key, on any network
    #[arg(long, value_name = "WHO")]
    admit: Option<String>,

    /// Whether strangers on other networks need your approval at all
    #[arg(long, value_parser = PossibleValuesParser::new(["on", "off"]).map(|word| word == "on"))]
    guard: Option<bool>,
}

impl Here {
    pub(super) fn command(&self) -> Command {
        let action = match self.clone() {
            Self { guard: Some(on), .. } => HomeAction::Guard(on),
            Self { admit: Some(who), .. } => HomeAction::Admit(who),
            Self { drop: Some(number), .. } => HomeAction::Drop(number),
            Self { list: true, .. } => HomeAction::List,
            _ => HomeAction::Add { yes: true },
        };
        Command::Home(action)
    }
}
