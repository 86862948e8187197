//! The settings of a node.

use std::path::PathBuf;

use libp2p::Multiaddr;

use super::{Node, error::StartError, profile};
use crate::model::home::HomeGuard;

/// The settings of a node that is yet to be started. Each field has a setter of its name.
///
/// ```
/// # #[tokio::main]
/// # async fn main() -> Result<(), Box<dyn std::error::Error>> {
/// use distchat_node::Node;
///
/// // For a test: nothing on disk, and nobody is looked for.
/// let node = Node::builder().profile("alice").memory(true).offline(true).start().await?;
/// assert_eq!(node.profile(), "alice");
/// assert!(node.directory().is_none() && node.listeners().is_empty());
/// # node.shutdown().await;
/// # Ok(())
/// # }
/// ```
#[derive(Clone, Debug)]
#[must_use]
#[non_exhaustive]
pub struct Builder {
    /// The profile, with its own author key, history and default nick. Only one node can use it at a time. The name has
    /// 1 to 64 of the characters `A-Z a-z 0-9 . _ -`, and does not begin with a dot.
    pub profile: String,
    /// The directory with all profiles; `None` for the user's data directory.
    pub data_dir: Option<PathBuf>,
    /// The directory where the nodes of one machine find each other; `None` for the usual one.
    pub run_dir: Option<PathBuf>,
    /// Whether to connect to other nodes of this user on this machine, without a network.
    pub same_machine: bool,
    /// Keep nothing on disk. The author key is new and the history empty, and both are gone at the end.
    pub memory: bool,
    /// Only read and write what is on disk: do not listen, dial, or look for other nodes. New messages are kept for a
    /// later run. `listen`, `connect`, `mdns` and `same_machine` are ignored.
    pub offline: bool,
    /// The nick, of 1 to 32 characters.
    ///
    /// With `None`, the node uses the newer of two: the user's last nick in the room, and that of the
    /// [state](crate::ProfileState::nick). Without either, it uses the profile's name, or for the profile `default` the
    /// first digits of the key.
    pub nick: Option<String>,
    /// The addresses to listen on. If empty, the node listens on all interfaces, at [`crate::DEFAULT_PORT`]. If that is
    /// taken, it chooses another port, which the profile remembers.
    pub listen: Vec<Multiaddr>,
    /// The addresses to dial, and to dial again whenever the connection is lost. Host names are resolved each time.
    pub connect: Vec<Multiaddr>,
    /// Whether to find nodes on the LAN by multicast DNS (RFC 6762) and by broadcast.
    pub mdns: bool,
    /// How many bytes of messages this node keeps of a room. A room at its limit takes in nothing new, and is
    /// [`crate::RoomState::Paused`]. Its messages stay, and it continues in a node with a larger limit. Messages that
    /// were on their way may exceed the limit by a few MiB. Keys and the search index are not counted, and take about
    /// as much space again. Other nodes are not affected: they keep what they can.
    pub room_limit: u64,
    /// Whether the node takes part in conversations. If so, it opens them by itself, also when a stranger writes first.
    /// Off by default.
    pub conversations: bool,
    /// Whether a direct message to an author who cannot be reached is sealed and posted in a common room, whose members
    /// carry it. On by default.
    pub envelopes: bool,
    /// Whether public rooms hold back strangers outside of their home networks: see [`Node::held_peers`].
    ///
    /// By default they do, unless the profile has turned that off with [`Node::set_home_guard`]. [`HomeGuard::Off`] lets
    /// everybody in for this run.
    pub home_guard: HomeGuard,
    /// How many bytes the copies of files that others have shared may take. The oldest are evicted. 10 GiB by default.
    pub file_quota: u64,
    /// The newest 200 files of each room are fetched automatically if they have at most this size, such as
    /// [`crate::AUTO_FETCH`]. `u64::MAX` fetches all files, however old. By default none is.
    pub fetch_files_up_to: u64,
    /// Whether the node keeps its first updates for [`Node::subscribe_from_start`] and [`Node::subscribe_to_notices`], until 10 s
    /// after its start. Private rooms take in messages before [`Builder::start`] returns. Off by default.
    pub backlog: bool,
    /// Whether the joined private rooms and conversations are opened a second after the start, and not during it. That suits a program
    /// which reads one room and ends. Off by default.
    pub defer_rooms: bool,
    /// Whether valid requests to join a team, which have come by mail, are kept for the next start. That suits a program
    /// which may be about to end their invitations. Off by default.
    pub defer_joins: bool,
}

