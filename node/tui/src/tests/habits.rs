//! Scenes with what people know from other chats.

use crossterm::event::{KeyCode, KeyEvent, KeyModifiers};
use distchat_client::execute::Outcome;
use distchat_client::model::command::Command;
use distchat_client::model::report::Report;
use distchat_client::rpc::Problem;
use distchat_node::{Code, Concern, InboxItem, Line, Page, RoomState, RoomTopic, StateChange, Update};
use distchat_samples::room_name;

use super::scene::{OWN, Scene, member, message, who};
use crate::app::done::EffectResult;
use crate::app::{Effect, IoRequest};
use crate::lists::InboxContent;

fn enter(scene: &mut Scene, line: &str) {
    scene.types(line);
    scene.press(KeyCode::Enter);
}

#[test]
fn changes_leave_quiet_lines_that_fold() {
    let mut scene = Scene::new(80, 24).with_history([message(0, 2, "first")]);
    scene.members[1].nick = "anna".into();
    scene.members[2].online = false;
    scene.members[3].online = true;
    scene.settle();
    for line in ["ana is now anna", "bob is offline", "carol is online"] {
        scene.shows(line);
    }
    let topic = RoomTopic { key: message(9, 3, "").key, author: who(3), text: "whales".into() };
    scene.app.event(Update::Topic { room: room_name("general"), topic });
    scene.arrives(message(3601, 2, "second"));
    scene.shows("came online: 1, new names: 1, went offline: 1");
    scene.now += 5000;
    scene.settle();
    scene.room("general", RoomState::Restarted);
    scene.now += 60_000;
    scene.settle();
    let row = |text: &str| scene.rows().iter().rposition(|row| row.contains(text)).unwrap();
    assert!(["first", "set the topic: whales", "second", "room crashed"].map(row).is_sorted(), "{}", scene.screen());
}

#[test]
fn empty_room_shows_who_has_come() {
    let mut scene = Scene::new(80, 24).with_history([]);
    scene.members.push(member(5, "dave", true));
    scene.settle();
    scene.shows("dave is online");
}

#[test]
fn reply_to_the_reader_is_a_mention_and_a_link_is_none() {
    let own = message(0, OWN, "question");
    let mut scene = Scene::new(100, 24).with_history([own.clone()]);
    scene.app.lose_focus();
    scene.arrives(message(1, 2, "https://x.org/me/repo"));
    scene.shows_not("┃");
    assert_eq!(scene.effects, []);
    scene.arrives(distchat_samples::as_reply(own.key, message(2, 2, "answer")));
    scene.shows("┃ answer");
    assert!(matches!(scene.effects[..], [Effect::Notify { .. }]));
}

#[test]
fn old_mention_waits_for_other_devices_after_a_partial_update_of_rooms() {
    let mut scene = Scene::new(100, 24).with_history([message(0, OWN, "question")]);
    let notes = distchat_node::RoomName::parse_local("dm/me").unwrap();
    scene.history.entry(notes).or_default();
    scene.settle();
    scene.app.lose_focus();
    scene.app.update_rooms(Vec::new(), scene.now);
    scene.arrives(message(1, 2, "me: answer"));
    assert!(matches!(scene.effects[..], [Effect::WillNotify(_)]), "{:?}", scene.effects);
}

#[test]
fn mentions_beyond_the_limit_are_summarised_after_a_minute() {
    let mut scene = Scene::new(80, 24);
    scene.open("rust");
    scene.settle();
    for second in 10..15 {
        scene.arrives_in("rust", message(second, 2, "me: look"));
    }
    let shown = scene.effects.iter().filter(|effect| matches!(effect, Effect::Notify { .. }));
    assert_eq!(shown.count(), 3);
    scene.effects.clear();
    scene.now += 60_000;
    scene.settle();
    assert!(matches!(&scene.effects[..], [Effect::Notify { title, .. }] if title.ends_with("rust (several messages)")));
}

