//! What release 0.7 wrote and answered, from `data/release-0.7`, against this build.

use std::fs;

use distchat_tests::{
    Browser, Chat, Lan, Launch,
    binary::workspace,
    helpers::{
        command::{assert_has, author, first_of_kind, run_plain, texts},
        desktop::install_late_desktop,
        page::Server,
        release::{later, unpack},
        socket::{ask_socket, post_on_socket},
        team::GENERAL,
        wait::{eventually, room_of, wait_event, wait_lines},
    },
    skip,
};
use serde_json::{Value, json};

use super::files::{assert_covers, assert_replays, output, stable_output};

/// The local name of Ann's and Bob's private room.
const DEAL: &str = "acme/deal-52e53c";
/// The group message, as Ann names it.
const GROUP: &str = "dm/bob,cyd";
const DEV: &str = "acme/dev";
const THREADS: &str = "acme/threads";

/// Returns a host with the released files. It has the port of their relay to itself.
fn host() -> Option<Lan> {
    let lan = skip::loopback_or_skip()?;
    if !skip::clocks_or_skip() {
        return None;
    }
    unpack("release-0.7", lan.host(0));
    Some(lan)
}

fn next_day(lan: &Lan, profile: &str) -> Launch {
    later(lan.host(0), profile, 1)
}

fn start_relay(lan: &Lan) -> Chat {
    let launch = next_day(lan, "relay").options(["relay"]);
    let relay = Chat::start(launch);
    wait_event(&relay, "relay");
    relay
}

/// Starts a daemon, and opens a room for requests on its socket.
fn start_daemon(launch: &Launch, room: &str) -> Chat {
    let daemon = launch.clone().options(["daemon", "--notify", "off"]).start();
    ask_socket(launch, "open", json!({"room": room}));
    daemon
}

/// Returns the first object of this kind that a command prints.
#[track_caller]
fn printed(launch: &Launch, command: &[&str], kind: &str) -> Value {
    let objects = output(launch, command);
    first_of_kind(objects.as_array().unwrap(), kind)
}

#[track_caller]
fn team(launch: &Launch, name: &str) -> Value {
    let list = printed(launch, &["team", "list"], "teams");
    let teams = list["teams"].as_array().unwrap();
    let found = teams.iter().find(|team| team["team"] == name);
    found.unwrap().clone()
}

#[track_caller]
fn members(launch: &Launch, team: &str) -> Vec<Value> {
    let list = printed(launch, &["team", "members", team], "team_members");
    list["members"].as_array().unwrap().clone()
}

fn has_closed_lunch(launch: &Launch) -> bool {
    let said = run_plain(launch, &["team"], "", 0);
    said.contains("you have closed acme/lunch")
}

fn newest_line(launch: &Launch, room: &str) -> Value {
    let answer = ask_socket(launch, "lines", json!({"room": room, "page": {"newest": 1}}));
    answer["lines"][0].clone()
}

/// Returns the id of a thread's first line. Each thread is named after Ann's mark on it.
#[track_caller]
fn thread_root(launch: &Launch, name: &str) -> Value {
    let text = format!("the {name} thread");
    let history = output(launch, &["history", THREADS]);
    let messages = history.as_array().unwrap();
    let root = messages.iter().find(|message| message["text"] == text);
    root.unwrap()["id"].clone()
}

#[track_caller]
fn thread_status(launch: &Launch, name: &str) -> Value {
    let root = thread_root(launch, name);
    let answer = ask_socket(launch, "thread-status", json!({"room": THREADS, "key": root}));
    answer["status"].clone()
}

#[track_caller]
fn unread_replies(launch: &Launch, name: &str) -> u64 {
    let status = thread_status(launch, name);
    status["unread"].as_u64().unwrap()
}

#[test]
#[ignore = "slow"]
fn profiles_open_whole() {
    let Some(lan) = host() else { return };
    let commands = workspace().join("tests/data/release-0.7/commands.txt");
    assert_replays(&next_day(&lan, "ann"), &commands);
    for profile in ["ann", "laptop", "bob", "cyd", "dan", "eve", "fay", "gus", "gus-retired"] {
        output(&next_day(&lan, profile), &["verify"]);
    }
}

#[test]
fn private_room_goes_on() {
    let Some(lan) = host() else { return };
    let ann = next_day(&lan, "ann").start();
    let bob = next_day(&lan, "bob").start();
    output(bob.launch(), &["send", DEAL, "after the upgrade"]);
    assert_eq!(room_of(&ann, "after the upgrade"), DEAL);
    assert_eq!(texts(ann.launch(), DEAL), ["the price is 40", "agreed", "after the upgrade"]);
}

