//! Attached programs that stop reading, or leave, before their requests are complete.

use std::sync::Arc;

use distchat_node::{Change, Code, Page, Post, RoomName, RoomState};
use serde_json::json;
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::task::JoinHandle;

use super::*;
use crate::rpc::operations::CRASHES;
use crate::rpc::wire::WireEvent;

/// A timeout far beyond what any of these steps takes.
const LONG: Duration = Duration::from_secs(60);

async fn node() -> Node {
    Node::builder().memory(true).offline(true).start().await.unwrap()
}

fn name(name: &str) -> RoomName {
    RoomName::parse(name).unwrap()
}

fn host(node: &Node) -> Arc<RpcHost> {
    Arc::new(RpcHost::new(node.clone(), Arc::default(), FrontEnd::Daemon, HostRole::Permanent, None))
}

/// Returns the attached program's end of the socket, and the task that serves it.
fn connect(node: &Node) -> (Stream, JoinHandle<()>) {
    connect_to(&host(node))
}

fn connect_to(host: &Arc<RpcHost>) -> (Stream, JoinHandle<()>) {
    let (client, stream) = Stream::pair().unwrap();
    (client, tokio::spawn(attend(stream, Arc::clone(host))))
}

async fn ask(client: &mut Stream, questions: impl IntoIterator<Item = Value>) {
    let mut lines = String::new();
    for (id, request) in (1..).zip(questions) {
        lines += &numbered(id, request);
        lines.push('\n');
    }
    client.write_all(lines.as_bytes()).await.unwrap();
}

