//! Scenes in which a thread grows while the user does something else.

use crossterm::event::{KeyCode, KeyModifiers};
use distchat_node::{Change, Form, Line, Message, Post, Update};
use distchat_samples::room_name;

use super::scene::{OWN, Scene, message, who};

const MUTED: u8 = 4;

fn question() -> Message {
    message(0, 2, "lunch?")
}

/// Reports the reply with this number as a node does.
fn reply_arrives(scene: &mut Scene, number: u32, reply: Message) {
    let mut root = Line::from(question());
    root.replies = number;
    let mut line = Line::from(Message { form: Form::Reply(root.key), ..reply });
    line.thread = Some(root.key);
    line.folded = number > 1;
    line.muted = line.author == who(MUTED);
    for change in [Change::Added(line.into()), Change::Changed(root.into())] {
        scene.app.update(Update::Line { room: room_name("general"), change });
    }
    scene.settle();
}

#[test]
fn reply_is_not_folded_while_it_is_edited() {
    let mut scene = Scene::new(80, 24).with_history([question()]);
    let own = message(1, OWN, "pizza");
    reply_arrives(&mut scene, 1, own.clone());
    scene.types("/edit");
    scene.press(KeyCode::Enter);
    reply_arrives(&mut scene, 2, message(2, 3, "soup"));
    scene.types("!");
    scene.press(KeyCode::Enter);
    assert_eq!(scene.posted(), [Post::Edit { to: own.key, text: "pizza!".to_owned() }]);
    scene.draw();
    scene.shows("↳ 2 replies to ana");
    scene.shows_not("pizza");
}

#[test]
fn row_of_a_thread_stays_until_the_reader_moves() {
    let others = (10..60).map(|second| message(second, 3, "something else"));
    let mut scene = Scene::new(80, 24).with_history(others.chain([question()]));
    reply_arrives(&mut scene, 1, message(2, 3, "soup"));
    // This one was written first, and comes second.
    reply_arrives(&mut scene, 2, message(1, 3, "pizza"));
    scene.key(KeyCode::Home, KeyModifiers::CONTROL);
    scene.shows("↳ 2 replies to ana");
    scene.shows_not("pizza");

    reply_arrives(&mut scene, 3, message(70, 3, "salad"));
    scene.shows("soup");
    scene.key(KeyCode::End, KeyModifiers::CONTROL);
    scene.shows("↳ 3 replies to ana");
    scene.shows("salad");
    scene.key(KeyCode::Home, KeyModifiers::CONTROL);
    scene.shows_not("soup");
}

#[test]
fn thread_has_a_row_although_its_newest_reply_is_muted() {
    let mut scene = Scene::new(80, 24).with_history([question()]);
    reply_arrives(&mut scene, 1, message(1, 3, "soup"));
    reply_arrives(&mut scene, 2, message(2, MUTED, "spam"));
    scene.draw();
    scene.shows("↳ 2 replies to ana");
    scene.shows_not("spam");
    scene.types("/reply yes");
    scene.press(KeyCode::Enter);
    assert_eq!(scene.posted(), [Post::Reply { to: question().key, text: "yes".to_owned() }]);
}
