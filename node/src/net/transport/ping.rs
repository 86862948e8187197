//! libp2p's ping protocol, with few wake-ups.
//!
//! libp2p's implementation pings each connection at its own time, from both ends, with timers on a thread of their own. Here a
//! connection is pinged when it is new, and then in *rounds* that all connections of a swarm share.
//!
//! Pings only provoke signs of life; the transport ends silent connections. A late answer is no reason to end one, because on
//! a slow network a lot of data may be queued in front of it.

use std::{
    convert::Infallible,
    io,
    task::{Context, Poll, ready},
    time::Duration,
};

use futures::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, FutureExt, future::BoxFuture};
use libp2p::{
    Multiaddr, PeerId, Stream, StreamProtocol,
    core::{Endpoint, transport::PortUse, upgrade::ReadyUpgrade},
    ping::PROTOCOL_NAME,
    swarm::{
        ConnectionDenied, ConnectionHandler, ConnectionHandlerEvent, ConnectionId, FromSwarm, NetworkBehaviour,
        StreamUpgradeError, SubstreamProtocol, ToSwarm,
        handler::{ConnectionEvent, DialUpgradeError, FullyNegotiatedInbound, FullyNegotiatedOutbound},
    },
};
use tokio::{
    sync::watch,
    time::{Instant, sleep_until, timeout},
};
use tracing::debug;

use super::PING_INTERVAL;

/// How long a ping may take, before its stream is given up.
const PING_TIMEOUT: Duration = Duration::from_secs(6);
const PING_BYTES: usize = 32;

/// Pings all connections of a swarm, and answers their pings.
pub(crate) struct Pings {
    first_round: Instant,
    interval: Duration,
}

impl Default for Pings {
    fn default() -> Self {
        Self { first_round: Instant::now(), interval: PING_INTERVAL }
    }
}

impl Pings {
    fn handler(&self, peer: PeerId, end: Endpoint) -> PingHandler {
        let pinger = Pinger {
            peer,
            first_round: self.first_round,
            interval: self.interval,
            // Without keepalive, the limit on silence is too short to leave out a round.
            may_skip_rounds: cfg!(target_os = "linux") && end.is_listener(),
            last_pinged: watch::Sender::default(),
        };
        PingHandler { pinger, outbound: Outbound::Due, answering: None }
    }
}

impl NetworkBehaviour for Pings {
    type ConnectionHandler = PingHandler;
    type ToSwarm = Infallible;

    fn handle_established_inbound_connection(
        &mut self,
        _: ConnectionId,
        peer: PeerId,
        _: &Multiaddr,
        _: &Multiaddr,
    ) -> Result<PingHandler, ConnectionDenied> {
        Ok(self.handler(peer, Endpoint::Listener))
    }

    fn handle_established_outbound_connection(
        &mut self,
        _: ConnectionId,
        peer: PeerId,
        _: &Multiaddr,
        _: Endpoint,
        _: PortUse,
    ) -> Result<PingHandler, ConnectionDenied> {
        Ok(self.handler(peer, Endpoint::Dialer))
    }

    fn on_swarm_event(&mut self, _: FromSwarm<'_>) {}

    fn on_connection_handler_event(&mut self, _: PeerId, _: ConnectionId, never: Infallible) {
        match never {}
    }

    fn poll(&mut self, _: &mut Context<'_>) -> Poll<ToSwarm<Infallible, Infallible>> {
        Poll::Pending
    }
}

/// Sends and answers the pings of one connection.
#[derive(Clone)]
struct Pinger {
    peer: PeerId,
    first_round: Instant,
    interval: Duration,
    /// A ping and its answer are a sign of life for both ends. So one end need not ping while the other does.
    may_skip_rounds: bool,
    /// When the peer has last sent a ping.
    last_pinged: watch::Sender<Option<Instant>>,
}

impl Pinger {
    /// Waits for the next round in which this end has to ping.
    async fn due(&self) {
        loop {
            let past_rounds = self.first_round.elapsed().div_duration_f64(self.interval).floor();
            sleep_until(self.first_round + self.interval.mul_f64(past_rounds + 1.0)).await;
            if !self.skips_round(Instant::now()) {
                return;
            }
        }
    }

