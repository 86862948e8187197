//! Replaces the network task in a node that only needs what is on disk. This task accepts the rooms' commands but has no
//! peers to pass them to. There is no swarm, so nothing listens, dials or is announced.

use std::sync::Arc;

use libp2p::identity::Keypair;
use tokio::{
    sync::{mpsc, watch},
    task::JoinHandle,
};
use tokio_util::sync::CancellationToken;

use super::{
    AddressBook, ConnectError, Interests, NetCommand, Network, address::dialable_or_named, counters::LiveCounters,
    discovery::members::Members, entered::Entered, gossip::publish_queue,
};

/// How many commands may wait. They are processed at once.
const COMMAND_QUEUE_LEN: usize = 64;

/// Starts the task. It ends when `shutdown` is cancelled, or when the last [`Network`] handle is dropped.
pub(crate) fn offline(book: AddressBook, shutdown: CancellationToken) -> (Network, JoinHandle<()>) {
    let me = Keypair::generate_ed25519().public().to_peer_id();
    let (commands, mut command_queue) = mpsc::channel(COMMAND_QUEUE_LEN);
    let (publisher, mut publications) = publish_queue::queue();
    // No frames arrive, so there are no verdicts.
    let (judged, _) = mpsc::channel(1);
    // These never change.
    let (_, listeners) = watch::channel(Vec::new());
    let (_, peers) = watch::channel(Vec::new());
    let (_, is_in_hall) = watch::channel(false);
    let counting = Arc::new(LiveCounters::default());
    let task_counters = counting.clone();
    let members = Members::new(me);
    let task_members = members.clone();
    let task = tokio::spawn(async move {
        let mut last_handle = 0;
        loop {
            tokio::select! {
                () = shutdown.cancelled() => return,
                command = command_queue.recv() => match command {
                    Some(command) => on_command(command, &mut last_handle, &book, &task_members),
                    None => return,
                },
                Some(_) = publications.recv() => task_counters.publish_alone.add(),
            }
        }
    });
    let entered = Entered::default();
    let network = Network {
        me,
        commands,
        judged,
        publisher,
        listeners,
        peers,
        counting,
        entered,
        members,
        interests: Interests::default(),
        is_in_hall,
        gate: None,
        links: None,
        switch: None,
    };
    (network, task)
}

fn on_command(command: NetCommand, last_handle: &mut u32, book: &AddressBook, members: &Members) {
    // Sending a result fails only if the caller no longer waits for it.
    match command {
        NetCommand::Connect { done, .. } => {
            let _ = done.send(Err(ConnectError::Offline));
        }
        NetCommand::Forget { address, done } => {
            let was_known = match dialable_or_named(&address) {
                Some(bare) => book.forget(&bare.address),
                None => false,
            };
            let _ = done.send(was_known);
        }
        NetCommand::Leave { handle } => members.table().close(handle),
        NetCommand::Join { joined, .. } => {
            // As with a network, no room gets the handle 0.
            *last_handle = last_handle.wrapping_add(1).max(1);
            let _ = joined.send(*last_handle);
        }
        NetCommand::Subscribers { done } => {
            let _ = done.send(Vec::new());
        }
        // These concern peers, and there are none.
        NetCommand::Request(_)
        | NetCommand::Gather(_)
        | NetCommand::File { .. }
        | NetCommand::Device { .. }
        | NetCommand::Greet { .. }
        | NetCommand::Gaps { .. }
        | NetCommand::LetIn { .. }
        | NetCommand::Expel { .. }
        | NetCommand::Relay { .. }
        | NetCommand::Signs { .. }
        | NetCommand::Charge { .. }
        | NetCommand::Admit { .. }
        | NetCommand::Revoke { .. } => {}
        #[cfg(test)]
        NetCommand::Crash => panic!("the network was asked to crash"),
    }
}
