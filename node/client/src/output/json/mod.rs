//! Formats reports as JSON for programs, one object a line.

use distchat_node::{
    AuthorId, BotName, Code, Concern, Counters, Fingerprint, FingerprintInfo, Imported, Key, Line, Member, MessageId,
    Multiaddr, NotifyLevel, Page, PeerInfo, Person, Reaction, Remembered, Revision, RoomInfo, RoomName, RoomState,
    RoomTopic, Update,
};
use serde::Serialize;

use crate::base::{clock, escape};
use crate::execute::slash::{COMMANDS, Slash};
use crate::features::files::deposit;
use crate::features::files::export::ExportSummary;
use crate::features::files::report::FileReport;
use crate::features::private::secret;
use crate::model::report::{self, BackupReport, OutputLine, Report, Row};
use crate::output::text::{notice, route};
use crate::rpc::Problem;
use crate::rpc::{HistoryProblem, VerifiedRoom};

#[derive(Serialize)]
#[serde(tag = "event", rename_all = "snake_case")]
enum Object<'a> {
    Ready {
        author: AuthorId,
        peer_id: &'a str,
        name: &'a str,
        listen: &'a [Multiaddr],
    },
    Room {
        room: &'a RoomName,
        messages: u64,
        fingerprint: Fingerprint,
        state: RoomState,
    },
    Message(MessageObject<'a>),
    Peer {
        peer_id: String,
        author: Option<AuthorId>,
        state: &'static str,
        address: &'a Multiaddr,
    },
    Synced {
        room: &'a RoomName,
        peer_id: String,
        received: u64,
        sent: u64,
        fingerprint: Fingerprint,
    },
    Receipt {
        room: &'a RoomName,
        author: AuthorId,
        /// The id of the newest message written here that this author has on disk.
        through: MessageId,
    },
    Nick {
        room: &'a RoomName,
        author: AuthorId,
        time: String,
        nick: &'a str,
    },
    Reaction {
        room: &'a RoomName,
        author: AuthorId,
        time: String,
        /// The id of the message reacted to.
        to: MessageId,
        emoji: &'a str,
    },
    Topic {
        room: &'a RoomName,
        author: AuthorId,
        time: String,
        text: &'a str,
    },
    Edited {
        room: &'a RoomName,
        id: MessageId,
        author: AuthorId,
        time: String,
        text: &'a str,
    },
    Deleted {
        room: &'a RoomName,
        id: MessageId,
        author: AuthorId,
        time: String,
    },
    #[serde(rename = "said")]
    Posted(MessageObject<'a>),
    OnDisks {
        room: &'a RoomName,
        id: MessageId,
        /// The other authors who have it on disk.
        on: &'a [AuthorId],
        /// How many other authors could have it.
        of: usize,
    },
    Exported {
        room: &'a RoomName,
        messages: u64,
        file: Option<&'a str>,
    },
    TeamExported(&'a ExportSummary),
    BackedUp(&'a BackupReport),
    Restored {
        #[serde(flatten)]
        backup: &'a BackupReport,
        author: AuthorId,
        directory: String,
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
        problems: &'a [HistoryProblem],
    },
    Verified(&'a VerifiedRoom),
    Id {
        author: AuthorId,
        profile: &'a str,
        directory: Option<String>,
        /// The process that runs the node, if it is another one.
        process: Option<u32>,
    },
    History {
        room: &'a RoomName,
        messages: Vec<MessageObject<'a>>,
    },
    Inbox {
        messages: Vec<InboxObject<'a>>,
        invitations: usize,
        requests: usize,
    },
    InboxRead,
    Thread {
        room: &'a RoomName,
        id: MessageId,
        messages: Vec<MessageObject<'a>>,
        truncated: bool,
    },
    Unread {
        room: &'a RoomName,
        id: MessageId,
    },
    Notify {
        room: &'a RoomName,
        level: NotifyLevel,
    },
    Pins {
        room: &'a RoomName,
        messages: Vec<MessageObject<'a>>,
    },
    Fingerprint {
        room: &'a RoomName,
        #[serde(flatten)]
        info: FingerprintInfo,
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
        room: &'a RoomName,
        members: Vec<MemberObject<'a>>,
    },
    Rooms {
        rooms: &'a [Row],
    },
    /// The node of another process has gone or is back.
    Node {
        state: &'static str,
    },
    Error {
        code: Code,
        message: &'a str,
    },
}

#[derive(Serialize)]
struct MessageObject<'a> {
    room: &'a RoomName,
    id: MessageId,
    author: AuthorId,
    nick: String,
    seq: u64,
    time: String,
    text: String,
    own: bool,
    late: bool,
    future: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    bot: Option<BotName>,
    /// Absent for plain text.
    #[serde(skip_serializing_if = "Option::is_none")]
    form: Option<&'static str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    reply_to: Option<MessageId>,
    /// How much later than it was written the message arrived, if newer ones had been shown by then.
    #[serde(skip_serializing_if = "Option::is_none")]
    delay_ms: Option<u64>,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    edited: bool,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    deleted: bool,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pinned: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    hidden_by: Option<Person>,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    retired: bool,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    exposed: bool,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    non_member: bool,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    after_removal: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    earlier: Option<RoomName>,
}

#[derive(Serialize)]
struct InboxObject<'a> {
    #[serde(flatten)]
    message: MessageObject<'a>,
    concern: Option<Concern>,
    unread: bool,
}

#[derive(Serialize)]
struct PeerObject<'a> {
    peer_id: String,
    author: Option<AuthorId>,
    nick: Option<&'a String>,
    address: &'a Multiaddr,
    rooms: &'a [RoomName],
    clock_offset_ms: Option<i64>,
    route: &'static str,
}

#[derive(Serialize)]
struct MemberObject<'a> {
    author: AuthorId,
    nick: &'a str,
    online: bool,
    own: bool,
    forked: bool,
    messages: u64,
    missing: u64,
}

