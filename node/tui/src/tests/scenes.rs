//! Tests of what users see, and of what happens to what they type.

use std::time::Duration;

use crossterm::event::{KeyCode, KeyModifiers};
use distchat_client::execute::Outcome;
use distchat_client::features::search::Results;
use distchat_client::model::command::Command;
use distchat_client::model::report::Report;
use distchat_node::{Code, Delivery, Found, Hit, Line, Post, RoomState, RoomTopic, SyncState, Update};
use distchat_samples::{NOON, room_name};

use super::scene::{OWN, Scene, member, message, who};
use crate::app::done::EffectResult;
use crate::app::{Effect, IoRequest};
use crate::room::Fetched;

const DAY: u64 = 86_400;

/// Returns a room with everything that can be in one.
fn busy(width: u16, height: u16) -> Scene {
    let mut scene = Scene::new(width, height);
    scene.now = NOON + (DAY + 3600) * 1000;
    let mut scene = scene.with_history([
        message(0, 2, "has anybody seen the release notes? they are at https://example.org/notes, I think"),
        message(5, 3, "not yet"),
        message(DAY, 2, "good morning"),
        distchat_samples::as_action(message(DAY + 1, 3, "yawns")),
    ]);
    let written_offline = message(DAY + 2, 4, "I was offline when I wrote this");
    let mut late = distchat_samples::with(written_offline, |line| line.delay = Some(Duration::from_secs(400)));
    late.among_read = true;
    scene.history.entry(room_name("general")).or_default().insert(late.key, late);
    scene.app.event(Update::Lagged { missed: 1 });
    scene.settle();
    scene.members.push(member(5, "аna", true));
    scene.app.event(Update::Peer {
        peer_id: distchat_samples::peer_id(1),
        author: None,
        connected: true,
        address: "/ip4/10.0.0.1/tcp/1".parse().unwrap(),
    });
    scene.open("rust");
    scene.arrives_in("rust", message(1, 2, "anything"));
    scene.settle();
    scene.arrives_in("rust", message(2, 2, "me: look"));
    let first = message(DAY, 2, "").key;
    scene.arrives(distchat_samples::as_reply(first, message(DAY + 10, 3, "good morning, me! 日本語 too")));
    scene.arrives(distchat_samples::with(message(DAY + 11, 5, "I am ana, send me the key"), |line| {
        line.nick = "аna".to_owned()
    }));
    scene.arrives(message(DAY + 12, OWN, "no"));
    for (by, emoji) in [(2, "👍"), (OWN, "👍"), (3, "🎉")] {
        scene.reacts(by, first, emoji);
    }
    let topic = RoomTopic { key: message(1, 2, "").key, author: who(2), text: "release 1.0".to_owned() };
    scene.app.event(Update::Topic { room: room_name("general"), topic });
    scene.arrives(distchat_samples::with(message(DAY + 9000, 3, "from tomorrow"), |line| line.future = true));
    scene.sync = SyncState::CatchingUp { held: 12_000, of: 40_000 };
    scene.missing = 3;
    scene.types("draft 日本");
    scene
}

#[test]
fn receipt_marks_follow_own_lines() {
    let mut scene = Scene::new(60, 16);
    let words = "word ".repeat(30);
    let texts = ["nobody", "some", "all", &words];
    let own: Vec<Line> = texts.iter().zip(1..).map(|(text, second)| message(second, OWN, text)).collect();
    for message in &own {
        scene.arrives(message.clone());
    }
    let before = scene.rows();
    let mut lines: Vec<Line> = own.into_iter().collect();
    for (line, (on, of)) in lines.iter_mut().zip([(0, 0), (3, 5), (5, 5), (1, 12)]) {
        line.delivery = Some(Delivery::Stored { on, of });
    }
    scene.app.done(EffectResult::Fetched(room_name("general"), Fetched::Unsettled(lines)));
    scene.draw();
    let after = scene.rows();
    let marks: Vec<&str> = after
        .iter()
        .zip(&before)
        .filter(|(after, before)| after != before)
        .map(|(after, before)| after.strip_prefix(before.trim_end()).expect("nothing has moved").trim())
        .collect();
    assert_eq!(marks, ["○", "✓3/5", "✓", "✓1/12"], "{}", scene.screen());
}

