//! Nodes in as many rooms as are allowed, and rooms that are joined again.

use std::{sync::Arc, time::Duration};

use distchat_crdt::{
    AuthorId, RoomId,
    sync::{Request, Response},
};
use libp2p::PeerId;
use tokio::sync::Notify;

use super::help::{TestNode, TestRoom, quiet, soon};
use crate::net::{
    Inputs, MAX_TOPICS, NetInput,
    sync::inbox::{Inbox, RoomWaker, inputs, tests::inbox},
};

fn room(n: usize) -> RoomId {
    let mut room = [0; 32];
    room[..8].copy_from_slice(&(n as u64).to_be_bytes());
    RoomId(room)
}

async fn join_all(node: &TestNode, topics: std::ops::Range<usize>) -> Vec<TestRoom> {
    let mut rooms = Vec::new();
    for n in topics {
        let (inbox, inputs) = inbox(8);
        let handle = node.net.join(&room(n), inbox).await.unwrap();
        rooms.push(TestRoom { handle, inputs });
    }
    rooms
}

/// Publishes in a room until the other node hears it.
async fn heard(from: &TestNode, to: &mut Inputs, n: usize) {
    let speak = async {
        for frame in 0..u64::MAX {
            from.net.publish(&room(n), &frame.to_be_bytes());
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    };
    let listen = async { while !matches!(to.recv().await, Some(NetInput::Gossip { .. })) {} };
    tokio::select! {
        () = soon("gossip in one of very many topics", listen) => {}
        () = speak => {}
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn gossip_arrives_in_the_maximum_number_of_topics() {
    let a = TestNode::start(quiet()).await;
    let b = TestNode::start(quiet()).await;
    // Node A joins the last room only after the nodes have met, long after B has announced that it is in it.
    let mut at_a = join_all(&a, 0..MAX_TOPICS - 1).await;
    let mut at_b = join_all(&b, 0..MAX_TOPICS).await;
    b.net.connect(a.address()).await.unwrap();
    let up = async { while !matches!(at_b[0].inputs.recv().await, Some(NetInput::PeerUp { .. })) {} };
    soon("the other", up).await;
    a.net.entered(at_a[0].handle, b.id(), AuthorId([2; 32]));
    b.net.entered(at_b[0].handle, a.id(), AuthorId([1; 32]));
    for n in [0, 1, 1023, 1024, MAX_TOPICS / 2, MAX_TOPICS - 2] {
        heard(&a, &mut at_b[n].inputs, n).await;
        heard(&b, &mut at_a[n].inputs, n).await;
    }
    let last = MAX_TOPICS - 1;
    let mut joined = join_all(&a, last..MAX_TOPICS).await;
    heard(&a, &mut at_b[last].inputs, last).await;
    heard(&b, &mut joined[0].inputs, last).await;
    a.shut_down().await;
    b.shut_down().await;
}

/// A sleeping room that only reports that it was woken.
#[derive(Debug, Default)]
struct Sleeper {
    woken: Notify,
}

impl RoomWaker for Sleeper {
    fn is_awake(&self) -> bool {
        false
    }

    fn ring(&self) -> bool {
        self.woken.notify_one();
        true
    }

    fn answer(&self, _: &PeerId, _: &Request) -> Option<Response> {
        None
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn sleeping_room_is_woken_for_a_peer_also_right_after_leaving() {
    let a = TestNode::start(quiet()).await;
    let b = TestNode::to(&[&a]).await;
    let _at_b = join_all(&b, 1..2).await;
    for what in ["waking after the first join", "waking after the second join"] {
        let sleeper = Arc::new(Sleeper::default());
        let (sender, _inputs) = inputs(8);
        let handle = a.net.join(&room(1), Inbox::new(sender, sleeper.clone())).await.unwrap();
        soon(what, sleeper.woken.notified()).await;
        a.net.leave(handle).await;
    }
    a.shut_down().await;
    b.shut_down().await;
}
