//! Why a node does not start.

use thiserror::Error;

use super::profile::ProfileError;
use crate::{model::error::NickError, net::NetError, store::StoreError};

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