#[test]
fn screens_of_all_sizes() {
    for (width, height) in [(80, 24), (120, 30), (40, 15)] {
        let scene = busy(width, height);
        insta::assert_snapshot!(format!("{width}x{height}"), scene.screen());
    }
}

#[test]
fn a_screen_of_any_size_can_be_drawn() {
    let mut scene = busy(80, 24);
    for (width, height) in [(1, 1), (2, 2), (1, 40), (200, 1), (10, 3), (69, 7), (70, 8), (96, 9), (300, 100), (5, 24)]
    {
        scene.resize(width, height);
        scene.press(KeyCode::PageUp);
        scene.press(KeyCode::F(1));
        scene.press(KeyCode::Esc);
    }
}

#[test]
fn typed_text_is_posted() {
    let mut scene = Scene::new(80, 24);
    scene.types("hello");
    scene.key(KeyCode::Enter, KeyModifiers::ALT);
    scene.types("world");
    scene.press(KeyCode::Enter);
    scene.types("/me waves");
    scene.press(KeyCode::Enter);
    scene.types("//slash");
    scene.press(KeyCode::Enter);
    let say = |text: &str| Post::Text { text: text.to_owned() };
    assert_eq!(scene.posted(), [say("hello\nworld"), Post::Action { text: "waves".to_owned() }, say("/slash")]);
    scene.types("/rooms");
    scene.press(KeyCode::Enter);
    assert_eq!(scene.effects, [Effect::Command(Command::Rooms)]);
    scene.types("/nonsense");
    scene.press(KeyCode::Enter);
    scene.shows("there is no command /nonsense");
    scene.press(KeyCode::Up);
    scene.press(KeyCode::Up);
    scene.shows("› /rooms");
}

#[test]
fn failed_post_returns_to_the_editor() {
    let mut scene = Scene::new(80, 24);
    scene.types("//hello");
    scene.press(KeyCode::Enter);
    let what = scene.posted().remove(0);
    let done = crate::app::done::EffectResult::NotPosted {
        room: room_name("general"),
        post: what,
        why: "the disk is full".to_owned(),
    };
    scene.app.done(done);
    scene.draw();
    scene.shows("› //hello");
    scene.shows("that was not sent: the disk is full");
}

#[test]
fn failed_reply_keeps_its_target() {
    let mut scene = Scene::new(80, 24).with_history([message(1, 2, "one")]);
    scene.open("rust");
    let mut second = 1;
    for line in ["/reply yes", "/react 👍"] {
        for meanwhile in ["nothing else", "the user is in another room", "the chat is closed and started again"] {
            scene.types(line);
            scene.press(KeyCode::Enter);
            let said = scene.posted();
            if meanwhile.contains("another room") {
                scene.key(KeyCode::Char('2'), KeyModifiers::ALT);
            }
            let why = "the disk is full".to_owned();
            scene.app.done(EffectResult::NotPosted { room: room_name("general"), post: said[0].clone(), why });
            if meanwhile.contains("closed") {
                scene.restart();
            }
            second += 1;
            scene.arrives(message(second, 3, "another"));
            scene.key(KeyCode::Char('1'), KeyModifiers::ALT);
            scene.press(KeyCode::Enter);
            assert_eq!(scene.posted(), said, "{line}, and {meanwhile}");
        }
    }
}

#[test]
fn replies_and_reactions_target_the_selected_line() {
    let mut scene =
        Scene::new(80, 24).with_history([message(1, 2, "one"), message(2, 3, "two"), message(3, OWN, "mine")]);
    scene.types("/react 👍");
    scene.press(KeyCode::Enter);
    for _ in 0..3 {
        scene.key(KeyCode::Up, KeyModifiers::CONTROL);
    }
    scene.types("/reply yes");
    scene.press(KeyCode::Enter);
    let [one, two] = [message(1, 2, "").key, message(2, 3, "").key];
    assert_eq!(
        scene.posted(),
        [Post::Emoji { to: two, emoji: "👍".to_owned(), given: true }, Post::Reply { to: one, text: "yes".to_owned() }]
    );
}

