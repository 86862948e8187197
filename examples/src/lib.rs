//! Helpers for the examples: nodes that use loopback only, and functions that wait for something to happen.

use std::{future::Future, time::Duration};

use anyhow::{Context, Result, bail};
use distchat_node::{Builder, Node, Page, Room, Subscription, Update};

/// How long an example waits for anything before it fails.
pub const PATIENCE: Duration = Duration::from_secs(20);

/// Starts a node in memory. It listens on loopback only, and does not look for others.
///
/// # Errors
/// If the node does not start.
pub async fn start(name: &str) -> Result<Node> {
    let config = local(name)?.memory(true);
    config.start().await.with_context(|| format!("{name} does not start"))
}

/// Returns the configuration of a node that listens on loopback only, and does not look for others.
///
/// # Errors
/// Never: the addresses are fixed.
pub fn local(name: &str) -> Result<Builder> {
    Ok(Node::builder().profile(name).mdns(false).same_machine(false).listen(["/ip4/127.0.0.1/tcp/0".parse()?]))
}

/// Connects `from` to `to`, as `Node.connect` does in Elixir, and waits until both nodes know.
///
/// # Errors
/// If they are not connected in time.
pub async fn connect(from: &Node, to: &Node) -> Result<()> {
    let mut sides = [(from.subscribe(), to.peer_id()), (to.subscribe(), from.peer_id())];
    let address = to.listeners().into_iter().next().context("the node does not listen")?;
    from.connect(address).await?;
    for (events, other) in &mut sides {
        wait(events, |event| matches!(event, Update::Peer { peer_id, connected: true, .. } if peer_id == other))
            .await?;
    }
    Ok(())
}

/// Waits for an event.
///
/// # Errors
/// If it does not come in time.
pub async fn wait(events: &mut Subscription<Update>, mut wanted: impl FnMut(&Update) -> bool) -> Result<Update> {
    in_time(async {
        while let Some(update) = events.next().await {
            if wanted(&update) {
                return Ok(update);
            }
        }
        bail!("the node has shut down")
    })
    .await
}

/// Waits until two nodes hold the same transcript of a room.
///
/// An equal number of texts does not prove that yet: a name chosen before them may arrive after them.
///
/// # Errors
/// If they do not agree in time.
pub async fn wait_for_agreement(nodes: [&Node; 2], rooms: [&Room; 2]) -> Result<()> {
    let mut events = [nodes[0].subscribe(), nodes[1].subscribe()];
    in_time(async {
        while rooms[0].fingerprint().await? != rooms[1].fingerprint().await? {
            let [first, second] = &mut events;
            tokio::select! {
                event = first.next() => event,
                event = second.next() => event,
            }
            .context("a node has shut down")?;
        }
        Ok(())
    })
    .await
}

/// Waits until a room holds at least `count` lines, and returns all of them.
///
/// # Errors
/// If they do not arrive in time.
pub async fn wait_for_lines(room: &Room, count: usize) -> Result<Vec<String>> {
    let mut changes = room.subscribe();
    in_time(async {
        loop {
            let lines = room.lines(Page::Newest(usize::MAX)).await?;
            if lines.len() >= count {
                return Ok(lines.iter().map(|line| format!("<{}> {}", line.nick, line.body)).collect());
            }
            changes.next().await.context("the room was left")?;
        }
    })
    .await
}

async fn in_time<T>(work: impl Future<Output = Result<T>>) -> Result<T> {
    match tokio::time::timeout(PATIENCE, work).await {
        Ok(done) => done,
        Err(_) => bail!("nothing came for {PATIENCE:?}"),
    }
}
