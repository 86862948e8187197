//! Limits the number of incoming connections during their setup.
//!
//! A peer that connects and then says nothing is waited for. If newcomers were turned away meanwhile, a stranger with a few
//! addresses could keep everybody out. So a newcomer always gets a place: it takes that of the connection that has waited
//! longest, among those from the address with the most waiting connections. Setting up a connection takes milliseconds, so
//! an honest peer hardly ever loses its place.

use std::{
    collections::BTreeMap,
    io,
    net::IpAddr,
    pin::Pin,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    task::{Context, Poll},
};

use futures::{FutureExt, future::BoxFuture};
use libp2p::{
    Multiaddr, PeerId, Transport, TransportError,
    core::{
        muxing::StreamMuxerBox,
        transport::{Boxed, DialOpts, ListenerId, TransportEvent},
    },
};
use tokio::sync::oneshot;

use super::origin::Origin;
use crate::net::counters::LiveCounters;
use crate::util::sorted_map::SortedMap;

/// How many connections may be in setup at once. Each takes a socket and some KiB.
const MAX_WAITING: usize = 128;

type Connected = (PeerId, StreamMuxerBox);

/// A transport that limits how many incoming connections are in setup.
pub(crate) struct Handshakes {
    inner: Boxed<Connected>,
    handshakes: PendingHandshakes,
}

impl Handshakes {
    pub(crate) fn new(inner: Boxed<Connected>, counting: Arc<LiveCounters>) -> Self {
        Self { inner, handshakes: PendingHandshakes { waiting: Arc::default(), counting } }
    }
}

impl Transport for Handshakes {
    type Output = Connected;
    type Error = io::Error;
    type ListenerUpgrade = BoxFuture<'static, io::Result<Connected>>;
    type Dial = <Boxed<Connected> as Transport>::Dial;

    fn listen_on(&mut self, id: ListenerId, address: Multiaddr) -> Result<(), TransportError<io::Error>> {
        self.inner.listen_on(id, address)
    }

    fn remove_listener(&mut self, id: ListenerId) -> bool {
        self.inner.remove_listener(id)
    }

    fn dial(&mut self, address: Multiaddr, options: DialOpts) -> Result<Self::Dial, TransportError<io::Error>> {
        self.inner.dial(address, options)
    }

    fn poll(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<TransportEvent<Self::ListenerUpgrade, Self::Error>> {
        Pin::new(&mut self.inner).poll(cx).map(|event| {
            let from = match &event {
                TransportEvent::Incoming { send_back_addr, .. } => Origin::of(send_back_addr),
                _ => None,
            };
            // An *upgrade* is libp2p's future for a connection's setup. Only `Incoming` has one, and always an IP address.
            // So the fallback is never used.
            let origin = from.unwrap_or(Origin(IpAddr::from([0, 0, 0, 0])));
            let handshakes = self.handshakes.clone();
            // The place is taken only at the first poll. So a connection that the swarm refuses at once evicts nobody.
            event.map_upgrade(|upgrade| async move { handshakes.wait(origin, upgrade).await }.boxed())
        })
    }
}

/// The connections in setup.
#[derive(Clone)]
struct PendingHandshakes {
    waiting: Arc<Mutex<HandshakeTable>>,
    counting: Arc<LiveCounters>,
}

#[derive(Default)]
struct HandshakeTable {
    /// The connections by the order in which they came.
    all: BTreeMap<u64, Handshake>,
    last_number: u64,
}

struct Handshake {
    origin: Origin,
    evict: oneshot::Sender<()>,
}

impl HandshakeTable {
    /// The connection that is closed first.
    fn next_to_evict(&self) -> Option<u64> {
        let mut by_origin: SortedMap<Origin, usize> = SortedMap::new();
        for handshake in self.all.values() {
            *by_origin.entry(handshake.origin).or_default() += 1;
        }
        let most = by_origin.values().copied().max()?;
        let (oldest, _) = self.all.iter().find(|(_, handshake)| by_origin.get(&handshake.origin) == Some(&most))?;
        Some(*oldest)
    }
}

impl PendingHandshakes {
    /// The lock is held only for moments, and nothing can panic meanwhile. So the data is intact even if the lock is
    /// poisoned.
    fn waiting(&self) -> MutexGuard<'_, HandshakeTable> {
        self.waiting.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Runs a connection's setup until it is complete, or until the connection is closed to make way for another.
    async fn wait<T>(self, origin: Origin, upgrade: impl Future<Output = io::Result<T>>) -> io::Result<T> {
        let (place, evicted) = self.take_place(origin);
        let done = tokio::select! {
            done = upgrade => done,
            // The sender exists for as long as the place does.
            _ = evicted => Err(io::Error::other("dropped to make room for others")),
        };
        drop(place);
        done
    }

