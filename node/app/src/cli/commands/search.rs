//! `distchat search`: finding messages in all rooms.

use clap::Args;
use distchat_client::base::units::Moment;
use distchat_client::model::command::Command;
use distchat_node::Query;

use crate::cli::args;

/// Find messages in your rooms.
///
/// Searches all rooms, or those of --room. If distchat is not running yet, this first gets new messages from whoever
/// answers within a second. After an import, messages take a while to become searchable. The command waits for that,
/// unless distchat is already running: then it prints what it has found so far.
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
    pub(super) fn command(&self, args: &args::Args) -> Command {
        let mut query = Query::new(self.words.join(" "));
        query.author.clone_from(&self.from);
        query.since_ms = self.since.map(Moment::millis);
        query.until_ms = self.until.map(Moment::millis);
        if args.rooms_are_typed {
            query.rooms.clone_from(&args.rooms);
        }
        Command::Find { query: query.into(), newest: self.newest }
    }
}