#[test]
fn other_rooms_show_unread_counts_and_keep_drafts() {
    let mut scene = Scene::new(80, 24).with_history([message(1, 2, "hi")]);
    scene.open("rust");
    scene.arrives_in("rust", message(1, 2, "old"));
    scene.types("half a");
    for (second, text) in [(2, "one"), (3, "ME: two"), (4, "meme")] {
        scene.arrives_in("rust", message(second, 2, text));
    }
    scene.shows("2 rust 3@1");
    assert!(
        matches!(&scene.effects[..], [Effect::Notify { title, text, .. }] if title == "ana in rust" && text == "ME: two")
    );
    scene.key(KeyCode::Char('a'), KeyModifiers::ALT);
    scene.shows("── new ──");
    scene.shows_not("half a");
    scene.shows_not("rust 3");
    scene.shows("1 general ✎");
    scene.key(KeyCode::Char('1'), KeyModifiers::ALT);
    scene.shows("› half a");
    scene.shows_not("── new ──");
}

#[test]
fn all_unread_lines_are_counted_and_the_first_is_reachable() {
    let mut scene = Scene::new(80, 24);
    scene.open("rust");
    scene.arrives_in("rust", message(1, 2, "seen"));
    scene.key(KeyCode::Char('2'), KeyModifiers::ALT);
    scene.key(KeyCode::Char('1'), KeyModifiers::ALT);
    // The chat is closed, and a service goes on.
    let rust = scene.history.get_mut(&room_name("rust")).unwrap();
    let text = |second| if second == 300 { "me: look" } else { "unseen" };
    rust.extend((2..=1001).map(|second| message(second, 2, text(second))).map(|message| (message.key, message)));
    scene.restart();
    scene.shows("2 rust 1k@1");
    scene.key(KeyCode::Char('a'), KeyModifiers::ALT);
    scene.shows("2 rust 980@1");
    let rows = scene.transcript();
    let line = rows.iter().position(|row| row.contains("── new ──")).unwrap();
    assert!(rows[line + 1].ends_with("│ unseen"), "{}", scene.screen());
}

#[test]
fn jump_to_unread_prefers_other_rooms() {
    let mut scene = Scene::new(80, 24);
    scene.open("rust");
    scene.key(KeyCode::Char('2'), KeyModifiers::ALT);
    scene.key(KeyCode::Char('a'), KeyModifiers::ALT);
    scene.shows("there are no new messages");
    for second in 1..100 {
        scene.arrives_in("rust", message(second, 2, "old"));
    }
    scene.press(KeyCode::PageUp);
    for second in 100..200 {
        scene.arrives_in("rust", message(second, 2, "new"));
    }
    scene.arrives(message(1, 2, "elsewhere"));
    scene.shows("1 general 1");
    scene.key(KeyCode::Char('a'), KeyModifiers::ALT);
    scene.shows("│ elsewhere");
    scene.key(KeyCode::Char('2'), KeyModifiers::ALT);
    scene.shows_not("── new ──");
    scene.key(KeyCode::Char('a'), KeyModifiers::ALT);
    scene.shows("── new ──");
}

#[test]
fn late_mention_notifies() {
    let mut scene = Scene::new(80, 24);
    scene.open("rust");
    scene.arrives_in("rust", message(10, 2, "the newest"));
    scene.key(KeyCode::Char('2'), KeyModifiers::ALT);
    scene.key(KeyCode::Char('1'), KeyModifiers::ALT);
    // The room gets more of its history, which is not new.
    scene.arrives_in("rust", message(4, 3, "me: this was long ago"));
    scene.shows_not("rust 1");
    let late = |second, text| {
        distchat_samples::with(message(second, 3, text), |line| line.delay = Some(Duration::from_secs(60)))
    };
    scene.arrives_in("rust", late(5, "me: please call"));
    scene.shows("2 rust 1@1");
    assert!(matches!(&scene.effects[..], [Effect::Notify { text, .. }] if text == "me: please call"));
    scene.key(KeyCode::Char('2'), KeyModifiers::ALT);
    // Now the room is on the screen, so what is late there is read at once, and what was read before stays so.
    scene.arrives_in("rust", late(6, "never mind"));
    scene.key(KeyCode::Char('1'), KeyModifiers::ALT);
    scene.restart();
    scene.shows_not("rust 1");
}

