//! Lines: what front ends show of a room.

use std::{borrow::Cow, fmt, ops::Range, sync::Arc, time::Duration};

use distchat_crdt::{AuthorId, Key, RoomName};
use serde::{Deserialize, Serialize};

use super::{
    file::{ByteSize, FileDeposit, FileState, FileStatus},
    inbox::{Concern, Mention},
    person::Person,
    serial::{is_default, shared},
    text::{address::addressed, attachment, bot::BotName, tag::TaggedName},
};

/// A text, an action or a file, with everything that later messages have added to it. Names and texts are raw: the
/// program that displays them must escape them.
///
/// The fields from `mentions` on depend on the rest of the room, and hold for the moment of reading. A [`Change`] need not report them,
/// so `==` leaves them out.
#[derive(Clone, Debug, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Line {
    /// Its place in the transcript, which is sorted by key. The key also has its time and its id.
    pub key: Key,
    /// Who posted it.
    pub author: AuthorId,
    /// The author's display name at this place, or the first digits of the author's key. Never empty.
    pub nick: String,
    /// Whether the nick may be mistaken for another author's. Then show the author's key, too.
    #[serde(default, skip_serializing_if = "is_default")]
    pub nick_shared: bool,
    /// How many messages the author posted in this room before this one.
    pub seq: u64,
    /// What it says now.
    pub body: Body,
    /// The bot that has posted it with the author's key. The body keeps its [prefix](BotName::prefix), which [`Line::text`] leaves out.
    #[serde(default, skip_serializing_if = "is_default")]
    pub bot: Option<BotName>,
    /// Whether its author has changed its text.
    #[serde(default, skip_serializing_if = "is_default")]
    pub edited: bool,
    /// Whether a member has pinned it. A deleted line is not pinned.
    #[serde(default, skip_serializing_if = "is_default")]
    pub pinned: bool,
    /// The admin who has [hidden](crate::Post::Hide) it. Its body is then [`Body::Deleted`]. If its author has
    /// deleted it as well, it counts as deleted, and this is `None`.
    #[serde(default, skip_serializing_if = "is_default")]
    pub hidden_by: Option<Person>,
    /// The line that it replies to.
    #[serde(default, skip_serializing_if = "is_default")]
    pub quote: Option<Quote>,
    /// The reactions to it, in the order in which each emoji was first given.
    #[serde(default, skip_serializing_if = "is_default")]
    pub reactions: Vec<Reactions>,
    /// How far an own line has come. Only [`Page::These`] asks the peers, and sets this.
    #[serde(default, skip_serializing_if = "is_default")]
    pub delivery: Option<Delivery>,
    /// Whether this node's author posted it, or a bot with their key. See [`Line::is_by_user`].
    #[serde(default, skip_serializing_if = "is_default")]
    pub own: bool,
    /// Whether this node's user has muted its author in this room.
    #[serde(default, skip_serializing_if = "is_default")]
    pub muted: bool,
    /// Whether lines with a later place were reported before it. Only set in [`Change::Added`].
    #[serde(default, skip_serializing_if = "is_default")]
    pub late: bool,
    /// How long after it was posted it arrived here, if newer lines had been shown by then. `None` if it arrived in time,
    /// or while the room was catching up after an absence.
    #[serde(default, skip_serializing_if = "is_default")]
    pub delay: Option<Duration>,
    /// Whether it is dated more than two minutes ahead of the clock.
    #[serde(default, skip_serializing_if = "is_default")]
    pub future: bool,
    /// Whether its author's key is [retired](crate::Retirement), and the line or its edit is not known to be from before
    /// that. A thief may have written it. This is also set if a thief may have [hidden](Self::hidden_by) it.
    #[serde(default, skip_serializing_if = "is_default")]
    pub retired: bool,
    /// The room in which it was written, if that is one from which the user has moved on to this one.
    #[serde(default, skip_serializing_if = "is_default")]
    pub earlier: Option<RoomName>,
    /// Whether it was written in the `earlier` room after the move, so that those who were removed may read it.
    #[serde(default, skip_serializing_if = "is_default")]
    pub exposed: bool,
    /// Whether its author is no member of the room's team now. Such a line notifies nobody, and is never [`Change::Added`].
    #[serde(default, skip_serializing_if = "is_default")]
    pub non_member: bool,
    /// Whether its author is no member, and may have written it after they left or were removed.
    #[serde(default, skip_serializing_if = "is_default")]
    pub after_removal: bool,
    /// Whom it calls with an `@`.
    #[serde(default, skip_serializing_if = "is_default")]
    pub mentions: Vec<Mention>,
    /// Why it concerns this node's user, if it does.
    #[serde(default, skip_serializing_if = "is_default")]
    pub concern: Option<Concern>,
    /// Whether the user wants to be notified of it. [`crate::Update::Notification`] says when.
    #[serde(default, skip_serializing_if = "is_default")]
    pub notifies: bool,
    /// If it is a reply, the key of the first line of its [thread](crate::Room::thread).
    #[serde(default, skip_serializing_if = "is_default")]
    pub thread: Option<Key>,
    /// If it is the first line of a thread, how many replies that has, up to 10,000. See [`crate::Update::Thread`].
    #[serde(default, skip_serializing_if = "is_default")]
    pub replies: u32,
    /// Whether it is a reply that a chat shows only in its thread. See [`crate::Room::folded_lines`].
    #[serde(default, skip_serializing_if = "is_default")]
    pub folded: bool,
    /// Whether it has landed among the lines that the user had read. Other lines with a [`delay`](Self::delay) are simply unread.
    /// This is known of the room's latest 64 such arrivals.
    #[serde(default, skip_serializing_if = "is_default")]
    pub among_read: bool,
    /// If it is the reply that [puts a file into a thread](crate::Upload::share_in_thread), the file's line.
    #[serde(default, skip_serializing_if = "is_default")]
    pub attachment: Option<Box<Line>>,
    /// If it is such a file's line, the key of that reply. A chat shows only [the reply](Line::with_attachment).
    #[serde(default, skip_serializing_if = "is_default")]
    pub attached_to: Option<Key>,
    /// The edit or the retraction that holds for it.
    #[serde(skip)]
    pub(crate) revision: Option<Key>,
}

