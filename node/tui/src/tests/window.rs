//! Tests of the window over the history: whatever arrives and wherever the user scrolls, the screen shows a part of the
//! transcript.

use std::time::Duration;

use crossterm::event::{KeyCode, KeyEvent, KeyModifiers};
use distchat_client::features::search::Results;
use distchat_node::{Found, Hit, Line, Post};
use distchat_samples::{NOON, room_name};
use proptest::prelude::*;

use super::scene::{OWN, Scene, message};
use crate::app::done::EffectResult;
use crate::transcript::ScrollPosition;

fn numbered(count: u64) -> impl Iterator<Item = Line> {
    // There is one every ten seconds, so that others can arrive in between.
    (0..count).map(|n| message(n * 10, (2 + n % 3) as u8, &format!("message {n:05}")))
}

/// Returns a scene long after all messages, so that none is dated in the future.
fn scene(count: u64) -> Scene {
    let mut scene = Scene::new(80, 24);
    scene.now += 1_000_000_000;
    scene.with_history(numbered(count))
}

/// Returns the numbers of the messages on the screen.
fn on_screen(scene: &Scene) -> Vec<u64> {
    let number = |row: &String| row.split_once("message ")?.1.get(..5)?.parse().ok();
    scene.transcript().iter().filter_map(number).collect()
}

#[test]
#[ignore = "slow"]
fn scrolling_reaches_the_first_message_and_returns() {
    let mut scene = scene(5_000);
    let mut next_up = 5_000;
    let mut seen: Vec<u64> = Vec::new();
    for step in 0.. {
        let rows = on_screen(&scene);
        let fresh: Vec<u64> = rows.into_iter().filter(|number| *number < next_up).collect();
        if step > 1000 {
            panic!("the start is never reached");
        }
        if let Some(first) = fresh.first() {
            seen.splice(0..0, fresh.iter().copied());
            next_up = *first;
        }
        if next_up == 0 {
            break;
        }
        scene.press(KeyCode::PageUp);
    }
    assert_eq!(seen, (0..5_000).collect::<Vec<_>>());
    assert!(scene.app.room().unwrap().transcript.entries().len() <= 2_200);
    for _ in 0..1_000 {
        scene.press(KeyCode::PageDown);
    }
    assert_eq!(on_screen(&scene).last(), Some(&4_999));
    assert!(scene.app.room().unwrap().transcript.is_following());
    scene.key(KeyCode::Home, KeyModifiers::CONTROL);
    assert_eq!(on_screen(&scene).first(), Some(&0));
    scene.key(KeyCode::End, KeyModifiers::CONTROL);
    assert_eq!(on_screen(&scene).last(), Some(&4_999));
}

#[test]
fn late_message_keeps_the_viewport_and_is_reachable() {
    let mut scene = scene(300);
    for _ in 0..5 {
        scene.press(KeyCode::PageUp);
    }
    let before = scene.transcript();
    let first = on_screen(&scene)[0];
    let late = |second, text| {
        distchat_samples::with(message(second, 2, text), |line| line.delay = Some(Duration::from_secs(300)))
    };
    scene.arrives(late(first * 10 - 55, "above the screen"));
    assert_eq!(scene.transcript(), before);
    scene.shows("1 earlier message arrived");
    scene.arrives(late(first * 10 + 25, "between the lines"));
    assert_eq!(scene.transcript(), before);
    scene.shows("2 earlier messages arrived");
    scene.arrives(message(9_000, 2, "quite new"));
    assert_eq!(scene.transcript(), before);
    scene.shows("1 new");
    scene.key(KeyCode::Char('e'), KeyModifiers::ALT);
    scene.shows("above the screen (5 minutes late)");
    scene.shows("between the lines (5 minutes late)");
    scene.shows_not("earlier message");
    scene.key(KeyCode::End, KeyModifiers::CONTROL);
    scene.shows("quite new");
    scene.shows_not("1 new");
}

#[test]
fn late_message_is_shown_in_place_while_following() {
    let mut scene = scene(300);
    scene.arrives(distchat_samples::with(message(2975, 2, "late"), |line| line.delay = Some(Duration::from_secs(60))));
    let rows = scene.transcript();
    let at = rows.iter().position(|row| row.contains("late (60 seconds late)")).unwrap();
    assert!(rows[at - 1].contains("message 00297") && rows[at + 1].contains("message 00298"), "{}", scene.screen());
    scene.shows_not("earlier");
}

