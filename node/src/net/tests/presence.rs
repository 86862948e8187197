//! Signs of presence pass only between peers that have entered a room.

use distchat_crdt::{AuthorId, sync::List};
use tokio::sync::mpsc;

use super::help::{TestNode, quiet, soon, until};
use crate::net::{
    NetConfig,
    presence::wire::{Activity, MAX_SIGNS},
};

#[tokio::test]
async fn signs_need_an_entered_peer_on_both_sides_and_are_limited() {
    let (heard_in, mut heard) = mpsc::channel(64);
    let bob = TestNode::start(NetConfig { presence: Some(heard_in), ..quiet() }).await;
    let ann = TestNode::to(&[&bob]).await;
    let mut at_ann = ann.join(1).await;
    let mut at_bob = bob.join(1).await;
    assert_eq!([at_ann.up().await, at_bob.up().await], [bob.id(), ann.id()]);
    let send =
        |count| ann.net.send_signs(at_ann.handle, vec![bob.id()], List::cut(vec![(Activity::Typing, None); count]));
    let dropped = || bob.net.counters().presence_dropped;

    send(1);
    // Commands are carried out in order.
    ann.net.subscribers().await.unwrap();
    ann.net.entered(at_ann.handle, bob.id(), AuthorId([2; 32]));
    send(2);
    until("a stranger's frame to be dropped", || dropped() > 0).await;
    bob.net.entered(at_bob.handle, ann.id(), AuthorId([1; 32]));
    send(3);
    let frame = soon("a frame", heard.recv()).await.unwrap();
    assert_eq!(frame.signs.len(), 3);
    assert_eq!(dropped(), 1);

    while dropped() == 1 {
        send(MAX_SIGNS);
        until("the frame", || heard.try_recv().is_ok() || dropped() > 1).await;
    }
    assert_eq!(bob.net.counters().charged, 0);
    ann.shut_down().await;
    bob.shut_down().await;
}
