//! A complete LAN chat without a server. `README.md` in this folder walks through it.
//!
//! Run with `cargo run --example minimal -- --room general`.

mod codec;
mod history;
mod network;
mod room;
mod supervisor;
mod swarm;
mod terminal;
#[cfg(test)]
mod tests;

use std::time::Duration;

use anyhow::{Result, ensure};
use clap::Parser;
use libp2p::Multiaddr;
use tokio::time::MissedTickBehavior;

use crate::{
    network::Network,
    room::{Command, Room},
    terminal::{HELP, Input},
};

/// How often we look for new peers, and ask one peer for messages that we lack.
const ROUND_INTERVAL: Duration = Duration::from_secs(1);
const MAX_NICK_BYTES: usize = 64;

/// A minimal LAN chat. It talks to other copies of itself, and not to real DistributedChat nodes.
#[derive(Parser)]
struct Options {
    /// The room to chat in
    #[arg(long, default_value = "lobby")]
    room: String,
    /// The name beside your messages
    #[arg(long, default_value = "anonymous")]
    nick: String,
    /// Where to accept connections
    #[arg(long, default_value = "/ip4/0.0.0.0/udp/0/quic-v1")]
    listen: Multiaddr,
    /// The address on which another node listens, for networks without mDNS
    #[arg(long)]
    peer: Option<Multiaddr>,
    /// Do not look for peers by mDNS
    #[arg(long)]
    no_mdns: bool,
}

#[tokio::main]
async fn main() -> Result<()> {
    let options = Options::parse();
    ensure!(options.nick.len() <= MAX_NICK_BYTES, "--nick is longer than {MAX_NICK_BYTES} bytes");

    let (room, mailbox) = Room::with_mailbox();
    // Both run side by side, and an error of either ends the program.
    // When the user quits, `chat` drops its `Room`. That closes the mailbox, so the supervisor ends too.
    tokio::try_join!(supervisor::supervise(mailbox), chat(room, options))?;
    Ok(())
}

/// Reacts to the user, the peers and a timer, until the user quits.
async fn chat(room: Room, options: Options) -> Result<()> {
    let use_mdns = !options.no_mdns;
    let swarm = swarm::listen(&options.listen, use_mdns)?;
    let mut network = Network::join(swarm, room.clone(), &options.room)?;
    let mut inputs = terminal::read_inputs();
    let mut rounds = tokio::time::interval(ROUND_INTERVAL);
    rounds.set_missed_tick_behavior(MissedTickBehavior::Skip);
    terminal::show_notice(&format!("you are {} in {}; {HELP}", options.nick, options.room));

    loop {
        tokio::select! {
            input = inputs.recv() => {
                let Some(input) = input else { return Ok(()) };
                handle_input(input, &options.nick, &room, &mut network).await?;
            }
            event = network.next_event() => network.handle(event).await?,
            _ = rounds.tick() => {
                network.connect(options.peer.as_ref());
                network.start_sync().await?;
            }
        }
    }
}

async fn handle_input(input: Input, nick: &str, room: &Room, network: &mut Network) -> Result<()> {
    match input {
        Input::Text(text) => {
            let author = nick.to_owned();
            let message = room.call(|reply| Command::Post { author, text, reply }).await?;
            network.publish(&message)
        }
        Input::ShowHistory => room.cast(Command::ShowHistory).await,
        Input::Crash => room.cast(Command::Crash).await,
    }
}
