//! Members who say more than anybody can read, and who repeat what others have said. The others go on talking.

use std::{
    future::pending,
    iter,
    sync::atomic::{AtomicBool, AtomicUsize, Ordering},
    time::{Duration, Instant, SystemTime, UNIX_EPOCH},
};

use distchat_crdt::{
    Message, RoomId, RoomName, Timestamp,
    sync::{MAX_GOSSIP, Response},
};
use distchat_hostile::{Member, Rpc};
use distchat_tests::{
    Machine, PATIENCE,
    helpers::{
        chats::{heavy, pair, tcp_address},
        hostile::{meanwhile, run_hostile},
        wait::{eventually, settle_with_holes},
    },
    is, is_room,
};
use futures::AsyncWriteExt;
use tokio::time::{interval, sleep};

use super::{GOAL, GROWTH, Memory, Scene, Waits, talk, wait_counted, wait_counter};

fn general() -> RoomId {
    RoomId::of(&RoomName::parse("general").unwrap())
}

fn now() -> Timestamp {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap();
    Timestamp::from_millis(u64::try_from(since.as_millis()).unwrap())
}

fn frame(messages: &[Message]) -> Vec<u8> {
    // Copying byte by byte would keep an unoptimised flooder below the rate of a flood.
    let parts: Vec<&[u8]> = messages.iter().map(Message::bytes).collect();
    parts.concat()
}

/// Says a hundred thousand things a second, or as many as the node takes, until it is disconnected. Only the last
/// message of each frame is signed, and vouches for the others. Honest programs do the same when they have much to say
/// at once.
async fn flood_of_news(node: std::net::SocketAddr, sent: &AtomicUsize, over: &AtomicBool) {
    let member = Member::of(node, general()).await.unwrap();
    let room = member.room();
    let mut gossip = member.gossip().await.unwrap();
    let mut last = None;
    loop {
        let burst = member.burst(last.as_ref(), now(), MAX_GOSSIP, |n| format!("flood {n}"));
        if gossip.write_all(&Rpc::default().say(&room, &frame(&burst)).bytes()).await.is_err() {
            over.store(true, Ordering::Relaxed);
            return;
        }
        sent.fetch_add(burst.len(), Ordering::Relaxed);
        last = burst.into_iter().next_back();
    }
}

/// Floods the node with messages that were all signed before, so that nothing but the node slows the flood down.
async fn flood(node: std::net::SocketAddr, sent: &AtomicUsize, over: &AtomicBool) {
    let member = Member::of(node, general()).await.unwrap();
    let room = member.room();
    let run = member.run(60_000, now(), |n| format!("flood {n}"));
    let longest = run.iter().map(|message| message.bytes().len()).max().unwrap();
    let mut gossip = member.gossip().await.unwrap();
    // The same messages again and again, in frames of other lengths, which nobody has seen.
    for count in iter::successors(Some(MAX_GOSSIP / longest), |count| Some((count - 1).max(2))) {
        for messages in run.chunks(count) {
            if gossip.write_all(&Rpc::default().say(&room, &frame(messages)).bytes()).await.is_err() {
                over.store(true, Ordering::Relaxed);
                return;
            }
            sent.fetch_add(messages.len(), Ordering::Relaxed);
        }
    }
}

#[test]
#[ignore = "slow"]
fn flooding_member_is_throttled_then_banned() {
    let Scene { _alone, _machine, ann, bob, node, memory } = Scene::begin();
    let sent = AtomicUsize::new(0);
    let over = AtomicBool::new(false);
    meanwhile(flood(node, &sent, &over), || {
        wait_counted("messages were sent", &sent, 1);
        talk(&bob, &ann, "during the flood", 1000);
        ann.wait_for("what it says of the flood", PATIENCE, |event| {
            is(event, "error")
                && event["message"]
                    .as_str()
                    .is_some_and(|message| message.contains("floods this computer with messages"))
        });
        talk(&ann, &bob, "afterwards", 100);
        // The flooder's thread must notice that before it is stopped.
        eventually("it is sent away", || over.load(Ordering::Relaxed));
    });
    // Messages on their way to others, and those that gossipsub keeps for peers that have missed them, add up to some
    // seconds of what the node accepts.
    memory.peak_is_within(10 * GROWTH);
    settle_with_holes(&[&ann, &bob]);
}

