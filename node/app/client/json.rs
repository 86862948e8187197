//! Formats reports as JSON for programs, one object a line.

use distchat_node::{
    Counters, Event, Form, Imported, Key, Line, Message, Reaction, Remembered, Revision, RoomInfo, RoomName, RoomTopic,
};
use serde::Serialize;

use super::clock;
use super::files::report::FileReport;
use super::report::{self, OutputLine, Report, state};
use super::rpc::{Judged, Wrong};
use super::slash::{COMMANDS, Slash};
use crate::process::escape;

#[derive(Serialize)]
#[serde(tag = "event", rename_all = "snake_case")]
enum Object<'a> {
    Ready {
        author: String,
        peer_id: String,
        name: &'a str,
        listen: Vec<String>,
    },
    Room {
        room: &'a str,
        messages: u64,
        fingerprint: String,
        state: &'static str,
    },
    Message(MessageObject<'a>),
    Peer {
        peer_id: String,
        author: Option<String>,
        state: &'static str,
        address: String,
    },
    Synced {
        room: &'a str,
        peer_id: String,
        received: u64,
        sent: u64,
        fingerprint: String,
    },
    Receipt {
        room: &'a str,
        author: String,
        /// The id of the newest message written here that this author has on disk.
        through: String,
    },
    Nick {
        room: &'a str,
        author: String,
        time: String,
        nick: &'a str,
    },
    Reaction {
        room: &'a str,
        author: String,
        time: String,
        /// The id of the message reacted to.
        to: String,
        emoji: &'a str,
    },
    Topic {
        room: &'a str,
        author: String,
        time: String,
        text: &'a str,
    },
    Edited {
        room: &'a str,
        id: String,
        author: String,
        time: String,
        text: &'a str,
    },
    Deleted {
        room: &'a str,
        id: String,
        author: String,
        time: String,
    },
    #[serde(rename = "said")]
    Posted(MessageObject<'a>),
    OnDisks {
        room: &'a str,
        id: String,
        /// The other authors who have it on disk.
        on: Vec<String>,
        /// How many other authors could have it.
        of: usize,
    },
    Exported {
        room: &'a str,
        messages: u64,
        file: Option<&'a str>,
    },
    Imported {
        file: &'a str,
        /// How many messages were read. The numbers of the rooms add up to this.
        messages: u64,
        /// How many places of the file are unreadable.
        damaged: u64,
        /// Whether nothing is missing.
        whole: bool,
        rooms: Vec<ImportedObject<'a>>,
    },
    Store {
        problems: &'a [Wrong],
    },
    Verified(&'a Judged),
    Id {
        author: String,
        profile: &'a str,
        directory: Option<String>,
        /// The process that runs the node, if it is another one.
        process: Option<u32>,
    },
    History {
        room: &'a str,
        messages: Vec<MessageObject<'a>>,
    },
    Fingerprint {
        room: &'a str,
        messages: u64,
        fingerprint: String,
        missing: u64,
    },
    Peers {
        peers: Vec<PeerObject<'a>>,
    },
    Addresses {
        addresses: &'a [Remembered],
    },
    Counters(&'a Counters),
    Found {
        messages: Vec<MessageObject<'a>>,
        /// How many messages are indexed so far, and of how many. Absent if all are.
        #[serde(skip_serializing_if = "Option::is_none")]
        indexed: Option<[u64; 2]>,
    },
    Members {
        room: &'a str,
        members: Vec<MemberObject<'a>>,
    },
    Rooms {
        rooms: Vec<RoomObject<'a>>,
    },
    /// The node of another process has gone or is back.
    Node {
        state: &'static str,
    },
    Error {
        code: &'a str,
        message: &'a str,
    },
}

#[derive(Serialize)]
struct MessageObject<'a> {
    room: &'a str,
    id: String,
    author: String,
    nick: String,
    seq: u64,
    time: String,
    text: String,
    own: bool,
    late: bool,
    future: bool,
    /// Absent for plain text.
    #[serde(skip_serializing_if = "Option::is_none")]
    form: Option<&'static str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    reply_to: Option<String>,
    /// How much later than it was written the message arrived, if newer ones had been shown by then.
    #[serde(skip_serializing_if = "Option::is_none")]
    delay_ms: Option<u64>,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    edited: bool,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    deleted: bool,
}

#[derive(Serialize)]
struct PeerObject<'a> {
    peer_id: String,
    author: Option<String>,
    nick: Option<&'a str>,
    address: String,
    rooms: Vec<&'a str>,
    clock_offset_ms: Option<i64>,
}

#[derive(Serialize)]
struct MemberObject<'a> {
    author: String,
    nick: &'a str,
    online: bool,
    own: bool,
    forked: bool,
    messages: u64,
    missing: u64,
}

#[derive(Serialize)]
struct ImportedObject<'a> {
    room: &'a str,
    #[serde(flatten)]
    imported: &'a Imported,
}

