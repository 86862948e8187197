//! Searching the history.

use distchat_crdt::clock::Clocks;

use super::Node;
use crate::{
    model::{
        error::SearchError,
        search::{Found, Hit, Query},
    },
    room,
    store::Question,
};

impl Node {
    /// Searches the texts, actions and replies of all rooms in the history, open or not. Returns the newest `limit`
    /// messages that contain all words, newest first.
    ///
    /// Words are separated by whitespace, and the last one may be incomplete. Words in double quotes must be adjacent and
    /// complete. Case, width and accents are ignored. Punctuation splits a word: `don't` finds `don` followed directly by
    /// `t`. Symbols and emoji count as words. In scripts without spaces, any part of a text finds it.
    ///
    /// The search covers everything that was on disk when it was called, unless the index is still incomplete. The
    /// index is built while the node runs, from the newest message to the oldest. [`Found::indexing`] reports the
    /// progress.
    ///
    /// ```
    /// # #[tokio::main]
    /// # async fn main() -> Result<(), Box<dyn std::error::Error>> {
    /// use distchat_node::{Config, Node};
    ///
    /// # let config = Config { memory: true, mdns: false, same_machine: false, ..Config::default() };
    /// let node = Node::start(config).await?;
    /// node.open_room(&"general".parse()?).await?.broadcast("Meet me at the café").await?;
    ///
    /// let found = node.search("cafe MEE", 50).await?;
    /// for hit in &found.hits {
    ///     println!("{} <{}> {}", hit.room, hit.message.nick, hit.message.text);
    /// }
    /// if let Some(indexing) = found.indexing {
    ///     println!("still being indexed: {} of {}", indexing.done, indexing.of);
    /// }
    /// # assert_eq!(found.hits.len(), 1);
    /// # node.shutdown().await;
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// If there is no word or more than 32, the index cannot be used, or the node has shut down.
    pub async fn search(&self, words: &str, limit: usize) -> Result<Found, SearchError> {
        self.find(&Query::new(words), limit).await
    }

    /// Searches like [`Node::search`], with filters.
    ///
    /// # Errors
    /// As for [`Node::search`].
    pub async fn find(&self, query: &Query, limit: usize) -> Result<Found, SearchError> {
        let directory = &self.0.private.directory;
        let rooms = query.rooms.iter().map(|room| directory.full_name(room)).collect();
        let question = Question::new(&Query { rooms, ..query.clone() })?;
        let shared = &self.0.shared;
        let found = shared.store.find(question, limit).await?;
        let horizon = Clocks::default().read(shared.now()).horizon;
        let is_shown = |room, author| {
            author == self.0.author
                || directory.contact_in(&directory.alias(room)).is_none_or(|with| with.author == author)
        };
        let hits = found.hits.iter().filter(|hit| is_shown(&hit.room, hit.message.author)).map(|hit| {
            let message = room::shown(self.0.author, &hit.message, hit.nick.clone(), horizon);
            Hit { room: directory.shown(&hit.room), message: (&message).into() }
        });
        Ok(Found { hits: hits.collect(), indexing: found.indexing })
    }
}
