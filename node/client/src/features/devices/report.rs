//! What users are told about their devices, as text and as JSON.

use distchat_node::{AuthorId, Device, DeviceKind, LinkOffer, Secret};
use serde_json::{Value, json};

use crate::base::clock::{self, Clock};
use crate::base::escape::visible;
use crate::base::hints::Hints;

#[derive(Clone, Debug)]
pub enum DeviceReport {
    List(Vec<Device>),
    Accepted {
        name: String,
    },
    Forgotten {
        name: String,
    },
    Code(Secret<String>),
    Asking {
        name: String,
        host: String,
    },
    /// Whether the device gets the key.
    Answered(bool),
    /// This profile and the device with this name are one person's now.
    Linked {
        name: String,
        author: AuthorId,
    },
    /// The old key is in the profile with this name.
    Retired {
        old: AuthorId,
        new: AuthorId,
        profile: String,
        /// The options of the command line that choose that profile.
        options: String,
    },
}

impl DeviceReport {
    /// Returns rows of data, and a notice. The rows are escaped; the caller must escape the notice.
    pub fn text(&self, hints: Hints, clock: &Clock) -> (Vec<String>, Option<String>) {
        let prefix = hints.prefix();
        let is_in_chat = hints != Hints::Shell;
        let (rows, notice) = match self {
            Self::List(devices) => {
                let notice = match devices.iter().find(|device| device.kind == DeviceKind::Clone) {
                    Some(clone) => Some(format!("{}; {}", clone.clone_warning(), clone.clone_remedy())),
                    None if devices.len() == 1 => Some(format!("`{prefix}link` adds another device")),
                    None => None,
                };
                (devices.iter().map(|device| row(device, clock)).collect(), notice)
            }
            Self::Code(code) => {
                let then = if is_in_chat { "; here, `/link` then shows who asks" } else { "" };
                (vec![code.expose().clone()], Some(format!("{}{then}", how_to_link())))
            }
            Self::Asking { name, host } => {
                let answers = if is_in_chat { " `/link yes` links it, and `/link no` refuses" } else { "" };
                (Vec::new(), Some(format!("{}{answers}", asking(name, host))))
            }
            _ => (Vec::new(), self.outcome()),
        };
        (rows.iter().map(|row: &String| visible(row).into_owned()).collect(), notice)
    }

    fn outcome(&self) -> Option<String> {
        Some(match self {
            Self::Accepted { name } => format!("{name} is accepted here; to finish, accept this device on {name}, too"),
            Self::Forgotten { name } => {
                format!(
                    "{name} is off the list. If it was not wiped, it can still read and write as you: `retire` \
                     replaces your key"
                )
            }
            Self::Answered(true) => {
                "the device is being linked: keep distchat running here until it has your messages".to_owned()
            }
            Self::Answered(false) => "the device was not linked, and the code does not work any more".to_owned(),
            Self::Linked { name, author } => format!("this device and {name} are both you ({}) now", author.short()),
            Self::Retired { old, new, options, .. } => format!(
                "your key is now {}: tell your contacts in person. It replaces {}; `distchat {options}` shows \
                 your earlier direct messages and files, and tells those who were away",
                new.short(),
                old.short()
            ),
            Self::List(_) | Self::Code(_) | Self::Asking { .. } => return None,
        })
    }

    pub fn json(&self) -> Value {
        let device = |device: &Device| {
            let seen = device.seen_ms.map(clock::rfc3339);
            json!({"id": device.id, "name": device.name, "kind": device.kind, "online": device.online, "seen": seen})
        };
        match self {
            Self::List(devices) => {
                json!({"event": "devices", "devices": devices.iter().map(device).collect::<Value>()})
            }
            Self::Accepted { name } => json!({"event": "device_accepted", "name": name}),
            Self::Forgotten { name } => json!({"event": "device_forgotten", "name": name}),
            Self::Code(code) => json!({"event": "link_code", "code": code, "seconds": LinkOffer::LIFETIME.as_secs()}),
            Self::Asking { name, host } => json!({"event": "link_asked", "name": name, "host": host}),
            Self::Answered(allowed) => json!({"event": "link_answered", "allowed": allowed}),
            Self::Linked { name, author } => json!({"event": "linked", "name": name, "author": author}),
            Self::Retired { old, new, profile, .. } => {
                json!({"event": "key_retired", "old": old, "new": new, "old_profile": profile})
            }
        }
    }
}

pub fn how_to_link() -> String {
    let minutes = LinkOffer::LIFETIME.as_secs() / 60;
    format!(
        "on the new device, run `distchat link` with this code. It works once, for {minutes} minutes: show it to nobody"
    )
}

pub fn asking(name: &str, host: &str) -> String {
    format!(
        "{name}, at {host}, asks to be linked. Agree only if it is yours: it gets your key, so it can read all your \
         messages and write as you, for good."
    )
}

/// Describes a device. The text is not escaped.
pub fn row(device: &Device, clock: &Clock) -> String {
    let seen = if device.kind == DeviceKind::This {
        "this device".to_owned()
    } else if device.online {
        "connected".to_owned()
    } else if let Some(seen_ms) = device.seen_ms {
        format!("last seen {}", clock.date_time(seen_ms))
    } else {
        "not met yet".to_owned()
    };
    let id = device.id.map(|id| format!(" ({})", id.short())).unwrap_or_default();
    format!("{}{id}: {}{seen}", device.name, if device.kind == DeviceKind::Clone { "NOT LINKED, a copy, " } else { "" })
}
