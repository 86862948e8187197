//! Members who lie about files: in what they send, or in their manifests.

use std::{
    path::PathBuf,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
};

use distchat_crdt::{
    FileRoot, Keypair, RoomId, Timestamp,
    file::{
        BLOCK, ContentId, Manifest,
        wire::{FILE_PROTOCOL, Request, Response},
    },
    kind,
};
use distchat_hostile::{Answers, Member, quiet};
use distchat_tests::{
    Chat, Machine, PATIENCE,
    helpers::{
        chats::{pair, tcp_address},
        files::{folder, getting},
        hostile::{self, give, meanwhile},
        private::create_private_team,
        wait::wait_event,
    },
    is,
};
use futures::{AsyncReadExt, AsyncWriteExt};
use serde_json::Value;

use super::{LARGE, assert_exit, copies, get, names, share, wait_file, wait_state};

fn room(name: &str) -> RoomId {
    RoomId::of(&name.parse().unwrap())
}

fn content_id(shared: &Value) -> ContentId {
    ContentId {
        root: FileRoot::from_hex(shared["hash"].as_str().unwrap()).unwrap(),
        size: shared["size"].as_u64().unwrap(),
    }
}

/// Posts a manifest in `general`, each time as another author. Returns its id.
fn forge(chat: &Chat, name: &str, content: ContentId) -> String {
    static SEED: AtomicUsize = AtomicUsize::new(1);
    let keys = Keypair::from_seed([SEED.fetch_add(1, Ordering::Relaxed) as u8; 32]);
    let body =
        Manifest { content, name: name.into(), media_type: String::new(), caption: String::new() }.body().unwrap();
    let time = Timestamp::from_millis(1_700_000_000_000);
    let draft =
        distchat_crdt::Draft { room: room("general"), seq: 0, time, prev: None, seen: vec![], kind: kind::FILE, body };
    let message = draft.sign(&keys).unwrap();
    hostile::run_hostile(async {
        give(&Member::of(tcp_address(chat), room("general")).await.unwrap(), std::slice::from_ref(&message)).await
    });
    let id = message.id().to_string();
    chat.wait_for(name, PATIENCE, |event| is(event, "file") && event["id"] == id);
    id
}

#[test]
#[ignore = "slow"]
fn holder_that_sends_wrong_bytes_is_dropped_for_another() {
    let machine = Machine::loopback();
    let (mut ann, bob) = pair(&machine, &["general"]);
    share(ann.launch(), "general", "image.iso", LARGE);
    wait_file(&bob, "image.iso");
    ann.stop();
    let lies = Arc::new(AtomicUsize::new(0));
    let told = lies.clone();
    let answers = Answers::of(room("general"), &Keypair::from_seed([99; 32]), quiet).with_files(move |request| {
        if request.range.is_empty() {
            let everything = 0..request.content.size;
            return Response::Held(vec![everything]);
        }
        told.fetch_add(1, Ordering::Relaxed);
        Response::Data(vec![7; (request.range.end - request.range.start) as usize + 1024])
    });
    let address = tcp_address(&bob);
    let mark = bob.mark();
    let liar = async move {
        let _member = Member::answering(address, answers).await.unwrap();
        std::future::pending().await
    };
    meanwhile(liar, || {
        assert_exit(
            &getting(bob.launch(), "general", "image.iso").run(b""),
            9,
            "does not match the file that was shared",
        );
        assert_eq!(names(&folder(bob.launch(), "in")), [""; 0]);
        ann.restart();
        let peer = ann.ready("peer_id");
        bob.wait_from(mark, "the sender", PATIENCE, |event| is(event, "synced") && event["peer_id"] == peer);
        let before = lies.load(Ordering::Relaxed);
        get(bob.launch(), "general", "image.iso", LARGE);
        assert!(lies.load(Ordering::Relaxed) - before <= 2, "it is dropped after its first window");
    });
}

#[test]
#[ignore = "slow"]
fn false_size_is_an_error() {
    let machine = Machine::loopback();
    let (ann, bob) = pair(&machine, &["general"]);
    let real = content_id(&share(ann.launch(), "general", "real", LARGE));
    for (size, code, words) in
        [(real.size - 1, 9, "its size is wrong"), (0, 9, "does not match"), (1 << 39, 1, "quota")]
    {
        let id = forge(&bob, "false", ContentId { size, ..real });
        let finished = getting(bob.launch(), "general", &id).run(b"");
        assert_exit(&finished, code, words);
    }
    assert_eq!(names(&folder(bob.launch(), "in")), [""; 0]);
    assert_eq!(copies(bob.launch()), Vec::<PathBuf>::new());
}

#[test]
fn harmful_names_stay_inside_the_folder() {
    let ann = Machine::loopback().chat("ann").room("general").start();
    let real = content_id(&share(ann.launch(), "general", "real", 1000));
    let long = "語".repeat(100);
    for name in ["../x", "/etc/y", "CON", ".bashrc", "-rf", &long, "a\x1b[2J\nb", "تقرير.pdf", "x"] {
        get(ann.launch(), "general", &forge(&ann, name, real), 1000);
    }
    let expected = ["_-rf", "_.bashrc", "_CON", "a_[2J_b", "x", "y", "تقرير.pdf", &"語".repeat(80)];
    assert_eq!(names(&folder(ann.launch(), "in")), expected);
}

#[test]
#[ignore = "slow"]
fn private_root_in_a_public_room_gets_nobody_the_file() {
    let machine = Machine::loopback();
    let (ann, bob) = pair(&machine, &["general"]);
    let private = room(&create_private_team(&[&ann, &bob]));
    let content = content_id(&share(ann.launch(), "p/team", "salaries", 100_000));
    wait_state(&bob, "salaries", "held");
    let cem = machine.chat("cem").room("general").start();
    cem.wait_peers(2);
    forge(&cem, "bait", content);
    // The members try to fetch it, too, and their own copies are no shortcut.
    for chat in [&ann, &bob] {
        wait_state(chat, "bait", "waiting");
    }
    wait_event(&Chat::start(getting(cem.launch(), "general", "bait")), "no_holder");
    assert!(copies(cem.launch()).iter().all(|copy| copy.metadata().unwrap().len() == 0));

    let ask = async |member: &mut Member, room: RoomId, range| {
        let mut stream = member.connection().speaking(FILE_PROTOCOL).await.unwrap();
        stream.write_all(&Request { topic: room.topic(), content, range }.encode()).await.unwrap();
        stream.close().await.unwrap();
        let mut response = Vec::new();
        stream.read_to_end(&mut response).await.unwrap();
        response
    };
    hostile::run_hostile(async {
        let mut outsider = Member::of(tcp_address(&ann), room("general")).await.unwrap();
        for (room, range) in
            [(room("general"), 0..0), (room("general"), 0..BLOCK), (private, 0..0), (private, 0..BLOCK)]
        {
            let (absent, ..) = Response::Absent.encode();
            assert_eq!(ask(&mut outsider, room, range).await, absent);
        }
        let mut member = Member::of(tcp_address(&ann), private).await.unwrap();
        assert!(ask(&mut member, private, 0..BLOCK).await.len() > BLOCK as usize);
    });
}
