//! The table of kinds: what each kind of message means, and how a post becomes one.
//!
//! The store's queries, the folding of messages into lines, and the services that follow a room all derive from it.

use std::collections::BTreeMap;

use distchat_crdt::{AuthorId, KEY_LEN, Key, Message, file::Manifest, kind};

use super::{
    error::RoomError,
    file::{FileState, FileStatus, SharedFile},
    line::{Body, Line, Quote, Reactions},
    post::{Post, Revision, check_nick},
};

/// Added to the kind of a [record](Post::Record) to give the kind of its message. The chat's own kinds are lower.
const FIRST_RECORD: u32 = 1 << 16;

/// The body is the key of a line, followed by [`PINNED`] if it is pinned from here on.
pub(crate) const PIN: u32 = 12;
pub(crate) const PINNED: &str = "1";
const UNPINNED: &str = "0";

/// The body names an earlier room, and [`AuthorTip`]s in it.
pub(crate) const CUT: u32 = 16;
/// Only in the export of a team's room, and therefore not in [`KINDS`].
/// The body has the ids of the last revocations that its author knew.
pub(crate) const REVOCATIONS: u32 = 17;
/// The body is the title of a team's room from here on, or empty for none.
pub(crate) const TITLE: u32 = 18;

/// The body is the key of a line, followed by [`HIDDEN`] if an admin hides it from here on.
pub(crate) const HIDE: u32 = 19;
pub(crate) const HIDDEN: &str = "1";
const SHOWN: &str = "0";

/// The body has the keys of those whom its author has added to an unlisted room of a team.
pub(crate) const ADDED: u32 = 20;

/// A message that no other one of its author refers to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct AuthorTip {
    pub(crate) author: AuthorId,
    pub(crate) key: Key,
    pub(crate) seq: u64,
}

pub(crate) const KINDS: &[(u32, KindRole)] = &[
    (kind::TEXT, KindRole::Line(|_, _, body| text(body).map(Body::Text))),
    (kind::NICK, KindRole::Name),
    (kind::ACTION, KindRole::Line(|_, _, body| text(body).map(Body::Action))),
    (kind::REPLY, KindRole::Reply),
    (kind::REACTION, KindRole::Annotation(fold_reactions)),
    (kind::TOPIC, KindRole::Topic),
    (kind::EDIT, KindRole::Edit),
    (kind::RETRACTION, KindRole::Retraction),
    (kind::ENVELOPE, KindRole::Mail),
    (kind::INVITATION, KindRole::Mail),
    (kind::FILE, KindRole::Line(file)),
    (kind::MOVED, KindRole::Mail),
    (PIN, KindRole::Annotation(fold_pins)),
    (kind::DECISION, KindRole::Decision),
    (kind::RETIRED, KindRole::Retirement),
    (kind::VIA, KindRole::Mail),
    (CUT, KindRole::Mail),
    (TITLE, KindRole::Title),
    (HIDE, KindRole::Hide),
    (ADDED, KindRole::Added),
    (kind::ERASURE, KindRole::Erasure),
];

/// What the messages of a kind are for.
#[derive(Clone, Copy, Debug)]
pub(crate) enum KindRole {
    /// A line. The function reads the body, unless that is malformed.
    Line(fn(Key, AuthorId, &[u8]) -> Option<Body>),
    /// A line with a text, which quotes its target.
    Reply,
    /// A new text for its target, which must be a line of the same author.
    Edit,
    /// Takes back its target, which must be a line of the same author.
    Retraction,
    /// Takes away the text of an earlier message. The edit or retraction that it comes with tells users.
    Erasure,
    /// Adds something to its target, which may be anybody's line. The function folds all such messages into that line.
    Annotation(fn(&mut Line, &[Annotation])),
    /// Hides its target, which may be anybody's line, or shows it again. It is no `Annotation`, because it counts only
    /// if its author is an admin of the team.
    Hide,
    /// The author's display name.
    Name,
    Topic,
    /// The name that people see for a team's room.
    Title,
    /// Names new members of an unlisted room.
    Added,
    /// An envelope, an invitation, or news of a move or a relay. Its arrival wakes the node's courier.
    Mail,
    /// Something for the author's other devices.
    Decision,
    /// Gives up the author's key.
    Retirement,
    /// An application's record of this kind.
    Record(u16),
    /// Kept and passed on, but not shown.
    Unknown,
}

impl KindRole {
    pub(crate) fn of(kind: u32) -> Self {
        if let Some((_, role)) = KINDS.iter().find(|(known, _)| *known == kind) {
            return *role;
        }
        let Some(number) = kind.checked_sub(FIRST_RECORD) else { return Self::Unknown };
        match u16::try_from(number) {
            Ok(number) => Self::Record(number),
            Err(_) => Self::Unknown,
        }
    }

    pub(crate) fn is_line(self) -> bool {
        matches!(self, Self::Line(_) | Self::Reply)
    }

    pub(crate) fn is_revision(self) -> bool {
        matches!(self, Self::Edit | Self::Retraction)
    }

    /// Whether the body begins with the key of a line: its *target*.
    pub(crate) fn has_target(self) -> bool {
        matches!(self, Self::Reply | Self::Edit | Self::Retraction | Self::Annotation(_) | Self::Hide)
    }
}

/// A message with a [target](KindRole::has_target), also one of another role than [`KindRole::Annotation`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Annotation<Text = String> {
    pub(crate) key: Key,
    pub(crate) author: AuthorId,
    pub(crate) seq: u64,
    pub(crate) to: Key,
    /// What follows the target in the body.
    pub(crate) text: Text,
}

