//! This build beside another one, which `DISTCHAT_OTHER_BIN` names: a release, or the Windows build under Wine.

#[cfg(target_os = "linux")]
mod scripts;

use distchat_tests::{
    Lan, Launch, Machine, PATIENCE,
    converge::{converged, reported},
    helpers::{
        self,
        release::{has_command, is_release, other, succeeds},
        screen::{SIZE, enter, sit, stop, wait_company, wait_gone, wait_room},
    },
    is_room, skip,
};

/// Returns a LAN whose host 1 is for the other build.
fn lan() -> Option<Lan> {
    let lan = skip::lan_or_skip(2)?;
    // Wine 8 fails to list the adapters of a host with this route.
    lan.ip(1, "route del default");
    Some(lan)
}

/// Release 0.4 has none.
fn has_private_rooms(launch: &Launch) -> bool {
    has_command(launch, "private")
}

#[test]
#[ignore = "`.ci/full` runs it with another build"]
fn shares_a_room() {
    let Some(lan) = lan() else { return };
    let launches = [lan.host(0).chat("ann"), other(lan.host(1).chat("bob"))];
    // Each has more than a page that the other lacks.
    let backlog: String = (0..2000).map(|n| format!("{n:0500}\n")).collect();
    for launch in launches.clone() {
        let finished = launch.room("general").options(["--linger", "0"]).run(backlog.as_bytes());
        assert_eq!(finished.code, Some(0), "{:?}", finished.stderr);
    }
    let [ann, bob] = launches.map(|launch| launch.room("general").start());
    assert_eq!(ann.say_and_wait("grüß dich").id, bob.wait_text("grüß dich").id);
    assert_eq!(bob.say_and_wait("你好").id, ann.wait_text("你好").id);
    assert_eq!(converged(&[&ann, &bob], &reported([&ann, &bob]), PATIENCE).len(), 4002);
}

#[cfg(target_os = "linux")]
#[test]
#[ignore = "`.ci/full` runs it with another build"]
fn sees_two_devices_as_one_person() {
    let Some(lan) = lan() else { return };
    let launches = ["ann", "laptop"].map(|name| lan.host(0).chat(name).room("general"));
    let bob = other(lan.host(1).chat("bob")).room("general").start();
    let desk = launches[0].clone().start();
    // The room gets its home first. With several devices, one without a home holds strangers back.
    desk.say("before linking");
    bob.wait_text("before linking");
    helpers::devices::link(&launches[0], &launches[1]);
    let laptop = launches[1].clone().start();
    for (device, text) in [(&desk, "from the desk"), (&laptop, "from the laptop")] {
        device.say(text);
        assert_eq!(bob.wait_text(text).author, desk.author());
    }
    assert_eq!(bob.ask("/who", "members")["members"].as_array().unwrap().len(), 2);
    if has_private_rooms(bob.launch()) {
        desk.ask(&format!("/unblock {}", bob.author()), "contact");
        bob.send(&format!("/msg {} for both", desk.author()));
        assert_eq!(desk.wait_text("for both").id, laptop.wait_text("for both").id);
    }
}

#[cfg(target_os = "linux")]
#[test]
#[ignore = "`.ci/full` runs it with another build"]
fn device_agrees_with_one_of_this_build() {
    use distchat_tests::helpers::{
        devices::{link, wait_standing},
        private::{create_private_team, invitation},
        wait::{eventually, greet, wait_open},
    };

    let Some(lan) = lan() else { return };
    for (name, is_first) in [("ann", true), ("bob", false)] {
        let this = lan.host(0).chat(name).room(name);
        let other = other(lan.host(1).chat(name)).room(name);
        if !has_command(&other, "link") {
            return;
        }
        if is_first {
            link(&this, &other)
        } else {
            link(&other, &this)
        }
        let [this, other] = [this, other].map(Launch::start);
        let [eve, fay] = ["eve", "fay"].map(|who| lan.host(0).chat(&format!("{who}-{name}")).nick(who).start());
        create_private_team(&[&this, &eve, &fay]);
        wait_open(&other, "p/team");
        other.send("/join p/team");
        greet(&[&this, &eve, &fay]);
        for (decides, follows, removed) in [(&this, &other, eve.author()), (&other, &this, fay.author())] {
            eventually("the member is known", || {
                let remove = ["remove", "p/team", &removed, "--yes"];
                decides.launch().clone().without_rooms().options(remove).run(b"").code == Some(0)
            });
            eventually("the other device follows", || invitation(follows.launch()) == invitation(decides.launch()));
            decides.ask(&format!("/block {removed}"), "contact");
            wait_standing(follows, &removed, "blocked");
        }
    }
}

