//! Search, the inbox, files, backups and exports have a private room for its members alone.

use std::{
    fs,
    path::{Path, PathBuf},
};

use distchat_tests::{
    Chat, Launch, Machine,
    helpers::{
        command::{assert_has, attempt, first_of_kind, objects, run, run_plain},
        disk::files_below,
        files::{get, share},
        team::{GENERAL, create_room},
        wait::{eventually, wait_line},
    },
};
use serde_json::{Value, json};

use super::{post, secret_of, team_on};

const PRIVATE: &str = "@bob @dan zqprice of the offer";
const IN_GROUP: &str = "zqgroup offer";
const OPEN: &str = "@bob @dan an open offer";
const CONTENT: &str = "zqcontent";

/// Returns what a search prints, also if it finds nothing.
fn search(launch: &Launch, word: &str) -> String {
    attempt(launch, &["search", word]).stdout.concat()
}

fn inbox(chat: &Chat) -> String {
    chat.ask("/inbox", "inbox")["messages"].to_string()
}

fn file_has(path: &Path, text: &str) -> bool {
    fs::read(path).unwrap().windows(text.len()).any(|window| window == text.as_bytes())
}

fn folder_has(folder: &Path, text: &str) -> bool {
    files_below(folder).iter().any(|path| file_has(path, text))
}

/// Returns the folder of the export, and what the user is told.
#[track_caller]
fn export_team(launch: &Launch) -> (PathBuf, String) {
    let folder = launch.profile_dir().with_extension("export");
    let said = run_plain(launch, &["team", "export", "acme", folder.to_str().unwrap(), "--private"], "", 0);
    (folder, said)
}

/// Replaces a profile with its backup.
#[track_caller]
fn back_up_and_restore(launch: &Launch) {
    let path = launch.profile_dir().with_extension("backup");
    run(launch, &["backup", path.to_str().unwrap()]);
    fs::remove_dir_all(launch.profile_dir()).unwrap();
    run(launch, &["restore", path.to_str().unwrap()]);
}

#[test]
#[ignore = "slow"]
fn only_members_find_export_and_restore_a_private_room() {
    let machine = Machine::loopback();
    let [mut ann, mut bob, mut cy, mut dan] = team_on(&machine, ["ann", "bob", "cy", "dan"]);
    let room = create_room(ann.launch(), "acme/deal", &["bob"]);
    post(ann.launch(), &room, "welcome");
    wait_line(bob.launch(), &room, "welcome");
    share(ann.launch(), &room, "terms.txt", CONTENT.as_bytes());
    post(ann.launch(), &room, PRIVATE);
    post(ann.launch(), "@bob,@cy", IN_GROUP);
    post(ann.launch(), GENERAL, OPEN);
    let secret = secret_of(ann.launch(), &room);

    for text in [PRIVATE, IN_GROUP, OPEN] {
        eventually(&format!("Bob finds {text:?}"), || search(bob.launch(), "offer").contains(text));
        eventually(&format!("Bob's inbox has {text:?}"), || inbox(&bob).contains(text));
    }
    for name in ["deal", "acme/deal"] {
        let found = bob.ask(&format!("/search offer in:{name}"), "found").to_string();
        assert!(found.contains(PRIVATE) && !found.contains(OPEN), "{found}");
    }
    eventually("Bob lists the file", || attempt(bob.launch(), &["files", &room]).stdout.concat().contains("terms.txt"));
    assert_eq!(get(bob.launch(), &room, "terms.txt"), CONTENT.as_bytes());

    eventually("Dan finds the open text", || search(dan.launch(), "offer").contains(OPEN));
    eventually("Dan's inbox has the open text", || inbox(&dan).contains(OPEN));
    assert!(!search(dan.launch(), "offer").contains("zq"));
    assert!(!inbox(&dan).contains("zq"));
    for command in ["files", "export"] {
        let refused = attempt(dan.launch(), &[command, &room]);
        assert_ne!(refused.code, Some(0), "{refused:?}");
    }

    let unasked = machine.directory().join("unasked");
    let said = run_plain(bob.launch(), &["team", "export", "acme", unasked.to_str().unwrap()], "", 0);
    assert_has(&said, "--private includes them");
    assert!(folder_has(&unasked, OPEN));
    let typed = machine.directory().join("in a chat");
    let exported = bob.ask(&format!("/team export acme {} --private", typed.display()), "team_exported");
    assert_eq!(exported["private_rooms"].as_array().unwrap().len(), 2);
    assert!(folder_has(&typed, PRIVATE));

    let (of_bob, _) = export_team(bob.launch());
    assert!(file_has(&of_bob.join("index.html"), "Private room of ann, bob"));
    assert!(file_has(&of_bob.join("index.html"), "Group message of ann, bob, cy"));
    assert!(!folder_has(&of_bob, &secret));
    let described: Value = serde_json::from_slice(&fs::read(of_bob.join("team.json")).unwrap()).unwrap();
    let deal = described["rooms"].as_array().unwrap().iter().find(|exported| exported["room"] == room).unwrap();
    assert_eq!(deal["private"]["members"][0]["author"], ann.author());
    let (of_dan, said) = export_team(dan.launch());
    assert!(!said.contains("private room"), "{said}");
    assert!(folder_has(&of_dan, OPEN));
    for text in [PRIVATE, IN_GROUP, CONTENT, room.as_str()] {
        assert!(folder_has(&of_bob, text), "{text}");
        assert!(!folder_has(&of_dan, text), "{text}");
        assert!(!folder_has(&unasked, text), "{text}");
    }

    // With everybody offline, the texts can come only from the backup and from the file.
    for chat in [&mut ann, &mut bob, &mut cy, &mut dan] {
        chat.stop();
    }
    back_up_and_restore(bob.launch());
    wait_line(bob.launch(), &room, PRIVATE);
    back_up_and_restore(dan.launch());
    for text in [PRIVATE, IN_GROUP, secret.as_str()] {
        assert!(folder_has(&bob.launch().profile_dir(), text), "{text}");
        assert!(!folder_has(&dan.launch().profile_dir(), text), "{text}");
    }

    let bundle = machine.directory().join("deal.bundle").display().to_string();
    run(ann.launch(), &["send", &room, "on a stick", "--linger=0"]);
    run(ann.launch(), &["export", &room, "-o", &bundle]);
    assert_eq!(first_of_kind(&run(bob.launch(), &["import", &bundle]), "imported")["rooms"][0]["room"], room);
    wait_line(bob.launch(), &room, "on a stick");
}

#[test]
#[ignore = "slow"]
fn removal_fetches_the_files_of_a_private_room() {
    let machine = Machine::loopback();
    let [ann, eve] = team_on(&machine, ["ann", "eve"]);
    let room = create_room(eve.launch(), "acme/deal", &["ann"]);
    // Ann does not fetch a large file unasked.
    share(eve.launch(), &room, "large.bin", &vec![1; 6 << 20]);
    eventually("Ann lists the file", || attempt(ann.launch(), &["files", &room]).stdout.concat().contains("large.bin"));

    let removal = attempt(ann.launch(), &["team", "remove", "acme", "eve", "--yes"]);
    assert_eq!(get(ann.launch(), &room, "large.bin"), vec![1; 6 << 20]);
    let removed = first_of_kind(&objects(&removal), "team_removed");
    let still_shared = removed["shared_rooms"].as_array().unwrap();
    assert!(!still_shared.contains(&json!(room)), "{removed}");

    let (folder, _) = export_team(ann.launch());
    assert!(file_has(&folder.join("index.html"), "Private room of ann; formerly also eve"));
}
