//! The options that limit a relay. The library has the defaults, and checks the values.

use std::time::Duration;

use clap::Args;
use distchat_client::base::units::{lifetime, rate, size};
use distchat_node::{Lifetime, relay};

#[derive(Args, Clone, Debug, PartialEq, Eq)]
pub(super) struct Limits {
    /// Maximum number of connections to the relay (default: 1000)
    #[arg(long, value_name = "N")]
    max_connections: Option<usize>,

    /// Maximum number of connections between computers through the relay (default: 10000)
    #[arg(long, value_name = "N")]
    max_circuits: Option<usize>,

    /// Maximum bytes per second from all computers together, such as 10M (default: 125 MB)
    #[arg(long, value_name = "SIZE", value_parser = rate)]
    max_bandwidth: Option<u64>,

    /// Maximum number of tags, which stand for rooms, per computer (default and maximum: 1024)
    #[arg(long, value_name = "N")]
    max_tags: Option<usize>,

    /// Disk space for messages and files to people who are offline: 0, or at least 10 kB (default: 4 GB)
    #[arg(long, value_name = "SIZE", value_parser = size)]
    max_stored: Option<u64>,

    /// How much of that space one room's messages may use: 0, or at least 10 kB (default: 500 MB)
    #[arg(long, value_name = "SIZE", value_parser = size)]
    max_stored_per_room: Option<u64>,

    /// The largest file to keep for people who are offline; 0 keeps none (default: 25 MB)
    #[arg(long, value_name = "SIZE", value_parser = size)]
    max_file: Option<u64>,

    /// Separate disk space for files; the oldest make room (default: what messages leave of --max-stored)
    #[arg(long, value_name = "SIZE", value_parser = size)]
    max_stored_files: Option<u64>,

    /// How long to keep messages and files for people who are offline; at least 1h (default: 30d)
    #[arg(long, value_name = "TIME", value_parser = lifetime)]
    keep: Option<Lifetime>,
}

impl Limits {
    pub(super) fn apply(&self, limits: &mut relay::Limits) {
        limits.connections = self.max_connections.unwrap_or(limits.connections);
        limits.circuits = self.max_circuits.unwrap_or(limits.circuits);
        limits.bandwidth = self.max_bandwidth.unwrap_or(limits.bandwidth);
        limits.tags = self.max_tags.unwrap_or(limits.tags);
        limits.stored = self.max_stored.unwrap_or(limits.stored);
        limits.stored_per_tag = self.max_stored_per_room.unwrap_or(limits.stored_per_tag.min(limits.stored));
        limits.file = self.max_file.unwrap_or(limits.file);
        limits.stored_files = self.max_stored_files.or(limits.stored_files);
        if let Some(keep) = self.keep {
            limits.keep = Duration::from_millis(keep.millis());
        }
    }
}
