//! Peers that answer a request for messages with a new message and many cuts, so that there is ever more to request.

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

fn at(time: Timestamp) -> Key {
    Key { time, id: MessageId([0; 32]) }
}

/// Answers a request for a piece. The cuts leave nearly all of it in one piece, and divide the rest into tiny ones. A
/// tiny piece is said to be empty.
fn divided(wanted: &Wanted, new: &Message) -> Page {
    let Wanted::Range(range) = wanted else { unreachable!("a piece is a range") };
    let from = range.from.unwrap();
    let below = range.below.unwrap();
    let tiny = (1..MAX_CUTS as u64).rev().map(|n| at(Timestamp(from.time.0 + n)));
    let cuts: Vec<Key> = std::iter::once(below).chain(tiny).collect();
    if !cuts.is_sorted_by(|a, b| a > b) {
        return Page { done: 1, messages: Blob::default(), cuts: List::default(), lacks: Blob::default() };
    }
    Page { done: 0, messages: Blob::cut(new.bytes().to_vec()), cuts: List::cut(cuts), lacks: Blob::default() }
}

#[test]
fn pieces_do_not_pile_up() {
    let mut world = two_and_a_liar();
    let mut trickle = talk(&Keypair::from_seed([96; 32]), 200).into_iter().peekable();
    let asked = Arc::new(AtomicUsize::new(0));
    let pieces = asked.clone();
    let mut hellos = 0;
    world.falsify = Some(Box::new(move |request, response| match (request, response) {
        (Request::Fetch(fetch), _) => {
            // After the last of these messages every piece is said to be empty, which shows how many there are.
            let Some(new) = trickle.peek() else {
                if hellos == 1 {
                    pieces.fetch_add(1, Ordering::Relaxed);
                }
                return Response::Page(Page {
                    done: 1,
                    messages: Blob::default(),
                    cuts: List::default(),
                    lacks: Blob::default(),
                });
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
    assert_eq!(world.message_counts()[0], 500, "all the new messages are taken");
    let pieces = asked.load(Ordering::Relaxed);
    assert!((1..3 * MAX_CUTS).contains(&pieces), "{pieces} pieces");
}

#[test]
fn want_lists_do_not_pile_up() {
    let mut world = two_and_a_liar();
    let messages = talk(&Keypair::from_seed([98; 32]), 500);
    world.give(2, &messages);
    let most = Arc::new(AtomicUsize::new(0));
    let ranges = most.clone();
    let mut trickle = messages.into_iter();
    world.falsify = Some(Box::new(move |request, response| match (request, response) {
        (Request::Nodes(_), Response::Nodes(nodes)) => {
            let made_up = Summary::Keys(Prefix::EMPTY, Blob::cut(vec![7; 6]));
            Response::Nodes(Summaries { done: nodes.done, summaries: List::cut(vec![made_up]) })
        }
        (Request::Fetch(fetch), _) => {
            let count = fetch.items.iter().filter(|item| matches!(item, Wanted::Range(_))).count();
            ranges.fetch_max(count, Ordering::Relaxed);
            let messages = Blob::cut(trickle.next().unwrap().bytes().to_vec());
            let cuts = (0..MAX_CUTS as u64).map(|n| at(Timestamp::from_millis(START_MS - 1000 * n))).collect();
            Response::Page(Page { done: 0, messages, cuts: List::cut(cuts), lacks: Blob::default() })
        }
        (_, other) => other,
    }));
    world.connect(0, 2);
    world.run_for(SECOND);
    assert_eq!(most.load(Ordering::Relaxed), 1);
}
