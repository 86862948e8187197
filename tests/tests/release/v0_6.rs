//! What release 0.6 wrote and answered, from `data/release-0.6`, against this build.

use std::{
    fs,
    io::{Read, Write},
    net::TcpStream,
};

use distchat_tests::{
    Chat, Lan, Launch, PATIENCE,
    binary::workspace,
    helpers::{
        command::texts,
        devices::wait_standing,
        release::{later, unpack},
        socket::RawSocket,
        team::GENERAL,
        wait::{eventually, room_of, wait_open},
    },
    skip,
};
use serde_json::json;

use super::files::{assert_covers, assert_replays, output, parse};

/// Returns a host with the released files. It has the ports of their webhook and their page to itself.
fn host() -> Option<Lan> {
    let lan = skip::loopback_or_skip()?;
    if !skip::clocks_or_skip() {
        return None;
    }
    unpack("release-0.6", lan.host(0));
    Some(lan)
}

fn next_day(lan: &Lan, profile: &str) -> Launch {
    later(lan.host(0), profile, 1)
}

/// Returns a text file of the archive.
fn read(lan: &Lan, name: &str) -> String {
    let path = lan.host(0).data_dir().join(name);
    fs::read_to_string(path).unwrap().trim().to_owned()
}

fn wait_listening(lan: &Lan, address: &str) {
    eventually(&format!("{address} is served"), || lan.on(0, || TcpStream::connect(address).is_ok()));
}

/// Posts a text to a webhook as soon as it is served, and returns the whole response.
fn post(lan: &Lan, url: &str, text: &str) -> String {
    let (address, path) = url.strip_prefix("http://").unwrap().split_once('/').unwrap();
    wait_listening(lan, address);
    let mut stream = lan.on(0, || TcpStream::connect(address).unwrap());
    stream.set_read_timeout(Some(PATIENCE)).unwrap();
    let body = json!({"text": text}).to_string();
    let headers = format!("Content-Type: application/json\r\nContent-Length: {}", body.len());
    write!(stream, "POST /{path} HTTP/1.0\r\n{headers}\r\n\r\n{body}").unwrap();
    let mut response = String::new();
    stream.read_to_string(&mut response).unwrap();
    response
}

/// Returns the texts that have arrived since the released cursor was last saved.
#[track_caller]
fn resume(lan: &Lan, launch: &Launch) -> Vec<String> {
    let cursor = lan.host(0).data_dir().join("bot.cursor");
    let printed = output(launch, &["tail", GENERAL, "--cursor", cursor.to_str().unwrap()]);
    let mut texts = Vec::new();
    for object in printed.as_array().unwrap() {
        // A gap would be reported as an error.
        assert_eq!(object["event"], "message", "{object}");
        texts.push(object["text"].as_str().unwrap().to_owned());
    }
    texts
}

#[test]
#[ignore = "slow"]
fn profile_opens_whole_and_forgets_in_time() {
    let Some(lan) = host() else { return };
    let ann = next_day(&lan, "ann");
    assert_replays(&ann, &workspace().join("tests/data/release-0.6/commands.txt"));
    output(&ann, &["verify"]);
    assert_eq!(texts(&later(lan.host(0), "ann", 40), "acme/alerts"), [""; 0]);
}

#[test]
fn webhook_keeps_its_url() {
    let Some(lan) = host() else { return };
    let ann = next_day(&lan, "ann");
    let _daemon = ann.clone().options(["daemon"]).start();
    let response = post(&lan, &read(&lan, "hook-url.txt"), "build 2 is red");
    assert!(response.ends_with("\r\n\r\nok"), "{response}");
    let expected = ["gone in a month", "[bot] ci: build 1 is green", "[bot] ci: build 2 is red"];
    assert_eq!(texts(&ann, "acme/alerts"), expected);
}