impl PartialEq for Line {
    fn eq(&self, other: &Self) -> bool {
        // `bot` follows from `body`.
        self.key == other.key
            && self.author == other.author
            && self.nick == other.nick
            && self.seq == other.seq
            && self.body == other.body
            && self.quote == other.quote
            && self.reactions == other.reactions
            && self.delivery == other.delivery
            && self.delay == other.delay
            && self.earlier == other.earlier
            && self.nick_shared == other.nick_shared
            && self.edited == other.edited
            && self.pinned == other.pinned
            && self.hidden_by == other.hidden_by
            && self.own == other.own
            && self.muted == other.muted
            && self.late == other.late
            && self.future == other.future
            && self.retired == other.retired
            && self.exposed == other.exposed
            && self.non_member == other.non_member
            && self.after_removal == other.after_removal
    }
}

impl Line {
    /// A line to which nothing has been added.
    pub(crate) fn new(key: Key, author: AuthorId, nick: String, seq: u64, body: Body) -> Self {
        Self {
            key,
            author,
            nick,
            nick_shared: false,
            seq,
            bot: body.bot(),
            body,
            edited: false,
            pinned: false,
            hidden_by: None,
            quote: None,
            reactions: Vec::new(),
            delivery: None,
            own: false,
            muted: false,
            late: false,
            delay: None,
            future: false,
            retired: false,
            earlier: None,
            exposed: false,
            non_member: false,
            after_removal: false,
            mentions: Vec::new(),
            concern: None,
            notifies: false,
            thread: None,
            replies: 0,
            folded: false,
            among_read: false,
            attachment: None,
            attached_to: None,
            revision: None,
        }
    }

    /// When it arrived, in milliseconds since 1970, if it has a [`delay`](Self::delay).
    pub(crate) fn delayed_arrival_ms(&self) -> Option<u64> {
        let delay_ms = u64::try_from(self.delay?.as_millis()).unwrap_or(u64::MAX);
        Some(self.key.time.millis().saturating_add(delay_ms))
    }