#[test]
fn group_message_goes_on() {
    let Some(lan) = host() else { return };
    let ann = next_day(&lan, "ann").start();
    let cyd = next_day(&lan, "cyd").start();
    // If the group were lost, this would begin a new one.
    output(cyd.launch(), &["send", "dm/ann,bob", "after the upgrade"]);
    ann.wait_text("after the upgrade");
    assert_eq!(texts(ann.launch(), GROUP), ["lunch for three?", "count me in", "after the upgrade"]);
}

#[test]
fn rooms_keep_their_titles() {
    let Some(lan) = host() else { return };
    let acme = team(&next_day(&lan, "bob"), "acme");
    assert_eq!(acme["titles"][DEV], "Design Team");
    assert_eq!(acme["titles"][DEAL], "Big Deal");
}

#[test]
fn hidden_message_stays_hidden() {
    let Some(lan) = host() else { return };
    let history = stable_output(&next_day(&lan, "bob"), &["history", DEV]);
    let expected = json!([
        {"text": "welcome to dev"},
        {"text": "", "hidden_by": {"nick": "ann"}},
        // Ann has hidden this one, too, and then shown it again.
        {"text": "hidden by mistake"},
        {"text": "we have shipped"},
    ]);
    assert_covers(&history, &expected, &[]);
}

#[test]
fn one_emoji_of_a_reaction_is_taken_back() {
    let Some(lan) = host() else { return };
    let ann = next_day(&lan, "ann");
    let _daemon = start_daemon(&ann, DEV);
    let before = newest_line(&ann, DEV);
    assert_eq!(before["reactions"][0]["emoji"], "🎉 👍 🚀");

    let take_back = json!({"do": "set-emoji", "to": before["key"], "emoji": "👍", "given": false});
    ask_socket(&ann, "post", json!({"room": DEV, "post": take_back}));
    let after = newest_line(&ann, DEV);
    assert_eq!(after["reactions"][0]["emoji"], "🎉 🚀");
}

#[test]
fn threads_keep_what_is_read_and_unread() {
    let Some(lan) = host() else { return };
    let ann = next_day(&lan, "ann");
    let _daemon = start_daemon(&ann, THREADS);
    assert_eq!(unread_replies(&ann, "read"), 0);
    assert_eq!(unread_replies(&ann, "marked"), 1);
    // Ann has read the room, but that does not count for folded replies.
    assert_eq!(unread_replies(&ann, "untouched"), 2);
}

#[test]
fn threads_stay_muted_and_followed() {
    let Some(lan) = host() else { return };
    let ann = next_day(&lan, "ann");
    let bob = next_day(&lan, "bob");
    let _anns_daemon = start_daemon(&ann, THREADS);
    let _bobs_daemon = start_daemon(&bob, THREADS);
    // Ann has begun the muted thread, and has never written in the followed one. So without her marks, only the first
    // reply would concern her.
    for name in ["muted", "followed"] {
        let root = thread_root(&bob, name);
        post_on_socket(&bob, THREADS, json!({"do": "reply", "to": root, "text": "after the upgrade"}));
    }
    eventually("the followed thread has a third unread reply", || unread_replies(&ann, "followed") == 3);
    let muted = thread_status(&ann, "muted");
    assert_eq!(muted["muted"], true);
    assert_eq!(muted["unread"], 0);
}

#[test]
fn closed_room_stays_closed_until_a_mention() {
    let Some(lan) = host() else { return };
    let ann = next_day(&lan, "ann").start();
    let bob = next_day(&lan, "bob").start();
    assert!(has_closed_lunch(ann.launch()));

    output(bob.launch(), &["send", "acme/lunch", "@ann look"]);
    ann.wait_text("@ann look");
    // A script's node looks for mentions only once somebody asks for them.
    ann.ask("/inbox", "inbox");
    eventually("the room is back", || !has_closed_lunch(ann.launch()));
}

#[test]
#[ignore = "slow"]
fn marks_reach_a_device_that_was_off() {
    let Some(lan) = host() else { return };
    let ann = next_day(&lan, "ann");
    let laptop = next_day(&lan, "laptop");
    assert!(!has_closed_lunch(&laptop));

    let _anns_daemon = start_daemon(&ann, THREADS);
    let _laptops_daemon = start_daemon(&laptop, THREADS);
    eventually("the laptop has closed the room", || has_closed_lunch(&laptop));
    let all_texts = texts(&ann, THREADS);
    eventually("the laptop has the threads", || texts(&laptop, THREADS) == all_texts);
    eventually("the laptop has muted the thread", || thread_status(&laptop, "muted")["muted"] == true);
    for (name, unread) in [("read", 0), ("marked", 1), ("untouched", 2)] {
        let what = format!("the {name} thread has {unread} unread replies");
        eventually(&what, || unread_replies(&laptop, name) == unread);
    }
}

