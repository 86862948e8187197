//! Why a hook cannot be changed or used.

use std::io;
use std::net::SocketAddr;
use std::path::PathBuf;

use distchat_node::{Code, RoomError, RoomName};

#[derive(Debug, thiserror::Error)]
pub(crate) enum HookError {
    #[error("webhooks are kept in the profile, and with --memory there is none")]
    InMemory,
    #[error("a profile has at most {0} webhooks: remove one first")]
    TooMany(usize),
    #[error("there is no such webhook: `distchat hook list` shows them")]
    Unknown,
    #[error("several rooms have a webhook of this name: use `distchat hook remove ROOM NAME`")]
    Ambiguous,
    #[error("{0} already has a webhook named {1}: remove one of the two first")]
    NameTaken(RoomName, String),
    #[error("webhooks cannot be served on {0} ({1}): free that address, or choose another with `distchat hook listen`")]
    Listen(SocketAddr, io::Error),
    #[error("{} cannot be read ({}), so no webhook works; if it is damaged, delete it and add them again", .0.display(), .1)]
    Unreadable(PathBuf, io::Error),
    #[error("{} cannot be written: {}", .0.display(), .1)]
    Unwritable(PathBuf, io::Error),
    #[error("the room that was {0} is no longer in this profile: remove the webhook, and add a new one")]
    Forgotten(RoomName),
    #[error(
        "you have left {0}: `distchat hook move {0} NEW_ROOM` lets the webhook post elsewhere; or join it again, in \
         the chat or by repeating `distchat hook add`"
    )]
    Left(RoomName),
    #[error(transparent)]
    Room(#[from] RoomError),
}

impl HookError {
    pub(crate) fn code(&self) -> Code {
        match self {
            Self::InMemory | Self::TooMany(_) | Self::Ambiguous | Self::NameTaken(..) => Code::BadHook,
            Self::Unknown => Code::NoSuchHook,
            Self::Listen(..) => Code::Listen,
            Self::Unreadable(..) | Self::Unwritable(..) => Code::HookState,
            Self::Forgotten(_) => Code::NoSuchRoom,
            Self::Left(_) => Code::RoomNotOpen,
            Self::Room(error) => error.code(),
        }
    }
}
