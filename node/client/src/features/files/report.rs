//! What users are told about files, as text and as JSON.

use std::collections::BTreeMap;
use std::path::PathBuf;

use distchat_node::{AuthorId, ByteSize, Code, FileState, FileStatus, Line, RoomName, SharedFile};
use serde_json::{Value, json};

use super::deposit::words;
use crate::base::clock::{self, Clock};
use crate::base::escape::{visible, visible_start};
use crate::base::names::name;

/// What the sender of one of the user's own files is called.
pub(super) const OWN_DEVICE: &str = "your other computer";

#[derive(Clone, Debug)]
pub enum FileReport {
    /// A file has become part of a room.
    Arrived { room: RoomName, file: SharedFile },
    /// The state of a fetch has changed.
    Transfer { room: RoomName, status: FileStatus },
    /// The user has shared a file.
    Shared { room: RoomName, file: SharedFile },
    /// Whether the relay has one of the user's files.
    Deposit { room: RoomName, status: FileStatus },
    /// The others who hold a file.
    Holders { room: RoomName, file: SharedFile, holders: Vec<AuthorId> },
    /// A fetch waits, since neither a relay nor anybody who is online has the file.
    NoHolder { room: RoomName, file: SharedFile, sender: String, has_relay: bool },
    /// The user has saved a file, or unpacked it into this folder.
    Saved { room: RoomName, file: SharedFile, path: PathBuf },
    /// A file was not saved again, since the folder has it.
    Present { room: RoomName, file: SharedFile, path: PathBuf },
    /// The files of a room, and the names of their senders.
    List { room: RoomName, files: Vec<FileStatus>, nicks: BTreeMap<AuthorId, String> },
}

impl FileReport {
    /// Returns the lines of data, and a notice. The lines are escaped, but the notice is not.
    pub fn text(&self, clock: &Clock) -> (Vec<String>, Option<String>) {
        let notice = match self {
            // The transcript shows the new file, and the command that fetches it reports the progress.
            Self::Arrived { .. } | Self::Transfer { .. } => return (vec![], None),
            Self::Shared { room, file } => {
                format!("shared {} ({}) in {room}; its id is {}", file.name, ByteSize(file.size), file.key.id.short())
            }
            Self::Holders { file, holders, .. } => format!("others who hold {}: {}", file.name, holders.len()),
            Self::Deposit { status, .. } => return (vec![], words::sentence(status)),
            Self::NoHolder { file, sender, has_relay, .. } => {
                let mut text = format!("nobody who has {} is online; {}", file.name, waiting_for(sender));
                if *has_relay {
                    text += "; the relay may have deleted it, or never had it";
                }
                text
            }
            Self::Saved { path, .. } => format!("saved {}", path.display()),
            Self::Present { path, .. } => format!("{} is there already", path.display()),
            Self::List { room, files, .. } if files.is_empty() => format!("{room} has no files"),
            Self::List { files, nicks, .. } => {
                let rows = files.iter().map(|status| row(status, nicks.get(&status.file.author), clock));
                return (rows.collect(), words::summary(files));
            }
        };
        (vec![], Some(notice))
    }

    pub fn json(&self) -> Value {
        match self {
            Self::Arrived { room, file } => file_event("file", room, file, json!({})),
            Self::Transfer { room, status } => file_event("transfer", room, &status.file, json!(status.state)),
            Self::Shared { room, file } => file_event("shared", room, file, json!({})),
            Self::Holders { room, file, holders } => file_event("holders", room, file, json!({"holders": holders})),
            Self::Deposit { room, status } => file_event("file_relay", room, &status.file, relay_field(status)),
            Self::NoHolder { room, file, .. } => file_event("no_holder", room, file, json!({})),
            Self::Saved { room, file, path } => {
                file_event("saved", room, file, json!({"path": path.to_string_lossy()}))
            }
            Self::Present { room, file, path } => {
                file_event("saved", room, file, json!({"path": path.to_string_lossy(), "existed": true}))
            }
            Self::List { room, files, .. } => {
                let files: Value = files.iter().map(list_item).collect();
                json!({"event": "files", "room": room, "files": files})
            }
        }
    }
}

fn file_event(event: &str, room: &RoomName, file: &SharedFile, details: Value) -> Value {
    merge([json!({"event": event, "room": room}), file_fields(file), details])
}

fn list_item(status: &FileStatus) -> Value {
    let earlier = match &status.earlier {
        Some(room) => json!({"earlier": room}),
        None => json!({}),
    };
    merge([file_fields(&status.file), json!(status.state), earlier, relay_field(status)])
}

fn relay_field(status: &FileStatus) -> Value {
    match &status.relay {
        Some(deposit) => json!({"relay": deposit}),
        None => json!({}),
    }
}

fn file_fields(SharedFile { key, author, name, size, root, media_type, caption, .. }: &SharedFile) -> Value {
    let time = clock::rfc3339(key.time.millis());
    json!({
        "id": key.id, "author": author, "time": time, "name": name, "size": size, "hash": root,
        "media_type": media_type, "caption": caption,
    })
}

fn merge<const N: usize>(objects: [Value; N]) -> Value {
    Value::Object(objects.iter().filter_map(Value::as_object).flat_map(Clone::clone).collect())
}

fn row(FileStatus { file, state, .. }: &FileStatus, nick: Option<&String>, clock: &Clock) -> String {
    let state = match state {
        FileState::Held => "here".to_owned(),
        FileState::Fetching { done, .. } => format!("{} %", percent(*done, file.size)),
        FileState::Queued => "queued".to_owned(),
        FileState::Waiting { .. } => "waiting".to_owned(),
        FileState::Failed { code, .. } if *code != Code::Cancelled => "failed".to_owned(),
        _ => "-".to_owned(),
    };
    let id = file.key.id.short();
    let size = ByteSize(file.size);
    let shared_at_ms = file.key.time.millis();
    let who = nick.map_or_else(|| file.author.short(), |nick| name(nick));
    let what = format!("{} <{who}> {}", visible(&file.name), visible_start(&file.caption, 200));
    format!("{id}  {}  {size:>6}  {state:<7}  {}", clock.date_time(shared_at_ms), what.trim_end())
}

/// Says whom a download waits for. It is escaped.
fn waiting_for(sender: &str) -> String {
    format!("it arrives when {}, or somebody else who has it, is online", name(sender))
}

/// Says whom the download of a line's file waits for, if it waits. It is escaped.
pub fn awaited_sender(line: &Line) -> Option<String> {
    let is_waiting = matches!(line.body.file()?.state, FileState::Waiting { .. });
    let sender = if line.own { OWN_DEVICE } else { &*line.nick };
    is_waiting.then(|| waiting_for(sender))
}

pub fn percent(done: u64, of: u64) -> u64 {
    done.saturating_mul(100) / of.max(1)
}

/// Says how fast a transfer is, and how long it will take.
pub fn pace(left: u64, rate: u64) -> String {
    let time = match left.checked_div(rate) {
        None => return "starting".to_owned(),
        Some(seconds @ ..100) => format!("{} s", seconds + 1),
        Some(seconds @ ..6000) => format!("{} min", seconds.div_ceil(60)),
        Some(seconds) => format!("{} h", seconds.div_ceil(3600)),
    };
    format!("{}/s, {time} left", ByteSize(rate))
}
