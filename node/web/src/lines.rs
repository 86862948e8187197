//! The lines of a transcript as the page shows them. Raw messages never reach a browser: they contain the room's id.

use data_encoding::HEXLOWER;
use distchat_client::base::escape::{visible, visible_start};
use distchat_client::base::markup::{self, Block};
use distchat_client::features::devices::old_key;
use distchat_client::features::files::deposit::words;
use distchat_client::features::files::report::awaited_sender;
use distchat_client::features::search::{Results, matches, page as search_page};
use distchat_client::features::team;
use distchat_client::rpc::{Problem, operations};
use distchat_node::{
    AuthorId, Code, Concern, Delivery, FileError, FileState, FileStatus, Key, Mention, Page, Reactions, RoomName,
};
use serde::{Deserialize, Serialize};

use super::access::Audience;
use super::calls::Caller;
use super::guests::MAX_UPLOAD;

/// How many lines are loaded at once.
pub(super) const LOAD_SIZE: usize = 100;
/// How many matches are marked in a search result. The page shows only a part of its text anyway.
const MAX_MATCHES: usize = 32;
/// The lengths to which a reaction and a quote are cut.
const REACTION_LENGTH: usize = 12;
const QUOTE_LENGTH: usize = 200;

/// A key in hex, which sorts like the key. JavaScript's numbers cannot hold its time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub(super) struct HexKey(pub(super) Key);

impl From<HexKey> for String {
    fn from(HexKey(key): HexKey) -> Self {
        HEXLOWER.encode(&key.to_bytes())
    }
}

impl TryFrom<String> for HexKey {
    type Error = &'static str;

    fn try_from(hex: String) -> Result<Self, Self::Error> {
        let bytes = HEXLOWER.decode(hex.as_bytes()).ok().and_then(|bytes| bytes.try_into().ok());
        bytes.map(|bytes| Self(Key::from_bytes(&bytes))).ok_or("a key has 80 hex digits")
    }
}

/// Makes visible what could reorder or hide text. Line breaks and tabs stay.
pub(super) fn escaped(text: &str) -> String {
    let mut escaped = String::new();
    for part in text.split_inclusive(['\n', '\t']) {
        let content = part.strip_suffix(['\n', '\t']).unwrap_or(part);
        let separator = part.get(content.len()..).unwrap_or_default();
        escaped.push_str(&visible(content));
        escaped.push_str(separator);
    }
    escaped
}

/// What a search result and a whole line have in common.
#[derive(Serialize)]
pub(super) struct Excerpt {
    pub(super) key: HexKey,
    author: AuthorId,
    nick: String,
    /// Whether the nick may be mistaken for another author's.
    ambiguous: bool,
    time: u64,
    text: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    bot: Option<Bot>,
}

#[derive(Serialize)]
struct Bot {
    name: String,
    /// The text without the bot's prefix.
    text: String,
}

impl Bot {
    fn of(line: &distchat_node::Line, text: impl FnOnce() -> String) -> Option<Self> {
        line.bot.as_ref().map(|name| Self { name: escaped(name.as_str()), text: text() })
    }
}

/// A [`distchat_node::Line`], escaped.
#[derive(Serialize)]
pub(super) struct Line {
    #[serde(flatten)]
    pub(super) excerpt: Excerpt,
    /// The formatting of the text, or of a file's caption. Plain text has none.
    #[serde(skip_serializing_if = "Option::is_none")]
    markup: Option<Vec<Block>>,
    action: bool,
    deleted: bool,
    /// The name of the admin who has hidden it. It is then `deleted`, too.
    #[serde(skip_serializing_if = "Option::is_none")]
    hidden_by: Option<String>,
    edited: bool,
    pinned: bool,
    /// Whether the author has retired their key, and the line may be newer than that. A thief may have written it.
    retired: bool,
    /// Whether it was written in the `earlier` room after the move, so that removed members may read it.
    exposed: bool,
    /// Whether it may have been written after its author left or was removed.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    after_removal: bool,
    /// The room in which it was written, if the user has moved on from that.
    earlier: Option<RoomName>,
    muted: bool,
    /// How many seconds late it has arrived.
    delay: Option<u64>,
    /// Whether it has landed among the lines that were read. Only then is its delay shown.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    among_read: bool,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    mentions: Vec<Mention>,
    #[serde(skip_serializing_if = "Option::is_none")]
    concern: Option<Concern>,
    #[serde(skip_serializing_if = "Option::is_none")]
    thread: Option<HexKey>,
    #[serde(skip_serializing_if = "Option::is_none")]
    replies: Option<u32>,
    /// Whether it is a reply that is shown only in its thread.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    folded: bool,
    /// Whether it is a file that a reply shows in its thread, so that the room does not.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    attached: bool,
    reply: Option<Quote>,
    file: Option<File>,
    reactions: Vec<Reactions>,
    pub(super) delivery: Option<Delivery>,
    /// Whether all further changes are pushed. Otherwise the page has to `refresh` it.
    settled: bool,
}

/// The line that a reply answers. Nick and text are missing if that line is not here, or is muted.
#[derive(Serialize)]
struct Quote {
    key: HexKey,
    author: Option<AuthorId>,
    nick: Option<String>,
    text: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    bot: Option<Bot>,
}

