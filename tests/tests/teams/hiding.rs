//! Admins hide messages. Ann owns `acme`, and Bob writes what must go.

use distchat_tests::{
    Browser, Chat, Machine,
    helpers::{
        command::{self, assert_has, attempt, first_of_kind, run, run_plain},
        files::{get, share},
        page::Server,
        private,
        screen::{SIZE, click, enter, sit},
        socket::RawSocket,
        team::{GENERAL, create_team, invite},
        wait::eventually,
    },
    skip,
};
use serde_json::{Value, json};

const SECRET: &str = "swordfish";

/// Waits until a room has a message that fits, and returns it.
#[track_caller]
fn wait_message(chat: &Chat, room: &str, fits: impl Fn(&Value) -> bool) -> Value {
    let mut found = None;
    eventually(&format!("the message in {room}"), || {
        let rows = attempt(chat.launch(), &["history", room, "--earlier"]).stdout;
        found = rows.iter().map(|row| serde_json::from_str::<Value>(row).unwrap()).find(&fits);
        found.is_some()
    });
    found.unwrap()
}

/// Waits for a message whose text has this part, and returns its id.
#[track_caller]
fn wait_id(chat: &Chat, room: &str, part: &str) -> String {
    let message = wait_message(chat, room, |message| message["text"].as_str().is_some_and(|text| text.contains(part)));
    message["id"].as_str().unwrap().to_owned()
}

#[track_caller]
fn wait_hidden(chat: &Chat, room: &str, id: &str, admin: &str) {
    let message = wait_message(chat, room, |message| message["id"] == id && message["hidden_by"]["nick"] == admin);
    assert_eq!(message["text"], "");
    assert_eq!(message["deleted"], true);
}

/// Runs `team hide`, checks its exit code, and returns what it says.
#[track_caller]
fn hide(admin: &Chat, room: &str, id: &str, exit: i32) -> String {
    run_plain(admin.launch(), &["team", "hide", room, "--id", id], "", exit)
}

fn ask_socket(chat: &Chat, mut request: Value) -> Value {
    request["id"] = 1.into();
    let (mut socket, _) = RawSocket::attach(chat.launch());
    socket.ask(request)
}

/// Returns what each way of reading gives. `root` is the id of a thread's first message.
fn views(chat: &Chat, root: &str) -> Vec<String> {
    let commands = [["history", GENERAL], ["tail", GENERAL], ["pins", GENERAL], ["files", GENERAL], ["search", "door"]];
    let mut views = Vec::new();
    for command in commands {
        views.push(attempt(chat.launch(), &command).stdout.concat());
    }
    let inbox = json!({"do": "inbox", "at_most": 9});
    let thread = json!({"do": "thread", "room": GENERAL, "key": root, "at_most": 9});
    for request in [inbox, thread] {
        views.push(ask_socket(chat, request).to_string());
    }
    views
}

