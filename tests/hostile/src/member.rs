//! A client that has entered a room, with an author key of its own.

use std::{
    io,
    net::{IpAddr, SocketAddr},
    time::Duration,
};

use distchat_crdt::{
    AuthorId, Draft, Key, Keypair, Message, RoomId, Signer, Timestamp,
    index::Prefix,
    sync::{
        Blob, Enter, Entered, Fetch, Filter, List, MAX_FRAME, Peer, Range, Refusal, Request, Response, SYNC_PROTOCOL,
        Wanted, proof, sign_peer,
    },
};
use futures::{AsyncReadExt, AsyncWriteExt, future::try_join_all};
use serde::Serialize;
use tokio::time::{Instant, sleep};

use crate::{Answers, Connection, Impostor, Rpc, Stream};

/// For how long a node may not know a room yet.
const OPENING: Duration = Duration::from_secs(10);

/// A connection whose author has entered a room.
pub struct Member {
    connection: Connection,
    keys: Keypair,
    room: RoomId,
    /// The node's number for the room.
    handle: u32,
}

impl Member {
    /// Connects, and enters a room.
    ///
    /// # Errors
    /// If the node refuses that.
    pub async fn of(node: SocketAddr, room: RoomId) -> io::Result<Self> {
        Self::entering(Connection::to(node).await?, room, Keypair::from_seed(rand::random())).await
    }

    /// Connects, enters a room with the author key of `answers`, and answers the node's requests there.
    ///
    /// # Errors
    /// If the node refuses that.
    pub async fn answering(node: SocketAddr, answers: Answers) -> io::Result<Self> {
        Self::answering_from(None, node, answers).await
    }

    /// Like [`Member::answering`]. If `own` is given, the connection comes from this one of the machine's addresses.
    ///
    /// # Errors
    /// If the node refuses that.
    pub async fn answering_from(own: Option<IpAddr>, node: SocketAddr, answers: Answers) -> io::Result<Self> {
        let room = answers.room();
        let keys = answers.keys().clone();
        Self::entering(Connection::answering(own, node, answers).await?, room, keys).await
    }

    /// Asks to enter a room, and leaves after `stays` without having identified itself.
    ///
    /// # Errors
    /// If the node refuses the connection.
    pub async fn passing_by(node: SocketAddr, room: RoomId, stays: Duration) -> io::Result<()> {
        let connection = Connection::unnamed(node).await?;
        let enter = entering(&connection.me(), &connection.peer(), room, &Keypair::from_seed(rand::random()));
        let _unanswered = begin(&connection, &enter).await?;
        sleep(stays).await;
        Ok(())
    }

    /// Enters a room with this author key, on an existing connection. A node that has just started may not have opened the
    /// room yet, so it is asked again for some seconds.
    ///
    /// # Errors
    /// If the node refuses that.
    pub async fn entering(connection: Connection, room: RoomId, keys: Keypair) -> io::Result<Self> {
        let enter = entering(&connection.me(), &connection.peer(), room, &keys);
        let until = Instant::now() + OPENING;
        loop {
            match ask(&connection, &enter).await? {
                Response::Entered(Entered { handle, .. }) => return Ok(Self { connection, keys, room, handle }),
                Response::Refused(Refusal::Unknown) if Instant::now() < until => {
                    sleep(Duration::from_millis(50)).await;
                }
                other => return Err(io::Error::other(format!("not let in: {other:?}"))),
            }
        }
    }

    /// Returns the connection.
    pub fn connection(&mut self) -> &mut Connection {
        &mut self.connection
    }

    /// Returns the node's number for the room.
    pub fn handle(&self) -> u32 {
        self.handle
    }

    /// Returns the author.
    pub fn author(&self) -> AuthorId {
        self.keys.author()
    }

    /// Returns the room.
    pub fn room(&self) -> RoomId {
        self.room
    }

    /// Returns the room's gossip topic.
    pub fn topic(&self) -> String {
        self.room.topic().to_string()
    }

    /// Sends a request and waits for the answer.
    ///
    /// # Errors
    /// If there is no answer.
    pub async fn ask(&self, request: &Request) -> io::Result<Response> {
        ask(&self.connection, request).await
    }

    /// Sends the same request `count` times at once, and does not read the answers.
    ///
    /// # Errors
    /// If the connection has ended.
    pub async fn ask_at_once(&self, request: &Request, count: usize) -> io::Result<Vec<Stream>> {
        let mut streams = Vec::with_capacity(count);
        for _ in 0..count {
            streams.push(self.connection.speaking(SYNC_PROTOCOL).await?);
        }
        let question = framed(request);
        // No request may be answered before the last one is on its way. So all of them are written before any is
        // flushed.
        for stream in &mut streams {
            stream.write_all(&question).await?;
        }
        try_join_all(streams.iter_mut().map(AsyncWriteExt::close)).await?;
        Ok(streams)
    }

    /// Reads the answer on a stream. Also returns its length.
    ///
    /// # Errors
    /// If there is no answer.
    pub async fn finish(&self, stream: Stream) -> io::Result<(usize, Response)> {
        finish(stream).await
    }

