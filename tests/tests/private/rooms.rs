//! Private rooms: who can read them, invitations, and removing a member.

use std::{
    io::{BufRead, BufReader, Write},
    os::unix::net::UnixStream,
    sync::Mutex,
    time::{Duration, Instant},
};

use distchat_crdt::{RoomId, RoomName, sync::GossipKey};
use distchat_hostile::{Connection, Rpc};
use distchat_tests::{
    Machine, PATIENCE,
    helpers::{
        chats::{pair, tcp_address},
        command::{attempt, objects, run, texts},
        hostile::meanwhile_on,
        private::{create_private_team, invitation_to},
        wait::{eventually, greet, room_of, wait_event},
    },
    is_message, skip,
};
use futures::AsyncWriteExt;
use serde_json::Value;

use super::{secret, with_typo};

#[test]
#[ignore = "slow"]
fn outsider_gets_no_text_and_members_print_no_secret() {
    let Some(lan) = skip::lan_or_skip(3) else { return };
    let launch = |host, name| lan.host(host).chat(name).room("team").env("DISTCHAT_LOG", "trace");
    let [ann, bob, eve] = [(0, "ann"), (1, "bob"), (2, "eve")].map(|(host, name)| launch(host, name).start());
    greet(&[&ann, &bob, &eve]);
    assert_eq!(ann.ask("/private team", "joined")["room"], "p/team");
    ann.send("/invite bob");
    assert_eq!(wait_event(&bob, "invited")["from"]["nick"], "ann");
    assert_eq!(bob.ask("/accept", "joined")["room"], "p/team");
    let invitation = invitation_to(ann.launch(), "p/team");
    let id = RoomId::of(&RoomName::parse(&invitation).unwrap());

    let node = tcp_address(&ann);
    let heard = Mutex::new(Vec::new());
    let listen = async {
        let connection = Connection::to(node).await.unwrap();
        let mut gossip = connection.speaking("/meshsub/1.1.0").await.unwrap();
        while connection.understood().topics.len() < 2 {
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
        for topic in connection.understood().topics {
            gossip.write_all(&Rpc::default().subscribe(&topic).graft(&topic).bytes()).await.unwrap();
        }
        gossip.flush().await.unwrap();
        loop {
            assert_eq!(connection.understood().topics.len(), 2, "the conversation has no topic");
            *heard.lock().unwrap() = connection.understood().published;
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
    };
    meanwhile_on(&lan, 2, listen, || {
        let deadline = Instant::now() + PATIENCE;
        for number in (0..).take_while(|_| heard.lock().unwrap().len() < 5) {
            assert!(Instant::now() < deadline, "the listener hears no frames");
            ann.say(&format!("confidential {number}"));
            assert_eq!(room_of(&bob, &format!("confidential {number}")), "p/team");
        }
    });
    let public = GossipKey::of(&RoomId::of(&RoomName::parse("team").unwrap()));
    for (_, sealed) in heard.into_inner().unwrap() {
        assert!(public.open(&sealed).is_none());
        assert!(GossipKey::of(&id).open(&sealed).is_some());
        assert!(!sealed.windows(12).any(|window| window == b"confidential"));
    }

    bob.send("/msg ann confidential, too");
    ann.wait_text("confidential, too");
    for (command, kind) in
        [("/rooms", "rooms"), ("/peers", "peers"), ("/who", "members"), ("/search conf", "found"), ("/crash", "room")]
    {
        bob.ask(command, kind);
    }
    bob.ask("/join team", "room");
    greet(&[&bob]);
    let printed =
        [&["rooms"][..], &["verify"], &["contacts"], &["history", "p/team"]].map(|command| run(bob.launch(), command));
    let output =
        |chat: &distchat_tests::Chat| format!("{:?} {:?} {printed:?}", chat.events(), chat.stderr()).to_lowercase();
    for chat in [&ann, &bob, &eve] {
        let output = output(chat);
        assert!(output.contains("trace"));
        assert!(!output.contains(secret(&invitation)));
        assert!(!output.contains("dm~"));
        assert!(!output.contains(&id.short()), "the room id is a secret, too");
    }
    assert!(!format!("{:?} {:?}", eve.events(), eve.stderr()).contains("confidential"));
    assert_eq!(eve.launch().clone().without_rooms().options(["search", "confidential"]).run(b"").code, Some(8));
}

#[test]
#[ignore = "slow"]
fn removed_member_reads_nothing_new_and_an_absent_one_follows() {
    let Some(lan) = skip::lan_or_skip(4) else { return };
    let launch = |host, name| lan.host(host).chat(name).room(name).start();
    let [mut ann, bob, mut cem, eve] =
        [(0, "ann"), (1, "bob"), (2, "cem"), (3, "eve")].map(|(host, name)| launch(host, name));
    create_private_team(&[&ann, &bob, &cem, &eve]);
    greet(&[&ann, &bob, &cem, &eve]);
    cem.stop();

    let listed = ann.ask("/remove eve", "remaining");
    let mut nicks: Vec<&str> =
        listed["members"].as_array().unwrap().iter().map(|member| member["nick"].as_str().unwrap()).collect();
    nicks.sort_unstable();
    assert_eq!(nicks, ["bob", "cem"]);
    ann.ask("/remove eve yes", "moved");
    ann.say_and_wait("without eve");
    let invited = wait_event(&bob, "invited");
    assert_eq!(invited["replaces"], "p/team");
    assert_eq!(invited["invited"].as_array().unwrap().len(), 2);
    bob.ask("/accept", "joined");
    assert_eq!(room_of(&bob, "without eve"), "p/team");
    ann.wait_for("the envelope to be carried", PATIENCE, |event| {
        event["event"] == "carried" && event["room"] == "dm/cem"
    });
    ann.stop();

    cem.restart();
    assert_eq!(wait_event(&cem, "invited")["from"]["nick"], "ann");
    cem.ask("/accept", "joined");
    assert_eq!(room_of(&cem, "without eve"), "p/team");
    assert_eq!(texts(cem.launch(), "p/team-old").len(), 4, "the old room stays readable");
    let refused = cem.launch().clone().without_rooms().options(["send", "p/team-old", "out of habit"]).run(b"");
    assert_eq!(refused.code, Some(1), "{refused:?}");
    assert!(refused.stderr.concat().contains("has moved to a new room"), "{refused:?}");

    let alone = || attempt(eve.launch(), &["history", "p/team", "--sync"]).code == Some(7);
    eventually("those who have followed shut her out", alone);
    assert!(!eve.events().iter().any(|event| is_message(event, "without eve") || event["event"] == "invited"));
}

#[test]
#[ignore = "slow"]
fn invitation_forgives_layout_but_no_typo_and_stays_joined() {
    let machine = Machine::loopback();
    let [ann, bob] = ["ann", "bob"].map(|name| machine.chat(name).options(["--linger", "0"]));
    assert_eq!(run(&ann, &["private", "team"])[0]["room"], "p/team");
    run(&ann, &["send", "p/team", "welcome"]);
    let invitation = ann.clone().plain().options(["invite", "p/team"]).run(b"").stdout.concat();
    let typo = with_typo(&invitation);
    for wrong in [&*typo, &invitation[..20], secret(&invitation)] {
        let refused = bob.clone().options(["accept"]).run(wrong.as_bytes());
        let said = refused.stderr.concat();
        assert_eq!(refused.code, Some(2), "{refused:?}");
        assert!(said.contains("typo"), "{refused:?}");
        assert!(!said.contains(&invitation[5..20]), "{refused:?}");
    }
    assert_eq!(run(&bob, &["private", "team"])[0]["room"], "p/team");
    let mailed = format!("  {}\r\n {} \n", &invitation[..15], &invitation[15..]).to_uppercase();
    assert_eq!(objects(&bob.clone().options(["accept"]).run(mailed.as_bytes()))[0]["room"], "p/team-2");
    let _ann = ann.start();
    let bob = bob.start();
    assert_eq!(room_of(&bob, "welcome"), "p/team-2");
}

#[test]
fn text_for_an_unknown_alias_goes_nowhere() {
    let ann = Machine::loopback().chat("ann").options(["--linger", "0"]);
    for command in ["/join p/taem", "/msg nobody", "/accept team~wrong", "/private dm", "/private team\n/leave"] {
        let finished = ann.clone().room("general").run(format!("{command}\nfor the team only\n").as_bytes());
        assert_eq!(finished.code, Some(1), "{command}: {finished:?}");
    }
    assert_eq!(ann.clone().options(["send", "p/taem", "for the team only"]).run(b"").code, Some(8));
    assert_eq!(ann.clone().run(b"/msg nobody for the team only\n").code, Some(8));
    assert_eq!(ann.options(["search", "team"]).run(b"").code, Some(8));
}

#[test]
fn socket_tells_no_invitation_unasked() {
    let (ann, bob) = pair(&Machine::loopback(), &["general"]);
    create_private_team(&[&ann, &bob]);
    let mut socket = UnixStream::connect(ann.launch().profile_dir().join("socket")).unwrap();
    socket.set_read_timeout(Some(PATIENCE)).unwrap();
    let mut lines = BufReader::new(socket.try_clone().unwrap()).lines();
    let mut ask = |request: &str| {
        writeln!(socket, r#"{{"id":1,"do":{request}}}"#).unwrap();
        loop {
            let mut line: Value = serde_json::from_str(&lines.next().unwrap().unwrap()).unwrap();
            assert!(!line.to_string().contains('~'), "{line}");
            if line["id"] == 1 {
                return line["answer"].take();
            }
        }
    };
    ask(r#""watch","rooms":["p/team"]"#);
    greet(&[&ann, &bob]);
    assert!(ask(r#""stored-rooms""#).to_string().contains("p/team"));
    assert_eq!(ask(r#""seen-rooms","at_most":9"#)["seen-rooms"].as_array().unwrap().len(), 2);
    ask(r#""find","query":{"words":"hello"},"limit":9"#);
    while !ask(r#""verify-step""#)["verified"].is_null() {}
}
