//! Replicas that exchange messages until they are equal.

mod erased;

use std::time::Duration;

use distchat_crdt::{
    Draft, Key, Keypair, Message, Signer, Timestamp, kind,
    sync::{Input, MAX_PAGE, Refusal, Request, Response},
};

use crate::world::{START_MS, Step, World, room_id};

const SECOND: Duration = Duration::from_secs(1);

/// A history of one author: a message every 10 ms before the start.
fn history(signer: &dyn Signer, count: u64, offset_ms: u64) -> Vec<Message> {
    history_of(signer, count, offset_ms, 60)
}

fn history_of(signer: &dyn Signer, count: u64, offset_ms: u64, length: usize) -> Vec<Message> {
    let mut messages: Vec<Message> = Vec::new();
    for seq in 0..count {
        let draft = Draft {
            room: room_id(),
            seq,
            time: Timestamp::from_millis(START_MS - 10 * (count - seq) + offset_ms),
            prev: messages.last().map(Message::key),
            seen: Vec::new(),
            kind: kind::TEXT,
            body: format!("{:<length$}", format!("message {seq} with some text")).into_bytes(),
        };
        messages.push(draft.sign(signer).unwrap());
    }
    messages
}

#[test]
fn post_reaches_every_replica() {
    let mut world = World::new(4);
    world.connect_all();
    world.run_for(SECOND);
    for n in 0..20 {
        world.say(n % 4, &format!("line {n}"));
    }
    world.run_until_equal(SECOND);
    assert_eq!(world.message_counts(), [20; 4]);
    world.run_for(SECOND * 10);
    world.assert_no_offences();
    assert!(world.hosts.iter().all(|host| host.stored.len() == 20 && host.replica.room().missing() == 0));
}

#[test]
fn post_reaches_every_replica_without_gossip() {
    let mut world = World::new(4);
    world.gossip = false;
    world.connect_all();
    for n in 0..20 {
        world.say(n % 4, &format!("line {n}"));
        world.run_for(SECOND / 10);
    }
    let took = world.run_until_equal(SECOND * 20);
    println!("took {took:?}");
    world.assert_no_offences();
}

#[test]
fn a_joiner_gets_everything_newest_first() {
    let mut world = World::new(2);
    let messages = history(&world.hosts[0].keys.clone(), 5000, 0);
    world.give(0, &messages);
    world.connect(0, 1);
    let mut first = 0;
    while first == 0 {
        world.run_for(Duration::from_millis(1));
        first = world.hosts[1].stored.len();
    }
    assert_eq!(world.hosts[1].stored.iter().map(Message::key).max(), messages.last().map(Message::key));
    assert!(first >= 60, "{first} messages at once fill a screen");
    world.run_for(Duration::from_millis(20));
    assert!(world.hosts[1].stored.len() >= 200, "more follow within a few round trips");
    world.run_until_equal(SECOND * 2);
    world.run_for(SECOND);
    assert_eq!(world.hosts[1].synced.last(), Some(&(5000, 0)));
    world.assert_no_offences();
}

/// A joiner, and three hosts that hold the same 10 MiB.
fn joiner_and_three() -> World {
    let mut world = World::new(4);
    let messages = history_of(&world.hosts[1].keys.clone(), 5000, 0, 2000);
    for full in 1..4 {
        world.give(full, &messages);
    }
    for full in 1..4 {
        world.connect(0, full);
    }
    world
}

#[test]
fn joiner_fetches_from_all_holders() {
    let mut world = joiner_and_three();
    world.run_until_equal(SECOND * 5);
    let served: Vec<usize> = world.hosts.iter().map(|host| host.served).collect();
    assert!(served[1..].iter().all(|bytes| *bytes > 1_000_000), "{served:?}");
    assert!(served.iter().sum::<usize>() < 11_500_000, "hardly anything was sent twice: {served:?}");
    assert!(world.hosts[0].most_in_flight <= 6 * MAX_PAGE, "{} bytes in flight", world.hosts[0].most_in_flight);
    world.run_for(SECOND * 3);
    let told: u64 = world.hosts[0].synced.iter().map(|(received, _)| received).sum();
    assert_eq!(told, 5000, "people are told of what helpers brought, too");
    world.assert_no_offences();
}

