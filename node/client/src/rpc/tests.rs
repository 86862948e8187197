//! Two programs with one profile, simulated in one process.

use std::time::Duration;

use distchat_node::{Builder, Code, Query, RoomState, Update};

use super::*;

/// A timeout far beyond what any of these steps takes.
const LONG: Duration = Duration::from_secs(60);

/// Returns the client that runs the node, and one that is attached to it.
async fn both(disk: &tempfile::TempDir) -> (Client, Client) {
    let host = Client::start(config(disk), FrontEnd::Chat).await.unwrap();
    (host, attach(disk).await)
}

fn config(disk: &tempfile::TempDir) -> Builder {
    Builder::default().data_dir(disk.path()).offline(true)
}

async fn attach(disk: &tempfile::TempDir) -> Client {
    let client = Client::open(config(disk), FrontEnd::Command).await.unwrap();
    assert_eq!(client.attached_to(), Some(std::process::id()));
    client
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn oversized_request_is_refused_and_later_ones_are_answered() {
    let disk = tempfile::tempdir().unwrap();
    let (host, client) = both(&disk).await;
    let room = client.open_room(&"general".parse().unwrap()).await.unwrap();
    let long = "x".repeat(2 << 20);
    let asking = async {
        assert_eq!(client.find(Query::new(&long), 1).await.unwrap_err().code, Code::TooLong);
        assert_eq!(room.post(distchat_node::Post::text(&long)).await.unwrap_err().code, Code::TooLong);
        assert_eq!(room.post(distchat_node::Post::text("short")).await.unwrap().unwrap().text(), "short");
        assert_eq!(client.find(Query::new("short"), usize::MAX).await.unwrap().hits.len(), 1);
    };
    tokio::time::timeout(LONG, asking).await.expect("all is answered");
    client.shutdown().await;
    host.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_room_that_another_program_has_left_is_not_opened_on_the_next_node() {
    let disk = tempfile::tempdir().unwrap();
    let (host, client) = both(&disk).await;
    let [left, again, kept] = ["left", "again", "kept"].map(|name| name.parse().unwrap());
    let mut events = client.events().await;
    for room in [&left, &again, &kept] {
        client.open_room(room).await.unwrap();
    }
    let other = attach(&disk).await;
    for room in [&again, &left] {
        other.leave_room(room.clone()).await.unwrap();
    }
    other.shutdown().await;
    let mut until = async |wanted: &dyn Fn(&Notification) -> bool| {
        let happened = async { while !wanted(&events.next().await.unwrap()) {} };
        tokio::time::timeout(LONG, happened).await.expect("it happens");
    };
    until(&|notification| matches!(notification, Notification::Update(Update::Room { room, state: RoomState::Left, .. }) if *room == left)).await;
    client.open_room(&again).await.unwrap();

    host.shutdown().await;
    until(&|notification| matches!(notification, Notification::Back)).await;
    // This is answered once the next node has opened the rooms.
    client.counters().await.unwrap();
    let rooms: Vec<_> = client.rooms().into_iter().map(|room| room.name).collect();
    assert_eq!(rooms, [kept, again]);
    client.shutdown().await;
}

#[test]
fn invalid_request_names_its_cause() {
    for (line, cause) in [
        (r#"{"do":"say","room":"general"}"#, "missing field `text`"),
        (r#"{"do":"say","text":"a"}"#, "missing field `room`"),
        (r#"{"do":"open"}"#, "missing field `room`"),
        (r#"{"do":"set-trust","trust":"blind"}"#, "unknown variant `blind`"),
        (r#"{"do":"shout"}"#, "no operation `shout`"),
    ] {
        let problem = requests::parse(&serde_json::from_str(line).unwrap()).unwrap_err();
        assert!(problem.code == Code::InvalidRequest && problem.message.contains(cause), "{line}: {problem}");
    }
}

#[test]
fn verbs_are_unique() {
    let verbs: Vec<_> = operations::TABLES.iter().copied().flatten().map(|operation| operation.verb).collect();
    assert_eq!(verbs.iter().collect::<std::collections::BTreeSet<_>>().len(), verbs.len(), "{verbs:?}");
}
