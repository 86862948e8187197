//! What a running node can do, which may be of an older release than its client.

use crate::rpc::Client;
use crate::rpc::wire::{LEVEL_0_5, LEVEL_0_6};

/// The abilities that release 0.4 or 0.5 lacks, and that a front end must know of beforehand.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Capabilities {
    /// A post with a token can be repeated, and several texts can be posted at once.
    pub tokens: bool,
    /// The node tells and hears who is typing.
    pub typing: bool,
    /// The node keeps the mutes itself, and tells front ends to reload a room when they change.
    pub mutes: bool,
    /// The node has the inbox and threads, and says what notifies the user.
    pub inbox: bool,
    pub teams: bool,
}

impl Capabilities {
    /// The capabilities of this release.
    pub const ALL: Self = Self::of_level(crate::rpc::wire::LEVEL);

    /// Returns those of a node with this [level](crate::rpc::wire::LEVEL).
    pub(in crate::rpc) const fn of_level(level: u32) -> Self {
        let since_0_5 = level >= LEVEL_0_5;
        let since_0_6 = level >= LEVEL_0_6;
        Self { tokens: since_0_5, typing: since_0_5, mutes: since_0_5, inbox: since_0_6, teams: since_0_6 }
    }
}

impl Client {
    /// Whether the node, which has this team, is of release 0.6. That release has today's level, so this tries an
    /// operation that it lacks.
    pub(crate) async fn is_release_0_6(&self, team: &str) -> bool {
        let log = self.team_log(team.to_owned()).await;
        log.is_err_and(|problem| problem.code == "node-too-old")
    }
}
