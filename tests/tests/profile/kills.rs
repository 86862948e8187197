//! Programs killed at random moments, while they start and under load. Nothing acknowledged is lost, every start finds
//! an intact history, and all hold the same messages in the end.

use std::{collections::BTreeSet, fs, thread, time::Duration};

use distchat_tests::{
    Chat, Machine, PATIENCE,
    converge::{converged, reported},
    helpers::random::Random,
};

/// How many lines are written between two kills.
const LINES: usize = 20;
/// How long after a start a kill comes at the latest. Some come before the store is open, some long after.
const LATEST: Duration = Duration::from_millis(400);

/// Kills one of two chats `times` times. About every other time it comes back alone, so that no peer can give back what
/// it should have had on disk. Checks everything after every `check_every` kills.
fn kill_repeatedly(times: usize, check_every: usize) {
    let machine = Machine::loopback();
    let mut random = Random::seeded();
    let mut chats = ["ann", "bob"].map(|name| machine.chat(name).start());
    for kill in 1..=times {
        let victim = random.below(2);
        for (writer, chat) in chats.iter().enumerate() {
            for line in 0..LINES {
                chat.say(&format!("{writer} before kill {kill}, line {line}"));
            }
        }
        thread::sleep(Duration::from_micros(random.below(LATEST.as_micros() as usize) as u64));
        let complaint = chats[victim].stderr().into_iter().find(|line| line.starts_with("distchat: "));
        assert_eq!(complaint, None, "it ended by itself before kill {kill}");
        if random.below(2) == 0 {
            chats[victim].begin_again();
        } else {
            chats[1 - victim].kill9();
            chats[victim].restart();
            assert_keeps_reported(&chats[victim]);
            chats[1 - victim].begin_again();
        }
        if kill % check_every == 0 {
            assert_intact(&chats);
        }
    }
    assert_intact(&chats);
    let acknowledged = reported(&chats).len();
    eprintln!("{acknowledged} messages were acknowledged");
    assert!(acknowledged > times * LINES / 2, "hardly anything was: {acknowledged}");
    for mut chat in chats {
        chat.stop();
        let judged = chat.launch().clone().options(["verify"]).run(b"");
        assert_eq!(judged.code, Some(0), "{judged:?}");
    }
}

/// Checks that the chat still has the last messages that it reported as stored, though no peer is there. The messages
/// of five rounds are enough, because a chat hardly ever goes longer without being killed.
fn assert_keeps_reported(chat: &Chat) {
    let newest = chat.ask(&format!("/history {}", 20 * LINES), "history");
    let held: BTreeSet<_> =
        newest["messages"].as_array().unwrap().iter().map(|message| message["id"].as_str()).collect();
    let lost = chat.reported().into_iter().rev().take(5 * LINES).find(|message| !held.contains(&Some(&*message.id)));
    assert!(lost.is_none(), "reported as stored, and gone: {lost:?}");
}

/// Checks that both have everything that either has ever reported as stored, and that neither had to repair anything.
fn assert_intact(chats: &[Chat; 2]) {
    for chat in chats {
        chat.ready("author");
    }
    converged(&chats.each_ref(), &reported(chats), 2 * PATIENCE);
    for chat in chats {
        let wrong = |code: &str| code.starts_with("history-") || code == "forked";
        let mended = chat.all_events().into_iter().find(|event| event["code"].as_str().is_some_and(wrong));
        assert!(mended.is_none(), "{mended:?}");
        let files = fs::read_dir(chat.launch().profile_dir()).unwrap().map(|file| file.unwrap().file_name());
        let aside: Vec<_> = files.filter(|name| name.to_string_lossy().starts_with("history-")).collect();
        assert!(aside.is_empty(), "{aside:?}");
    }
}

#[test]
#[ignore = "slow"]
fn at_thirty_random_moments_nothing_acknowledged_is_lost() {
    kill_repeatedly(30, 10);
}

#[cfg(feature = "full")]
#[test]
#[ignore = "takes ten minutes"]
fn at_a_thousand_random_moments_nothing_acknowledged_is_lost() {
    kill_repeatedly(1_000, 100);
}