#[derive(Serialize)]
struct File {
    /// That of its line, unless it was shared in a thread.
    key: HexKey,
    name: String,
    size: u64,
    r#type: String,
    caption: String,
    status: FileState,
    /// Whom the download waits for, in words.
    #[serde(skip_serializing_if = "Option::is_none")]
    awaited: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    relay: Option<RelayNote>,
}

/// Whether the relay has one of the owner's files.
#[derive(Serialize)]
struct RelayNote {
    text: String,
    needs_sender: bool,
}

impl Excerpt {
    fn new(line: &distchat_node::Line) -> Self {
        let distchat_node::Line { key, author, nick_shared: ambiguous, .. } = *line;
        let text = if line.body.is_deleted() { String::new() } else { escaped(&line.body.to_string()) };
        let bot = Bot::of(line, || escaped(line.text()));
        Self { key: HexKey(key), author, nick: escaped(&line.nick), ambiguous, time: key.time.millis(), text, bot }
    }
}

impl Quote {
    fn new(quote: &distchat_node::Quote, audience: Audience) -> Self {
        let key = HexKey(quote.key);
        let author = quote.line.as_ref().map(|line| line.author);
        let start = |text: &str| visible_start(text.lines().next().unwrap_or_default(), QUOTE_LENGTH);
        match &quote.line {
            Some(line) if !is_muted(line, audience) => Self {
                key,
                author,
                nick: Some(escaped(&line.nick)),
                text: Some(start(&quoted_text(line))),
                bot: Bot::of(line, || start(&line.display_text())),
            },
            _ => Self { key, author, nick: None, text: None, bot: None },
        }
    }
}

/// Only `display_text` says that an admin has hidden a line. It is not used otherwise, because it drops a bot's prefix.
fn quoted_text(line: &distchat_node::Line) -> String {
    if line.hidden_by.is_some() { line.display_text().into_owned() } else { line.body.to_string() }
}

impl File {
    fn of(line: &distchat_node::Line, audience: Audience) -> Option<Self> {
        let status = line.body.file()?;
        let FileStatus { file, state, .. } = status;
        let is_owner = audience == Audience::Owner;
        let phrase = if is_owner { words::note(status) } else { None };
        Some(Self {
            key: HexKey(file.key),
            name: escaped(&file.name),
            size: file.size,
            r#type: file.media_type.clone(),
            caption: escaped(&file.caption),
            status: state.clone(),
            awaited: if is_owner { awaited_sender(line) } else { None },
            relay: phrase.map(|phrase| RelayNote { text: escaped(&phrase), needs_sender: words::needs_sender(status) }),
        })
    }
}

fn is_muted(line: &distchat_node::Line, audience: Audience) -> bool {
    line.muted && audience == Audience::Owner
}

impl Line {
    /// A guest is not told whom the host has muted, what concerns the host, nor who has the host's lines.
    pub(super) fn new(line: &distchat_node::Line, audience: Audience) -> Self {
        let with_attachment = line.with_attachment();
        let line = with_attachment.as_ref().unwrap_or(line);
        let mut reactions = line.split_reactions();
        for group in &mut reactions {
            group.emoji = visible_start(&group.emoji, REACTION_LENGTH);
        }
        let mut mentions = line.mentions.clone();
        for mention in &mut mentions {
            mention.text = escaped(&mention.text);
        }

        let is_owner = audience == Audience::Owner;
        // A guest is told no delivery, so only a file can still change without a push.
        let is_file_settled = line.body.file().is_none_or(|status| status.state == FileState::Held);
        Self {
            excerpt: Excerpt::new(line),
            markup: markup::parse(&escaped(line.text())),
            action: line.body.is_action(),
            deleted: line.body.is_deleted(),
            hidden_by: line.hidden_by.as_ref().map(|admin| escaped(&team::report::name(admin))),
            edited: line.edited,
            pinned: line.pinned,
            retired: line.retired,
            exposed: line.exposed,
            after_removal: line.after_removal,
            earlier: line.earlier.clone(),
            muted: is_muted(line, audience),
            delay: line.delay.map(|delay| delay.as_secs()),
            among_read: line.among_read,
            mentions,
            concern: if is_owner { line.concern } else { None },
            thread: line.thread.map(HexKey),
            replies: if line.replies > 0 { Some(line.replies) } else { None },
            folded: line.folded,
            attached: line.attached_to.is_some(),
            reply: line.quote.as_ref().map(|quote| Quote::new(quote, audience)),
            file: File::of(line, audience),
            reactions,
            delivery: if is_owner { words::shown_delivery(line) } else { None },
            settled: if is_owner { line.is_settled() } else { is_file_settled },
        }
    }
}

#[derive(Serialize)]
pub(super) struct Lines {
    pub(super) lines: Vec<Line>,
    pub(super) more: bool,
}

/// A [`distchat_node::FoldedPage`], escaped.
#[derive(Serialize)]
pub(super) struct FoldedLines {
    lines: Vec<Line>,
    roots: Vec<Line>,
    more: bool,
}

