//! The rooms that a node knows without having opened them, and the verification of its history.

use std::cmp::Reverse;

use distchat_crdt::{AuthorId, RoomId, RoomName, Topic};
use libp2p::PeerId;

use super::{Node, verification::Verification};
use crate::model::{error::RoomError, verify::VerifyError};
use crate::util::sorted_map::SortedMap;

pub(super) mod stored;
#[cfg(test)]
mod tests;
pub(super) mod usage;

/// A room in the history.
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct StoredRoom {
    /// The room's name.
    pub name: RoomName,
    /// How many messages of all kinds the history has of the room.
    pub messages: u64,
}

/// How much an author has written in a room, as people count: without changes of name, reactions and topics.
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
#[non_exhaustive]
pub struct LineCount {
    /// The room.
    pub room: RoomName,
    /// The author.
    pub author: AuthorId,
    /// The number of lines.
    pub lines: u64,
}

/// A room that connected peers take part in.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SeenRoom {
    /// The room's topic on the network. [`Topic::short`] is enough to tell a handful of rooms apart.
    pub topic: Topic,
    /// The room's name, if this profile knows it. Peers do not reveal the names of their rooms.
    pub name: Option<RoomName>,
    /// The connected peers that subscribe to the topic.
    pub peers: Vec<PeerId>,
}

impl Node {
    /// The rooms in the history, open or not, sorted by name.
    ///
    /// # Errors
    /// If the history cannot be read or the node has shut down.
    pub async fn stored_rooms(&self) -> Result<Vec<StoredRoom>, RoomError> {
        self.inner.stored.list().await
    }

    /// Whether the user has left a room, and has not joined it since.
    pub fn has_left(&self, room: &RoomName) -> bool {
        let account = self.inner.account.read();
        let full_name = account.rooms.full_name(room);
        account.rooms.is_left(RoomId::of(&full_name).topic())
    }

    /// Whether the user has joined a private room by an invitation. Somebody else is then in it, known or not.
    pub fn is_by_invitation(&self, room: &RoomName) -> bool {
        self.inner.account.read().rooms.find(room).is_some_and(|entry| entry.is_by_invitation)
    }

    /// Counts the lines of each author in a stored room, or in all of them.
    ///
    /// # Errors
    /// If the history cannot be read or the node has shut down.
    pub async fn line_counts(&self, room: Option<&RoomName>) -> Result<Vec<LineCount>, RoomError> {
        let account_rooms = &self.inner.account.read().rooms;
        let counts = self.inner.shared.store.line_counts(room.map(|room| account_rooms.full_name(room))).await?;
        let mut counts: Vec<LineCount> = counts
            .into_iter()
            .map(|row| LineCount { room: account_rooms.shown(&row.room), author: row.author, lines: row.lines })
            .collect();
        for period in self.inner.stored.periods(|alias| room.is_none_or(|room| room == alias)).await {
            for row in period.store.line_counts(None).await? {
                match counts.iter_mut().find(|count| count.room == period.room && count.author == row.author) {
                    Some(count) => count.lines += row.lines,
                    None => counts.push(LineCount { room: period.room.clone(), author: row.author, lines: row.lines }),
                }
            }
        }
        Ok(counts)
    }

    /// Leaves a room, deletes its history, its files, its state and its home networks from this profile, and frees the space. Returns whether the profile had it.
    ///
    /// The history's file is rewritten, and other rooms wait for that. The search index is built anew. If the room is opened
    /// again, let it catch up before writing: otherwise others see an author who writes from two places.
    ///
    /// A group message is closed instead of left, unless the user needs its place. So its members send its history again.
    ///
    /// # Errors
    /// If the history cannot be written or the node has shut down. A part of the room may be gone then: call it again. After a
    /// kill, the next start finishes it.
    pub async fn forget_room(&self, name: &RoomName) -> Result<bool, RoomError> {
        let before = self.inner.account.read();
        let erased = self.inner.driver.eraser.erase(name, None).await?;
        self.inner.team_driver.forget_rosters(&before).await?;
        Ok(erased > 0)
    }

    /// Returns the rooms that connected peers subscribe to, at most `at_most`.
    ///
    /// Rooms whose name this profile knows come first, sorted by name. The others follow, those with the most peers
    /// first. A subscription proves nothing: peers that have proved that they know an open room are in [`Node::peers`].
    /// No event reports changes of this list.
    ///
    /// # Errors
    /// If the history cannot be read or the node has shut down.
    pub async fn seen_rooms(&self, at_most: usize) -> Result<Vec<SeenRoom>, RoomError> {
        let mut names: Vec<RoomName> = self.rooms().into_iter().map(|room| room.name).collect();
        names.extend(self.inner.shared.store.rooms().await?.into_iter().map(|(name, _)| name));
        let account_rooms = &self.inner.account.read().rooms;
        let by_topic =
            |name: RoomName| (RoomId::of(&account_rooms.full_name(&name)).topic(), account_rooms.shown(&name));
        let names: SortedMap<Topic, RoomName> = names.into_iter().map(by_topic).collect();

        let subscribers = self.inner.shared.network.subscribers().await.map_err(|_| RoomError::Closed)?;
        let periods: Vec<Topic> = self.inner.shared.periods.ids().iter().map(|id| id.topic).collect();
        let mut seen = Vec::new();
        for (topic, mut peers) in subscribers {
            if let Some(team) = account_rooms.get(topic).and_then(|room| room.team) {
                // Those who were removed from a team still subscribe to its rooms.
                peers.retain(|peer| self.inner.account.clearances().is_inside(team, *peer));
            }
            if !peers.is_empty() && !periods.contains(&topic) {
                seen.push(SeenRoom { topic, name: names.get(&topic).cloned(), peers });
            }
        }
        seen.sort_by_key(|room| (room.name.is_none(), room.name.clone(), Reverse(room.peers.len()), room.topic));
        seen.truncate(at_most);
        Ok(seen)
    }

    /// Verifies the whole history, step by step: each message must be signed, or be vouched for by a later one of
    /// its author. All other data is derived from the messages again, and compared.
    ///
    /// This changes nothing, and rooms may be open meanwhile.
    ///
    /// ```
    /// # #[tokio::main]
    /// # async fn main() -> Result<(), Box<dyn std::error::Error>> {
    /// use distchat_node::{Node, Post, Verified};
    ///
    /// # let config = Node::builder().memory(true).offline(true);
    /// let node = config.start().await?;
    /// node.open_room(&"general".parse()?).await?.post(&Post::text("hello")).await?;
    ///
    /// let mut verification = node.verify().await?;
    /// while let Some(verified) = verification.step().await? {
    ///     match verified {
    ///         Verified::Store { problems } => {
    ///             for problem in &problems {
    ///                 println!("{problem}");
    ///             }
    ///         }
    ///         Verified::Progress { room, done, of } => println!("{room}: {done} of {of}"),
    ///         Verified::Room(report) => {
    ///             println!("{}: {} of {} are fine", report.room, report.fine, report.messages);
    ///             for problem in &report.problems {
    ///                 println!("{problem}");
    ///             }
    ///             # assert!(report.is_fine());
    ///         }
    ///     }
    /// }
    /// # node.shutdown().await;
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// If the history cannot be read or the node has shut down.
    pub async fn verify(&self) -> Result<Verification, VerifyError> {
        let shared = &self.inner.shared;
        let audit = shared.store.audit(self.inner.author, shared.verifier.clone()).await?;
        Ok(Verification::new(audit, self.inner.account.read()))
    }
}