/// Waits for an event for which `is_wanted` returns true.
async fn until(events: &mut Subscription<Update>, mut is_wanted: impl FnMut(&Update) -> bool) {
    let happened = async { while !is_wanted(&events.next().await.unwrap()) {} };
    tokio::time::timeout(LONG, happened).await.expect("it happens");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn client_that_does_not_read_blocks_nobody() {
    let node = node().await;
    let full = node.open_room(&name("full")).await.unwrap();
    let post = Post::text("x".repeat(distchat_node::MAX_BODY));
    futures::future::try_join_all((0..64).map(|_| full.post(&post))).await.unwrap();

    let (mut client, attending) = connect(&node);
    // The last answer is larger than the socket's buffer, so it blocks while the rooms are still being opened one by
    // one.
    let much = json!({"do": "lines", "room": "full", "page": {"newest": 64}});
    let rooms = (0..200).map(|n| name(&format!("room-{n}")));
    ask(&mut client, rooms.map(|room| json!({"do": "open", "room": room})).chain([much])).await;
    let opened = tokio::time::timeout(LONG, async {
        while node.room(&name("room-199")).is_none() {
            tokio::time::sleep(Duration::from_millis(1)).await;
        }
        node.open_room(&name("another")).await.unwrap();
    });
    opened.await.expect("others can open rooms");
    drop(client);
    attending.await.unwrap();
    node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn request_completes_after_its_client_disconnects() {
    let node = node().await;
    let left = name("left");
    node.open_room(&left).await.unwrap();
    let mut events = node.subscribe();
    let (mut client, attending) = connect(&node);
    let says =
        (0..200).map(|n| json!({"do": "post", "room": "left", "post": {"do": "say", "text": format!("line {n}")}}));
    ask(&mut client, says.chain([json!({"do": "leave", "room": "left"})])).await;
    // Close only the writing side: closing a socket with unread answers would discard the requests as well.
    client.shutdown().await.unwrap();
    until(&mut events, |event| matches!(event, Update::Room { room, state: RoomState::Left, .. } if *room == left))
        .await;
    tokio::time::timeout(LONG, attending).await.expect("its place falls free").unwrap();
    let room = node.open_room(&left).await.unwrap();
    let said = room
        .lines(Page::Newest(1000))
        .await
        .unwrap()
        .into_iter()
        .map(|line| line.text().to_owned())
        .collect::<Vec<_>>();
    assert_eq!(said, (0..200).map(|n| format!("line {n}")).collect::<Vec<_>>());
    node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn visited_room_closes_after_the_last_visit_unless_kept() {
    let node = node().await;
    let host = host(&node);
    let open = |room, visit: bool| json!({"do": "open", "room": name(room), "visit": visit});
    let rooms = || node.rooms().into_iter().map(|room| room.name.to_string()).collect::<Vec<_>>();
    let all = ["read", "shared", "joined", "written"];
    let mut events = node.subscribe();
    let (mut reader, reading) = connect_to(&host);
    ask(&mut reader, all.map(|room| open(room, true))).await;
    until(&mut events, |event| matches!(event, Update::Room { room, .. } if room.as_str() == all[3])).await;

    let (mut other, attending) = connect_to(&host);
    let say = json!({"do": "post", "room": "written", "post": {"do": "say", "text": "hello"}});
    ask(&mut other, [open("shared", true), open("joined", false), say]).await;
    other.shutdown().await.unwrap();
    attending.await.unwrap();
    assert_eq!(rooms(), all);
    reader.shutdown().await.unwrap();
    reading.await.unwrap();
    assert_eq!(rooms(), ["joined", "written"]);
    node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn disconnect_cancels_a_wait_for_receipts() {
    let node = node().await;
    let room = node.open_room(&name("quiet")).await.unwrap();
    let said = room.post(&Post::text("is anybody there?")).await.unwrap();
    let (mut client, attending) = connect(&node);
    ask(&mut client, [json!({"do": "on-disks", "room": "quiet", "key": said.key, "others": 1})]).await;
    drop(client);
    tokio::time::timeout(LONG, attending).await.expect("its place falls free").unwrap();
    node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn requests_take_effect_in_order() {
    let node = node().await;
    let (client, attending) = connect(&node);
    let (reader, mut writer) = client.into_split();
    let mut lines = BufReader::new(reader).lines();
    // Skip the hello.
    lines.next_line().await.unwrap().unwrap();
    for round in 0..20 {
        let room = name(&format!("round-{round}"));
        let say = |n| json!({"do": "post", "room": room.clone(), "post": {"do": "say", "text": format!("line {n}")}});
        let open = json!({"do": "open", "room": room});
        node.open_room(&room).await.unwrap();
        let questions =
            (0..100).map(say).chain([json!({"do": "leave", "room": room.clone()}), open]).collect::<Vec<_>>();
        for (id, request) in questions.iter().enumerate() {
            let asked = numbered(id as u64, request.clone());
            writer.write_all((asked + "\n").as_bytes()).await.unwrap();
        }
        for _ in &questions {
            let line = tokio::time::timeout(LONG, lines.next_line()).await.expect("an answer").unwrap().unwrap();
            assert!(matches!(serde_json::from_str(&line).unwrap(), FromNode::Answer { .. }), "{line}");
        }
        let said = node.room(&room).unwrap().lines(Page::Newest(100)).await.unwrap();
        assert!(said.iter().map(|line| line.text().to_owned()).eq((0..100).map(|n| format!("line {n}"))));
    }
    drop((lines, writer));
    attending.await.unwrap();
    node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn panicking_request_fails_alone() {
    let node = node().await;
    let room = node.open_room(&name("quiet")).await.unwrap();
    let said = room.post(&Post::text("is anybody there?")).await.unwrap();
    let (mut client, attending) = connect(&node);
    let waits = json!({"do": "on-disks", "room": "quiet", "key": said.key, "others": 1});
    let crashes = json!({"do": "find", "query": {"words": CRASHES}, "limit": 1});
    let say = json!({"do": "post", "room": "quiet", "post": {"do": "say", "text": "hello?"}});
    ask(&mut client, [waits, crashes, say, json!({"do": "counters"}), json!({"do": "leave", "room": "quiet"})]).await;
    let mut lines = BufReader::new(client).lines();
    // Skip the hello.
    lines.next_line().await.unwrap().unwrap();
    let mut told = std::collections::BTreeMap::new();
    while told.len() < 5 {
        let line = tokio::time::timeout(LONG, lines.next_line()).await.expect("an answer").unwrap().unwrap();
        match serde_json::from_str(&line).unwrap() {
            FromNode::Answer { id, .. } => told.insert(id, Ok(())),
            FromNode::Problem { id, problem } => told.insert(id, Err(problem)),
            other => panic!("{other:?}"),
        };
    }
    let crashed = told.remove(&2).unwrap().unwrap_err();
    assert_eq!(crashed.code, Code::Crashed);
    assert!(crashed.message.contains(CRASHES), "it says what happened: {crashed}");
    // The request that waited is told that the room was left, just as it would be without the panic.
    assert_eq!(told.remove(&1).unwrap().unwrap_err().code, Code::RoomNotOpen);
    assert!(told.values().all(Result::is_ok), "{told:?}");
    drop(lines);
    tokio::time::timeout(LONG, attending).await.expect("its place falls free").unwrap();
    node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_answer_does_not_wait_for_all_events() {
    const EVENTS: usize = 1024;
    let node = node().await;
    let room = node.open_room(&name("busy")).await.unwrap();
    let (client, attending) = connect(&node);
    let (reader, mut writer) = client.into_split();
    let mut lines = BufReader::new(reader).lines();
    let mut next = async || {
        let line = tokio::time::timeout(LONG, lines.next_line()).await.expect("a line").unwrap().unwrap();
        serde_json::from_str::<FromNode>(&line)
    };
    let mut ask = async |id, request: Value| {
        let line = numbered(id, request) + "\n";
        writer.write_all(line.as_bytes()).await.unwrap();
    };
    ask(1, json!({"do": "watch", "rooms": ["busy"]})).await;
    while !matches!(next().await, Ok(FromNode::Answer { id: 1, .. })) {}

    // Far more than the socket's buffer holds, and several batches.
    let mut events = node.subscribe();
    let post = Post::text("x".repeat(4096));
    futures::future::try_join_all((0..EVENTS).map(|_| room.post(&post))).await.unwrap();
    let mut happened = 0;
    until(&mut events, |event| {
        if matches!(event, Update::Line { change: Change::Added(_), .. }) {
            happened += 1;
        }
        happened == EVENTS
    })
    .await;
    ask(2, json!({"do": "counters"})).await;
    let mut told = 0;
    loop {
        match next().await.unwrap() {
            FromNode::Answer { id: 2, .. } => break,
            FromNode::Event { event: WireEvent::Message { .. } } => told += 1,
            _ => {}
        }
    }
    assert!(told < EVENTS, "it came after all of them");
    drop((lines, writer));
    attending.await.unwrap();
    node.shutdown().await;
}

#[test]
fn oversized_answer_fails_only_its_request() {
    assert_eq!(limited("x".repeat(200), 200), Ok("x".repeat(200)));
    assert_eq!(limited("x".repeat(201), 200).unwrap_err().code, Code::AnswerTooLong);
}

fn numbered(id: u64, mut request: Value) -> String {
    request["id"] = id.into();
    request.to_string()
}