    fn take_place(&self, origin: Origin) -> (HandshakeSlot, oneshot::Receiver<()>) {
        let (evict, evicted) = oneshot::channel();
        let mut waiting = self.waiting();
        if waiting.all.len() >= MAX_WAITING
            && let Some(number) = waiting.next_to_evict()
            && let Some(oldest) = waiting.all.remove(&number)
        {
            self.counting.evicted.add();
            // This fails if that connection's setup has just ended by itself.
            let _ = oldest.evict.send(());
        }
        waiting.last_number += 1;
        let number = waiting.last_number;
        waiting.all.insert(number, Handshake { origin, evict });
        (HandshakeSlot { handshakes: self.clone(), number }, evicted)
    }
}

/// A connection's place, which is free again when this is dropped.
struct HandshakeSlot {
    handshakes: PendingHandshakes,
    number: u64,
}

impl Drop for HandshakeSlot {
    fn drop(&mut self) {
        self.handshakes.waiting().all.remove(&self.number);
    }
}

#[cfg(test)]
mod tests {
    use std::future::{pending, ready};

    use futures::{future::join_all, poll};

    use super::*;

    fn handshakes() -> PendingHandshakes {
        PendingHandshakes { waiting: Arc::default(), counting: Arc::default() }
    }

    fn origin(n: u8) -> Origin {
        Origin(IpAddr::from([10, 0, 0, n]))
    }

    type Waiter = Pin<Box<dyn Future<Output = io::Result<u8>>>>;

    /// A connection from that address whose other side says nothing.
    async fn silent(handshakes: &PendingHandshakes, n: u8) -> Waiter {
        let mut waiter: Waiter = Box::pin(handshakes.clone().wait(origin(n), pending()));
        assert!(poll!(&mut waiter).is_pending());
        waiter
    }

    /// How many of these connections still wait.
    async fn still_waiting(waiters: &mut Vec<Waiter>) -> usize {
        let asked = join_all(waiters.iter_mut().map(|waiter| async move { poll!(waiter).is_pending() })).await;
        asked.into_iter().filter(|waits| *waits).count()
    }

    #[tokio::test]
    async fn oldest_handshake_of_the_busiest_address_is_evicted() {
        let handshakes = handshakes();
        let mut one = vec![silent(&handshakes, 1).await];
        let mut many = Vec::new();
        for _ in 1..MAX_WAITING {
            many.push(silent(&handshakes, 2).await);
        }
        assert_eq!(handshakes.counting.snapshot().evicted, 0);
        let mut more = vec![silent(&handshakes, 3).await];
        assert_eq!(poll!(&mut many[0]).map(|left| left.is_err()), Poll::Ready(true), "the first of them");
        drop(many.remove(0));
        for _ in 0..1000 {
            many.push(silent(&handshakes, 2).await);
        }
        many.drain(..1000);
        assert_eq!((still_waiting(&mut one).await, still_waiting(&mut more).await), (1, 1), "others are left alone");
        assert_eq!(still_waiting(&mut many).await, MAX_WAITING - 2);
        assert_eq!(handshakes.counting.snapshot().evicted, 1001);
    }

    #[tokio::test]
    async fn finished_handshake_frees_its_place() {
        let handshakes = handshakes();
        for n in 0..3 * MAX_WAITING {
            let waiter = silent(&handshakes, 1).await;
            assert_eq!(handshakes.clone().wait(origin(2), ready(Ok(7))).await.unwrap(), 7, "{n}");
            drop(waiter);
        }
        assert_eq!(handshakes.counting.snapshot().evicted, 0);
        assert!(handshakes.waiting().all.is_empty());
    }

    #[tokio::test]
    async fn refused_connection_evicts_no_handshake() {
        let handshakes = handshakes();
        let mut waiters = Vec::new();
        for n in 0..MAX_WAITING {
            waiters.push(silent(&handshakes, n as u8).await);
        }
        for _ in 0..10 {
            drop(handshakes.clone().wait(origin(200), pending::<io::Result<()>>()));
        }
        assert_eq!(still_waiting(&mut waiters).await, MAX_WAITING);
    }
}
