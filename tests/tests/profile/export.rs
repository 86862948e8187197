//! Rooms carried in files, even files that are damaged on the way. The library promises this to people who carry a room
//! on a USB stick.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::Path,
    time::{SystemTime, UNIX_EPOCH},
};

use distchat_crdt::{Draft, Key, Keypair, Message, Signer, Timestamp, kind};
use distchat_hostile::Impostor;
use distchat_node::{
    Change, Imported, MAX_CARRY_PAGE, Node, Page, Post, Room, RoomId, RoomName, Update,
    bundle::{MAX_BUNDLE_CONTENT, Part, Reader, Tally, Writer},
};
use distchat_tests::helpers::random::Random;

fn now_ms() -> u64 {
    SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_millis() as u64
}

fn general() -> RoomName {
    "general".parse().unwrap()
}

fn draft(seq: u64, time_ms: u64, prev: Option<Key>, text: String) -> Draft {
    let time = Timestamp::from_millis(time_ms);
    Draft { room: RoomId::of(&general()), seq, time, prev, seen: Vec::new(), kind: kind::TEXT, body: text.into() }
}

/// Returns `count` messages of five authors, dated an hour ago. Where `unsigned` returns true, the message has an
/// invalid signature, and its author's next message vouches for it.
pub(super) fn talk(count: u64, unsigned: impl Fn(u64) -> bool) -> Vec<Message> {
    let start = now_ms() - 3_600_000;
    let mut last: BTreeMap<u64, Message> = BTreeMap::new();
    let mut all = Vec::new();
    for n in 0..count {
        let author = n % 5;
        let seq = n / 5;
        let keys = Keypair::from_seed([50 + author as u8; 32]);
        let mut draft = draft(seq, start + n, last.get(&author).map(Message::key), format!("line {n}"));
        if n % 3 == 0 {
            let previous_author = (author + 4) % 5;
            draft.seen.extend(last.get(&previous_author).map(Message::key));
        }
        let author_writes_again = n + 5 < count;
        let message = if unsigned(n) && author_writes_again {
            draft.sign(&Impostor(keys.author())).unwrap()
        } else {
            draft.sign(&keys).unwrap()
        };
        last.insert(author, message.clone());
        all.push(message);
    }
    all
}

pub(super) fn bundle_of(messages: &[Message]) -> Vec<u8> {
    let mut writer = Writer::new(Vec::new(), general());
    for message in messages.iter().rev() {
        writer.push(message.bytes()).unwrap();
    }
    writer.finish().unwrap()
}

pub(super) async fn start(name: &str, disk: Option<&Path>) -> (Node, Room) {
    let mut config = Node::builder().profile(name).memory(disk.is_none()).offline(true);
    config.data_dir = disk.map(Path::to_owned);
    let node = config.start().await.unwrap();
    let room = node.open_room(&general()).await.unwrap();
    (node, room)
}

async fn export(room: &Room, page_bytes: usize) -> Vec<u8> {
    let mut writer = Writer::new(Vec::new(), room.name().clone());
    let mut before = None;
    loop {
        let page = room.export(before, page_bytes).await.unwrap();
        for message in &page.messages {
            writer.push(message).unwrap();
        }
        before = page.next;
        if before.is_none() {
            return writer.finish().unwrap();
        }
    }
}

/// Returns all messages of a room.
async fn held(room: &Room) -> BTreeSet<Vec<u8>> {
    messages_in(&export(room, MAX_CARRY_PAGE).await)
}

fn messages_in(file: &[u8]) -> BTreeSet<Vec<u8>> {
    let mut reader = Reader::new(file);
    let mut all = BTreeSet::new();
    while let Some(part) = reader.next_part().unwrap() {
        if let Part::Messages { messages, .. } = part {
            all.extend(messages);
        }
    }
    all
}

/// Imports a file into this room, whatever room the file names. Returns the sum of the results.
pub(super) async fn import(room: &Room, file: &[u8]) -> (Imported, Tally) {
    let mut reader = Reader::new(file);
    let mut imported = Imported::default();
    while let Some(part) = reader.next_part().unwrap() {
        if let Part::Messages { messages, .. } = part {
            let count = messages.len() as u64;
            let page = room.import(messages).await.unwrap();
            assert_eq!(page.total(), count, "{page:?}");
            imported += page;
        }
    }
    assert_eq!(imported.total(), reader.tally().messages);
    (imported, *reader.tally())
}

