//! How far a device has come with the mailboxes that it shares with the user's other devices.
//!
//! Losing this file loses no message: the mailboxes are fetched again, and what they lack is deposited again. That
//! includes conversations that were forgotten here, and messages that `--no-envelopes` has kept back.

use std::path::PathBuf;

use distchat_crdt::{AuthorId, team::TeamId};
use serde::{Deserialize, Serialize};
use tokio::task::spawn_blocking;

use crate::{
    store::arrivals::Position,
    util::{saved, sorted_map::SortedMap},
};

const FILE: &str = "device-mail.cbor";

#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
pub(super) struct Cursor {
    /// The id that the relay gives its mailbox. Positions hold only under the same id.
    pub(super) mailbox: u64,
    /// The position after which to fetch.
    pub(super) fetched: u64,
    /// By colleague: the number and the stamp of the last entry in the conversation's arrival log that needs no deposit.
    deposited: SortedMap<AuthorId, (i64, i64)>,
}

impl Cursor {
    pub(super) fn at_start_of(mailbox: u64) -> Self {
        Self { mailbox, ..Self::default() }
    }

    pub(super) fn deposited(&self, colleague: AuthorId) -> Position {
        self.deposited.get(&colleague).map_or_else(Position::default, |&(number, stamp)| Position { number, stamp })
    }

    pub(super) fn set_deposited(&mut self, colleague: AuthorId, Position { number, stamp }: Position) {
        self.deposited.insert(colleague, (number, stamp));
    }
}

#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
struct Saved {
    cursors: SortedMap<TeamId, Cursor>,
    /// Whether the last run had `--no-envelopes`.
    is_withholding: bool,
    /// When the run after the last such run began.
    withheld_until_ms: u64,
}

/// The cursors on disk. They are read when the first is needed.
pub(super) struct CursorFile {
    /// `None` for a profile in memory.
    path: Option<PathBuf>,
    saved: Option<Saved>,
}

impl CursorFile {
    pub(super) fn in_profile(directory: Option<&PathBuf>) -> Self {
        Self { path: directory.map(|directory| directory.join(FILE)), saved: None }
    }

    /// Notes whether this run keeps its messages off the relay, so that no later run deposits them. Returns the time
    /// from which messages may be deposited.
    pub(super) async fn note_run(&mut self, is_withholding: bool, started_ms: u64) -> u64 {
        let mut saved = self.current().await.clone();
        if saved.is_withholding && !is_withholding {
            saved.withheld_until_ms = started_ms;
        }
        saved.is_withholding = is_withholding;
        let since_ms = if is_withholding { u64::MAX } else { saved.withheld_until_ms };
        self.replace(saved).await;
        since_ms
    }

    pub(super) async fn get(&mut self, team: TeamId) -> Cursor {
        self.current().await.cursors.get(&team).cloned().unwrap_or_default()
    }

    pub(super) async fn save(&mut self, team: TeamId, cursor: &Cursor) {
        let mut saved = self.current().await.clone();
        saved.cursors.insert(team, cursor.clone());
        self.replace(saved).await;
    }

    async fn current(&mut self) -> &Saved {
        if self.saved.is_none() {
            self.saved = Some(self.read().await);
        }
        self.saved.get_or_insert_default()
    }

    async fn read(&self) -> Saved {
        let Some(path) = self.path.clone() else { return Saved::default() };
        let read = spawn_blocking(move || saved::read(&path)).await.map_err(std::io::Error::from).flatten();
        read.unwrap_or_else(|error| {
            tracing::warn!(%error, "{FILE} cannot be read, so the mail of the other devices is fetched again");
            Saved::default()
        })
    }

    async fn replace(&mut self, new: Saved) {
        if self.saved.as_ref() == Some(&new) {
            return;
        }
        self.saved = Some(new.clone());
        let Some(path) = self.path.clone() else { return };
        let written = spawn_blocking(move || saved::write(&path, &new)).await.map_err(std::io::Error::from).flatten();
        if let Err(error) = written {
            tracing::warn!(%error, "{FILE} cannot be written, so the next start repeats an exchange with the relay");
        }
    }
}
