//! A node with an empty history joins others with a long one.

use std::{
    path::Path,
    time::{Duration, Instant},
};

use anyhow::{Context, Result, ensure};
use distchat_node::Update;

use crate::{
    least, machine,
    talk::{Member, member},
};

/// How many messages fill a screen.
const SCREEN: usize = 200;

/// The nodes from which the joiner fetches.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Sources {
    One,
    Three,
    /// The one that is asked first shuts down half-way.
    ThreeAndOneDies,
}

/// Lets a node with an empty history in `scratch` join nodes of `history`.
pub(crate) async fn run(history: &Path, scratch: &Path, sources: Sources) -> Result<()> {
    let peers = if sources == Sources::One { 1 } else { 3 };
    let mut holders: Vec<Member> = Vec::new();
    for n in 0..peers {
        holders.push(member(history, &format!("node{n}")).await?);
    }
    machine::at_rest(std::process::id()).await?;
    let expect = holders.first().context("no peers")?.room.fingerprint().await?;
    let Member { node: new, room: joined, mut events } = member(scratch, "new").await?;

    let cpu = machine::cpu();
    let start = Instant::now();
    for Member { node, .. } in &holders {
        new.connect(node.listeners().into_iter().next().context("it does not listen")?).await?;
    }
    let mut connected = None;
    let mut first_screen = None;
    let mut seen = 0;
    let screenful = SCREEN.min(expect.messages as usize / 2);
    while first_screen.is_none() {
        let event =
            tokio::time::timeout(Duration::from_secs(20), events.next()).await.context("the joiner is stuck")?;
        match event.context("the joiner has shut down")? {
            Update::Peer { connected: true, .. } if connected.is_none() => connected = Some(start.elapsed()),
            Update::Line { change: distchat_node::Change::Added(_), .. } => {
                seen += 1;
                if seen == screenful {
                    first_screen = Some(start.elapsed());
                }
            }
            _ => {}
        }
    }
    // Reading all further events would take as much CPU as a node, so the room is polled from here on.
    drop(events);
    let until = Instant::now() + Duration::from_secs(120);
    while joined.info().messages < expect.messages {
        ensure!(Instant::now() < until, "the joiner has {} messages after two minutes", joined.info().messages);
        let is_death_pending = sources == Sources::ThreeAndOneDies && holders.len() == peers;
        if is_death_pending && joined.info().messages > expect.messages / 2 {
            let dying = holders.remove(0).node;
            dying.shutdown().await;
        }
        tokio::time::sleep(Duration::from_millis(2)).await;
    }
    let fingerprint = joined.fingerprint().await?;
    let took = start.elapsed();
    let cpu = machine::cpu().saturating_sub(cpu);
    ensure!(fingerprint == expect, "the joiner has something else");
    println!(
        "  {} messages from {peers}: {took:.2?}, {:.2?} of CPU on both sides; connected after {:.1?}, a screen after {:.1?}",
        expect.messages,
        cpu,
        connected.unwrap_or_default(),
        first_screen.unwrap_or_default(),
    );
    new.shutdown().await;
    for Member { node, .. } in holders {
        node.shutdown().await;
    }

    let least = least::of_joining(&scratch.join("new/history.sqlite3"))?;
    let raw = machine::raw_copy(least.bytes).await?;
    println!(
        "  a bare TCP copy of these {} MB: {raw:.2?}, a ratio of {:.1}; hashing and decoding them {:.2?}, inserting them {:.2?}: a ratio of {:.2}",
        least.bytes / 1_000_000,
        took.as_secs_f64() / raw.as_secs_f64(),
        least.decoding,
        least.inserting,
        took.as_secs_f64() / (least.decoding + least.inserting).as_secs_f64(),
    );
    Ok(())
}
