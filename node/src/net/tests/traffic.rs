//! Requests and gossip between rooms.

use std::time::Duration;

use distchat_crdt::{
    AuthorId, Fingerprint, Signature, Timestamp,
    sync::{
        Blob, Enter, Greeting, Have, Hello, List, MAX_GOSSIP, MAX_PAGE, Offer, Page, Proof, Refusal, Request, Response,
        RoomGreeting, RoomHello, Verdict,
    },
};
use libp2p::PeerId;
use tokio::time::timeout;

use super::help::{TestNode, TestRoom, quiet, room, soon};
use crate::net::{NetConfig, NetInput, RequestError};

fn have(handle: u32) -> Request {
    Request::Have(Have { handle, keys: List::default() })
}

fn hello(handle: u32) -> Request {
    let room = RoomHello { handle, upper: Timestamp(1), count: 0, root: Fingerprint([0; 32]) };
    Request::Hello(Hello { clock: 7, rooms: List::cut(vec![room]) })
}

fn equal(count: u64) -> Response {
    Response::Hello(Greeting { clock: 8, rooms: List::cut(vec![RoomGreeting::Equal(count)]) })
}

/// Receives a request, sends this response, and returns the request.
async fn answer(room: &mut TestRoom, response: Response) -> (PeerId, Request) {
    match room.next().await {
        NetInput::Request { peer, request, reply, .. } => {
            reply.send(response).unwrap();
            (peer, request)
        }
        other => panic!("not a request: {other:?}"),
    }
}

async fn answered(room: &mut TestRoom) -> (u64, Result<Response, RequestError>) {
    match room.next().await {
        NetInput::Response { id, response, .. } => (id, response),
        other => panic!("not an answer: {other:?}"),
    }
}

#[tokio::test]
async fn a_request_finds_its_room_and_the_answer_its_asker() {
    let a = TestNode::start(quiet()).await;
    let b = TestNode::to(&[&a]).await;
    let mut room_a = a.join(1).await;
    let mut room_b = b.join(1).await;
    assert_eq!(room_a.up().await, b.id());
    assert_eq!(room_b.up().await, a.id());
    assert_eq!(a.net.peers()[0].0, b.id());

    // Before any handle is known, a room is addressed by its topic.
    let enter = Request::Enter(Enter {
        topic: room(1).topic(),
        handle: room_a.handle,
        proof: Proof([1; 32]),
        author: AuthorId([2; 32]),
        signature: Signature([3; 64]),
    });
    a.net.request(room_a.handle, b.id(), 1, enter.clone());
    assert_eq!(answer(&mut room_b, Response::Refused(Refusal::Denied)).await, (a.id(), enter));
    assert_eq!(answered(&mut room_a).await, (1, Ok(Response::Refused(Refusal::Denied))));

    // Once both have entered, rooms are addressed by handle. Up to a mebibyte fits in either direction.
    a.net.entered(room_a.handle, b.id(), distchat_crdt::AuthorId([1; 32]));
    b.net.entered(room_b.handle, a.id(), distchat_crdt::AuthorId([1; 32]));
    let page = Response::Page(Page {
        done: 1,
        messages: Blob::cut(vec![5; MAX_PAGE]),
        cuts: List::default(),
        lacks: Blob::default(),
    });
    let offer = Request::Offer(Offer { handle: room_a.handle, messages: Blob::cut(vec![6; MAX_PAGE]) });
    b.net.request(room_b.handle, a.id(), 2, offer.clone());
    assert_eq!(answer(&mut room_a, page.clone()).await, (b.id(), offer));
    assert_eq!(answered(&mut room_b).await, (2, Ok(page)));

    // An unknown room, a dropped reply, and an unknown peer.
    a.net.request(room_a.handle, b.id(), 3, have(99));
    assert_eq!(answered(&mut room_a).await, (3, Ok(Response::Refused(Refusal::Unknown))));
    a.net.request(room_a.handle, b.id(), 4, have(room_b.handle));
    drop(room_b.next().await);
    assert_eq!(answered(&mut room_a).await, (4, Ok(Response::Refused(Refusal::Busy))));
    a.net.request(room_a.handle, PeerId::random(), 5, have(1));
    assert_eq!(answered(&mut room_a).await, (5, Err(RequestError::Gone)));

    // A request that is still open when the peer shuts down.
    a.net.request(room_a.handle, b.id(), 6, have(room_b.handle));
    let _held = room_b.next().await;
    b.shut_down().await;
    let mut last = [room_a.next().await, room_a.next().await];
    last.sort_by_key(|input| matches!(input, NetInput::PeerDown { .. }));
    assert!(matches!(last[0], NetInput::Response { id: 6, response: Err(RequestError::Disconnected), .. }));
}

