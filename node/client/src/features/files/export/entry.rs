//! One line of an export, as HTML and as JSON.

use std::collections::BTreeMap;

use distchat_node::{AuthorId, Body, BotName, ByteSize, Key, Line, MessageId, Quote, Reactions, RoomName, SharedFile};
use serde::Serialize;
use serde_json::{Value, json};

use super::html::{self, escaped};
use crate::base::clock::{self, Clock};
use crate::base::escape;

/// How many digits of a file's id stand before its name. Together they fit into the 255 bytes that file systems allow.
const FILE_ID_DIGITS: usize = 12;
const QUOTED_CHARS: usize = 160;
const IMAGE_EXTENSIONS: [&str; 5] = [".png", ".jpg", ".jpeg", ".gif", ".webp"];
/// How many colours the style sheet has for names.
const COLOURS: u8 = 8;

/// The current names of a room's authors.
pub(super) type Names = BTreeMap<AuthorId, String>;

pub(super) struct Entry {
    pub(super) line: Line,
    /// Why the line's file is not in the export.
    pub(super) file_problem: Option<String>,
}

#[derive(Serialize)]
struct EntryObject<'a> {
    room: &'a RoomName,
    id: MessageId,
    author: AuthorId,
    nick: &'a str,
    time: String,
    text: &'a str,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    action: bool,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    edited: bool,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pinned: bool,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    future: bool,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    after_removal: bool,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    retired: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    bot: Option<&'a BotName>,
    #[serde(skip_serializing_if = "Option::is_none")]
    reply_to: Option<MessageId>,
    #[serde(skip_serializing_if = "Option::is_none")]
    thread: Option<MessageId>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    reactions: Vec<Value>,
    #[serde(skip_serializing_if = "Option::is_none")]
    file: Option<Value>,
}

/// Returns the path of a file below its room's folder. The library has made the sender's name for it harmless.
pub(super) fn file_path(file: &SharedFile) -> String {
    let mut id = file.key.id.to_string();
    id.truncate(FILE_ID_DIGITS);
    format!("files/{id}-{}", file.name)
}

/// Returns the path of a thread's page below its room's folder.
pub(super) fn thread_path(first_line: Key) -> String {
    format!("threads/{}.html", first_line.id)
}

impl Entry {
    /// Returns the first line of the thread that this line begins or belongs to.
    pub(super) fn thread(&self) -> Option<Key> {
        if self.line.replies > 0 { Some(self.line.key) } else { self.line.thread }
    }

    pub(super) fn json(&self, room: &RoomName, names: &Names) -> serde_json::Result<String> {
        let line = &self.line;
        let groups = line.split_reactions();
        let reactions = groups.iter().map(
            |reactions| json!({"emoji": reactions.emoji, "authors": reactions.authors, "nicks": nicks(reactions, names)}),
        );
        let object = EntryObject {
            room,
            id: line.key.id,
            author: line.author,
            nick: &line.nick,
            time: clock::rfc3339(line.key.time.millis()),
            text: line.text(),
            action: line.body.is_action(),
            edited: line.edited,
            pinned: line.pinned,
            future: line.future,
            after_removal: line.after_removal,
            retired: line.retired,
            bot: line.bot.as_ref(),
            reply_to: line.quote.as_ref().map(|quote| quote.key.id),
            thread: line.thread.map(|first| first.id),
            reactions: reactions.collect(),
            file: line.body.file().map(|status| self.file_json(&status.file)),
        };
        serde_json::to_string(&object).map(escape::json)
    }

    fn file_json(&self, file: &SharedFile) -> Value {
        let path = self.file_problem.is_none().then(|| file_path(file));
        json!({"name": file.name, "size": file.size, "path": path, "problem": self.file_problem})
    }

    /// `link_to` returns the address of a line on its room's pages. The HTML is also used on a thread's page, whose
    /// folder is as deep, so the relative links hold.
    pub(super) fn html(&self, names: &Names, link_to: impl Fn(Key) -> String) -> String {
        let line = &self.line;
        let millis = line.key.time.millis();
        let mut article = format!(
            r#"<article id="{}"><header>{} <a href="{}"><time datetime="{}">{}</time></a>{}</header>"#,
            line.key.id,
            author(line),
            link_to(line.key),
            clock::rfc3339(millis),
            Clock::local().date_time(millis),
            marks(line),
        );
        if let Some(quote) = &line.quote {
            article += &quote_html(quote, &link_to(quote.key));
        }
        match &line.body {
            Body::File(status) => {
                article += &self.file_html(&status.file);
                article += &html::formatted(line.text());
            }
            Body::Action(text) => article += &format!(r#"<div class="action">{}</div>"#, html::formatted(text)),
            _ => article += &html::formatted(&line.display_text()),
        }
        for reactions in &line.split_reactions() {
            let emoji = escaped(&reactions.emoji);
            let people = escaped(&nicks(reactions, names).join(", "));
            article += &format!(r#"<span class="reaction"><bdi>{emoji}</bdi> <bdi>{people}</bdi></span> "#);
        }
        if let Some(first) = self.thread() {
            article += &format!(r#"<a class="to-thread" href="../{}">Show the thread</a>"#, thread_path(first));
        }
        article + "</article>\n"
    }

    fn file_html(&self, file: &SharedFile) -> String {
        let label = format!("<bdi>{}</bdi> <small>{}</small>", escaped(&file.name), ByteSize(file.size));
        if let Some(problem) = &self.file_problem {
            return format!(r#"<p class="file">{label} <small>Not in this export: {}.</small></p>"#, escaped(problem));
        }
        let address = html::address(&file_path(file));
        let lower_name = file.name.to_lowercase();
        let is_image = IMAGE_EXTENSIONS.into_iter().any(|extension| lower_name.ends_with(extension));
        let image = if is_image { format!(r#"<img src="../{address}" alt="" loading="lazy">"#) } else { String::new() };
        format!(r#"<a class="file" href="../{address}" download>{image}{label}</a>"#)
    }
}

fn nicks(reactions: &Reactions, names: &Names) -> Vec<String> {
    reactions.authors.iter().map(|author| names.get(author).cloned().unwrap_or_else(|| author.short())).collect()
}

fn author(line: &Line) -> String {
    let [first_byte, ..] = line.author.0;
    let mut name = format!(r#"<bdi class="name c{}">{}</bdi>"#, first_byte % COLOURS, escaped(&line.nick));
    if line.nick_shared {
        name += &format!(" <small>{}</small>", line.author.short());
    }
    if let Some(bot) = &line.bot {
        name += &format!(r#" <span class="mark">bot <bdi>{}</bdi></span>"#, escaped(&bot.to_string()));
    }
    name
}

fn marks(line: &Line) -> String {
    let all = [
        (line.edited, "edited"),
        (line.pinned, "pinned"),
        (line.future, "dated in the future"),
        (line.after_removal, "may be from after they left the team"),
        (line.retired, "from a key that was replaced"),
    ];
    let mut marks = String::new();
    for (applies, mark) in all {
        if applies {
            marks += &format!(r#" <span class="mark">{mark}</span>"#);
        }
    }
    marks
}

fn quote_html(quote: &Quote, address: &str) -> String {
    let Some(quoted) = &quote.line else {
        return r#"<p class="quote">A reply to a message that is not in this export</p>"#.to_owned();
    };
    let start = escape::visible_start(&quoted.display_text().replace('\n', " "), QUOTED_CHARS);
    format!(r#"<a class="quote" href="{address}">{} <bdi>{}</bdi></a>"#, author(quoted), escaped(&start))
}
