//! How gossip reaches those who are not connected to its author.

use std::time::Duration;

use distchat_crdt::{AuthorId, sync::Verdict};
use futures::future::join_all;
use tokio::time::sleep;

use super::help::{TestNode, TestRoom, quiet, room, soon, until};
use crate::net::NetInput;

/// As many as gossipsub has in a mesh before it adds others.
const LEAVES: usize = 6;

/// A node that has dialled some others, all of which are in a room.
async fn network() -> (TestNode, TestRoom, Vec<(TestNode, TestRoom)>) {
    let leaves = join_all((0..LEAVES).map(|_| async {
        let leaf = TestNode::start(quiet()).await;
        let at_leaf = leaf.join(1).await;
        (leaf, at_leaf)
    }))
    .await;
    let hub = TestNode::to(&leaves.iter().map(|(leaf, _)| leaf).collect::<Vec<_>>()).await;
    let at_hub = hub.join(1).await;
    until("all leaves", || hub.net.peers().len() == LEAVES).await;
    let all_subscribe = async {
        while hub.net.subscribers().await.unwrap().first().is_none_or(|(_, peers)| peers.len() < LEAVES) {
            sleep(Duration::from_millis(5)).await;
        }
    };
    soon("subscriptions", all_subscribe).await;
    (hub, at_hub, leaves)
}

#[tokio::test]
async fn bridging_node_relays_gossip_between_two_networks() {
    let (ann, mut at_ann, anns) = network().await;
    let (bob, mut at_bob, _bobs) = network().await;
    ann.net.connect(bob.address()).await.unwrap();
    until("the link", || ann.net.peers().len() > LEAVES).await;
    ann.net.entered(at_ann.handle, bob.id(), AuthorId([2; 32]));
    // gossipsub has both meshes complete, so the link does not get into them.
    let carry = async {
        loop {
            if let NetInput::Gossip { ticket, .. } = at_ann.next().await {
                ann.net.verdict(ticket, Verdict::Accept, 1);
            }
        }
    };
    let (speaker, _) = &anns[0];
    let say = async {
        for n in 0..u32::MAX {
            speaker.net.publish(&room(1), &n.to_be_bytes().repeat(20));
            sleep(Duration::from_millis(100)).await;
        }
    };
    let hear = async { while !matches!(at_bob.next().await, NetInput::Gossip { .. }) {} };
    tokio::select! {
        () = carry => {}
        () = say => {}
        () = soon("what is said on the other side", hear) => {}
    }
}