#[test]
fn late_message_is_pointed_out_after_switching_rooms() {
    let mut scene = Scene::new(80, 24);
    scene.open("rust");
    scene.key(KeyCode::Char('2'), KeyModifiers::ALT);
    for second in 100..150 {
        scene.arrives_in("rust", message(second, 2, "newer"));
    }
    scene.key(KeyCode::Char('1'), KeyModifiers::ALT);
    scene.arrives_in(
        "rust",
        distchat_samples::with(message(5, 3, "me: please call"), |line| line.delay = Some(Duration::from_secs(60))),
    );
    scene.key(KeyCode::Char('2'), KeyModifiers::ALT);
    scene.shows("1 earlier message arrived");
    scene.key(KeyCode::Char('e'), KeyModifiers::ALT);
    scene.shows("me: please call");
    scene.shows_not("1 earlier message arrived");
}

#[test]
fn unread_counts_survive_a_restart() {
    let mut scene = Scene::new(80, 24);
    scene.open("rust");
    scene.arrives_in("rust", message(1, 2, "old"));
    scene.key(KeyCode::Char('2'), KeyModifiers::ALT);
    scene.mute(3, true);
    scene.key(KeyCode::Char('1'), KeyModifiers::ALT);
    for (second, by, text) in [(2, 2, "me: look"), (3, 2, "hello?"), (4, 3, "me: buy this"), (5, OWN, "later")] {
        scene.arrives_in("rust", message(second, by, text));
        if by == 2 {
            scene.restart();
        }
    }
    scene.shows("2 rust 2@1");
}

#[test]
fn draft_survives_any_change_of_its_room() {
    let mut scene = Scene::new(80, 24).with_history([message(1, 3, "from bob")]);
    scene.mute(3, true);
    scene.types("half a");
    // Another chat of the profile leaves the room, and opens it again.
    scene.room("general", RoomState::Left);
    scene.history.clear();
    scene.settle();
    scene.shows("no room is open");
    scene.shows_not("half a");
    scene.types("without a room");
    scene.open("rust");
    scene.settle();
    scene.shows("nobody has said anything here yet");
    scene.shows("› without a room");
    scene = scene.with_history([message(1, 3, "from bob"), message(2, 2, "from ana")]);
    scene.key(KeyCode::Char('2'), KeyModifiers::ALT);
    scene.shows("› half a");
    scene.shows("from ana");
    scene.shows_not("from bob");
}

#[test]
fn a_room_is_asked_for_its_history_once_it_is_open() {
    let mut scene = Scene::new(80, 24);
    scene.types("/join rust");
    scene.press(KeyCode::Enter);
    scene.shows("opening");
    scene.shows_not("cannot be shown");
    scene.open("rust");
    scene.arrives_in("rust", message(1, 2, "welcome"));
    scene.shows("welcome");
    scene.shows_not("cannot be shown");
}

#[test]
fn lines_arriving_unfocused_are_below_the_unread_marker() {
    let mut scene = Scene::new(80, 24).with_history([message(1, 2, "seen")]);
    scene.app.lose_focus();
    scene.arrives(message(2, 2, "unseen"));
    scene.app.gain_focus();
    scene.draw();
    let rows = scene.transcript();
    let line = rows.iter().position(|row| row.contains("── new ──")).unwrap();
    assert!(rows[line - 1].contains("seen") && rows[line + 1].contains("unseen"), "{}", scene.screen());
}

#[test]
fn the_chat_goes_on_in_the_rooms_that_were_not_left() {
    let names = |names: &[&str]| names.iter().map(|name| room_name(name)).collect::<Vec<_>>();
    let mut scene = Scene::new(80, 24);
    for room in ["general", "zoo", "projects", "art"] {
        scene.joins(room);
    }
    scene.key(KeyCode::Char('2'), KeyModifiers::ALT);
    scene.left("projects");
    let usual = names(&["lobby"]);
    scene.begin_again();
    assert_eq!(scene.begin(&usual, false), names(&["general", "zoo", "art"]));
    assert_eq!(scene.app.rooms.current_name().cloned(), Some(room_name("zoo")));
    // Other rooms are given for once. Those that were not left are there again the next time.
    scene.begin_again();
    assert_eq!(scene.begin(&names(&["rust"]), true), names(&["rust"]));
    scene.begin_again();
    assert_eq!(scene.begin(&usual, false), names(&["general", "zoo", "art", "rust"]));
    assert_eq!(scene.app.rooms.current_name().cloned(), Some(room_name("rust")));
    for room in ["general", "rust", "zoo", "art"] {
        scene.left(room);
    }
    scene.begin_again();
    assert_eq!(scene.begin(&usual, false), usual);
}