#[derive(Serialize)]
struct ImportedObject<'a> {
    room: &'a RoomName,
    #[serde(flatten)]
    imported: &'a Imported,
}

fn message<'a>(room: &'a RoomName, line: &Line) -> MessageObject<'a> {
    let form = match &line.quote {
        Some(_) => Some("reply"),
        None => line.body.is_action().then_some("action"),
    };
    MessageObject {
        room,
        id: line.key.id,
        author: line.author,
        nick: line.nick.clone(),
        seq: line.seq,
        time: time(line.key),
        text: line.body.flat_text().into_owned(),
        own: line.own,
        late: line.late,
        future: line.future,
        bot: line.bot.clone(),
        form,
        reply_to: line.quote.as_ref().map(|quote| quote.key.id),
        delay_ms: line.delay.map(|delay| u64::try_from(delay.as_millis()).unwrap_or(u64::MAX)),
        edited: line.edited,
        deleted: line.body.is_deleted(),
        pinned: line.pinned,
        hidden_by: line.hidden_by.clone(),
        retired: line.retired,
        exposed: line.exposed,
        non_member: line.non_member,
        after_removal: line.after_removal,
        earlier: line.earlier.clone(),
    }
}

fn peer<'a>(peer: &'a PeerInfo, nick: Option<&'a String>, route: &'static str) -> PeerObject<'a> {
    let PeerInfo { peer_id, author, ref address, ref rooms, clock_offset_ms } = *peer;
    PeerObject { peer_id: peer_id.to_string(), author, nick, address, rooms, clock_offset_ms, route }
}

fn member(member: &Member) -> MemberObject<'_> {
    let Member { author, ref nick, online, own, forked, messages, missing, .. } = *member;
    MemberObject { author, nick, online, own, forked, messages, missing }
}

fn time(key: Key) -> String {
    clock::rfc3339(key.time.millis())
}

