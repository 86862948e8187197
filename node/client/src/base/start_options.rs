//! The options that a node takes only at its start.
//!
//! `--listen`, `--no-mdns` and `--no-envelopes` are *restrictions*: they limit where messages go. A program never uses a node
//! that lacks one of its restrictions, and a program that takes a node over keeps them.

use std::path::PathBuf;

use distchat_node::{Builder, Multiaddr};
use serde::{Deserialize, Serialize};

/// The hosts in an address that stand for all interfaces.
const ALL_INTERFACES: [&str; 2] = ["0.0.0.0", "::"];

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StartOptions {
    /// Empty for the default addresses.
    pub listen: Vec<Multiaddr>,
    pub no_mdns: bool,
    pub no_envelopes: bool,
    pub any_network: bool,
    pub keep_files: bool,
    pub room_limit: u64,
    pub file_quota: u64,
    /// As text, because JSON cannot hold every path.
    pub run_dir: Option<String>,
}

impl StartOptions {
    /// `any_network` is left off: the profile has a say in it, too.
    pub fn of(builder: &Builder) -> Self {
        let absolute = |path: &PathBuf| std::path::absolute(path).unwrap_or_else(|_| path.clone());
        Self {
            listen: builder.listen.clone(),
            no_mdns: !builder.mdns,
            no_envelopes: !builder.envelopes,
            any_network: false,
            keep_files: builder.fetch_files_up_to == u64::MAX,
            room_limit: builder.room_limit,
            file_quota: builder.file_quota,
            run_dir: builder.run_dir.as_ref().map(|path| absolute(path).display().to_string()),
        }
    }

    /// Like [`Self::of`]. Returns `None` for a node that stays offline, which needs no restrictions and hands none on.
    pub(crate) fn if_online(builder: &Builder) -> Option<Self> {
        if builder.offline { None } else { Some(Self::of(builder)) }
    }

    /// Adds these restrictions to the settings of a program that takes over. Its own `--listen` stays.
    pub(crate) fn restrict(&self, mut builder: Builder) -> Builder {
        if builder.listen.is_empty() {
            builder = builder.listen(self.listen.clone());
        }
        if self.no_mdns {
            builder = builder.mdns(false);
        }
        if self.no_envelopes {
            builder = builder.envelopes(false);
        }
        builder
    }

    /// Returns the names of the options that a `running` node with these `listeners` does not satisfy.
    ///
    /// A restriction always counts. Another value counts only if it was `given` for this run: an edit of the configuration
    /// file must not stop every command until the node is restarted.
    pub(crate) fn conflicts(&self, running: &Self, listeners: &[Multiaddr], given: &[&str]) -> Vec<&'static str> {
        let missing = [
            ("listen", !self.listen.is_empty() && !running.listens_only_on(&self.listen, listeners)),
            ("no-mdns", self.no_mdns && !running.no_mdns),
            ("no-envelopes", self.no_envelopes && !running.no_envelopes),
        ];
        let different = [
            ("no-mdns", !self.no_mdns && running.no_mdns),
            ("no-envelopes", !self.no_envelopes && running.no_envelopes),
            ("any-network", self.any_network != running.any_network),
            ("keep-files", self.keep_files != running.keep_files),
            ("room-limit", self.room_limit != running.room_limit),
            ("file-quota", self.file_quota != running.file_quota),
            ("run-dir", self.run_dir != running.run_dir),
        ];
        let given_different = different.into_iter().filter(|(name, _)| given.contains(name));
        let all = missing.into_iter().chain(given_different);
        all.filter(|(_, is_conflict)| *is_conflict).map(|(name, _)| name).collect()
    }

    /// Whether the node listens on all `wanted` addresses, and on no further interface. Port 0 stands for any port.
    fn listens_only_on(&self, wanted: &[Multiaddr], listeners: &[Multiaddr]) -> bool {
        let mut hosts: Vec<String> = self.listen.iter().map(host).collect();
        if hosts.is_empty() {
            hosts.extend(ALL_INTERFACES.map(str::to_owned));
        }
        let wanted_hosts: Vec<String> = wanted.iter().map(host).collect();
        let wants_all = wanted_hosts.iter().any(|host| ALL_INTERFACES.contains(&host.as_str()));
        let stays_within = wants_all || hosts.iter().all(|host| wanted_hosts.contains(host));

        let is_served = |address: &Multiaddr| {
            let is_any_port = address.to_string().split('/').nth(4) == Some("0");
            let has_port = listeners.iter().any(|listener| listener.iter().nth(1) == address.iter().nth(1));
            self.listen.contains(address) || (hosts.contains(&host(address)) && (is_any_port || has_port))
        };
        stays_within && wanted.iter().all(is_served)
    }
}

/// Returns the host of an address that reads `/ip4/HOST/tcp/PORT`.
fn host(address: &Multiaddr) -> String {
    address.to_string().split('/').nth(2).unwrap_or_default().to_owned()
}