/// Lets a minute pass with this inbox. Returns how many notifications come then.
fn notifications_after_a_minute(scene: &mut Scene, inbox: InboxContent) -> usize {
    scene.settle();
    scene.effects.clear();
    scene.app.done(EffectResult::Inbox(Ok(inbox)));
    scene.now += 60_000;
    scene.settle();
    scene.effects.iter().filter(|effect| matches!(effect, Effect::Notify { .. })).count()
}

#[test]
fn summary_comes_although_its_newest_message_is_read() {
    let mut scene = Scene::new(80, 24);
    scene.open("rust");
    scene.settle();
    for second in 10..15 {
        scene.arrives_in("rust", message(second, 2, "me: look"));
    }
    let newest = serde_json::json!({"room": "rust", "line": message(14, 2, "me: look"), "unread": false});
    let newest: InboxItem = serde_json::from_value(newest).unwrap();
    let mut inbox = InboxContent::default();
    inbox.messages.cards.push(newest.into());
    assert_eq!(notifications_after_a_minute(&mut scene, inbox), 1);
}

#[test]
fn waiting_invitations_notify_only_if_one_is_still_open() {
    let invitation = |second: u64| -> distchat_node::Invitation {
        let key = message(second, 2, "").key;
        let from = serde_json::json!({"author": who(2), "nick": "ana"});
        let fields = serde_json::json!({"key": key, "via": "dm/ana", "from": from, "label": "plans", "invited": []});
        serde_json::from_value(fields).unwrap()
    };
    for (invitations, expected) in [(vec![invitation(3)], 1), (Vec::new(), 0)] {
        let mut scene = Scene::new(80, 24);
        scene.settle();
        for second in 0..5 {
            scene.app.update(Update::Invited(Box::new(invitation(second))));
        }
        let inbox = InboxContent { invitations, ..InboxContent::default() };
        assert_eq!(notifications_after_a_minute(&mut scene, inbox), expected);
    }
}

#[test]
fn webhook_in_a_left_room_does_not_pass_for_its_owner() {
    let mut scene = Scene::new(80, 24);
    let room = distchat_node::RoomName::parse_local("acme/dev").unwrap();
    scene.change_state(StateChange::Closed { room: room.clone(), closed: true });
    let mut line = message(0, 2, "@me look");
    line.bot = Some("ci".parse().unwrap());
    scene.app.update(Update::Notification { room, line: Box::new(line) });
    let expected = format!("[bot] ci via ana#{} in acme/dev", who(2).short());
    let effects = &scene.app.effects;
    assert!(matches!(effects.last(), Some(Effect::Notify { title, .. }) if *title == expected), "{effects:?}");
}

#[test]
fn wrapped_link_is_shown_whole() {
    let link = format!("https://example.org/{}", "long/".repeat(30));
    let mut scene = Scene::new(80, 24).with_history([message(0, 2, &format!("see {link}."))]);
    scene.key(KeyCode::Char('o'), KeyModifiers::ALT);
    scene.click(60, scene.rows().iter().position(|row| row.contains("long/long")).unwrap());
    assert!(
        matches!(&scene.effects[..], [Effect::ShowForCopying(one), Effect::ShowForCopying(two)] if one[0] == link && one == two)
    );
}

#[test]
fn history_lists_the_newest() {
    let mut scene = Scene::new(80, 24).with_history([]);
    enter(&mut scene, "/history 2");
    assert_eq!(scene.effects, [Effect::Command(Command::Lines(Page::Newest(2)))]);
    let mut lines: Vec<Line> = vec![message(0, 2, "shown"), message(1, 3, "hidden")];
    lines[1].muted = true;
    let reports = vec![Report::Lines { room: room_name("general"), page: Page::Newest(2), lines }];
    scene.app.done(EffectResult::Ran { from: None, outcome: Outcome { reports, ..Outcome::default() } });
    scene.settle();
    scene.shows("<ana> shown");
    scene.shows_not("hidden");
}

