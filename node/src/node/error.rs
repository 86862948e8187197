//! Why a node does not start, and why a running one refuses or fails.

use std::{io, path::PathBuf};

use thiserror::Error;

use super::profile::{ProfileError, SettingNames};
use crate::{
    model::{
        error::{Code, NickError, RoomError},
        file::FileError,
        private::PrivateError,
    },
    net::{ConnectError, NetError},
    store::StoreError,
};

/// Why a node did not start. Nothing was changed, except that directories and a key may have been created, and the files of an
/// earlier release migrated.
#[derive(Debug, Error)]
#[error(transparent)]
pub struct StartError(#[from] StartErrorKind);

#[derive(Debug, Error)]
pub(crate) enum StartErrorKind {
    #[error(transparent)]
    Profile(#[from] ProfileError),
    #[error(transparent)]
    Store(#[from] StoreError),
    #[error(transparent)]
    Net(#[from] NetError),
    #[error("{0}")]
    Nick(#[from] NickError),
    #[error("a thread to open the profile could not be started: try again")]
    Thread,
}

impl StartError {
    /// The message with the flags of the `distchat` program in place of the builder's methods. Only for that program.
    #[doc(hidden)]
    pub fn for_command_line(&self) -> String {
        match &self.0 {
            StartErrorKind::Profile(error) => error.describe(SettingNames::COMMAND_LINE),
            other => other.to_string(),
        }
    }

    /// What kind of error this is.
    pub fn code(&self) -> Code {
        match &self.0 {
            StartErrorKind::Profile(ProfileError::BadName(_)) | StartErrorKind::Nick(_) => Code::Usage,
            StartErrorKind::Profile(ProfileError::InUse { .. }) => Code::InUse,
            StartErrorKind::Profile(ProfileError::Key { .. } | ProfileError::KeyMalformed(_)) => Code::Key,
            StartErrorKind::Profile(ProfileError::Unsafe { path, .. }) => match path.file_name() {
                Some(name) if name == "key" => Code::Key,
                Some(name) if name.as_encoded_bytes().starts_with(b"history.sqlite3") => Code::History,
                _ => Code::Profile,
            },
            StartErrorKind::Store(_) | StartErrorKind::Profile(ProfileError::Newer(_)) => Code::History,
            StartErrorKind::Net(_) => Code::Listen,
            StartErrorKind::Profile(_) | StartErrorKind::Thread => Code::Profile,
        }
    }
}

// This stands here because the simulator compiles `net/error.rs` without the model.
impl ConnectError {
    /// A short identifier, for programs.
    pub fn code(&self) -> Code {
        match self {
            Self::Unsupported(_) => Code::AddressUnsupported,
            Self::Own(_) => Code::AddressOwn,
            Self::TooMany(_) => Code::TooManyAddresses,
            Self::Offline => Code::Offline,
            Self::Closed => Code::Closed,
        }
    }
}

macro_rules! start_error_from {
    ($($type:ty),*) => {$(
        impl From<$type> for StartError {
            fn from(error: $type) -> Self {
                Self(error.into())
            }
        }
    )*};
}
start_error_from!(ProfileError, StoreError, NetError, NickError);

/// A file or a directory of the profile cannot be written.
#[derive(Debug, Error)]
#[error("{} cannot be written: {error}", path.display())]
pub(super) struct Unwritable {
    pub(super) path: PathBuf,
    pub(super) error: io::Error,
}

/// Why a running node refuses or fails, where [`RoomError`] has no variant for the reason.
#[derive(Debug, Error)]
pub(super) enum NodeError {
    /// The full name of a room cannot be given an alias.
    #[error(transparent)]
    NoAlias(PrivateError),
    #[error(
        "you have reached the limit of {max} rooms with disappearing messages, archived ones included: leave one first"
    )]
    TooManyForgetting { max: usize },
    #[error("this message is not in the inbox")]
    NotInInbox,
    #[error("the room has no such message or thread")]
    NoThread,
    /// The copies of a room's shared files cannot be removed.
    #[error(transparent)]
    FilesRemain(FileError),
    /// The account cannot note that a deletion is over.
    #[error("{0}; the deletion is repeated at the next start, so do not use the room until then")]
    DeletionUnsaved(Unwritable),
    #[error(transparent)]
    Unwritable(Unwritable),
    /// A decision for the user's other devices cannot be encoded.
    #[error(transparent)]
    Decision(ciborium::ser::Error<io::Error>),
}

impl From<NodeError> for RoomError {
    fn from(error: NodeError) -> Self {
        let code = match &error {
            NodeError::NoAlias(cause) => cause.code(),
            NodeError::TooManyForgetting { .. } => Code::TooManyRooms,
            NodeError::NotInInbox | NodeError::NoThread => Code::NoSuchMessage,
            NodeError::FilesRemain(_)
            | NodeError::DeletionUnsaved(_)
            | NodeError::Unwritable(_)
            | NodeError::Decision(_) => return Self::Store(error.to_string()),
        };
        Self::Refused { code, why: error.to_string() }
    }
}
