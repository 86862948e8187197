//! Hole punching with plain UDP sockets. Wherever they get through the routers, the program must get through, too.

use std::{
    net::{SocketAddr, UdpSocket},
    time::{Duration, Instant},
};

use super::Internet;
use crate::PATIENCE;

/// How long a socket waits for a packet before the next one is sent.
const TURN: Duration = Duration::from_millis(10);
/// A punch takes two rounds. Rounds are counted instead of time, so a busy machine does not change the result.
const ROUNDS: usize = 30;

impl Internet {
    /// Waits until a host's packets reach the server.
    pub fn wait_online(&self, host: usize) {
        self.seen_as(&self.socket(host));
    }

    /// Returns whether two hosts hear each other when each sends to the address at which the server sees the other.
    pub fn can_punch(&self, one: usize, other: usize) -> bool {
        let sockets = [one, other].map(|host| self.socket(host));
        let mut targets = [self.seen_as(&sockets[1]), self.seen_as(&sockets[0])];
        let mut has_heard = [false; 2];
        for _ in 0..ROUNDS {
            for (side, socket) in sockets.iter().enumerate() {
                socket.send_to(&[0], targets[side]).expect("the host has a route");
                if let Ok((_, from)) = socket.recv_from(&mut [0]) {
                    targets[side] = from;
                    has_heard[side] = true;
                }
            }
            if has_heard == [true; 2] {
                return true;
            }
        }
        false
    }

    fn socket(&self, machine: usize) -> UdpSocket {
        let socket = self.lan.on(machine, || UdpSocket::bind("0.0.0.0:0")).expect("a port is free");
        socket.set_read_timeout(Some(TURN)).expect("a timeout can be set");
        socket
    }

    /// Returns the address at which a new socket of the server sees this one.
    fn seen_as(&self, socket: &UdpSocket) -> SocketAddr {
        let server = self.socket(self.server());
        let start = Instant::now();
        let port = server.local_addr().expect("it is bound").port();
        loop {
            // Sending may fail until the links are up.
            let _ = socket.send_to(&[0], (self.server_address(), port));
            if let Ok((_, from)) = server.recv_from(&mut [0]) {
                return from;
            }
            assert!(start.elapsed() < PATIENCE, "no packet reaches the server");
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::{Nat, skip};

    #[test]
    #[ignore = "needs network namespaces"]
    fn routers_do_what_their_names_say() {
        let nats = [Nat::Public, Nat::Preserving, Nat::Changing, Nat::Symmetric];
        let Some(net) = skip::internet_or_skip(&nats.map(|nat| (nat, 1))) else { return };
        let kept_and_stable = [0, 1, 2, 3].map(|host| {
            let socket = net.socket(host);
            let ports = [(); 3].map(|()| net.seen_as(&socket).port());
            (ports == [socket.local_addr().unwrap().port(); 3], ports == [ports[0]; 3])
        });
        assert_eq!(kept_and_stable, [(true, true), (true, true), (false, true), (false, false)]);
        let punched = [(0, 1), (0, 2), (0, 3), (1, 2), (1, 3), (2, 3)].map(|(one, other)| net.can_punch(one, other));
        assert_eq!(punched, [true, true, true, true, false, false]);
    }
}
