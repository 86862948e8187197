//! Scenes with a question.

use crossterm::event::KeyCode;
use distchat_client::execute::Outcome;
use distchat_client::model::command::Command;
use distchat_client::model::question::Question;
use distchat_client::model::report::Report;
use distchat_node::Post;
use distchat_samples::room_name;

use super::scene::Scene;
use crate::app::Effect;
use crate::app::done::EffectResult;

fn asked() -> Scene {
    let mut scene = Scene::new(80, 24).with_history([]);
    let question = Question::new("test", "Really?").answer("send it", Command::Post(Post::text("x"))).holding("x");
    let outcome = Outcome { reports: vec![Report::Question(question.into())], ..Outcome::default() };
    scene.app.done(EffectResult::Ran { from: Some(room_name("general")), outcome });
    scene.settle();
    scene.shows("› cancel");
    scene
}

#[test]
fn cancelling_returns_the_line() {
    for key in [KeyCode::Enter, KeyCode::Esc] {
        let mut scene = asked();
        scene.press(key);
        scene.shows_not("Really?");
        assert_eq!((scene.posted(), &*scene.app.input.editor.text()), (vec![], "x"));
    }
}

#[test]
fn typing_on_does_not_answer() {
    let mut scene = asked();
    scene.press(KeyCode::Down);
    scene.types("yes 1 an");
    scene.press(KeyCode::Tab);
    scene.press(KeyCode::Enter);
    assert_eq!((scene.posted(), &*scene.app.input.editor.text()), (vec![], "yes 1 an"));
    assert_eq!(scene.app.input.history.lines(|_| true), ["x"]);
}

#[test]
fn click_answers() {
    let mut scene = asked();
    scene.click(40, scene.rows().iter().position(|row| row.contains("send it")).unwrap());
    assert_eq!(scene.posted(), [Post::text("x")]);
}

#[test]
fn answer_goes_to_the_room_of_the_question() {
    let mut scene = asked();
    scene.open("other");
    scene.app.switch(&room_name("other"));
    scene.press(KeyCode::Tab);
    scene.press(KeyCode::Enter);
    assert_eq!(scene.effects, [Effect::Post { room: room_name("general"), post: Post::text("x") }]);
}

#[test]
fn room_that_another_window_leaves_names_the_new_readers() {
    let mut scene = Scene::new(120, 24);
    scene.joins("rust");
    scene.left("rust");
    scene.settle();
    scene.shows("rust was closed; you are now in general, which is open to this network");
}
