//! The answering side: how a node helps the doctor on another machine.

use std::{
    io,
    net::{IpAddr, SocketAddr},
    time::Duration,
};

use tokio::{
    net::{TcpStream, UdpSocket},
    task::spawn_blocking,
    time::timeout,
};
use tracing::debug;

use super::wire::{Answer, Heard, Outcome, Refusal, Request, Via, Who, short};
use crate::{
    net::discovery::multicast::{CALLS, Link, PERIOD, call, links, listen, nonce_of, packet, route},
    util::time::now_ms,
};

/// How long a dial may take.
const DIAL_TIMEOUT: Duration = Duration::from_secs(3);
/// Ports below this are not dialled, because they belong to other programs.
const MIN_DIALLED_PORT: u16 = 1024;
/// How many interfaces are used for listening.
const MAX_LINKS: usize = 32;

/// Fulfils a request of the peer at this address. `mdns` is whether this node uses mDNS.
pub(in crate::net) async fn help(request: Request, asker: IpAddr, mdns: bool) -> Answer {
    let found = spawn_blocking(move || Ok::<_, io::Error>((links()?, route(asker)?))).await;
    let (links, source_ip) = match found.map_err(io::Error::other).flatten() {
        Ok(found) => found,
        Err(error) => {
            debug!(%error, "cannot tell where an asker is");
            return Answer::Refused(Refusal::Foreign);
        }
    };
    // Prefer the link from which packets to the asker leave, then any link on the asker's network.
    let routed = links.iter().find(|link| IpAddr::V4(link.address) == source_ip && link.holds(asker));
    let Some(link) = routed.or_else(|| links.iter().find(|link| link.holds(asker))) else {
        return Answer::Refused(Refusal::Foreign);
    };
    match request {
        Request::Who => Answer::Who(Who { clock_ms: now_ms(), interface: link.name.clone(), mdns }),
        // A test on the loopback interface says nothing about a network.
        Request::Multicast(..) if asker.is_loopback() => Answer::Refused(Refusal::Never),
        Request::Multicast(asker_nonce, own_nonce) => {
            Answer::Multicast(multicast(link, &links, asker_nonce, own_nonce).await)
        }
        Request::Dial(_, port, _) if port < MIN_DIALLED_PORT => Answer::Refused(Refusal::Never),
        Request::Dial(Via::Tcp, port, _) => Answer::Dial(dial_tcp(SocketAddr::new(asker, port)).await),
        Request::Dial(Via::Udp, port, nonce) => Answer::Dial(dial_udp(SocketAddr::new(asker, port), nonce).await),
    }
}

/// Sends this node's nonce on `link`, which leads to the asker, and meanwhile listens for both nonces on all `links`.
async fn multicast(link: &Link, links: &[Link], asker_nonce: u64, own_nonce: u64) -> Heard {
    let mut listen_error = None;
    let mut sockets = Vec::new();
    for other in links.iter().filter(|other| !other.address.is_loopback()).take(MAX_LINKS) {
        // One socket is enough for an interface with several addresses.
        if sockets.iter().any(|(name, _)| *name == other.name) {
            continue;
        }
        match listen(other) {
            Ok(socket) => sockets.push((other.name.clone(), socket)),
            Err(error) if other.name == link.name => listen_error = Some(short(error.to_string())),
            Err(error) => debug!(%error, interface = other.name, "cannot listen"),
        }
    }
    let listening = sockets.into_iter().map(|(name, socket)| await_nonces(name, socket, asker_nonce, own_nonce));
    let packet = packet(own_nonce);
    let (heard, sent) = futures::join!(futures::future::join_all(listening), call(link, &packet));

    Heard {
        interface: link.name.clone(),
        heard: heard.iter().filter(|arrivals| arrivals.from_asker).map(|arrivals| arrivals.interface.clone()).collect(),
        deaf: listen_error,
        mute: sent.err().map(|error| short(error.to_string())),
        echo: heard.iter().any(|arrivals| arrivals.from_self),
    }
}

/// Whose packets have arrived on an interface.
struct Arrivals {
    interface: String,
    from_asker: bool,
    from_self: bool,
}

