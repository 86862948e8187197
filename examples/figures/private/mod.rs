//! What privacy costs: a private room and a conversation against a public room, and envelopes that are for others.

#[cfg(target_os = "linux")]
pub(crate) mod export;
#[cfg(target_os = "linux")]
pub(crate) mod forgetting;
#[cfg(target_os = "linux")]
pub(crate) mod teams;
#[cfg(target_os = "linux")]
pub(crate) mod unlisted;

use std::{
    path::Path,
    sync::Arc,
    time::{Duration, Instant, SystemTime, UNIX_EPOCH},
};

use anyhow::{Context, Result, ensure};
use distchat_crdt::{
    Keypair, RoomId, Signer, Zip215,
    clock::{Clocks, Now},
    kind,
    private::Conversation,
};
use distchat_examples::{connect, local};
use distchat_node::{Node, Post, Room, RoomName};

use crate::{
    machine::percentile,
    talk::{arrival, say},
};

/// The rooms take turns this often, so that all meet the same noise.
const ROUNDS: usize = 15;
const LINES: usize = 5_000;
const PINGS: usize = 100;
/// How many authors have written the envelopes.
const AUTHORS: u8 = 100;

async fn start(disk: &Path, name: &str) -> Result<Node> {
    Ok(local(name)?.data_dir(disk).conversations(true).start().await?)
}

pub(crate) async fn run(disk: &Path, envelopes: usize) -> Result<()> {
    Box::pin(rooms(disk)).await?;
    scan(disk, envelopes).await
}

async fn rooms(disk: &Path) -> Result<()> {
    let ann = start(disk, "ann").await?;
    let bob = start(disk, "bob").await?;
    connect(&ann, &bob).await?;
    let public: RoomName = "team".parse()?;
    let private = ann.create_private(&public).await?;
    let open_conversation = async |own: &Node, other: &Node| own.join(&own.allow(other.author()).await?.room).await;
    let pairs = [
        (ann.open_room(&public).await?, bob.open_room(&public).await?),
        (private.clone(), bob.accept(private.full_name().as_str()).await?),
        (open_conversation(&ann, &bob).await?, open_conversation(&bob, &ann).await?),
    ];
    let mut latencies = [const { Vec::new() }; 3];
    let mut bursts = [const { Vec::new() }; 3];
    for round in 0..ROUNDS {
        // Each round begins with another room.
        for at in (0..3).map(|turn| (round + turn) % 3) {
            let (here, there) = &pairs[at];
            let mut events = bob.subscribe();
            for ping in 0..PINGS {
                let text = format!("ping {round} {ping}");
                let begun = Instant::now();
                here.post(&Post::text(&text)).await?;
                latencies[at].push(arrival(&mut events, &text).await.context("bob has shut down")? - begun);
            }
            bursts[at].push(burst(here, there).await?);
        }
    }
    let latencies = latencies.map(|mut times| percentile(&mut times, 50));
    let bursts = bursts.map(|mut times| percentile(&mut times, 50));
    for (at, what) in ["public room", "private room", "conversation"].into_iter().enumerate() {
        let ratio = |times: [Duration; 3]| times[at].div_duration_f64(times[0]);
        let latency = latencies[at];
        let burst = bursts[at];
        println!(
            "  {what}: a message {latency:.2?} ({:.2}); {LINES} lines {burst:.0?} ({:.2})",
            ratio(latencies),
            ratio(bursts)
        );
    }
    ann.shutdown().await;
    bob.shutdown().await;
    Ok(())
}

/// Measures the time until many lines are on both disks.
async fn burst(here: &Room, there: &Room) -> Result<Duration> {
    let begun = Instant::now();
    say(here, LINES).await?;
    let written = here.fingerprint().await?.messages;
    while there.info().messages < written {
        ensure!(begun.elapsed() < Duration::from_secs(60), "the lines do not arrive");
        tokio::time::sleep(Duration::from_millis(1)).await;
    }
    // This is answered only once the messages are on disk.
    there.fingerprint().await?;
    let took = begun.elapsed();
    // What follows a burst, such as receipts, must not slow the next room.
    tokio::time::sleep(Duration::from_millis(600)).await;
    Ok(took)
}

/// Measures the time from a node's start until it has tried all envelopes of a room.
async fn scan(disk: &Path, envelopes: usize) -> Result<()> {
    // Without conversations, the node stores the envelopes and does not try to open them yet.
    let node = local("carrier")?.data_dir(disk).conversations(false).start().await?;
    let room = node.open_room(&"general".parse()?).await?;
    let wall_ms = SystemTime::now().duration_since(UNIX_EPOCH)?.as_millis().try_into()?;
    let clock = Clocks::default().read(Now { wall_ms, ..Now::default() });
    let addressee = Keypair::from_seed([0; 32]).author();
    for seed in (1..=AUTHORS).map(|author| [author; 32]) {
        let key = Keypair::from_seed(seed);
        let conversation = Conversation::between(&seed, key.author(), addressee).context("no conversation")?;
        let sealed = (0..envelopes / usize::from(AUTHORS)).filter_map(|_| conversation.seal(rand::random(), &[0; 300]));
        let mut own = distchat_crdt::Room::new(RoomId::of(room.name()), key.author(), Arc::new(Zip215::new(seed)));
        let (commit, _) = own.say(&key, &clock, sealed.map(|body| (kind::ENVELOPE, body)).collect());
        for page in commit.messages.chunks(1000) {
            room.import(page.iter().map(|message| message.bytes().to_vec()).collect()).await?;
        }
    }
    node.shutdown().await;
    let history = rusqlite::Connection::open(disk.join("carrier/history.sqlite3"))?;
    let waiting: i64 = history.query_row("SELECT count(*) FROM unopened", [], |row| row.get(0))?;
    let begun = Instant::now();
    let node = start(disk, "carrier").await?;
    while history.prepare_cached("SELECT 1 FROM unopened")?.exists([])? {
        ensure!(begun.elapsed() < Duration::from_secs(60), "the envelopes are not tried");
        tokio::time::sleep(Duration::from_millis(5)).await;
    }
    println!("  {waiting} envelopes of {AUTHORS} authors, all for others: tried after {:.2?}", begun.elapsed());
    node.shutdown().await;
    Ok(())
}
