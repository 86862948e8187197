//! What the user is told about an export, as text and as JSON.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use distchat_node::{Code, Line, RoomName, Team};
use serde::Serialize;

use super::destination::INDEX;
use super::pages::{ExportedRoom, MISSING_FILES};
use crate::base::hints::Hints;
use crate::base::plural::count;
use crate::rpc::Problem;

/// How many missing files the summary names. [`MISSING_FILES`] has all.
const NAMED_FILES: usize = 5;

#[derive(Clone, Debug, Serialize)]
pub struct ExportSummary {
    team: String,
    directory: String,
    rooms: u64,
    messages: u64,
    files: u64,
    left_out: LeftOut,
    /// Those of the rooms that are private, or group messages.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    private_rooms: Vec<RoomName>,
}

/// What a team has, or may have, and its export has not.
#[derive(Clone, Debug, Default, Serialize)]
pub(super) struct LeftOut {
    deleted: u64,
    hidden: u64,
    files: u64,
    #[serde(skip)]
    first_files: Vec<String>,
    pub(super) disappearing_rooms: BTreeSet<RoomName>,
    /// The rooms that this profile does not store.
    pub(super) absent_rooms: Vec<RoomName>,
    /// The rooms that could not catch up.
    pub(super) rooms_behind: Vec<RoomName>,
    /// The rooms whose relay no longer had all mail, and the days of that mail in words.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub(super) rooms_with_gaps: BTreeSet<RoomName>,
    #[serde(skip)]
    pub(super) missing_days: String,
    pub(super) left_private_rooms: u64,
    /// Whether the user has private rooms or group messages, and has not asked for them. The export itself does not tell.
    #[serde(skip)]
    pub(super) has_unasked_rooms: bool,
    /// Whether a later export may have a missing file or missing days.
    #[serde(skip)]
    pub(super) may_come_later: bool,
    /// What people call the private rooms, whose names have digits.
    #[serde(skip)]
    private_titles: BTreeMap<RoomName, String>,
}

impl ExportSummary {
    pub(super) fn new(team: String, folder: &Path, rooms: &[ExportedRoom], left_out: LeftOut) -> Self {
        let private_rooms = rooms.iter().filter(|room| room.private.is_some()).map(|room| room.room.clone()).collect();
        Self {
            team,
            directory: folder.display().to_string(),
            rooms: rooms.len() as u64,
            messages: rooms.iter().map(|room| room.messages).sum(),
            files: rooms.iter().map(|room| room.files).sum(),
            left_out,
            private_rooms,
        }
    }

    /// Returns the problem of an export that is worth repeating.
    pub(crate) fn shortfall(&self) -> Option<Problem> {
        let why = "the export is saved, but is not complete: export again once what it lacks is within reach";
        self.left_out.may_come_later.then(|| Problem::new(Code::Unconfirmed, why))
    }

    /// Returns the summary as notices, which the caller must escape.
    pub(crate) fn notices(&self, hints: Hints) -> Vec<String> {
        let mut notices = vec![format!(
            "{} is exported, with {}, {} and {}, and without encryption: open {}",
            self.team,
            count(self.rooms, "room"),
            count(self.messages, "message"),
            count(self.files, "file"),
            Path::new(&self.directory).join(INDEX).display(),
        )];
        if self.left_out.has_unasked_rooms {
            // On the page, the choice is next to this notice.
            let hint = if hints == Hints::Controls { "" } else { "; --private includes them" };
            notices.push(format!("left out: your private rooms and group messages{hint}"));
        }
        notices.extend(self.left_out.phrases().iter().map(|phrase| format!("left out: {phrase}")));
        notices
    }
}

impl LeftOut {
    pub(super) fn new(team: &Team) -> Self {
        let mut private_titles = team.titles.clone();
        private_titles.retain(|room, _| !team.rooms.contains(room));
        Self { private_titles, ..Self::default() }
    }

    /// Records why a line is left out. One that is neither hidden nor deleted will disappear.
    pub(super) fn note_line(&mut self, line: &Line) {
        if line.hidden_by.is_some() {
            self.hidden += 1;
        } else if line.body.is_deleted() {
            self.deleted += 1;
        } else {
            self.disappearing_rooms.extend(line.earlier.clone());
        }
    }

    pub(super) fn note_file(&mut self, name: &str) {
        self.files += 1;
        if self.first_files.len() < NAMED_FILES {
            self.first_files.push(name.to_owned());
        }
    }

    /// Returns a phrase for each kind of thing that is left out. They are raw.
    pub(super) fn phrases(&self) -> Vec<String> {
        let mut phrases = Vec::new();
        if self.deleted > 0 {
            phrases.push(count(self.deleted, "deleted message"));
        }
        if self.hidden > 0 {
            phrases.push(count(self.hidden, "hidden message"));
        }
        if self.files > 0 {
            let files = count(self.files, "file");
            let names = self.first_files.join(", ");
            let more = if self.files > NAMED_FILES as u64 { ", …" } else { "" };
            phrases.push(format!("{files} that could not be saved ({names}{more}); {MISSING_FILES} says why"));
        }
        if !self.disappearing_rooms.is_empty() {
            phrases.push(format!("the disappearing messages of {}", self.listed(&self.disappearing_rooms)));
        }
        if !self.absent_rooms.is_empty() {
            phrases.push(format!("{}, of which this computer has no messages", self.listed(&self.absent_rooms)));
        }
        if !self.rooms_behind.is_empty() {
            let rooms = self.listed(&self.rooms_behind);
            phrases.push(format!("any newer messages in {rooms}, which could not catch up with another member"));
        }
        if !self.rooms_with_gaps.is_empty() {
            let rooms = self.listed(&self.rooms_with_gaps);
            phrases.push(format!("any messages {} in {rooms} that the relay no longer had", self.missing_days));
        }
        if self.left_private_rooms > 0 {
            phrases.push(format!("{} that you have left", count(self.left_private_rooms, "private room")));
        }
        phrases
    }

    fn listed<'a>(&self, rooms: impl IntoIterator<Item = &'a RoomName>) -> String {
        let mut names = Vec::new();
        for room in rooms {
            names.push(match self.private_titles.get(room) {
                Some(title) => format!("“{title}”"),
                None => room.to_string(),
            });
        }
        names.join(", ")
    }
}
