//! Which rooms a client of the socket hears.

use distchat_tests::{
    Machine,
    helpers::{command::run, socket::RawSocket, team::GENERAL},
};
use serde_json::{Value, json};

use super::{SECRET, post, team_on};

#[test]
fn watch_gives_only_the_rooms_that_a_client_has_opened_or_asked_for() {
    let [ann] = team_on(&Machine::loopback(), ["ann"]);
    for (mut watch, opens_team_room, hears_team) in [
        (json!({}), false, false),
        (json!({}), true, true),
        (json!({"rooms": [GENERAL]}), false, true),
        (json!({"all": true}), false, true),
    ] {
        let (mut raw, _) = RawSocket::attach(ann.launch());
        watch["id"] = 1.into();
        watch["do"] = "watch".into();
        raw.ask(watch.clone());
        raw.ask(json!({"id": 2, "do": "open", "room": "lobby"}));
        if opens_team_room {
            raw.ask(json!({"id": 3, "do": "open", "room": GENERAL}));
        }

        let public_text = format!("public, {watch} {opens_team_room}");
        post(&ann, SECRET);
        run(ann.launch(), &["send", "lobby", &public_text]);
        let is_of_team = |line: &Value| line["event"]["message"]["room"] == GENERAL;
        let is_last = |line: &Value| line["event"]["message"]["message"]["text"] == public_text;
        let first = raw.until(|line| is_of_team(line) || is_last(line));
        assert_eq!(is_of_team(&first), hears_team, "{watch}: {first}");
    }
}
