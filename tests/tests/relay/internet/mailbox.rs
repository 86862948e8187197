//! People who are never online together, and a relay that does not keep their mail as it was.

use distchat_tests::{
    Chat, Internet,
    Nat::{Preserving, Symmetric},
    PATIENCE, Relay,
    converge::{converged, reported},
    helpers::{
        command::{run, texts},
        wait::eventually,
    },
    is_message, skip,
};

use super::{converse, database, items, wait_routes};

/// Returns two stopped members of `p/team` who have never been connected, but have read each other's hello.
fn members() -> Option<(Internet, Relay, Chat, Chat)> {
    let net = skip::internet_or_skip(&[(Preserving, 1), (Symmetric, 1)])?;
    let relay = net.relay(&[]);
    let mut ann = net.host(0).chat("ann").start();
    let invitation = relay.team(&[&ann]);
    ann.stop();
    send(&ann, "p/team", "hello bob");

    let bob = net.host(1).chat("bob");
    run(&bob, &["accept", &invitation]);
    let mut bob = bob.room("p/team").start();
    wait_held(&bob, "p/team", &["hello bob"]);
    bob.stop();
    send(&bob, "p/team", "hello ann");
    ann.restart_as(|launch| launch.room("p/team"));
    wait_held(&ann, "p/team", &["hello ann"]);
    ann.stop();
    Some((net, relay, ann, bob))
}

fn send(from: &Chat, room: &str, text: &str) {
    run(from.launch(), &["send", room, text]);
}

/// Waits until the room has these texts. An earlier run may have stored them, so there may be no event.
#[track_caller]
fn wait_held(chat: &Chat, room: &str, wanted: &[&str]) {
    eventually(&format!("{room} has {wanted:?}"), || {
        let history = chat.launch().clone().without_rooms().options(["history", room]).run(b"").stdout.concat();
        wanted.iter().all(|text| history.contains(text))
    });
}

/// Checks that the room has these texts and no others, and that no run has shown one again.
#[track_caller]
fn assert_once(chat: &Chat, room: &str, expected: &[&str]) {
    assert_eq!(texts(chat.launch(), room), expected);
    for text in expected {
        let shown = chat.all_events().iter().filter(|event| is_message(event, text)).count();
        assert!(shown <= 1, "{text:?} was shown {shown} times: {}", chat.report());
    }
}

#[test]
#[ignore = "slow"]
fn mail_arrives_once_through_kills_of_writer_reader_and_relay() {
    let Some((_net, mut relay, mut ann, mut bob)) = members() else { return };
    let mut writer = &mut ann;
    let mut reader = &mut bob;
    let mut room = vec!["hello bob", "hello ann"];
    let mut direct = Vec::new();
    for (said, whispered) in [
        (["room 1", "room 2", "room 3"], ["direct 1", "direct 2", "direct 3"]),
        (["room 4", "room 5", "room 6"], ["direct 4", "direct 5", "direct 6"]),
    ] {
        let from = writer.author();
        let to = reader.author();
        // The writer dies with mail that it could not hand over, and then while it hands it over.
        relay.process.kill9();
        for turn in 0..2 {
            writer.restart();
            writer.say_and_wait(said[turn]);
            writer.send(&format!("/msg {to} {}", whispered[turn]));
            writer.wait_text(whispered[turn]);
            writer.kill9();
            relay.restart();
        }
        send(writer, "p/team", said[2]);
        send(writer, &format!("dm/{to}"), whispered[2]);
        relay.restart();

        // The reader dies while it reads.
        reader.restart();
        reader.wait_text(said[0]);
        reader.restart();
        room.extend(said);
        direct.extend(whispered);
        for (name, expected) in [("p/team", &room), (&format!("dm/{from}"), &direct)] {
            wait_held(reader, name, expected);
            assert_once(reader, name, expected);
        }
        reader.kill9();
        std::mem::swap(&mut writer, &mut reader);
    }

    // When they meet at last, nothing comes again.
    ann.restart();
    bob.restart();
    wait_routes(&ann, &bob, "relayed");
    converse(&ann, &bob, "at last");
    direct.extend(["at last?", "at last!"]);
    converged(&[&ann, &bob], &Default::default(), PATIENCE);
    for (chat, conversation) in [(&ann, "dm/bob"), (&bob, "dm/ann")] {
        assert_once(chat, "p/team", &room);
        assert_once(chat, conversation, &direct);
    }
}

#[test]
#[ignore = "slow"]
fn repeated_and_invented_items_add_nothing_and_hide_nothing() {
    let Some((_net, mut relay, ann, mut bob)) = members() else { return };
    send(&ann, "dm/bob", "psst");
    run(ann.launch(), &["private", "other", "--via", &relay.address]);
    send(&ann, "p/other", "for another room");
    relay.process.kill9();
    let mailbox = database(&relay);
    let last: i64 = mailbox.query_row("SELECT max(position) FROM item", [], |row| row.get(0)).unwrap();
    let altered = "CAST(substr(sealed, 1, length(sealed) - 8) || randomblob(8) AS BLOB)";
    for sealed in ["sealed", altered, "substr(sealed, 1, 30)", "randomblob(length(sealed))", "x''"] {
        // Each item comes again under every tag, the newest first.
        let copies = format!(
            "INSERT INTO item (tag, expires, sealed) SELECT tags.tag, expires, {sealed}
             FROM item, (SELECT DISTINCT tag FROM item) AS tags WHERE position <= ? ORDER BY position DESC"
        );
        assert!(mailbox.execute(&copies, [last]).unwrap() > 0);
    }
    drop(mailbox);
    relay.restart();
    send(&ann, "p/team", "behind the rubbish");

    bob.restart();
    bob.wait_text("behind the rubbish");
    bob.wait_text("psst");
    assert_once(&bob, "p/team", &["hello bob", "hello ann", "behind the rubbish"]);
    assert_once(&bob, "dm/ann", &["psst"]);
}

#[test]
#[ignore = "slow"]
fn dropped_items_arrive_when_the_two_meet() {
    let Some((_net, mut relay, mut ann, mut bob)) = members() else { return };
    send(&ann, "p/team", "dropped");
    send(&ann, "dm/bob", "psst");
    relay.process.kill9();
    assert!(items(&relay) > 0);
    database(&relay).execute("DELETE FROM item", []).unwrap();
    relay.restart();
    send(&ann, "p/team", "kept");
    // Bob's cursor is from before the loss.
    bob.restart();
    bob.wait_text("kept");

    ann.restart();
    bob.wait_text("psst");
    converged(&[&ann, &bob], &reported([&ann]), PATIENCE);
    assert_once(&bob, "p/team", &["hello bob", "hello ann", "dropped", "kept"]);
    assert_once(&bob, "dm/ann", &["psst"]);
}
