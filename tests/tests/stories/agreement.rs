//! Compares a computer's histories with its search, inbox, cursors and export.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    path::Path,
};

use distchat_tests::helpers::{command::string_of, disk::files_below, team::GENERAL};
use serde_json::Value;

use super::{
    step::{Computer, Word},
    view::{View, items, team_rooms, words_in},
    world::World,
};

/// The ids that each computer's cursors have delivered so far.
pub(super) type Delivered = BTreeMap<Computer, BTreeSet<String>>;

pub(super) struct Comparison<'a> {
    pub(super) world: &'a mut World,
    pub(super) computer: Computer,
    pub(super) view: &'a View,
}

impl Comparison<'_> {
    /// Returns a sentence for each difference that the reference does not state.
    pub(super) fn differences(&mut self, delivered: &mut Delivered) -> Vec<String> {
        let delivered = delivered.entry(self.computer).or_default();
        let differences = [self.search(), self.inbox(), self.cursors(delivered), self.export()];
        differences.into_iter().flatten().collect()
    }

    /// A search also finds the messages of rooms that the user has left.
    fn search(&self) -> Option<String> {
        let outcome = self.world.ask(self.computer, &["search", Word::COMMON, "-n", "1000"], "");
        let is_in_history = |message: &&Value| self.view.histories.contains_key(&string_of(&message["room"]));
        let found = items(outcome.field("messages")).filter(is_in_history).flat_map(words_in).collect();
        difference("search", &found, &self.view.shown)
    }

    /// The inbox has others' direct and group messages, without requests. Of other rooms, it has what concerns the user.
    fn inbox(&self) -> Option<String> {
        let outcome = self.world.ask(self.computer, &["--room", GENERAL], "/inbox\n");
        let inbox = outcome.objects.iter().find(|object| object["event"] == "inbox").unwrap();
        let is_direct = |message: &&Value| {
            let room = string_of(&message["room"]);
            (room.starts_with("dm/") || room.starts_with("acme/dm-")) && self.view.histories.contains_key(&room)
        };
        let is_colleagues = |message: &&Value| message["own"] == false && message["non_member"] != true;
        let listed = items(&inbox["messages"]).filter(is_direct).filter(is_colleagues).flat_map(words_in).collect();
        let expected = self.accepted_messages().filter(is_direct).filter(is_colleagues).flat_map(words_in).collect();
        difference("the inbox", &listed, &expected)
    }

    /// A cursor leaves out the messages of former members, and requests.
    fn cursors(&mut self, delivered: &mut BTreeSet<String>) -> Option<String> {
        for room in self.view.histories.keys() {
            let cursor = self.world.path(self.computer, &format!("{}.cursor", room.replace('/', "-")));
            let outcome =
                self.world.ask(self.computer, &["tail", room, "--cursor", &cursor, "--history", "-n1000"], "");
            delivered.extend(outcome.objects.iter().filter_map(|message| message["id"].as_str()).map(str::to_owned));
        }
        let is_owed = |message: &&Value| message["non_member"] != true && message["after_removal"] != true;
        let is_skipped = |message: &&Value| !delivered.contains(&string_of(&message["id"]));
        let skipped: Vec<Word> =
            self.accepted_messages().filter(is_owed).filter(is_skipped).flat_map(words_in).collect();
        (!skipped.is_empty()).then(|| format!("no cursor has delivered {skipped:?}"))
    }

    /// An export leaves out direct and disappearing messages, and names the files that it could not get.
    fn export(&mut self) -> Option<String> {
        let directory = self.world.path(self.computer, "export");
        let words = ["team", "export", "acme", &directory, "--private", "--linger", "0"];
        let outcome = self.world.ask(self.computer, &words, "");
        let is_incomplete = outcome.code == Some(7) && outcome.stderr.contains("the export is saved");
        assert!(outcome.is_success() || is_incomplete, "{}", outcome.stderr);
        let mut exported = BTreeSet::new();
        for list in files_below(Path::new(&directory)).iter().filter(|file| file.ends_with("messages.jsonl")) {
            for line in fs::read_to_string(list).unwrap().lines() {
                let message: Value = serde_json::from_str(line).unwrap();
                let is_file_right = message["file"]["path"].as_str().is_none_or(|path| {
                    let content = fs::read(list.with_file_name(path)).unwrap();
                    message["edited"] == true || Word::all_in(&content) == words_in(&message)
                });
                if is_file_right {
                    exported.extend(words_in(&message));
                }
            }
        }
        fs::remove_dir_all(directory).unwrap();

        let mut rooms = team_rooms(&self.view.team);
        rooms.retain(|room| !items(&outcome.field("left_out")["disappearing_rooms"]).any(|other| other == room));
        let is_in_export = |message: &&Value| rooms.contains(&string_of(&message["room"]));
        difference("the export", &exported, &self.messages().filter(is_in_export).flat_map(words_in).collect())
    }

    fn accepted_messages(&self) -> impl Iterator<Item = &Value> {
        self.messages().filter(|message| !self.view.requests.contains(&string_of(&message["room"])))
    }

    fn messages(&self) -> impl Iterator<Item = &Value> {
        self.view.histories.values().flat_map(|history| &history.messages)
    }
}

fn difference(what: &str, found: &BTreeSet<Word>, expected: &BTreeSet<Word>) -> Option<String> {
    let lacking: Vec<&Word> = expected.difference(found).collect();
    let surplus: Vec<&Word> = found.difference(expected).collect();
    (found != expected).then(|| format!("against the history, {what} lacks {lacking:?} and adds {surplus:?}"))
}