#[test]
fn source_of_a_fetch_does_not_offer_the_same_messages() {
    for joiner in [0, 1] {
        let mut world = World::new(2);
        let messages = history_of(&world.hosts[1].keys.clone(), 5000, 0, 2000);
        world.give(1 - joiner, &messages);
        // Slow reads, so that the transfer takes several rounds.
        world.read_time = SECOND * 2 / 3;
        world.connect(0, 1);
        world.run_until_equal(SECOND * 20);
        let offered: Vec<usize> = world.hosts.iter().map(|host| host.offered).collect();
        assert_eq!(offered, [0; 2], "host {joiner} joined");
        world.assert_no_offences();
    }
}

/// Posts a message and wants a receipt for it. A peer that lacks it is then greeted again at once.
fn send(world: &mut World, host: usize) {
    world.say(host, "anybody here?");
    world.run_for(SECOND / 100);
    world.input(host, Input::WatchReceipts { of: Vec::new() });
}

/// Lets a joiner catch up with a source, while one of the first events is late. Returns how many bytes the source sent.
fn sent_despite_late_event(joiner: usize, held: [&[Message]; 2], late_event: usize, delay: Duration) -> usize {
    let source = 1 - joiner;
    let [of_joiner, of_source] = held;
    let mut world = World::new(2);
    world.give(joiner, of_joiner);
    world.give(source, of_source);
    send(&mut world, source);
    world.read_time = SECOND / 4;

    world.connect(0, 1);
    for _ in 0..late_event {
        world.step(Step::Happen(world.pending()[0]));
    }
    let next = world.pending()[0];
    if world.may_be_lost(next) {
        world.delay(next, delay);
    }
    world.run_until_equal(SECOND * 8);
    world.run_for(SECOND * 3);
    assert!(world.hosts.iter().any(|host| !host.synced.is_empty()), "each side waits for the other");
    world.assert_no_offences();
    world.hosts[source].served + world.hosts[source].offered
}

#[test]
fn source_stops_offering_once_a_late_joiner_fetches() {
    let of_source = history_of(&Keypair::from_seed([8; 32]), 1000, 0, 1000);
    let history_bytes: usize = of_source.iter().map(|message| message.bytes().len()).sum();
    // The first 50 of these are older than the source's history, and take several pages.
    let older = history_of(&Keypair::from_seed([9; 32]), 1050, 0, 1000);
    // The offers in flight come twice. This network has no rate limit, so their window grows quickly during a long delay.
    let limits = [(SECOND / 10, history_bytes / 5), (SECOND * 3 / 2, history_bytes * 2 / 5)];
    for (delay, limit) in limits {
        for backlog in [0, 1, 50] {
            for joiner in [0, 1] {
                for late_event in 0..12 {
                    println!("host {joiner} joins with {backlog} messages, and event {late_event} is {delay:?} late");
                    let sent = sent_despite_late_event(joiner, [&older[..backlog], &of_source], late_event, delay);
                    let repeated = sent.saturating_sub(history_bytes);
                    assert!(repeated < limit, "{repeated} bytes came twice");
                }
            }
        }
    }
}

#[test]
fn joiner_that_fetches_elsewhere_gets_a_short_visitors_message() {
    let [joiner, source, visitor] = [0, 1, 2];
    let mut world = World::new(3);
    let messages = history_of(&world.hosts[source].keys.clone(), 2000, 0, 1000);
    world.give(source, &messages);
    world.give(visitor, &messages);
    world.read_time = SECOND / 2;
    world.connect(joiner, source);
    world.run_for(SECOND * 3 / 4);

    send(&mut world, visitor);
    world.connect(joiner, visitor);
    world.run_for(SECOND * 3 / 2);
    assert!(world.message_counts()[joiner] < 2000, "the joiner is still catching up");
    assert_eq!(world.hosts[visitor].receipts.len(), 1);
    world.assert_no_offences();
}