#[tokio::test]
async fn hellos_of_several_rooms_share_a_frame() {
    let a = TestNode::start(quiet()).await;
    let b = TestNode::to(&[&a]).await;
    let mut a1 = a.join(1).await;
    let mut a2 = a.join(2).await;
    let mut b1 = b.join(1).await;
    let mut b2 = b.join(2).await;
    for room in [&mut a1, &mut a2, &mut b1, &mut b2] {
        room.up().await;
    }
    b.net.entered(b1.handle, a.id(), distchat_crdt::AuthorId([1; 32]));
    b.net.entered(b2.handle, a.id(), distchat_crdt::AuthorId([1; 32]));
    a.net.request(a1.handle, b.id(), 10, hello(b1.handle));
    a.net.request(a2.handle, b.id(), 20, hello(b2.handle));
    // The second room answers first. Both answers arrive only when both are ready, because they share a frame.
    assert_eq!(answer(&mut b2, equal(222)).await.1, hello(b2.handle));
    assert_eq!(answer(&mut b1, equal(111)).await.1, hello(b1.handle));
    assert_eq!(answered(&mut a1).await, (10, Ok(equal(111))));
    assert_eq!(answered(&mut a2).await, (20, Ok(equal(222))));
}

#[tokio::test]
#[ignore = "slow"]
async fn a_room_without_space_misses_no_peer_and_is_busy() {
    let a = TestNode::start(quiet()).await;
    let mut full = a.join_with(1, 1).await;
    let b = TestNode::to(&[&a]).await;
    let c = TestNode::to(&[&a]).await;
    let mut room_b = b.join(1).await;
    let mut room_c = c.join(1).await;
    room_b.up().await;
    room_c.up().await;
    a.net.entered(full.handle, b.id(), distchat_crdt::AuthorId([1; 32]));
    b.net.request(room_b.handle, a.id(), 1, have(full.handle));
    assert_eq!(answered(&mut room_b).await, (1, Ok(Response::Refused(Refusal::Busy))));
    assert_eq!(a.net.counters().busy, 1);
    let mut seen = [full.up().await, full.up().await];
    seen.sort();
    let mut expected = [b.id(), c.id()];
    expected.sort();
    assert_eq!(seen, expected);
}

