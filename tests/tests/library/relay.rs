//! A relay on loopback: its limits, and how members choose and change it.

use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use distchat_node::{
    Delivery, FileError, Node, Page, Post, PrivateError, RelayProposal, RelayState, RoomName, RoomRelay, Update,
    relay::{self, Limits, Relay},
};
use distchat_tests::PATIENCE;
use tempfile::TempDir;
use tokio::time::timeout;

async fn relay_with(limit: impl FnOnce(&mut Limits)) -> (Relay, TempDir) {
    let directory = TempDir::new().unwrap();
    let mut config = relay::Config::new(directory.path().into());
    config.public = Some("localhost".into());
    config.listen = vec!["127.0.0.1:0".parse().unwrap()];
    limit(&mut config.limits);
    (Relay::start(config).await.unwrap(), directory)
}

/// Only the mailbox connects its nodes.
async fn mailbox() -> (Relay, TempDir) {
    relay_with(|limits| limits.circuits = 0).await
}

async fn start(name: &str) -> Node {
    let listen = vec!["/ip4/127.0.0.1/tcp/0".parse().unwrap()];
    let config = Node::builder().profile(name).memory(true).mdns(false).same_machine(false).listen(listen);
    config.conversations(true).start().await.unwrap()
}

fn name(name: &str) -> RoomName {
    RoomName::parse_local(name).unwrap()
}

fn team() -> RoomName {
    name("p/team")
}

async fn founder(relay: &Relay) -> Node {
    let ann = start("ann").await;
    ann.create_via(&team(), None, relay.address()).await.unwrap();
    // A first dial may fail on a busy loopback interface, and is repeated.
    wait_until("the relay", async || status(&ann).await.state == RelayState::Connected).await;
    ann
}

async fn joiner(nick: &str, by: &Node) -> Node {
    let node = start(nick).await;
    node.accept(by.invitation(&team()).await.unwrap().expose()).await.unwrap();
    node
}

async fn status(node: &Node) -> RoomRelay {
    node.exchange_mail().await.into_iter().find(|relay| relay.room == team()).unwrap()
}

