//! What a running node can do, which may be of an older release than its client.

use crate::rpc::wire::{LEVEL_0_5, LEVEL_0_6, LEVEL_0_7, LEVEL_0_8};

/// The abilities that an earlier release lacks, and that a front end must know of beforehand.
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
    /// The node knows a team's titles and hidden lines, and lists its whole log.
    pub team_upkeep: bool,
    /// The node has private rooms and group messages inside a team.
    pub private_team_rooms: bool,
    /// The node knows of which days messages may be missing.
    pub gaps: bool,
    /// The node answers the requests to join that wait at a relay.
    pub joining_by_mail: bool,
    /// The node knows which threads are read, followed or muted, and lists the inbox by thread.
    pub thread_marks: bool,
    /// The node adds an emoji to a person's other reactions.
    pub several_reactions: bool,
    /// The node shares a file in a thread.
    pub files_in_threads: bool,
}

impl Capabilities {
    /// The capabilities of this release.
    pub const ALL: Self = Self::of_level(crate::rpc::wire::LEVEL);

    /// Returns those of a node with this [level](crate::rpc::wire::LEVEL).
    pub(in crate::rpc) const fn of_level(level: u32) -> Self {
        let since_0_5 = level >= LEVEL_0_5;
        let since_0_6 = level >= LEVEL_0_6;
        let since_0_7 = level >= LEVEL_0_7;
        Self {
            tokens: since_0_5,
            typing: since_0_5,
            mutes: since_0_5,
            inbox: since_0_6,
            teams: since_0_6,
            team_upkeep: since_0_7,
            private_team_rooms: since_0_7,
            gaps: since_0_7,
            joining_by_mail: since_0_7,
            thread_marks: since_0_7,
            several_reactions: since_0_7,
            files_in_threads: level >= LEVEL_0_8,
        }
    }
}
