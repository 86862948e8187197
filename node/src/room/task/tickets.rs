//! Who waits for the replica's outputs.
//!
//! The invariant: each ticket is given out once, and redeemed at most once.

use std::collections::HashMap;

use distchat_crdt::sync::{Imported, Response, Ticket};
use tokio::sync::oneshot;

use crate::{net::GossipTicket, room::slot::Reply};

pub(super) enum Waiter {
    /// A peer's request.
    Request(oneshot::Sender<Response>),
    /// A gossip frame that waits for its verdict.
    Frame(GossipTicket),
    Import(Reply<Imported>),
}

#[derive(Default)]
pub(super) struct Tickets {
    last: Ticket,
    /// Mostly one or two wait. A `BTreeMap` would take space for eleven, in each room that is awake.
    waiting: HashMap<Ticket, Waiter>,
}

impl Tickets {
    /// Returns a ticket for which nobody waits.
    pub(super) fn next(&mut self) -> Ticket {
        self.last += 1;
        self.last
    }

    pub(super) fn issue(&mut self, waiter: Waiter) -> Ticket {
        let ticket = self.next();
        self.waiting.insert(ticket, waiter);
        ticket
    }

    pub(super) fn redeem(&mut self, ticket: Ticket) -> Option<Waiter> {
        self.waiting.remove(&ticket)
    }

    pub(super) fn nobody_waits(&self) -> bool {
        self.waiting.is_empty()
    }
}