#[test]
fn quotes_lists_and_code_are_drawn_and_the_selected_line_names_who_reacted() {
    let text = "*plan*\n> is it _ready_\n7. one two three four five six seven\n9) ~ten~\n```\n*code*\n```";
    let plan = message(0, 2, text);
    let mut scene = Scene::new(30, 24);
    scene.arrives(plan.clone());
    scene.reacts(3, plan.key, "+");
    scene.settle();
    for row in [
        " plan",
        "  ▎ is it ready",
        "  7. one two three four five",
        "     six seven",
        "  9) ~ten~",
        "  ┆ *code*",
        "  + 1",
    ] {
        assert!(scene.rows().iter().any(|shown| shown.trim_end().ends_with(row)), "{row}\n{}", scene.screen());
    }
    scene.key(KeyCode::Up, KeyModifiers::CONTROL);
    scene.shows("+ 1 bob");
}

#[test]
fn first_position_does_not_wait_for_another_room() {
    let mut scene = Scene::new(80, 24).with_history([message(0, 2, "first")]);
    scene.comes(message(1, 2, "second"));
    scene.app.request_what_is_due();
    let saves = std::mem::take(&mut scene.app.effects);
    assert!(saves.iter().any(|effect| matches!(effect, Effect::Request(IoRequest::SavePosition { .. }))), "{saves:?}");
    scene.open("rust");
    scene.settle();
    assert_eq!(scene.state.read(&room_name("rust")), Some(distchat_node::Key::MIN));
}

#[test]
fn expired_pin_leaves_the_open_list() {
    let mut scene = Scene::new(80, 24).with_history([]);
    let room = room_name("general");
    scene.change_state(StateChange::Lifetime {
        room: room.clone(),
        lifetime: distchat_client::base::units::lifetime("1d").ok(),
    });
    let lines = vec![message(0, 2, "older"), message(3_000, 2, "newer")];
    let reports = vec![Report::Lines { room, page: Page::Pinned, lines }];
    scene.app.done(EffectResult::Ran { from: None, outcome: Outcome { reports, ..Outcome::default() } });
    scene.settle();
    scene.shows("older");
    scene.now += 23 * 3_600_000;
    scene.settle();
    scene.shows("newer");
    scene.shows_not("older");
}

#[test]
fn unread_mark_of_another_window_stays_until_the_user_writes() {
    let first = message(0, 2, "one");
    let room = room_name("general");
    let mut scene = Scene::new(80, 24).with_history([first.clone(), message(1, 2, "two")]);
    scene.change_state(StateChange::Unread { room: room.clone(), from: Some(first.key) });
    scene.arrives(message(2, 2, "three"));
    scene.shows("general 3");
    enter(&mut scene, "back");
    assert_eq!(scene.state.unread_from(&room), None);
}

#[test]
fn position_that_cannot_be_saved_is_not_tried_again_and_again() {
    let mut scene = Scene::new(80, 24).with_history([message(0, 2, "one")]);
    scene.comes(message(1, 2, "two"));
    scene.app.request_what_is_due();
    scene.app.effects.clear();
    scene.app.done(EffectResult::PositionReported { room: room_name("general"), is_saved: false });
    scene.app.request_what_is_due();
    let repeats =
        |effect: &Effect| matches!(effect, Effect::Count(_) | Effect::Request(IoRequest::SavePosition { .. }));
    assert!(!scene.app.effects.iter().any(repeats), "{:?}", scene.app.effects);
}

#[test]
fn unread_mark_keeps_a_position_that_waits_to_be_saved() {
    let mut scene = Scene::new(80, 24).with_history([message(0, 2, "one")]);
    scene.comes(message(1, 2, "two"));
    scene.app.request_what_is_due();
    scene.app.effects.retain(|effect| !matches!(effect, Effect::Request(IoRequest::SavePosition { .. })));
    scene.arrives(message(2, 2, "three"));
    scene.key(KeyCode::Char('u'), KeyModifiers::ALT);
    scene.app.done(EffectResult::PositionReported { room: room_name("general"), is_saved: true });
    scene.settle();
    scene.shows("general 1");
}

