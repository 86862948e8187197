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
const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// The size of the longest packet, in bytes.
const LONGEST: usize = 65_536;

/// A UDP relay with an address of its own, which forwards packets to a program and back.
pub struct UdpProxy {
    address: SocketAddr,
    control: Arc<RelayControl>,
    relay: Option<JoinHandle<()>>,
}

#[derive(Default)]
struct RelayControl {
    over: AtomicBool,
    /// How many of the next packets from the program to change.
    changes: AtomicUsize,
    heard: Mutex<[Vec<u8>; 2]>,
}

impl UdpProxy {
    /// Creates a relay to a program that listens at this loopback address.
    pub fn new(to: SocketAddr) -> Self {
        assert!(to.ip().is_loopback(), "{to} is outside this computer");
        let near = socket();
        let address = near.local_addr().expect("it has an address");
        let control = Arc::<RelayControl>::default();
        let relay = {
            let control = Arc::clone(&control);
            thread::spawn(move || relay(&near, to, &control))
        };
        Self { address, control, relay: Some(relay) }
    }

    /// Returns the relay's own address.
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// Returns everything that has passed so far, to the program and from it.
    pub fn heard(&self) -> [Vec<u8>; 2] {
        self.control.heard().clone()
    }

    /// Changes the last byte of each of the next `packets` packets from the program.
    pub fn change(&self, packets: usize) {
        self.control.changes.store(packets, Ordering::Relaxed);
    }

    /// Returns how many packets are still to be changed.
    pub fn unchanged(&self) -> usize {
        self.control.changes.load(Ordering::Relaxed)
    }
}

impl Drop for UdpProxy {
    fn drop(&mut self) {
        self.control.over.store(true, Ordering::Relaxed);
        if let Some(relay) = self.relay.take() {
            // If the relay has panicked, the program has got no more packets, which the test has noticed.
            let _ = relay.join();
        }
    }
}

impl RelayControl {
    fn heard(&self) -> MutexGuard<'_, [Vec<u8>; 2]> {
        self.heard.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn is_over(&self) -> bool {
        self.over.load(Ordering::Relaxed)
    }

    /// Returns whether to change this packet, and counts it if so.
    fn takes_change(&self) -> bool {
        self.changes.try_update(Ordering::Relaxed, Ordering::Relaxed, |left| left.checked_sub(1)).is_ok()
    }
}

fn socket() -> UdpSocket {
    let socket = UdpSocket::bind((Ipv4Addr::LOCALHOST, 0)).expect("a free port");
    socket.set_read_timeout(Some(POLL_INTERVAL)).expect("it can be waited for");
    socket
}

/// Returns the next packet of a socket, or `None` once the relay must end.
fn next(socket: &UdpSocket, control: &RelayControl, buffer: &mut [u8]) -> Option<(usize, SocketAddr)> {
    while !control.is_over() {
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

fn relay(near: &UdpSocket, to: SocketAddr, control: &Arc<RelayControl>) {
    let mut buffer = vec![0; LONGEST];
    let mut sockets_by_caller: BTreeMap<SocketAddr, UdpSocket> = BTreeMap::new();
    let mut back = Vec::new();
    while let Some((length, from)) = next(near, control, &mut buffer) {
        let far = sockets_by_caller.entry(from).or_insert_with(|| {
            let far = socket();
            let near = near.try_clone().expect("a handle");
            let far_too = far.try_clone().expect("a handle");
            let control = Arc::clone(control);
            back.push(thread::spawn(move || bring_back(&far_too, &near, from, &control)));
            far
        });
        let packet = &buffer[..length];
        control.heard()[0].extend_from_slice(packet);
        // UDP packets may get lost, so an error here changes nothing.
        let _ = far.send_to(packet, to);
    }
    for back in back {
        // A panic needs no report here, for the same reason as in `UdpProxy::drop`.
        let _ = back.join();
    }
}

fn bring_back(far: &UdpSocket, near: &UdpSocket, to: SocketAddr, control: &RelayControl) {
    let mut buffer = vec![0; LONGEST];
    while let Some((length, _)) = next(far, control, &mut buffer) {
        let packet = &mut buffer[..length];
        let must_alter = control.takes_change();
        if must_alter && let Some(last) = packet.last_mut() {
            *last ^= 1;
        }
        control.heard()[1].extend_from_slice(packet);
        let _ = near.send_to(packet, to);
    }
}