fn encode(object: &impl Serialize) -> OutputLine {
    let text = serde_json::to_string(object).map(escape::json);
    // This cannot fail: everything in these objects can be serialized.
    OutputLine::Data(
        text.unwrap_or_else(|_| r#"{"event":"error","code":"json","message":"not representable"}"#.to_owned()),
    )
}

/// Returns the line for a problem that ends the program.
pub fn error_line(problem: &Problem) -> String {
    let message = &secret::hide(&problem.message);
    let (OutputLine::Data(line) | OutputLine::Notice(line)) = encode(&Object::Error { code: problem.code, message });
    line + "\n"
}

/// Formats a report as JSON for stdout. What is only for people goes to stderr.
pub(crate) fn render(report: &Report) -> Vec<OutputLine> {
    let object = match report {
        Report::Ready { author, peer_id, name, listen } => Object::Ready { author: *author, peer_id, name, listen },
        Report::Event(event) => return render_event(event).into_iter().collect(),
        // Programs get this number from `/fingerprint`.
        Report::Missing { .. } => return Vec::new(),
        Report::Gone => Object::Node { state: "gone" },
        Report::Back => Object::Node { state: "back" },
        Report::Added { room, line } => {
            let mut lines = vec![encode(&Object::Message(message(room, line)))];
            if let Some(status) = line.body.file() {
                lines.push(encode(&FileReport::Arrived { room: room.clone(), file: status.file.clone() }.json()));
            }
            return lines;
        }
        Report::Line { room, line } => Object::Message(message(room, line)),
        Report::Revised { room, revision: Revision { key, to, author, text, deleted, .. } } => {
            let id = to.id;
            let author = *author;
            let time = time(*key);
            if *deleted {
                Object::Deleted { room, id, author, time }
            } else {
                Object::Edited { room, id, author, time, text }
            }
        }
        Report::Home(home) => return vec![encode(&home.json())],
        Report::Hook(hook) => return vec![encode(&hook.json())],
        Report::Usage(rooms) => return vec![encode(&serde_json::json!({"event": "usage", "rooms": rooms}))],
        Report::Device(device) => return vec![encode(&device.json())],
        Report::Private(private) => return vec![encode(&private.json())],
        Report::Team(team) => return vec![encode(&team.json())],
        Report::File(file) => {
            let line = match &**file {
                // Its object is for programs that ask for it: see `optional`.
                FileReport::Deposit { status, .. } => deposit::words::sentence(status).as_deref().map(notice),
                other => Some(encode(&other.json())),
            };
            return line.into_iter().collect();
        }
        Report::Web { url, guest_url, phone_url } => {
            let web = serde_json::json!({"event": "web", "url": url, "guest_url": guest_url, "phone_url": phone_url});
            return vec![encode(&web)];
        }
        Report::Posted { room, line } => Object::Posted(message(room, line)),
        Report::OnDisks { room, message, receipt } => {
            Object::OnDisks { room, id: *message, on: &receipt.on, of: receipt.of }
        }
        Report::Id { author, profile, directory, process } => {
            let directory = directory.as_ref().map(|directory| directory.display().to_string());
            Object::Id { author: *author, profile, directory, process: *process }
        }
        Report::Catalogue { rooms } => Object::Rooms { rooms },
        Report::Imported { file, tally, rooms } => Object::Imported {
            file,
            messages: tally.messages,
            damaged: tally.damaged,
            whole: tally.is_whole(),
            rooms: rooms.iter().map(|(room, imported)| ImportedObject { room, imported }).collect(),
        },
        Report::Exported { room, messages, file } => {
            Object::Exported { room, messages: *messages, file: file.as_deref() }
        }
        Report::BackedUp(backup) => Object::BackedUp(backup),
        Report::Restored { backup, author, directory } => {
            Object::Restored { backup, author: *author, directory: directory.display().to_string() }
        }
        Report::Damaged { problems } => Object::Store { problems },
        Report::Judged(judged) => Object::Verified(judged),
        Report::Lines { room, page: Page::Pinned, lines } => {
            Object::Pins { room, messages: lines.iter().map(|line| message(room, line)).collect() }
        }
        Report::Lines { room, lines, .. } => {
            Object::History { room, messages: lines.iter().map(|line| message(room, line)).collect() }
        }
        Report::Fingerprint { room, info } => Object::Fingerprint { room, info: *info },
        Report::Peers { peers, nicks, far, .. } => {
            let nick = |info: &PeerInfo| nicks.get(&info.author?);
            Object::Peers { peers: peers.iter().map(|info| peer(info, nick(info), route::name(info, far))).collect() }
        }
        Report::Addresses(addresses) => Object::Addresses { addresses },
        Report::Counters(counters) => Object::Counters(counters),
        Report::Inbox(report::InboxReport { items, invitations, requests }) => {
            let messages = items.iter().map(|item| InboxObject {
                message: message(&item.room, &item.line),
                concern: item.line.concern,
                unread: item.unread,
            });
            Object::Inbox { messages: messages.collect(), invitations: invitations.len(), requests: requests.len() }
        }
        Report::InboxRead => Object::InboxRead,
        Report::Thread { room, thread } => {
            let messages = thread.root.iter().chain(&thread.replies).map(|line| message(room, line)).collect();
            Object::Thread { room, id: thread.key.id, messages, truncated: thread.truncated }
        }
        Report::Unread { room, from } => Object::Unread { room, id: from.id },
        Report::Notify { room, level } => Object::Notify { room, level: *level },
        Report::Found(found) => Object::Found {
            messages: found.hits.iter().map(|hit| message(&hit.room, &hit.message)).collect(),
            indexed: found.indexing.map(|indexing| [indexing.done, indexing.of]),
        },
        Report::Members { room, members } => Object::Members { room, members: members.iter().map(member).collect() },
        Report::Rooms { rooms, .. } => Object::Rooms { rooms: &rooms.iter().map(Row::from).collect::<Vec<_>>() },
        Report::Switched(RoomInfo { name, messages, fingerprint, state, .. }) => {
            Object::Room { room: name, messages: *messages, fingerprint: *fingerprint, state: *state }
        }
        Report::Help => {
            return COMMANDS.iter().map(|Slash { usage, help, .. }| notice(&format!("{usage:16} {help}"))).collect();
        }
        Report::Indexing { .. } | Report::Exporting(_) => return Vec::new(),
        Report::TeamExported(summary) => Object::TeamExported(summary),
        Report::Question(question) => return question.text.lines().map(notice).collect(),
        Report::Notice(text) => return vec![notice(text)],
        // `/trace` is refused where the output is JSON.
        Report::Trace { .. } => return Vec::new(),
        Report::Error { code, message } => Object::Error { code: *code, message },
    };
    vec![encode(&object)]
}

/// Formats an event that only `--all-events` prints. Returns `None` for all other reports.
pub(crate) fn optional(report: &Report) -> Option<Vec<OutputLine>> {
    if let Report::File(file) = report
        && matches!(**file, FileReport::Deposit { .. })
    {
        return Some(vec![encode(&file.json())]);
    }
    let Report::Event(event) = report else { return None };
    let object = match *event {
        Update::Named { ref room, author, from, ref nick } => Object::Nick { room, author, time: time(from), nick },
        Update::Reacted { ref room, ref reaction } => return Some(render_reaction(room, reaction)),
        Update::Topic { ref room, topic: RoomTopic { key, author, ref text } } => {
            Object::Topic { room, author, time: time(key), text }
        }
        _ => return None,
    };
    Some(vec![encode(&object)])
}

fn render_reaction(room: &RoomName, reaction: &Reaction) -> Vec<OutputLine> {
    let Reaction { key, author, to, ref emoji } = *reaction;
    vec![encode(&Object::Reaction { room, author, time: time(key), to: to.id, emoji })]
}

/// Formats an event. Returns `None` for events that programs are not told about.
fn render_event(event: &Update) -> Option<OutputLine> {
    let object = match *event {
        Update::Room { ref room, messages, fingerprint, state } => Object::Room { room, messages, fingerprint, state },
        Update::Receipt { ref room, author, through } => Object::Receipt { room, author, through: through.id },
        Update::Peer { peer_id, author, connected, ref address } => {
            let state = if connected { "connected" } else { "disconnected" };
            Object::Peer { peer_id: peer_id.to_string(), author, state, address }
        }
        Update::Synced { ref room, peer_id, received, sent, fingerprint } => {
            Object::Synced { room, peer_id: peer_id.to_string(), received, sent, fingerprint }
        }
        Update::ClockOff { offset_ms } => {
            Object::Error { code: Code::ClockOff, message: &report::clock_off(offset_ms) }
        }
        Update::Forked { ref room, author } => {
            Object::Error { code: Code::Forked, message: &report::forked(room, &author.to_string()) }
        }
        Update::Lagged { missed } => Object::Error { code: Code::Lagged, message: &report::lagged(missed) },
        Update::Warning { code, ref message } => Object::Error { code, message },
        // Names, reactions and topics are for programs that ask for them: see `optional`.
        _ => return None,
    };
    Some(encode(&object))
}

#[cfg(test)]
mod tests;
