//! A replica that catches up merges no message before a newer one, which may be its deletion.

use std::{collections::BTreeSet, time::Duration};

use distchat_crdt::{
    Key, Keypair, Message,
    sync::{Blob, List, MAX_PAGE, Page, Refusal, Request, Response},
};

use crate::{liars::talk, world::World};

const SECOND: Duration = Duration::from_secs(1);
/// 400 kbit/s, at which the history takes longer than a turn, and 80 Mbit/s.
const SLOW: Duration = Duration::from_micros(20);
const FAST: Duration = Duration::from_nanos(100);

fn history() -> Vec<Message> {
    talk(&Keypair::from_seed([70; 32]), 10_000)
}

/// Host 0 has a link of this speed, and is not connected yet. The others hold the history.
fn joiner_and(holders: usize, history: &[Message], byte_time: Duration) -> World {
    let mut world = World::new(1 + holders);
    world.hosts[0].byte_time = byte_time;
    for holder in 1..=holders {
        world.give(holder, history);
    }
    world
}

/// Runs until host 0 holds `wanted` of these messages. Fails if those that it holds are ever not the newest ones.
#[track_caller]
fn fetch_in_order(world: &mut World, missed: &[Message], wanted: usize, case: &str) {
    let mut unfetched: BTreeSet<Key> = missed.iter().map(Message::key).collect();
    let mut oldest_fetched = None;
    let mut checked = 0;
    let deadline = world.now(0).mono + SECOND * 100;
    loop {
        let stored = &world.hosts[0].stored;
        for key in stored[checked..].iter().map(Message::key) {
            if unfetched.remove(&key) {
                oldest_fetched = Some(key.min(oldest_fetched.unwrap_or(key)));
            }
        }
        checked = stored.len();
        let overtaken = oldest_fetched.map_or(0, |oldest| unfetched.range(oldest..).count());
        assert_eq!(overtaken, 0, "{case}: an older message has come first");
        if missed.len() - unfetched.len() >= wanted {
            return;
        }
        assert!(world.now(0).mono < deadline, "{case}: only {:?}", world.message_counts());
        world.run_for(Duration::from_millis(1));
    }
}

fn served(world: &World) -> usize {
    world.hosts.iter().map(|host| host.served).sum()
}

fn size(messages: &[Message]) -> usize {
    messages.iter().map(|message| message.bytes().len()).sum()
}

#[test]
fn history_is_merged_newest_first() {
    let history = history();
    for holders in [1, 3, 5] {
        for byte_time in [SLOW, FAST] {
            for (held_before, has_posted) in [(0, false), (0, true), (2000, false), (2000, true)] {
                let case = format!("{holders} holders, {byte_time:?} a byte, {held_before} held, posted: {has_posted}");
                let (held, missed) = history.split_at(held_before);
                let mut world = joiner_and(holders, &history, byte_time);
                world.give(0, held);
                if has_posted {
                    world.say(0, "anybody here?");
                }
                world.connect_all();
                fetch_in_order(&mut world, missed, missed.len(), &case);
                let percent = 100 * served(&world) / size(missed);
                println!("{case}: {percent}% served");
                assert!(percent <= 120, "{case}: {percent}% served");
                world.assert_no_offences();
            }
        }
    }
}

#[test]
fn own_messages_amid_the_missed_ones_do_not_break_the_order() {
    let history = history();
    let (held, missed) = history.split_at(2000);
    for holders in [1, 3] {
        for seconds_ago in [10, 100, 300, 3000] {
            let case = format!("{holders} holders, written {seconds_ago} s ago");
            let mut world = joiner_and(holders, &history, SLOW);
            world.give(0, held);
            world.give(0, &talk(&Keypair::from_seed([71; 32]), seconds_ago)[..3]);
            world.connect_all();
            fetch_in_order(&mut world, missed, missed.len(), &case);
        }
    }
}

#[test]
fn order_outlasts_the_loss_of_each_source() {
    let history = history();
    for order_of_losses in [[1, 2, 3], [3, 1, 2], [2, 3, 1]] {
        for held_before in [0, 2000] {
            let case = format!("losses {order_of_losses:?}, {held_before} held");
            let (held, missed) = history.split_at(held_before);
            let mut world = joiner_and(3, &history, SLOW);
            world.give(0, held);
            world.say(0, "anybody here?");
            world.connect_all();
            for (earlier_losses, source) in order_of_losses.into_iter().enumerate() {
                fetch_in_order(&mut world, missed, 1000 * (earlier_losses + 1), &case);
                world.cut(0, source);
            }
            world.run_for(SECOND);
            world.connect(0, 1);
            fetch_in_order(&mut world, missed, missed.len(), &case);
            world.assert_no_offences();
        }
    }
}

#[test]
fn history_is_offered_newest_first() {
    let history = history();
    let mut world = joiner_and(1, &history, Duration::ZERO);
    // Host 0 requests nothing.
    world.liars = vec![0];
    world.connect(0, 1);
    fetch_in_order(&mut world, &history, history.len(), "offers");
    assert_eq!(served(&world), 0);
}

/// The page of the old range waits for a long search, which finds only messages to offer.
#[test]
fn waiting_page_does_not_starve_the_search() {
    let history = talk(&Keypair::from_seed([70; 32]), 30_000);
    let (old, rest) = history.split_at(300);
    let mut peers_messages = old.to_vec();
    peers_messages.extend(rest.chunks(50).flat_map(|run| &run[1..]).cloned());
    let mut world = joiner_and(1, &peers_messages, SLOW);
    world.give(0, rest);
    // Host 1 requests nothing.
    world.liars = vec![1];
    world.connect(0, 1);
    world.run_until_equal(SECOND * 15);
}

#[test]
fn silent_helper_costs_only_time() {
    let history = history();
    let mut world = joiner_and(2, &history, FAST);
    world.liars = vec![2];
    world.liar_delay = SECOND * 600;
    world.connect(0, 1);
    world.connect(0, 2);
    let took = world.run_until_equal(SECOND * 25);
    assert!(took > SECOND * 10, "the silent one was never asked");
}

/// The liar never gets on with the newest piece, so that its pages of the other pieces are early. It may also end each
/// session before these are merged.
#[test]
fn early_pages_of_junk_are_charged_for() {
    let history = history();
    for answers_before_busy in [5, usize::MAX] {
        let known = history[history.len() - 1].bytes().to_vec();
        let mut newest_piece = None;
        let mut answers = 0;
        let mut world = joiner_and(1, &history, Duration::ZERO);
        world.liars = vec![1];
        world.falsify = Some(Box::new(move |request, response| {
            let Request::Fetch(fetch) = request else {
                newest_piece = None;
                answers = 0;
                return response;
            };
            answers += 1;
            if answers > answers_before_busy {
                return Response::Refused(Refusal::Busy);
            }
            let is_newest = *newest_piece.get_or_insert_with(|| fetch.items[0].clone()) == fetch.items[0];
            let messages = Blob::cut(known.repeat(if is_newest { 1 } else { 1000 }));
            Response::Page(Page { done: 0, messages, cuts: List::default(), lacks: Blob::default() })
        }));
        world.connect(0, 1);
        world.run_for(SECOND * 30);
        let served = served(&world);
        assert!((MAX_PAGE / 2..4 * MAX_PAGE).contains(&served), "busy after {answers_before_busy}: {served} bytes");
    }
}
