//! This build beside another one, which `DISTCHAT_OTHER_BIN` names: that for Windows under Wine, or for ARM under qemu.

use distchat_tests::{
    Lan, Machine, PATIENCE,
    converge::{converged, reported},
    helpers::{
        self,
        release::{other, succeeds},
        screen::{SIZE, enter, sit},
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
    if std::env::var_os("WINEPREFIX").is_none() {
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
fn shares_a_private_room_a_conversation_and_a_file() {
    let machine = Machine::loopback();
    let ann = machine.chat("ann");
    let bob = other(machine.chat("bob"));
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
#[ignore = "`.ci/full` runs it with another build"]
fn each_gets_a_file_through_the_node_of_the_other() {
    let machine = Machine::loopback();
    let this = machine.chat("ann").options(["--linger", "0"]);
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
    // The other node tells that Cem is typing, too.
    dee.wait("ann typing", |screen| screen.rows().iter().any(|row| row.contains("ann") && row.contains(" typing")));
    for (terminal, text) in [(&cem, "beside its node"), (&ann, "beside its peer")] {
        enter(terminal, "");
        bob.wait_text(text);
    }
    let counters = bob.ask("/counters", "counters").to_string();
    assert!(
        ["charged", "malformed", "refused"].iter().all(|name| counters.contains(&format!("\"{name}\":0"))),
        "{counters}"
    );
}
