//! What a computer shows and stores, as its user can see it. A daemon must be running there.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
};

use distchat_tests::helpers::{command::string_of, disk::files_below};
use serde_json::Value;

use super::{
    step::{Computer, Word},
    world::World,
};

/// Returns the team's entry in `distchat team`.
pub(super) fn team(world: &World, computer: Computer) -> Value {
    world.ask(computer, &["team"], "").expect_success().field("teams")[0].clone()
}

/// Returns the local names of a team's rooms, without those that the user has left.
pub(super) fn team_rooms(team: &Value) -> Vec<String> {
    let open = items(&team["rooms"]).map(string_of);
    let private = items(&team["private_rooms"]).filter(|room| room["left"] == false);
    open.chain(private.map(|room| string_of(&room["room"]))).collect()
}

pub(super) fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

pub(super) fn words_in(message: &Value) -> Vec<Word> {
    Word::all_in(message["text"].as_str().unwrap_or_default().as_bytes())
}

pub(super) struct History {
    /// The messages of the story. Deleted ones have no word, and are left out.
    pub(super) messages: Vec<Value>,
    pub(super) tells_of_missing_days: bool,
    pub(super) tells_of_nothing_new: bool,
}

pub(super) struct View {
    pub(super) team: Value,
    /// By the room's local name.
    pub(super) histories: BTreeMap<String, History>,
    /// The conversations that are not accepted.
    pub(super) requests: BTreeSet<String>,
    pub(super) shown: BTreeSet<Word>,
    pub(super) on_disk: BTreeSet<Word>,
}

impl View {
    pub(super) fn read(world: &World, computer: Computer) -> Self {
        let team = team(world, computer);
        let mut rooms = team_rooms(&team);
        let contacts = world.ask(computer, &["contacts"], "").expect_success();
        let mut requests = BTreeSet::new();
        for contact in items(contacts.field("contacts")) {
            rooms.push(string_of(&contact["room"]));
            if contact["standing"] == "request" {
                requests.insert(string_of(&contact["room"]));
            }
        }

        let mut histories = BTreeMap::new();
        let mut shown = BTreeSet::new();
        for room in rooms {
            let outcome = world.ask(computer, &["history", &room, "-n", "1000"], "");
            let tells_of_missing_days = outcome.stderr.contains("may be missing");
            let tells_of_nothing_new = outcome.stderr.contains("you get nothing new here");
            let mut messages = outcome.objects;
            messages.retain(|message| !words_in(message).is_empty());
            shown.extend(messages.iter().flat_map(words_in));
            histories.insert(room, History { messages, tells_of_missing_days, tells_of_nothing_new });
        }

        let mut on_disk = BTreeSet::new();
        for file in files_below(&world.launch(computer).profile_dir()) {
            on_disk.extend(Word::all_in(&fs::read(file).unwrap_or_default()));
        }
        Self { team, histories, requests, shown, on_disk }
    }
}