#[test]
fn relay_serves_a_file_while_its_sender_is_off() {
    let Some(lan) = host() else { return };
    let _relay = start_relay(&lan);
    let ann = next_day(&lan, "ann");
    // The file's message waits at the relay, too.
    output(&ann, &["history", GENERAL, "--sync"]);
    let fetched = ann.plain().options(["get", GENERAL, "plan.txt", "-o", "-"]).run(b"");
    let plan: Vec<String> = (1..=200).map(|step| format!("step {step} of the plan")).collect();
    assert_eq!(fetched.stdout, plan, "{fetched:?}");
}

#[test]
fn waiting_newcomer_gets_in() {
    let Some(lan) = host() else { return };
    let eve = next_day(&lan, "eve");
    assert_eq!(team(&eve, "acme")["join_progress"], "at_relay");

    // Eve stays off, so Ann can get the request only from the released mailbox.
    let _relay = start_relay(&lan);
    let ann = next_day(&lan, "ann").start();
    eventually("Ann has let Eve in", || members(ann.launch(), "acme").iter().any(|member| member["nick"] == "eve"));

    let eves_chat = eve.clone().start();
    assert_eq!(room_of(&eves_chat, "hello from bob"), GENERAL);
    assert_eq!(team(&eve, "acme")["standing"], "member");
}

#[test]
fn missing_day_is_shown_until_a_member_brings_it() {
    let Some(lan) = host() else { return };
    let dan = next_day(&lan, "dan");
    let is_warned = || run_plain(&dan, &["history", "p/trip"], "", 0).contains("may be missing in p/trip");
    // The relay stays off, so Dan cannot find that out anew.
    assert!(is_warned());

    let dans_chat = dan.clone().start();
    let _fays_chat = next_day(&lan, "fay").start();
    dans_chat.wait_text("while dan was away");
    eventually("the warning ends", || !is_warned());
}

#[test]
fn interrupted_from_brings_the_title_and_hides_again() {
    let Some(lan) = host() else { return };
    let fay = next_day(&lan, "fay");
    let _chat = fay.clone().start();
    eventually("the new room has the title", || team(&fay, "new")["titles"]["new/desk"] == "Front Desk");
    eventually("the new room hides the message", || {
        let history = output(&fay, &["history", "new/desk", "--earlier"]);
        history[0]["text"] == "worth keeping" && history[1]["hidden_by"]["nick"] == "fay"
    });
}

#[test]
#[ignore = "slow"]
fn waiting_retirement_is_finished_without_a_further_key() {
    let Some(lan) = host() else { return };
    let gus = next_day(&lan, "gus");
    let new_key = author(&gus);
    let reminder = run_plain(&gus, &["team"], "", 0);
    assert_has(&reminder, "your old key may still be in club");

    // Gus is the only member, so nobody else can answer.
    output(&gus, &["retire", "--yes", "--force"]);
    let club = Value::from(members(&gus, "club"));
    assert_covers(&club, &json!([{"author": new_key, "role": "owner"}]), &[]);
}

#[test]
#[ignore = "slow"]
fn pending_notification_is_shown() {
    let Some(lan) = host() else { return };
    let machine = lan.host(0);
    let path = install_late_desktop(machine);
    fs::write(machine.directory().join("ready"), "").unwrap();
    let _daemon = next_day(&lan, "ann").env("PATH", &path).options(["daemon"]).start();
    let shown = wait_lines(&machine.directory().join("shown"), 1);
    assert_eq!(shown, ["bob in acme/general"]);
}

#[test]
#[ignore = "slow"]
fn owner_with_a_backup_is_not_reminded() {
    if !skip::browser_or_skip() {
        return;
    }
    let Some(lan) = host() else { return };
    let ann = next_day(&lan, "ann");
    let server = Server::start(ann.clone(), &["--port", "0", "--notify", "off"]);
    let mut page = Browser::open(lan.host(0), &server.url, (1280, 800));
    // The reminder is also hidden until the page knows the teams.
    page.click_on(".team-name button");
    page.wait_text_in("#dialog-title", "Team acme");
    page.wait_hidden("#backup-due");

    // The backup lacks a later team.
    output(&ann, &["team", "create", "club"]);
    page.wait_visible("#backup-due");
}

#[test]
#[ignore = "slow"]
fn backup_is_restored() {
    let Some(lan) = host() else { return };
    let ann = next_day(&lan, "ann");
    let commands: [&[&str]; 4] = [&["history", DEAL], &["history", GROUP], &["history", DEV], &["team", "list"]];
    let before = commands.map(|command| stable_output(&ann, command));

    let backup = ann.profile_dir().with_extension("backup");
    fs::remove_dir_all(ann.profile_dir()).unwrap();
    output(&ann, &["restore", backup.to_str().unwrap()]);
    let after = commands.map(|command| stable_output(&ann, command));
    assert_eq!(after, before);
    assert_eq!(texts(&ann, DEAL), ["the price is 40", "agreed"]);
    assert!(has_closed_lunch(&ann));
}
