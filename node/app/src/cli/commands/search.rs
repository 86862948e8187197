//! `distchat search`: finding messages in all rooms.

use std::time::{Duration, Instant};

use clap::Args;
use distchat_client::exit::Failure;
use distchat_client::report::Report;
use distchat_client::rpc::MAX_FOUND;
use distchat_client::units::Moment;
use distchat_node::{Found, Query};

use super::Context;
use super::progress::Progress;

/// How often to check whether the index is complete.
const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// How long to wait for an index that makes no progress: the disk may be full.
const PATIENCE: Duration = Duration::from_secs(10);

/// Find messages in your rooms.
///
/// Searches all rooms, or those of --room. After an import, messages take a while to become searchable. The command
/// waits for that, unless distchat is already running: then it prints what it has found so far.
#[derive(Args, Clone, Debug, PartialEq, Eq)]
pub(crate) struct Search {
    /// A message must contain all these words; the last one may be incomplete; '"two words"' is a phrase
    #[arg(required_unless_present_any = ["from", "since", "until"])]
    words: Vec<String>,

    /// Only messages from this person: a current or earlier name, or at least the first 4 digits of a key
    #[arg(long, alias = "author", value_name = "WHO")]
    from: Option<String>,

    /// Only messages since WHEN, such as 2h, 1d, today, 09:00 or 2026-11-23
    #[arg(long, value_name = "WHEN", value_parser = Moment::parse)]
    since: Option<Moment>,

    /// Only messages from before WHEN
    #[arg(long, value_name = "WHEN", value_parser = Moment::parse)]
    until: Option<Moment>,

    /// Print only the newest N messages found, at most 1000
    #[arg(short = 'n', value_name = "N", default_value_t = 50)]
    newest: usize,
}

impl Search {
    pub(super) async fn run(&self, context: &mut Context) -> Result<(), Failure> {
        let found = self.find(context).await?;
        let (nothing, incomplete) = (found.hits.is_empty(), found.indexing.is_some());
        let cut = self.newest > MAX_FOUND && found.hits.len() == MAX_FOUND;
        context.say(&Report::Found(found)).await?;
        if cut {
            let message = format!("only the newest {MAX_FOUND} are shown: add words to find others");
            context.say(&Report::Notice(message)).await?;
        }
        match (nothing, incomplete) {
            (true, true) => Err(Failure::unexpected("nothing was found so far; try again later".to_owned())),
            (true, false) => Err(Failure::nothing()),
            (false, _) => Ok(()),
        }
    }

    /// Searches. A node that was started for this command has only begun to build the index, and would never get further
    /// if each command ended at once, so this waits until the index is complete. Any other node completes it by itself,
    /// which may take long while much is written there.
    async fn find(&self, context: &Context) -> Result<Found, Failure> {
        let mut query = Query::new(self.words.join(" "));
        query.author.clone_from(&self.from);
        (query.since_ms, query.until_ms) = (self.since.map(Moment::millis), self.until.map(Moment::millis));
        if context.args.rooms_are_typed {
            query.rooms.clone_from(&context.args.rooms);
        }
        let waits = context.client.attached_to().is_none();
        let (mut progress, mut done, mut since) = (None, 0, Instant::now());
        loop {
            let found = context.client.find(query.clone(), self.newest).await?;
            let Some(indexing) = found.indexing.filter(|_| waits) else { return Ok(found) };
            if indexing.done != done {
                (done, since) = (indexing.done, Instant::now());
            } else if since.elapsed() > PATIENCE {
                return Ok(found);
            }
            progress.get_or_insert_with(|| Progress::new("indexing", indexing.of)).set(done, indexing.of);
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }
}
