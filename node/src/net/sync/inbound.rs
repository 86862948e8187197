//! The requests of peers that are being answered, and what they cost.
//!
//! The invariant: every admitted request is counted, for its peer and for all, until its [`Grant`] is settled.

use std::time::Instant;

use distchat_crdt::sync::{MAX_PAGE, Refusal, Request, Response};
use libp2p::{PeerId, request_response::InboundRequestId};

use super::send_buffer::SendBuffer;
use crate::{
    net::limits::{
        allowance::{Allowance, Funds, length},
        budget::{ANSWERS, cost, cost_of_offer},
        origin::Origin,
    },
    util::{sorted_map::SortedMap, token_bucket::TokenBucket},
};

/// How many requests may wait for rooms, and how many of these may be *offers*, which carry messages.
const MAX_PEER_LOAD: Load = Load { requests: 64, offers: 8 };
const MAX_TOTAL_LOAD: Load = Load { requests: 512, offers: 32 };

#[derive(Debug, Default)]
pub(crate) struct Inbound {
    quotas: SortedMap<PeerId, PeerQuota>,
    load: Load,
    /// Responses that peers have not *taken* yet: their connections have not accepted all the bytes.
    unsent: SendBuffer<InboundRequestId>,
    /// The funds for the initial allowances of new connections.
    funds: Funds,
}

#[derive(Debug)]
struct PeerQuota {
    /// Limits the bytes a second of all answers to the peer.
    budget: TokenBucket,
    /// Limits the length of each answer to what the peer has earned.
    allowance: Allowance,
    load: Load,
}

#[derive(Debug, Default)]
struct Load {
    requests: usize,
    offers: usize,
}

impl Load {
    fn has_space(&self, is_offer: bool, limit: &Self) -> bool {
        let has_too_many_offers = is_offer && self.offers >= limit.offers;
        self.requests < limit.requests && !has_too_many_offers
    }

    fn add(&mut self, is_offer: bool) {
        self.requests += 1;
        if is_offer {
            self.offers += 1;
        }
    }

    fn remove(&mut self, is_offer: bool) {
        self.requests = self.requests.saturating_sub(1);
        if is_offer {
            self.offers = self.offers.saturating_sub(1);
        }
    }
}

/// The permission to answer one request.
#[derive(Debug)]
pub(crate) struct Grant {
    peer: PeerId,
    /// How many bytes of messages the request carried, if it was an offer.
    offered_bytes: Option<usize>,
    /// The bytes that are reserved of the peer's allowance.
    reserved: u64,
}

impl Inbound {
    pub(crate) fn connected(&mut self, now: Instant, peer: PeerId, origin: Option<Origin>) {
        let allowance = Allowance::new(now, self.funds.draw(now, origin));
        self.quotas
            .insert(peer, PeerQuota { budget: TokenBucket::full(ANSWERS, now), allowance, load: Load::default() });
    }

    pub(crate) fn disconnected(&mut self, peer: &PeerId) {
        self.quotas.remove(peer);
    }

    /// Returns a grant and roughly how many bytes the response may have, or `None` if the answer is "busy".
    pub(crate) fn admit(&mut self, now: Instant, peer: PeerId, request: &Request) -> Option<(Grant, usize)> {
        let offered_bytes = if let Request::Offer(offer) = request { Some(offer.messages.len()) } else { None };
        let wanted_bytes = if let Request::Fetch(fetch) = request { fetch.page_limit() } else { MAX_PAGE };
        let quota = self.quotas.get_mut(&peer)?;
        let is_offer = offered_bytes.is_some();
        let has_space =
            self.load.has_space(is_offer, &MAX_TOTAL_LOAD) && quota.load.has_space(is_offer, &MAX_PEER_LOAD);
        if !has_space || quota.budget.left(now) <= 0 {
            return None;
        }
        let reserved = quota.allowance.reserve(now, length(request), wanted_bytes as u64)?;
        quota.load.add(is_offer);
        self.load.add(is_offer);
        let space = usize::try_from(reserved.min(self.unsent.space(&peer))).unwrap_or(usize::MAX);
        Some((Grant { peer, offered_bytes, reserved }, space))
    }

    /// Accounts for a room's response. Returns what to send: "busy" if there is no space for it.
    pub(crate) fn settle(&mut self, now: Instant, grant: Grant, id: InboundRequestId, response: Response) -> Response {
        let Grant { peer, offered_bytes, reserved } = grant;
        let fits = self.unsent.add(id, peer, cost(&response));
        let response = if fits { response } else { Response::Refused(Refusal::Busy) };
        let is_offer = offered_bytes.is_some();
        self.load.remove(is_offer);
        if let Some(quota) = self.quotas.get_mut(&peer) {
            quota.load.remove(is_offer);
            quota.allowance.settle(now, reserved, cost(&response));
            let offer_cost = match offered_bytes {
                Some(bytes) => cost_of_offer(bytes as u64, &response),
                None => 0,
            };
            quota.budget.spend(now, cost(&response) + offer_cost);
        }
        response
    }

    /// Notes that the peer has taken a response, which earns it longer ones.
    pub(crate) fn taken(&mut self, id: &InboundRequestId) {
        if let Some((peer, bytes)) = self.unsent.remove(id)
            && let Some(quota) = self.quotas.get_mut(&peer)
        {
            quota.allowance.took(bytes);
        }
    }

    /// Notes that a response will never be taken.
    pub(crate) fn failed(&mut self, id: &InboundRequestId) {
        self.unsent.remove(id);
    }
}