#[derive(Serialize)]
pub(super) struct Found {
    pub(super) hits: Vec<Hit>,
    /// Whether messages are still being indexed, so that hits may be missing.
    pub(super) indexing: bool,
    more: bool,
    /// A notice that the messages of the owner's old key were not searched. Guests do not get it.
    elsewhere: Option<String>,
}

impl Found {
    pub(super) fn new(words: &str, Results { found, more }: Results) -> Self {
        let hits = found.hits.into_iter().map(|hit| Hit::new(&hit.room, &hit.message).with_matches(words));
        Self { hits: hits.collect(), indexing: found.indexing.is_some(), more, elsewhere: None }
    }
}

#[derive(Serialize)]
pub(super) struct Hit {
    room: RoomName,
    line: Excerpt,
    /// Where the words of a search begin and end in the text, or in the bot's, in UTF-16 units as in JavaScript.
    matches: Vec<(usize, usize)>,
}

impl Hit {
    pub(super) fn new(room: &RoomName, line: &distchat_node::Line) -> Self {
        Self { room: room.clone(), line: Excerpt::new(line), matches: Vec::new() }
    }

    fn with_matches(self, words: &str) -> Self {
        let text = match &self.line.bot {
            Some(bot) => &bot.text,
            None => &self.line.text,
        };
        let utf16_offset = |bytes| text.get(..bytes).unwrap_or_default().encode_utf16().count();
        let ranges = matches(words, text).into_iter().take(MAX_MATCHES);
        let matches = ranges.map(|range| (utf16_offset(range.start), utf16_offset(range.end)));
        Self { matches: matches.collect(), ..self }
    }
}

impl Caller {
    fn page_at(&self, room: &RoomName, before: Option<Key>, after: Option<Key>) -> Page {
        // Lines after the time `horizon` are dated in the future, and must not fill the newest page.
        let horizon = self.web.node.room_info(room).map(|info| Key::last_of(info.horizon));
        match (after, before.or(horizon)) {
            (Some(after), _) => Page::After(after, LOAD_SIZE),
            (None, Some(before)) => Page::Before(before, LOAD_SIZE),
            (None, None) => Page::Newest(LOAD_SIZE),
        }
    }

    pub(super) async fn read_lines(&self, room: &RoomName, page: Page) -> Result<Vec<Line>, Problem> {
        let lines = self.web.room(room).lines(page).await?;
        Ok(self.lines_for_page(&lines))
    }

    /// Converts lines for this caller's page, and leaves out those that are dated in the future.
    pub(super) fn lines_for_page(&self, lines: &[distchat_node::Line]) -> Vec<Line> {
        lines.iter().filter(|line| !line.future).map(|line| Line::new(line, self.user.audience())).collect()
    }
}

operations! {
    impl Caller, without stubs;

    /// Returns the newest lines, or those before or after a key.
    #[operation("lines", Read, page = Guests)]
    fn lines(&self, room: RoomName, before: Option<Key>, after: Option<Key>) -> Lines {
        let page = self.page_at(&room, before, after);
        let lines = self.read_lines(&room, page).await?;
        Ok(Lines { more: lines.len() == LOAD_SIZE, lines })
    }

    /// Like `lines`, but of a folded thread only its newest reply.
    #[operation("folded-lines", Read, page = Guests)]
    fn folded_lines(&self, room: RoomName, before: Option<Key>, after: Option<Key>) -> FoldedLines {
        let page = self.page_at(&room, before, after);
        let folded = self.web.room(&room).folded_lines(page).await?;
        let reaches_future = folded.lines.iter().any(|line| line.future);
        let lines = self.lines_for_page(&folded.lines);
        let roots = self.lines_for_page(&folded.roots);
        Ok(FoldedLines { lines, roots, more: folded.more && !reaches_future })
    }

    /// Returns these lines as they are now.
    #[operation("refresh", Read, page = Guests)]
    fn refresh(&self, room: RoomName, keys: Vec<HexKey>) -> Vec<Line> {
        let keys = keys.iter().take(LOAD_SIZE).map(|HexKey(key)| *key).collect();
        self.read_lines(&room, Page::These(keys)).await
    }

    /// Asks the node to fetch a file, within a guest's limit.
    #[operation("fetch", Idempotent, page = Guests)]
    fn fetch(&self, room: RoomName, key: Key) {
        let room = self.web.room(&room);
        let mut files = room.files_among(vec![key]).await?;
        let size = files.pop().ok_or(FileError::Unknown)?.file.size;
        if self.user.guest().is_some() && size > MAX_UPLOAD {
            return Err(Problem::new(Code::FileTooLarge, "this file is too large for guests to get: ask the host to get it first"));
        }
        room.fetch_file(key).await
    }

    #[operation("search", Read, page = Owner)]
    fn search(&self, words: String, #[serde(default)] current: Option<RoomName>, before: Option<Key>) -> Found {
        let results = search_page(&self.web.node, current.as_ref(), &words, before).await?;
        let elsewhere = old_key::messages_hint(&self.web.node).await;
        Ok(Found { elsewhere, ..Found::new(&words, results) })
    }
}