#[test]
#[ignore = "`.ci/full` runs it with another build"]
fn command_runs_beside_its_daemon() {
    let Some(lan) = lan() else { return };
    let ann = lan.host(0).chat("ann").room("general").start();
    let bob = other(lan.host(1).chat("bob"));
    let mut daemon = bob.clone().options(["daemon"]).room("general").start();
    succeeds(bob.clone(), &["send", "general", "--wait", "1", "through the daemon"]);
    assert_eq!(ann.wait_text("through the daemon").author, daemon.author());
    succeeds(lan.host(0).chat("ann"), &["send", "general", "--wait", "1", "and back"]);
    assert!(succeeds(bob.clone(), &["tail", "general"]).contains("and back"));
    daemon.kill9();
    assert!(succeeds(bob, &["tail", "general"]).contains("and back"));
}

#[cfg(target_os = "linux")]
#[test]
#[ignore = "`.ci/cross` runs it with the Windows build"]
fn starts_at_login() {
    use std::process::{Command, Stdio};

    use serde_json::Value;

    let Some(lan) = lan() else { return };
    let bob = other(lan.host(1).chat("bob")).data_dir(lan.host(1).directory().join("R&D's 50% $x"));
    if std::env::var_os("WINEPREFIX").is_none() || !has_command(&bob, "service") {
        return;
    }
    // Wine hands its own streams down to the programs that stay, so a pipe would never end.
    let output = |command: &mut Command| {
        let file = tempfile::NamedTempFile::new().unwrap();
        command.stdin(Stdio::null()).stdout(file.reopen().unwrap()).stderr(Stdio::inherit());
        assert!(lan.on(1, || command.status().unwrap()).success(), "{command:?}");
        String::from_utf8_lossy(&std::fs::read(file).unwrap()).into_owned()
    };
    let service = |line: &str| -> Value {
        let printed = output(&mut bob.clone().options(["service"]).options(line.split(' ')).command());
        serde_json::from_str(printed.lines().last().unwrap()).unwrap()
    };
    let wine = |arguments: &[&str]| output(Command::new("wine").args(arguments));
    let key = r"HKCU\Software\Microsoft\Windows\CurrentVersion\Run";

    let installed = service("install --room general --port 7002");
    assert!(installed["starts_at_login"] == true && installed["process"].is_u64(), "{installed}");
    let name = installed["entry"].as_str().unwrap().rsplit('\\').next().unwrap();
    assert!(wine(&["reg", "query", key]).contains(name));
    assert!(service("stop")["process"].is_null());

    // This runs what Windows runs at login.
    wine(&["wineboot"]);
    helpers::wait::eventually("the page is served", || service("status")["url"] == "http://127.0.0.1:7002/");
    assert_eq!(lan.on(1, || helpers::page::request("127.0.0.1:7002", "GET /", &[]).0), 200);
    succeeds(lan.host(0).chat("ann"), &["send", "general", "--wait", "1", "good morning"]);

    let removed = service("remove");
    assert!(removed["entry"].is_null() && removed["process"].is_null(), "{removed}");
    assert!(!wine(&["reg", "query", key]).contains(name));
}

#[test]
#[ignore = "`.ci/full` runs it with another build"]
fn each_attaches_to_the_node_of_the_other() {
    let this = Machine::loopback().chat("ann").options(["--linger", "0"]);
    for (host, client, text) in [(other(this.clone()), this.clone(), "one"), (this.clone(), other(this), "two")] {
        let host = host.room("general").start();
        host.wait_for("the room", PATIENCE, |event| is_room(event, "general", "open"));
        succeeds(client.clone(), &["send", "general", text]);
        host.wait_text(text);
        assert!(succeeds(client, &["tail", "general"]).contains("\"one\""));
    }
}

