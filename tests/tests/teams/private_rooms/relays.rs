//! Private rooms and second teams beside `acme`: they can use its relay, and users are pointed to a room inside it.

use distchat_tests::{
    Launch,
    helpers::{
        command::{assert_has, attempt, first_of_kind, objects, run, run_plain},
        private::invitation_to,
        relay::{LocalRelay, remote},
        wait::wait_line,
    },
};

const ACCESS: &str = "gets access to the relay of acme";

/// Runs a command, and checks that it neither prints the relay's secret nor hides who gets it.
#[track_caller]
fn lend(launch: &Launch, relay: &LocalRelay, command: &[&str]) {
    let said = run_plain(launch, command, "", 0);
    assert_has(&said, ACCESS);
    let (_, code) = relay.address.rsplit_once(':').unwrap();
    assert!(!said.contains(code), "{said}");
}

#[test]
#[ignore = "slow"]
fn team_name_stands_for_its_relay() {
    let relay = LocalRelay::start();
    let (place, _) = relay.address.rsplit_once(':').unwrap();
    let chat = remote("ann").start();
    let ann = chat.launch();
    assert!(!run_plain(ann, &["private", "plain"], "", 0).contains("--private"));
    run(ann, &["team", "create", "acme", "--via", &relay.address]);

    let created = attempt(ann, &["private", "deal"]);
    assert_has(&created.stderr.concat(), "`distchat team room acme/deal --private`");
    assert_eq!(objects(&created).len(), 1, "{created:?}");

    run(ann, &["team", "create", "local"]);
    for start in ["private club --via", "via p/plain", "team create second --via", "team via local"] {
        for (name, why) in [("acmee", "give the team's name: acme"), ("local", "local has no relay")] {
            let command: Vec<&str> = start.split(' ').chain([name]).collect();
            assert_has(&run_plain(ann, &command, "", 2), why);
        }
    }
    assert_eq!(chat.ask("/via p/plain acmee", "error")["code"], "usage");
    assert_eq!(chat.ask("/team via local acmee", "error")["code"], "bad-relay");

    lend(ann, &relay, &["private", "club", "--via", "Acme"]);
    lend(ann, &relay, &["via", "p/plain", "acme", "--linger=0"]);
    lend(ann, &relay, &["team", "create", "second", "--via", "acme"]);
    lend(ann, &relay, &["team", "via", "local", "acme"]);
    chat.ask("/private typed --via acme", "joined");
    for room in ["p/plain", "p/typed"] {
        assert_eq!(first_of_kind(&run(ann, &["via", room]), "via")["relay"], place);
    }
    for team in ["second", "local"] {
        assert_eq!(first_of_kind(&run(ann, &["team", "via", team]), "team_relay")["relay"], place);
    }

    // Zed is no colleague, and can meet Ann only through the relay.
    let zed = remote("zed");
    run(&zed, &["accept", &invitation_to(ann, "p/club")]);
    run(&zed, &["send", "p/club", "from afar"]);
    wait_line(ann, "p/club", "from afar");
}
