//! Scenes with a thread that is long enough to be folded.

use crossterm::event::KeyCode;
use distchat_node::{Change, Concern, Line, Post, Update};
use distchat_samples::room_name;

use super::scene::{OWN, Scene, message};

const BOB: u8 = 3;

/// Returns a question with this many replies.
fn root(replies: u32) -> Line {
    let mut root = message(0, 2, "lunch?");
    root.replies = replies;
    root
}

fn reply(number: u32, by: u8) -> Line {
    let root = root(0).key;
    let mut line = distchat_samples::as_reply(root, message(number.into(), by, &format!("dish{number}")));
    line.thread = Some(root);
    line.folded = true;
    line
}

fn store(scene: &mut Scene, lines: impl IntoIterator<Item = Line>) {
    let history = scene.history.entry(room_name("general")).or_default();
    history.extend(lines.into_iter().map(|line| (line.key, line)));
}

/// Returns a chat that has loaded a thread with these replies.
fn loaded(replies: Vec<Line>) -> Scene {
    let mut scene = Scene::new(80, 40);
    store(&mut scene, [root(replies.len() as u32)]);
    store(&mut scene, replies);
    scene.settle();
    scene
}

fn by_bob(count: u32) -> Vec<Line> {
    (1..=count).map(|number| reply(number, BOB)).collect()
}

fn shown_dishes(scene: &Scene) -> Vec<u32> {
    let screen = scene.screen();
    screen.split_whitespace().filter_map(|word| word.strip_prefix("dish")?.parse().ok()).collect()
}

#[test]
fn thread_folds_from_six_replies_on() {
    assert_eq!(shown_dishes(&loaded(by_bob(5))), [1, 2, 3, 4, 5]);
    let scene = loaded(by_bob(6));
    assert_eq!(shown_dishes(&scene), [6]);
    scene.shows("↳ 6 replies to ana: lunch? · Alt-T opens");
}

#[test]
fn thread_that_fills_several_loads_has_one_row() {
    assert_eq!(shown_dishes(&loaded(by_bob(700))), [700]);
}

#[test]
fn own_replies_and_those_that_concern_the_user_are_not_folded() {
    let mut replies = by_bob(8);
    replies[1] = reply(2, OWN);
    replies[3].concern = Some(Concern::Mention);
    let mut scene = loaded(replies);
    assert_eq!(shown_dishes(&scene), [2, 4, 8]);
    scene.types("/edit soup");
    scene.press(KeyCode::Enter);
    assert_eq!(scene.posted(), [Post::Edit { to: reply(2, OWN).key, text: "soup".to_owned() }]);
}

#[test]
fn reply_that_was_shown_stays_through_new_replies_and_a_reload() {
    let mut scene = loaded(by_bob(6));
    for number in 7..=8 {
        store(&mut scene, [reply(number, BOB), root(number)]);
        for change in [Change::Added(reply(number, BOB).into()), Change::Changed(root(number).into())] {
            scene.app.update(Update::Line { room: room_name("general"), change });
        }
    }
    scene.settle();
    assert_eq!(shown_dishes(&scene), [6, 7, 8]);
    scene.app.event(Update::Lagged { missed: 1 });
    scene.settle();
    assert_eq!(shown_dishes(&scene), [6, 7, 8]);
}

#[test]
fn muted_reply_is_no_row() {
    let mut replies = by_bob(7);
    replies[6] = reply(7, 4);
    let mut scene = loaded(replies);
    scene.mute(4, true);
    assert_eq!(shown_dishes(&scene), [6]);
    scene.shows("↳ 7 replies");
}
