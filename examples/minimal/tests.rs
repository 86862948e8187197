//! The laws that make the history a CRDT, checked on random histories, and the supervisor's two rules.

use proptest::{collection::vec, prelude::*};

use crate::{
    history::{History, Message, MessageId},
    room::{Command, Room},
    supervisor::supervise,
};

/// Draws from only 32 messages, so that two histories often overlap.
fn any_message() -> impl Strategy<Value = Message> {
    (0..8_u64, 0..4_u64).prop_map(|(clock, tie_breaker)| Message {
        id: MessageId { clock, tie_breaker },
        author: format!("author {tie_breaker}"),
        text: format!("text {clock}"),
    })
}

fn any_history() -> impl Strategy<Value = History> {
    vec(any_message(), 0..20).prop_map(|messages| {
        let mut history = History::default();
        history.merge(messages);
        history
    })
}

fn merged(left: &History, right: &History) -> History {
    let mut union = left.clone();
    union.merge(right.messages());
    union
}

/// One round of anti-entropy, without a network.
fn pull(asker: &mut History, peer: &History, limit: usize) {
    let missing = peer.missing_from(&asker.summary(), limit);
    asker.merge(missing);
}

proptest! {
    #[test]
    fn merge_is_commutative(a in any_history(), b in any_history()) {
        prop_assert_eq!(merged(&a, &b), merged(&b, &a));
    }

    #[test]
    fn merge_is_associative(a in any_history(), b in any_history(), c in any_history()) {
        let left_first = merged(&merged(&a, &b), &c);
        let right_first = merged(&a, &merged(&b, &c));
        prop_assert_eq!(left_first, right_first);
    }

    #[test]
    fn merge_is_idempotent(history in any_history()) {
        prop_assert_eq!(merged(&history, &history), history);
    }

    #[test]
    fn new_message_follows_all_that_its_author_has_seen(mut history in any_history()) {
        let mut expected = history.messages();
        let message = history.post("ann".to_owned(), "hello".to_owned());
        expected.push(message);
        prop_assert_eq!(history.messages(), expected);
    }

    #[test]
    fn ring_of_three_converges_in_two_rounds(mut a in any_history(), mut b in any_history(), mut c in any_history()) {
        let everything = merged(&merged(&a, &b), &c);
        for _round in 0..2 {
            pull(&mut a, &b, usize::MAX);
            pull(&mut b, &c, usize::MAX);
            pull(&mut c, &a, usize::MAX);
        }
        for history in [a, b, c] {
            prop_assert_eq!(&history, &everything);
        }
    }

    #[test]
    fn short_answers_only_take_more_rounds(peer in any_history(), limit in 1..5_usize) {
        let mut newcomer = History::default();
        let rounds = peer.messages().len().div_ceil(limit);
        for _round in 0..rounds {
            pull(&mut newcomer, &peer, limit);
        }
        prop_assert_eq!(newcomer, peer);
    }
}

#[tokio::test]
async fn crashed_room_restarts_empty_behind_the_same_handle() {
    let (room, mailbox) = Room::with_mailbox();
    tokio::spawn(supervise(mailbox));
    let author = "ann".to_owned();
    let text = "hello".to_owned();
    room.call(|reply| Command::Post { author, text, reply }).await.unwrap();

    room.cast(Command::Crash).await.unwrap();

    let summary = room.call(|reply| Command::Summarize { reply }).await.unwrap();
    assert!(summary.is_empty());
}

#[tokio::test]
async fn supervisor_gives_up_at_the_fourth_crash() {
    let (room, mailbox) = Room::with_mailbox();
    for _crash in 0..4 {
        room.cast(Command::Crash).await.unwrap();
    }

    let error = supervise(mailbox).await.unwrap_err();

    assert_eq!(error.to_string(), "the room crashed 4 times within 5s");
}