#[test]
#[ignore = "`.ci/full` runs it with another build"]
fn carries_an_envelope_and_attaches_beside_a_conversation() {
    let Some(lan) = lan() else { return };
    let carrier = other(lan.host(1).chat("cem")).room("general").start();
    let mut bob = lan.host(0).chat("bob").room("general").start();
    bob.say("back soon");
    carrier.wait_text("back soon");
    bob.stop();
    let mut ann = lan.host(0).chat("ann").room("general").start();
    ann.wait_text("back soon");
    ann.send(&format!("/msg {} sealed", bob.author()));
    ann.wait_for("the envelope to be carried", PATIENCE, |event| event["event"] == "carried");
    let rooms = succeeds(other(lan.host(0).chat("ann")), &["rooms"]);
    assert!(rooms.contains("general") && rooms.contains("dm") == has_private_rooms(carrier.launch()), "{rooms}");
    ann.stop();
    bob.restart();
    assert_eq!(bob.wait_text("sealed").author, ann.author());
    assert_eq!(carrier.history().len(), 1);
}

#[test]
#[ignore = "`.ci/full` runs it with another build"]
fn shares_a_private_room_a_conversation_and_a_file() {
    let machine = Machine::loopback();
    let ann = machine.chat("ann");
    let bob = other(machine.chat("bob"));
    if !has_private_rooms(&bob) {
        return;
    }
    let daemons = [&ann, &bob].map(|launch| launch.clone().options(["daemon"]).start());
    succeeds(bob.clone(), &["private", "team"]);
    let invitation = succeeds(bob.clone().plain(), &["invite", "p/team"]);
    succeeds(ann.clone(), &["accept", &invitation]);
    for (from, to, daemon) in [(&ann, &bob, &daemons[1]), (&bob, &ann, &daemons[0])] {
        let name = format!("for-{}", daemon.author());
        succeeds(from.clone(), &["send", &format!("dm/{}", daemon.author()), "--wait", "1", "directly"]);
        let shared = from.clone().options(["share", "p/team", "--as", &name, "--wait", "1"]).run(b"content\n");
        assert_eq!(shared.code, Some(0), "{shared:?}");
        assert_eq!(succeeds(to.clone().plain(), &["get", "p/team", &name, "-o", "-"]), "content");
    }
}

#[test]
#[ignore = "`.ci/full` runs it with a release"]
fn each_gets_a_file_through_the_node_of_the_other() {
    let machine = Machine::loopback();
    let this = machine.chat("ann").options(["--linger", "0"]);
    if !has_private_rooms(&other(this.clone())) {
        return;
    }
    let content: Vec<u8> = (0..700_000_u32).flat_map(u32::to_le_bytes).collect();
    for (host, client, name) in [(other(this.clone()), this.clone(), "one"), (this.clone(), other(this), "two")] {
        let host = host.room("general").start();
        host.wait_for("the room", PATIENCE, |event| is_room(event, "general", "open"));
        let shared = client.clone().options(["share", "general", "--as", name]).run(&content);
        assert_eq!(shared.code, Some(0), "{shared:?}");
        let saved = machine.directory().join(name);
        succeeds(client, &["get", "general", name, "-o", saved.to_str().unwrap()]);
        assert!(std::fs::read(saved).unwrap() == content);
    }
}

