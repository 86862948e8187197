//! What users do with their devices, in a chat or with a command.

pub mod giving;
pub mod old_key;
pub mod report;

use distchat_node::{DeviceError, DeviceId, DeviceKind, LinkCode, LinkState};

use self::report::DeviceReport;
use crate::rpc::{Client, OrLog, Problem};

/// How many digits of a device's id the user must give.
const MIN_ID_DIGITS: usize = 4;

/// What `retire` does. It is said before the user decides.
pub const RETIRING: &str = "\
Your key proves that messages are yours. Replace it if somebody else may have it: a device is lost, or a profile was \
copied. It cannot be undone.
Those who hear of it send nothing more to the old key, and mark what it writes later. Each of them is asked to \
confirm your new key.
The new key keeps your name, rooms, contacts and blocks. Direct messages, notes and files stay readable in a profile \
of their own.
Direct messages that this computer lacks, such as those newer than a backup, stay only with your contacts.
Each private room must move to a new room, since the old key can read the old one. Your other devices must be linked \
again.";

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum DeviceAction {
    List,
    /// Accept the clone whose id begins with these digits.
    Accept(String),
    /// Take the device whose id begins with these digits off the list.
    Forget(String),
    /// Show the device that asks to be linked. If none asks, show a new code.
    Link,
    /// Allow or refuse the device that asks to be linked.
    Answer(bool),
}

impl DeviceAction {
    /// Parses what follows `/devices`.
    pub fn parse(text: &str) -> Result<Self, String> {
        match text.to_lowercase().split_whitespace().collect::<Vec<_>>()[..] {
            [] => Ok(Self::List),
            ["accept", id] => Ok(Self::Accept(id.to_owned())),
            ["forget", id] => Ok(Self::Forget(id.to_owned())),
            _ => Err("write /devices, /devices accept ID, or /devices forget ID".to_owned()),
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
            _ => Err("write /link, /link yes, or /link no".to_owned()),
        }
    }
}

pub async fn run(node: &Client, action: DeviceAction) -> Result<DeviceReport, Problem> {
    Ok(match action {
        DeviceAction::List => DeviceReport::List(node.devices().await?),
        DeviceAction::Accept(digits) => {
            let (id, name) = find(node, &digits, &[DeviceKind::Clone]).await?.ok_or(DeviceError::NoSuchClone)?;
            node.accept_clone(id).await?;
            DeviceReport::Accepted { name }
        }
        DeviceAction::Forget(digits) => {
            let found = find(node, &digits, &[DeviceKind::Linked, DeviceKind::Clone]).await?;
            let (id, name) = found.ok_or(DeviceError::NoSuchDevice)?;
            node.forget_device(id).await?;
            DeviceReport::Forgotten { name }
        }
        DeviceAction::Link => match node.link_state().await? {
            Some(LinkState::Asking { name, host }) => DeviceReport::Asking { name, host },
            _ => DeviceReport::Code(node.offer_link().await?),
        },
        DeviceAction::Answer(allow) => {
            node.answer_link(allow).await?;
            DeviceReport::Answered(allow)
        }
    })
}

/// Returns the id and the name of the device whose id begins with these digits.
async fn find(node: &Client, digits: &str, kinds: &[DeviceKind]) -> Result<Option<(DeviceId, String)>, Problem> {
    let is_meant =
        |id: &DeviceId| digits.len() >= MIN_ID_DIGITS && id.to_string().starts_with(&digits.to_ascii_lowercase());
    let mut devices = node.devices().await?.into_iter().filter(|device| kinds.contains(&device.kind));
    Ok(devices.find_map(|device| Some((device.id.filter(is_meant)?, device.name))))
}

/// Whether the user has linked another device.
pub(crate) async fn has_others(node: &Client) -> bool {
    let devices = node.devices().await.or_log();
    devices.iter().any(|device| device.kind == DeviceKind::Linked)
}
