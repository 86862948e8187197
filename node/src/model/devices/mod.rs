//! The data of a person's devices, and of keys that were given up.

pub(crate) mod decision;
pub(crate) mod ledger;

use distchat_crdt::{AuthorId, DeviceId, Timestamp};
use serde::{Deserialize, Serialize};
use thiserror::Error;

use super::{error::RoomError, private::PrivateError};
use crate::model::error::Code;

/// What a machine with the user's key is to this one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum DeviceKind {
    /// This profile.
    This,
    /// It was linked or accepted, and shares conversations, private rooms and decisions.
    Linked,
    /// It has got the key by a copy of the profile. This profile shares nothing with it, but it can write as the user.
    Clone,
}

/// A machine with the user's key.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Device {
    /// `None` for this profile until it has met another one. A clone may have the id of this profile.
    pub id: Option<DeviceId>,
    /// What it calls itself. The text is raw.
    pub name: String,
    /// What it is to this profile.
    pub kind: DeviceKind,
    /// Whether it is connected now.
    pub online: bool,
    /// When it was last connected to this profile, in milliseconds since 1970.
    pub seen_ms: Option<u64>,
}

impl Device {
    /// Says that this is a clone. The text is raw.
    pub fn clone_warning(&self) -> String {
        format!(
            "{} has your key, but was not linked, and can write as you: one of the two computers runs a restored backup \
             or a copy of this profile",
            self.name
        )
    }

    /// Says what to do about a clone.
    pub fn clone_remedy(&self) -> String {
        format!(
            "if both computers are yours, accept each on the other (here: `distchat devices --accept {}`), and let them \
             catch up before you stop using one; if they are two people's, each runs `distchat retire` for a key of their own",
            self.id.map(|id| id.short()).unwrap_or_default()
        )
    }
}

/// How a machine with the user's key introduces itself to another one.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Identity {
    pub(crate) id: DeviceId,
    /// The same on all devices that were linked from each other, so that they know each other at first sight.
    pub(crate) group: Option<DeviceId>,
    pub(crate) name: String,
    /// Its former id. A device that accepts a clone with the same id takes a new one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) was: Option<DeviceId>,
}

/// How far an offer to link a device has come.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum LinkState {
    /// Nobody has used the code yet.
    Open,
    /// A device knows the code, and the user must decide whether it gets the key.
    Asking {
        /// What it calls itself. The text is raw.
        name: String,
        /// Its IP address.
        host: String,
    },
    /// The user has agreed. The device with this id is listed once it has stored the key and has come back.
    Allowed(DeviceId),
    /// The user has refused.
    Refused,
    /// The time is up, or there is a newer code. No key has left.
    Expired,
}

/// A key that was given up. Anybody who has the key can do that: its owner, or a thief.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Retirement {
    /// The retired key.
    pub author: AuthorId,
    /// The time of the earliest message that retires it, by the clock of that message's writer.
    pub time: Timestamp,
    /// The keys that are offered in its place. If there are several, they are rivals, and at most one is the owner's.
    pub offered: Vec<AuthorId>,
}

/// Why something could not be done with a device.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum DeviceError {
    /// The text is no code.
    #[error(
        "this is not a link code, or it has a typo: it looks like `link-` and nine groups of four digits and letters"
    )]
    Code,
    /// The profile has something that linking would destroy.
    #[error(
        "the profile `{0}` has been used, and linking would replace its key: --set-aside keeps it under another name, and links in its place"
    )]
    Used(String),
    /// No connected node knows the code.
    #[error(
        "no device with this code was found: keep `distchat link` running there, and on another network give --connect"
    )]
    NotFound,
    /// The code was used, or its time is up.
    #[error("this code has been used, or has expired: `distchat link` on the other device shows a new one")]
    Expired,
    /// The user has refused on the other device.
    #[error("the other device has refused")]
    Refused,
    /// The other device went away before it sent the key.
    #[error("the other device has refused, or has stopped: `distchat link` there shows a new code")]
    Gone,
    /// No device waits for an answer.
    #[error("no device waits to be linked: `link` shows a code for one")]
    NobodyAsks,
    /// No clone has this id.
    #[error("no copy of this profile has that id: `distchat devices` lists them")]
    NoSuchClone,
    /// No other device has this id.
    #[error("none of your other devices has that id: `distchat devices` lists them")]
    NoSuchDevice,
    /// The device cannot be taken off the list: it is connected, so it still has the key.
    #[error(
        "that device is connected now, and has your key: delete its profile first, or, if it is lost, replace your \
         key with `retire`"
    )]
    Connected,
    /// The user's key is retired.
    #[error(
        "this profile's key was replaced: show the code on the device with the new key, and link a new profile \
         (--name) here"
    )]
    Retired,
    /// The node keeps nothing on disk.
    #[error("with --memory, no profile is on disk")]
    InMemory,
    /// The node could not start. The code is [`crate::StartError::code`].
    #[error("{1}")]
    Start(Code, String),
    /// A room or a conversation refused.
    #[error(transparent)]
    Private(#[from] PrivateError),
}

impl From<RoomError> for DeviceError {
    fn from(error: RoomError) -> Self {
        Self::Private(error.into())
    }
}

impl DeviceError {
    /// A short name for programs.
    pub fn code(&self) -> Code {
        match self {
            Self::Code => Code::BadCode,
            Self::Used(_) => Code::ProfileUsed,
            Self::NotFound => Code::LinkNotFound,
            Self::Expired => Code::LinkExpired,
            Self::Refused | Self::Gone => Code::LinkRefused,
            Self::NobodyAsks => Code::NoLink,
            Self::Connected => Code::DeviceConnected,
            Self::NoSuchClone | Self::NoSuchDevice => Code::NoSuchDevice,
            Self::Retired => Code::Retired,
            Self::InMemory => Code::Usage,
            Self::Start(code, _) => *code,
            Self::Private(error) => error.code(),
        }
    }
}
