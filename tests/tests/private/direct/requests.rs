//! What strangers can do to conversations.

use std::{
    net::{IpAddr, SocketAddr},
    time::Duration,
};

use distchat_crdt::{
    AuthorId, Keypair, RoomId, Signer, Timestamp,
    private::Conversation,
    sync::{Blob, Offer, Request, Response},
};
use distchat_hostile::{Connection, Member};
use distchat_tests::{
    Chat, Machine, PATIENCE,
    helpers::{
        chats::{heavy, tcp_address},
        command::{run, texts},
        wait::{greet, room_of},
    },
    skip,
};
use futures::StreamExt;

fn block_on<T>(work: impl Future<Output = T>) -> T {
    tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap().block_on(work)
}

/// Returns the id of the conversation between a chat and the author with this seed.
fn conversation(chat: &Chat, seed: [u8; 32]) -> RoomId {
    let other = AuthorId::from_hex(&chat.author()).unwrap();
    let own = Keypair::from_seed(seed).author();
    let conversation = Conversation::between(&seed, own, other).unwrap();
    RoomId::of(conversation.name())
}

/// Connects, and tries again while the node's limit on new connections refuses that.
async fn connect(own: IpAddr, node: SocketAddr) -> Connection {
    let connecting = async {
        loop {
            match Connection::from(own, node).await {
                Ok(connection) => return connection,
                Err(_) => tokio::time::sleep(Duration::from_millis(20)).await,
            }
        }
    };
    tokio::time::timeout(PATIENCE, connecting).await.unwrap()
}

/// Offers messages of 15,000 bytes until they are refused, and returns how many were taken.
async fn fill(member: &Member) -> usize {
    let mut taken = 0;
    for message in member.run(30, Timestamp::from_millis(1000), |_| "z".repeat(15_000)) {
        let offer = Offer { handle: member.handle(), messages: Blob::cut(message.bytes().to_vec()) };
        let response = member.ask(&Request::Offer(offer)).await.unwrap();
        if response == Response::Offered(1) {
            taken += 1;
        }
    }
    taken
}

/// Somebody who asks for a conversation.
struct Stranger {
    seed: [u8; 32],
    conversation: RoomId,
    address: IpAddr,
}

impl Stranger {
    /// Returns how many messages the node takes, or `None` if it has too many requests.
    async fn request(self, node: SocketAddr) -> Option<usize> {
        let connection = connect(self.address, node).await;
        match Member::entering(connection, self.conversation, Keypair::from_seed(self.seed)).await {
            Ok(member) => Some(fill(&member).await),
            Err(error) => {
                assert!(error.to_string().contains("Busy"), "{error}");
                None
            }
        }
    }
}

#[test]
#[ignore = "slow"]
fn thousand_requests_are_bounded_and_a_colleague_gets_in() {
    let Some(lan) = skip::lan_or_skip(3) else { return };
    let _heavy = heavy();
    let [ann, bob] = [(0, "ann"), (1, "bob")].map(|(host, name)| lan.host(host).chat(name).room("general").start());
    greet(&[&ann, &bob]);

    // One address may connect only eight times a second.
    let addresses: Vec<IpAddr> =
        (0..20).map(|number| format!("{}{number:02}", lan.address(1)).parse().unwrap()).collect();
    lan.ip(2, &addresses.iter().map(|address| format!("addr add {address}/24 dev eth0\n")).collect::<String>());
    let mut strangers = Vec::new();
    for address in addresses.into_iter().cycle().take(1000) {
        let seed: [u8; 32] = rand::random();
        strangers.push(Stranger { seed, conversation: conversation(&ann, seed), address });
    }

    let node = tcp_address(&ann);
    let results: Vec<Option<usize>> = lan.on(2, || {
        let requests = futures::stream::iter(strangers).map(|stranger| stranger.request(node));
        block_on(requests.buffered(4).collect())
    });
    let taken: Vec<usize> = results.into_iter().flatten().collect();
    assert_eq!(taken, [18; 32], "32 requests, each up to 256 KiB");
    ann.wait_told("too many people have asked", PATIENCE);

    bob.send("/msg ann among all those");
    assert_eq!(room_of(&ann, "among all those"), "dm/bob");
    let contacts = run(ann.launch(), &["contacts"]).remove(0)["contacts"].take();
    assert_eq!(contacts.as_array().unwrap().len(), 33);
    let stranger = contacts.as_array().unwrap().iter().find(|contact| contact["room"] != "dm/bob").unwrap();
    assert_eq!(texts(ann.launch(), stranger["room"].as_str().unwrap()).len(), 18, "nothing acknowledged is evicted");
}

#[test]
fn long_request_goes_on_once_it_is_accepted() {
    let machine = Machine::loopback();
    let [ann, bob] = ["ann", "bob"].map(|name| machine.chat(name).room(name).start());
    bob.send(&format!("/msg {}", ann.author()));
    // One at a time, so that the limit is met before the end.
    for number in 0..18 {
        let text = format!("{number:015000}");
        bob.say(&text);
        ann.wait_text(&text);
    }
    ann.wait_told("`accept` lets more in", PATIENCE);
    bob.say_and_wait("the end");
    assert_eq!(ann.ask("/accept", "contact")["standing"], "accepted");
    ann.wait_text("the end");
}

/// An export reveals the room id.
#[test]
fn third_author_who_knows_the_room_cannot_enter() {
    let ann = Machine::loopback().chat("ann").start();
    let node = tcp_address(&ann);
    let room = conversation(&ann, [1; 32]);
    let enter = async |seed| Member::entering(Connection::to(node).await?, room, Keypair::from_seed(seed)).await;
    block_on(async {
        let _partner = enter([1; 32]).await.unwrap();
        assert!(enter([2; 32]).await.err().unwrap().to_string().contains("Denied"));
    });
}
