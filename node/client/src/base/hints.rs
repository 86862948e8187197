//! How a text suggests what to do next.

/// How the reader of a text gives commands.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Hints {
    /// They type slash commands.
    Slash,
    /// They run `distchat` in a shell.
    Shell,
    /// They use the page's buttons and menus. What has no control is suggested as a slash command.
    Controls,
}

impl Hints {
    /// Returns what the user types before the name of a command.
    pub(crate) fn prefix(self) -> &'static str {
        match self {
            Self::Slash | Self::Controls => "/",
            Self::Shell => "distchat ",
        }
    }

    /// Returns how the user takes a step, as a part of a sentence.
    pub(crate) fn word(self, step: Step<'_>) -> String {
        let prefix = self.prefix();
        match (step, self) {
            (Step::Accept, Self::Controls) => "“Join or create a room”".to_owned(),
            (Step::Accept, _) => format!("`{prefix}accept`"),
            (Step::Invite, Self::Controls) => "“Invite somebody”".to_owned(),
            (Step::Invite, _) => format!("`{prefix}invite`"),
            (Step::AddColleagues { .. }, Self::Controls) => "“Add people”".to_owned(),
            (Step::AddColleagues { .. }, Self::Slash) => "`/invite WHO`".to_owned(),
            (Step::AddColleagues { room }, Self::Shell) => format!("`distchat invite {room} WHO`"),
            (Step::WriteToGroup, Self::Controls) => "“Write to people”".to_owned(),
            (Step::WriteToGroup, Self::Slash) => "`/msg WHO,WHO`".to_owned(),
            (Step::WriteToGroup, Self::Shell) => "`distchat send dm/WHO,WHO`".to_owned(),
            (Step::Reopen { .. } | Step::ReopenAny, Self::Controls) => "“Browse all rooms”".to_owned(),
            (Step::Reopen { room }, _) => format!("/join {room}"),
            (Step::ReopenAny, Self::Slash) => "`/join ROOM`".to_owned(),
            (Step::ReopenAny, Self::Shell) => "`distchat --room ROOM`".to_owned(),
            (Step::Verify { .. }, Self::Controls) => "“Verify…”".to_owned(),
            (Step::Verify { name }, _) => format!("`{prefix}verify {name}`"),
        }
    }
}

/// A next step for which the page has a control.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Step<'a> {
    Accept,
    Invite,
    /// Add people to a team's private room.
    AddColleagues {
        room: &'a str,
    },
    WriteToGroup,
    /// Open a team's room that the user has closed.
    Reopen {
        room: &'a str,
    },
    ReopenAny,
    Verify {
        name: &'a str,
    },
}
