//! Commands refuse to make something private public, and never print a secret.

use distchat_tests::{
    Launch, Machine, Terminal,
    helpers::{
        command::{assert_has, attempt, run, run_plain, texts},
        private::invitation_to,
        screen::enter,
        team::{create_room, create_team},
        wait::eventually,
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
fn refusal(launch: &Launch, command: &[&str], input: &str) -> String {
    run_plain(launch, command, input, 2)
}

#[test]
fn script_with_a_private_room_starts_no_public_one() {
    let (ann, _) = profile();
    for (command, hint) in [
        (&["send", "team", "x"][..], "p/team"),
        (&["send", "p", "team", "x"], "p/team"),
        (&["send", "p:team", "x"], "p/team"),
        (&["share", "team", "--as", "empty"], "p/team"),
        (&["hook", "add", "team", "ci"], "p/team"),
        (&["send", "whales", "x"], "a new public room"),
    ] {
        let said = refusal(&ann, command, "");
        assert!(said.contains(hint) && said.contains("--yes"), "{command:?}: {said}");
    }
    assert_has(&refusal(&ann, &["--room", "whales"], "x\n"), "a new public room");
    assert_has(&refusal(&ann, &[], "x\n"), "--room p/team");
    let rooms = run(&ann, &["rooms"]);
    assert_eq!(rooms[0]["rooms"].as_array().unwrap().len(), 1, "{rooms:?}");

    run(&ann, &["send", "team", "on purpose", "--yes"]);
    run(&ann, &["send", "team", "and from then on"]);
    assert_eq!(texts(&ann, "team"), ["on purpose", "and from then on"]);
}

#[test]
fn script_of_a_team_guesses_no_room() {
    let machine = Machine::loopback();
    let [ann, bo] = ["ann", "bo"].map(|name| machine.chat(name).start());
    create_team(&[&ann, &bo], "");
    let ann = ann.launch();
    run(ann, &["team", "room", "acme/hr"]);
    for (room, hint) in [("acme-hr", "acme/hr"), ("hr", "acme/hr"), ("salaries", "a new public room"), ("@bo", "dm/bo")]
    {
        assert_has(&refusal(ann, &["send", room, "secret"], ""), hint);
    }
    // A refused pipe does not clear the way for its retry.
    for pipe in [&["--room", "hr"][..], &["--room", "hr", "--nick", "cron"], &["--room", "hr"]] {
        assert_has(&refusal(ann, pipe, "secret\n"), "acme/hr");
    }
    assert_has(&refusal(ann, &["--room", "salaries"], "secret\n"), "a new public room");
    assert_has(&run_plain(ann, &[], "/join wages\nsecret\n", 2), "a new public room");
    assert_has(&run_plain(ann, &["--room", "acme/hr"], "/join wages\nsecret\n", 1), "a new public room");
    assert!(texts(ann, "acme/hr").is_empty());

    let private = create_room(ann, "acme/deal", &[]);
    run(bo.launch(), &["team", "room", "acme/deal"]);
    eventually("ann has the open room", || attempt(ann, &["send", "acme/deal", "open", "--yes"]).code == Some(0));
    assert_has(&refusal(ann, &["send", "acme/deal", "secret"], ""), &private);
    assert_has(&refusal(ann, &["--room", "acme/deal"], "secret\n"), &private);
    assert_eq!(texts(ann, "acme/deal"), ["open"]);
}

#[test]
fn look_into_a_public_room_does_not_start_it() {
    let machine = Machine::loopback();
    let stranger = machine.chat("eve").room("hr").start();
    stranger.say_and_wait("anybody?");
    let ann = machine.chat("ann");
    run(&ann, &["private", "hr"]);
    assert_eq!(run(&ann, &["history", "hr", "--sync"])[0]["text"], "anybody?");
    assert_has(&refusal(&ann, &["send", "hr", "secret"], ""), "p/hr");
    assert_has(&refusal(&ann, &["--room", "hr", "--nick", "cron"], "secret\n"), "p/hr");
    assert_has(&refusal(&ann, &["--room", "hr"], "secret\n"), "p/hr");
}

#[test]
fn text_with_an_invitation_needs_yes() {
    let (ann, invitation) = profile();
    run(&ann, &["send", "general", "back in ~5 minutes", "--yes"]);
    let id = run(&ann, &["history", "general"])[0]["id"].as_str().unwrap().to_owned();
    let text = format!("join {}.", invitation.to_uppercase());
    for (command, input) in [
        (&["send", "general", &text][..], String::new()),
        (&["send", "general"], text.clone()),
        (&["edit", "general", "--id", &id, &text], String::new()),
        (&["share", "general", "--as", "empty", "--caption", &text], String::new()),
        (&["send", "general", "--lines"], format!("before\n{text}\nafter\n")),
    ] {
        assert_has(&refusal(&ann, command, &input), "has an invitation");
    }
    assert_eq!(texts(&ann, "general"), ["back in ~5 minutes", "before", "after"]);
    run_plain(&ann, &["send", "general", "--lines", "--yes"], &text, 0);
    assert_eq!(texts(&ann, "general").last(), Some(&text));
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
    assert_has(&refusal(&ann, &["send", secret(&invitation), "x"], ""), "is a public room");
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
        ("send whales x", "a new public room"),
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
    assert_eq!(start("send ana again").wait_exit(), Some(0));
    assert_eq!(texts(&launch, "ana"), ["typed", "again"]);
    assert_has(&refusal(&launch, &["send", "@ana", "script"], ""), "dm/ana-lopez");
}

#[test]
fn script_in_a_terminal_is_refused_and_not_asked() {
    let (launch, _) = profile();
    let script = "cd; distchat send team hi --linger 0; a=$?; echo other >file; distchat backup file --force; b=$?
        distchat restore file; c=$?; distchat send team apt install -y jq; d=$?
        distchat send team apt install --yes jq; echo codes $a $b $c $d $?";
    let mut shell = launch.shell("sh");
    shell.args(["-c", script]);
    let screen = Terminal::run(launch.clone(), shell, (300, 40)).wait_text("codes 2 0 2 2 2");
    assert!(screen.contains("your private room is p/team"));
    assert!(screen.contains("Use only one of the two"));
    assert!(screen.contains("--yes may be a word of the text"));
    assert_eq!(attempt(&launch, &["history", "team"]).code, Some(8));

    // As `ssh -t` starts it.
    run(&launch, &["private", "plans"]);
    let mut remote = Terminal::start(launch.clone().plain().options(["send", "plans", "hi"]), (300, 40));
    remote.wait_text("your private room is p/plans");
    assert_eq!(remote.wait_exit(), Some(2));
}