#[test]
#[ignore = "`.ci/full` runs it with a release"]
fn chat_keeps_the_state_beside_a_released_node() {
    let machine = Machine::loopback();
    let launch = machine.chat("ann").options(["--linger", "0"]);
    let bob = machine.chat("bob").room("rust").start();
    let mut released = sit(other(launch.clone()).room("general").room("rust"), SIZE);
    stop(&mut released);
    let mut daemon = other(launch.clone()).options(["daemon"]).room("general").start();

    let mut ann = sit(launch.clone(), SIZE);
    ann.key(distchat_tests::Key::Alt('2'));
    wait_company(&ann);
    bob.say("buy this");
    ann.wait_text("buy this");
    // His name is a message of its own, which may arrive later.
    ann.wait_text("bob │");
    enter(&ann, "/mute bob");
    wait_gone(&ann, "buy this");
    bob.say("buy that");
    bob.send("/topic sales");
    assert!(!ann.wait_text("sales").contains("buy that"));
    for line in ["/nick Anna", "/leave general", "/join attic", "up here"] {
        enter(&ann, line);
    }
    ann.wait("her line", |screen| screen.rows().iter().any(|row| row.contains("Anna │") && row.contains("up here")));
    stop(&mut ann);
    daemon.stop();

    let ann = sit(launch.clone(), SIZE);
    wait_room(&ann, "attic");
    assert!(!ann.wait_text("1 rust").contains("general"));
    ann.key(distchat_tests::Key::Alt('1'));
    // The room is listed before it is open. Its topic shows that it is.
    ann.wait_text("sales");
    enter(&ann, "/mute");
    ann.wait_text("muted here: bob");
    assert!(succeeds(launch, &["send", "new", "hello"]).contains("Anna"));
}

#[test]
#[ignore = "`.ci/full` runs it with another build"]
fn typing_disturbs_neither_its_node_nor_its_peers() {
    let machine = Machine::loopback();
    let bob = other(machine.chat("bob")).room("general").start();
    let _daemon = other(machine.chat("cem")).options(["daemon"]).room("general").start();
    let [ann, cem, dee] = ["ann", "cem", "dee"].map(|name| sit(machine.chat(name).room("general"), SIZE));
    for (terminal, text) in [(&cem, "beside its node"), (&ann, "beside its peer")] {
        terminal.wait_text("4 online");
        terminal.type_text(text);
    }
    // From 0.5 on, the other node tells that Cem is typing, too.
    dee.wait("ann typing", |screen| screen.rows().iter().any(|row| row.contains("ann") && row.contains(" typing")));
    for (terminal, text) in [(&cem, "beside its node"), (&ann, "beside its peer")] {
        enter(terminal, "");
        bob.wait_text(text);
    }
    assert!(!cem.screen().contains("older release"));
    let counters = bob.ask("/counters", "counters").to_string();
    assert!(
        ["charged", "malformed", "refused"].iter().all(|name| counters.contains(&format!("\"{name}\":0"))),
        "{counters}"
    );
}

#[cfg(target_os = "linux")]
#[test]
#[ignore = "`.ci/full` runs it with a release"]
fn shares_a_team_whichever_build_owns_it() {
    use distchat_tests::helpers::{
        disk::is_on_disk,
        team::{GENERAL, create_team},
        wait::room_of,
    };

    for other_is_owner in [true, false] {
        let machine = Machine::loopback();
        let released = other(machine.chat("ann"));
        // Teams came with release 0.6.
        if !has_command(&released, "team") {
            return;
        }
        let ann = released.start();
        let bob = machine.chat("bob").start();
        let eve = machine.chat("eve").start();
        let [owner, member] = if other_is_owner { [&ann, &bob] } else { [&bob, &ann] };
        create_team(&[owner, member, &eve], "");

        owner.ask("/team remove acme eve --yes", "team_removed");
        owner.say("swordfish");
        assert_eq!(room_of(member, "swordfish"), GENERAL);
        member.say("I have followed");
        assert_eq!(room_of(owner, "I have followed"), GENERAL);
        if !other_is_owner {
            // A release that knows no hides stores one like any message, and stays in sync.
            let id = owner.wait_text("I have followed").id;
            owner.ask(&format!("/team hide {GENERAL} --id {id}"), "team_changed");
            owner.say("tidied up");
            member.wait_text("tidied up");
            helpers::wait::settle(&[member]);
        }
        assert!(!is_on_disk(eve.launch(), "swordfish"));
    }
}

