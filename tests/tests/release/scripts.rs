//! Scripts for release 0.6 that got other results from 0.7. Each returns what it gets, so that `other_build` can also run it
//! with the released programs.

use distchat_tests::{
    Launch, Machine, PATIENCE,
    helpers::{socket::RawSocket, wait::ask_until, webhook},
    is,
};
use serde_json::{Value, json};

pub(super) const ALERT: &str = "[bot] ci: @channel prod is down";
pub(super) const COMMIT: &str = "[bot] ci: pushed: rename @all to everyone";

/// Returns the messages that notify, after a webhook has posted an alert and a commit's title.
pub(super) fn alerting(ann: Launch) -> Vec<String> {
    const LAST: &str = "[bot] ci: @here the end";

    let ann = ann.room("ops").start();
    let url = webhook::add_hook(ann.launch(), "ops", "ci");
    for text in ["@channel prod is down", "pushed: rename @all to everyone", "<!here> the end"] {
        webhook::post_text(&url, text);
    }
    let texts_in = |inbox: &Value| -> Vec<String> {
        let messages = inbox["messages"].as_array().unwrap();
        messages.iter().map(|message| message["text"].as_str().unwrap().to_owned()).collect()
    };
    ask_until(&ann, "/inbox", "inbox", |inbox| texts_in(inbox).iter().any(|text| text == LAST));
    let mut notifying = texts_in(&ann.ask("/inbox", "inbox"));
    notifying.retain(|text| text != LAST);
    notifying.sort();
    notifying
}

/// The reactions that two bots are told of. Each has `emoji`, and perhaps `partial`.
pub(super) struct Reactions {
    pub(super) printed: Vec<Value>,
    pub(super) on_socket: Vec<Value>,
}

/// Watches how somebody gives 👀 and then ✅, in the way that a chat of their release does.
pub(super) fn watching_reactions(ann: Launch) -> Reactions {
    let ann = ann.room("ops").options(["--all-events"]).start();
    let question = ann.say_and_wait("deploy?");
    let (mut bot, _) = RawSocket::attach(ann.launch());
    bot.ask(json!({"id": 1, "do": "watch"}));

    let (mut person, hello) = RawSocket::attach(ann.launch());
    let adds_reactions = hello["level"].as_u64().unwrap() >= 3;
    for emoji in ["👀", "✅"] {
        let added = json!({"do": "set-emoji", "to": question.id, "emoji": emoji, "given": true});
        let request = if adds_reactions {
            json!({"id": 1, "do": "post", "room": "ops", "post": added})
        } else {
            json!({"id": 1, "do": "react", "room": "ops", "to": question.id, "emoji": emoji})
        };
        let reply = person.ask(request);
        assert!(reply["problem"].is_null(), "{reply}");
    }
    ann.say("the end");
    ann.wait_for("the last message", PATIENCE, |event| event["text"] == "the end");

    let mut on_socket = Vec::new();
    loop {
        let line = bot.until(|line| line["event"]["reacted"].is_object() || line["event"]["message"].is_object());
        let mut reaction = line["event"]["reacted"]["reaction"].clone();
        if reaction.is_null() {
            break;
        }
        reaction["partial"] = line["partial"].clone();
        on_socket.push(reaction);
    }
    let events = ann.events();
    let printed = events.iter().filter(|event| is(event, "reaction")).map(|event| Value::clone(event));
    Reactions { printed: printed.collect(), on_socket }
}

pub(super) fn emoji_of(reactions: &[Value]) -> Vec<&str> {
    reactions.iter().map(|reaction| reaction["emoji"].as_str().unwrap()).collect()
}

/// Returns those of a webhook's two texts that a search in piped `history` finds.
pub(super) fn searching_history(ann: Launch) -> Vec<&'static str> {
    let _daemon = ann.clone().options(["daemon"]).start();
    let url = webhook::add_hook(&ann, "ops", "ci");
    let mut wanted = vec!["disk > 90%", "v1 -> v2"];
    for text in &wanted {
        webhook::post_text(&url, text);
    }
    let printed = ann.plain().options(["history", "ops"]).run(b"").stdout;
    assert_eq!(printed.len(), wanted.len(), "{printed:?}");
    wanted.retain(|text| printed.iter().any(|line| line.ends_with(text)));
    wanted
}

fn ann() -> Launch {
    Machine::loopback().chat("ann")
}

#[test]
fn webhook_notifies_with_a_leading_mention_only() {
    assert_eq!(alerting(ann()), [ALERT]);
}

#[test]
fn bot_sees_the_last_emoji_and_then_all() {
    let Reactions { printed, on_socket } = watching_reactions(ann());
    for reactions in [&printed, &on_socket] {
        assert_eq!(emoji_of(reactions), ["👀", "✅", "👀 ✅"]);
        let marks: Vec<&Value> = reactions.iter().map(|reaction| &reaction["partial"]).collect();
        assert_eq!(marks, [&Value::Null, &json!(true), &Value::Null]);
    }
    // A client of the socket keeps the reaction with the greatest key.
    let time_of = |reaction: &Value| reaction["key"][0].as_u64().unwrap();
    assert!(time_of(&on_socket[1]) < time_of(&on_socket[2]));
}

#[test]
fn piped_history_keeps_comparisons_and_arrows() {
    assert_eq!(searching_history(ann()), ["disk > 90%", "v1 -> v2"]);
}
