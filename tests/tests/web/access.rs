//! What the routes give to whom.

use std::fs;

use distchat_tests::{
    Chat, Launch, Machine, PATIENCE,
    helpers::{
        command::run,
        page::{Server, parts, request},
        wait::eventually,
    },
    is,
};

use super::{cookie, file, newest_file_path, response_to, script, secret_of, status_of};

/// Shares a file, and returns the request for it.
fn share(launch: &Launch, room: &str) -> String {
    run(launch, &["share", room, file(launch, "f", b"the content").to_str().unwrap()]);
    format!("GET {}", newest_file_path(launch, room))
}

#[test]
fn no_route_gives_data_without_the_token_or_to_another_site() {
    let launch = Machine::loopback().chat("ann");
    let server = Server::on_loopback(launch.clone());
    let (own, token) = parts(&server.url);
    let (guests, code) = parts(&server.guest_url);
    let file = share(&launch, "general");
    let login = format!("POST /login?token={token}");
    let join = format!("POST /join?code={code}&name=Cem");
    let owner = cookie(request(own, &login, &[]));
    let guest = cookie(request(guests, &join, &[]));
    let bearer = format!("Authorization: Bearer {token}");
    assert!(response_to(own, &file, &[&owner]).ends_with("the content"));
    assert_eq!(status_of(guests, &file, &[&guest]), 200);
    assert!(response_to(own, "GET /metrics", &[&bearer]).contains("\ndistchat_room_messages{room=\"general\"} 3\n"));

    for target in [&file, "POST /file?room=general&name=x", "GET /session", "GET /socket"] {
        for (address, right, wrong) in [(own, &owner, &guest), (guests, &guest, &owner)] {
            for secret in ["Cookie: none=1", wrong, &format!("{right}0"), &format!("Authorization: Bearer {code}")] {
                assert_eq!(status_of(address, target, &[secret]), 401, "{target} {secret}");
            }
            for foreign in [
                "Host: example.org",
                "Host: 10.1.2.3",
                "Origin: http://example.org",
                "Origin: http://127.0.0.1:1",
                "Origin: null",
            ] {
                assert_eq!(status_of(address, target, &[right, foreign]), 403, "{target} {foreign}");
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
        assert_eq!(status_of(address, target, &[header]), status, "{target}");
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
    for _ in 0..20 {
        let (status, _) = upload("general", 0);
        assert_eq!(status, 204, "a burst of photos is honest use");
    }
    let mut refusal = None;
    for _ in 0..500 {
        let (status, response) = upload("general", 0);
        if status != 204 {
            refusal = Some((status, response));
            break;
        }
    }
    assert_refused(refusal.unwrap(), 429, "one message a second");
    for number in 1..200 {
        let (status, _) = join(&format!("guest{number}"));
        assert_eq!(status, 204);
    }
    assert_refused(join("late"), 429, "200 guests");

    let private = launch.options(["web", "--no-open", "--guests", "p/team", "--guest-listen", "127.0.0.1:0"]).refused();
    assert_eq!(private.code, Some(2), "{private:?}");
    assert!(private.stderr.concat().contains("only into a public room"), "{private:?}");
}

#[test]
fn opened_browser_gets_a_token_that_works_once() {
    let launch = Machine::loopback().chat("ann");
    let opener = script(&launch, "xdg-open", r#"printf %s "$1" > "$0.tmp" && /bin/mv "$0.tmp" "$0.url""#);
    let folder = opener.parent().unwrap();
    let server = Chat::start(launch.env("PATH", folder.to_str().unwrap()).options(["web", "--port", "0"]));
    let printed = server.wait_for("its URL", PATIENCE, |event| is(event, "web"));
    eventually("the browser is opened", || opener.with_extension("url").exists());
    let url = fs::read_to_string(opener.with_extension("url")).unwrap();
    let (address, ticket) = parts(&url);
    assert_ne!(printed["url"], url);
    let login = format!("POST /login?token={ticket}");
    assert_eq!(status_of(address, &login, &[]), 204);
    assert_eq!(status_of(address, &login, &[]), 401);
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
    let token = secret_of(&server.url).to_owned();
    drop(server);
    assert_eq!(secret_of(&Server::on_loopback(launch).url), token);
}