/// Returns the result of an import in which all messages were new.
fn new(new: u64) -> Imported {
    Imported { new, ..Imported::default() }
}

/// Returns where the frames of a bundle begin.
fn frames(file: &[u8]) -> Vec<usize> {
    (0..file.len()).filter(|at| file[*at..].starts_with(b"\x89dchat\r\n")).collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn export_imports_whole_and_idempotently() {
    let (alice, at_alice) = start("alice", None).await;
    let (bob, at_bob) = start("bob", None).await;
    let messages = talk(3000, |n| n % 7 == 0);
    assert_eq!(import(&at_alice, &bundle_of(&messages)).await.0, new(3000));
    at_alice.post(&Post::text("and one of her own")).await.unwrap();
    // Pages of one message and of many produce the same file.
    let file = export(&at_alice, MAX_CARRY_PAGE).await;
    assert_eq!(export(&at_alice, 1).await, file);
    assert!(file.len() > 4 * MAX_BUNDLE_CONTENT, "several frames");

    let mut events = bob.subscribe();
    let (imported, tally) = import(&at_bob, &file).await;
    assert_eq!(imported, new(3002), "the name came before what she said");
    assert!(tally.is_whole());
    let mut told = 0;
    while told < 3001 {
        if let Update::Line { change: Change::Added(_), .. } = events.next().await.unwrap() {
            told += 1;
        }
    }
    assert_eq!(at_bob.fingerprint().await.unwrap(), at_alice.fingerprint().await.unwrap());
    let texts = |messages: Vec<distchat_node::Line>| -> Vec<_> {
        messages.into_iter().map(|message| (message.key, message.nick, message.body)).collect()
    };
    let here = texts(at_bob.lines(Page::Newest(9999)).await.unwrap());
    assert_eq!(here, texts(at_alice.lines(Page::Newest(9999)).await.unwrap()));
    assert_eq!(here.len(), 3001);

    assert_eq!(import(&at_bob, &file).await.0, Imported { known: 3002, ..new(0) });
    // What Bob says now follows the imported messages, and Alice gets it from a file, too.
    at_bob.post(&Post::text("thank you")).await.unwrap();
    let bobs_file = export(&at_bob, 100_000).await;
    let (imported, _) = import(&at_alice, &bobs_file).await;
    assert_eq!(imported, Imported { known: 3002, ..new(2) });
    assert_eq!(at_bob.fingerprint().await.unwrap(), at_alice.fingerprint().await.unwrap());
    assert_eq!(at_alice.lines(Page::Newest(1)).await.unwrap()[0].text(), "thank you");
    alice.shutdown().await;
    bob.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn parts_come_in_any_order() {
    let mut random = Random::seeded();
    let (node, room) = start("alice", None).await;
    let messages = talk(2000, |n| n % 4 == 1);
    let file = bundle_of(&messages);
    let mut ends = frames(&file);
    ends.push(file.len());
    let mut parts: Vec<&[u8]> = ends.windows(2).map(|ends| &file[ends[0]..ends[1]]).collect();
    random.shuffle(&mut parts);
    let mut imported = Imported::default();
    // A message that comes before the one that vouches for it must come again. That never takes more rounds than there
    // are parts.
    for round in 0..=parts.len() {
        let before = imported.new;
        for part in &parts {
            imported += import(&room, part).await.0;
        }
        if imported.new == before {
            assert!(round > 0);
            break;
        }
    }
    assert_eq!((imported.new, imported.foreign, imported.malformed), (2000, 0, 0));
    assert_eq!(held(&room).await, messages_in(&file));
    node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn truncated_export_yields_its_whole_messages() {
    let mut random = Random::seeded();
    let messages = talk(1000, |n| n % 3 == 0);
    let file = bundle_of(&messages);
    let begins = frames(&file);
    assert!(begins.len() > 3);
    // Cut somewhere inside each frame, near the beginning of each, and at the end of the file.
    let mut cuts = Vec::new();
    for bounds in begins.windows(2) {
        let frame_length = bounds[1] - bounds[0];
        cuts.push(bounds[0] + 1 + random.below(frame_length - 1));
    }
    for begin in begins {
        cuts.extend([begin, begin + 1, begin + 16]);
    }
    cuts.extend([file.len() - 1, file.len()]);

    for cut in cuts {
        let (node, room) = start("alice", None).await;
        let (imported, tally) = import(&room, &file[..cut]).await;
        // A bundle has the newest messages first, and each is vouched for by one before it. So the newest ones are
        // accepted.
        let count = imported.new as usize;
        assert_eq!(imported, new(count as u64), "cut at {cut}");
        assert_eq!(tally.is_whole(), cut == file.len(), "cut at {cut}: {tally:?}");
        let expect: BTreeSet<_> = messages[1000 - count..].iter().map(|message| message.bytes().to_vec()).collect();
        assert_eq!(held(&room).await, expect, "cut at {cut}");
        assert!(count * 400 + 400 > cut.saturating_sub(400), "cut at {cut}: {count} messages");
        // Then import the whole file.
        assert_eq!(import(&room, &file).await.0, Imported { known: count as u64, ..new(1000 - count as u64) });
        node.shutdown().await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn flipped_bit_imports_no_forged_message() {
    let mut random = Random::seeded();
    let messages = talk(20, |n| n == 11);
    let file = bundle_of(&messages);
    let said = messages_in(&file);
    for at in (0..64).chain((64..file.len()).step_by(61)) {
        let mut changed = file.clone();
        changed[at] ^= 1 << random.below(8);
        let (node, room) = start("alice", None).await;
        let (imported, tally) = import(&room, &changed).await;
        assert!(!tally.is_whole(), "byte {at}");
        let held = held(&room).await;
        assert!(held.is_subset(&said), "byte {at}");
        assert_eq!(held.len() as u64, imported.new);
        // Only the changed message can be missing, and one for which only the changed message vouches.
        assert!(held.len() >= 18, "byte {at}: {imported:?} {tally:?}");
        node.shutdown().await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn invalid_messages_are_refused_in_any_wrapping() {
    let (node, room) = start("alice", None).await;
    let keys = Keypair::from_seed([9; 32]);
    let time = now_ms() - 1000;
    let forged = draft(0, time, None, "I never said this".into()).sign(&Impostor(keys.author())).unwrap();
    let mut changed = draft(0, time, None, "I said this".into()).sign(&keys).unwrap().bytes().to_vec();
    let at = changed.len() - 66 - 1;
    changed[at] ^= 1;
    // A message of another author refers to the forged one, which does not vouch for it.
    let other = draft(1, time + 1, Some(forged.key()), "see?".into()).sign(&Keypair::from_seed([8; 32])).unwrap();
    let good = draft(0, time, None, "and this, too".into()).sign(&keys).unwrap();
    // The file itself is in order: all its checksums are right.
    let mut writer = Writer::new(Vec::new(), general());
    for bytes in [forged.bytes(), &changed, other.bytes(), good.bytes(), b"", b"no message at all"] {
        writer.push(bytes).unwrap();
    }
    let file = writer.finish().unwrap();
    let (imported, tally) = import(&room, &file).await;
    assert!(tally.is_whole());
    assert_eq!(imported, Imported { unvouched: 2, malformed: 2, ..new(2) });
    assert_eq!(held(&room).await, BTreeSet::from([other.bytes().to_vec(), good.bytes().to_vec()]));

    // Messages of another room.
    let elsewhere = node.open_room(&"elsewhere".parse().unwrap()).await.unwrap();
    let (imported, _) = import(&elsewhere, &bundle_of(&talk(30, |_| false))).await;
    assert_eq!(imported, Imported { foreign: 30, ..new(0) });
    assert_eq!(held(&elsewhere).await, BTreeSet::new());
    node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn peers_receive_and_confirm_imported_messages() {
    let online = |name: &str| {
        let listen = vec!["/ip4/127.0.0.1/tcp/0".parse().unwrap()];
        Node::builder().profile(name).memory(true).mdns(false).same_machine(false).listen(listen)
    };
    let alice = online("alice").start().await.unwrap();
    let bob = online("bob").start().await.unwrap();
    let at_alice = alice.open_room(&general()).await.unwrap();
    let at_bob = bob.open_room(&general()).await.unwrap();
    let mut events = bob.subscribe();
    alice.connect(bob.listeners().remove(0)).await.unwrap();
    while !matches!(events.next().await.unwrap(), Update::Synced { .. }) {}
    let messages = talk(800, |n| n % 5 == 0);
    assert_eq!(import(&at_alice, &bundle_of(&messages)).await.0, new(800));
    let mut told = BTreeSet::new();
    while told.len() < 800 {
        if let Update::Line { change: Change::Added(message), .. } = events.next().await.unwrap() {
            told.insert(message.key);
        }
    }
    assert_eq!(held(&at_bob).await, held(&at_alice).await);
    let last = at_alice.post(&Post::text("did you get it?")).await.unwrap().key;
    assert_eq!(at_alice.on_disks(last, 1).await.unwrap().on, [bob.author()]);
    // Messages that arrive while a room is catching up are not late, wherever they come from.
    assert!(at_bob.lines(Page::Newest(9)).await.unwrap().iter().all(|message| message.delay.is_none()));
    alice.shutdown().await;
    bob.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn imported_messages_are_late_as_synced_ones_would_be() {
    let (alice, at_alice) = start("alice", None).await;
    let (bob, at_bob) = start("bob", None).await;
    // Neither has received the other's messages, so only their clocks decide the order.
    for (room, text) in [(&at_alice, "a1"), (&at_bob, "b1"), (&at_alice, "a2")] {
        let said = room.post(&Post::text(text)).await.unwrap();
        while now_ms() <= said.key.time.millis() {
            tokio::time::sleep(std::time::Duration::from_millis(1)).await;
        }
    }
    import(&at_alice, &export(&at_bob, MAX_CARRY_PAGE).await).await;
    let late = |messages: Vec<distchat_node::Line>| -> Vec<(String, bool)> {
        messages.into_iter().map(|message| (message.text().to_owned(), message.delay.is_some())).collect()
    };
    let expect = [("a1", false), ("b1", true), ("a2", false)].map(|(text, late)| (text.to_owned(), late));
    assert_eq!(late(at_alice.lines(Page::Newest(9)).await.unwrap()), expect);

    // A user who had nothing is not told that everything is late, however many pages it comes in.
    let (carol, at_carol) = start("carol", None).await;
    for message in at_alice.export(None, MAX_CARRY_PAGE).await.unwrap().messages {
        assert_eq!(at_carol.import(vec![message]).await.unwrap(), new(1));
    }
    assert_eq!(late(at_carol.lines(Page::Newest(9)).await.unwrap()), expect.map(|(text, _)| (text, false)));
    for node in [alice, bob, carol] {
        node.shutdown().await;
    }
}

#[test]
fn import_names_what_was_done_to_a_bundle() {
    let machine = distchat_tests::Machine::loopback();
    let ann = machine.chat("ann").plain().options(["--linger", "0"]);
    let mut writer = Writer::new(Vec::new(), general());
    for message in talk(50, |_| false) {
        writer.push(message.bytes()).unwrap();
    }
    let bundle = writer.finish().unwrap();
    let lines: Vec<&[u8]> = bundle.split(|byte| *byte == b'\n').collect();
    let without_cr: Vec<&[u8]> = lines.iter().map(|line| line.strip_suffix(b"\r").unwrap_or(line)).collect();
    let as_text = format!("\u{feff}{}", String::from_utf8_lossy(&bundle));
    let utf16: Vec<u8> = as_text.encode_utf16().flat_map(u16::to_le_bytes).collect();

    for (bytes, code, cause) in [
        (b"PK\x03\x04\x14\0\0\0\x08\0".to_vec(), 2, "packed with zip"),
        (without_cr.join(&b"\n"[..]), 2, "line ends"),
        (lines.join(&b"\r\n"[..]), 2, "line ends"),
        // The marks stay whole, so the messages without a line feed are imported.
        (without_cr.join(&b"\r\n"[..]), 9, "line ends"),
        (utf16, 2, "converted as text"),
    ] {
        let finished = ann.clone().options(["import", "-"]).run(&bytes);
        assert_eq!(finished.code, Some(code), "{finished:?}");
        assert!(finished.stderr.concat().contains(cause), "{finished:?}");
    }

    let zipped = machine.directory().join("backup.zip");
    std::fs::write(&zipped, b"PK\x03\x04\x14\0\0\0\x08\0").unwrap();
    let whole = machine.directory().join("general.bundle");
    std::fs::write(&whole, bundle).unwrap();
    let mixed = machine.chat("cyd").options(["--linger", "0", "import"]).options([&zipped, &whole]).run(b"");
    assert_eq!(mixed.code, Some(2), "{mixed:?}");
    assert!(mixed.stdout.concat().contains(r#""new":50"#), "{mixed:?}");

    let refused = machine.chat("bob").options(["restore", zipped.to_str().unwrap()]).run(b"");
    assert_eq!(refused.code, Some(2), "{refused:?}");
    assert!(refused.stderr.concat().contains("packed with zip"), "{refused:?}");
}
