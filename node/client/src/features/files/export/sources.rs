//! Who can still give an export what it lacks. This decides whether it is worth repeating.

use distchat_node::{Code, FileError, RelayState, SharedFile, Team, TeamStanding};

use crate::rpc::{Client, Problem};

#[derive(Clone, Copy)]
pub(super) struct Sources {
    /// Whether any other computer gives this one the team's messages and files.
    pub(super) has_others: bool,
    pub(super) has_other_devices: bool,
    /// Whether the user is no longer in the team.
    is_out: bool,
}

impl Sources {
    pub(super) async fn of(node: &Client, team: &Team) -> Result<Self, Problem> {
        let is_out = matches!(team.standing, TeamStanding::Removed | TeamStanding::Left);
        let has_other_devices = node.devices().await?.len() > 1;
        let is_only_computer = team.members.len() == 1 && !has_other_devices;
        Ok(Self { has_others: !is_out && !is_only_computer, has_other_devices, is_out })
    }

    /// Whether a later export may have a file that has just failed with this problem.
    pub(super) async fn may_bring(
        self,
        node: &Client,
        team: &str,
        file: &SharedFile,
        problem: &Problem,
    ) -> Result<bool, Problem> {
        let code = problem.code;
        let is_final = [FileError::Unknown.code(), Code::WrongSize, Code::FileTooLarge].contains(&code);
        if is_final {
            return Ok(false);
        }
        let lacks_holder = [Code::NoHolder, FileError::WrongBytes.code()].contains(&code);
        if !lacks_holder {
            // The cause is on this computer, such as a full disk.
            return Ok(true);
        }
        if self.is_out {
            return Ok(false);
        }

        // The team is read again, since members have come online while the export has waited for the file.
        let team = node.team(team.to_owned()).await?;
        let mut colleagues = team.members.iter().filter(|member| !member.own);
        // A sender who is online may have the file on another device.
        let colleague_may_have_it = colleagues.any(|member| !member.online || member.person.author == file.author);
        let relays = node.relays().await?;
        let is_relay_away =
            relays.iter().any(|relay| team.rooms.contains(&relay.room) && relay.state != RelayState::Connected);
        Ok(colleague_may_have_it || self.has_other_devices || is_relay_away)
    }
}