#[test]
#[ignore = "slow"]
fn joiner_is_hardly_offered_what_it_fetches_elsewhere() {
    for joiner in [0, 6] {
        let mut world = World::new(7);
        let messages = history_of(&world.hosts[1].keys.clone(), 20_000, 0, 2000);
        let full: Vec<usize> = (0..7).filter(|host| *host != joiner).collect();
        for host in &full {
            world.give(*host, &messages);
        }
        // Slow reads, so that the transfer takes several rounds. Meanwhile three of the six are not asked for anything.
        world.read_time = SECOND * 2 / 5;
        for host in &full {
            world.connect(joiner, *host);
        }
        world.run_until_equal(SECOND * 60);
        let offered: Vec<usize> = world.hosts.iter().map(|host| host.offered).collect();
        // It takes one page to find out that the joiner already gets the messages from others.
        assert!(offered.iter().all(|bytes| *bytes <= MAX_PAGE), "host {joiner} joined: {offered:?}");
        world.assert_no_offences();
    }
}

#[test]
#[ignore = "slow"]
fn transfer_survives_the_death_of_its_sources() {
    for dies in 1..4 {
        let mut world = joiner_and_three();
        while world.hosts[0].stored.len() < 1000 {
            world.run_for(Duration::from_millis(1));
        }
        for other in (0..4).filter(|other| *other != dies) {
            world.cut(dies, other);
        }
        while world.hosts[0].stored.len() < 5000 {
            world.run_for(SECOND);
            assert!(world.now(0).mono < SECOND * 30, "{:?}", world.message_counts());
        }
        world.run_for(SECOND * 3);
        let told: u64 = world.hosts[0].synced.iter().map(|(received, _)| received).sum();
        // Host 1 leads the transfer, and the others help.
        assert!(dies == 1 || told == 5000, "{told} without {dies}: people are told of what a lost helper brought, too");
        world.assert_no_offences();
    }
}

#[test]
fn idle_leader_takes_over_from_a_helper_that_has_left_the_room() {
    let mut world = joiner_and_three();
    // Host 3 leaves when it is asked to help. Its refusal arrives after the others have delivered their shares.
    world.liars = vec![3];
    world.liar_delay = SECOND / 2;
    let mut has_left = false;
    world.falsify = Some(Box::new(move |request: &Request, response: Response| {
        has_left |= matches!(request, Request::Fetch(_));
        if has_left { Response::Refused(Refusal::Unknown) } else { response }
    }));
    world.run_until_equal(SECOND * 2);
    world.assert_no_offences();
}

#[test]
fn peer_is_not_blamed_for_messages_that_others_delivered_first() {
    // If the asker holds a newer message of its own, it gets no tail, and has to compare regions.
    for own in [0, 1] {
        let mut world = World::new(2);
        let messages = history_of(&world.hosts[1].keys.clone(), 5000, 0, 2000);
        world.give(1, &messages);
        let newest = history(&world.hosts[0].keys.clone(), own, 0);
        world.give(0, &newest);
        // This host is slow, and requests nothing itself.
        world.liars = vec![1];
        world.liar_delay = SECOND * 10;
        world.connect(0, 1);
        world.run_for(SECOND * 5);
        // Another source quickly delivers most of the messages.
        world.give(0, &messages[100..]);
        // The pages of so slow a peer are short.
        world.run_for(SECOND * 600);
        assert_eq!(world.message_counts()[0], 5000 + own);
        world.assert_no_offences();
    }
}

#[test]
fn slow_peer_is_not_blamed_for_messages_that_others_delivered_first() {
    let mut world = World::new(2);
    let messages = history_of(&world.hosts[1].keys.clone(), 400, 0, 16_000);
    for message in &messages {
        world.give(1, std::slice::from_ref(message));
    }
    // This host is slow, requests nothing itself, and sends a tenth of a piece at a time.
    world.liars = vec![1];
    world.liar_delay = SECOND / 5;
    world.connect(0, 1);
    let asker = world.hosts[0].peer.clone();
    world.hosts[1].replica.limit_answers(&asker, 100_000);
    world.run_for(SECOND / 10);
    // Another source quickly delivers most of the messages.
    for run in messages[10..].chunks(3) {
        world.give(0, run);
    }
    world.run_for(SECOND * 25);
    assert_eq!(world.message_counts()[0], 400);
}

