//! The network task's part in network tests: it passes peers' questions to [`probe`](crate::net::probe)'s helper, limited in rate
//! and number, and sends the answers.

use std::{net::IpAddr, time::Instant};

use futures::{FutureExt, future::BoxFuture, stream::FuturesUnordered};
use libp2p::{
    PeerId, identify,
    request_response::{Event, Message, ResponseChannel},
    swarm::ConnectionId,
};
use tracing::debug;

use super::NetworkTask;
use crate::net::{
    address::ip,
    probe::{Answer, Echo, PROBE_PROTOCOL, Rates, Refusal, Request, helper},
    swarm::other_versions::is_sync,
};

/// How many requests are processed at the same time.
const MAX_CONCURRENT: usize = 4;

/// An answer, and the channel on which it is sent.
pub(super) type ProbeAnswer = (ResponseChannel<Answer>, Answer);

/// The requests that are being processed.
#[derive(Default)]
pub(super) struct Probes {
    rates: Rates,
    pub(super) serving: FuturesUnordered<BoxFuture<'static, ProbeAnswer>>,
}

/// Whether a peer is a prober, which only wants to test the network. A node of another version also supports these
/// tests, but is no prober.
pub(in crate::net::swarm) fn is_prober(info: &identify::Info) -> bool {
    let names = || info.protocols.iter().map(AsRef::as_ref);
    names().any(|name| name == PROBE_PROTOCOL) && !names().any(is_sync)
}

impl NetworkTask {
    pub(in crate::net::swarm) fn on_probe(&mut self, event: Event<Request, Answer>) {
        match event {
            Event::Message { peer, connection_id, message: Message::Request { request, channel, .. } } => {
                self.help(peer, connection_id, request, channel);
            }
            Event::InboundFailure { peer, error, .. } => debug!(%peer, %error, "a question about the network failed"),
            // A node never asks these questions itself.
            Event::Message { .. } | Event::OutboundFailure { .. } | Event::ResponseSent { .. } => {}
        }
    }

    /// Returns an echo. It is no longer than its request, so there is nothing to amplify.
    pub(in crate::net::swarm) fn on_echo(&mut self, event: Event<Echo, Echo>) {
        let Event::Message { message: Message::Request { request, channel, .. }, .. } = event else { return };
        if self.swarm.behaviour_mut().chat.echo.send_response(channel, request).is_err() {
            debug!("somebody who asked for an echo has gone");
        }
    }

    fn help(&mut self, peer: PeerId, connection: ConnectionId, request: Request, channel: ResponseChannel<Answer>) {
        let asker: Option<IpAddr> = self.peers.remote_address(&peer, connection).and_then(ip);
        let Some(asker) = asker else { return self.answer_probe((channel, Answer::Refused(Refusal::Foreign))) };
        if self.services.probes.serving.len() >= MAX_CONCURRENT {
            return self.answer_probe((channel, Answer::Refused(Refusal::Often)));
        }
        let is_within_rate = self.services.probes.rates.take(Instant::now(), asker);
        if !is_within_rate {
            return self.answer_probe((channel, Answer::Refused(Refusal::Often)));
        }
        debug!(%peer, %asker, ?request, "asked about the network");
        let helping = helper::help(request, asker, self.supervised.config.mdns).map(|answer| (channel, answer));
        self.services.probes.serving.push(helping.boxed());
    }

    pub(super) fn answer_probe(&mut self, (channel, answer): ProbeAnswer) {
        if self.swarm.behaviour_mut().chat.probe.send_response(channel, answer).is_err() {
            debug!("somebody who asked about the network has gone");
        }
    }
}