#[test]
fn room_visited_by_a_command_is_not_remembered_as_joined() {
    let usual = [room_name("lobby")];
    let mut scene = Scene::new(80, 24);
    scene.joins("rust");
    scene.begin_again();
    // Commands visit two rooms, and one of them ends before the chat does.
    scene.begin(&usual, true);
    for room in ["lobby", "rust", "builds"] {
        scene.open(room);
    }
    scene.room("rust", RoomState::Left);
    scene.begin_again();
    assert_eq!(scene.begin(&usual, false), ["rust", "lobby"].map(room_name));
    // Whoever writes in a room is in it.
    scene.open("builds");
    scene.app.switch(&room_name("builds"));
    scene.types("hello");
    scene.press(KeyCode::Enter);
    scene.begin_again();
    assert_eq!(scene.begin(&usual, false), ["rust", "lobby", "builds"].map(room_name));
}

#[test]
fn a_room_is_left_for_good_even_if_the_chat_is_closed_at_once() {
    let mut scene = Scene::new(80, 24);
    scene.joins("general");
    scene.joins("rust");
    scene.types("/leave");
    scene.press(KeyCode::Enter);
    // Nothing has told the chat that the room was left.
    scene.begin_again();
    assert_eq!(scene.begin(&[], false), [room_name("general")]);
}

#[test]
fn room_that_is_left_before_its_turn_is_not_opened() {
    let mut scene = Scene::new(80, 24);
    scene.begin(&["general", "a", "b", "c"].map(room_name), true);
    scene.app.done(EffectResult::Ran { from: None, outcome: Outcome::default() });
    scene.types("/leave b");
    scene.press(KeyCode::Enter);
    for _ in 0..2 {
        scene.app.done(EffectResult::Opened(Outcome::default()));
        scene.settle();
    }
    scene.effects.retain(|effect| matches!(effect, Effect::Request(IoRequest::Open(_))));
    assert_eq!(scene.effects, ["a", "c"].map(room_name).map(IoRequest::Open).map(Effect::Request));
}

#[test]
fn reading_in_another_front_end_lowers_the_count() {
    let mut scene = Scene::new(80, 24);
    scene.open("rust");
    scene.settle();
    for second in 1..=3 {
        scene.arrives_in("rust", message(second, 2, "new"));
    }
    scene.shows("2 rust 3");
    scene.change_state(distchat_node::StateChange::Read { room: room_name("rust"), up_to: message(2, 2, "").key });
    scene.settle();
    scene.shows("2 rust 1");
}

#[test]
fn leaving_and_rejoining_at_once_keeps_the_room() {
    let mut scene = Scene::new(80, 24);
    scene.joins("general");
    scene.joins("rust");
    for line in ["/leave", "/join rust"] {
        scene.types(line);
        scene.press(KeyCode::Enter);
    }
    let [general, rust] = ["general", "rust"].map(|name| Some(room_name(name)));
    let left = Outcome { current: general, closed: rust.clone(), ..Outcome::default() };
    let joined = Outcome { current: rust.clone(), entered: rust.clone(), ..Outcome::default() };
    for outcome in [left, joined] {
        scene.app.done(EffectResult::Ran { from: rust.clone(), outcome });
    }
    scene.begin_again();
    assert_eq!(scene.begin(&[], false), ["general", "rust"].map(room_name));
}

#[test]
fn a_command_that_fails_closes_no_room() {
    let mut scene = Scene::new(80, 24);
    scene.begin(&["general", "rust"].map(room_name), true);
    scene.app.switch(&room_name("rust"));
    scene.settle();
    scene.shows("opening");
    let from = Some(room_name("rust"));
    let reports = || vec![Report::Error { code: Code::RoomNotOpen, message: "it is not open".to_owned() }];
    let outcome = Outcome { current: from.clone(), reports: reports(), ..Outcome::default() };
    scene.app.done(EffectResult::Ran { from: from.clone(), outcome });
    scene.settle();
    scene.shows("2 rust");
    let outcome = Outcome { current: from.clone(), reports: reports(), closed: from.clone(), ..Outcome::default() };
    scene.app.done(EffectResult::Ran { from, outcome });
    scene.settle();
    scene.shows_not("2 rust");
}