#[test]
fn a_tail_takes_one_round_trip() {
    let mut world = World::new(2);
    let messages = history(&world.hosts[0].keys.clone(), 1010, 0);
    world.give(0, &messages);
    world.give(1, &messages[..1000]);
    world.connect(0, 1);
    let took = world.run_until_equal(SECOND);
    assert!(took < Duration::from_millis(20), "{took:?}");
    world.run_for(SECOND * 3);
    let messages: usize = messages[1000..].iter().map(|message| message.bytes().len()).sum();
    println!("tail of 10: {} bytes besides the messages, {} requests", world.bytes - messages, world.requests);
    world.assert_no_offences();
}

#[test]
fn differences_anywhere_are_found_and_mended_both_ways() {
    let mut world = World::new(2);
    let [a, b] = [0, 1].map(|n| history(&world.hosts[n].keys.clone(), 3000, 3 + n as u64));
    // Host 0 lacks every 50th message of `a`, host 1 every 70th of `b`. Where the successor is missing, a message is
    // accepted by its own signature.
    let without = |messages: &[Message], every: usize| -> Vec<Message> {
        messages.iter().enumerate().filter(|(n, _)| n % every != 0).map(|(_, message)| message.clone()).collect()
    };
    world.give(0, &without(&a, 50));
    world.give(0, &b);
    world.give(1, &a);
    world.give(1, &without(&b, 70));
    world.connect(0, 1);
    world.run_until_equal(SECOND * 3);
    world.run_for(SECOND * 3);
    assert_eq!(world.message_counts(), [6000; 2]);
    assert_eq!(world.hosts[0].replica.room().missing(), 0);
    world.assert_no_offences();
}

#[test]
fn only_missing_messages_are_offered() {
    for every in [5, 20, 60, 150, 400] {
        let mut world = World::new(2);
        let [a, b] = [0, 1].map(|n| history_of(&world.hosts[n].keys.clone(), 2500, 5 * n as u64, 2000));
        // Few messages here and many there, long enough to fill several pages.
        let some = |messages: &[Message]| messages.iter().step_by(every).cloned().collect::<Vec<_>>();
        world.give(0, &some(&a));
        world.give(0, &some(&b));
        world.give(1, &b);
        world.connect(0, 1);
        world.run_until_equal(SECOND * 10);
        let lacking: usize = some(&a).iter().map(|message| message.bytes().len()).sum();
        assert_eq!(world.hosts[0].offered, lacking, "one in {every}");
        assert_eq!(world.hosts[1].offered, 0, "one in {every}");
        world.assert_no_offences();
    }
}

#[test]
fn one_session_mends_both_ways() {
    let mut world = World::new(2);
    let [a, b] = [0, 1].map(|n| history(&world.hosts[n].keys.clone(), 500, 3 + n as u64));
    world.give(0, &a);
    world.give(1, &b);
    world.connect(0, 1);
    world.run_until_equal(SECOND * 3);
    world.run_for(SECOND * 5);
    let exchanges: Vec<(u64, u64)> =
        world.hosts.iter().flat_map(|host| host.synced.clone()).filter(|counts| *counts != (0, 0)).collect();
    assert_eq!(exchanges, [(500, 500)]);
}

/// Two replicas have just met. Future-dated messages, which no session covers yet, must not make each wait for the other.
#[test]
fn one_of_two_begins_though_both_hold_future_dated_messages() {
    let mut world = World::new(2);
    let ahead = history(&Keypair::from_seed([90; 32]), 5, 24 * 3_600_000);
    for n in [0, 1] {
        let keys = world.hosts[n].keys.clone();
        world.give(n, &history(&keys, 500, 3 + n as u64));
        world.give(n, &ahead);
    }
    world.connect(0, 1);
    let took = world.run_until_equal(SECOND * 3);
    assert!(took < SECOND / 2, "{took:?}");
    world.assert_no_offences();
}

