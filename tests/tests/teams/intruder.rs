//! A client with Eve's key and the room's full name, which ignores her removal.

use std::{fs, net::SocketAddr, time::Duration};

use distchat_crdt::{Keypair, RoomId, RoomName};
use distchat_hostile::{Connection, Member, Rpc};
use distchat_tests::{
    Chat, Machine, PATIENCE,
    helpers::{chats::tcp_address, command::run, hostile::run_hostile as block_on, team::GENERAL, wait::eventually},
};
use futures::AsyncWriteExt;
use tokio::{runtime::Runtime, time::timeout};

use super::{SECRET, post, remove, team_on};

/// Longer than a node waits for a second opinion before it lets a member in.
const ENTRY_TIMEOUT: Duration = Duration::from_secs(3);

pub(super) struct Intruder {
    keys: Keypair,
    room: RoomName,
}

impl Intruder {
    pub(super) fn of(eve: &Chat) -> Self {
        let profile = eve.launch().profile_dir();
        let seed = data_encoding::HEXLOWER.decode(fs::read(profile.join("key")).unwrap().trim_ascii()).unwrap();
        let history = rusqlite::Connection::open(profile.join("history.sqlite3")).unwrap();
        let name: String =
            history.query_row("SELECT name FROM room WHERE name LIKE '%/general~%'", [], |row| row.get(0)).unwrap();
        Self { keys: Keypair::from_seed(seed.try_into().unwrap()), room: name.parse().unwrap() }
    }

    /// Also returns how many entries of the roster the node has given away.
    async fn connect(&self, node: SocketAddr) -> (Connection, usize) {
        let connection = Connection::to(node).await.unwrap();
        let entries = connection.echo_team(self.room.team_id().unwrap(), &self.keys).await.unwrap();
        (connection, entries)
    }

    async fn enter(&self, node: SocketAddr, within: Duration) -> Option<Member> {
        let (connection, _) = self.connect(node).await;
        let entering = Member::entering(connection, RoomId::of(&self.room), self.keys.clone());
        let entered = timeout(within, entering).await.ok()?;
        entered.ok()
    }

    #[track_caller]
    pub(super) fn assert_held_back(&self, by: &Chat) {
        assert!(block_on(self.enter(tcp_address(by), ENTRY_TIMEOUT)).is_none(), "{}", by.report());
    }
}

#[test]
#[ignore = "slow"]
fn removed_key_gets_neither_roster_nor_sync_nor_gossip() {
    let [ann, bob, mut eve] = team_on(&Machine::loopback(), ["ann", "bob", "eve"]);
    eve.stop();
    let intruder = Intruder::of(&eve);
    let runtime = Runtime::new().unwrap();
    let topic_of = |room: &RoomName| RoomId::of(room).topic().to_string();
    let team_topic = topic_of(&intruder.room);
    let lobby = topic_of(&"lobby".parse().unwrap());
    let listen = async || {
        let (connection, entries) = intruder.connect(tcp_address(&bob)).await;
        let mut stream = connection.speaking("/meshsub/1.1.0").await.unwrap();
        let rpc = Rpc::default().subscribe(&team_topic).graft(&team_topic).subscribe(&lobby).graft(&lobby);
        stream.write_all(&rpc.bytes()).await.unwrap();
        stream.flush().await.unwrap();
        (connection, entries, stream)
    };
    let hears = |connection: &Connection, topic: &str| {
        connection.understood().published.iter().any(|(heard, ..)| heard == topic)
    };

    // The same client gets everything while Eve is a member.
    let mut inside = runtime.block_on(intruder.enter(tcp_address(&bob), PATIENCE)).unwrap();
    let (before, entries, _stream) = runtime.block_on(listen());
    assert!(entries > 0);
    eventually("a member hears gossip", || {
        post(&bob, "for all");
        hears(&before, &team_topic)
    });

    remove(&ann, "eve");
    eventually("her connections are closed", || !before.lives() && !inside.connection().lives());
    intruder.assert_held_back(&bob);
    let (after, entries, _stream) = runtime.block_on(listen());
    eventually("she hears the public room", || {
        run(bob.launch(), &["send", GENERAL, SECRET, "--wait", "1"]);
        run(bob.launch(), &["send", "lobby", "for all"]);
        hears(&after, &lobby)
    });
    assert_eq!(entries, 0);
    assert!(!hears(&after, &team_topic));
}
