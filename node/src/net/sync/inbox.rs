//! A room's inbox for inputs from the network, and the means to wake the room.
//!
//! A room without activity is *asleep*: it has no task, but its inbox remains. Putting anything into the inbox wakes
//! the room. Requests that would only get the same answer as before are answered without waking it.
//!
//! An inbox is first in, first out, so a long one would let one peer's flood delay everybody. It therefore holds a few inputs,
//! with about as many bytes of messages as can be verified and stored in a hundredth of a second.

use std::{
    fmt::Debug,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
};

use distchat_crdt::sync::{Request, Response, RoomGreeting};
use libp2p::PeerId;
use tokio::sync::mpsc::{
    self,
    error::{TryRecvError, TrySendError},
};

use crate::net::NetInput;

/// The number of bytes of messages at which an inbox is full.
const FULL_BYTES: usize = 16 * 1024;

/// Stands between the network and a room that may be asleep.
pub(crate) trait RoomWaker: Debug + Send + Sync {
    /// Whether the room has a task, or is about to get one. A new task looks up the connected peers by itself.
    fn is_awake(&self) -> bool;

    /// Wakes the room if it is asleep. Returns false if the room is still being opened.
    fn ring(&self) -> bool;

    /// Returns a sleeping room's answer to a request, if it can be given without waking the room.
    fn answer(&self, asker: &PeerId, request: &Request) -> Option<Response>;
}

/// An input, and how many bytes of messages it carries. It is queued in a box, to keep idle rooms small: even an empty
/// channel of tokio allocates space for 32 values.
#[derive(Debug)]
struct SizedInput {
    input: NetInput,
    bytes: usize,
}

/// The sending end of the queue in an inbox.
#[derive(Clone, Debug)]
pub(crate) struct InputSender {
    sender: mpsc::Sender<Box<SizedInput>>,
    /// How many bytes of messages are in the queue.
    queued_bytes: Arc<AtomicUsize>,
}

/// The receiving end of an inbox.
#[derive(Debug)]
pub(crate) struct Inputs {
    receiver: mpsc::Receiver<Box<SizedInput>>,
    queued_bytes: Arc<AtomicUsize>,
}

/// Creates both ends of an inbox with this many places.
pub(crate) fn inputs(places: usize) -> (InputSender, Inputs) {
    let (sender, receiver) = mpsc::channel(places);
    let queued_bytes = Arc::new(AtomicUsize::new(0));
    (InputSender { sender, queued_bytes: Arc::clone(&queued_bytes) }, Inputs { receiver, queued_bytes })
}

impl Inputs {
    /// Returns the next input, or `None` if there will be none.
    pub(crate) async fn recv(&mut self) -> Option<NetInput> {
        let sized = self.receiver.recv().await?;
        Some(self.release(*sized))
    }

    /// Returns the next input if there is one already.
    pub(crate) fn try_recv(&mut self) -> Result<NetInput, TryRecvError> {
        let sized = self.receiver.try_recv()?;
        Ok(self.release(*sized))
    }

    /// Whether no input is waiting.
    pub(crate) fn is_empty(&self) -> bool {
        self.receiver.is_empty()
    }

    fn release(&self, SizedInput { input, bytes }: SizedInput) -> NetInput {
        self.queued_bytes.fetch_sub(bytes, Ordering::Relaxed);
        input
    }
}

/// The sending end of a room's inbox, with the room's waker.
#[derive(Clone, Debug)]
pub(crate) struct Inbox {
    queue: InputSender,
    waker: Arc<dyn RoomWaker>,
}

impl Inbox {
    pub(crate) fn new(queue: InputSender, waker: Arc<dyn RoomWaker>) -> Self {
        Self { queue, waker }
    }

    /// Whether the receiving end is gone.
    pub(super) fn is_closed(&self) -> bool {
        self.queue.sender.is_closed()
    }

    pub(super) fn waker(&self) -> &dyn RoomWaker {
        &*self.waker
    }

    /// Reserves a place, or fails if the inbox is full or closed.
    pub(crate) fn place(&self) -> Result<InboxPermit<'_>, TrySendError<()>> {
        let permit = self.queue.sender.try_reserve()?;
        if self.queue.queued_bytes.load(Ordering::Relaxed) >= FULL_BYTES {
            return Err(TrySendError::Full(()));
        }
        Ok(InboxPermit { permit, queued_bytes: &self.queue.queued_bytes, waker: &*self.waker })
    }
}

