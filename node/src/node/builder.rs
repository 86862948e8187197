//! Starting a node with settings that later releases can add to.

use std::path::PathBuf;

use libp2p::Multiaddr;

use super::{Node, config::Config, error::StartError};

/// The settings of a node that is yet to be started. [`Config`] cannot grow, so later releases add settings here.
#[derive(Clone, Debug, Default)]
#[must_use]
pub struct Builder {
    config: Config,
}

impl From<Config> for Builder {
    fn from(config: Config) -> Self {
        Self { config }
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

    /// Starts the node.
    ///
    /// # Errors
    /// As for [`Node::start`].
    pub async fn start(self) -> Result<Node, StartError> {
        Node::start(self.config).await
    }
}

impl Node {
    /// Returns a builder with the default settings.
    pub fn builder() -> Builder {
        Builder::default()
    }
}