#[test]
fn reply_targets_a_visible_line() {
    // In the longer history, the newest messages are no longer in the window.
    for (count, code, modifiers) in
        [(80, KeyCode::PageUp, KeyModifiers::NONE), (5_000, KeyCode::Home, KeyModifiers::CONTROL)]
    {
        let mut scene = scene(count);
        let say = |number: u64| {
            let key = message(number * 10, (2 + number % 3) as u8, "").key;
            [Post::Reply { to: key, text: "agreed".to_owned() }]
        };
        scene.key(code, modifiers);
        scene.types("/reply agreed");
        scene.press(KeyCode::Enter);
        assert_eq!(scene.posted(), [], "nothing is selected");
        scene.shows("› /reply agreed");
        let shown = on_screen(&scene);
        for _ in 0..4 {
            scene.key(KeyCode::Up, KeyModifiers::CONTROL);
        }
        assert_eq!(on_screen(&scene), shown);
        scene.press(KeyCode::Enter);
        assert_eq!(scene.posted(), say(shown[shown.len() - 4]));

        // What is selected is shown again before it is answered.
        scene.key(KeyCode::Up, KeyModifiers::CONTROL);
        scene.key(code, modifiers);
        scene.types("/reply agreed");
        scene.press(KeyCode::Enter);
        assert_eq!(scene.posted(), []);
        assert_eq!(on_screen(&scene).last(), Some(&(count - 1)));
        scene.press(KeyCode::Enter);
        assert_eq!(scene.posted(), say(count - 1));

        // At the newest messages, the last one is meant.
        scene.types("/reply agreed");
        scene.press(KeyCode::Enter);
        assert_eq!(scene.posted(), say(count - 1));
    }
}

#[test]
fn a_room_that_is_first_seen_at_an_old_message_has_nothing_unread() {
    let mut scene = scene(1);
    let hit = Hit { room: room_name("rust"), message: message(1_000, 2, "") };
    let found = Found { hits: vec![hit], indexing: None };
    scene.app.done(EffectResult::Found {
        words: "message".to_owned(),
        results: Results { found, more: false },
        elsewhere: None,
    });
    scene.press(KeyCode::Enter);
    scene.history.insert(room_name("rust"), numbered(1_000).map(|message| (message.key, message)).collect());
    scene.settle();
    assert!(on_screen(&scene).contains(&100), "{}", scene.screen());
    scene.key(KeyCode::Char('1'), KeyModifiers::ALT);
    scene.restart();
    scene.shows("2 rust");
    scene.shows_not("2 rust 2");
    // What is written from now on is new.
    scene.arrives_in("rust", message(scene.now.saturating_sub(NOON) / 1000 + 1, 2, "hello"));
    scene.shows("2 rust 1");
}

#[test]
fn reacting_to_an_old_message_keeps_the_position() {
    let mut scene = scene(300);
    scene.key(KeyCode::Home, KeyModifiers::CONTROL);
    scene.key(KeyCode::Down, KeyModifiers::CONTROL);
    scene.types("/react 👍");
    scene.press(KeyCode::Enter);
    let to = message(0, 2, "").key;
    assert_eq!(scene.posted(), [Post::Emoji { to, emoji: "👍".to_owned(), given: true }]);
    for by in [OWN, 3] {
        scene.reacts(by, to, "👍");
    }
    scene.settle();
    scene.shows("message 00000");
    // What others do waits until the reader moves.
    scene.shows("👍 1*");
}

#[test]
fn selection_stays_on_screen() {
    let text = "line\n".repeat(12);
    let long = (0..30).map(|n| message(n, 2, &text));
    let mut scene = Scene::new(80, 24).with_history(long);
    for (code, pairs) in [(KeyCode::Up, 15), (KeyCode::Down, 14), (KeyCode::Up, 14)] {
        for _ in 0..pairs {
            // Keys may come faster than frames.
            scene.app.key(KeyEvent::new(code, KeyModifiers::CONTROL));
            scene.app.key(KeyEvent::new(code, KeyModifiers::CONTROL));
            scene.settle();
            let room = scene.app.room().unwrap();
            let seen = room.transcript.visible_range().unwrap();
            let selected = room.selected.unwrap();
            assert!(seen.first <= selected && selected <= seen.last, "{}", scene.screen());
        }
    }
}

#[test]
fn scrolling_to_the_end_resumes_following() {
    let mut scene = scene(300);
    scene.app.scroll(-3);
    scene.settle();
    scene.shows("▼ newest");
    scene.app.scroll(3);
    scene.settle();
    scene.arrives(message(3_000, 2, "the next"));
    scene.shows("the next");
    scene.shows_not("▼");
}

#[test]
fn keys_that_come_faster_than_frames_count_all() {
    let mut scenes = [scene(300), scene(300)];
    for _ in 0..5 {
        scenes[0].press(KeyCode::PageUp);
        scenes[1].app.key(KeyCode::PageUp.into());
    }
    scenes[1].settle();
    assert_eq!(scenes[0].transcript(), scenes[1].transcript());
}

#[test]
fn older_messages_do_not_move_a_view_at_the_start() {
    let mut scene = scene(0);
    scene.arrives(message(9_696, 2, "one"));
    scene.arrives(message(9_700, 2, "two"));
    scene.resize(20, 5);
    scene.key(KeyCode::Home, KeyModifiers::CONTROL);
    let before = scene.transcript();
    scene.arrives(message(0, 3, "before all"));
    assert_eq!(scene.transcript(), before);
    scene.press(KeyCode::PageUp);
    scene.shows("before all");
}

