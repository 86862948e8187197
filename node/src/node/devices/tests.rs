use std::time::Duration;

use ciborium::cbor;
use distchat_crdt::{
    AuthorId, DeviceId, Key, Keypair, RoomId, RoomName, Signer, Timestamp, Topic,
    relay::{RelayAddress, Token},
    sync::Proof,
};
use rand::{RngExt, SeedableRng, rngs::StdRng, seq::IndexedRandom};
use tempfile::TempDir;

use super::{linking, rounds};
use crate::{
    Builder, DeviceError, LinkState, MAX_CARRY_PAGE, Node, Page, Post, Room, Standing, StateChange, Trust,
    account::sharing,
    model::devices::{
        Identity,
        decision::{Decision, Field, Value},
    },
    model::team::added,
    net::{
        devices::{Grant, LinkOutcome, Request, Response},
        encode_frame,
    },
    node::profile,
};

const PATIENCE: Duration = Duration::from_secs(60);

fn author(seed: u8) -> AuthorId {
    Keypair::from_seed([seed; 32]).author()
}

fn grant(id: u8) -> Grant {
    let from = Identity { id: DeviceId([0; 16]), group: Some(DeviceId([9; 16])), name: "desk".into(), was: None };
    Grant {
        seed: [1; 32].into(),
        id: DeviceId([id; 16]),
        from,
        nick: None,
        left: Vec::new(),
        rooms: vec!["general".parse().unwrap()],
    }
}

fn builder(directory: &TempDir, name: &str) -> Builder {
    let builder = Node::builder().data_dir(directory.path()).profile(name).conversations(true);
    builder.mdns(false).same_machine(false).listen(["/ip4/127.0.0.1/tcp/0".parse().unwrap()])
}

/// Starts a device of author 1, without a network.
async fn device(directory: &TempDir, id: u8) -> Node {
    let path = directory.path().join(id.to_string());
    if !path.exists() {
        let profile = profile::Profile::open(Some(directory.path()), &id.to_string()).unwrap();
        linking::install(&profile, &grant(id)).unwrap();
    }
    builder(directory, &id.to_string()).offline(true).start().await.unwrap()
}

async fn own_room(node: &Node) -> Room {
    node.inner.private.conversations.own_room().await.unwrap()
}

async fn carry_room(from: &Room, to: &Room) {
    to.import(from.export(None, MAX_CARRY_PAGE).await.unwrap().messages).await.unwrap();
}

async fn carry(from: &Node, to: &Node) {
    from.agree_now().await;
    carry_room(&own_room(from).await, &own_room(to).await).await;
    to.agree_now().await;
}

/// Everything that devices must agree on, by full names.
fn summary(node: &Node) -> Vec<String> {
    let ledger = Default::default();
    let (of_account, _) = sharing::news(&node.inner.account.read(), &ledger);
    let (of_state, _) = node.inner.devices.decisions.state_news(&ledger);
    let values = [of_account, of_state].concat();
    // An alias is each device's own, and of rival successors each device has followed its own.
    let shown = |(field, value): (Field, Value)| match (field, value) {
        (Field::Alias(_), _) => None,
        (field @ Field::Replaced(_), _) => Some(format!("{field:?}")),
        (field, value) => Some(format!("{field:?} {value:?}")),
    };
    let mut summary: Vec<String> = values.into_iter().filter_map(shown).collect();
    summary.sort();
    summary
}