#[derive(Serialize)]
struct RoomObject<'a> {
    /// `None` if this profile does not know the name.
    room: Option<&'a str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    topic: Option<&'a str>,
    messages: u64,
    peers: usize,
    state: &'static str,
}

fn message<'a>(room: &'a RoomName, line: &Line) -> MessageObject<'a> {
    let message = Message::from(line);
    MessageObject {
        room: room.as_str(),
        id: message.id.to_string(),
        author: message.author.to_string(),
        nick: message.nick,
        seq: message.seq,
        time: clock::rfc3339(message.time.millis()),
        text: message.text,
        own: message.own,
        late: message.late,
        future: message.future,
        form: match message.form {
            Form::Text => None,
            Form::Action => Some("action"),
            Form::Reply(_) => Some("reply"),
        },
        reply_to: if let Form::Reply(to) = message.form { Some(to.id.to_string()) } else { None },
        delay_ms: message.delay.map(|delay| u64::try_from(delay.as_millis()).unwrap_or(u64::MAX)),
        edited: line.edited,
        deleted: line.body.is_deleted(),
    }
}

fn room(info: &RoomInfo) -> Object<'_> {
    Object::Room {
        room: info.name.as_str(),
        messages: info.messages,
        fingerprint: info.fingerprint.to_string(),
        state: state(&info.state),
    }
}

