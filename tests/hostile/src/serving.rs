//! The answering side of a member. A test decides what it answers, and the requests are counted.

use std::{
    io,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
};

use distchat_crdt::{
    Keypair, RoomId, Signer,
    file::wire as file,
    sync::{
        Blob, Entered, Greeting, List, MAX_FRAME, Page, Peer, Request, Response, RoomGreeting, Summaries, proof,
        sign_peer,
    },
};
use futures::{AsyncReadExt, AsyncWriteExt};

use crate::{Stream, member::framed};

type Answer = dyn Fn(&Request) -> Option<Response> + Send + Sync;
type FileAnswer = dyn Fn(&file::Request) -> file::Response + Send + Sync;

/// What a member of a room answers. Clones count together.
#[derive(Clone)]
pub struct Answers {
    shared: Arc<Shared>,
    file_answer: Option<Arc<FileAnswer>>,
}

struct Shared {
    room: RoomId,
    keys: Keypair,
    answer: Box<Answer>,
    asked: AtomicU64,
    bytes: AtomicU64,
}

impl Answers {
    /// Lets every peer enter, and answers other requests with `answer`. If that returns `None`, the peer waits for
    /// ever.
    pub fn of(
        room: RoomId,
        keys: &Keypair,
        answer: impl Fn(&Request) -> Option<Response> + Send + Sync + 'static,
    ) -> Self {
        let shared = Shared {
            room,
            keys: keys.clone(),
            answer: Box::new(answer),
            asked: AtomicU64::new(0),
            bytes: AtomicU64::new(0),
        };
        Self { shared: Arc::new(shared), file_answer: None }
    }

    /// Also answers requests for files.
    #[must_use]
    pub fn with_files(self, answer: impl Fn(&file::Request) -> file::Response + Send + Sync + 'static) -> Self {
        Self { file_answer: Some(Arc::new(answer)), ..self }
    }

    pub(crate) async fn on_file(&self, stream: &mut Stream) -> io::Result<()> {
        let mut bytes = [0; file::REQUEST_LEN];
        stream.read_exact(&mut bytes).await?;
        let request = file::Request::decode(&bytes).expect("a node sends valid requests");
        let response = match &self.file_answer {
            Some(answer) => answer(&request),
            None => file::Response::Absent,
        };
        let (header, payload) = response.encode();
        stream.write_all(&[&header[..], &payload].concat()).await?;
        stream.close().await
    }

    pub(crate) fn room(&self) -> RoomId {
        self.shared.room
    }

    pub(crate) fn keys(&self) -> &Keypair {
        &self.shared.keys
    }

    /// Returns how many requests there were, except those to enter.
    pub fn asked(&self) -> u64 {
        self.shared.asked.load(Ordering::Relaxed)
    }

    /// Returns how many bytes the answers to them had.
    pub fn bytes(&self) -> u64 {
        self.shared.bytes.load(Ordering::Relaxed)
    }

    /// Answers the request on a stream, as `me` to `node`.
    pub(crate) async fn on_sync(&self, stream: &mut Stream, me: &Peer, node: &Peer) -> io::Result<()> {
        let mut length = [0; 4];
        stream.read_exact(&mut length).await?;
        let mut bytes = vec![0; (u32::from_be_bytes(length) as usize).min(MAX_FRAME)];
        stream.read_exact(&mut bytes).await?;
        let request: Request = ciborium::from_reader(&bytes[..]).map_err(io::Error::other)?;
        if let Request::Enter(_) = request {
            let Shared { room, keys, .. } = &*self.shared;
            let entered = Entered {
                handle: 1,
                proof: proof(room, me, node),
                author: keys.author(),
                signature: sign_peer(keys, me),
            };
            stream.write_all(&framed(&Response::Entered(entered))).await?;
            return stream.close().await;
        }
        self.shared.asked.fetch_add(1, Ordering::Relaxed);
        let Some(response) = (self.shared.answer)(&request) else { return std::future::pending().await };
        let response = framed(&response);
        self.shared.bytes.fetch_add(response.len() as u64, Ordering::Relaxed);
        stream.write_all(&response).await?;
        stream.close().await
    }
}

/// Answers like a member that claims to hold the same as the node, and has nothing to give.
pub fn quiet(request: &Request) -> Option<Response> {
    Some(match request {
        Request::Enter(_) => return None,
        Request::Hello(hello) => {
            let rooms = hello.rooms.iter().map(|_| RoomGreeting::Equal(0)).collect();
            Response::Hello(Greeting { clock: hello.clock, rooms: List::cut(rooms) })
        }
        Request::Nodes(nodes) => {
            Response::Nodes(Summaries { done: nodes.items.len() as u32, summaries: List::default() })
        }
        Request::Fetch(fetch) => Response::Page(page(fetch.items.len(), Vec::new())),
        Request::Offer(_) => Response::Offered(0),
        Request::Have(have) => Response::Have(Blob::cut(vec![0; have.keys.len().div_ceil(8)])),
    })
}

/// Returns a page with these messages, which completes `done` of the requested items.
pub fn page(done: usize, messages: Vec<u8>) -> Page {
    Page { done: done as u32, messages: Blob::cut(messages), cuts: List::default(), lacks: Blob::default() }
}