#[tokio::test]
async fn gossip_is_forwarded_according_to_verdicts() {
    let b = TestNode::start(quiet()).await;
    let a = TestNode::to(&[&b]).await;
    let c = TestNode::to(&[&b]).await;
    let mut room_a = a.join(1).await;
    let mut room_b = b.join(1).await;
    let mut room_c = c.join(1).await;
    room_a.up().await;
    room_c.up().await;
    room_b.up().await;
    room_b.up().await;
    // Every frame is different. B forwards those with an even number. The first ones may not reach anybody yet.
    let pass = async {
        loop {
            if let NetInput::Gossip { from, ticket, frame } = room_b.next().await {
                assert_eq!(from, a.id());
                let even = frame.first().is_some_and(|n| n % 2 == 0);
                b.net.verdict(ticket, if even { Verdict::Accept } else { Verdict::Ignore }, 0);
            }
        }
    };
    let speak = async {
        for n in 0..=u8::MAX {
            a.net.publish(&room(1), &[n; 1000]);
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    };
    let mut heard = Vec::new();
    let listen = async {
        while heard.len() < 5 {
            if let NetInput::Gossip { from, frame, .. } = room_c.next().await {
                assert_eq!((from, frame.len()), (b.id(), 1000));
                heard.push(frame[0]);
            }
        }
    };
    tokio::select! {
        () = soon("gossip", listen) => {}
        () = pass => {}
        () = speak => panic!("nobody heard"),
    }
    assert!(heard.iter().all(|n| n % 2 == 0), "{heard:?}");
}

#[tokio::test]
async fn the_longest_frames_arrive_one_behind_the_other() {
    /// Several times as many as may be published at once, so most of them wait.
    const LONG: u8 = 50;
    let a = TestNode::start(quiet()).await;
    let b = TestNode::to(&[&a]).await;
    let mut room_a = a.join(1).await;
    let mut room_b = b.join(1).await;
    room_a.up().await;
    room_b.up().await;
    // Publish until the subscription has spread.
    let mut n = 0_u32;
    let first = async {
        loop {
            n += 1;
            a.net.publish(&room(1), &n.to_be_bytes());
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    };
    tokio::select! {
        input = room_b.next() => assert!(matches!(input, NetInput::Gossip { .. })),
        () = first => {}
    }
    // This frame is one byte too long, and the only one that is dropped.
    a.net.publish(&room(1), &[0; MAX_GOSSIP + 1]);
    for n in 0..LONG {
        a.net.publish(&room(1), &[n; MAX_GOSSIP]);
    }
    let mut long = 0;
    while long < usize::from(LONG) {
        if let NetInput::Gossip { frame, .. } = room_b.next().await
            && frame.len() == MAX_GOSSIP
        {
            assert_eq!(usize::from(frame[0]), long);
            long += 1;
        }
    }
    assert_eq!(a.net.counters().publish_dropped, 1);
}

/// A node that publishes and shuts down at once is still heard. Nobody else could forward its frames.
#[tokio::test]
async fn gossip_published_at_shutdown_goes_out() {
    /// More frames than are published in one go.
    const MANY: u32 = 600;
    let a = TestNode::start(quiet()).await;
    let mut room_a = a.join_with(1, 2 * MANY as usize).await;
    for round in 0..8 {
        let b = TestNode::to(&[&a]).await;
        let mut room_b = b.join(1).await;
        room_b.up().await;
        // Publish until gossip reaches the other node.
        let mut first = 0_u8;
        'known: loop {
            b.net.publish(&room(1), &[round, first]);
            first += 1;
            while let Ok(Some(input)) = timeout(Duration::from_millis(50), room_a.inputs.recv()).await {
                if matches!(input, NetInput::Gossip { .. }) {
                    break 'known;
                }
            }
        }
        let frames: Vec<Vec<u8>> = (0..MANY).map(|n| [&[round][..], &n.to_be_bytes()].concat()).collect();
        for frame in &frames {
            b.net.publish(&room(1), frame);
        }
        let ((), mut heard) = tokio::join!(b.shut_down(), heard_until_it_leaves(&mut room_a, frames[0].len()));
        heard.sort();
        assert_eq!(heard.len(), frames.len(), "round {round}");
        assert!(heard == frames, "round {round}");
    }
}

/// Returns the frames of this length that a room receives until a peer disconnects.
async fn heard_until_it_leaves(room: &mut TestRoom, length: usize) -> Vec<Vec<u8>> {
    let mut heard = Vec::new();
    loop {
        match room.next().await {
            NetInput::Gossip { frame, .. } if frame.len() == length => heard.push(frame),
            NetInput::PeerDown { .. } => break heard,
            _ => {}
        }
    }
}

/// A peer whose machine is suspended does not keep the others from hearing the last frames.
#[tokio::test]
async fn silent_peer_does_not_block_gossip_at_shutdown() {
    const MANY: u32 = 300;
    let b = TestNode::start(quiet()).await;
    let a = TestNode::to(&[&b]).await;
    let mut room_a = a.join_with(1, 2 * MANY as usize).await;
    let mut room_b = b.join(1).await;
    assert_eq!(room_b.up().await, a.id());
    room_a.up().await;
    let connect = vec![b.address()];
    let (suspend, suspend_signal) = tokio::sync::oneshot::channel::<()>();
    let (wake, wake_signal) = std::sync::mpsc::sync_channel::<()>(1);
    let sleeper = std::thread::spawn(move || {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        let _node = runtime.block_on(async {
            let node = TestNode::start(NetConfig { connect, ..quiet() }).await;
            let mut room = node.join(1).await;
            // Gossip may come before the peer has identified itself.
            while !matches!(room.next().await, NetInput::PeerUp { .. }) {}
            let _ = suspend_signal.await;
            node
        });
        // Block until the test has ended, even if it fails.
        let _ = wake_signal.recv();
    });
    room_b.up().await;
    suspend.send(()).unwrap();
    // Publish until gossip reaches the other node.
    let known = async {
        let mut first = 0_u16;
        loop {
            b.net.publish(&room(1), &first.to_be_bytes());
            first += 1;
            if let Ok(Some(NetInput::Gossip { .. })) = timeout(Duration::from_millis(50), room_a.inputs.recv()).await {
                break;
            }
        }
    };
    soon("gossip", known).await;
    let frames: Vec<Vec<u8>> = (0..MANY).map(|n| n.to_be_bytes().to_vec()).collect();
    for frame in &frames {
        b.net.publish(&room(1), frame);
    }
    let ((), mut heard) = tokio::join!(b.shut_down(), heard_until_it_leaves(&mut room_a, frames[0].len()));
    heard.sort();
    assert_eq!(heard.len(), frames.len());
    assert!(heard == frames);
    drop(wake);
    sleeper.join().unwrap();
}
