//! Quiet lines between the messages: who went online or offline, or changed something, while this chat was running.

use std::collections::VecDeque;
use std::ops::RangeBounds;

use distchat_client::base::escape::visible_start;
use distchat_client::model::report;
use distchat_client::output::text::trace;
use distchat_node::{AuthorId, Key, Member, RoomTopic};

use super::names::{MemberNames, NICK_CHARS};

/// How many notes a room keeps.
const MAX_NOTES: usize = 500;
/// More notes in a row are folded into one line.
const MAX_UNFOLDED: usize = 3;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Note {
    /// The words are neutral, since it may be this computer that has come or gone.
    Online(Member),
    Offline(Member),
    Renamed {
        author: AuthorId,
        before: String,
        after: String,
    },
    Topic(RoomTopic),
    Restarted,
    /// See [`distchat_node::Trace::Repaired`].
    Repaired {
        with: Option<AuthorId>,
        received: u64,
        sent: u64,
    },
}

impl Note {
    /// Returns what has changed between two lists of members.
    pub(crate) fn changes(before: &MemberNames, after: &MemberNames) -> Vec<Self> {
        let mut notes = Vec::new();
        for member in after.members() {
            let author = member.author;
            let known = before.get(&member.author);
            let was_online = known.is_some_and(|known| known.online);
            if !member.own && member.online != was_online {
                notes.push(if member.online { Self::Online(member.clone()) } else { Self::Offline(member.clone()) });
            }
            // Choosing a name for the first time does not count as a change of name.
            if let Some(known) = known.filter(|known| known.nick != member.nick && known.nick != author.short()) {
                notes.push(Self::Renamed { author, before: known.nick.clone(), after: member.nick.clone() });
            }
        }
        // Somebody who leaves without having written anything vanishes from the list.
        let gone = before.members().iter().filter(|known| known.online && after.get(&known.author).is_none());
        notes.extend(gone.cloned().map(Self::Offline));
        notes
    }

    fn line(&self, names: &MemberNames) -> String {
        // The present list may have a newer name. If the member is no longer in it, the note's own copy is used.
        let name = |member: &Member| names.listed(names.get(&member.author).unwrap_or(member)).text();
        match self {
            Self::Online(member) => format!("{} is online", name(member)),
            Self::Offline(member) => format!("{} is offline", name(member)),
            Self::Renamed { author, before, after } => {
                format!("{} is now {}", visible_start(before, NICK_CHARS), names.display_name(*author, after))
            }
            Self::Topic(topic) => format!("{} {}", names.of(topic.author), report::topic(topic)),
            Self::Restarted => "the room crashed, and is back with all messages".to_owned(),
            Self::Repaired { with, received, sent } => {
                let name = with.map(|author| names.of(author));
                trace::repair(name.as_deref(), *received, *sent)
            }
        }
    }

    /// What is counted in a folded line.
    fn kind(&self) -> &'static str {
        match self {
            Self::Online(_) => "came online",
            Self::Offline(_) => "went offline",
            Self::Renamed { .. } => "new names",
            Self::Topic(_) => "topics",
            Self::Restarted => "restarts",
            Self::Repaired { .. } => "rounds of anti-entropy",
        }
    }
}

/// The latest notes of a room, each with its place in the transcript.
#[derive(Debug, Default)]
pub(crate) struct Notes(VecDeque<(Key, Note)>);

impl Notes {
    pub(crate) fn add(&mut self, place: Key, note: Note) {
        self.0.push_back((place, note));
        if self.0.len() > MAX_NOTES {
            self.0.pop_front();
        }
    }

    pub(crate) fn drop_topics(&mut self, is_over: impl Fn(Key) -> bool) {
        self.0.retain(|(_, note)| !matches!(note, Note::Topic(topic) if is_over(topic.key)));
    }

    /// Returns the lines for these places. Many notes are only counted, unless the user has asked for a trace.
    pub(crate) fn lines(&self, places: impl RangeBounds<Key>, names: &MemberNames) -> Vec<String> {
        let notes: Vec<&Note> =
            self.0.iter().filter(|(place, _)| places.contains(place)).map(|(_, note)| note).collect();
        let has_trace = notes.iter().any(|note| matches!(note, Note::Repaired { .. }));
        if notes.len() <= MAX_UNFOLDED || has_trace {
            return notes.iter().map(|note| note.line(names)).collect();
        }
        let Some((last, folded)) = notes.split_last() else { return Vec::new() };
        let mut counts = std::collections::BTreeMap::<&str, usize>::new();
        for note in folded {
            *counts.entry(note.kind()).or_default() += 1;
        }
        let counts: Vec<String> = counts.iter().map(|(kind, count)| format!("{kind}: {count}")).collect();
        vec![counts.join(", "), last.line(names)]
    }
}