/// Monotonic time includes the time asleep, so all deadlines may have passed at once when the computers wake up.
#[test]
#[ignore = "slow"]
fn replicas_become_equal_soon_after_sleep() {
    let [ana, bob] = [90, 91].map(|seed| Keypair::from_seed([seed; 32]));
    let both_lack_some = [history(&ana, 500, 3), history(&bob, 500, 4)];
    let one_lacks_all = [history_of(&ana, 1000, 0, 2000), Vec::new()];
    for held in [both_lack_some, one_lacks_all] {
        for asleep in [17, 8 * 3600] {
            for after in 0..30 {
                let mut world = World::new(2);
                world.give(0, &held[0]);
                world.give(1, &held[1]);
                world.connect(0, 1);
                world.run_for(Duration::from_millis(after));
                world.sleep(SECOND * asleep);
                let took = world.run_until_equal(SECOND * 90);
                assert!(took < SECOND * 5, "{took:?} after {asleep} s of sleep that began after {after} ms");
                world.assert_no_offences();
            }
        }
    }
}

#[test]
fn referenced_messages_are_fetched_at_once() {
    let mut world = World::new(2);
    world.connect(0, 1);
    world.run_for(SECOND * 5);
    world.gossip = false;
    world.say(0, "what gossip loses");
    world.run_for(Duration::from_millis(10));
    world.gossip = true;
    world.say(0, "what refers to it");
    // This is sooner than a round would find it.
    world.run_until_equal(SECOND);
    assert_eq!(world.message_counts(), [2; 2]);
    world.assert_no_offences();
}

#[test]
fn a_partition_heals() {
    let mut world = World::new(5);
    world.connect_all();
    world.run_for(SECOND);
    for (a, b) in [(0, 2), (0, 3), (0, 4), (1, 2), (1, 3), (1, 4)] {
        world.cut(a, b);
    }
    for n in 0..500 {
        world.say(n % 5, &format!("line {n} in a partition"));
        world.run_for(Duration::from_millis(7));
    }
    assert!(!world.all_equal());
    world.connect_all();
    let took = world.run_until_equal(SECOND * 10);
    println!("healed in {took:?}");
    assert_eq!(world.message_counts(), [500; 5]);
    world.assert_no_offences();
}

#[test]
fn equal_replicas_spend_little() {
    let mut world = World::new(2);
    let messages = history(&world.hosts[0].keys.clone(), 2000, 0);
    world.give(0, &messages);
    world.give(1, &messages);
    world.connect(0, 1);
    world.run_for(SECOND);
    world.bytes = 0;
    world.requests = 0;
    world.run_for(SECOND * 300);
    assert!(world.requests > 10);
    println!("{} bytes a hello and its answer", world.bytes / world.requests);
    assert!(world.bytes / world.requests < 200);
    world.assert_no_offences();
}

#[test]
fn one_missing_message_in_the_middle_costs_little() {
    let mut world = World::new(2);
    let messages = history(&world.hosts[0].keys.clone(), 20_000, 0);
    let without: Vec<Message> =
        messages.iter().enumerate().filter(|(n, _)| *n != 9999).map(|(_, message)| message.clone()).collect();
    world.give(0, &messages);
    world.give(1, &without);
    world.connect(0, 1);
    world.run_until_equal(SECOND * 3);
    world.run_for(SECOND * 4);
    println!("one missing of 20,000: {} bytes in {} requests", world.bytes, world.requests);
    world.assert_no_offences();
}