#[test]
#[ignore = "`.ci/full` runs it with a release"]
fn each_resumes_the_cursor_of_the_other() {
    let machine = Machine::loopback();
    let this = machine.chat("ann").options(["--linger", "0"]);
    let released = other(this.clone());
    // Cursors came with teams, in release 0.6.
    if !has_command(&released, "team") {
        return;
    }
    // A release cannot open a history that this build has upgraded, so both use this build's node.
    let _daemon = this.clone().options(["daemon"]).room("general").start();
    let cursor = machine.directory().join("cursor");
    let tail = ["tail", "general", "--cursor", cursor.to_str().unwrap()];
    for (reader, text) in [(&released, "one"), (&this, "two"), (&released, "three")] {
        succeeds(this.clone(), &["send", "general", text]);
        let printed = succeeds(reader.clone(), &tail);
        let message: serde_json::Value = serde_json::from_str(&printed).expect("exactly one message is new");
        assert_eq!(message["text"], text);
    }
}

/// Release 0.5 has private rooms and devices, but no teams.
#[cfg(target_os = "linux")]
fn is_just_before_teams(launch: &Launch) -> bool {
    has_command(launch, "link") && !has_command(launch, "team")
}

#[cfg(target_os = "linux")]
#[test]
#[ignore = "`.ci/full` runs it with a release"]
fn release_without_teams_gets_nothing_of_one_by_invitation_export_or_link() {
    use distchat_tests::helpers::{
        command::attempt,
        disk::is_on_disk,
        team::{GENERAL, create_team, invite},
    };

    let Some(lan) = lan() else { return };
    let [bob, laptop] = ["bob", "laptop"].map(|name| other(lan.host(1).chat(name)));
    if !is_just_before_teams(&bob) {
        return;
    }
    let ann = lan.host(0).chat("ann").start();
    let export = lan.host(0).directory().join("export").display().to_string();
    create_team(&[&ann], "");
    ann.say_and_wait("swordfish");
    succeeds(ann.launch().clone(), &["export", GENERAL, "-o", &export]);
    for command in [["accept", &invite(&ann)], ["import", &export]] {
        let finished = attempt(&bob, &command);
        assert!(matches!(finished.code, Some(1..=9)) && !is_on_disk(&bob, "swordfish"), "{finished:?}");
    }

    helpers::devices::link(ann.launch(), &laptop);
    let laptop = laptop.start();
    ann.ask("/team room acme/dev", "joined");
    ann.say_and_wait("swordfish");
    ann.ask("/private own", "joined");
    ann.say("for both devices");
    helpers::wait::eventually("the device follows", || is_on_disk(laptop.launch(), "for both devices"));
    assert!(!is_on_disk(laptop.launch(), "swordfish"));
}

#[cfg(target_os = "linux")]
#[test]
#[ignore = "`.ci/full` runs it with a release"]
fn release_without_teams_attaches_to_a_daemon_with_teams() {
    let machine = Machine::loopback();
    let this = machine.chat("ann");
    let released = other(machine.chat("ann"));
    if !is_just_before_teams(&released) {
        return;
    }
    let daemon = this.clone().options(["daemon"]).room("general").start();
    let bob = machine.chat("bob").room("general").start();
    succeeds(this.clone(), &["team", "create", "own"]);
    let lines = released.clone().room("general").start();
    let screen = sit(released.clone().room("general"), SIZE);
    screen.wait_text("1 peer · in sync");
    helpers::team::create_team(&[&bob], "");
    bob.ask(&format!("/team invite acme {}", daemon.author()), "team_invitation_sent");
    succeeds(this.clone(), &["accept", &helpers::team::invite(&bob)]);
    succeeds(machine.chat("bob"), &["send", "acme/general", "--wait", "1", "lunch is swordfish"]);

    succeeds(released.clone(), &["send", "general", "lunch is at noon"]);
    screen.wait_text("lunch is at noon");
    enter(&screen, "I will come");
    for chat in [&lines, &bob] {
        chat.wait_text("I will come");
    }
    for command in ["rooms", "peers", "contacts", "usage", "verify", "devices", "search lunch", "history general"] {
        let words: Vec<&str> = command.split(' ').collect();
        let printed = succeeds(released.clone(), &words);
        assert!(!printed.contains("swordfish") && !printed.contains("acme/"), "{printed}");
    }
    assert!(!lines.events().iter().any(|event| event.to_string().contains("swordfish")));
}