/// Returns the kind of the message that holds a record of this kind.
pub(crate) fn record(kind: u16) -> u32 {
    FIRST_RECORD + u32::from(kind)
}

pub(crate) fn target(message: &Message) -> Option<Key> {
    let key = message.body().first_chunk::<KEY_LEN>()?;
    if KindRole::of(message.kind()).has_target() { Some(Key::from_bytes(key)) } else { None }
}

/// Checks a post, and returns the kind and body of its message.
pub(crate) fn encode(post: &Post) -> Result<(u32, Vec<u8>), RoomError> {
    let with_target = |to: &Key, rest: &[u8]| [&to.to_bytes(), rest].concat();
    Ok(match post {
        Post::Text { text } => (kind::TEXT, non_empty_bytes(text)?),
        Post::Nick { nick } => (kind::NICK, check_nick(nick)?.into()),
        Post::Action { text } => (kind::ACTION, non_empty_bytes(text)?),
        Post::Reply { to, text } => (kind::REPLY, with_target(to, &non_empty_bytes(text)?)),
        Post::Reaction { to, emoji } => (kind::REACTION, with_target(to, emoji.as_bytes())),
        // The room replaces this body by one that has the author's other emoji, too.
        Post::Emoji { to, emoji, .. } => (kind::REACTION, with_target(to, &non_empty_bytes(emoji)?)),
        Post::Topic { text } => (kind::TOPIC, text.as_bytes().into()),
        Post::Edit { to, text } => (kind::EDIT, with_target(to, &non_empty_bytes(text)?)),
        Post::Retraction { to } => (kind::RETRACTION, with_target(to, b"")),
        Post::Pin { to, pinned: true } => (PIN, with_target(to, PINNED.as_bytes())),
        Post::Pin { to, pinned: false } => (PIN, with_target(to, UNPINNED.as_bytes())),
        Post::Hide { to, hidden: true } => (HIDE, with_target(to, HIDDEN.as_bytes())),
        Post::Hide { to, hidden: false } => (HIDE, with_target(to, SHOWN.as_bytes())),
        Post::Record { kind, body } => (record(*kind), body.clone()),
    })
}

/// Returns the bytes of a text that must not be empty.
pub(crate) fn non_empty_bytes(text: &str) -> Result<Vec<u8>, RoomError> {
    if text.is_empty() { Err(RoomError::Empty) } else { Ok(text.as_bytes().to_vec()) }
}

/// Reads the body of a line, and what it quotes. An erased line has no text, and counts as deleted unless it has an edit.
pub(crate) fn decode(kind: u32, key: Key, author: AuthorId, body: &[u8]) -> (Body, Option<Quote>) {
    let decoded = match KindRole::of(kind) {
        KindRole::Line(_) if body.is_empty() => Some((Body::Deleted { action: kind == kind::ACTION }, None)),
        KindRole::Line(read) => read(key, author, body).map(|body| (body, None)),
        KindRole::Reply => reply(body),
        _ => None,
    };
    decoded.unwrap_or((Body::Unknown { bytes: body.len() }, None))
}

fn reply(body: &[u8]) -> Option<(Body, Option<Quote>)> {
    let (target, rest) = body.split_first_chunk::<KEY_LEN>()?;
    let quote = Quote { key: Key::from_bytes(target), line: None };
    let body = if rest.is_empty() { Body::Deleted { action: false } } else { Body::Text(text(rest)?) };
    Some((body, Some(quote)))
}

fn text(body: &[u8]) -> Option<String> {
    str::from_utf8(body).ok().map(str::to_owned)
}

fn file(key: Key, author: AuthorId, body: &[u8]) -> Option<Body> {
    let file = SharedFile::new(key, author, Manifest::read(body)?);
    Some(Body::File(
        FileStatus { file, state: FileState::Remote, earlier: None, relay: None, is_only_here: false }.into(),
    ))
}

pub(crate) fn fold_revision(line: &mut Line, Revision { key, text, deleted, .. }: &Revision) {
    line.revision = Some(*key);
    line.edited = !deleted;
    if *deleted {
        line.body = Body::Deleted { action: line.body.is_action() };
        return;
    }
    match &mut line.body {
        Body::Action(old) => old.clone_from(text),
        body @ Body::Deleted { action: true } => *body = Body::Action(text.clone()),
        Body::File(status) => status.file.caption.clone_from(text),
        body => *body = Body::Text(text.clone()),
    }
    line.bot = line.body.bot();
}

/// Returns each author's last reaction. An empty one withdraws the earlier ones, and is left out. `all` must ascend by key.
pub(crate) fn current_reactions(all: &[Annotation]) -> impl Iterator<Item = &Annotation> {
    let last: BTreeMap<AuthorId, Key> = all.iter().map(|reaction| (reaction.author, reaction.key)).collect();
    all.iter().filter(move |reaction| last.get(&reaction.author) == Some(&reaction.key) && !reaction.text.is_empty())
}

/// The last pin holds, whoever its author is.
fn fold_pins(line: &mut Line, all: &[Annotation]) {
    line.pinned = all.last().is_some_and(|pin| pin.text == PINNED) && !line.body.is_deleted();
}

fn fold_reactions(line: &mut Line, all: &[Annotation]) {
    if line.body.is_deleted() {
        return;
    }
    for Annotation { author, text, .. } in current_reactions(all) {
        match line.reactions.iter_mut().find(|same| same.emoji == *text) {
            Some(same) => same.authors.push(*author),
            None => line.reactions.push(Reactions { emoji: text.clone(), authors: vec![*author] }),
        }
    }
}