#[test]
#[ignore = "slow"]
fn cursor_resumes_in_the_order_of_arrival() {
    let Some(lan) = host() else { return };
    let ann = next_day(&lan, "ann");
    let missed = ["the first one after the cursor", "written before the cursor, arrived after it", "the newest one"];
    assert_eq!(resume(&lan, &ann), missed);
    output(&ann, &["send", GENERAL, "after the upgrade"]);
    assert_eq!(resume(&lan, &ann), ["after the upgrade"]);
}

#[test]
fn inbox_keeps_what_is_read_and_unread() {
    let Some(lan) = host() else { return };
    let ann = next_day(&lan, "ann");
    let _daemon = ann.clone().options(["daemon"]).start();
    let (mut socket, _) = RawSocket::attach(&ann);
    // The inbox lists only open rooms.
    for room in [GENERAL, "dm/bob"] {
        let reply = socket.ask(json!({"id": 1, "do": "open", "room": room}));
        assert!(reply["problem"].is_null(), "{reply}");
    }
    let reply = socket.ask(json!({"id": 2, "do": "inbox", "at_most": 99}));
    let released = parse(&read(&lan, "inbox.json"));
    assert_covers(&reply["answer"]["items"], &released, &[]);
}

#[test]
fn open_invitation_admits_a_newcomer() {
    let Some(lan) = host() else { return };
    let ann = next_day(&lan, "ann").start();
    let cem = next_day(&lan, "cem").start();
    let joined = cem.ask(&format!("/accept {}", read(&lan, "invitation.txt")), "joined");
    assert_eq!(joined["room"], GENERAL);
    cem.say("hello from cem");
    assert_eq!(room_of(&ann, "hello from cem"), GENERAL);
    assert_eq!(room_of(&cem, "the newest one"), GENERAL);
    assert_eq!(ann.ask("/team invitations acme", "team_invitations")["invitations"], json!([]));
}

#[test]
fn members_and_devices_still_agree() {
    let Some(lan) = host() else { return };
    let [ann, bob, laptop] = ["ann", "bob", "laptop"].map(|profile| next_day(&lan, profile).start());
    wait_open(&ann, GENERAL);
    output(ann.launch(), &["send", GENERAL, "after the upgrade"]);
    for device in [&bob, &laptop] {
        assert_eq!(room_of(device, "after the upgrade"), GENERAL);
    }
    bob.ask(&format!("/block {}", ann.author()), "contact");
    wait_standing(&laptop, &ann.author(), "blocked");
}

#[test]
fn service_starts_with_its_installed_options() {
    let Some(lan) = host() else { return };
    let ann = next_day(&lan, "ann");
    // The page remembers its port, too, which would hide a lost option.
    fs::remove_file(ann.profile_dir().join("web.json")).unwrap();
    let service = Chat::start(ann.clone().plain().options(["service", "login"]));
    wait_listening(&lan, "127.0.0.1:7700");
    let status = &output(&ann, &["service", "status"])[0];
    assert_eq!(status["process"], service.pid());
    assert_eq!(
        status["options"],
        json!(["--port=7700", "--listen=/ip4/127.0.0.1/tcp/0", "--no-mdns=true", "--notify=off"])
    );
}

#[test]
#[ignore = "slow"]
fn backup_is_restored() {
    let Some(lan) = host() else { return };
    let ann = next_day(&lan, "ann");
    let commands: [&[&str]; 7] = [
        &["history", GENERAL, "--earlier"],
        &["history", "dm/bob"],
        &["team", "members", "acme"],
        &["team", "invitations", "acme"],
        &["invite", "p/notes"],
        &["contacts"],
        &["hook", "list"],
    ];
    let before = commands.map(|command| output(&ann, command));
    fs::remove_dir_all(ann.profile_dir()).unwrap();
    output(&ann, &["restore", ann.profile_dir().with_extension("backup").to_str().unwrap()]);
    assert_eq!(commands.map(|command| output(&ann, command)), before);
}