fn encode(object: &impl Serialize) -> OutputLine {
    let text = serde_json::to_string(object).map(escape::json);
    // This cannot fail: everything in these objects can be serialized.
    OutputLine::Data(
        text.unwrap_or_else(|_| r#"{"event":"error","code":"json","message":"not representable"}"#.to_owned()),
    )
}

/// Formats a report as JSON for stdout. What is only for people goes to stderr.
pub(crate) fn render(report: &Report) -> Vec<OutputLine> {
    let object = match report {
        Report::Ready { author, peer_id, name, listen } => Object::Ready {
            author: author.to_string(),
            peer_id: peer_id.clone(),
            name,
            listen: listen.iter().map(ToString::to_string).collect(),
        },
        Report::Event(event) => return of_event(event).into_iter().collect(),
        Report::Missing { .. } => return Vec::new(),
        Report::Gone => Object::Node { state: "gone" },
        Report::Back => Object::Node { state: "back" },
        Report::Added { room, line: one } => {
            let file =
                one.body.file().map(|status| FileReport::Arrived { room: room.clone(), file: status.file.clone() });
            return [encode(&Object::Message(message(room, one)))]
                .into_iter()
                .chain(file.map(|file| encode(&file.json())))
                .collect();
        }
        Report::Line { room, line } => Object::Message(message(room, line)),
        Report::Revised { room, revision: Revision { key, to, author, text, deleted, .. } } => {
            let (room, id, author, time) =
                (room.as_str(), to.id.to_string(), author.to_string(), clock::rfc3339(key.time.millis()));
            if *deleted {
                Object::Deleted { room, id, author, time }
            } else {
                Object::Edited { room, id, author, time, text }
            }
        }
        Report::Home(home) => return vec![encode(&home.json())],
        Report::Private(private) => return vec![encode(&private.json())],
        Report::File(file) => return vec![encode(&file.json())],
        Report::Web { url, guest_url } => {
            return vec![encode(&serde_json::json!({"event": "web", "url": url, "guest_url": guest_url}))];
        }
        Report::Posted { room, line: one } => Object::Posted(message(room, one)),
        Report::OnDisks { room, message, receipt } => Object::OnDisks {
            room: room.as_str(),
            id: message.to_string(),
            on: receipt.on.iter().map(ToString::to_string).collect(),
            of: receipt.of,
        },
        Report::Id { author, profile, directory, process } => Object::Id {
            author: author.to_string(),
            profile,
            directory: directory.as_ref().map(|directory| directory.display().to_string()),
            process: *process,
        },
        Report::Catalogue { rooms } => Object::Rooms {
            rooms: rooms
                .iter()
                .map(|row| RoomObject {
                    room: row.name.as_ref().map(RoomName::as_str),
                    topic: row.topic.as_deref(),
                    messages: row.messages,
                    peers: row.peers,
                    state: row.state.as_ref().map_or("closed", state),
                })
                .collect(),
        },
        Report::Imported { file, tally, rooms } => Object::Imported {
            file,
            messages: tally.messages,
            damaged: tally.damaged,
            whole: tally.is_whole(),
            rooms: rooms.iter().map(|(room, imported)| ImportedObject { room: room.as_str(), imported }).collect(),
        },
        Report::Exported { room, messages, file } => {
            Object::Exported { room: room.as_str(), messages: *messages, file: file.as_deref() }
        }
        Report::Damaged { problems } => Object::Store { problems },
        Report::Judged(judged) => Object::Verified(judged),
        Report::Lines { room, lines, .. } => {
            Object::History { room: room.as_str(), messages: lines.iter().map(|line| message(room, line)).collect() }
        }
        Report::Fingerprint { room, info } => Object::Fingerprint {
            room: room.as_str(),
            messages: info.messages,
            fingerprint: info.fingerprint.to_string(),
            missing: info.missing,
        },
        Report::Peers { peers, nicks, .. } => Object::Peers {
            peers: peers
                .iter()
                .map(|peer| PeerObject {
                    peer_id: peer.peer_id.to_string(),
                    author: peer.author.map(|author| author.to_string()),
                    nick: peer.author.and_then(|author| nicks.get(&author)).map(String::as_str),
                    address: peer.address.to_string(),
                    rooms: peer.rooms.iter().map(RoomName::as_str).collect(),
                    clock_offset_ms: peer.clock_offset_ms,
                })
                .collect(),
        },
        Report::Addresses(addresses) => Object::Addresses { addresses },
        Report::Counters(counters) => Object::Counters(counters),
        Report::Found(found) => Object::Found {
            messages: found.hits.iter().map(|hit| message(&hit.room, &hit.message.clone().into())).collect(),
            indexed: found.indexing.map(|indexing| [indexing.done, indexing.of]),
        },
        Report::Members { room, members } => Object::Members {
            room: room.as_str(),
            members: members
                .iter()
                .map(|member| MemberObject {
                    author: member.author.to_string(),
                    nick: &member.nick,
                    online: member.online,
                    own: member.own,
                    forked: member.forked,
                    messages: member.messages,
                    missing: member.missing,
                })
                .collect(),
        },
        Report::Rooms { rooms, .. } => Object::Rooms {
            rooms: rooms
                .iter()
                .map(|room| RoomObject {
                    room: Some(room.name.as_str()),
                    topic: None,
                    messages: room.messages,
                    peers: room.peers,
                    state: state(&room.state),
                })
                .collect(),
        },
        Report::Switched(info) => room(info),
        Report::Help => {
            return COMMANDS
                .iter()
                .map(|Slash { usage, help, .. }| OutputLine::Notice(format!("* {usage:16} {help}")))
                .collect();
        }
        Report::Question(question) => {
            return question
                .text
                .lines()
                .map(|text| OutputLine::Notice(format!("* {}", escape::visible(text))))
                .collect();
        }
        Report::Notice(text) => return vec![OutputLine::Notice(format!("* {}", escape::visible(text)))],
        Report::Error { code, message } => Object::Error { code, message },
    };
    vec![encode(&object)]
}

/// Formats an event that only `--all-events` prints. Returns `None` for all other reports.
pub(crate) fn optional(report: &Report) -> Option<OutputLine> {
    let Report::Event(event) = report else { return None };
    let time = |key: &Key| clock::rfc3339(key.time.millis());
    Some(encode(&match event {
        Event::Named { room, author, from, nick } => {
            Object::Nick { room: room.as_str(), author: author.to_string(), time: time(from), nick }
        }
        Event::Reacted { room, reaction: Reaction { key, author, to, emoji } } => Object::Reaction {
            room: room.as_str(),
            author: author.to_string(),
            time: time(key),
            to: to.id.to_string(),
            emoji,
        },
        Event::Topic { room, topic: RoomTopic { key, author, text } } => {
            Object::Topic { room: room.as_str(), author: author.to_string(), time: time(key), text }
        }
        _ => return None,
    }))
}

/// Formats an event. Returns `None` for events that programs are not told about.
fn of_event(event: &Event) -> Option<OutputLine> {
    let error = |code, message: &str| encode(&Object::Error { code, message });
    Some(match event {
        // Messages come as lines. The others are for programs that ask for them: see `optional`.
        Event::Message { .. } | Event::Named { .. } | Event::Reacted { .. } | Event::Topic { .. } => return None,
        Event::Room { room, messages, fingerprint, state: now } => encode(&Object::Room {
            room: room.as_str(),
            messages: *messages,
            fingerprint: fingerprint.to_string(),
            state: state(now),
        }),
        Event::Receipt { room, author, through } => encode(&Object::Receipt {
            room: room.as_str(),
            author: author.to_string(),
            through: through.id.to_string(),
        }),
        Event::Peer { peer_id, author, connected, address } => encode(&Object::Peer {
            peer_id: peer_id.to_string(),
            author: author.map(|author| author.to_string()),
            state: if *connected { "connected" } else { "disconnected" },
            address: address.to_string(),
        }),
        Event::Synced { room, peer_id, received, sent, fingerprint } => encode(&Object::Synced {
            room: room.as_str(),
            peer_id: peer_id.to_string(),
            received: *received,
            sent: *sent,
            fingerprint: fingerprint.to_string(),
        }),
        Event::ClockOff { offset_ms } => error("clock-off", &report::clock_off(*offset_ms)),
        Event::Forked { room, author } => error("forked", &report::forked(room, &author.to_string())),
        Event::Lagged { missed } => error("lagged", &report::lagged(*missed)),
        Event::Warning { code, message } => error(code, message),
    })
}

#[cfg(test)]
mod tests;