#[test]
fn own_bot_is_news_and_is_deleted_only_on_purpose() {
    let typed = message(0, OWN, "typo");
    let alert = message(1, OWN, "[bot] alertmanager: \ndisk full");
    let mut scene = Scene::new(80, 24).with_history([typed.clone()]);
    scene.app.lose_focus();
    scene.arrives(alert.clone());
    for text in ["general 1", "alertmanager bot │ via ", ": disk full"] {
        scene.shows(text);
    }
    scene.app.gain_focus();
    enter(&mut scene, "/react x");
    enter(&mut scene, "/delete");
    scene.key(KeyCode::Up, KeyModifiers::CONTROL);
    enter(&mut scene, "/delete");
    let targets: Vec<_> = scene.posted().iter_mut().filter_map(|post| post.target_mut().copied()).collect();
    assert_eq!(targets, [alert.key, typed.key, alert.key]);
}

#[test]
fn mention_that_passes_during_a_catch_up_is_not_seen() {
    let mention =
        |second| distchat_samples::with(message(second, 2, "@me look"), |line| line.concern = Some(Concern::Mention));
    let seen = |scene: &Scene| -> Vec<_> {
        let reported = scene.effects.iter().filter_map(|effect| match effect {
            Effect::Request(IoRequest::Seen { keys, .. }) => Some(keys.clone()),
            _ => None,
        });
        reported.flatten().collect()
    };
    let mut scene = Scene::new(80, 24);
    scene.arrives(message(0, 2, "hello"));
    let newest_page = vec![mention(200)];
    let earlier_page: Vec<Line> =
        [mention(1)].into_iter().chain((2..100).map(|second| message(second, 2, "news"))).collect();
    for page in [newest_page, earlier_page] {
        scene.app.update(Update::Missed { room: room_name("general"), first: page[0].key });
        page.into_iter().for_each(|line| scene.comes(line));
        scene.settle();
        scene.shows("@me look");
    }
    assert_eq!(seen(&scene), []);

    scene.now += 2_000;
    scene.settle();
    assert_eq!(seen(&scene), [mention(1).key]);
}

#[test]
fn slow_load_of_the_inbox_does_not_undo_a_mark() {
    let mention = message(0, 2, "@me look");
    let mut line = mention.clone();
    line.concern = Some(Concern::Mention);
    let item = serde_json::json!({"room": "general", "line": line, "unread": true});
    let item: InboxItem = serde_json::from_value(item).unwrap();
    let mut unread = InboxContent::default();
    unread.messages.cards.push(item.into());
    let mut scene = Scene::new(80, 24).with_history([mention]);
    let begins_load = |scene: &mut Scene| {
        scene.app.request_what_is_due();
        std::mem::take(&mut scene.app.effects)
            .iter()
            .any(|effect| matches!(effect, Effect::Request(IoRequest::Inbox { .. })))
    };
    let shows = |scene: &mut Scene, text: &str| {
        scene.draw();
        assert!(scene.screen().contains(text), "{}", scene.screen());
    };
    scene.app.done(EffectResult::Inbox(Ok(unread.clone())));
    scene.app.key(KeyEvent::new(KeyCode::Char('i'), KeyModifiers::ALT));
    assert!(begins_load(&mut scene));
    scene.app.key(KeyEvent::from(KeyCode::Tab));
    scene.app.done(EffectResult::Inbox(Ok(unread.clone())));
    shows(&mut scene, "○");

    scene.app.update(Update::Inbox { room: room_name("general") });
    assert!(!begins_load(&mut scene), "the node may not have the mark yet");
    scene.app.done(EffectResult::MarkedInInbox(Ok(())));
    assert!(begins_load(&mut scene));
    scene.app.done(EffectResult::Inbox(Ok(unread.clone())));

    // No update follows a mark that fails.
    scene.app.key(KeyEvent::from(KeyCode::Tab));
    scene.app.done(EffectResult::MarkedInInbox(Err(Problem::new(Code::Store, "the disk is full"))));
    assert!(begins_load(&mut scene));
    scene.app.done(EffectResult::Inbox(Ok(unread)));
    shows(&mut scene, "● mention");
    shows(&mut scene, "the disk is full");
}
