//! Why a room's task ends by itself.

use crate::store::StoreError;

/// Why a room's task ended by itself. It is started again from the store, as after a crash.
#[derive(Debug, thiserror::Error)]
pub(crate) enum RoomFailure {
    #[error("the history could not be read or written: {0}")]
    WhileRunning(#[from] StoreError),
    #[error("the room could not be loaded: {0}")]
    WhileLoading(StoreError),
}

impl RoomFailure {
    pub(super) fn while_loading(self) -> Self {
        match self {
            Self::WhileRunning(error) | Self::WhileLoading(error) => Self::WhileLoading(error),
        }
    }

    /// Whether the disk has failed. This does not count as a crash.
    pub(crate) fn is_of_disk(&self) -> bool {
        let (Self::WhileRunning(error) | Self::WhileLoading(error)) = self;
        error.is_of_disk()
    }

    /// Whether the next task would fail in the same way.
    pub(crate) fn is_permanent(&self) -> bool {
        let (Self::WhileRunning(error) | Self::WhileLoading(error)) = self;
        matches!(error, StoreError::Damaged { .. })
    }
}