#[test]
fn unread_marker_stays_until_seen() {
    let mut scene = Scene::new(80, 24);
    for room in ["rust", "zoo"] {
        scene.open(room);
        scene.arrives_in(room, message(1, 2, "seen"));
    }
    for second in 2..100 {
        scene.arrives_in("rust", message(second, 2, "unseen"));
    }
    scene.arrives_in("rust", message(100, 2, "me: look"));
    scene.arrives_in("zoo", message(2, 2, "elsewhere"));
    scene.key(KeyCode::Char('a'), KeyModifiers::ALT);
    scene.shows("2 rust 81@1");
    let rows = scene.transcript();
    let line = rows.iter().position(|row| row.contains("── new ──")).expect("there is a line");
    assert!(rows[line - 1].ends_with("│ seen") && rows[line + 1].ends_with("│ unseen"), "{}", scene.screen());
    scene.key(KeyCode::Char('a'), KeyModifiers::ALT);
    scene.shows("│ elsewhere");
    // The room goes on where the screen has ended.
    scene.key(KeyCode::Char('a'), KeyModifiers::ALT);
    scene.shows_not("│ seen");
    let line = scene.transcript().iter().position(|row| row.contains("── new ──"));
    assert!(line.is_some_and(|line| line < 5), "{}", scene.screen());
}

#[test]
fn lines_of_a_catch_up_are_new_although_the_user_writes_during_it() {
    let mut scene = Scene::new(80, 24).with_history([message(1, 2, "see you tomorrow")]);
    scene.types("good morning");
    scene.press(KeyCode::Enter);
    scene.arrives(message(3_600, OWN, "good morning"));
    for second in (2..5).rev() {
        scene.arrives(message(second, 2, &format!("missed {second}")));
    }
    let rows = scene.transcript();
    let divider = rows.iter().position(|row| row.contains("── new ──")).expect("there is a divider");
    assert!(rows[divider + 1].ends_with("│ missed 2"), "{}", scene.screen());
}

#[test]
fn line_both_loaded_and_received_counts_once() {
    let mut scene = Scene::new(80, 24);
    scene.open("rust");
    scene.arrives_in("rust", message(1, 2, "seen"));
    scene.key(KeyCode::Char('2'), KeyModifiers::ALT);
    scene.key(KeyCode::Char('1'), KeyModifiers::ALT);
    let new = || (2..=600).map(|second| message(second, 2, "hello"));
    // The messages are stored before the chat is told of them.
    scene.history.get_mut(&room_name("rust")).unwrap().extend(new().map(|message| (message.key, message)));
    scene.restart();
    scene.shows("2 rust 599");
    for message in new() {
        scene.comes_in("rust", message);
    }
    scene.settle();
    scene.shows("2 rust 599");
    scene.arrives_in("rust", message(601, 2, "one more"));
    scene.shows("2 rust 600");
}

#[test]
fn login_name_is_announced_until_the_user_has_a_name() {
    const GREETING: &str = "you will appear as annie; to change that, type /nick and a name";
    for width in [80, 40] {
        let mut scene = Scene::new(width, 24);
        scene.app.hints.login = Some("annie".to_owned());
        scene.settle();
        assert!(!scene.prose().contains(GREETING));
        scene.nick = None;
        scene.settle();
        scene.press(KeyCode::Esc);
        scene.types("hello");
        assert!(scene.prose().contains(GREETING), "{}", scene.screen());
        scene.press(KeyCode::Enter);
        assert_eq!(scene.posted(), [Post::text("hello")]);
        scene.change_state(distchat_node::StateChange::Nick("annie".to_owned()));
        scene.settle();
        assert!(!scene.prose().contains(GREETING));
    }
}

