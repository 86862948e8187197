//! What a story is made of.

use std::fmt;

/// Ann owns the team.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Person {
    Ann,
    Bob,
    Cyd,
    Dee,
}

impl Person {
    pub(super) const ALL: [Self; 4] = [Self::Ann, Self::Bob, Self::Cyd, Self::Dee];

    pub(super) fn name(self) -> &'static str {
        ["ann", "bob", "cyd", "dee"][self as usize]
    }

    pub(super) fn desktop(self) -> Computer {
        Computer { owner: self, is_laptop: false }
    }

    pub(super) fn laptop(self) -> Computer {
        Computer { owner: self, is_laptop: true }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Computer {
    pub(super) owner: Person,
    pub(super) is_laptop: bool,
}

impl fmt::Display for Computer {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let kind = if self.is_laptop { "laptop" } else { "desktop" };
        write!(formatter, "{}-{kind}", self.owner.name())
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Place {
    Office,
    Home,
}

/// The number of a team's room. It stays the same when other steps are left out.
pub(super) type RoomNumber = usize;
pub(super) const GENERAL: RoomNumber = 0;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Room {
    Team(RoomNumber),
    /// A direct message of two people, or a group message of more. They are sorted.
    Between(Vec<Person>),
}

/// A word that occurs in one message only.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Word(pub usize);

impl Word {
    /// Every text also has this word, so that one search finds all.
    pub(super) const COMMON: &str = "story";

    pub(super) fn text(self) -> String {
        format!("{} {self}", Self::COMMON)
    }

    /// Returns the words in a text or a file.
    pub(super) fn all_in(bytes: &[u8]) -> Vec<Self> {
        let pattern = regex::bytes::Regex::new("wrd([0-9]{3})x").unwrap();
        let number = |digits: &[u8]| str::from_utf8(digits).unwrap().parse().unwrap();
        pattern.captures_iter(bytes).map(|found| Self(number(&found[1]))).collect()
    }
}

impl fmt::Display for Word {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "wrd{:03}x", self.0)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Form {
    Text,
    Reply,
    File,
}

/// For how many days a room with disappearing messages keeps them.
pub(super) const LIFETIME_DAYS: u32 = 7;

#[derive(Clone, Debug)]
pub(super) enum Step {
    /// Days pass, during which all computers are off.
    Days(u32),
    At(Computer, Act),
}

/// What somebody does at a computer. If no daemon runs there, it is a command that has not caught up first.
#[derive(Clone, Debug)]
pub(super) enum Act {
    /// Starts a daemon, and waits until it has caught up.
    Start(Place),
    Stop,
    Kill,
    Write {
        room: Room,
        word: Word,
        form: Form,
    },
    Edit {
        old: Word,
        new: Word,
    },
    Delete(Word),
    CreateOpen {
        room: RoomNumber,
        is_disappearing: bool,
    },
    CreatePrivate {
        room: RoomNumber,
        is_disappearing: bool,
        with: Person,
    },
    Rename {
        room: RoomNumber,
        title: String,
    },
    Add {
        room: RoomNumber,
        person: Person,
    },
    /// `remove` in a private room, which makes the room `fresh`.
    ShutOut {
        room: RoomNumber,
        person: Person,
        fresh: RoomNumber,
    },
    LeaveRoom(RoomNumber),
    /// Invites somebody to the team, who accepts on their desktop.
    Admit(Person),
    Remove(Person),
    LeaveTeam,
    LinkLaptop,
    Backup,
    /// The computer's disk is lost, and its last backup restored.
    Restore,
    /// Somebody's laptop is stolen. They and the owner, at this computer, follow the guide.
    ReplaceKey {
        person: Person,
        is_removed_first: bool,
    },
}
