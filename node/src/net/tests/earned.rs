//! How many bytes of answers a peer gets for its requests.

use std::time::Instant;

use distchat_crdt::{
    AuthorId,
    sync::{Blob, Have, List, Page, Refusal, Request, Response},
};

use super::help::{TestNode, quiet, soon};
use crate::net::NetInput;

/// The values in PROTOCOL.md: the initial allowance of a connection, what each byte of a request and of an answer earns, and
/// what is added each second.
const START: u64 = 256 * 1024;
const FOR_ASKING: u64 = 16;
const FOR_TAKING: u64 = 3;
const A_SECOND: u64 = 16 * 1024;

/// No request is answered before the last one has arrived. To the node this looks like a peer that takes nothing, because a
/// peer shows that it has taken an answer only by asking again.
#[tokio::test]
async fn new_peer_gets_the_initial_allowance_and_a_multiple_of_its_requests() {
    const ASKED: u64 = 32;
    let began = Instant::now();
    let a = TestNode::start(quiet()).await;
    let b = TestNode::to(&[&a]).await;
    let mut room_a = a.join(1).await;
    let mut room_b = b.join(1).await;
    room_a.up().await;
    room_b.up().await;
    a.net.entered(room_a.handle, b.id(), AuthorId([1; 32]));
    let question = Request::Have(Have { handle: room_a.handle, keys: List::default() });
    let mut wire = Vec::new();
    ciborium::into_writer(&question, &mut wire).unwrap();

    let mut held = Vec::new();
    let mut refused = 0;
    for id in 0..ASKED {
        b.net.request(room_b.handle, a.id(), id, question.clone());
        tokio::select! {
            input = room_a.next() => match input {
                NetInput::Request { max_bytes, reply, .. } => held.push((max_bytes, reply)),
                other => panic!("not a request: {other:?}"),
            },
            input = room_b.next() => match input {
                NetInput::Response { response: Ok(Response::Refused(Refusal::Busy)), .. } => refused += 1,
                other => panic!("not a refusal: {other:?}"),
            },
        }
    }
    let promised: u64 = held.iter().map(|(max_bytes, _)| *max_bytes as u64).sum();
    let given = A_SECOND * (began.elapsed().as_secs() + 1);
    assert!(refused > 0 && promised <= START + FOR_ASKING * ASKED * wire.len() as u64 + given, "{promised} bytes");
    assert!(promised > START / 2, "{promised} bytes");

    // Once the peer has taken the answers, the next one may be as long as they have earned.
    let count = held.len();
    for (max_bytes, reply) in held {
        let messages = Blob::cut(vec![0; max_bytes]);
        let page = Page { done: 1, messages, cuts: List::default(), lacks: Blob::default() };
        reply.send(Response::Page(page)).unwrap();
    }
    for _ in 0..count {
        let input = room_b.next().await;
        assert!(matches!(input, NetInput::Response { response: Ok(Response::Page(_)), .. }), "{input:?}");
    }
    let longer = async {
        loop {
            b.net.request(room_b.handle, a.id(), ASKED, question.clone());
            tokio::select! {
                input = room_a.next() => match input {
                    // The node may learn a moment later than the peer that an answer has been sent.
                    NetInput::Request { max_bytes, .. } if max_bytes as u64 <= promised => {}
                    NetInput::Request { max_bytes, .. } => break max_bytes as u64,
                    other => panic!("not a request: {other:?}"),
                },
                input = room_b.next() => assert!(matches!(input, NetInput::Response { .. }), "{input:?}"),
            }
        }
    };
    let next = soon("what was earned", longer).await;
    assert!(next <= FOR_TAKING * promised, "{next} bytes after {promised}");
}
