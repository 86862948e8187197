use std::{fs, path::Path};

use ciborium::{Value, cbor};
use distchat_crdt::{AuthorId, RoomName};

use super::VERSION;
use crate::{Builder, Node, StateChange, util::saved};

const EVE: AuthorId = AuthorId([7; 32]);

fn builder(data_dir: &Path) -> Builder {
    Node::builder().data_dir(data_dir).offline(true)
}

fn name(text: &str) -> RoomName {
    RoomName::parse_local(text).unwrap()
}

fn read(path: &Path) -> Value {
    ciborium::from_reader(fs::File::open(path).unwrap()).unwrap()
}

fn field<'a>(map: &'a mut Value, name: &str) -> &'a mut Value {
    let fields = map.as_map_mut().unwrap();
    let (_, value) = fields.iter_mut().find(|(key, _)| key.as_text() == Some(name)).unwrap();
    value
}

fn version_of(path: &Path) -> u32 {
    field(&mut read(path), "version").deserialized().unwrap()
}

fn set_version(path: &Path, version: u32) {
    let mut file = read(path);
    *field(&mut file, "version") = version.into();
    saved::write(path, &file).unwrap();
}

#[tokio::test]
async fn earlier_account_gets_the_version_and_a_later_one_is_refused() {
    let data_dir = tempfile::tempdir().unwrap();
    let path = data_dir.path().join("default/account.cbor");
    let node = builder(data_dir.path()).start().await.unwrap();
    let full_name = node.create_private(&name("team")).await.unwrap().full_name().clone();
    node.shutdown().await;
    assert_eq!(version_of(&path), VERSION);

    for earlier in [1, 2] {
        set_version(&path, earlier);
        let node = builder(data_dir.path()).start().await.unwrap();
        assert_eq!(version_of(&path), VERSION);
        assert_eq!(node.warnings(), [""; 0]);
        assert_eq!(*node.open_room(&name("p/team")).await.unwrap().full_name(), full_name);
        node.shutdown().await;
    }

    set_version(&path, VERSION + 1);
    let error = builder(data_dir.path()).start().await.err().unwrap();
    assert!(error.to_string().contains("newer version"), "{error}");
    assert_eq!(version_of(&path), VERSION + 1);
}

#[tokio::test]
async fn chat_file_is_taken_over_once_without_what_was_taken_before() {
    let data_dir = tempfile::tempdir().unwrap();
    let profile = data_dir.path().join("default");
    builder(data_dir.path()).start().await.unwrap().shutdown().await;
    // The mute in `a` was taken over before, and the user has undone it since.
    let muting = cbor!({"muted" => [EVE]}).unwrap();
    let state = cbor!({"taken_over" => {"a" => muting}}).unwrap();
    saved::write(&profile.join("state.cbor"), &state).unwrap();
    let chat = cbor!({"rooms" => {"a" => muting, "b" => muting}}).unwrap();
    saved::write(&profile.join("chat.cbor"), &chat).unwrap();

    let node = builder(data_dir.path()).start().await.unwrap();
    assert_eq!(["a", "b"].map(|room| node.is_muted(&name(room), EVE)), [false, true]);
    node.change_state(StateChange::Muted { room: name("b"), author: EVE, muted: false }).unwrap();
    node.shutdown().await;
    assert_eq!(version_of(&profile.join("state.cbor")), VERSION);

    let node = builder(data_dir.path()).start().await.unwrap();
    assert_eq!(["a", "b"].map(|room| node.is_muted(&name(room), EVE)), [false, false]);
    node.shutdown().await;
}
