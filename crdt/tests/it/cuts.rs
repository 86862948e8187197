//! Peers that answer a request for messages with a new message and many cuts, so that there is ever more to request.
//!
//! The *cuts* of a page are keys that divide the rest of a range into *pieces*, which the asker fetches one by one.

use std::{
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
    time::Duration,
};

use distchat_crdt::{
    Key, Keypair, Message, MessageId, Timestamp,
    index::Prefix,
    sync::{Blob, List, MAX_CUTS, Page, Request, Response, Summaries, Summary, Wanted},
};

use crate::{
    liars::{greeting_that_claims_more, talk, two_and_a_liar},
    world::START_MS,
};

const SECOND: Duration = Duration::from_secs(1);

fn first_key_at(time: Timestamp) -> Key {
    Key { time, id: MessageId([0; 32]) }
}

/// A page that says that the requested piece has no messages.
fn empty_page() -> Page {
    Page { done: 1, messages: Blob::default(), cuts: List::default(), lacks: Blob::default() }
}

/// A page with one message, which says that more remain between these boundaries.
fn unfinished_page(message: &Message, boundaries: Vec<Key>) -> Page {
    // The constructors named `cut` only truncate their argument to the protocol's limit.
    let messages = Blob::cut(message.bytes().to_vec());
    Page { done: 0, messages, cuts: List::cut(boundaries), lacks: Blob::default() }
}

/// Answers a request for a piece. The cuts leave nearly all of it in one piece, and divide the rest into tiny ones. A
/// tiny piece is said to be empty.
fn divided(wanted: &Wanted, new: &Message) -> Page {
    let Wanted::Range(range) = wanted else { unreachable!("a piece is a range") };
    let from = range.from.unwrap();
    let below = range.below.unwrap();
    let tiny = (1..MAX_CUTS as u64).rev().map(|n| first_key_at(Timestamp(from.time.0 + n)));
    let cuts: Vec<Key> = std::iter::once(below).chain(tiny).collect();
    if !cuts.is_sorted_by(|a, b| a > b) {
        return empty_page();
    }
    unfinished_page(new, cuts)
}

#[test]
fn pieces_do_not_pile_up() {
    let mut world = two_and_a_liar();
    let held_before = 300;
    let new_messages = 200;
    let mut trickle = talk(&Keypair::from_seed([96; 32]), new_messages).into_iter().peekable();
    let piece_count = Arc::new(AtomicUsize::new(0));
    let shared_piece_count = piece_count.clone();
    let mut hellos = 0;
    world.falsify = Some(Box::new(move |request, response| match (request, response) {
        (Request::Fetch(fetch), _) => {
            // After the last of these messages every piece is said to be empty, which shows how many there are.
            let Some(new) = trickle.peek() else {
                if hellos == 1 {
                    shared_piece_count.fetch_add(1, Ordering::Relaxed);
                }
                return Response::Page(empty_page());
            };
            let page = divided(&fetch.items[0], new);
            if !page.messages.is_empty() {
                trickle.next();
            }
            Response::Page(page)
        }
        (_, Response::Hello(greeting)) => {
            hellos += 1;
            greeting_that_claims_more(greeting)
        }
        (_, other) => other,
    }));
    world.connect(0, 2);
    world.run_for(SECOND * 10);
    assert_eq!(world.message_counts()[0], held_before + new_messages, "all the new messages are taken");
    let pieces = piece_count.load(Ordering::Relaxed);
    assert!((1..3 * MAX_CUTS).contains(&pieces), "{pieces} pieces");
}

#[test]
fn want_lists_do_not_pile_up() {
    let mut world = two_and_a_liar();
    let messages = talk(&Keypair::from_seed([98; 32]), 500);
    world.give(2, &messages);
    let max_ranges = Arc::new(AtomicUsize::new(0));
    let shared_max_ranges = max_ranges.clone();
    let mut trickle = messages.into_iter();
    world.falsify = Some(Box::new(move |request, response| match (request, response) {
        (Request::Nodes(_), Response::Nodes(nodes)) => {
            let made_up = Summary::Keys(Prefix::EMPTY, Blob::cut(vec![7; 6]));
            Response::Nodes(Summaries { done: nodes.done, summaries: List::cut(vec![made_up]) })
        }
        (Request::Fetch(fetch), _) => {
            let count = fetch.items.iter().filter(|item| matches!(item, Wanted::Range(_))).count();
            shared_max_ranges.fetch_max(count, Ordering::Relaxed);
            let new = trickle.next().unwrap();
            let cuts =
                (0..MAX_CUTS as u64).map(|n| first_key_at(Timestamp::from_millis(START_MS - 1000 * n))).collect();
            Response::Page(unfinished_page(&new, cuts))
        }
        (_, other) => other,
    }));
    world.connect(0, 2);
    world.run_for(SECOND);
    assert_eq!(max_ranges.load(Ordering::Relaxed), 1);
}
