//! A hostile client that comes and goes.
//!
//! The tests of hostile peers show what such clients must not achieve. Here they only have to be endured: whatever they
//! do, the messages of the others must arrive.

use std::{net::SocketAddr, time::Duration};

use distchat_crdt::{RoomId, RoomName, sync::SYNC_PROTOCOL};
use distchat_hostile::{Connection, Member, Rpc};
use futures::AsyncWriteExt;
use tokio::time::{sleep, timeout};

/// How many connections are held open at once.
const MANY: usize = 200;
/// How many streams it opens, a few less than the node accepts.
const STREAMS: usize = 100;
/// How long it may take to open a connection or a stream.
const OPENING: Duration = Duration::from_secs(2);
/// The pause between two frames of a client that does not send as much as it can.
const PAUSE: Duration = Duration::from_millis(20);

/// What the client does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Act {
    /// Sends gossip in a topic that nobody has, as fast as the node takes it.
    Floods,
    /// Opens connections and keeps them open.
    Besieges,
    /// Opens streams, and says what they are for, but no more.
    Starves,
    /// Enters a room, and sends gossip that is no valid frame.
    Babbles,
}

impl Act {
    pub(crate) const ALL: [Self; 4] = [Self::Floods, Self::Besieges, Self::Starves, Self::Babbles];

    /// Does this to a node again and again, until it is dropped.
    pub(crate) async fn play(self, node: SocketAddr, room: &str) {
        loop {
            // The node should refuse or disconnect the client. Then it comes again.
            let _ = match self {
                Self::Floods => floods(node).await,
                Self::Besieges => besieges(node).await,
                Self::Starves => starves(node).await,
                Self::Babbles => sends_garbage(node, room).await,
            };
            sleep(10 * PAUSE).await;
        }
    }
}

async fn floods(node: SocketAddr) -> std::io::Result<()> {
    let connection = Connection::to(node).await?;
    let mut gossip = connection.speaking("/meshsub/1.1.0").await?;
    let mut number = 0_u64;
    loop {
        number += 1;
        gossip.write_all(&Rpc::default().publish("nobody's", &[number.to_be_bytes(); 64].concat()).bytes()).await?;
    }
}

async fn besieges(node: SocketAddr) -> std::io::Result<()> {
    let mut open = Vec::new();
    while open.len() < MANY {
        match timeout(OPENING, Connection::to(node)).await {
            Ok(Ok(connection)) => open.push(connection),
            _ => sleep(PAUSE).await,
        }
    }
    std::future::pending().await
}

async fn starves(node: SocketAddr) -> std::io::Result<()> {
    let mut connection = Connection::to(node).await?;
    let mut open = Vec::new();
    while open.len() < STREAMS {
        // On every second stream, a request begins. The others need a greeting at least, or the node would never learn
        // of them.
        let stream = async {
            if open.len() % 2 == 0 {
                return connection.unheard().await;
            }
            let mut stream = connection.speaking(SYNC_PROTOCOL).await?;
            stream.write_all(&[0, 0]).await?;
            stream.flush().await?;
            Ok(stream)
        };
        match timeout(OPENING, stream).await {
            Ok(stream) => open.push(stream?),
            Err(_) => sleep(PAUSE).await,
        }
    }
    // The node ends the connection soon, because the requests do not arrive.
    connection.ended().await;
    Ok(())
}

async fn sends_garbage(node: SocketAddr, room: &str) -> std::io::Result<()> {
    let name = RoomName::parse(room).map_err(std::io::Error::other)?;
    let member = Member::of(node, RoomId::of(&name)).await?;
    let mut gossip = member.gossip().await?;
    let room = member.room();
    let topic = member.topic();
    let mut number = 0_u64;
    loop {
        number += 1;
        // In turn a frame that contains no message, and one that is not even encrypted.
        let rpc = match number % 2 {
            0 => Rpc::default().say(&room, &number.to_be_bytes()),
            _ => Rpc::default().publish(&topic, &number.to_be_bytes()),
        };
        gossip.write_all(&rpc.bytes()).await?;
        gossip.flush().await?;
        sleep(PAUSE).await;
    }
}
