//! Looks for nodes in every way that a node does, but announces nothing.

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use libp2p::{Multiaddr, PeerId};
use tokio::{
    sync::{mpsc, watch},
    time::timeout,
};
use tokio_util::sync::CancellationToken;

use crate::{
    net::{
        HallRules,
        discovery::mdns::{self, MdnsContext},
    },
    util::poller::Poller,
};

/// How many addresses are returned at most.
const MAX_FOUND: usize = 256;

/// Returns the nodes that answer within this time, by multicast over IPv4 or IPv6 or by broadcast, with their addresses.
pub async fn browse(time: Duration) -> Vec<(PeerId, Multiaddr)> {
    let mut all = Vec::new();
    if time.is_zero() {
        return all;
    }
    // Discovery ends when these senders are dropped.
    let (_listening, listeners) = watch::channel(Vec::new());
    let (_connected, peers) = watch::channel(Vec::new());
    let (_marking, marks) = watch::channel(BTreeSet::new());
    let (found, mut batches) = mpsc::channel(MAX_FOUND);
    let (events, _) = mpsc::channel(1);
    let shutdown = CancellationToken::new();
    let discovery = mdns::run(MdnsContext {
        poller: Poller::default(),
        me: PeerId::random(),
        listeners,
        peers,
        found,
        subnets: watch::Sender::default(),
        max_office_hosts: HallRules::default().max_office_hosts,
        is_in_hall: watch::Sender::default(),
        marks,
        events,
        counting: Arc::default(),
        shutdown: shutdown.clone(),
    });
    let collecting = async {
        while let Some(batch) = batches.recv().await {
            let found = batch.into_iter().map(|announcement| (announcement.peer, announcement.address));
            all.extend(found.take(MAX_FOUND - all.len()));
        }
    };
    futures::join!(discovery, async {
        // The timeout is the usual way to end.
        let _ = timeout(time, collecting).await;
        shutdown.cancel();
    });
    all
}