#[test]
fn clocks_a_year_apart_keep_causal_order() {
    let year = 365 * 24 * 3600 * 1000;
    let mut world = World::new(2);
    world.hosts[1].clock_ms = year;
    world.connect(0, 1);
    world.run_for(SECOND);
    for n in 0..10 {
        world.say(n % 2, &format!("line {n}"));
        world.run_until_equal(SECOND);
        world.run_for(Duration::from_millis(20));
    }
    let texts: Vec<(Key, String)> = world.hosts[0]
        .stored
        .iter()
        .map(|message| (message.key(), String::from_utf8_lossy(message.body()).into_owned()))
        .collect();
    let mut sorted = texts.clone();
    sorted.sort();
    assert_eq!(texts, sorted, "the order of the transcript is the order of the talk");
    assert_eq!(texts.len(), 10);
}

#[test]
fn message_from_a_wrong_clock_does_not_advance_room_time() {
    let year = 365 * 24 * 3600 * 1000;
    let mut world = World::new(4);
    world.hosts[0].clock_ms = year;
    world.say(0, "from 2027");
    world.run_for(SECOND);
    world.hosts[0].clock_ms = 0;
    world.connect_all();
    world.run_until_equal(SECOND * 10);
    world.run_for(SECOND * 5);
    for n in 0..8 {
        world.say(n % 4, &format!("line {n}"));
        world.run_for(SECOND / 10);
    }
    world.run_until_equal(SECOND * 5);
    let horizon = Timestamp::from_millis(START_MS + 3_600_000);
    let ahead = world.hosts[2].stored.iter().filter(|message| message.time() > horizon).count();
    assert_eq!((ahead, world.message_counts()[2]), (1, 9));
    world.assert_no_offences();
}

#[test]
fn one_key_on_two_machines_makes_two_branches_that_converge() {
    let mut world = World::new(1);
    let twin = world.add_host_of(0);
    let third = world.add_host();
    for n in 0..5 {
        world.say(0, &format!("here {n}"));
        world.say(twin, &format!("there {n}"));
    }
    world.connect_all();
    world.run_until_equal(SECOND * 5);
    assert_eq!(world.message_counts(), [10; 3]);
    for host in &world.hosts {
        let (_, log) = host.replica.room().authors().iter().next().unwrap();
        assert!(log.is_forked());
    }
    world.say(0, "one more");
    world.say(twin, "and one");
    world.run_until_equal(SECOND * 5);
    assert_eq!(world.message_counts()[third], 12);
    world.assert_no_offences();
}

#[test]
fn stale_read_is_not_given_to_the_next_session() {
    let mut world = World::new(2);
    let [a, b] = [0, 1].map(|n| history(&world.hosts[n].keys.clone(), 2000, 3 + n as u64));
    world.give(0, &a);
    world.give(1, &b);
    // The disk is slow, and the connection breaks and returns before anything has been read.
    world.read_time = Duration::from_millis(50);
    world.connect(0, 1);
    for _ in 0..20 {
        world.run_for(Duration::from_millis(35));
        world.cut(0, 1);
        world.connect(0, 1);
    }
    world.run_until_equal(SECOND * 20);
    world.run_for(SECOND * 5);
    assert_eq!(world.message_counts(), [4000; 2]);
    world.assert_no_offences();
}

#[test]
fn answer_to_a_crashed_task_is_no_offence() {
    let mut world = World::new(3);
    let histories = [0, 1, 2].map(|n| history(&world.hosts[n].keys.clone(), 800, 3 + n as u64));
    for (n, messages) in histories.iter().enumerate() {
        world.give(n, messages);
    }
    world.connect_all();
    for n in 0..60 {
        world.run_for(Duration::from_micros(2500));
        world.restart(n % 3);
    }
    world.run_until_equal(SECOND * 20);
    world.run_for(SECOND * 5);
    assert_eq!(world.message_counts(), [2400; 3]);
    world.assert_no_offences();
}

#[test]
fn settled_replicas_ask_twice_a_minute() {
    let mut world = World::new(12);
    world.connect_all();
    world.say(0, "the only line here");
    world.run_for(SECOND * 90);
    world.requests = 0;
    world.run_for(SECOND * 300);
    // One hello every 30 s from each host. More than a few others would mean that the rounds never settle.
    let hellos = world.requests;
    assert!((100..140).contains(&hellos), "{hellos} requests in five minutes");
}
