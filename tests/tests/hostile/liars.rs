//! Members who lie. Lies keep nobody apart, are not charged to peers that merely pass them on, and take no more memory
//! than signed messages.

use std::{
    collections::BTreeSet,
    sync::{
        Arc, Mutex,
        atomic::{AtomicU64, Ordering},
        mpsc,
    },
    time::{Duration, SystemTime},
};

use distchat_crdt::{
    AuthorId, Draft, Fingerprint, Key, Keypair, Message, MessageId, RoomId, RoomName, Signer, Timestamp,
    index::Prefix,
    kind,
    sync::{
        Blob, Branch, Difference, Fetch, Filter, Greeting, List, Nodes, Range, Request, Response, RoomGreeting,
        Summaries, Summary, Wanted,
    },
};
use distchat_hostile::{Answers, Impostor, Member, Rpc, page, quiet};
use distchat_tests::{
    Chat, Machine, PATIENCE,
    converge::converged,
    helpers::{
        budget::time,
        chats::{pair, tcp_address},
        hostile::{give, meanwhile, run_hostile},
        wait::eventually,
    },
    is,
};
use futures::AsyncWriteExt;
use tokio::time::sleep;

use super::{GROWTH, Scene, talk};

fn general() -> RoomId {
    RoomId::of(&RoomName::parse("general").unwrap())
}

fn now() -> Timestamp {
    let since = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).unwrap();
    Timestamp::from_millis(since.as_millis() as u64)
}

fn later(time: Timestamp, by: Duration) -> Timestamp {
    Timestamp::from_millis(time.millis() + by.as_millis() as u64)
}

/// Drafts a text with this time, as its author's first message in the room.
fn text(time: Timestamp, text: &str) -> Draft {
    let body = text.as_bytes().to_vec();
    Draft { room: general(), seq: 0, time, prev: None, seen: Vec::new(), kind: kind::TEXT, body }
}

/// Makes a draft the successor of another message.
fn behind(before: &Message, draft: Draft) -> Draft {
    Draft { seq: before.seq() + 1, prev: Some(before.key()), ..draft }
}

/// Returns the key and the answers of a member that enters the room and claims to hold what the node holds.
fn quiet_member() -> (Keypair, Answers) {
    let keys = Keypair::from_seed([99; 32]);
    let answers = Answers::of(general(), &keys, quiet);
    (keys, answers)
}

/// Checks that none of these chats has charged a peer with an offence, or lost one.
#[track_caller]
fn nobody_was_charged(chats: &[&Chat]) {
    for chat in chats {
        let charged: Vec<String> = chat.stderr().into_iter().filter(|line| line.contains("charged")).collect();
        assert!(charged.is_empty(), "{charged:?}");
        let gone = chat.events().into_iter().find(|event| is(event, "peer") && event["state"] == "disconnected");
        assert_eq!(gone, None);
    }
}

/// Starts two chats whose logs say which peers they charge with an offence.
fn talkative_pair(machine: &Machine) -> (Chat, Chat) {
    let start = |name| machine.chat(name).room("general").options(["--log", "debug"]).start();
    let ann = start("ann");
    let bob = start("bob");
    ann.wait_peers(1);
    bob.wait_peers(1);
    (ann, bob)
}

/// Waits until both hold the same messages.
fn wait_equal(one: &Chat, other: &Chat, within: Duration) {
    let end = std::time::Instant::now() + within;
    while one.fingerprint() != other.fingerprint() {
        assert!(std::time::Instant::now() < end, "{:?} and {:?}", one.fingerprint(), other.fingerprint());
        other.pause(other.mark(), Duration::from_millis(100));
    }
}

/// Returns what `/who` tells about an author.
fn member(chat: &Chat, author: &AuthorId) -> serde_json::Value {
    let told = chat.ask("/who", "members");
    let members = told["members"].as_array().unwrap();
    let found = members.iter().find(|member| member["author"] == author.to_string().as_str());
    found.unwrap_or_else(|| panic!("{author} is not in {told}")).clone()
}