    /// Returns a reply and its [`attachment`](Self::attachment) as one line, whose body is the file. `None` if it has no file.
    pub fn with_attachment(&self) -> Option<Self> {
        let mut status = self.attachment.as_ref()?.body.file()?.clone();
        let Body::Text(text) = &self.body else { return None };
        // An edit may have replaced the whole text.
        attachment::caption(text, &status.file.name).unwrap_or(text).clone_into(&mut status.file.caption);
        Some(Self { body: Body::File(status.into()), ..self.clone() })
    }

    /// Whether this node's user has written it in person. What their bots post is news to them, like the lines of others.
    pub fn is_by_user(&self) -> bool {
        self.own && self.bot.is_none()
    }

    /// Whether its author has deleted it. Unlike a [hidden](Self::hidden_by) line, it is never shown again.
    pub fn is_retracted(&self) -> bool {
        self.body.is_deleted() && self.hidden_by.is_none()
    }

    /// [`Body::text`] without a bot's prefix.
    pub fn text(&self) -> &str {
        let text = self.body.text();
        if self.bot.is_some()
            && let Some((_, said)) = BotName::split(text)
        {
            return said;
        }
        text
    }

    /// The body as its `Display` gives it, without a bot's prefix. Of a hidden line, this says who has hidden it.
    pub fn display_text(&self) -> Cow<'_, str> {
        if let Some(admin) = &self.hidden_by {
            let name = admin.nick_or_digits();
            return format!("(hidden by {name})").into();
        }
        if let Body::Text(_) = self.body { self.text().into() } else { self.body.to_string().into() }
    }

    /// Whether another author or a bot mentions the user, who has this nick, or answers one of their lines.
    pub fn concerns(&self, nick: &str) -> bool {
        if self.is_by_user() || self.non_member {
            return false;
        }
        self.answers_user() || self.addresses(nick)
    }

    /// Whether its text addresses everybody of this name. A mention with a tag, such as `@ana#7f3a`, means only one of them.
    pub(super) fn addresses(&self, name: &str) -> bool {
        let text = self.text();
        let is_start_of_tagged_name = |place: &Range<usize>| {
            let from_place = text.get(place.start..).unwrap_or_default();
            let mut mentioned = self.mentions.iter().map(|mention| mention.text.trim_start_matches('@'));
            mentioned.any(|whole| {
                whole.len() > place.len() && from_place.starts_with(whole) && TaggedName::parse(whole).is_some()
            })
        };
        !addressed(text, name).iter().all(is_start_of_tagged_name)
    }

    pub(super) fn answers_user(&self) -> bool {
        let Some(Quote { line: Some(quoted), .. }) = &self.quote else { return false };
        quoted.is_by_user()
    }

    /// Whether it asks for the user's attention: it has a [concern](Self::concern). A guest's lines have none, so
    /// direct messages, mentions and replies are recognised here, too.
    pub fn is_for(&self, room: &RoomName, nick: &str) -> bool {
        !self.body.is_deleted() && (self.concern.is_some() || room.is_conversation() || self.concerns(nick))
    }

    /// Whether every further change of the line will be reported. Receipts and the progress of a file are not: while such
    /// a line is on the screen, read it with [`Page::These`] about once a second.
    pub fn is_settled(&self) -> bool {
        let is_delivered = matches!(self.delivery, Some(Delivery::Stored { on, of }) if on > 0 && on == of);
        let awaits_receipts = self.own && !is_delivered;
        let awaits_content = self.body.file().is_some_and(|status| status.state != FileState::Held);
        let is_being_passed_on = self.body.file().is_some_and(|status| match status.relay {
            None | Some(FileDeposit::Deposited) => false,
            Some(FileDeposit::Waiting | FileDeposit::Depositing { .. }) => true,
            Some(FileDeposit::NotKept { .. }) => status.is_only_here,
        });
        !awaits_receipts && !awaits_content && !is_being_passed_on
    }
}

