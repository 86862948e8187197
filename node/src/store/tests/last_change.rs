//! The last transaction in the log may have been damaged after it was complete. SQLite drops it. What is still intact in
//! it is kept.

use std::sync::Arc;

use distchat_crdt::{Room, Zip215, clock::Clocks, kind};

use super::{
    damage::{FRAME, LOG_HEADER, ME, history, killed, last_transaction, state, talk, with_log},
    rolled_back::{go_on, over},
    *,
};
use crate::store::repair::salvage::log::LogState;

/// How many messages the last transaction has.
const MANY: u64 = 25;

/// A conversation that ends with many messages of this author in one commit.
fn commits(author: u8) -> (Room, Vec<Commit>) {
    let (mut whole, mut commits) = talk(12);
    let now = distchat_crdt::clock::Now { wall_ms: 1_700_000_100_000, ..Default::default() };
    let clock = Clocks::default().read(now);
    let lines = (0..MANY).map(|n| (kind::TEXT, format!("{n} {}", "and on ".repeat(100)).into_bytes())).collect();
    commits.push(if author == ME {
        whole.say(&keypair(ME), &clock, lines).0
    } else {
        let mut other = Room::new(whole.id(), keypair(author).author(), Arc::new(Zip215::new([5; 32])));
        whole.merge(other.say(&keypair(author), &clock, lines).0.messages).commit
    });
    (whole, commits)
}

#[tokio::test]
async fn a_changed_byte_of_the_last_transaction_costs_one_message_at_most() {
    for author in [ME, 2] {
        let (whole, commits) = commits(author);
        let (_temp, path, log) = killed(&commits).await;
        let frames = (log.len() - LOG_HEADER) / FRAME;
        let last = last_transaction(&log);
        assert!(frames - last > 4, "it has several pages");
        for frame in last..frames {
            for byte in [20, 24 + 3, 24 + 3500] {
                let mut changed = log.clone();
                changed[LOG_HEADER + frame * FRAME + byte] ^= 4;
                let (held, told) = with_log(&path, &changed).await;
                let lost = whole.index().len() - held.len();
                assert!(lost <= 1, "{lost} are lost by byte {byte} of page {frame}, of {last}..{frames}");
                assert!(matches!(&told[..], [told] if told.contains("was not written completely")), "{told:?}");
            }
        }
    }
}

/// If the damage is where the transaction begins, SQLite drops the one before it as well.
#[tokio::test]
async fn damage_between_two_pages_costs_one_message_at_most() {
    let (whole, commits) = commits(2);
    let (_temp, path, log) = killed(&commits).await;
    let last = last_transaction(&log);
    for page in [last, last + 2] {
        let mut log = log.clone();
        let begin = LOG_HEADER + page * FRAME;
        log[begin - 100..begin + 24].fill(0x5a);
        assert!(matches!(state(&log), LogState::Doubtful { in_one_place: true, .. }), "{:?}", state(&log));
        let (held, _) = with_log(&path, &log).await;
        let lost = whole.index().len() - held.len();
        assert!(lost <= 1, "{lost} are lost before page {page}, of {last}..");
    }
}

/// If pages are torn all over the transaction, the power has failed, and nobody was told that it was complete. A part of
/// the own messages would leave gaps that nobody can fill.
#[tokio::test]
async fn a_transaction_that_was_never_complete_is_dropped() {
    let (whole, commits) = commits(ME);
    let (_temp, path, mut log) = killed(&commits).await;
    let frames = (log.len() - LOG_HEADER) / FRAME;
    let last = last_transaction(&log);
    for frame in [last, frames - 1] {
        log[LOG_HEADER + frame * FRAME + 1024..][..512].fill(0x5a);
    }
    let (held, told) = with_log(&path, &log).await;
    assert_eq!(held.len(), whole.index().len() - MANY);
    assert!(matches!(&told[..], [told] if told.contains("was not written completely")), "{told:?}");
}

/// A transaction was rolled back because the disk failed, and its author has written other messages since. The refused
/// ones would be the other branch of a fork.
#[tokio::test]
async fn refused_messages_stay_away_if_others_were_written_in_their_place() {
    let (_, commits) = talk(1);
    let (_temp, path) = history(&commits).await;
    let lines = |author: u8, time: u64, length: usize| -> Vec<Message> {
        (1..61).map(|n| message(author, n, time + n, 0, &vec![b'x'; length])).collect()
    };
    let own = lines(ME, 2000, 1500);
    let other = lines(2, 3000, 1500);
    let instead = lines(ME, 4000, 10);
    let begun = go_on(&path, &[], &[], "CREATE TABLE first (x)").await;
    let refused = go_on(&path, &begun, &[&[&own[..], &other].concat()], "").await;
    for instead in [&instead[..], &instead[..1]] {
        let log = over(&go_on(&path, &begun, &[instead], "").await, &refused);
        assert!(matches!(state(&log), LogState::Doubtful { in_one_place: true, .. }), "{:?}", state(&log));
        let (held, _) = with_log(&path, &log).await;
        let held = |messages: &[Message]| messages.iter().filter(|message| held.contains(&message.key())).count();
        assert_eq!((held(&own), held(instead)), (0, instead.len()));
        assert!(held(&other) > 20, "those of others do no harm");
    }
}