/// Answers a request for tree nodes: below every child of each node there is another node, as if the tree never ended.
fn endless(nodes: &Nodes, next: &AtomicU64) -> Response {
    let mut summaries = Vec::new();
    for item in nodes.items.iter() {
        for digit in 0..16 {
            let region: Prefix = item.branch.prefix.child::<4>(digit);
            let mut hashes = Vec::new();
            for child in 0..16_u64 {
                let unique = next.fetch_add(1, Ordering::Relaxed) << 8 | child;
                hashes.extend_from_slice(&unique.to_be_bytes()[2..]);
            }
            let branch = Branch { prefix: region, children: u16::MAX, hashes: Blob::cut(hashes) };
            summaries.push(Summary::Branch(region, branch));
        }
    }
    Response::Nodes(Summaries { done: nodes.items.len() as u32, summaries: List::cut(summaries) })
}

/// Returns the answers of a liar that claims to hold a million messages that nobody else has, in a tree that never
/// ends.
pub(super) fn a_tree_without_end() -> impl Fn(&Request) -> Option<Response> + Send + Sync + 'static {
    let next = AtomicU64::new(0);
    move |request| match request {
        Request::Hello(hello) => {
            let root = Fingerprint([7; 32]);
            let difference = Difference { count: 1_000_000, root, later: 0, tail: None };
            let rooms = hello.rooms.iter().map(|_| RoomGreeting::Differs(difference.clone())).collect();
            Some(Response::Hello(Greeting { clock: hello.clock, rooms: List::cut(rooms) }))
        }
        Request::Nodes(nodes) => Some(endless(nodes, &next)),
        other => quiet(other),
    }
}

#[test]
#[ignore = "slow"]
fn endless_tree_is_abandoned_for_another_peer() {
    let machine = Machine::loopback();
    let (mut ann, mut bob) = pair(&machine, &["general"]);
    for n in 0..600 {
        ann.say(&format!("both have {n}"));
    }
    bob.wait_text("both have 599");
    ann.stop();
    for n in 0..400 {
        bob.say(&format!("only bob has {n}"));
    }
    bob.wait_text("only bob has 399");
    bob.stop();

    let keys = Keypair::from_seed([99; 32]);
    let (tell, told) = mpsc::sync_channel(1);
    let answer = a_tree_without_end();
    let answers = Answers::of(general(), &keys, move |request| {
        if let Request::Nodes(_) = request {
            // The test may have been told already, or may no longer be waiting.
            let _ = tell.try_send(());
        }
        answer(request)
    });
    ann.restart();
    let node = tcp_address(&ann);
    let liar = answers.clone();
    let lie = async move {
        let _member = Member::answering(node, liar).await.unwrap();
        std::future::pending().await
    };
    meanwhile(lie, || {
        told.recv_timeout(PATIENCE).expect("it asks the liar");
        bob.restart();
        ann.wait_text("only bob has 399");
        wait_equal(&ann, &bob, PATIENCE);
        // The liar is left for good, not only until the next round.
        talk(&bob, &ann, "afterwards", 400);
    });
    let asked = answers.asked();
    let bytes = answers.bytes();
    assert!(bytes < 256 * 1024, "{asked} questions were answered with {bytes} bytes");
}

