//! Who can open a file at the relay, and for how long.

use distchat_crdt::{
    Key, MessageId, RoomId, RoomName, Timestamp,
    relay::FileSecret,
    team::{Entry, Roster},
};
use distchat_tests::{
    Launch,
    helpers::{
        command::{patient, run},
        relay::remote,
        team::{GENERAL, create_room},
        wait::{ask_until, eventually},
    },
    skip,
};
use rusqlite::Connection;

use super::{MB, Sample, offline_team, relay::FileRelay, server};

#[test]
#[ignore = "slow"]
fn private_and_disappearing_rooms_keep_files_as_long_as_messages() {
    if !skip::clocks_or_skip() {
        return;
    }
    let server = server();
    let mut relay = FileRelay::start(&server, &[]);
    let [ann, bob] = offline_team(&relay.address(), ["ann", "bob"].map(remote));
    let private = create_room(&ann, "acme/deal", &["bob"]);
    run(&ann, &["team", "room", "acme/brief", "--keep", "1h"]);
    let lasting = Sample::new("contract", 2 * MB);
    let fleeting = Sample::new("sketch", MB);
    lasting.deposit(&ann, &private);
    fleeting.deposit(&ann, "acme/brief");
    lasting.fetch_with_chat(&bob, &private);
    fleeting.fetch_with_chat(&bob, "acme/brief");

    assert_eq!(relay.metric("stored_files"), 2);
    relay.kill();
    let later = FileRelay::start(&server.clock("+61m"), &[]);
    eventually("one file has expired", || later.metric("stored_files") == 1);
    assert_eq!(later.metric("stored_file_bytes") / MB, 2);
}

#[test]
#[ignore = "slow"]
fn removed_member_has_no_key_for_later_deposits() {
    let mut relay = FileRelay::start(&server(), &[]);
    let [ann, bob, eve] = offline_team(&relay.address(), ["ann", "bob", "eve"].map(remote));
    // Each is a single part.
    let [early, delayed, late] = ["early", "delayed", "late"].map(|name| Sample::new(name, 1000));
    early.deposit(&ann, GENERAL);
    early.fetch(&eve, GENERAL);
    let early_parts = relay.sealed_parts();

    // Bob shares before the removal, and learns of it from the mailbox when he comes to deposit.
    relay.kill();
    delayed.share_in_vain(&bob, GENERAL);
    relay.restart();
    run(&patient(&ann), &["team", "remove", "acme", "eve", "--yes"]);
    delayed.finish_deposit(&bob);
    late.deposit(&ann, GENERAL);
    delayed.fetch(&ann, GENERAL);
    early.fetch(&bob, GENERAL);
    late.fetch(&bob, GENERAL);

    let mut removed = eve.clone().start();
    ask_until(&removed, "/team", "teams", |list| list["teams"][0]["standing"] == "removed");
    removed.stop();

    // Even the relay's disk and the keys of all lines do not help her.
    let lines = line_keys(&bob);
    let readable_by = |person: &Launch| {
        let secrets = file_secrets(person, &lines);
        let mut parts = relay.sealed_parts();
        parts.retain(|part| secrets.iter().any(|secret| secret.open(part).is_some()));
        parts
    };
    assert_eq!(readable_by(&bob).len(), 3);
    assert_eq!(readable_by(&eve), early_parts);
}

#[test]
#[ignore = "slow"]
fn removal_during_a_deposit_restarts_it_under_a_new_key() {
    const SIZE: usize = 12 * MB;
    let server = server();
    // At this rate, the file needs two minutes.
    let mut slow = FileRelay::start(&server, &["--max-bandwidth", "100000"]);
    let [ann, bob, eve] = offline_team(&slow.address(), ["ann", "bob", "eve"].map(remote));
    let file = Sample::new("film", SIZE);
    let mut chat = file.begin_deposit(&ann, 1);
    run(&ann, &["team", "remove", "acme", "eve", "--yes"]);
    eventually("a second deposit begins", || slow.metric("stored_files") == 2);
    slow.kill();

    let relay = FileRelay::start(&server, &[]);
    file.wait_relay(&ann, "state", "deposited");
    chat.stop();
    assert_eq!(relay.metric("file_deposits_total"), 1);
    file.fetch(&bob, GENERAL);

    let secrets = file_secrets(&eve, &line_keys(&bob));
    let mut parts = relay.sealed_parts();
    parts.retain(|part| secrets.iter().any(|secret| secret.open(part).is_some()));
    let readable: usize = parts.iter().map(Vec::len).sum();
    assert!((1..SIZE).contains(&readable), "{readable}");
}

fn history(person: &Launch) -> Connection {
    Connection::open(person.profile_dir().join("history.sqlite3")).unwrap()
}

/// Returns the keys of all messages of a profile.
fn line_keys(person: &Launch) -> Vec<Key> {
    let history = history(person);
    let mut query = history.prepare("SELECT time, id FROM message").unwrap();
    let rows = query.query_map([], |row| {
        let time: i64 = row.get(0)?;
        Ok(Key { time: Timestamp(time.cast_unsigned()), id: MessageId(row.get(1)?) })
    });
    rows.unwrap().map(Result::unwrap).collect()
}

/// Returns all that a profile can derive for these lines in `acme/general`.
fn file_secrets(person: &Launch, lines: &[Key]) -> Vec<FileSecret> {
    let history = history(person);
    let name: String =
        history.query_row("SELECT name FROM room WHERE name LIKE '%/general~%'", [], |row| row.get(0)).unwrap();
    let name: RoomName = name.parse().unwrap();
    let mut query = history.prepare("SELECT bytes FROM roster ORDER BY no").unwrap();
    let rows = query.query_map([], |row| row.get::<_, Vec<u8>>(0)).unwrap();
    let mut roster = Roster::empty(name.team_id().unwrap());
    roster.merge(rows.map(|bytes| Entry::decode(&bytes.unwrap()).unwrap())).unwrap();

    let room = RoomId::of(&name);
    let mut secrets = Vec::new();
    for line in lines {
        secrets.push(FileSecret::of(&room, *line));
        secrets.extend(roster.team().keys.iter().map(|key| key.of_file(&room, *line)));
    }
    secrets
}
