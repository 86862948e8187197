//! A UDP relay in front of a program. It can record and alter what passes.

use std::{
    collections::BTreeMap,
    io::ErrorKind,
    net::{Ipv4Addr, SocketAddr, UdpSocket},
    sync::{
        Arc, Mutex, MutexGuard, PoisonError,
        atomic::{AtomicBool, AtomicUsize, Ordering},
    },
    thread::{self, JoinHandle},
    time::Duration,
};

/// How long the relay waits for a packet before it checks whether it must end.
const LOOK: Duration = Duration::from_millis(50);
/// The size of the longest packet, in bytes.
const LONGEST: usize = 65_536;

/// A UDP relay with an address of its own, which forwards packets to a program and back.
pub struct Packets {
    address: SocketAddr,
    shared: Arc<Shared>,
    relay: Option<JoinHandle<()>>,
}

#[derive(Default)]
struct Shared {
    over: AtomicBool,
    /// How many of the next packets from the program to change.
    changes: AtomicUsize,
    heard: Mutex<[Vec<u8>; 2]>,
}

impl Packets {
    /// Creates a relay to a program that listens at this loopback address.
    pub fn new(to: SocketAddr) -> Self {
        assert!(to.ip().is_loopback(), "{to} is outside this computer");
        let near = socket();
        let address = near.local_addr().expect("it has an address");
        let shared = Arc::<Shared>::default();
        let relay = {
            let shared = Arc::clone(&shared);
            thread::spawn(move || relay(&near, to, &shared))
        };
        Self { address, shared, relay: Some(relay) }
    }

    /// Returns the relay's own address.
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// Returns everything that has passed so far, to the program and from it.
    pub fn heard(&self) -> [Vec<u8>; 2] {
        self.shared.heard().clone()
    }

    /// Changes the last byte of each of the next `packets` packets from the program.
    pub fn change(&self, packets: usize) {
        self.shared.changes.store(packets, Ordering::Relaxed);
    }

    /// Returns how many packets are still to be changed.
    pub fn unchanged(&self) -> usize {
        self.shared.changes.load(Ordering::Relaxed)
    }
}

impl Drop for Packets {
    fn drop(&mut self) {
        self.shared.over.store(true, Ordering::Relaxed);
        if let Some(relay) = self.relay.take() {
            // If the relay has panicked, the program has got no more packets, which the test has noticed.
            let _ = relay.join();
        }
    }
}

impl Shared {
    fn heard(&self) -> MutexGuard<'_, [Vec<u8>; 2]> {
        self.heard.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn is_over(&self) -> bool {
        self.over.load(Ordering::Relaxed)
    }

    /// Returns whether to change this packet, and counts it if so.
    fn takes_change(&self) -> bool {
        self.changes.fetch_update(Ordering::Relaxed, Ordering::Relaxed, |left| left.checked_sub(1)).is_ok()
    }
}

fn socket() -> UdpSocket {
    let socket = UdpSocket::bind((Ipv4Addr::LOCALHOST, 0)).expect("a free port");
    socket.set_read_timeout(Some(LOOK)).expect("it can be waited for");
    socket
}

/// Returns the next packet of a socket, or `None` once the relay must end.
fn next(socket: &UdpSocket, shared: &Shared, buffer: &mut [u8]) -> Option<(usize, SocketAddr)> {
    while !shared.is_over() {
        match socket.recv_from(buffer) {
            Ok(came) => return Some(came),
            // Nothing came in time; or nobody listens at the other end yet, or any more.
            Err(error) if matches!(error.kind(), ErrorKind::WouldBlock | ErrorKind::TimedOut) => {}
            Err(error) if error.kind() == ErrorKind::ConnectionRefused => {}
            Err(error) => panic!("packets do not come through: {error}"),
        }
    }
    None
}

fn relay(near: &UdpSocket, to: SocketAddr, shared: &Arc<Shared>) {
    let mut buffer = vec![0; LONGEST];
    let mut ways: BTreeMap<SocketAddr, UdpSocket> = BTreeMap::new();
    let mut back = Vec::new();
    while let Some((length, from)) = next(near, shared, &mut buffer) {
        let far = ways.entry(from).or_insert_with(|| {
            let far = socket();
            let [near, far_too] = [near, &far].map(|end| end.try_clone().expect("a handle"));
            let shared = Arc::clone(shared);
            back.push(thread::spawn(move || bring_back(&far_too, &near, from, &shared)));
            far
        });
        let packet = &buffer[..length];
        shared.heard()[0].extend_from_slice(packet);
        // UDP packets may get lost, so an error here changes nothing.
        let _ = far.send_to(packet, to);
    }
    for back in back {
        // A panic needs no report here, for the same reason as in `Packets::drop`.
        let _ = back.join();
    }
}

fn bring_back(far: &UdpSocket, near: &UdpSocket, to: SocketAddr, shared: &Shared) {
    let mut buffer = vec![0; LONGEST];
    while let Some((length, _)) = next(far, shared, &mut buffer) {
        let packet = &mut buffer[..length];
        if shared.takes_change()
            && let Some(last) = packet.last_mut()
        {
            *last ^= 1;
        }
        shared.heard()[1].extend_from_slice(packet);
        let _ = near.send_to(packet, to);
    }
}