#[test]
fn a_bad_signature_ahead_of_its_voucher_costs_no_relay_anything_in_gossip() {
    let machine = Machine::loopback();
    let (ann, bob) = talkative_pair(&machine);
    let keys = Keypair::from_seed([99; 32]);
    let mut unsigned: Vec<Message> = Vec::new();
    let mut vouchers: Vec<Message> = Vec::new();
    for n in 0..12 {
        let time = later(now(), Duration::from_millis(n));
        let message = text(time, &format!("not signed {n}")).sign(&Impostor(keys.author())).unwrap();
        let voucher = behind(&message, text(Timestamp(time.0 + 1), &format!("voucher {n}")));
        unsigned.push(message);
        vouchers.push(voucher.sign(&keys).unwrap());
    }

    let held: Vec<Message> = unsigned.clone();
    let answers = Answers::of(general(), &keys, move |request| match request {
        // The member gives the messages to which its vouchers refer, if it is asked for them.
        Request::Fetch(Fetch { items, .. }) => {
            let wanted = |message: &&Message| items.iter().any(|item| *item == Wanted::Key(message.key()));
            let found = held.iter().filter(wanted).flat_map(Message::bytes).copied().collect();
            Some(Response::Page(page(items.len(), found)))
        }
        other => quiet(other),
    });
    let node = tcp_address(&ann);
    let send = async move {
        let member = Member::answering(node, answers).await.unwrap();
        let room = member.room();
        let mut gossip = member.gossip().await.unwrap();
        for (message, voucher) in unsigned.iter().zip(&vouchers) {
            for frame in [message.bytes(), voucher.bytes()] {
                gossip.write_all(&Rpc::default().say(&room, frame).bytes()).await.unwrap();
                gossip.flush().await.unwrap();
            }
        }
        // The node does not ask for messages while a session is under way, so send all of them once more.
        sleep(Duration::from_secs(1)).await;
        for (message, voucher) in unsigned.iter().zip(&vouchers) {
            let both = [message.bytes(), voucher.bytes()].concat();
            gossip.write_all(&Rpc::default().say(&room, &both).bytes()).await.unwrap();
        }
        gossip.flush().await.unwrap();
        std::future::pending().await
    };
    meanwhile(send, || {
        for n in 0..12 {
            for chat in [&ann, &bob] {
                chat.wait_text(&format!("voucher {n}"));
                chat.wait_text(&format!("not signed {n}"));
            }
        }
        wait_equal(&ann, &bob, PATIENCE);
        nobody_was_charged(&[&ann, &bob]);
    });
}

#[test]
#[ignore = "slow"]
fn bad_signatures_ahead_of_their_voucher_cost_no_relay_anything_in_sync() {
    let machine = Machine::loopback();
    let start = |name| machine.chat(name).room("general").options(["--log", "debug"]);
    let ann = start("ann").start();
    ann.say_and_wait("hello");
    let (keys, answers) = quiet_member();
    // Three mebibytes of messages that are dated today and have no valid signature. The one that vouches for them is
    // dated next year.
    let mut chain: Vec<Message> = Vec::new();
    for n in 0..200 {
        let draft = text(later(now(), Duration::from_millis(n)), &format!("{n} {}", "x".repeat(16_000)));
        let draft = match chain.last() {
            Some(before) => behind(before, draft),
            None => draft,
        };
        chain.push(draft.sign(&Impostor(keys.author())).unwrap());
    }
    let next_year = later(now(), Duration::from_secs(365 * 86_400));
    let voucher = behind(chain.last().unwrap(), text(next_year, "from the future")).sign(&keys).unwrap();
    let node = tcp_address(&ann);
    run_hostile(async {
        let member = Member::answering(node, answers).await.unwrap();
        assert_eq!(give(&member, &chain[190..]).await, 0, "nobody vouches for them yet");
        chain.reverse();
        assert_eq!(give(&member, &[voucher]).await, 1);
        assert_eq!(give(&member, &chain).await, 200);
    });
    let bob = start("bob").start();
    // A peer that seems to lead nowhere is charged, and left alone for a minute.
    wait_equal(&ann, &bob, time(Duration::from_secs(40)));
    assert_eq!(bob.fingerprint().missing, 0);
    let charged: Vec<String> =
        [&ann, &bob].iter().flat_map(|chat| chat.stderr()).filter(|line| line.contains("charged")).collect();
    assert!(charged.is_empty(), "{charged:?}");
}

/// Returns a reference to a message that does not exist.
fn dangling_key(time: Timestamp, n: u64) -> Key {
    let mut id = [0xee; 32];
    id[..8].copy_from_slice(&n.to_be_bytes());
    Key { time: Timestamp(time.0 - 1_000_000), id: MessageId(id) }
}

