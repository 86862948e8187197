//! The state of the files on the screen, which is shown in a row below each one's line.

use std::collections::BTreeMap;

use distchat_node::{FILE_MARK, FileState, FileStatus, Key};

use super::{Entry, Seen, Transcript};
use crate::client::files::report::{pace, percent};
use crate::process::escape::visible;

/// Of how many lines the state is kept.
const MOST: usize = 2_000;
/// The width of the progress bar in columns.
const BAR: u64 = 10;

/// The lines that were looked up. `None` if one is no file, or the answer has not come yet.
#[derive(Debug, Default)]
pub(crate) struct Files(BTreeMap<Key, Option<FileStatus>>);

impl Files {
    pub(crate) fn get(&self, key: &Key) -> Option<&FileStatus> {
        self.0.get(key)?.as_ref()
    }

    pub(crate) fn set(&mut self, status: FileStatus) {
        self.0.entry(status.file.key).and_modify(|known| *known = Some(status));
    }

    /// Returns the known names that begin so, the newest first.
    pub(crate) fn names(&self, start: &str) -> Vec<String> {
        let names = self.0.values().rev().flatten().map(|status| status.file.name.clone());
        names.filter(|name| name.to_lowercase().starts_with(&start.to_lowercase()) && visible(name) == *name).collect()
    }

    /// Returns the lines on the screen to look up: new ones that may be files, and with `again` the known files, too.
    pub(crate) fn due(&mut self, transcript: &Transcript, again: bool) -> Vec<Key> {
        let Some(Seen { first, last, .. }) = transcript.seen() else { return Vec::new() };
        if self.0.len() > MOST {
            self.0.retain(|key, _| (first..=last).contains(key));
        }
        let shown = transcript.entries().range(first..=last);
        let candidates = shown.filter(|(_, entry)| entry.edited || entry.message.text.starts_with(FILE_MARK));
        let mut keys: Vec<Key> = candidates.map(|(key, _)| *key).collect();
        keys.retain(|key| self.0.get(key).is_none_or(|known| again && known.is_some()));
        keys.iter().for_each(|key| _ = self.0.entry(*key).or_default());
        keys
    }

    /// Returns the text of the row below a line, escaped.
    pub(super) fn row(&self, entry: &Entry) -> Option<String> {
        let FileStatus { file, state, .. } = self.get(&entry.message.key).filter(|_| !entry.message.text.is_empty())?;
        let id = file.key.id.short();
        let state = match state {
            FileState::Held if entry.message.own => "served from here".to_owned(),
            FileState::Held => format!("here · /get {id} saves it"),
            FileState::Queued => "queued · /cancel".to_owned(),
            FileState::Waiting { done: 0 } => "waiting: no holder is online".to_owned(),
            FileState::Waiting { done } => format!("waiting at {} %: no holder is online", percent(*done, file.size)),
            FileState::Fetching { done, rate } => {
                let (percent, pace) = (percent(*done, file.size), pace(file.size.saturating_sub(*done), *rate));
                let bar: String = (0..BAR).map(|at| if at < percent * BAR / 100 { '█' } else { '░' }).collect();
                format!("{bar} {percent} % · {pace} · /cancel")
            }
            FileState::Failed { code, message } if code != "cancelled" => format!("failed: {}", visible(message)),
            _ => format!("/get {id} fetches it"),
        };
        // An edit may have replaced the name in the line.
        Some(if entry.edited { format!("↳ {} · {state}", visible(&file.name)) } else { format!("↳ {state}") })
    }
}
