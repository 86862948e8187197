//! Earlier releases cannot decode the name of a team's room.

use distchat_tests::{
    Machine,
    helpers::{command::run, socket::RawSocket, team::GENERAL},
};
use serde_json::{Value, json};

use super::{SECRET, post, team_on};

/// Whether a line names the room anywhere but in the state's field `teams`, which earlier releases skip.
fn names_room(mut line: Value) -> bool {
    if let Some(state) = line["state"].as_object_mut() {
        state.remove("teams");
    }
    line.to_string().contains(GENERAL)
}

#[test]
fn client_sees_team_rooms_only_if_it_asks() {
    let [ann] = team_on(&Machine::loopback(), ["ann"]);
    for asks in [false, true] {
        let (mut raw, hello) = RawSocket::attach(ann.launch());
        assert_eq!(hello["level"], 4);
        assert!(!names_room(hello));
        let mut ask = |mut request: Value| {
            if asks {
                request["teams"] = true.into();
            }
            let answer = raw.ask(request);
            assert!(answer["problem"].is_null(), "{answer}");
            names_room(answer)
        };
        assert_eq!(ask(json!({"id": 1, "do": "stored-rooms", "private": true})), asks);
        ask(json!({"id": 2, "do": "watch", "updates": true, "alerts": true, "lines": true}));

        let last = format!("public, {asks}");
        post(&ann, SECRET);
        run(ann.launch(), &["send", "lobby", &last]);
        let first = raw.until(|line| names_room(line.clone()) || line.to_string().contains(&last));
        assert_eq!(names_room(first.clone()), asks, "{first}");
    }
}