async fn act(node: &Node, rng: &mut StdRng) {
    let other = author(rng.random_range(2..4));
    let private: Vec<RoomName> = node.aliases().into_iter().filter(RoomName::is_private).collect();
    let private = private.choose(rng).cloned();
    let prefers_private = if private.is_some() { rng.random() } else { false };
    let room: RoomName = match &private {
        Some(private) if prefers_private => private.clone(),
        _ => "general".parse().unwrap(),
    };
    // Some of these are refused, such as the removal from a room that has a successor.
    match (rng.random_range(0..10), private) {
        (0, _) => drop(node.block(other).await.unwrap()),
        (1, _) => drop(node.allow(other).await.unwrap()),
        (2, _) => drop(node.set_trust(other, *[Trust::Verified, Trust::Mismatch].choose(rng).unwrap()).await.unwrap()),
        (3, _) => drop(node.create_private(&"team".parse().unwrap()).await.unwrap()),
        (4, Some(room)) => drop(node.replace_private(&room, &[]).await),
        (5, _) => drop(node.leave_room(&room).await),
        (6, _) => {
            node.join(&room).await.unwrap();
            node.change_state(StateChange::Joined(room)).unwrap();
        }
        (7, _) => node.change_state(StateChange::Muted { room, author: other, muted: rng.random() }).unwrap(),
        _ => node.change_state(StateChange::Nick(format!("name {}", rng.random::<u8>()))).unwrap(),
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn three_devices_end_in_the_same_state() {
    let first: u64 = match std::env::var("DISTCHAT_SEED") {
        Ok(seed) => seed.parse().unwrap(),
        Err(_) => rand::random::<u32>().into(),
    };
    for seed in first..first + 3 {
        eprintln!("DISTCHAT_SEED={seed}");
        let mut rng = StdRng::seed_from_u64(seed);
        let directory = TempDir::new().unwrap();
        let mut nodes = [device(&directory, 1).await, device(&directory, 2).await, device(&directory, 3).await];
        for _ in 0..60 {
            let one = rng.random_range(0..3);
            let other = rng.random_range(0..3);
            match rng.random_range(0..20) {
                0 => {
                    nodes[one].shutdown().await;
                    nodes[one] = device(&directory, one as u8 + 1).await;
                }
                1..7 => carry_and_check(&nodes[other], &nodes[one]).await,
                _ => act(&nodes[one], &mut rng).await,
            }
        }
        let mut counts = Vec::new();
        for _ in 0..4 {
            for (from, to) in [(0, 1), (1, 2), (2, 0), (0, 1)] {
                carry_and_check(&nodes[from], &nodes[to]).await;
            }
            counts.push(own_room(&nodes[0]).await.fingerprint().await.unwrap().messages);
        }
        assert_eq!(counts[2], counts[3], "applying a decision writes nothing");
        assert_eq!([summary(&nodes[1]), summary(&nodes[2])], [summary(&nodes[0]), summary(&nodes[0])]);
        futures::future::join_all(nodes.iter().map(Node::shutdown)).await;
    }
}

/// Checks that each alias still means its room, or a later one of that.
async fn carry_and_check(from: &Node, to: &Node) {
    let before: Vec<_> =
        to.aliases().into_iter().map(|alias| (to.inner.account.read().rooms.full_name(&alias), alias)).collect();
    carry(from, to).await;
    for (old, alias) in before {
        let new = to.inner.account.read().rooms.full_name(&alias);
        assert!(new == old || distchat_crdt::private::moves_between(&old, &new) > Some(0), "{alias} was rebound");
        assert!(to.room(&alias).is_none_or(|room| *room.full_name() == new), "{alias} is open as another room");
    }
}

#[tokio::test]
async fn block_yields_only_to_an_unblock_that_has_seen_it() {
    let directory = TempDir::new().unwrap();
    let one = device(&directory, 1).await;
    let two = device(&directory, 2).await;
    one.block(author(2)).await.unwrap();
    one.agree_now().await;
    two.block(author(2)).await.unwrap();
    two.agree_now().await;
    two.allow(author(2)).await.unwrap();
    two.agree_now().await;
    carry(&one, &two).await;
    assert_eq!(two.contacts()[0].standing, Standing::Blocked);
    two.allow(author(2)).await.unwrap();
    carry(&two, &one).await;
    assert_eq!(one.contacts()[0].standing, Standing::Accepted);
    tokio::join!(one.shutdown(), two.shutdown());
}

#[tokio::test]
async fn removal_reaches_another_device_although_the_old_room_is_forgotten() {
    let directory = TempDir::new().unwrap();
    let one = device(&directory, 1).await;
    let two = device(&directory, 2).await;
    one.create_private(&"team".parse().unwrap()).await.unwrap();
    let [team, old] = ["p/team", "p/team-old"].map(|alias| RoomName::parse_local(alias).unwrap());
    carry(&one, &two).await;
    one.replace_private(&team, &[]).await.unwrap();
    one.agree_now().await;
    one.forget_room(&old).await.unwrap();
    carry(&one, &two).await;
    assert_eq!(two.inner.account.read().rooms.full_name(&team), one.inner.account.read().rooms.full_name(&team));
    tokio::join!(one.shutdown(), two.shutdown());
}

#[tokio::test]
async fn lost_file_is_no_decision() {
    let directory = TempDir::new().unwrap();
    let one = device(&directory, 1).await;
    one.block(author(2)).await.unwrap();
    one.change_state(StateChange::Nick("ann".into())).unwrap();
    one.shutdown().await;
    for file in ["account.cbor", "state.cbor"] {
        std::fs::write(directory.path().join("1").join(file), "damaged").unwrap();
    }
    let one = device(&directory, 1).await;
    assert_eq!((one.contacts()[0].standing, one.state().nick.as_deref()), (Standing::Blocked, Some("ann")));
    one.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn expired_or_dropped_offer_gives_no_key() {
    let directory = TempDir::new().unwrap();
    let old = builder(&directory, "old").start().await.unwrap();
    let new = || builder(&directory, "new").connect(old.listeners());
    let offer = old.offer_link().unwrap();
    offer.age(crate::LinkOffer::LIFETIME + Duration::from_secs(1));
    assert_eq!(new().link(&offer.code(), PATIENCE, |_| ()).await, Err(DeviceError::Expired));
    assert_eq!((offer.state(), offer.answer(true)), (LinkState::Expired, Err(DeviceError::Expired)));

    let offer = old.offer_link().unwrap();
    assert_eq!(offer.answer(true), Err(DeviceError::NobodyAsks));
    let code = offer.code();
    assert_eq!(new().link(&code, PATIENCE, move |_| drop(offer)).await, Err(DeviceError::Gone));
    let new = new().start().await.unwrap();
    assert!(new.author() != old.author() && new.devices().len() == 1 && old.devices().len() == 1);
    tokio::join!(old.shutdown(), new.shutdown());
}

#[tokio::test]
async fn retirement_marks_what_its_tips_do_not_vouch_for_in_any_order_of_arrival() {
    let directory = TempDir::new().unwrap();
    let general = "general".parse().unwrap();
    let offline = async |name| builder(&directory, name).offline(true).start().await.unwrap();
    let owner = device(&directory, 1).await;
    let thief = device(&directory, 2).await;
    let new = offline("new").await;
    let reader = offline("reader").await;
    let mut rooms = Vec::new();
    for node in [&owner, &thief, &reader] {
        rooms.push(node.open_room(&general).await.unwrap());
    }
    let edited = rooms[0].post(&Post::text("edited")).await.unwrap().key;
    rooms[0].post(&Post::text("good")).await.unwrap();
    carry_room(&rooms[0], &rooms[1]).await;
    rooms[1].post(&Post::text("stolen")).await.unwrap();
    rooms[1].post(&Post::Edit { to: edited, text: "forged".into() }).await.unwrap();
    owner.retire(&new, Timestamp::MAX).await.unwrap();
    for room in &rooms[..2] {
        for message in room.export(None, MAX_CARRY_PAGE).await.unwrap().messages {
            rooms[2].import(vec![message]).await.unwrap();
        }
    }
    let lines = rooms[2].lines(Page::Newest(10)).await.unwrap();
    let marked: Vec<_> = lines.iter().filter(|line| line.retired).map(|line| line.body.text()).collect();
    assert_eq!((marked, lines.len()), (vec!["forged", "stolen"], 4));
    assert_eq!(reader.retirements()[0].offered, [new.author()]);
    assert!(rooms[0].post(&Post::text("more")).await.unwrap_err().to_string().contains("key was replaced"));
    tokio::join!(owner.shutdown(), thief.shutdown(), new.shutdown(), reader.shutdown());
}

#[test]
fn frames_and_decisions_are_encoded_as_the_protocol_says() {
    let protocol = std::fs::read_to_string(concat!(env!("CARGO_MANIFEST_DIR"), "/../PROTOCOL.md")).unwrap();
    let protocol = protocol.split_whitespace().collect::<String>();
    let proof = Proof([7; 32]);
    let decision = |field, value| rounds::encode(&Decision { field, value, replaces: vec![Key::MIN] }).unwrap();
    let unlisted = "ho45bqfxkywgibfodyyev2p32oo6mlwvafrc2leofp6qrbu5jcwq/deal~a4dqobyha4dqobyha4dqob3vnzwbmz4n";
    let unlisted = RoomName::parse(unlisted).unwrap();
    let topic = RoomId::of(&unlisted).topic();
    let missing: Vec<String> = [
        encode_frame(&Request::Hello(grant(1).from)).unwrap(),
        encode_frame(&Request::Link { proof, name: Some("laptop".into()) }).unwrap(),
        encode_frame(&Response::Link { proof, outcome: LinkOutcome::Granted(grant(1).into()) }).unwrap(),
        decision(Field::Blocked(author(2)), None),
        decision(Field::Alias(Topic([7; 32])), Some(Value::Text("p/team".into()))),
        decision(Field::Room(topic), Some(Value::Name(unlisted.into()))),
        added::body(&[author(1), author(2)]),
    ]
    .iter()
    .map(|bytes| bytes.iter().map(|byte| format!("{byte:02x}")).collect())
    .filter(|hex| !protocol.contains(hex))
    .collect();
    assert!(missing.is_empty(), "{missing:#?}");
}

#[tokio::test]
async fn device_follows_the_choice_of_a_relay() {
    let directory = TempDir::new().unwrap();
    let desk = device(&directory, 1).await;
    let laptop = device(&directory, 2).await;
    let relay = RelayAddress::new("relay.example.org", 7652, author(9).0, Token([7; 15])).unwrap();
    let room = desk.create_via(&"team".parse().unwrap(), None, relay).await.unwrap();
    carry(&desk, &laptop).await;
    assert_eq!(laptop.relays().await[0].relay, "relay.example.org:7652");
    laptop.set_relay(room.name(), None).await.unwrap();
    carry(&laptop, &desk).await;
    assert_eq!(desk.relays().await, []);
    tokio::join!(desk.shutdown(), laptop.shutdown());
}

#[tokio::test]
async fn contact_that_a_release_has_called_me_stays_a_conversation() {
    let directory = TempDir::new().unwrap();
    let start =
        async || Node::builder().data_dir(directory.path()).conversations(true).offline(true).start().await.unwrap();
    let node = start().await;
    let other = author(2);
    let name = node.join(&node.allow(other).await.unwrap().room).await.unwrap().full_name().clone();
    node.shutdown().await;
    let profile = node.directory().unwrap();
    let partner = node.inner.account.read().rooms.conversation_with(other).unwrap().partner.clone();
    let released = cbor!({"rooms" => {"dm/me" => {"full_name" => name, "joined" => true, "partner" => partner}}});
    crate::util::saved::write(&profile.join("private.cbor"), &released.unwrap()).unwrap();
    std::fs::remove_file(profile.join("account.cbor")).unwrap();

    let node = start().await;
    for (name, is_hidden) in [(RoomName::parse_local("dm/me").unwrap(), false), (node.state().notes.unwrap(), true)] {
        own_room(&node).await;
        let room = node.open_room(&name).await.unwrap();
        room.post(&Post::text("hello")).await.unwrap();
        assert_eq!(node.state().is_hidden(&room.info()), is_hidden, "{name}");
    }
    assert_eq!((node.contacts()[0].room.as_str(), node.contacts()[0].author), ("dm/me", other));
    node.shutdown().await;
}