/// Listens until both nonces have arrived, or the period is over.
async fn await_nonces(interface: String, socket: UdpSocket, asker_nonce: u64, own_nonce: u64) -> Arrivals {
    let mut from_asker = false;
    let mut from_self = false;
    let listening = async {
        let mut bytes = [0; 512];
        while !from_asker || !from_self {
            let Ok((length, _)) = socket.recv_from(&mut bytes).await else { return };
            let nonce = bytes.get(..length).and_then(nonce_of);
            from_asker |= nonce == Some(asker_nonce);
            from_self |= nonce == Some(own_nonce);
        }
    };
    // The timeout is the usual way to end.
    let _ = timeout(PERIOD, listening).await;
    Arrivals { interface, from_asker, from_self }
}

async fn dial_tcp(to: SocketAddr) -> Outcome {
    match timeout(DIAL_TIMEOUT, TcpStream::connect(to)).await {
        Ok(Ok(_)) => Outcome::Done,
        Ok(Err(error)) if error.kind() == io::ErrorKind::ConnectionRefused => Outcome::Closed,
        Ok(Err(error)) if error.kind() == io::ErrorKind::TimedOut => Outcome::Silence,
        Ok(Err(error)) => Outcome::Failed(short(error.to_string())),
        Err(_) => Outcome::Silence,
    }
}

async fn dial_udp(to: SocketAddr, nonce: u64) -> Outcome {
    let sent = async {
        let own: IpAddr =
            if to.is_ipv4() { std::net::Ipv4Addr::UNSPECIFIED.into() } else { std::net::Ipv6Addr::UNSPECIFIED.into() };
        let socket = UdpSocket::bind((own, 0)).await?;
        for _ in 0..CALLS {
            socket.send_to(&nonce.to_be_bytes(), to).await?;
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
        Ok::<_, io::Error>(())
    };
    match sent.await {
        Ok(()) => Outcome::Done,
        Err(error) => Outcome::Failed(short(error.to_string())),
    }
}

#[cfg(test)]
mod tests {
    use std::net::Ipv4Addr;

    use tokio::net::TcpListener;

    use super::*;

    const HERE: IpAddr = IpAddr::V4(Ipv4Addr::LOCALHOST);

    #[tokio::test]
    async fn helper_reports_its_identity() {
        let Answer::Who(who) = help(Request::Who, HERE, true).await else { panic!("no answer") };
        assert!(who.mdns);
        assert!(who.clock_ms.abs_diff(now_ms()) < 60_000);
    }

    #[tokio::test]
    async fn helper_dials_back_to_the_asker() {
        let listener = TcpListener::bind((HERE, 0)).await.unwrap();
        let port = listener.local_addr().unwrap().port();
        let dial = help(Request::Dial(Via::Tcp, port, 0), HERE, true);
        let (answer, accepted) = futures::join!(dial, listener.accept());
        assert_eq!(answer, Answer::Dial(Outcome::Done));
        assert!(accepted.unwrap().1.ip().is_loopback());
        drop(listener);
        let answer = help(Request::Dial(Via::Tcp, port, 0), HERE, true).await;
        assert_eq!(answer, Answer::Dial(Outcome::Closed));

        let socket = UdpSocket::bind((HERE, 0)).await.unwrap();
        let port = socket.local_addr().unwrap().port();
        let mut bytes = [0; 16];
        let dial = help(Request::Dial(Via::Udp, port, 7), HERE, true);
        let (answer, received) = futures::join!(dial, socket.recv_from(&mut bytes));
        assert_eq!(answer, Answer::Dial(Outcome::Done));
        assert_eq!(bytes[..received.unwrap().0], 7_u64.to_be_bytes());
    }

    #[tokio::test]
    async fn helper_refuses_invalid_requests() {
        for (request, asker, expect) in [
            (Request::Dial(Via::Tcp, 22, 0), HERE, Refusal::Never),
            (Request::Dial(Via::Udp, 53, 0), HERE, Refusal::Never),
            (Request::Multicast(1, 2), HERE, Refusal::Never),
            (Request::Who, "240.0.0.1".parse().unwrap(), Refusal::Foreign),
            (Request::Dial(Via::Tcp, 4001, 0), "240.0.0.1".parse().unwrap(), Refusal::Foreign),
        ] {
            assert_eq!(help(request, asker, true).await, Answer::Refused(expect));
        }
    }
}
