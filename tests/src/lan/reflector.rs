//! An mDNS reflector, as routers between VLANs have one.

use std::{
    net::{IpAddr, Ipv4Addr, UdpSocket},
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    thread::{self, JoinHandle},
    time::Duration,
};

use super::Lan;

const GROUP_ADDRESS: Ipv4Addr = Ipv4Addr::new(224, 0, 0, 251);
const GROUP: (Ipv4Addr, u16) = (GROUP_ADDRESS, 5353);

/// Repeats mDNS packets until it is dropped.
pub struct Reflector {
    stop: Arc<AtomicBool>,
    thread: Option<JoinHandle<()>>,
}

impl Lan {
    /// Has a host repeat, in its own name, the mDNS packets that `passes` accepts from each of its two networks on the
    /// other. `own` are its addresses, each in a /24.
    pub fn reflect(&self, host: usize, own: [Ipv4Addr; 2], passes: fn(&[u8]) -> bool) -> Reflector {
        let (listener, senders) = self.on(host, || {
            let listener = UdpSocket::bind(GROUP).expect("the host runs no node");
            listener.set_read_timeout(Some(Duration::from_millis(50))).expect("a timeout can be set");
            // Linux sends multicasts through the interface whose address the socket has.
            let senders = own.map(|address| {
                listener.join_multicast_v4(&GROUP_ADDRESS, &address).expect("the host has this address");
                UdpSocket::bind((address, 0)).expect("the host has this address")
            });
            (listener, senders)
        });
        let stop = Arc::new(AtomicBool::new(false));
        let stopped = Arc::clone(&stop);
        let thread = thread::spawn(move || {
            let mut buffer = [0; 9000];
            while !stopped.load(Ordering::Relaxed) {
                let Ok((length, from)) = listener.recv_from(&mut buffer) else { continue };
                let IpAddr::V4(from) = from.ip() else { continue };
                if !own.contains(&from) && passes(&buffer[..length]) {
                    let is_from_first_network = from.octets()[..3] == own[0].octets()[..3];
                    let sender = if is_from_first_network { &senders[1] } else { &senders[0] };
                    // An error does no harm, because nodes repeat packets that are lost.
                    let _ = sender.send_to(&buffer[..length], GROUP);
                }
            }
        });
        Reflector { stop, thread: Some(thread) }
    }
}

impl Drop for Reflector {
    fn drop(&mut self) {
        self.stop.store(true, Ordering::Relaxed);
        if let Some(thread) = self.thread.take() {
            let _ = thread.join();
        }
    }
}