/// What a line says. `Display` gives it as one text, which is raw.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Body {
    /// A plain text.
    Text(String),
    /// What the author does, in the third person: `waves`.
    Action(String),
    /// A shared file, and how far this node has its content.
    File(Box<FileStatus>),
    /// Its author has taken it back, or an admin has [hidden](Line::hidden_by) it.
    Deleted {
        /// Whether it was an action.
        action: bool,
    },
    /// Bytes that do not have the form of their kind.
    Unknown {
        /// How many.
        bytes: usize,
    },
}

impl Body {
    /// What the author has typed: a text, an action or a caption. Empty for other bodies.
    pub fn text(&self) -> &str {
        match self {
            Self::Text(text) | Self::Action(text) => text,
            Self::File(status) => &status.file.caption,
            Self::Deleted { .. } | Self::Unknown { .. } => "",
        }
    }

    /// The body for a program that reads only texts: as `Display` gives it, but empty if it is deleted.
    pub fn flat_text(&self) -> Cow<'_, str> {
        match self {
            Self::File(_) | Self::Unknown { .. } => self.to_string().into(),
            _ => self.text().into(),
        }
    }

    pub(super) fn bot(&self) -> Option<BotName> {
        let Self::Text(text) = self else { return None };
        let (name, _) = BotName::split(text)?;
        Some(name)
    }

    /// The file, if this is one.
    pub fn file(&self) -> Option<&FileStatus> {
        if let Self::File(status) = self { Some(status) } else { None }
    }

    /// Whether this is an action, or was one until it was deleted.
    pub fn is_action(&self) -> bool {
        matches!(self, Self::Action(_) | Self::Deleted { action: true })
    }

    /// Whether the author has taken it back, or an admin has hidden it.
    pub fn is_deleted(&self) -> bool {
        matches!(self, Self::Deleted { .. })
    }
}

impl fmt::Display for Body {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Text(text) | Self::Action(text) => f.write_str(text),
            Self::File(status) => {
                let FileStatus { file, .. } = &**status;
                let described = format!("[file] {} ({})", file.name, ByteSize(file.size));
                if file.caption.is_empty() {
                    f.write_str(&described)
                } else {
                    write!(f, "{described} {}", file.caption)
                }
            }
            Self::Deleted { .. } => f.write_str("(deleted)"),
            Self::Unknown { bytes } => write!(f, "[{bytes} bytes that are not text]"),
        }
    }
}

/// The line that a reply answers.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Quote {
    /// Its place in the transcript.
    pub key: Key,
    /// The line as it is now, without its reactions and its own quoted line. `None` while this node does not hold it.
    pub line: Option<Box<Line>>,
}

/// The authors who have reacted to a line with one emoji.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Reactions {
    /// Usually an emoji.
    pub emoji: String,
    /// In the order of their reactions.
    pub authors: Vec<AuthorId>,
}

/// How far an own line has come.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Delivery {
    /// It was posted before this node started, and no peer has confirmed it since.
    Unknown,
    /// Only third parties have it, sealed: in an envelope, or in a relay's mailbox.
    Carried,
    /// Other authors have confirmed that it is on their disks.
    Stored {
        /// How many. May be 0.
        on: usize,
        /// How many could have it: the `on` authors, and the others who are in the room now.
        of: usize,
    },
}

/// Which lines of a room to read. They come in the transcript's order.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Page {
    /// At most this many of the newest lines.
    Newest(usize),
    /// At most this many of the newest lines before a place.
    Before(Key, usize),
    /// At most this many of the oldest lines after a place.
    After(Key, usize),
    /// The lines with these keys, as far as they are here, with their [`Delivery`].
    These(Vec<Key>),
    /// The pinned lines, at most the newest 256.
    Pinned,
}

/// How the lines of a room have changed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Change {
    /// A line is on disk. Its place may be anywhere in the transcript.
    Added(#[serde(with = "shared")] Arc<Line>),
    /// A line is different now: its text, its reactions, the line that it quotes, or the state of its file.
    Changed(#[serde(with = "shared")] Arc<Line>),
    /// There is no line at this place, though a message refers to one. If one is shown there, it can no longer be read.
    Removed(Key),
    /// Too much has changed to be listed: read the lines that are shown again.
    Reload,
}