    /// Whether a ping in the next round would still be answered within two intervals of the peer's last one. The
    /// transport allows no longer silence.
    fn skips_round(&self, now: Instant) -> bool {
        let Some(last_pinged) = *self.last_pinged.borrow() else { return false };
        self.may_skip_rounds && now + PING_TIMEOUT < last_pinged + self.interval
    }

    /// Pings until that fails. Ends when it is time for a new stream.
    async fn send(self, mut stream: impl AsyncRead + AsyncWrite + Unpin) {
        let error = loop {
            match timeout(PING_TIMEOUT, ping(&mut stream)).await {
                Ok(Ok(())) => self.due().await,
                Ok(Err(error)) => break error,
                Err(elapsed) => break io::Error::from(elapsed),
            }
        };
        drop(stream);
        self.pause_after(error).await;
    }

    async fn pause_after(self, error: io::Error) {
        debug!(peer = %self.peer, %error, "no answer to a ping");
        self.due().await;
    }

    /// Answers pings until the stream ends.
    async fn answer(self, mut stream: Stream) {
        while echo(&mut stream).await.is_ok() {
            self.last_pinged.send_replace(Some(Instant::now()));
            // A flood of pings must not keep other tasks waiting.
            tokio::task::coop::consume_budget().await;
        }
    }
}

/// Sends a ping, and waits for the answer. Any answer is a sign of life, so its bytes are not compared.
async fn ping(stream: &mut (impl AsyncRead + AsyncWrite + Unpin)) -> io::Result<()> {
    let mut payload: [u8; PING_BYTES] = rand::random();
    stream.write_all(&payload).await?;
    stream.flush().await?;
    stream.read_exact(&mut payload).await
}

/// Waits for a ping, and answers it.
async fn echo(stream: &mut (impl AsyncRead + AsyncWrite + Unpin)) -> io::Result<()> {
    let mut payload = [0; PING_BYTES];
    stream.read_exact(&mut payload).await?;
    stream.write_all(&payload).await?;
    stream.flush().await
}

/// Gives a [`Pinger`] its streams: at most one in each direction.
pub(crate) struct PingHandler {
    pinger: Pinger,
    outbound: Outbound,
    answering: Option<BoxFuture<'static, ()>>,
}

/// The state of the stream for this end's pings.
enum Outbound {
    Due,
    Opening,
    /// A new stream is due when this future ends.
    Running(BoxFuture<'static, ()>),
    Unsupported,
}

impl ConnectionHandler for PingHandler {
    type FromBehaviour = Infallible;
    type ToBehaviour = Infallible;
    type InboundProtocol = ReadyUpgrade<StreamProtocol>;
    type OutboundProtocol = ReadyUpgrade<StreamProtocol>;
    type InboundOpenInfo = ();
    type OutboundOpenInfo = ();

    fn listen_protocol(&self) -> SubstreamProtocol<Self::InboundProtocol> {
        SubstreamProtocol::new(ReadyUpgrade::new(PROTOCOL_NAME), ())
    }

    fn poll(&mut self, cx: &mut Context<'_>) -> Poll<ConnectionHandlerEvent<Self::OutboundProtocol, (), Infallible>> {
        if let Some(answering) = &mut self.answering
            && answering.poll_unpin(cx).is_ready()
        {
            self.answering = None;
        }
        match &mut self.outbound {
            Outbound::Due => {}
            Outbound::Running(running) => ready!(running.poll_unpin(cx)),
            Outbound::Opening | Outbound::Unsupported => return Poll::Pending,
        }
        self.outbound = Outbound::Opening;
        Poll::Ready(ConnectionHandlerEvent::OutboundSubstreamRequest { protocol: self.listen_protocol() })
    }

    fn on_behaviour_event(&mut self, never: Infallible) {
        match never {}
    }

