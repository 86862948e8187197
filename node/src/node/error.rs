//! Why a node does not start, and why a running one refuses or fails.

use std::{io, path::PathBuf};

use thiserror::Error;

use super::profile::{ProfileError, SettingNames};
use crate::{
    model::{
        error::{NickError, RoomError},
        file::FileError,
        private::PrivateError,
    },
    net::NetError,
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

    /// The exit code for a program that ends because of this error.
    ///
    /// - 1: anything unexpected, or others could have tampered with the directory
    /// - 2: a name cannot be used
    /// - 3: the profile is in use
    /// - 4: its key cannot be used
    /// - 5: its history cannot be used
    /// - 6: an address cannot be used
    pub fn exit_code(&self) -> u8 {
        match &self.0 {
            StartErrorKind::Profile(ProfileError::BadName(_)) | StartErrorKind::Nick(_) => 2,
            StartErrorKind::Profile(ProfileError::InUse { .. }) => 3,
            StartErrorKind::Profile(ProfileError::Key { .. } | ProfileError::KeyMalformed(_)) => 4,
            StartErrorKind::Profile(ProfileError::Unsafe { path, .. }) => match path.file_name() {
                Some(name) if name == "key" => 4,
                Some(name) if name.as_encoded_bytes().starts_with(b"history.sqlite3") => 5,
                _ => 1,
            },
            StartErrorKind::Store(_) | StartErrorKind::Profile(ProfileError::Newer(_)) => 5,
            StartErrorKind::Net(_) => 6,
            StartErrorKind::Profile(_) | StartErrorKind::Thread => 1,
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
        Self::Store(error.to_string())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{account::marks::StateError, model::error::PostError, node::account_file::AccountError};

    fn check(typed: impl Into<RoomError>, code: &str, text: &str) {
        let released: RoomError = typed.into();
        assert_eq!((released.code(), released.to_string().as_str()), (code, text));
    }

    fn unwritable() -> Unwritable {
        Unwritable { path: "account.cbor".into(), error: io::Error::other("no space") }
    }

    #[test]
    fn typed_errors_keep_their_released_codes_and_texts() {
        check(
            PostError::TokenReused,
            "token-reused",
            "this token was used for another message, so nothing was posted: take a new one",
        );
        check(PostError::TokenReusedForTexts, "store", "this token was used for other texts: take a new one");
        check(StateError::Nick(NickError), "bad-nick", &NickError.to_string());
        check(StateError::Full, "store", "a profile remembers 65536 rooms or mutes: forget some first");
        check(AccountError::Closed, "closed", "distchat has shut down");
        check(AccountError::Refused(RoomError::Empty.into()), "empty", "the message is empty");
        check(AccountError::Unwritable(unwritable()), "store", "account.cbor cannot be written: no space");
        check(NodeError::NoAlias(PrivateError::NoInvitation), "store", "there is no such invitation");
        check(
            NodeError::DeletionUnsaved(unwritable()),
            "store",
            "account.cbor cannot be written: no space; the deletion is repeated at the next start, so do not use the \
             room until then",
        );
    }
}