#[test]
#[ignore = "slow"]
fn hidden_text_and_file_show_nowhere_until_they_are_shown_again() {
    let machine = Machine::loopback();
    let [ann, mut bob] = ["ann", "bob"].map(|name| machine.chat(name).start());
    create_team(&[&ann, &bob], "");
    share(bob.launch(), GENERAL, "plan.txt", b"the plan");
    bob.say_and_wait("the door is green");
    share(bob.launch(), GENERAL, "swordfish.txt", b"the code");
    let text = bob.say_and_wait("@ann the door opens with swordfish").id;
    ann.wait_text("@ann the door opens with swordfish");
    let file = wait_id(&ann, GENERAL, "swordfish.txt");
    ann.send("/reply not here");
    bob.wait_text("not here");
    run(ann.launch(), &["pin", GENERAL, "--id", &text]);
    let shows_everywhere = || views(&ann, &text).iter().all(|view| view.contains(SECRET));
    eventually("all views have the secret", shows_everywhere);

    assert_has(&hide(&bob, GENERAL, &text, 2), "only an admin");
    let by_member = json!({"do": "post", "room": GENERAL, "post": {"do": "hide", "to": text, "hidden": true}});
    assert_eq!(ask_socket(&bob, by_member)["problem"]["code"], "not-allowed");
    assert_has(&hide(&ann, GENERAL, "0000000000000000", 8), "no message with the id");
    assert_has(&hide(&ann, "general", &text, 2), "not a team's room");
    assert_eq!(ann.ask("/team hide", "error")["code"], "usage");

    bob.stop();
    assert_has(&hide(&ann, GENERAL, &text[..8], 0), "it stays on members' computers");
    ann.ask(&format!("/team hide {GENERAL} --id {file}"), "team_changed");
    bob.restart();
    wait_hidden(&bob, GENERAL, &text, "ann");
    wait_hidden(&bob, GENERAL, &file, "ann");
    run(bob.launch(), &["edit", GENERAL, "--id", &text, "@ann the door still opens with swordfish"]);
    // An edit of a hidden message shows nowhere, so Ann waits until she has all that Bob has.
    let fingerprint = |chat: &Chat| {
        let response = ask_socket(chat, json!({"do": "fingerprint", "room": GENERAL}));
        response.get("answer").unwrap().clone()
    };
    eventually("Ann has the edit", || fingerprint(&ann) == fingerprint(&bob));
    for chat in [&ann, &bob] {
        for view in views(chat, &text) {
            assert!(!view.contains(SECRET), "{view}");
        }
    }
    assert_has(&run_plain(bob.launch(), &["history", GENERAL], "", 0), "(hidden by ann)");
    run_plain(bob.launch(), &["get", GENERAL, "swordfish.txt", "-o", "-"], "", 8);
    assert_eq!(ask_socket(&ann, json!({"do": "cancel-fetch", "room": GENERAL, "key": file}))["answer"], "done");
    let request = json!({"do": "lines", "room": GENERAL, "page": {"these": [text]}});
    assert_eq!(ask_socket(&bob, request)["answer"]["lines"][0]["body"], json!({"deleted": {"action": false}}));
    // What is hidden does not use up a limit.
    let found = first_of_kind(&run(bob.launch(), &["search", "-n", "1", "door"]), "found");
    assert_eq!(found["messages"][0]["text"], "the door is green");
    let files = first_of_kind(&run(bob.launch(), &["files", GENERAL, "-n", "1"]), "files");
    assert_eq!(files["files"][0]["name"], "plan.txt");

    for id in [&text, &file] {
        run(ann.launch(), &["team", "hide", GENERAL, "--id", id, "--off"]);
    }
    wait_id(&ann, GENERAL, "still opens");
    eventually("all views have the secret again", shows_everywhere);
    assert_eq!(get(ann.launch(), GENERAL, "swordfish.txt"), b"the code");

    // The author's `delete` means the hidden message, and not the one before it.
    hide(&ann, GENERAL, &text, 0);
    wait_hidden(&bob, GENERAL, &text, "ann");
    assert_has(&run_plain(bob.launch(), &["delete", GENERAL], "", 2), &format!("--id {}", &text[..8]));
    let said = run_plain(bob.launch(), &["delete", GENERAL, "--id", &text], "", 0);
    assert_eq!(said.matches("change any password").count(), 1, "{said}");
    wait_message(&ann, GENERAL, |message| message["id"] == text && message["hidden_by"].is_null());
    assert_has(&hide(&ann, GENERAL, &text, 8), "deleted already");
}

#[test]
#[ignore = "slow"]
fn hides_in_earlier_and_disappearing_messages_outlast_their_admin() {
    let machine = Machine::loopback();
    let [ann, bob] = ["ann", "bob"].map(|name| machine.chat(name).start());
    private::create_private_team(&[&ann, &bob]);
    ann.say_and_wait("swordfish of old");
    create_team(&[&ann], "");
    let invitation = invite(&ann);
    bob.ask(&format!("/accept {invitation}"), "joined");
    run(ann.launch(), &["team", "admin", "acme", "bob", "--yes"]);
    run(ann.launch(), &["team", "room", "acme/dev", "--from", "p/team", "--yes"]);
    run(ann.launch(), &["team", "room", "acme/tmp", "--keep", "1d"]);
    run(ann.launch(), &["send", "acme/tmp", "swordfish for a day"]);

    let mut hidden = Vec::new();
    for room in ["acme/dev", "acme/tmp"] {
        let id = wait_id(&bob, room, SECRET);
        hide(&bob, room, &id, 0);
        wait_hidden(&ann, room, &id, "bob");
        hidden.push((room, id));
    }
    run(ann.launch(), &["team", "remove", "acme", "bob", "--yes"]);
    run_plain(ann.launch(), &["search", SECRET], "", 8);
    for (room, id) in hidden {
        wait_hidden(&ann, room, &id, "bob");
        run(ann.launch(), &["team", "hide", room, "--id", &id, "--off"]);
        assert_eq!(wait_id(&ann, room, SECRET), id);
    }
}

