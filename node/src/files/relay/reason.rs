//! Why a relay does not keep a file.

use thiserror::Error;

use crate::{
    model::file::{ByteSize, FileDeposit, FileError},
    net::relay::wire::Refusal,
};

#[derive(Debug, Error)]
pub(super) enum NotKept {
    #[error("the relay keeps only files of up to {}, and it is {} larger", ByteSize(*max), ByteSize(*excess))]
    TooLarge { max: u64, excess: u64 },
    #[error("the relay is set to keep no files")]
    NoFiles,
    #[error("a relay keeps no files of direct messages")]
    Conversation,
    #[error("it was shared in an earlier room, which does not use this relay")]
    EarlierRoom,
    #[error("it was shared too long ago")]
    TooOld,
    #[error("the relay has deleted it to make space")]
    Evicted,
    #[error("the relay has no space for it")]
    NoSpace,
    #[error("the relay refuses it ({0})")]
    Refused(Refusal),
    #[error("it cannot be read here ({0})")]
    Unreadable(FileError),
}

impl From<NotKept> for FileDeposit {
    fn from(reason: NotKept) -> Self {
        let code = match reason {
            NotKept::TooLarge { .. } => "too-large",
            NotKept::NoFiles => "no-files",
            NotKept::Conversation => "conversation",
            NotKept::EarlierRoom => "earlier-room",
            NotKept::TooOld => "expired",
            NotKept::Evicted => "evicted",
            NotKept::NoSpace | NotKept::Refused(_) => "refused",
            NotKept::Unreadable(_) => "unreadable",
        };
        Self::NotKept { code: code.to_owned(), message: reason.to_string() }
    }
}
