//! A peer that requests much and takes none of it does not get it. A peer that takes it gets everything.

use std::{net::SocketAddr, time::Instant};

use distchat_crdt::{
    Key, Message, RoomId, RoomName, Timestamp,
    sync::{Blob, Offer, Refusal, Request, Response},
};
use distchat_hostile::Member;
use distchat_tests::{
    Machine,
    helpers::{chats::tcp_address, hostile::run_hostile},
};
use futures::future::join_all;

/// The limits from PROTOCOL.md, in bytes: what a peer has earned when it connects, what its address has for that, how
/// fast the address gets it back, and the multiple of the peer's own requests.
const START: usize = 256 * 1024;
const FUND: usize = 2 * 1024 * 1024;
const FUND_A_SECOND: usize = 64 * 1024;
const MULTIPLE: usize = 16;
/// An allowance for each answer: its first message is never cut, and headers are not counted.
const EACH: usize = 2 * 1024;
/// The size of a request for everything, with everything around it on its stream.
const QUESTION: usize = 200;
const MESSAGES: u64 = 4000;

async fn member(node: SocketAddr) -> Member {
    Member::of(node, RoomId::of(&RoomName::parse("general").unwrap())).await.unwrap()
}

/// Gives the node four megabytes of history.
async fn fill(node: SocketAddr) {
    let member = member(node).await;
    let long = "x".repeat(1000);
    let run = member.run(MESSAGES, Timestamp::from_millis(1_700_000_000_000), |n| format!("{n} {long}"));
    for messages in run.chunks(700) {
        let messages = Blob::cut(messages.iter().flat_map(Message::bytes).copied().collect());
        let offer = Request::Offer(Offer { handle: member.handle(), messages });
        while member.ask(&offer).await.unwrap() == Response::Refused(Refusal::Busy) {
            tokio::task::yield_now().await;
        }
    }
}

fn node_with_history(machine: &Machine) -> (distchat_tests::Chat, SocketAddr) {
    let ann = machine.chat("ann").room("general").start();
    let node = tcp_address(&ann);
    assert_eq!(ann.fingerprint().messages, 0, "the room is open");
    run_hostile(fill(node));
    assert_eq!(ann.fingerprint().messages, MESSAGES);
    (ann, node)
}

/// This bound holds before the node has sent anything. A remote peer cannot test it with many requests: the node may
/// send an answer while it is still reading other requests, and these then come from a peer that has taken an answer.
/// So the test makes no more requests than the bound covers in any order of events. `net::tests::earned` tests many
/// requests, on the side that holds back the answers.
#[test]
#[ignore = "slow"]
fn peer_that_takes_nothing_gets_a_small_multiple_of_its_requests() {
    const ASKED: usize = 3;
    let machine = Machine::loopback();
    let (_ann, node) = node_with_history(&machine);
    run_hostile(async {
        let member = member(node).await;
        let everything = member.everything(None);
        let asked = member.ask_at_once(&everything, ASKED).await.unwrap();
        let answers = join_all(asked.into_iter().map(|stream| member.finish(stream))).await;
        let mut sent = 0;
        for answer in answers {
            let (length, _) = answer.unwrap();
            sent += length;
        }
        // If the node reads each request only after the peer has taken the answer before, the answers have an eighth, a
        // quarter and a half of `4 * START`.
        let limit = 4 * START + ASKED * (MULTIPLE * QUESTION + EACH);
        assert!(sent > START / 4 && sent <= limit, "{sent} bytes, of {limit} at most");
    });
}

#[test]
#[ignore = "slow"]
fn reconnecting_does_not_renew_the_allowance() {
    const CONNECTIONS: usize = 40;
    let machine = Machine::loopback();
    let (_ann, node) = node_with_history(&machine);
    let began = Instant::now();
    run_hostile(async {
        let mut sent = 0;
        for _ in 0..CONNECTIONS {
            let member = member(node).await;
            let asked = member.ask_at_once(&member.everything(None), 1).await.unwrap();
            for stream in asked {
                let (length, _) = member.finish(stream).await.unwrap();
                sent += length;
            }
        }
        // An answer has half of what the peer has earned when it connects. In all, that is what the address has, and at
        // least a quarter of `START` for each connection.
        let fund = FUND + FUND_A_SECOND * (began.elapsed().as_secs() as usize + 1);
        let limit = (fund + CONNECTIONS * START / 4) / 2 + CONNECTIONS * (MULTIPLE * QUESTION + EACH);
        assert!(sent <= limit, "{sent} bytes, of {limit} at most");
    });
}

#[test]
#[ignore = "slow"]
fn peer_that_takes_its_answers_gets_everything_quickly() {
    let machine = Machine::loopback();
    let (_ann, node) = node_with_history(&machine);
    run_hostile(async {
        let member = member(node).await;
        let mut below: Option<Key> = None;
        let mut held = 0_u64;
        let mut answers = 0_usize;
        loop {
            let Response::Page(page) = member.ask(&member.everything(below)).await.unwrap() else { panic!() };
            let messages = Message::decode_all(&page.messages).unwrap();
            held += messages.len() as u64;
            answers += 1;
            if page.done == 1 {
                break;
            }
            below = messages.first().map(Message::key);
        }
        assert_eq!(held, MESSAGES);
        // Five would do if each were a full page.
        assert!(answers <= 10, "{answers} answers");
    });
}