#[test]
#[ignore = "slow"]
fn hides_and_title_outlast_a_stolen_key_and_a_new_team() {
    let machine = Machine::loopback();
    let [mut ann, bob] = ["ann", "bob"].map(|name| machine.chat(name).start());
    create_team(&[&ann, &bob], "");
    run(ann.launch(), &["team", "rename", GENERAL, "Front Desk"]);
    let [secret, harmless, after_theft] = [SECRET, "harmless", "after the theft"].map(|text| {
        bob.say(text);
        let id = wait_id(&ann, GENERAL, text);
        hide(&ann, GENERAL, &id, 0);
        wait_hidden(&bob, GENERAL, &id, "ann");
        id
    });
    run(ann.launch(), &["team", "hide", GENERAL, "--id", &harmless, "--off"]);
    wait_id(&bob, GENERAL, "harmless");

    let last = wait_message(&ann, GENERAL, |message| message["id"] == after_theft);
    ann.stop();
    run(ann.launch(), &["retire", "--yes", "--since", last["time"].as_str().unwrap()]);
    ann.restart();
    wait_message(&bob, GENERAL, |message| message["id"] == after_theft && message["retired"] == true);
    wait_message(&bob, GENERAL, |message| message["id"] == secret && message["retired"].is_null());

    // A plain member's hides would not count in Bob's team.
    run(bob.launch(), &["team", "create", "fresh"]);
    let invited = bob.ask("/team invite fresh", "team_invitation");
    ann.ask(&format!("/accept {}", invited["invitation"].as_str().unwrap()), "joined");
    let bring_along = ["team", "room", "fresh/desk", "--from", GENERAL, "--yes"];
    assert_has(&run_plain(ann.launch(), &bring_along, "", 2), "has hidden messages");

    let new_key = command::author(ann.launch());
    run(bob.launch(), &["team", "admin", "fresh", &new_key, "--yes"]);
    eventually("Ann is an admin", || {
        let list = first_of_kind(&run(ann.launch(), &["team", "members", "fresh"]), "team_members");
        list["members"].as_array().unwrap().iter().any(|member| member["role"] == "admin")
    });
    run(ann.launch(), &bring_along);
    for chat in [&ann, &bob] {
        wait_hidden(chat, "fresh/desk", &secret, "ann");
        wait_id(chat, "fresh/desk", "harmless");
        run_plain(chat.launch(), &["search", SECRET], "", 8);
    }
    assert_has(&run_plain(ann.launch(), &["team"], "", 0), "fresh/desk “Front Desk”");
}

#[test]
#[ignore = "slow"]
fn chat_and_page_hide_the_selected_message() {
    let machine = Machine::loopback();
    let [ann, bob] = ["ann", "bob"].map(|name| machine.chat(name).start());
    create_team(&[&ann, &bob], "");
    bob.say(SECRET);
    ann.wait_text(SECRET);
    ann.send("/reply not here");
    bob.wait_text("not here");

    let terminal = sit(machine.chat("ann").room(GENERAL), SIZE);
    terminal.wait_text("↪ bob: swordfish");
    click(&terminal, SECRET);
    enter(&terminal, "/team hide");
    terminal.wait_text("is hidden;");
    terminal
        .wait("no trace of the text", |screen| screen.contains("↪ bob: (hidden by ann)") && !screen.contains(SECRET));

    if !skip::browser_or_skip() {
        return;
    }
    let server = Server::start(machine.chat("ann"), &["--port", "0"]);
    let mut page = Browser::open(&machine, &server.url, (1280, 800));
    page.say("/join acme/general");
    page.wait_in_line("not here", "(hidden by ann)");
    page.hover_line("This message was hidden by ann");
    page.click("Show again");
    page.wait_in_line("not here", SECRET);
    terminal.wait_text("↪ bob: swordfish");

    page.hover_line("not here");
    page.click("More actions");
    page.click("Hide for everybody");
    page.wait_line("This message was hidden by ann");
    terminal.wait("the hidden reply", |screen| screen.contains("(hidden by ann)") && !screen.contains("not here"));
}