/// A reserved place in a room's inbox.
pub(crate) struct InboxPermit<'a> {
    permit: mpsc::Permit<'a, Box<SizedInput>>,
    queued_bytes: &'a AtomicUsize,
    waker: &'a dyn RoomWaker,
}

impl InboxPermit<'_> {
    /// Puts in an input and wakes the room.
    pub(crate) fn put(self, input: NetInput) {
        let bytes = input.message_bytes();
        // The bytes are added before the input can be taken out.
        self.queued_bytes.fetch_add(bytes, Ordering::Relaxed);
        // The room is woken only after the input is in. A room that is just falling asleep then either sees the input, or is
        // woken again.
        self.permit.send(Box::new(SizedInput { input, bytes }));
        self.waker.ring();
    }
}

impl NetInput {
    /// How many bytes of messages the input carries, if there can be many.
    pub(crate) fn message_bytes(&self) -> usize {
        match self {
            Self::Gossip { frame, .. } => frame.len(),
            Self::Request { request: Request::Offer(offer), .. } => offer.messages.len(),
            Self::Response { response: Ok(Response::Page(page)), .. } => page.messages.len(),
            Self::Response { response: Ok(Response::Hello(answer)), .. } => {
                let tails = answer.rooms.iter().filter_map(|room| match room {
                    RoomGreeting::Differs(difference) => difference.tail.as_ref(),
                    _ => None,
                });
                tails.map(|tail| tail.messages.len()).sum()
            }
            Self::PeerUp { .. }
            | Self::PeerAdmitted { .. }
            | Self::PeerDown { .. }
            | Self::Request { .. }
            | Self::Response { .. } => 0,
        }
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use distchat_crdt::{
        Fingerprint,
        sync::{Blob, Difference, Greeting, List, Page, Tail},
    };

    use super::*;

    /// A room that never sleeps.
    #[derive(Debug)]
    struct Awake;

    impl RoomWaker for Awake {
        fn is_awake(&self) -> bool {
            true
        }

        fn ring(&self) -> bool {
            true
        }

        fn answer(&self, _: &PeerId, _: &Request) -> Option<Response> {
            None
        }
    }

    /// The inbox of such a room.
    pub(in crate::net) fn inbox(places: usize) -> (Inbox, Inputs) {
        let (sender, inputs) = inputs(places);
        (Inbox::new(sender, Arc::new(Awake)), inputs)
    }

    fn page(bytes: usize) -> NetInput {
        let messages = Blob::cut(vec![0; bytes]);
        let page = Page { done: 0, messages, cuts: List::default(), lacks: Blob::default() };
        NetInput::Response { peer: PeerId::random(), id: 0, response: Ok(Response::Page(page)) }
    }

    /// Greetings of two rooms, which carry their newest messages.
    fn greetings(bytes: usize) -> NetInput {
        let tail = Some(Tail { messages: Blob::cut(vec![0; bytes / 2]), cuts: List::default() });
        let room = RoomGreeting::Differs(Difference { count: 1, root: Fingerprint([0; 32]), later: 0, tail });
        let greeting = Greeting { clock: 0, rooms: List::cut(vec![room.clone(), room]) };
        NetInput::Response { peer: PeerId::random(), id: 0, response: Ok(Response::Hello(greeting)) }
    }

    #[test]
    fn messages_in_greetings_count_towards_the_inbox_limit() {
        let (inbox, _inputs) = inbox(16);
        inbox.place().unwrap().put(greetings(FULL_BYTES));
        assert!(inbox.place().is_err());
    }

    #[test]
    fn inbox_is_bounded_by_bytes_and_entries() {
        let (inbox, mut inputs) = inbox(16);
        inbox.place().unwrap().put(page(FULL_BYTES - 1));
        inbox.place().unwrap().put(page(10 * FULL_BYTES));
        assert!(matches!(inbox.place(), Err(TrySendError::Full(()))));
        inputs.try_recv().unwrap();
        assert!(inbox.place().is_err(), "a long one fills it by itself");
        inputs.try_recv().unwrap();
        for _ in 0..16 {
            inbox.place().unwrap().put(NetInput::PeerUp { peer: PeerId::random() });
        }
        assert!(inbox.place().is_err());
    }
}