#[test]
#[ignore = "slow"]
fn refs_to_nothing_by_the_ten_thousand_are_bounded_and_shown_by_claimant() {
    let Scene { _alone, _machine, ann, bob, node, memory } = Scene::begin();
    let keys = Keypair::from_seed([99; 32]);
    let author = keys.author();
    let asked_for = Arc::new(Mutex::new(Vec::new()));
    let noted = asked_for.clone();
    let answers = Answers::of(general(), &keys, move |request| {
        if let Request::Fetch(Fetch { items, .. }) = request {
            let keys = items.iter().filter_map(|item| if let Wanted::Key(key) = item { Some(*key) } else { None });
            noted.lock().unwrap().extend(keys);
        }
        quiet(request)
    });
    // Each message refers to nine that do not exist, one of them as its predecessor, and skips a sequence number.
    let start = now();
    let count: u64 = 6000;
    let messages: Vec<Message> = (0..count)
        .map(|n| {
            let time = Timestamp(start.0 + n);
            let draft = Draft {
                seq: 2 * n + 1,
                prev: Some(dangling_key(start, 9 * n)),
                seen: (1..9).map(|m| dangling_key(start, 9 * n + m)).collect(),
                kind: 77,
                ..text(time, "")
            };
            draft.sign(&keys).unwrap()
        })
        .collect();
    let (first, rest) = messages.split_at(600);
    let first = first.to_vec();
    let rest = rest.to_vec();
    let (tell, told) = mpsc::sync_channel(1);
    let lie = async move {
        let member = Member::answering(node, answers).await.unwrap();
        let room = member.room();
        let mut gossip = member.gossip().await.unwrap();
        for frame in first.chunks(100) {
            let frame: Vec<u8> = frame.iter().flat_map(Message::bytes).copied().collect();
            gossip.write_all(&Rpc::default().say(&room, &frame).bytes()).await.unwrap();
            gossip.flush().await.unwrap();
        }
        assert_eq!(give(&member, &rest).await, rest.len() as u32);
        let _ = tell.send(());
        std::future::pending().await
    };
    meanwhile(lie, || {
        told.recv_timeout(PATIENCE).expect("all of it is taken");
        wait_equal(&ann, &bob, PATIENCE);
        talk(&bob, &ann, "meanwhile", 200);
        let missing = ann.fingerprint().missing;
        assert!((count..=count + 4096).contains(&missing), "{missing} are missing");
        for chat in [&ann, &bob] {
            let liar = member(chat, &author);
            assert_eq!(liar["messages"], count);
            assert_eq!(liar["forked"].as_bool(), Some(false));
            assert!(liar["missing"].as_u64().is_some_and(|claimed| (count..=missing).contains(&claimed)), "{liar}");
        }
        let others = ann.ask("/who", "members");
        let others =
            others["members"].as_array().unwrap().iter().filter(|member| member["author"] != author.to_string());
        assert!(
            others.map(|member| member["missing"].as_u64()).all(|missing| missing == Some(0)),
            "nobody else says so"
        );
    });
    // Each is asked for only once, and only if the reference came by gossip: later, the regular rounds would find the
    // others.
    let mut asked = asked_for.lock().unwrap().clone();
    let all = asked.len();
    asked.sort_unstable();
    asked.dedup();
    assert_eq!(asked.len(), all, "it asks again");
    assert!((1..=600 * 9).contains(&all), "{all} were asked for");
    // Most of this is what any three megabytes take that arrive at once: the database's caches, and data on its way
    // there.
    memory.peak_is_within(4 * GROWTH);
}

#[test]
#[ignore = "slow"]
fn forks_by_the_thousand_are_one_mark() {
    let Scene { _alone, _machine, mut ann, bob, node, memory } = Scene::begin();
    let (keys, answers) = quiet_member();
    let author = keys.author();
    let start = now();
    let forks: Vec<Message> =
        (0..5000).map(|n| text(Timestamp(start.0 + n), &format!("fork {n}")).sign(&keys).unwrap()).collect();
    run_hostile(async {
        let member = Member::answering(node, answers).await.unwrap();
        assert_eq!(give(&member, &forks).await, 5000);
    });
    wait_equal(&ann, &bob, PATIENCE);
    bob.wait_text("fork 4999");
    talk(&bob, &ann, "meanwhile", 200);
    for chat in [&ann, &bob] {
        let forker = member(chat, &author);
        assert_eq!(forker["messages"].as_u64(), Some(5000));
        assert_eq!(forker["forked"].as_bool(), Some(true));
        let told = chat.events().iter().filter(|event| is(event, "error") && event["code"] == "forked").count();
        assert_eq!(told, 1, "once");
    }
    memory.peak_is_within(2 * GROWTH);
    // After a restart, the fork is still known, and not reported again.
    let before = ann.fingerprint();
    ann.restart();
    assert_eq!(ann.fingerprint(), before);
    assert_eq!(member(&ann, &author)["forked"], true);
    assert!(!ann.events().iter().any(|event| event["code"] == "forked"));
}

