//! The handles from which the parts of a node are built.

use std::{path::PathBuf, sync::Arc};

use tokio::sync::Notify;
use tokio_util::sync::CancellationToken;

use super::{
    account_file::AccountFile, observer::Observer, opening::Turns, registry::OpenRooms, rooms::stored::StoredRooms,
    services::Services, state::UserState,
};
use crate::{account::homes::PublicRooms, files, room::RoomContext, util::saved::Saved};

/// Exists only while a node starts. Each part's constructor clones the handles that the part uses, so its fields show what it
/// can touch. A part holds only parts that were built before it, so no reference cycle can form.
pub(super) struct Wiring {
    pub(super) shared: Arc<RoomContext>,
    pub(super) account: Arc<AccountFile>,
    pub(super) rooms: OpenRooms,
    pub(super) stored: Arc<StoredRooms>,
    pub(super) observer: Arc<Observer>,
    pub(super) state: Arc<UserState>,
    pub(super) public_rooms: Saved<PublicRooms>,
    pub(super) files: Arc<files::FileService>,
    pub(super) turns: Turns,
    pub(super) services: Services,
    /// Wakes the task that reports on teams: a member has come or gone, or a key may have been retired.
    pub(super) team_news: Arc<Notify>,
    /// Cancelled when the rooms shut down.
    pub(super) stop: CancellationToken,
    pub(super) is_in_memory: bool,
    /// The profile's directory.
    pub(super) directory: Option<PathBuf>,
    /// Whether valid requests to join a team, which have come by mail, are kept for the next start.
    pub(super) defer_joins: bool,
}
