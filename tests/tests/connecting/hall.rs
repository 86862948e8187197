//! A LAN with so many hosts that a node dials only a few. Here four hosts make a hall, and a node dials only the member that
//! follows it in the ring.

use std::collections::BTreeSet;

use distchat_tests::{
    Chat, Lan, Launch, PATIENCE,
    helpers::{
        command::{attempt, run, string_of},
        devices::link,
        files::{get, share},
        private::invitation_to,
        team::create_team,
        wait::{eventually, greet},
    },
    is, skip,
};

const CROWD: usize = 10;
/// Too large to be fetched unasked.
const LARGE_FILE: usize = 6_000_000;

struct Hall {
    chats: Vec<Chat>,
    lan: Lan,
}

impl Hall {
    /// Starts the crowd. `program` may change the launch of each host. The LAN has one more host, for a newcomer.
    fn gather(program: impl Fn(usize, Launch) -> Launch) -> Option<Self> {
        let mut hall = Self { chats: Vec::new(), lan: skip::lan_or_skip(CROWD + 1)? };
        for host in 0..CROWD {
            let chat = program(host, hall.launch(host).room("general")).start();
            if host > 0 {
                chat.wait_peers(1);
            }
            hall.chats.push(chat);
        }
        greet(&hall.chats.iter().collect::<Vec<_>>());
        Some(hall)
    }

    fn launch(&self, host: usize) -> Launch {
        let name = format!("user{host}");
        self.lan.host(host).chat(&name).nick(&name).env("DISTCHAT_TEST_HALL", "3,0")
    }

    /// Returns two chats that are not connected, the later ones first.
    fn strangers(&self) -> (&Chat, &Chat) {
        let chats: Vec<&Chat> = self.chats.iter().rev().collect();
        for &one in &chats {
            let peers = peers_of(one);
            let is_stranger = |other: &&Chat| other.pid() != one.pid() && !peers.contains(&peer_id(other));
            if let Some(other) = chats.iter().copied().find(is_stranger) {
                return (one, other);
            }
        }
        panic!("all are connected to each other");
    }

    fn carries_long_line_and_large_file(&self) {
        let (sender, reader) = self.strangers();
        let long_line = "long ".repeat(1200) + "line";
        sender.say(&long_line);
        for chat in &self.chats {
            chat.wait_text(&long_line);
        }
        let content = vec![7; LARGE_FILE];
        share(sender.launch(), "general", "image.iso", &content);
        reader.wait_for("the file", PATIENCE, |event| is(event, "file"));
        assert!(get(reader.launch(), "general", "image.iso") == content);
    }

    fn carries_direct_messages(&self) {
        let (one, other) = self.strangers();
        one.send(&format!("/msg {} are you here?", other.author()));
        other.wait_text("are you here?");
        other.send(&format!("/msg {} yes", one.author()));
        one.wait_text("yes");
    }

    fn confirms_by_more_than_the_peers(&self) {
        let (sender, _) = self.strangers();
        let members: BTreeSet<String> = self.chats.iter().map(peer_id).collect();
        let others = (peers_of(sender).intersection(&members).count() + 1).min(CROWD - 1).to_string();
        run(sender.launch(), &["send", "general", "keep this", "--wait", &others, "--timeout", "60"]);
    }

    fn links_a_device(&self) {
        link(self.chats[CROWD - 1].launch(), &self.launch(CROWD));
    }
}

fn peer_id(chat: &Chat) -> String {
    string_of(&chat.ready("peer_id"))
}

fn peers_of(chat: &Chat) -> BTreeSet<String> {
    let listed = chat.ask("/peers", "peers");
    listed["peers"].as_array().unwrap().iter().map(|peer| string_of(&peer["peer_id"])).collect()
}

#[test]
#[ignore = "slow"]
fn lines_files_and_direct_messages_reach_those_who_are_not_connected() {
    let Some(hall) = Hall::gather(|_, launch| launch) else { return };
    let listed = attempt(hall.chats[0].launch(), &["peers"]);
    assert!(listed.stderr.concat().contains("very many computers"), "{listed:?}");
    hall.carries_long_line_and_large_file();
    hall.carries_direct_messages();
    hall.links_a_device();
    hall.confirms_by_more_than_the_peers();
}

#[test]
#[ignore = "slow"]
fn members_of_a_private_room_and_of_a_team_find_each_other() {
    let Some(hall) = Hall::gather(|_, launch| launch) else { return };
    let (one, other) = hall.strangers();
    one.ask("/private deal", "joined");
    other.ask(&format!("/accept {}", invitation_to(one.launch(), "p/deal")), "joined");
    one.say("between us");
    other.wait_text("between us");

    let sent = attempt(&hall.launch(CROWD), &["send", &format!("dm/{}", other.author()), "hello"]);
    // The newcomer may have dialled the addressee before it knew of the hall.
    if sent.code == Some(0) {
        other.wait_text("hello");
    } else {
        assert_eq!(sent.code, Some(7), "{sent:?}");
        assert!(sent.stderr.concat().contains("a room that you are both in"), "{sent:?}");
    }

    let newcomer = hall.launch(CROWD).room("elsewhere").start();
    eventually("the newcomer is in the hall", || {
        attempt(newcomer.launch(), &["peers"]).stderr.concat().contains("very many computers")
    });
    create_team(&[one, &newcomer], "");
}
