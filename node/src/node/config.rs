//! The configuration of a node.

use std::path::PathBuf;

use libp2p::Multiaddr;

use super::{error::StartError, profile};

/// How to start a [`crate::Node`].
///
/// ```
/// # #[tokio::main]
/// # async fn main() -> Result<(), Box<dyn std::error::Error>> {
/// use distchat_node::{Config, Node};
///
/// // For a test: nothing on disk, and nobody is looked for.
/// let config = Config { profile: "alice".into(), memory: true, offline: true, ..Config::default() };
/// let node = Node::start(config).await?;
/// assert_eq!(node.profile(), "alice");
/// assert!(node.directory().is_none() && node.listeners().is_empty());
/// # node.shutdown().await;
/// # Ok(())
/// # }
/// ```
#[derive(Clone, Debug)]
pub struct Config {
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
}

/// The default of [`Config::room_limit`], enough for some four million lines of conversation.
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

impl Config {
    /// Returns the profile's directory, which may not exist yet. It is the [`crate::Node::directory`] of a node with
    /// this configuration. `None` in memory.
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
}

impl Default for Config {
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
        }
    }
}