#[test]
fn day_separator_keeps_its_position() {
    let mut scene = scene(1);
    for second in 17_846..17_866 {
        scene.arrives(message(second, 2, "x"));
    }
    scene.resize(28, 6);
    let top = message(17_846, 2, "").key;
    scene.app.room_mut().unwrap().transcript.move_to(ScrollPosition::At { top, row_offset: -1 });
    scene.settle();
    let before = scene.transcript();
    assert!(before[0].contains("Wednesday"), "{}", scene.screen());
    scene.arrives(message(6_400, 3, "early"));
    assert_eq!(scene.transcript(), before);
    scene.press(KeyCode::PageUp);
    scene.shows("early");
}

#[test]
fn flood_inside_the_viewport_is_not_deferred_for_ever() {
    let mut scene = scene(300);
    for _ in 0..5 {
        scene.press(KeyCode::PageUp);
    }
    let before = scene.transcript();
    let first = on_screen(&scene)[0] * 10;
    for n in 0..1_500 {
        let mut message = message(first + 25, 5, "x");
        message.key.id.0[8..16].copy_from_slice(&u64::to_be_bytes(n));
        scene.comes(message);
    }
    scene.settle();
    assert_eq!(scene.transcript(), before);
    assert!(scene.app.room().unwrap().transcript.held().len() < 1_500);
    scene.press(KeyCode::PageDown);
    check_screen(&scene);
}

#[derive(Clone, Debug)]
enum Act {
    Arrive { second: u64, late: bool },
    Flood(u64),
    Key(KeyCode, KeyModifiers),
    Resize(u16, u16),
    Slow(bool),
    Answer,
}

fn act() -> impl Strategy<Value = Act> {
    let key = prop_oneof![
        3 => Just((KeyCode::PageUp, KeyModifiers::NONE)),
        3 => Just((KeyCode::PageDown, KeyModifiers::NONE)),
        1 => Just((KeyCode::Home, KeyModifiers::CONTROL)),
        1 => Just((KeyCode::End, KeyModifiers::CONTROL)),
        1 => Just((KeyCode::Char('e'), KeyModifiers::ALT)),
        1 => Just((KeyCode::Up, KeyModifiers::CONTROL)),
        1 => Just((KeyCode::Down, KeyModifiers::CONTROL)),
    ];
    prop_oneof![
        4 => (0..30_000_u64, any::<bool>()).prop_map(|(second, late)| Act::Arrive { second, late }),
        1 => (1..600_u64).prop_map(Act::Flood),
        6 => key.prop_map(|(code, modifiers)| Act::Key(code, modifiers)),
        1 => (20..120_u16, 5..40_u16).prop_map(|(width, height)| Act::Resize(width, height)),
        1 => any::<bool>().prop_map(Act::Slow),
        2 => Just(Act::Answer),
    ]
}

/// Checks that the screen shows a part of the transcript without gaps, except for what is held back.
fn check_screen(scene: &Scene) {
    let room = scene.app.room().unwrap();
    let Some(seen) = room.transcript.visible_range() else { return };
    let all = &scene.history[&room.name];
    let shown: Vec<_> = room.transcript.entries().range(seen.first..=seen.last).map(|(key, _)| *key).collect();
    let held = room.transcript.held();
    let expect: Vec<_> =
        all.range(seen.first..=seen.last).map(|(key, _)| *key).filter(|key| !held.contains(key)).collect();
    assert_eq!(shown, expect, "\n{}", scene.screen());
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 32, ..ProptestConfig::default() })]

    #[test]
    #[ignore = "slow"]
    fn the_screen_is_a_part_of_the_transcript(count in 0..1500_u64, acts in prop::collection::vec(act(), 1..60)) {
        let mut scene = scene(count);
        let mut newest = count * 10;
        for act in acts {
            let reading = !scene.app.room().unwrap().transcript.is_following();
            let before = scene.transcript();
            let settled = scene.waiting.is_empty();
            match act {
                Act::Arrive { second, late } => {
                    let delay = late.then_some(Duration::from_secs(100));
                    let message = distchat_samples::with(message(second, 5, "x"), |line| line.delay = delay);
                    if scene.history[&scene.app.room().unwrap().name].contains_key(&message.key) {
                        continue;
                    }
                    newest = newest.max(second);
                    scene.arrives(message);
                    if reading && settled && before.iter().all(|row| !row.is_empty()) {
                        prop_assert_eq!(scene.transcript(), before);
                    }
                }
                Act::Flood(count) => for _ in 0..count {
                    newest += 10;
                    scene.comes(message(newest, 4, "flood"));
                },
                Act::Key(code, modifiers) => scene.key(code, modifiers),
                Act::Resize(width, height) => scene.resize(width, height),
                Act::Slow(slow) => scene.slow = slow,
                Act::Answer => scene.answer(),
            }
            scene.settle();
            if scene.waiting.is_empty() {
                check_screen(&scene);
            }
        }
    }
}
