//! What commands say when something private is about to become public, and what they never print.

use distchat_tests::{
    Launch, Machine, Terminal,
    helpers::{
        chats::pair,
        command::{run, texts},
        private::{create_private_team, invitation_to},
        screen::enter,
        team::create_team,
        wait::greet,
    },
};

use super::secret;

/// Returns a profile with `p/team`, and the invitation to that.
fn profile() -> (Launch, String) {
    let ann = Machine::loopback().chat("ann").options(["--linger", "0"]);
    run(&ann, &["private", "team"]);
    let invitation = invitation_to(&ann, "p/team");
    (ann, invitation)
}

#[track_caller]
fn stderr(launch: &Launch, command: &[&str], input: &str) -> String {
    let finished = launch.clone().without_rooms().options(command).run(input.as_bytes());
    assert_eq!(finished.code, Some(0), "{finished:?}");
    finished.stderr.concat()
}

#[test]
#[ignore = "slow"]
fn public_namesake_of_a_private_room_is_named_as_public() {
    let (mut ann, bob) = pair(&Machine::loopback(), &["general"]);
    greet(&[&ann, &bob]);
    create_private_team(&[&ann]);
    run(ann.launch(), &["send", "dm/bob", "hi"]);
    let launch = ann.launch().clone().options(["--linger", "0"]);
    for (command, alias) in [
        (&["send", "team", "x"][..], "p/team"),
        (&["edit", "team", "y"], "p/team"),
        (&["share", "team", "--as", "empty"], "p/team"),
        (&["tail", "team"], "p/team"),
        (&["files", "team"], "p/team"),
        (&["search", "y", "--room", "team"], "p/team"),
        (&["send", "p", "team", "x"], "p/team"),
        (&["send", "p:team", "x"], "p/team"),
        (&["send", "@bob", "x"], "dm/bob"),
    ] {
        let said = launch.clone().without_rooms().options(command).run(b"").stderr.concat();
        assert!(said.contains("is a public room") && said.contains(alias), "{command:?}: {said}");
    }
    ann.stop();
    assert!(stderr(&launch, &["send", "team", "z"], "").contains("your private room is p/team"));
    for room in ["general", "p/team"] {
        assert!(!stderr(&launch, &["send", room, "x"], "").contains("public"));
    }
    assert_eq!(texts(&launch, "team")[0], "y", "scripts keep their effect");
}

#[test]
#[ignore = "slow"]
fn text_with_an_invitation_is_sent_with_a_warning() {
    let (ann, invitation) = profile();
    let text = format!("join {}.", invitation.to_uppercase());
    for (command, input) in [
        (&["send", "general", &text][..], ""),
        (&["send", "general"], &text),
        (&["send", "general", "--lines"], &text),
        (&["edit", "general", &text], ""),
        (&["share", "general", "--as", "empty", "--caption", &text], ""),
    ] {
        assert!(stderr(&ann, command, input).contains("has an invitation"), "{command:?}");
    }
    assert_eq!(texts(&ann, "general")[..3], [&*text; 3]);
    assert!(!stderr(&ann, &["send", "general", "back in ~5 minutes"], "").contains("invitation"));

    run(&ann, &["team", "create", "acme"]);
    let invited = run(&ann, &["team", "invite", "acme"]);
    let invitation = invited.iter().find_map(|object| object["invitation"].as_str()).unwrap();
    assert!(stderr(&ann, &["send", "general", invitation], "").contains("`team cancel TEAM INVITATION`"));
    run(&ann, &["team", "cancel", "acme", invitation]);
}

#[test]
fn mangled_invitation_opens_no_public_room() {
    let (ann, invitation) = profile();
    let web = ["web", "--no-open", "--port", "0", "--guest-listen", "127.0.0.1:0", "--guests"];
    for room in [format!("{invitation}."), invitation[1..].to_owned(), invitation[..invitation.len() - 1].to_owned()] {
        for command in [&["send", &room, "x"][..], &["tail", &room, "-f"], &[&web[..], &[&room]].concat()] {
            let finished = ann.clone().options(command).run(b"");
            let said = finished.stderr.concat();
            assert_eq!(finished.code, Some(2), "{finished:?}");
            assert!(said.contains("invitation"), "{finished:?}");
            assert!(!said.contains(&secret(&invitation)[..20]), "{said}");
        }
    }
    assert!(stderr(&ann, &["send", secret(&invitation), "x"], "").contains("is a public room"));
}