const FILE_QUOTA: u64 = 10 << 30;

/// The default of `room_limit`, enough for some four million lines of conversation.
const ROOM_LIMIT: u64 = 1 << 30;

/// The name of the default profile.
pub(crate) const DEFAULT_PROFILE: &str = "default";

/// Returns the usual directory where the nodes of one user on one machine find each other.
pub(crate) fn default_run_dir() -> PathBuf {
    if let Some(dir) = std::env::var_os("XDG_RUNTIME_DIR").filter(|dir| !dir.is_empty()) {
        return PathBuf::from(dir).join("distchat");
    }
    #[cfg(unix)]
    let user = rustix::process::getuid().as_raw().to_string();
    #[cfg(not(unix))]
    let user = std::env::var("USERNAME").unwrap_or_default();
    std::env::temp_dir().join(format!("distchat-{user}"))
}

impl Default for Builder {
    fn default() -> Self {
        Self {
            profile: DEFAULT_PROFILE.into(),
            data_dir: None,
            run_dir: None,
            same_machine: true,
            memory: false,
            offline: false,
            nick: None,
            listen: Vec::new(),
            connect: Vec::new(),
            mdns: true,
            room_limit: ROOM_LIMIT,
            conversations: false,
            envelopes: true,
            home_guard: HomeGuard::default(),
            file_quota: FILE_QUOTA,
            fetch_files_up_to: 0,
            backlog: false,
            defer_rooms: false,
            defer_joins: false,
        }
    }
}

macro_rules! setters {
    ($($name:ident: $type:ty => $value:expr;)+) => {$(
        #[doc = concat!("Sets [`", stringify!($name), "`](field@Builder::", stringify!($name), ").")]
        pub fn $name(mut self, $name: $type) -> Self {
            self.$name = $value;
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
        conversations: bool => conversations;
        envelopes: bool => envelopes;
        home_guard: HomeGuard => home_guard;
        file_quota: u64 => file_quota;
        fetch_files_up_to: u64 => fetch_files_up_to;
        backlog: bool => backlog;
        defer_rooms: bool => defer_rooms;
        defer_joins: bool => defer_joins;
    }

    /// Returns the profile's directory, which may not exist yet. It is the [`crate::Node::directory`] of a node with
    /// these settings. `None` in memory.
    ///
    /// # Errors
    /// If the profile's name is invalid, or the system does not provide a home directory.
    pub fn directory(&self) -> Result<Option<PathBuf>, StartError> {
        if self.memory {
            return Ok(None);
        }
        let (_, directory) = profile::directory(self.data_dir.as_deref(), &self.profile)?;
        Ok(Some(directory))
    }

    /// Starts the node: opens its profile and history, and joins the network. It opens the private rooms that the user
    /// has joined, but no public room.
    ///
    /// ```
    /// # #[tokio::main]
    /// # async fn main() -> Result<(), Box<dyn std::error::Error>> {
    /// use distchat_node::{Node, Page, Post};
    ///
    /// # let directory = tempfile::tempdir()?;
    /// let builder = Node::builder().data_dir(directory.path()).offline(true);
    /// let node = builder.clone().start().await?;
    /// node.open_room(&"general".parse()?).await?.post(&Post::text("remember me")).await?;
    /// node.shutdown().await;
    ///
    /// let node = builder.start().await?;
    /// let room = node.open_room(&"general".parse()?).await?;
    /// assert_eq!(room.lines(Page::Newest(10)).await?[0].text(), "remember me");
    /// # node.shutdown().await;
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// If the profile is in use, its name or the nick is invalid, the key or the history cannot be used, or an address
    /// cannot be listened on.
    ///
    /// # Panics
    /// If called outside of a tokio runtime, or in one without I/O and time. The node's tasks run in that runtime,
    /// which must live as long as the node.
    pub async fn start(self) -> Result<Node, StartError> {
        super::start::start(self).await
    }
}