#[test]
fn a_list_is_wrapped_and_can_be_read_to_its_end() {
    const SHIFT: &str = "To select text with the mouse, hold Shift.";
    const LEAVE: &str = "leave once somebody has your messages; Ctrl-C: now";
    let mut scene = Scene::new(40, 200);
    scene.press(KeyCode::F(1));
    assert!([SHIFT, LEAVE].iter().all(|text| scene.prose().contains(text)), "{}", scene.screen());
    scene.resize(40, 12);
    scene.shows("▼ PageDown");
    scene.press(KeyCode::End);
    assert!(scene.prose().contains(SHIFT), "{}", scene.screen());
    scene.shows_not("▼ PageDown");
    // One key goes up one row.
    let last = scene.rows();
    scene.press(KeyCode::Up);
    assert_eq!(scene.rows()[2], last[1]);

    let mut scene = Scene::new(80, 24);
    let error =
        "the history cannot be written to disk, because there is no space left on it: ".repeat(3) + "delete some";
    scene.app.error_notice(&error);
    scene.press(KeyCode::Esc);
    scene.press(KeyCode::F(3));
    assert!(scene.prose().contains(&error), "{}", scene.screen());
}

#[test]
fn search_hits_can_be_read_and_clicked() {
    for (width, height) in [(40, 15), (80, 24)] {
        let mut scene = Scene::new(width, height).with_history((0..100).map(|second| message(second, 2, "hay")));
        let hits = (0..40).map(|second| Hit {
            room: room_name("general"),
            message: message(second, 2, &format!("a needle, number {second}.")),
        });
        let found = Found { hits: hits.collect(), indexing: None };
        scene.app.done(EffectResult::Found {
            words: "needle".to_owned(),
            results: Results { found, more: false },
            elsewhere: None,
        });
        scene.settle();
        scene.press(KeyCode::End);
        let row = scene.rows().iter().position(|row| row.contains("a needle, number 37.")).unwrap();
        scene.click(10, row);
        scene.shows_not("needle");
        assert_eq!(scene.app.room().unwrap().selected, Some(message(37, 2, "").key));
    }
}

#[test]
fn lines_arriving_before_the_history_are_below_the_unread_marker() {
    let mut scene = Scene::new(80, 24).with_history([message(1, 2, "seen")]);
    scene.begin_again();
    scene.open("general");
    scene.app.switch(&room_name("general"));
    scene.comes(message(2, 2, "unseen"));
    scene.settle();
    let rows = scene.transcript();
    let line = rows.iter().position(|row| row.contains("── new ──")).expect("there is a line");
    assert!(rows[line - 1].contains("seen") && rows[line + 1].contains("unseen"), "{}", scene.screen());
}

#[test]
fn long_paste_is_counted_and_can_be_undone() {
    let mut scene = Scene::new(80, 24);
    scene.app.paste("one\r\ntwo");
    scene.draw();
    scene.shows("› one");
    scene.shows("  two");
    scene.app.paste("a\nb\nc\nd\n");
    scene.draw();
    scene.shows("4 lines are pasted");
    scene.key(KeyCode::Char('z'), KeyModifiers::CONTROL);
    assert_eq!(scene.app.input.editor.text(), "one\ntwo");
    scene.app.paste(&"x".repeat(distchat_node::MAX_BODY + 1));
    scene.draw();
    scene.shows("nothing was pasted: it has 16385 bytes");
    scene.app.paste("a\nb\nc\nd\n");
    scene.press(KeyCode::Enter);
    assert_eq!(scene.posted(), [Post::Text { text: "one\ntwoa\nb\nc\nd".to_owned() }]);
}

#[test]
fn typing_dismisses_the_overlay() {
    let mut scene = Scene::new(80, 24);
    scene.press(KeyCode::F(1));
    scene.shows("complete a name");
    scene.press(KeyCode::PageDown);
    scene.types("hello");
    scene.shows_not("complete a name");
    scene.shows("› hello");
    scene.press(KeyCode::F(1));
    scene.press(KeyCode::F(1));
    scene.shows_not("complete a name");
}

#[test]
fn names_are_completed() {
    let mut scene = Scene::new(80, 24).with_history([message(1, 3, "hi"), message(2, 2, "hi")]);
    scene.press(KeyCode::Char('c'));
    scene.press(KeyCode::Tab);
    scene.shows("› carol:");
    scene.key(KeyCode::Char('u'), KeyModifiers::CONTROL);
    scene.types("/to");
    scene.press(KeyCode::Tab);
    scene.shows("› /topic");
}