#[test]
fn forged_foreign_or_replayed_messages_are_hidden_and_forks_are_shown() {
    let machine = Machine::loopback();
    let (ann, bob) = talkative_pair(&machine);
    bob.say_and_wait("what bob said");
    ann.wait_text("what bob said");
    let (keys, answers) = quiet_member();
    let author = keys.author();
    let as_bob = Impostor(AuthorId::from_hex(&bob.author()).unwrap());
    let forged = text(now(), "what bob never said").sign(&as_bob).unwrap();
    // Another author vouches for it, which is worth nothing.
    let abetted = behind(&forged, text(Timestamp(forged.time().0 + 1), "bob said that")).sign(&keys).unwrap();
    let [one, two] = ["one thing", "another thing"].map(|what| text(now(), what).sign(&keys).unwrap());
    let elsewhere = RoomId::of(&RoomName::parse("elsewhere").unwrap());
    let foreign = Draft { room: elsewhere, ..text(now(), "said elsewhere") }.sign(&keys).unwrap();
    let node = tcp_address(&ann);
    let gone = run_hostile(async {
        let mut member = Member::answering(node, answers).await.unwrap();
        let everything =
            Range { region: Prefix::EMPTY, from: None, below: None, filter: Filter::Except(Blob::default()) };
        let items = List::cut(vec![Wanted::Range(everything)]);
        let fetch = Fetch { handle: member.handle(), upper: Timestamp::MAX, nonce: 1, items };
        let Response::Page(old) = member.ask(&Request::Fetch(fetch)).await.unwrap() else { panic!("no page") };
        let old = Message::decode_all(&old.messages).unwrap();
        assert!(old.iter().any(|message| message.body() == b"what bob said"));
        let room = member.room();
        let mut gossip = member.gossip().await.unwrap();
        let mut frames: Vec<Vec<u8>> = [&forged, &abetted, &one, &two].map(|message| message.bytes().to_vec()).into();
        frames.extend(old.iter().map(|message| message.bytes().repeat(3)));
        // Eight such frames are tolerated. The ninth is one too many.
        frames.extend((0..9).map(|n| [foreign.bytes().to_vec(), old[0].bytes().repeat(n)].concat()));
        for frame in frames {
            gossip.write_all(&Rpc::default().say(&room, &frame).bytes()).await.unwrap();
        }
        gossip.flush().await.unwrap();
        tokio::time::timeout(PATIENCE, member.connection().ended()).await.is_ok()
    });
    assert!(gone, "who sends what is of another room is sent away");
    talk(&bob, &ann, "afterwards", 10);
    let history = converged(&[&ann, &bob], &BTreeSet::new(), PATIENCE);
    let count = |what: &str| history.iter().filter(|message| message.text == what).count();
    assert_eq!(["what bob said", "bob said that", "one thing", "another thing"].map(count), [1; 4]);
    assert_eq!(["what bob never said", "said elsewhere"].map(count), [0; 2]);
    for chat in [&ann, &bob] {
        let liar = member(chat, &author);
        assert_eq!(liar["forked"].as_bool(), Some(true), "{liar}");
        assert_eq!(liar["missing"].as_u64(), Some(1), "{liar}");
        let shown =
            chat.events().iter().filter(|event| is(event, "message") && event["text"] == "what bob said").count();
        assert_eq!(shown, 1);
    }
    // Ann's log shows that a charge would be seen. The log comes through another pipe than the events.
    eventually("Ann logs the charge", || ann.stderr().iter().any(|line| line.contains("charged")));
    let charged: Vec<String> = bob.stderr().into_iter().filter(|line| line.contains("charged")).collect();
    assert!(charged.is_empty(), "{charged:?}");
}
