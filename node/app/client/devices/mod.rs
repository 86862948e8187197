//! What users do with their devices, in a chat or with a command.

pub(crate) mod report;

use distchat_node::{DeviceError, DeviceKind, LinkCode, LinkState};

use self::report::DeviceReport;
use super::rpc::{Client, Problem};

/// What `retire` does. It is said before the user decides.
pub(crate) const RETIRING: &str = "\
Retiring is for a key that somebody else may have: a device is lost, or a profile was copied. It cannot be undone.
Those who hear of it send nothing more to the old key, and mark what it writes later. They are offered your new key, and each confirms it.
The new key keeps your name, rooms, contacts and blocks. Conversations, notes and files stay readable in a profile of their own.
Each private room must move on, since the old key can read it. Your other devices must be linked again.";

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Action {
    List,
    /// Accept the clone whose id begins with these digits.
    Accept(String),
    /// Show a code, or else the device that waits for an answer.
    Link,
    Answer(bool),
}

impl Action {
    /// Parses what follows `/devices`.
    pub(crate) fn parse(text: &str) -> Result<Self, String> {
        match text.to_lowercase().split_whitespace().collect::<Vec<_>>()[..] {
            [] => Ok(Self::List),
            ["accept", id] => Ok(Self::Accept(id.to_owned())),
            _ => Err("/devices stands alone, or takes accept and the id of a copy".to_owned()),
        }
    }

    /// Parses what follows `/link`.
    pub(crate) fn parse_link(text: &str) -> Result<Self, String> {
        match &*text.to_lowercase() {
            "" => Ok(Self::Link),
            word @ ("yes" | "no") => Ok(Self::Answer(word == "yes")),
            _ if LinkCode::find(text).is_some() || LinkCode::read(text).is_some() => {
                Err("a code replaces this profile's key: leave the chat, and give it to `distchat link`".to_owned())
            }
            _ => Err("/link stands alone, or takes yes or no".to_owned()),
        }
    }
}

pub(crate) async fn run(node: &Client, action: Action) -> Result<DeviceReport, Problem> {
    Ok(match action {
        Action::List => DeviceReport::List(node.devices().await?),
        Action::Accept(digits) => {
            let mut clones = node.devices().await?.into_iter().filter(|device| device.kind == DeviceKind::Clone);
            let is_it = |id: &String| digits.len() >= 4 && id.starts_with(&digits.to_ascii_lowercase());
            let clone = clones.find(|clone| clone.id.map(|id| id.to_string()).as_ref().is_some_and(is_it));
            let (id, clone) = clone.and_then(|clone| Some((clone.id?, clone))).ok_or(DeviceError::NoSuchClone)?;
            node.accept_clone(id).await?;
            DeviceReport::Accepted { name: clone.name }
        }
        Action::Link => match node.link_state().await? {
            Some(LinkState::Asking { name, host }) => DeviceReport::Asking { name, host },
            _ => DeviceReport::Code(node.offer_link().await?),
        },
        Action::Answer(allow) => node.answer_link(allow).await.map(|()| DeviceReport::Answered(allow))?,
    })
}
