//! Private rooms and conversations in exports, searches and damaged files.

use std::{fs, os::unix::fs::PermissionsExt, sync::Arc};

use distchat_crdt::{
    Keypair, Room, RoomId, Signer, Zip215,
    bundle::{Part, Reader, Writer},
    clock::{Clocks, Now},
    kind,
};
use distchat_tests::{
    Launch, Machine,
    helpers::{
        chats::pair,
        command::{run, texts},
        private::create_private_team,
        wait::greet,
    },
    skip,
};

use super::secret;

/// Returns a profile with `p/team` and `dm/bob`, and the invitation to the first. No node runs.
fn profile(machine: &Machine) -> (Launch, String) {
    let (mut ann, mut bob) = pair(machine, &["general"]);
    greet(&[&ann, &bob]);
    let invitation = create_private_team(&[&ann, &bob]);
    bob.say("plans of the team");
    bob.send("/msg ann plans of us two");
    ann.wait_text("plans of the team");
    ann.wait_text("plans of us two");
    ann.stop();
    bob.stop();
    (machine.chat("ann").options(["--linger", "0"]), invitation)
}

/// Checks that both rooms are there under their aliases, and that nothing prints a secret.
#[track_caller]
fn assert_has_both(ann: &Launch, invitation: &str) {
    for command in [&["rooms"][..], &["verify"], &["search", "plans"]] {
        for launch in [ann.clone(), ann.clone().plain()] {
            let finished = launch.options(command).run(b"");
            let said = format!("{finished:?}");
            assert_eq!(finished.code, Some(0), "{said}");
            assert!(said.contains("p/team"), "{said}");
            assert!(said.contains("dm/bob"), "{said}");
            assert!(!said.contains(secret(invitation)) && !said.contains("dm~"), "{said}");
        }
    }
    assert_eq!([texts(ann, "p/team"), texts(ann, "dm/bob")], [["plans of the team"], ["plans of us two"]]);
}

/// Whether only its owner has any access to a file.
fn is_owner_only(metadata: &fs::Metadata) -> bool {
    metadata.permissions().mode() & 0o077 == 0
}

/// Adds a third author's message to an exported conversation, as somebody could who has seen the export.
fn add_foreign_message(export: &str) {
    let bundle = fs::read(export).unwrap();
    let Some(Part::Messages { room: name, messages }) = Reader::new(&bundle[..]).next_part().unwrap() else {
        panic!("the export does not begin with messages")
    };

    let eve = Keypair::from_seed([3; 32]);
    let mut room = Room::new(RoomId::of(&name), eve.author(), Arc::new(Zip215::new([0; 32])));
    let clock = Clocks::default().read(Now { wall_ms: 5000, ..Now::default() });
    let (said, ..) = room.say(&eve, &clock, vec![(kind::TEXT, b"plans of a third".to_vec())]);

    let mut writer = Writer::new(Vec::new(), name);
    for message in &messages {
        writer.push(message.as_slice()).unwrap();
    }
    writer.push(said.messages[0].bytes()).unwrap();
    fs::write(export, writer.finish().unwrap()).unwrap();
}

#[test]
#[ignore = "slow"]
fn export_and_import_keep_both_kinds_private() {
    let Some(lan) = skip::lan_or_skip(1) else { return };
    let machine = lan.host(0);
    let (ann, invitation) = profile(machine);
    let files = ["general", "team", "talk"].map(|name| machine.directory().join(name).to_str().unwrap().to_owned());
    for (room, file) in ["general", "p/team", "dm/bob"].into_iter().zip(&files) {
        assert_eq!(run(&ann, &["export", room, "-o", file])[0]["room"], room);
        assert!(room == "general" || is_owner_only(&fs::metadata(file).unwrap()));
    }
    assert_eq!(run(&ann, &["search", "plans", "--room", "dm/bob"])[0]["messages"].as_array().unwrap().len(), 1);

    let refused = machine.chat("eve").options(["import", &files[2]]).run(b"");
    assert_eq!(refused.code, Some(1), "{refused:?}");
    assert!(refused.stderr.concat().contains("not yours"), "{refused:?}");

    add_foreign_message(&files[2]);

    // Only the key survives.
    let key = fs::read(ann.profile_dir().join("key")).unwrap();
    fs::remove_dir_all(ann.profile_dir()).unwrap();
    run(&ann, &["id"]);
    fs::write(ann.profile_dir().join("key"), key).unwrap();
    fs::remove_file(ann.profile_dir().join("history.sqlite3")).unwrap();
    let imported = format!("{:?}", run(&ann, &["import", &files[0], &files[1], &files[2]]));
    assert!(imported.contains("dm/bob") && !imported.contains('~'), "{imported}");
    assert_has_both(&ann, &invitation);
    assert_eq!(ann.options(["search", "third"]).run(b"").code, Some(8));
}

#[test]
#[ignore = "slow"]
fn both_kinds_survive_a_damaged_history_or_directory() {
    let Some(lan) = skip::lan_or_skip(1) else { return };
    let (ann, invitation) = profile(lan.host(0));
    for (file, warning) in [("history.sqlite3", "damaged"), ("account.cbor", "restored from the history")] {
        let path = ann.profile_dir().join(file);
        let mut bytes = fs::read(&path).unwrap();
        bytes[..100].fill(0xff);
        fs::write(&path, bytes).unwrap();
        let said = format!("{:?}", ann.clone().options(["id"]).run(b""));
        assert!(said.contains(warning) && !said.contains('~'), "{said}");
        assert_has_both(&ann, &invitation);
    }
    for entry in fs::read_dir(ann.profile_dir()).unwrap().map(Result::unwrap) {
        assert!(!entry.file_name().to_str().unwrap().contains('~'));
        assert!(is_owner_only(&entry.metadata().unwrap()));
    }
    run(&ann, &["forget", "p/team", "--yes"]);
    assert_eq!(ann.options(["history", "p/team"]).run(b"").code, Some(8));
}