#[test]
#[ignore = "slow"]
fn refusals_and_logs_do_not_repeat_an_invitation() {
    let (ann, invitation) = profile();
    let ann = ann.options(["--log", "distchat=trace,distchat_node=trace"]);
    let [alias, person, mangled] = ["p/{}", "dm/{}", "{}."].map(|form| form.replace("{}", &invitation));
    for command in [
        &["block", &invitation][..],
        &["unblock", &invitation],
        &["verify", &invitation],
        &["invite", "p/team", &invitation],
        &["invite", &mangled],
        &["remove", "p/team", &invitation],
        &["send", &alias, "x"],
        &["send", &person, "x"],
        &["history", &mangled],
        &["get", "p/team", &invitation],
        &["share", "p/team", &invitation],
        &["import", &invitation],
        &["rooms", &invitation],
        &[&invitation],
        &["web", "--no-open", "--guest-listen", "127.0.0.1:0", "--guests", &invitation],
    ] {
        for launch in [ann.clone(), ann.clone().plain()] {
            let finished = launch.options(command).run(b"");
            assert_ne!(finished.code, Some(0), "{finished:?}");
            assert!(!format!("{finished:?}").contains(secret(&invitation)), "{finished:?}");
        }
    }
}

#[test]
#[ignore = "slow"]
fn person_is_asked_before_posting_in_a_new_public_namesake() {
    let machine = Machine::loopback();
    let gus = machine.chat("gus").start();
    let ana = machine.chat("ana").nick("Ana Lopez").start();
    let namesake = machine.chat("ruiz").nick("Ana Ruiz").start();
    create_team(&[&gus, &ana, &namesake], "");
    let launch = gus.launch().clone().without_rooms().options(["--linger", "0"]);
    run(&launch, &["private", "plans"]);
    let start = |line: &str| Terminal::start_typed(launch.clone().plain().options(line.split(' ')), (200, 24));
    for (line, meant) in [
        ("send ana secret", "dm/ana-lopez or dm/ana-ruiz"),
        ("send @ana-lopez secret", "dm/ana-lopez"),
        ("send acme secret", "acme/general"),
        ("send general secret", "acme/general"),
        ("share plans --as secret", "p/plans"),
    ] {
        let mut terminal = start(line);
        assert!(terminal.wait_text("[y/N]").contains(meant), "{line}");
        enter(&terminal, "");
        assert_eq!(terminal.wait_exit(), Some(2));
    }
    let mut terminal = start("send ana");
    terminal.wait_text("[y/N]");
    terminal.send_bytes(b"y\rtyped\r\x04");
    assert_eq!(terminal.wait_exit(), Some(0));
    for line in ["send ana again", "send whales x"] {
        assert_eq!(start(line).wait_exit(), Some(0), "{line}");
    }
    assert_eq!(texts(&launch, "ana"), ["typed", "again"]);
    assert!(stderr(&launch, &["send", "@ana", "script"], "").contains("dm/ana-lopez"));
}

#[test]
fn script_in_a_terminal_is_not_asked() {
    let (launch, _) = profile();
    let script = "cd; distchat send team hi --linger 0; a=$?; echo other >file; distchat backup file --force; b=$?
        distchat restore file; c=$?; distchat send team apt install -y jq; d=$?
        distchat send team apt install --yes jq; echo codes $a $b $c $d $?";
    let mut shell = launch.shell("sh");
    shell.args(["-c", script]);
    let screen = Terminal::run(launch.clone(), shell, (300, 40)).wait_text("codes 0 0 2 2 2");
    assert!(screen.contains("your private room is p/team"));
    assert!(screen.contains("Use only one of the two"));
    assert_eq!(texts(&launch, "team"), ["hi"]);

    // As `ssh -t` starts it.
    run(&launch, &["private", "plans"]);
    let mut remote = Terminal::start(launch.clone().plain().options(["send", "plans", "hi"]), (300, 40));
    remote.wait_text("your private room is p/plans");
    assert_eq!(remote.wait_exit(), Some(0));
}
