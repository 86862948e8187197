//! The connection handler that enforces a [`ReadLimit`].

use std::{
    pin::Pin,
    sync::Arc,
    task::{Context, Poll, ready},
    time::Instant,
};

use libp2p::swarm::{ConnectionHandler, ConnectionHandlerEvent, SubstreamProtocol, THandler, handler::ConnectionEvent};
use tokio::time::{Sleep, sleep};

use super::{Gossipsub, read_limit::ReadLimit};

/// How many streams gossipsub opens or accepts on a connection before it gives up (libp2p-gossipsub 0.50, `handler.rs`).
const MAX_STREAMS: usize = 5;

type Handler = THandler<Gossipsub>;

/// gossipsub's connection handler, which is polled only when more data may be read.
///
/// Outgoing data waits as well. That is acceptable, because a peer that is read slowly sends more than anybody can read.
pub(in crate::net) struct PacedHandler {
    inner: Handler,
    limit: Arc<ReadLimit>,
    pause: Option<Pin<Box<Sleep>>>,
    /// How many streams the peer has opened, or failed to open.
    inbound_streams: usize,
    /// How many streams this node has opened, or failed to open.
    outbound_streams: usize,
}

impl PacedHandler {
    pub(super) fn new(inner: Handler, limit: Arc<ReadLimit>) -> Self {
        Self { inner, limit, pause: None, inbound_streams: 0, outbound_streams: 0 }
    }
}

impl ConnectionHandler for PacedHandler {
    type FromBehaviour = <Handler as ConnectionHandler>::FromBehaviour;
    type ToBehaviour = <Handler as ConnectionHandler>::ToBehaviour;
    type InboundProtocol = <Handler as ConnectionHandler>::InboundProtocol;
    type OutboundProtocol = <Handler as ConnectionHandler>::OutboundProtocol;
    type InboundOpenInfo = ();
    type OutboundOpenInfo = ();

    fn listen_protocol(&self) -> SubstreamProtocol<Self::InboundProtocol> {
        self.inner.listen_protocol()
    }

    fn connection_keep_alive(&self) -> bool {
        self.inner.connection_keep_alive()
    }

    fn poll(
        &mut self,
        cx: &mut Context<'_>,
    ) -> Poll<ConnectionHandlerEvent<Self::OutboundProtocol, (), Self::ToBehaviour>> {
        while let Some(wait) = self.limit.wait(Instant::now()) {
            let pause = self.pause.get_or_insert_with(|| Box::pin(sleep(wait)));
            ready!(pause.as_mut().poll(cx));
            self.pause = None;
        }
        // The limit may have been raised during a pause, whose timer must not serve the next one.
        self.pause = None;
        self.inner.poll(cx)
    }

    fn poll_close(&mut self, cx: &mut Context<'_>) -> Poll<Option<Self::ToBehaviour>> {
        self.inner.poll_close(cx)
    }

    fn on_behaviour_event(&mut self, event: Self::FromBehaviour) {
        self.inner.on_behaviour_event(event);
    }

    fn on_connection_event(&mut self, event: ConnectionEvent<'_, Self::InboundProtocol, Self::OutboundProtocol>) {
        if event.is_inbound() {
            self.inbound_streams += 1;
        }
        if event.is_outbound() {
            self.outbound_streams += 1;
        }
        if self.inbound_streams >= MAX_STREAMS || self.outbound_streams >= MAX_STREAMS {
            // gossipsub does not report this. The network task finds the note, and closes the connection.
            self.limit.note_given_up();
        }
        self.inner.on_connection_event(event);
    }
}