async fn eventually<T>(what: &str, attempt: impl AsyncFn() -> Option<T>) -> T {
    let deadline = Instant::now() + PATIENCE;
    loop {
        if let Some(found) = attempt().await {
            return found;
        }
        assert!(Instant::now() < deadline, "waited in vain for {what}");
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
}

async fn wait_until(what: &str, condition: impl AsyncFn() -> bool) {
    eventually(what, async || condition().await.then_some(())).await;
}

async fn post(node: &Node, room: &str, text: &str) {
    node.join(&name(room)).await.unwrap().post(&Post::text(text)).await.unwrap();
}

async fn has(node: &Node, room: &str, text: &str) -> bool {
    let lines = node.room(&name(room)).unwrap().lines(Page::Newest(100)).await.unwrap();
    lines.iter().any(|line| line.body.text() == text)
}

async fn wait_text(node: &Node, room: &str, text: &str) {
    wait_until(text, async || has(node, room, text).await).await;
}

async fn talk(from: &Node, to: &Node, text: &str) {
    post(from, "p/team", text).await;
    wait_text(to, "p/team", text).await;
}

async fn proposal(node: &Node, relay: Option<&Relay>) -> RelayProposal {
    let place = relay.map(|relay| relay.address().place());
    eventually("a proposal", async || {
        node.relay_proposals().await.unwrap().pop().filter(|proposal| proposal.relay == place)
    })
    .await
}

async fn wait_refusal(node: &Node, flag: &str) -> RoomRelay {
    let names_flag = |relay: &RoomRelay| relay.problem.as_ref().is_some_and(|problem| problem.contains(flag));
    eventually(flag, async || node.relays().await.into_iter().find(names_flag)).await
}

#[tokio::test]
async fn each_limit_refuses_with_its_name() {
    let (relay, _directory) = relay_with(|limits| {
        limits.connections = 2;
        limits.circuits = 0;
        limits.tags = 1;
        limits.stored_per_tag = 10_000;
    })
    .await;
    let ann = founder(&relay).await;
    post(&ann, "p/team", &"x".repeat(12_000)).await;
    assert!(!wait_refusal(&ann, "--max-stored-per-room").await.is_deposited);
    let bob = joiner("bob", &ann).await;
    assert_eq!(wait_refusal(&bob, "--max-circuits").await.state, RelayState::Connected);
    talk(&bob, &ann, "a full mailbox is still fetched").await;
    assert_eq!(wait_refusal(&joiner("eve", &ann).await, "--max-connections").await.state, RelayState::Full);
    bob.create_via(&name("second"), None, relay.address()).await.unwrap();
    assert_eq!(wait_refusal(&bob, "--max-tags").await.state, RelayState::Full);
    bob.leave_room(&name("p/second")).await.unwrap();
    talk(&bob, &ann, "within the limit again").await;
}

#[tokio::test]
#[ignore = "slow"]
async fn member_is_asked_before_it_dials_another_relay() {
    let ((first, _a), (second, _b), (third, _c)) = tokio::join!(mailbox(), mailbox(), mailbox());
    let ann = founder(&first).await;
    let bob = joiner("bob", &ann).await;
    let old_invitation = ann.invitation(&team()).await.unwrap();
    talk(&ann, &bob, "first").await;
    for relay in [&second, &third] {
        ann.set_relay(&team(), Some(relay.address())).await.unwrap();
        ann.exchange_mail().await;
    }
    // Either proposal leads on, because each relay that was left has a later one.
    let asked = eventually("a proposal", async || bob.relay_proposals().await.unwrap().pop()).await;
    bob.answer_relay(&team(), asked.key, false).await.unwrap();
    assert!(bob.relay_proposals().await.unwrap()[0].is_declined);
    post(&bob, "p/team", "while split").await;
    assert_eq!(status(&bob).await.relay, first.address().place());
    assert_eq!(third.metrics().nodes, 1);
    bob.answer_relay(&team(), asked.key, true).await.unwrap();
    let to_third = proposal(&bob, Some(&third)).await;
    bob.answer_relay(&team(), to_third.key, true).await.unwrap();
    wait_text(&ann, "p/team", "while split").await;

    bob.accept(old_invitation.expose()).await.unwrap();
    assert_eq!(status(&bob).await.relay, third.address().place());
    ann.set_relay(&team(), None).await.unwrap();
    let to_none = proposal(&bob, None).await;
    bob.answer_relay(&team(), to_none.key, true).await.unwrap();
    let are_unused = || [&first, &second, &third].iter().all(|relay| relay.metrics().nodes == 0);
    wait_until("the end of all links", async || are_unused()).await;
}

#[tokio::test]
#[ignore = "slow"]
async fn successor_has_the_relay_and_a_removed_member_gets_no_new_token() {
    let (relay, directory) = mailbox().await;
    let ann = founder(&relay).await;
    let bob = joiner("bob", &ann).await;
    let eve = joiner("eve", &ann).await;
    tokio::join!(talk(&bob, &ann, "from bob"), talk(&eve, &ann, "from eve"));
    ann.replace_private(&team(), &[bob.author()]).await.unwrap();
    let invitation = eventually("an invitation", async || bob.invitations().await.unwrap().pop()).await;
    assert_eq!(invitation.relay, Some(relay.address().place()));

    let path = directory.path().to_owned();
    let new = tokio::task::spawn_blocking(move || relay::replace_token(&path)).await.unwrap().unwrap();
    assert_eq!(wait_refusal(&eve, "address was replaced").await.state, RelayState::WrongToken);
    assert_eq!(bob.set_relay(&team(), Some(new.clone())).await, Err(PrivateError::MovedOn(team())));
    bob.accept_invitation(invitation.key).await.unwrap();
    ann.set_relay(&team(), Some(new)).await.unwrap();
    bob.accept(ann.invitation(&team()).await.unwrap().expose()).await.unwrap();
    assert_eq!(status(&bob).await.state, RelayState::Connected);
    talk(&ann, &bob, "without eve").await;
    assert_eq!(bob.relay_proposals().await.unwrap(), []);
}

#[tokio::test]
#[ignore = "slow"]
async fn move_names_a_relay_only_if_it_is_another() {
    let (relay, _directory) = mailbox().await;
    let (ann, bob, cat) = tokio::join!(start("ann"), start("bob"), start("cat"));
    let bare = ann.create_via(&team(), None, relay.address()).await.unwrap().full_name().clone();
    bob.accept(bare.as_str()).await.unwrap();
    bob.connect(ann.listeners().remove(0)).await.unwrap();
    cat.accept(ann.invitation(&team()).await.unwrap().expose()).await.unwrap();
    tokio::join!(talk(&bob, &ann, "from bob"), talk(&cat, &ann, "from cat"));
    ann.replace_private(&team(), &[bob.author(), cat.author()]).await.unwrap();
    for (node, named) in [(bob, Some(relay.address().place())), (cat, None)] {
        let invited = async || node.moves().await.unwrap().pop().filter(|moved| moved.invitation.is_some());
        assert_eq!(eventually("a move", invited).await.relay, named);
    }
}

#[tokio::test]
async fn invitation_is_reported_again_if_its_relay_arrives_after_it() {
    let ((relay, _directory), bob) = tokio::join!(mailbox(), start("bob"));
    let ann = founder(&relay).await;
    ann.invite(&team(), bob.author()).await.unwrap();
    let with = async |node: &Node, other: &Node| node.join(&name(&format!("dm/{}", other.author()))).await.unwrap();
    let newest_first = with(&ann, &bob).await.export(None, usize::MAX).await.unwrap().messages;
    let mut updates = bob.subscribe_to_notices();
    for (count, named) in [(1, None), (2, Some(relay.address().place()))] {
        with(&bob, &ann).await.import(newest_first[..count].to_vec()).await.unwrap();
        let invitation = loop {
            let update = timeout(PATIENCE, updates.next()).await.unwrap().unwrap();
            if let Update::Invited(invitation) = update {
                break invitation;
            }
        };
        assert_eq!(invitation.relay, named);
    }
}

#[tokio::test]
async fn line_is_carried_only_by_the_present_relay() {
    let ((first, _a), (second, _b)) = tokio::join!(mailbox(), mailbox());
    let ann = founder(&first).await;
    let down = second.address();
    second.shutdown().await;
    let room = ann.room(&team()).unwrap();
    let key = room.post(&Post::text("hello")).await.unwrap().key;
    let is_carried = async || room.lines(Page::These(vec![key])).await.unwrap()[0].delivery == Some(Delivery::Carried);
    assert!(status(&ann).await.is_deposited);
    assert!(status(&ann).await.is_fetched);
    assert!(is_carried().await);
    ann.set_relay(&team(), Some(down)).await.unwrap();
    assert!(!status(&ann).await.is_fetched);
    assert!(!is_carried().await);
}

#[tokio::test]
#[ignore = "slow"]
async fn line_that_is_deposited_after_newer_ones_is_late() {
    let ((relay, _directory), cat) = tokio::join!(mailbox(), start("cat"));
    let ann = founder(&relay).await;
    cat.accept(ann.room(&team()).unwrap().full_name().as_str()).await.unwrap();
    post(&cat, "p/team", "older").await;
    let bob = joiner("bob", &ann).await;
    status(&bob).await;
    talk(&ann, &bob, "newer").await;
    cat.accept(ann.invitation(&team()).await.unwrap().expose()).await.unwrap();
    wait_text(&bob, "p/team", "older").await;
    let lines = bob.room(&team()).unwrap().lines(Page::Newest(9)).await.unwrap();
    assert_eq!(lines.iter().map(|line| line.delay.is_some()).collect::<Vec<_>>(), [true, false]);
}

#[tokio::test]
async fn forgotten_room_is_fetched_again_with_a_long_history() {
    let (relay, _directory) = mailbox().await;
    let ann = founder(&relay).await;
    for n in 0..40 {
        post(&ann, "p/team", &format!("{n} {}", "x".repeat(15_000))).await;
    }
    let bob = joiner("bob", &ann).await;
    let room = ann.room(&team()).unwrap();
    for _ in 0..2 {
        let copy = bob.accept(ann.invitation(&team()).await.unwrap().expose()).await.unwrap();
        wait_until("equal rooms", async || copy.fingerprint().await == room.fingerprint().await).await;
        bob.forget_room(&team()).await.unwrap();
    }
}

#[tokio::test]
async fn mailbox_keeps_a_line_no_longer_than_its_room() {
    let (relay, directory) = mailbox().await;
    let ann = start("ann").await;
    ann.create_via(&team(), "1h".parse().ok(), relay.address()).await.unwrap();
    talk(&ann, &joiner("bob", &ann).await, &"x".repeat(5000)).await;
    let mailbox = rusqlite::Connection::open(directory.path().join("mailbox.db")).unwrap();
    let query = "SELECT max(expires) FROM item WHERE length(sealed) > 5000";
    let expires: i64 = mailbox.query_row(query, [], |row| row.get(0)).unwrap();
    assert!(expires.cast_unsigned() <= SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_secs() + 3600);
}

#[tokio::test]
async fn far_peer_enters_a_public_room_only_if_it_is_admitted_or_dialled() {
    let (relay, _directory) = relay_with(|_| {}).await;
    let ann = founder(&relay).await;
    let bob = joiner("bob", &ann).await;
    for room in ["general", "lobby"] {
        post(&ann, room, "from ann").await;
        post(&bob, room, "from bob").await;
    }
    eventually("a far peer", async || ann.far_peers().pop()).await;
    ann.admit_author(&name("lobby"), bob.author()).await.unwrap();
    bob.admit_author(&name("lobby"), ann.author()).await.unwrap();
    wait_text(&bob, "lobby", "from ann").await;
    assert!(!has(&bob, "general", "from ann").await && !has(&ann, "general", "from bob").await);

    bob.connect(ann.listeners().remove(0)).await.unwrap();
    tokio::join!(wait_text(&bob, "general", "from ann"), wait_text(&ann, "general", "from bob"));
}

#[tokio::test]
async fn file_of_a_request_can_be_fetched_right_after_the_answer() {
    let (relay, _directory) = relay_with(|_| {}).await;
    let ann = founder(&relay).await;
    let bob = joiner("bob", &ann).await;
    tokio::join!(talk(&bob, &ann, "from bob"), talk(&ann, &bob, "from ann"));
    // `dm/bob` needs his name, which may arrive after his line.
    let room = ann.room(&team()).unwrap();
    eventually("Bob's name", async || {
        let members = room.members(9).await.unwrap();
        members.into_iter().find(|member| member.nick == "bob")
    })
    .await;
    let conversation = ann.join(&name("dm/bob")).await.unwrap();
    let mut upload = ann.files(&conversation).upload("plan", "", 1).await.unwrap();
    upload.write(vec![7]).await.unwrap();
    let key = upload.share().await.unwrap().key;
    let request = eventually("a request", async || bob.room(&name("dm/ann"))).await;
    let files = bob.files(&request);
    eventually("the file", async || files.among(&[key]).await.unwrap().pop()).await;
    assert_eq!(files.fetch(key).await, Err(FileError::NotAccepted));
    post(&bob, "dm/ann", "thanks").await;
    files.fetch(key).await.unwrap();
    files.fetched(key).await.unwrap();
    assert_eq!(files.read(key, 0).await.unwrap(), [7]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn room_catches_up_from_the_mailbox_alone() {
    let (relay, _directory) = mailbox().await;
    let ann = founder(&relay).await;
    ann.room(&team()).unwrap().log(1).append(&7).await.unwrap();
    assert!(status(&ann).await.is_deposited);
    let bob = joiner("bob", &ann).await;
    let room = bob.room(&team()).unwrap();
    assert_eq!(room.catch_up(PATIENCE).await, Ok(true));
    assert_eq!(room.records(1, distchat_node::Key::MIN, 9).await.unwrap().len(), 1);
    ann.shutdown().await;
    bob.shutdown().await;
}