/// Bob runs a release with teams, while Ann, who owns the team, does what release 0.6 cannot.
#[cfg(target_os = "linux")]
#[test]
#[ignore = "`.ci/full` runs it with a release"]
fn released_member_stays_in_the_team_and_in_sync() {
    use distchat_tests::Chat;

    use distchat_tests::helpers::{
        command::{attempt, author, run},
        disk::is_on_disk,
        team::{GENERAL, create_team},
        wait::{ask_until, eventually},
    };

    fn wait_line(chat: &Chat, room: &str, text: &str) {
        eventually(text, || attempt(chat.launch(), &["history", room]).stdout.concat().contains(text));
    }

    fn assert_in_sync(ann: &Chat, bob: &Chat, step: &str) {
        for (from, to) in [(ann, bob), (bob, ann)] {
            let text = format!("after {step}, from {}", from.author());
            run(from.launch(), &["send", GENERAL, &text]);
            wait_line(to, GENERAL, &text);
            from.send("/join acme/general");
        }
        // A fingerprint also covers the kinds of messages that Bob does not know.
        eventually(&format!("the replicas are equal after {step}"), || {
            ann.fingerprint().fingerprint == bob.fingerprint().fingerprint
        });
    }

    let machine = Machine::loopback();
    let released = other(machine.chat("bob"));
    if !has_command(&released, "team") {
        return;
    }
    let mut bob = released.start();
    let [mut ann, mut eve] = ["ann", "eve"].map(|name| machine.chat(name).start());
    create_team(&[&ann, &bob, &eve], "");
    let backup = machine.directory().join("backup").display().to_string();
    run(ann.launch(), &["backup", &backup]);

    run(ann.launch(), &["team", "rename", GENERAL, "Town Hall"]);
    bob.say("rude words");
    let rude = ann.wait_text("rude words");
    run(ann.launch(), &["team", "hide", GENERAL, "--id", &rude.id]);
    let export = machine.directory().join("export");
    run(ann.launch(), &["team", "export", "acme", export.to_str().unwrap()]);
    assert!(export.join("index.html").exists());
    assert_in_sync(&ann, &bob, "tidying");
    let hides_nothing = is_release(bob.launch(), "0.6.0");
    let is_shown = succeeds(bob.launch().clone(), &["history", GENERAL]).contains("rude words");
    assert_eq!(is_shown, hides_nothing);

    run(ann.launch(), &["team", "remove", "acme", "eve", "--fetch", "--yes"]);
    assert_in_sync(&ann, &bob, "the removal");
    eve.stop();
    // This build's command, with the released node behind the socket.
    assert!(succeeds(machine.chat("bob").plain(), &["team", "log", "acme"]).contains("ann removed eve"));

    bob.stop();
    run(ann.launch(), &["team", "room", "acme/hr"]);
    run(ann.launch(), &["send", "acme/hr", "in her room"]);
    ann.stop();
    bob.restart();
    run(bob.launch(), &["team", "room", "acme/hr"]);
    run(bob.launch(), &["send", "acme/hr", "in his room"]);
    ann.restart();
    wait_line(&bob, "acme/hr-2", "in her room");
    wait_line(&ann, "acme/hr-2", "in his room");

    // The backup knows of none of this, so Ann gets all of it back from Bob.
    ann.stop();
    std::fs::remove_dir_all(ann.launch().profile_dir()).unwrap();
    run(ann.launch(), &["restore", &backup]);
    run(ann.launch(), &["retire", "--yes"]);
    let new_key = author(ann.launch());
    ann.restart();
    eve.restart();
    for chat in [&ann, &bob] {
        ask_until(chat, "/team members acme", "team_members", |list| {
            let [owner, member] = list["members"].as_array().unwrap().as_slice() else { return false };
            owner["author"] == new_key && owner["role"] == "owner" && member["author"] == bob.author()
        });
    }
    assert_in_sync(&ann, &bob, "the new key");
    ask_until(&ann, "/team", "teams", |list| list["teams"][0]["titles"][GENERAL] == "Town Hall");
    assert!(!succeeds(ann.launch().clone(), &["history", GENERAL]).contains("rude words"));
    for text in ["after the removal", "after the new key"] {
        assert!(!is_on_disk(eve.launch(), text));
    }
}