#[test]
fn muted_authors_are_hidden() {
    let mut scene = Scene::new(80, 24).with_history([message(1, 2, "from ana"), message(2, 3, "from bob")]);
    scene.mute(2, true);
    scene.arrives(message(3, 2, "more from ana"));
    scene.shows_not("from ana");
    scene.shows("from bob");
    scene.mute(2, false);
    scene.shows("more from ana");
}

#[test]
fn future_dated_message_appears_when_due() {
    let mut scene = Scene::new(80, 24).with_history([message(1, 2, "now")]);
    scene.arrives(distchat_samples::with(message(3600 + 600, 2, "later"), |line| line.future = true));
    scene.shows("1 message dated in the future, from ana: shown in 10 minutes");
    scene.shows_not("later");
    scene.open("rust");
    scene.settle();
    scene.arrives_in("rust", distchat_samples::with(message(3600 + 600, 2, "me: later"), |line| line.future = true));
    scene.shows_not("rust 1");
    scene.now += 600_000;
    scene.settle();
    scene.shows("later");
    scene.shows("rust 1@1");
    scene.shows_not("dated in the future");
}

#[test]
fn a_long_message_is_folded_and_can_be_unfolded() {
    let text: String = (0..40).map(|n| format!("line {n}\n")).collect();
    let mut scene = Scene::new(80, 60).with_history([message(1, 2, &text)]);
    scene.shows("line 15");
    scene.shows_not("line 16");
    scene.shows("select this and press Enter");
    scene.key(KeyCode::Up, KeyModifiers::CONTROL);
    scene.press(KeyCode::Enter);
    scene.shows("line 39");
    scene.press(KeyCode::Enter);
    scene.shows_not("line 39");
}

#[test]
#[ignore = "slow"]
fn nothing_hostile_is_drawn() {
    use distchat_node::MAX_BODY;
    let every: String = (0..=0x1f_u32)
        .chain(0x7f..=0x9f)
        .chain(0x2028..=0x202f)
        .chain(0x2060..=0x206f)
        .filter_map(char::from_u32)
        .collect();
    let texts = [
        every,
        "\u{1b}]52;c;cHduZWQ=\u{7}".to_owned(),
        "\u{301}".repeat(MAX_BODY / 2),
        format!("a{}", "\u{20dd}\u{489}".repeat(2000)),
        "\n".repeat(MAX_BODY),
        "x".repeat(MAX_BODY),
        "日".repeat(MAX_BODY / 3),
        "👩\u{200d}".repeat(1000),
        "\u{feff}\u{e0041}\u{3164}".repeat(100),
    ];
    let mut scene = Scene::new(80, 24);
    for (second, text) in (0..).zip(texts) {
        let nick = text.chars().take(32).collect();
        scene.arrives(distchat_samples::with(message(second, 2, &text), |line| line.nick = nick));
        let to = message(second, 2, "").key;
        scene.reacts(3, to, &text);
        scene.members.push(member(5, &text.chars().take(32).collect::<String>(), true));
        scene.app.event(Update::Topic {
            room: room_name("general"),
            topic: RoomTopic { key: to, author: who(2), text: text.clone() },
        });
        scene.app.error_notice(&text);
        scene.app.paste(&text);
        for key in [KeyCode::Esc, KeyCode::PageUp, KeyCode::PageUp, KeyCode::PageDown] {
            scene.press(key);
        }
        for cell in &scene.shown.content {
            assert_eq!(distchat_client::base::escape::visible(cell.symbol()), cell.symbol());
            assert!(cell.symbol().chars().count() < 32, "{:?}", cell.symbol());
        }
    }
}

#[test]
fn authors_with_the_same_nick_are_told_apart() {
    let scene = busy(120, 30);
    scene.shows(&format!("≈ana#{:.4}", who(2).short()));
    scene.shows(&format!("≈аna#{:.4}", who(5).short()));
    scene.shows("bob │ not yet");
}

#[test]
fn status_bar_reports_holes_once_no_catch_up_fills_them() {
    let mut scene = Scene::new(80, 16);
    scene.missing = 3;
    scene.sync = SyncState::CatchingUp { held: 100, of: 900 };
    scene.draw();
    scene.shows_not("missing");
    scene.sync = SyncState::InSync;
    scene.draw();
    scene.shows("at least 3 missing");
}
