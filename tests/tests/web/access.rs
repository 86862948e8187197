//! What the routes give to whom.

use distchat_tests::Machine;

use super::*;
use crate::private::run;

/// Shares a file, and returns the request for it.
fn share(launch: &Launch, room: &str) -> String {
    run(launch, &["share", room, file(launch, "f", b"the content").to_str().unwrap()]);
    let mut socket = std::os::unix::net::UnixStream::connect(launch.profile_dir().join("socket")).unwrap();
    writeln!(socket, r#"{{"id":1,"do":"files","room":"{room}","count":1}}"#).unwrap();
    let answer = serde_json::Deserializer::from_reader(socket).into_iter::<Value>().nth(1).unwrap().unwrap();
    let key: distchat_node::Key = serde_json::from_value(answer["answer"]["files"][0]["key"].clone()).unwrap();
    format!("GET /file?room={room}&key={}", key.to_bytes().map(|byte| format!("{byte:02x}")).concat())
}

#[test]
fn no_route_gives_data_without_the_token_or_to_another_site() {
    let launch = Machine::loopback().chat("ann");
    let server = Server::on_loopback(launch.clone());
    let ((own, token), (guests, code)) = (parts(&server.url), parts(&server.guest_url));
    let (file, login, join) =
        (share(&launch, "general"), format!("POST /login?token={token}"), format!("POST /join?code={code}&name=Cem"));
    let (owner, guest) = (cookie(request(own, &login, &[])), cookie(request(guests, &join, &[])));
    let bearer = format!("Authorization: Bearer {token}");
    assert!(request(own, &file, &[&owner]).1.ends_with("the content") && request(guests, &file, &[&guest]).0 == 200);
    assert!(request(own, "GET /metrics", &[&bearer]).1.contains("\ndistchat_room_messages{room=\"general\"} 3\n"));

    for target in [&file, "POST /file?room=general&name=x", "GET /session", "GET /socket"] {
        for (address, right, wrong) in [(own, &owner, &guest), (guests, &guest, &owner)] {
            for secret in ["Cookie: none=1", wrong, &format!("{right}0"), &format!("Authorization: Bearer {code}")] {
                assert_eq!(request(address, target, &[secret]).0, 401, "{target} {secret}");
            }
            for foreign in [
                "Host: example.org",
                "Host: 10.1.2.3",
                "Origin: http://example.org",
                "Origin: http://127.0.0.1:1",
                "Origin: null",
            ] {
                assert_eq!(request(address, target, &[right, foreign]).0, 403, "{target} {foreign}");
            }
        }
    }
    for (address, target, header, status) in [
        (own, "GET /metrics", &*guest, 401),
        (own, &login, "Origin: http://example.org", 403),
        (own, &format!("POST /login?token={code}"), &guest, 401),
        (guests, "GET /metrics", &bearer, 404),
        (guests, &file, &bearer, 401),
        (guests, &format!("POST /join?code={token}&name=x"), &owner, 401),
    ] {
        assert_eq!(request(address, target, &[header]).0, status, "{target}");
    }
}

#[test]
#[ignore = "slow"]
fn guests_have_limits_with_clear_refusals() {
    let launch = Machine::loopback().chat("ann");
    let server = Server::on_loopback(launch.clone());
    let (address, code) = parts(&server.guest_url);
    let join = |name: &str| request(address, &format!("POST /join?code={code}&name={name}"), &[]);
    let assert_refused = |(status, response): (u16, String), expected, words| {
        assert!(status == expected && response.contains(words), "{response}")
    };
    assert_refused(join(&"x".repeat(25)), 400, "1 to 24 characters");
    let guest = cookie(join("Cem"));
    let upload = |room: &str, size: u64| {
        request(address, &format!("POST /file?room={room}&name=x"), &[&guest, &format!("Content-Length: {size}")])
    };
    assert_refused(upload("general", 25_000_001), 413, "larger than 25 MB");
    assert_refused(upload("other", 0), 403, "guests cannot");
    assert_refused(request(address, &share(&launch, "other"), &[&guest]), 403, "guests cannot");
    assert!((0..20).all(|_| upload("general", 0).0 == 204), "a burst of photos is honest use");
    assert_refused(
        (0..500).map(|_| upload("general", 0)).find(|(status, _)| *status != 204).unwrap(),
        429,
        "one message a second",
    );
    assert!((1..200).all(|number| join(&format!("guest{number}")).0 == 204));
    assert_refused(join("late"), 429, "200 guests");

    let private = launch.options(["web", "--no-open", "--guests", "p/team", "--guest-listen", "127.0.0.1:0"]).refused();
    assert!(private.code == Some(2) && private.stderr.concat().contains("only into a public room"), "{private:?}");
}

#[test]
fn opened_browser_gets_a_token_that_works_once() {
    let launch = Machine::loopback().chat("ann");
    let opener =
        file(&launch, "xdg-open", b"#!/bin/sh\nprintf %s \"$1\" > \"$0.tmp\" && /bin/mv \"$0.tmp\" \"$0.url\"\n");
    // Another test's child may have the file open for writing, and then it could not be run. A copy is closed.
    let (folder, copy) = (opener.with_file_name("bin"), opener.with_file_name("bin/xdg-open"));
    assert!(std::process::Command::new("install").arg("-D").args([&opener, &copy]).status().unwrap().success());
    let server = Chat::start(launch.env("PATH", folder.to_str().unwrap()).options(["web", "--port", "0"]));
    let printed = server.wait_for("its URL", PATIENCE, |event| is(event, "web"));
    crate::files::eventually("the browser is opened", || copy.with_extension("url").exists());
    let url = fs::read_to_string(copy.with_extension("url")).unwrap();
    let (address, ticket) = parts(&url);
    assert_ne!(printed["url"], url);
    assert_eq!([(); 2].map(|()| request(address, &format!("POST /login?token={ticket}"), &[]).0), [204, 401]);
}

#[test]
fn second_server_of_a_profile_names_the_first_and_changes_nothing() {
    let launch = Machine::loopback().chat("ann");
    let server = Server::on_loopback(launch.clone());
    let saved = || fs::read(launch.profile_dir().join("web.json")).unwrap();
    let before = saved();
    let second = launch.clone().plain().options(["web", "--no-open", "--port", "0"]).refused();
    assert_eq!(second.code, Some(3));
    assert!(second.stderr.concat().contains(&server.url), "{:?}", second.stderr);
    assert_eq!(saved(), before);
    let token = parts(&server.url).1.to_owned();
    drop(server);
    assert_eq!(parts(&Server::on_loopback(launch).url).1, token);
}
