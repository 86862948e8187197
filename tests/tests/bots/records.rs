//! A program in another language keeps data of its own in a room.

use distchat_tests::{Machine, helpers::socket::ask_socket};
use serde_json::json;

#[test]
fn records_are_posted_and_listed_over_the_socket() {
    let launch = Machine::loopback().chat("ann").room("general");
    let ann = launch.clone().start();
    ann.say_and_wait("no record");
    for (kind, byte) in [(1, 10), (2, 20), (1, 30)] {
        let post = json!({"do": "post-record", "kind": kind, "body": [byte]});
        ask_socket(&launch, "post", json!({"room": "general", "post": post}));
    }

    let all = &ask_socket(&launch, "records", json!({"room": "general", "kind": 1}))["records"];
    assert_eq!([&all[0]["body"], &all[1]["body"]], [&json!([10]), &json!([30])]);
    assert_eq!(all[0]["author"], ann.author());
    let rest = ask_socket(&launch, "records", json!({"room": "general", "kind": 1, "after": all[0]["key"][1]}));
    assert_eq!(rest["records"], json!([all[1]]));
}
