//! Profiles of both releases keep their names, rooms, mutes, drafts and positions.

use std::{fs, thread, time::Duration};

use ciborium::Value;
use distchat_node::{AuthorId, Key, Node, ProfileState, RoomName};
use distchat_tests::{
    Chat, Launch,
    helpers::{
        random::Random,
        screen::{SIZE, enter, sit, stop, wait_gone, wait_typed},
    },
};

use super::{
    files::{self, output},
    preview,
};

fn field<'a>(value: &'a mut Value, name: &str) -> &'a mut Value {
    let fields = value.as_map_mut().unwrap();
    let (_, found) = fields.iter_mut().find(|(key, _)| key.as_text() == Some(name)).unwrap();
    found
}

/// A copy of a released profile, with Bob muted in `general`.
struct MutedProfile {
    launch: Launch,
    bob: AuthorId,
    /// The read position that the release left in `general`.
    read: Key,
}

fn profile(fresh_copy: fn() -> Launch) -> MutedProfile {
    let history = output(&fresh_copy(), &["history", "general"]);
    let bob = history.as_array().unwrap().iter().find(|line| line["nick"] == "bob").unwrap();
    let bob = AuthorId::from_hex(bob["author"].as_str().unwrap()).unwrap();

    let launch = fresh_copy();
    let path = launch.profile_dir().join("chat.cbor");
    let mut chat: Value = ciborium::from_reader(&*fs::read(&path).unwrap()).unwrap();
    let general = field(field(&mut chat, "rooms"), "general");
    *field(general, "muted") = Value::serialized(&[bob]).unwrap();
    let read = field(general, "read").deserialized().unwrap();
    ciborium::into_writer(&chat, fs::File::create(path).unwrap()).unwrap();
    MutedProfile { launch, bob, read }
}

fn state(launch: &Launch) -> ProfileState {
    let builder = Node::builder().data_dir(launch.profile_dir().parent().unwrap()).profile("ann").offline(true);
    tokio::runtime::Runtime::new().unwrap().block_on(async {
        let node = builder.start().await.unwrap();
        assert_eq!(node.warnings(), [""; 0]);
        node.shutdown().await;
        node.state()
    })
}

#[test]
fn takeover_keeps_everything_whenever_it_is_killed() {
    let mut random = Random::seeded();
    let general = "general".parse().unwrap();
    for (release, fresh_copy, nick, rooms) in [
        ("release-0.4", files::profile as fn() -> Launch, Some("änn"), &["general"][..]),
        ("release-0.5-preview", preview::profile, None, &["lobby", "p/team"]),
    ] {
        let MutedProfile { launch, bob, read } = profile(fresh_copy);
        for longest_ms in [10, 20, 40, 80, 160, 320] {
            let mut daemon = Chat::start(launch.clone().options(["daemon"]));
            thread::sleep(Duration::from_micros(random.below(longest_ms * 1000) as u64));
            daemon.kill9();
        }
        let state = state(&launch);
        let joined: Vec<&str> = state.joined.iter().map(RoomName::as_str).collect();
        assert_eq!(state.nick.as_deref(), nick, "{release}");
        assert_eq!(&joined[..], rooms, "{release}");
        assert_eq!(state.read(&general), Some(read), "{release}");
        assert!(state.is_muted(&general, bob), "{release}");
        wait_typed(&sit(launch, SIZE), "a draft");
    }
}

#[test]
fn taken_over_mute_can_be_undone_for_good() {
    let launch = profile(files::profile).launch;
    let mut ann = sit(launch.clone(), SIZE);
    assert!(!ann.wait_text("typed before").contains("lunch at noon?"));
    ann.key(distchat_tests::Key::Ctrl('u'));
    wait_gone(&ann, "a draft");
    enter(&ann, "/unmute bob");
    ann.wait_text("shown again");
    stop(&mut ann);
    assert_eq!(state(&launch).muted(&"general".parse().unwrap()).count(), 0);
    assert_eq!(output(&launch, &["send", "new", "hello"])[0]["nick"], "änn");
}
