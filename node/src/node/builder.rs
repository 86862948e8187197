//! Starting a node with settings that later releases can add to.

use std::path::PathBuf;

use libp2p::Multiaddr;

use super::{Node, config::Config, error::StartError};
use crate::model::home::HomeGuard;

/// The settings of a node that is yet to be started. [`Config`] cannot grow, so later releases add settings here.
#[derive(Clone, Debug, Default)]
#[must_use]
pub struct Builder {
    pub(super) config: Config,
    pub(super) conversations: bool,
    pub(super) backlog: bool,
    pub(super) defer_rooms: bool,
    pub(super) defer_joins: bool,
    pub(super) no_envelopes: bool,
    pub(super) home_guard: HomeGuard,
    pub(super) files: crate::files::FileSettings,
}

impl From<Config> for Builder {
    fn from(config: Config) -> Self {
        Self { config, ..Self::default() }
    }
}

macro_rules! setters {
    ($($name:ident: $type:ty => $value:expr;)+) => {$(
        #[doc = concat!("Sets [`Config::", stringify!($name), "`].")]
        pub fn $name(mut self, $name: $type) -> Self {
            self.config.$name = $value;
            self
        }
    )+};
}

impl Builder {
    setters! {
        profile: impl Into<String> => profile.into();
        data_dir: impl Into<PathBuf> => Some(data_dir.into());
        run_dir: impl Into<PathBuf> => Some(run_dir.into());
        same_machine: bool => same_machine;
        memory: bool => memory;
        offline: bool => offline;
        nick: impl Into<String> => Some(nick.into());
        listen: impl IntoIterator<Item = Multiaddr> => listen.into_iter().collect();
        connect: impl IntoIterator<Item = Multiaddr> => connect.into_iter().collect();
        mdns: bool => mdns;
        room_limit: u64 => room_limit;
    }

    /// Whether the node takes part in conversations. If so, it opens them by itself, also when a stranger writes first.
    /// Off by default.
    pub fn conversations(mut self, conversations: bool) -> Self {
        self.conversations = conversations;
        self
    }

    /// Whether a direct message to an author who cannot be reached is sealed and posted in a common room, whose members
    /// carry it. On by default.
    pub fn envelopes(mut self, envelopes: bool) -> Self {
        self.no_envelopes = !envelopes;
        self
    }

    /// Whether public rooms hold back strangers outside of their home networks: see [`Node::held_peers`].
    ///
    /// By default they do, unless the profile has turned that off with [`Node::set_home_guard`]. [`HomeGuard::Off`] lets
    /// everybody in for this run.
    pub fn home_guard(mut self, guard: HomeGuard) -> Self {
        self.home_guard = guard;
        self
    }

    /// How many bytes the copies of files that others have shared may take. The oldest are evicted. 10 GiB by default.
    pub fn file_quota(mut self, bytes: u64) -> Self {
        self.files.quota = bytes;
        self
    }

    /// Fetches the newest 200 files of each room automatically, if they have at most this size, such as
    /// [`crate::AUTO_FETCH`]. `u64::MAX` fetches all files, however old. By default none is.
    pub fn fetch_files_up_to(mut self, bytes: u64) -> Self {
        self.files.fetch_up_to = bytes;
        self
    }

    /// Whether the node keeps its first updates for [`Node::subscribe_from_start`] and [`Node::subscribe_to_notices`], until 10 s
    /// after its start. Private rooms take in messages before [`Builder::start`] returns. Off by default.
    pub fn backlog(mut self, backlog: bool) -> Self {
        self.backlog = backlog;
        self
    }

    /// Whether the joined private rooms and conversations are opened a second after the start, and not during it. That suits a program
    /// which reads one room and ends. Off by default.
    pub fn defer_rooms(mut self, defer: bool) -> Self {
        self.defer_rooms = defer;
        self
    }

    /// Whether valid requests to join a team, which have come by mail, are kept for the next start. Only for the program,
    /// whose command may be about to end their invitations.
    #[doc(hidden)]
    pub fn defer_joins(mut self, defer: bool) -> Self {
        self.defer_joins = defer;
        self
    }

    /// The settings that release 0.4 has, too.
    pub fn config(&self) -> &Config {
        &self.config
    }

    /// What [`Builder::envelopes`] has set. This and the next two are only for the program.
    #[doc(hidden)]
    pub fn sends_envelopes(&self) -> bool {
        !self.no_envelopes
    }

    #[doc(hidden)]
    pub fn quota_of_files(&self) -> u64 {
        self.files.quota
    }

    #[doc(hidden)]
    pub fn keeps_all_files(&self) -> bool {
        self.files.fetch_up_to == u64::MAX
    }

    /// Starts the node.
    ///
    /// # Errors
    /// As for [`Node::start`].
    pub async fn start(self) -> Result<Node, StartError> {
        super::start::start(self).await
    }
}