    fn on_connection_event(&mut self, event: ConnectionEvent<'_, Self::InboundProtocol, Self::OutboundProtocol>) {
        let pinger = self.pinger.clone();
        match event {
            ConnectionEvent::FullyNegotiatedInbound(FullyNegotiatedInbound { protocol: mut stream, .. }) => {
                stream.ignore_for_keep_alive();
                self.answering = Some(pinger.answer(stream).boxed());
            }
            ConnectionEvent::FullyNegotiatedOutbound(FullyNegotiatedOutbound { protocol: mut stream, .. }) => {
                stream.ignore_for_keep_alive();
                self.outbound = Outbound::Running(pinger.send(stream).boxed());
            }
            ConnectionEvent::DialUpgradeError(DialUpgradeError { error, .. }) => {
                self.outbound = match error {
                    StreamUpgradeError::NegotiationFailed => Outbound::Unsupported,
                    error => Outbound::Running(pinger.pause_after(io::Error::other(error)).boxed()),
                };
            }
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use futures::StreamExt;
    use libp2p::{Swarm, identity::Keypair, swarm::SwarmEvent, tcp};
    use tokio::net::{TcpListener, TcpStream};

    use super::*;
    use crate::net::{IDLE, Teardown, transport};

    const INTERVAL: Duration = Duration::from_millis(5);
    const PATIENCE: Duration = Duration::from_secs(60);

    fn swarm<B: NetworkBehaviour>(behaviour: B) -> Swarm<B> {
        let keypair = Keypair::generate_ed25519();
        let transports = transport::build(&keypair, Teardown::default(), Arc::default()).unwrap();
        let config = libp2p::swarm::Config::with_tokio_executor().with_idle_connection_timeout(IDLE);
        Swarm::new(transports, behaviour, keypair.public().to_peer_id(), config)
    }

    /// Earlier releases use libp2p's implementation.
    #[tokio::test]
    async fn pings_of_libp2p_are_answered_again_and_again() {
        let mut current = swarm(Pings { interval: INTERVAL, ..Pings::default() });
        let mut released = swarm(libp2p::ping::Behaviour::new(libp2p::ping::Config::new().with_interval(INTERVAL)));
        let loopback = "/ip4/127.0.0.1/tcp/0".parse().unwrap();
        current.listen_on(loopback).unwrap();
        let mut answers = 0;
        let deadline = Instant::now() + PATIENCE;
        while answers < 5 {
            tokio::select! {
                event = current.select_next_some() => if let SwarmEvent::NewListenAddr { address, .. } = event {
                    released.dial(address).unwrap();
                },
                event = released.select_next_some() => if let SwarmEvent::Behaviour(answer) = event {
                    answer.result.unwrap();
                    answers += 1;
                },
                () = sleep_until(deadline) => panic!("only {answers} answers"),
            }
        }
    }

    #[tokio::test]
    async fn pings_go_on_until_the_stream_ends() {
        let pings = Pings { interval: INTERVAL, ..Pings::default() };
        let pinger = pings.handler(PeerId::random(), Endpoint::Dialer).pinger;
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let near = TcpStream::connect(address).await.unwrap();
        let (far, _) = listener.accept().await.unwrap();
        let answering = async move {
            let mut far = tcp::tokio::TcpStream(far);
            for _ in 0..5 {
                echo(&mut far).await.expect("another ping");
            }
        };
        let both = futures::future::join(pinger.send(tcp::tokio::TcpStream(near)), answering);
        timeout(PATIENCE, both).await.expect("the pinger asks for a new stream");
    }

    #[test]
    fn only_a_listener_that_was_pinged_lately_skips_a_round() {
        let skips = |end, silence| {
            let pinger = Pings::default().handler(PeerId::random(), end).pinger;
            let pinged = Instant::now();
            pinger.last_pinged.send_replace(Some(pinged));
            pinger.skips_round(pinged + silence)
        };
        assert_eq!(skips(Endpoint::Listener, PING_INTERVAL / 2), cfg!(target_os = "linux"));
        assert!(!skips(Endpoint::Listener, PING_INTERVAL - Duration::from_secs(1)));
        assert!(!skips(Endpoint::Dialer, PING_INTERVAL / 2));
    }
}
