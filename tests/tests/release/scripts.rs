//! What scripts rely on in the program's output.

use distchat_tests::{
    Launch, Machine, PATIENCE,
    helpers::{socket::RawSocket, wait::ask_until, webhook},
    is,
};
use serde_json::{Value, json};

const ALERT: &str = "[bot] ci: @channel prod is down";

/// Returns the messages that notify, after a webhook has posted an alert and a commit's title.
fn alerting(ann: Launch) -> Vec<String> {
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

/// The reactions that two bots are told of.
struct Reactions {
    printed: Vec<Value>,
    on_socket: Vec<Value>,
}

/// Watches how somebody gives 👀 and then ✅.
fn watching_reactions(ann: Launch) -> Reactions {
    let ann = ann.room("ops").options(["--all-events"]).start();
    let question = ann.say_and_wait("deploy?");
    let (mut bot, _) = RawSocket::attach(ann.launch());
    bot.ask(json!({"id": 1, "do": "watch", "rooms": ["ops"]}));

    let (mut person, _) = RawSocket::attach(ann.launch());
    for emoji in ["👀", "✅"] {
        let added = json!({"do": "set-emoji", "to": question.id, "emoji": emoji, "given": true});
        let reply = person.ask(json!({"id": 1, "do": "post", "room": "ops", "post": added}));
        assert!(reply["problem"].is_null(), "{reply}");
    }
    ann.say("the end");
    ann.wait_for("the last message", PATIENCE, |event| event["text"] == "the end");

    let mut on_socket = Vec::new();
    loop {
        let line = bot.until(|line| line["event"]["reacted"].is_object() || line["event"]["message"].is_object());
        let reaction = line["event"]["reacted"]["reaction"].clone();
        if reaction.is_null() {
            break;
        }
        on_socket.push(reaction);
    }
    let events = ann.events();
    let printed = events.iter().filter(|event| is(event, "reaction")).map(|event| Value::clone(event));
    Reactions { printed: printed.collect(), on_socket }
}

fn emoji_of(reactions: &[Value]) -> Vec<&str> {
    reactions.iter().map(|reaction| reaction["emoji"].as_str().unwrap()).collect()
}

/// Returns those of a webhook's two texts that a search in piped `history` finds.
fn searching_history(ann: Launch) -> Vec<&'static str> {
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
fn bot_gets_one_event_for_each_reaction() {
    let Reactions { printed, on_socket } = watching_reactions(ann());
    assert_eq!(emoji_of(&printed), ["👀", "👀 ✅"]);
    assert_eq!(emoji_of(&on_socket), ["👀", "👀 ✅"]);
}

#[test]
fn piped_history_keeps_comparisons_and_arrows() {
    assert_eq!(searching_history(ann()), ["disk > 90%", "v1 -> v2"]);
}