    /// Returns a request for everything before a key, or for everything.
    pub fn everything(&self, below: Option<Key>) -> Request {
        let range = Range { region: Prefix::EMPTY, from: None, below, filter: Filter::Except(Blob::default()) };
        let items = List::cut(vec![Wanted::Range(range)]);
        Request::Fetch(Fetch { handle: self.handle, upper: Timestamp::MAX, nonce: 0, items })
    }

    /// Opens a gossip stream, and joins the room's mesh on it.
    ///
    /// # Errors
    /// If the connection has ended.
    pub async fn gossip(&self) -> io::Result<Stream> {
        let mut stream = self.connection.speaking("/meshsub/1.1.0").await?;
        let topic = self.topic();
        stream.write_all(&Rpc::default().subscribe(&topic).graft(&topic).bytes()).await?;
        stream.flush().await?;
        Ok(stream)
    }

    /// Returns `count` messages of this author, each of which continues the one before.
    pub fn run(&self, count: u64, time: Timestamp, text: impl Fn(u64) -> String) -> Vec<Message> {
        let mut run: Vec<Message> = Vec::new();
        for seq in 0..count {
            run.push(self.message(run.last(), time, text(seq), &self.keys));
        }
        run
    }

    /// Returns what an honest author writes first: a name, and then these texts.
    pub fn introduction(&self, time: Timestamp, nick: &str, texts: &[String]) -> Vec<Message> {
        let name = Draft {
            room: self.room,
            seq: 0,
            time,
            prev: None,
            seen: Vec::new(),
            kind: distchat_crdt::kind::NICK,
            body: nick.into(),
        };
        let mut chain = vec![name.sign(&self.keys).expect("it is well-formed")];
        for text in texts {
            chain.push(self.message(chain.last(), time, text.clone(), &self.keys));
        }
        chain
    }

    /// Returns the messages that continue `last`, as many as fit into `limit` bytes. Only the last one is signed, and
    /// vouches for the others.
    pub fn burst(
        &self,
        last: Option<&Message>,
        time: Timestamp,
        limit: usize,
        text: impl Fn(u64) -> String,
    ) -> Vec<Message> {
        let mut burst: Vec<Message> = Vec::new();
        let mut length = 0;
        loop {
            let before = burst.last().or(last);
            let text = text(before.map_or(0, |before| before.seq() + 1));
            let next = self.message(before, time, text.clone(), &Impostor(self.author()));
            length += next.bytes().len();
            // The next one may be some bytes longer, because its numbers are larger.
            if length + next.bytes().len() + 32 > limit {
                burst.push(self.message(before, time, text, &self.keys));
                return burst;
            }
            burst.push(next);
        }
    }

    fn message(&self, before: Option<&Message>, time: Timestamp, text: String, signer: &dyn Signer) -> Message {
        let time = match before {
            Some(before) => time.max(Timestamp(before.time().0 + 1)),
            None => time,
        };
        let draft = Draft {
            room: self.room,
            seq: before.map_or(0, |before| before.seq() + 1),
            time,
            prev: before.map(Message::key),
            seen: Vec::new(),
            kind: distchat_crdt::kind::TEXT,
            body: text.into_bytes(),
        };
        draft.sign(signer).expect("it is well-formed")
    }
}

/// Returns the request to enter a room. It proves to the node that the owner of the connection and the key knows the
/// room.
pub(crate) fn entering(me: &Peer, node: &Peer, room: RoomId, keys: &Keypair) -> Request {
    Request::Enter(Enter {
        topic: room.topic(),
        handle: 1,
        proof: proof(&room, me, node),
        author: keys.author(),
        signature: sign_peer(keys, me),
    })
}

/// Returns a request or an answer as it is sent on a stream, with its length in four bytes in front.
pub(crate) fn framed(request: &impl Serialize) -> Vec<u8> {
    let mut bytes = vec![0; 4];
    ciborium::into_writer(request, &mut bytes).expect("a vector takes everything");
    let length = u32::try_from(bytes.len() - 4).expect("no frame is that long");
    bytes[..4].copy_from_slice(&length.to_be_bytes());
    bytes
}

/// Sends a request on a stream of its own and waits for the answer.
async fn ask(connection: &Connection, request: &Request) -> io::Result<Response> {
    let stream = begin(connection, request).await?;
    let (_, response) = finish(stream).await?;
    Ok(response)
}

async fn begin(connection: &Connection, request: &Request) -> io::Result<Stream> {
    let mut stream = connection.speaking(SYNC_PROTOCOL).await?;
    stream.write_all(&framed(request)).await?;
    // The node handles a request only once the stream has ended.
    stream.close().await?;
    Ok(stream)
}

async fn finish(mut stream: Stream) -> io::Result<(usize, Response)> {
    let mut length = [0; 4];
    stream.read_exact(&mut length).await?;
    let length = u32::from_be_bytes(length) as usize;
    if length > MAX_FRAME {
        return Err(io::Error::other(format!("an answer of {length} bytes")));
    }
    let mut bytes = vec![0; length];
    stream.read_exact(&mut bytes).await?;
    Ok((4 + length, ciborium::from_reader(&bytes[..]).map_err(io::Error::other)?))
}