/// A paused room does not read gossip, so it cannot know whether that was worth sending. Refusing the sender would cut it
/// off from the node's other rooms, too.
#[test]
#[ignore = "slow"]
fn paused_room_does_not_ban_busy_peer() {
    // 5,000 frames a second, which is less than a node may publish, for longer than a flood is tolerated.
    const TICK: Duration = Duration::from_millis(10);
    const FRAMES_PER_TICK: usize = 50;
    const FRAMES: usize = 80_000;
    let _alone = heavy();
    let machine = Machine::loopback();
    let ann = machine.chat("ann").room("general").env("DISTCHAT_ROOM_LIMIT", "10K").start();
    ann.say_and_wait(&"x".repeat(12_000));
    ann.wait_for("the room to be paused", PATIENCE, |event| is_room(event, "general", "paused"));
    let send = async {
        let member = Member::of(tcp_address(&ann), general()).await.unwrap();
        let messages = member.run(FRAMES as u64, now(), |n| format!("reading {n}"));
        let mut gossip = member.gossip().await.unwrap();
        let mut ticks = interval(TICK);
        for due in messages.chunks(FRAMES_PER_TICK) {
            ticks.tick().await;
            let frames = due.iter().flat_map(|message| Rpc::default().say(&general(), message.bytes()).bytes());
            gossip.write_all(&frames.collect::<Vec<_>>()).await.expect("it stays connected");
        }
        gossip.flush().await.unwrap();
        pending().await
    };
    meanwhile(send, || {
        wait_counter(&ann, "gossip_dropped", FRAMES);
        assert_eq!(ann.ask("/counters", "counters")["refused"], 0);
    });
}

/// Needs an optimised program, which `DISTCHAT_BIN` names, and a machine that does nothing else.
#[cfg(feature = "full")]
#[test]
#[ignore = "a measurement: how long others wait for each other's messages during a flood"]
fn measure_latency_during_a_gossip_flood() {
    let Scene { _alone, _machine, ann, bob, node, memory: _ } = Scene::begin();
    Waits::between(&bob, &ann, "quiet", 2000).p99("quiet");
    let sent = AtomicUsize::new(0);
    let over = AtomicBool::new(false);
    let p99 = meanwhile(flood_of_news(node, &sent, &over), || {
        wait_counted("messages were sent", &sent, 1);
        let start = Instant::now();
        let p99 = Waits::between(&bob, &ann, "during the flood", 2000).p99("a member floods");
        let rate = sent.load(Ordering::Relaxed) as f64 / start.elapsed().as_secs_f64();
        eprintln!("meanwhile {rate:.0} messages/s were sent; sent away: {}", over.load(Ordering::Relaxed));
        p99
    });
    assert!(p99 < GOAL);
}

#[test]
#[ignore = "slow"]
fn replayed_gossip_is_not_forwarded() {
    const FRAMES: usize = 10_000;
    let _alone = heavy();
    let machine = Machine::loopback();
    let (ann, bob) = pair(&machine, &["general"]);
    let node = tcp_address(&ann);
    for n in 0..150 {
        ann.say(&format!("said {n}"));
    }
    bob.wait_text("said 149");
    let memory = Memory::of(&ann);
    run_hostile(async {
        let mut observer = Member::of(node, general()).await.unwrap();
        let _mesh = observer.gossip().await.unwrap();
        let replayer = Member::of(node, general()).await.unwrap();
        let room = replayer.room();
        let Response::Page(page) = replayer.ask(&replayer.everything(None)).await.unwrap() else { panic!() };
        let old = Message::decode_all(&page.messages).unwrap();
        assert!(old.len() >= 150);
        let mut gossip = replayer.gossip().await.unwrap();
        // First make sure that new messages are passed on at all.
        let mut own = replayer.run(201, now(), |n| format!("news {n}")).into_iter();
        let first = own.next().unwrap();
        gossip.write_all(&Rpc::default().say(&room, first.bytes()).bytes()).await.unwrap();
        gossip.flush().await.unwrap();
        while observer.connection().heard() < first.bytes().len() {
            sleep(Duration::from_millis(10)).await;
        }
        let before = observer.connection().heard();
        for n in 0..FRAMES {
            let two = [old[n % old.len()].clone(), old[(n / old.len() + n) % old.len()].clone()];
            gossip.write_all(&Rpc::default().say(&room, &frame(&two)).bytes()).await.unwrap();
        }
        // Also try to have many old messages passed on with a new one.
        for new in own.by_ref().take(100) {
            let mut messages = old.clone();
            messages.push(new);
            gossip.write_all(&Rpc::default().say(&room, &frame(&messages)).bytes()).await.unwrap();
        }
        // Once one of these arrives, everything before it has been processed. There are several, because gossip may
        // lose some.
        for new in own {
            gossip.write_all(&Rpc::default().say(&room, new.bytes()).bytes()).await.unwrap();
            gossip.flush().await.unwrap();
            sleep(Duration::from_millis(20)).await;
        }
        ann.wait_text("news 200");
        let heard = observer.connection().heard() - before;
        assert!(heard < 256 * 1024, "{heard} bytes were passed on");
    });
    memory.peak_is_within(GROWTH);
    talk(&bob, &ann, "afterwards", 100);
    settle_with_holes(&[&ann, &bob]);
}
