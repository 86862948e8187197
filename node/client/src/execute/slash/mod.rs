//! Parses the lines that a user types.

pub mod room_name;

use std::borrow::Cow;

use distchat_node::{Code, Lifetime, LinkCode, NotifyLevel, Page, Post, RoomName, Trust};

use crate::base::{address, emoji};
use crate::features::private::invitees::Invitees;
use crate::features::private::moving::Moving;
use crate::features::private::via::{self, RelaySource, Via};
use crate::features::private::{PrivateAction, secret};
use crate::features::{devices, files, homes};
use crate::model::command::{Command, HISTORY, KEY_CHOSEN_LATER};
use crate::rpc::Problem;

/// The most messages that `/history` shows: they are all held in memory.
const MAX_HISTORY: usize = 1_000_000;

/// A command: how it is typed, what it does, and how its argument is parsed.
pub struct Slash {
    pub usage: &'static str,
    pub help: &'static str,
    parse: Parser,
}

type Parser = fn(Argument<'_>) -> Result<Command, String>;

const fn slash(usage: &'static str, help: &'static str, parse: Parser) -> Slash {
    Slash { usage, help, parse }
}

/// All commands, for parsing, help and completion.
pub const COMMANDS: &[Slash] = &[
    slash("/join ROOM", "open a room, or switch to it if it is open", |arg| join(arg.required("the name of a room")?)),
    slash("/leave [ROOM]", "leave a room; its history is kept", |arg| {
        arg.optional().map(room).transpose().map(Command::Leave)
    }),
    slash("/me ACTION", "say what you do: `/me waves` shows `* ana waves`", |arg| {
        Ok(Command::Post(Post::Action { text: arg.required("an action")?.into() }))
    }),
    slash("/reply TEXT", "reply to the selected message, or the latest by others", |arg| {
        Ok(Command::Post(Post::Reply { to: KEY_CHOSEN_LATER, text: arg.required("a text")?.into() }))
    }),
    slash("/react EMOJI", "react to a message; without EMOJI, undo the reaction", |arg| {
        Ok(Command::Post(Post::Reaction { to: KEY_CHOSEN_LATER, emoji: emoji::expand(arg.text) }))
    }),
    slash("/edit TEXT", "change the selected message, or your latest", |arg| {
        Ok(Command::Post(Post::Edit { to: KEY_CHOSEN_LATER, text: arg.text.into() }))
    }),
    slash("/delete", "delete the selected message, or your latest", |arg| {
        arg.none(Command::Post(Post::Retraction { to: KEY_CHOSEN_LATER }))
    }),
    slash("/pin", "pin the selected message, or the latest, for everybody", |arg| {
        arg.none(Command::Post(Post::Pin { to: KEY_CHOSEN_LATER, pinned: true }))
    }),
    slash("/unpin", "unpin the selected message, or the latest pinned one", |arg| {
        arg.none(Command::Post(Post::Pin { to: KEY_CHOSEN_LATER, pinned: false }))
    }),
    slash("/pins", "list the pinned messages of the room", |arg| arg.none(Command::Lines(Page::Pinned))),
    slash("/thread [ID]", "show the thread of the selected message, or the latest", |arg| {
        arg.id().map(Command::Thread)
    }),
    slash("/inbox [read]", "list what concerns you in all rooms; or mark it read", |arg| match arg.text {
        "" => Ok(Command::Inbox),
        "read" => Ok(Command::ReadInbox),
        other => Err(format!("`{other}` is not `read`")),
    }),
    slash("/unread [ID]", "mark as unread from the selected or latest message", |arg| arg.id().map(Command::Unread)),
    slash("/notify [LEVEL]", "what notifies you in this room: all, mentions or none", |arg| {
        Ok(Command::Notify(match &*arg.text.to_ascii_lowercase() {
            "" => None,
            "all" => Some(NotifyLevel::All),
            "mentions" => Some(NotifyLevel::Mentions),
            "none" => Some(NotifyLevel::None),
            _ => return Err(format!("`{}` is not all, mentions or none", arg.text)),
        }))
    }),
    slash("/msg WHO [TEXT]", "write to one person, to several (bo,cy), or to `me`", |arg| {
        let (who, text) = split_addressee(arg.required("a name or a key")?);
        let to = RoomName::direct(who).map_err(|error| error.to_string())?;
        let text = text.trim_start().to_owned();
        if text.is_empty() {
            return Ok(Command::Join(to));
        }
        Ok(Command::Private(PrivateAction::Message { to, is_marked: who.starts_with('@'), text }))
    }),
    slash("/share PATH", "share files or a folder; a caption may follow", |arg| {
        Ok(Command::File(files::FileAction::Share { text: arg.required("a path")?.into(), thread: None }))
    }),
    slash("/get [NAME]", "save files: these, --all, the selected or newest", |arg| {
        Ok(Command::File(files::FileAction::Get(arg.optional().map(Into::into))))
    }),
    slash("/cancel [NAME]", "stop a download, or all transfers in this room", |arg| {
        Ok(Command::File(files::FileAction::Cancel(arg.optional().map(Into::into))))
    }),
    slash("/files", "list the files of the room", |arg| arg.none(Command::File(files::FileAction::List))),
    slash("/topic [TEXT]", "show or set the room's topic; `/topic -` removes it", |arg| match arg.text {
        "" => Ok(Command::Topic),
        "-" => Ok(Command::Post(Post::Topic { text: String::new() })),
        text => Ok(Command::Post(Post::Topic { text: text.into() })),
    }),
    slash("/search WORDS", "find messages; narrow by in: from: since: until:", |arg| {
        Ok(Command::Search(arg.required("words")?.into()))
    }),
    slash("/who", "list the members of the room, online or not", |arg| arg.none(Command::Who)),
    slash("/mute [WHO]", "mute a member, by name or key; or list who is muted", |arg| {
        Ok(Command::Mute(arg.optional().map(Into::into)))
    }),
    slash("/unmute WHO", "show a muted member's messages again", |arg| {
        Ok(Command::Unmute(arg.required("a name or a key")?.into()))
    }),
    slash("/team [COMMAND]", "list teams; or create, room, invite, remove, members", |arg| team_command(arg.text)),
    slash("/private LABEL", "make a private room; add --keep 7d, --via ADDRESS", |arg| {
        create_private(arg.required("a label")?)
    }),
    slash("/invite [WHO...]", "invite to this private room, or show the invitation", |arg| {
        Ok(Command::Private(PrivateAction::Invite(arg.optional().map(|text| Invitees::Typed(text.into())))))
    }),
    slash("/accept [WHO]", "accept an invitation or a request; or paste one", |arg| {
        Ok(Command::Private(PrivateAction::Accept(arg.optional().map(|text| text.to_owned().into()))))
    }),
    slash("/decline [WHO]", "decline an invitation; its room's label may follow", |arg| {
        Ok(Command::Private(PrivateAction::Decline(arg.optional().map(|text| text.to_owned().into()))))
    }),
    slash("/remove WHO", "remove somebody: shows who stays; add `yes` to do it", |arg| {
        let mut who: Vec<String> = arg.required("a name or a key")?.split_whitespace().map(Into::into).collect();
        let yes = who.len() > 1 && who.last().is_some_and(|last| last == "yes");
        if yes {
            who.pop();
        }
        Ok(Command::Private(PrivateAction::Remove { who, yes }))
    }),
    slash("/move LABEL", "move to a new private room; add with or without WHO", |arg| {
        move_on(arg.required("a label")?)
    }),
    slash("/via [ADDRESS]", "show or set this private room's relay; or yes, no, off", |arg| {
        let (first, rest) = arg.text.split_once(char::is_whitespace).unwrap_or((arg.text, ""));
        let (named, text) = if first.starts_with("p/") { (Some(room(first)?), rest) } else { (None, arg.text) };
        Ok(Command::Private(PrivateAction::Via(named, Via::parse(text)?)))
    }),
    slash("/dismiss", "stay in this room, though others moved to a new one", |arg| {
        arg.none(Command::Private(PrivateAction::Dismiss))
    }),
    slash("/here [new|list|drop]", "trust this network, or open a new room for it", |arg| {
        if arg.text.eq_ignore_ascii_case("new") {
            return Ok(Command::NewRoomHere);
        }
        homes::HomeAction::parse(arg.text).map(Command::Home)
    }),
    slash("/admit WHO", "let in somebody who is waiting for your approval", |arg| {
        Ok(Command::Home(homes::HomeAction::Admit(arg.required("a name or a key")?.into())))
    }),
    slash("/contacts", "list your contacts, requests and invitations", |arg| {
        arg.none(Command::Private(PrivateAction::Contacts))
    }),
    slash("/verify WHO", "show a code to compare in person; then add yes or no", |arg| {
        let (who, trust) = match arg.required("a name or a key")?.rsplit_once(' ') {
            Some((who, "yes")) => (who, Some(Trust::Verified)),
            Some((who, "no")) => (who, Some(Trust::Mismatch)),
            _ => (arg.text, None),
        };
        Ok(Command::Private(PrivateAction::Verify(who.into(), trust)))
    }),
    slash("/rebind NAME KEY", "use the new key of somebody who reinstalled", |arg| {
        let (name, key) = arg.required("a name")?.rsplit_once(char::is_whitespace).ok_or("the new key is missing")?;
        Ok(Command::Private(PrivateAction::Rebind { name: name.trim().into(), key: key.into() }))
    }),
    slash("/block WHO", "refuse somebody's direct messages", |arg| {
        Ok(Command::Private(PrivateAction::Block(arg.required("a name or a key")?.into())))
    }),
    slash("/unblock WHO", "allow somebody's direct messages again", |arg| {
        Ok(Command::Private(PrivateAction::Unblock(arg.required("a name or a key")?.into())))
    }),
    slash("/devices", "list your devices, and copies of this profile", |arg| {
        devices::DeviceAction::parse(arg.text).map(Command::Device)
    }),
    slash("/link [yes|no]", "link another device of yours; then answer yes or no", |arg| {
        devices::DeviceAction::parse_link(arg.text).map(Command::Device)
    }),
    slash("/retire", "what to do if a device is lost", |_| {
        let how = "To go ahead, stop everything that uses this profile, and run `distchat retire`.";
        Ok(Command::Explain(format!("{} {how}", devices::RETIRING.lines().next().unwrap_or_default())))
    }),
    slash("/rooms", "list the open rooms", |arg| arg.none(Command::Rooms)),
    slash("/list", "list your rooms, and those that others are in", |arg| arg.none(Command::Catalogue)),
    slash("/usage", "show what each room takes on disk, and who wrote it", |arg| arg.none(Command::Usage)),
    slash("/peers", "list the connected computers", |arg| arg.none(Command::Peers(None))),
    slash("/counters", "show network counters: received, dropped, refused", |arg| arg.none(Command::Counters)),
    slash("/connect ADDR", "connect to HOST or HOST:PORT, and remember it", |arg| {
        address::remote(arg.required("an address")?).map(Command::Connect)
    }),
    slash("/addresses", "list the remembered addresses", |arg| arg.none(Command::Addresses)),
    slash("/forget ADDR", "forget an address, and stop connecting to it", |arg| {
        let text = arg.required("an address")?;
        if text.starts_with("p/") || text.starts_with("dm/") || text.contains("--from") {
            return Err(
                "/forget takes an address; `distchat forget ROOM` in a shell deletes a room's messages".to_owned()
            );
        }
        address::remote(text).map(Command::ForgetAddress)
    }),
    slash("/history [N]", "show the newest N messages of the room (default: 50)", |arg| {
        let newest = arg.optional().map_or(Ok(HISTORY), str::parse);
        let newest = newest.map_err(|_| format!("`{}` is not a number of messages", arg.text))?;
        Ok(Command::Lines(Page::Newest(newest.min(MAX_HISTORY))))
    }),
    slash("/fingerprint", "show a code that matches if histories are the same", |arg| arg.none(Command::Fingerprint)),
    slash("/nick NAME", "change the name shown beside your messages", |arg| {
        Ok(Command::Nick(arg.required("a name")?.into()))
    }),
    slash("/typing [on|off]", "show or hide who is typing, including you", |arg| arg.on_or_off().map(Command::Typing)),
    slash("/offline", "disconnect from everybody, as an experiment", |arg| arg.none(Command::Offline(true))),
    slash("/online", "connect again after /offline", |arg| arg.none(Command::Offline(false))),
    slash("/trace [on|off]", "show how each message came: gossip or anti-entropy", |arg| {
        arg.on_or_off().map(Command::Trace)
    }),
    slash("/crash [ROOM]", "crash a room on purpose, to see it restart", |arg| {
        arg.optional().map(room).transpose().map(Command::Crash)
    }),
    slash("/restart [ROOM]", "restart a room that has failed", |arg| {
        arg.optional().map(room).transpose().map(Command::Restart)
    }),
    slash("/help [COMMAND]", "this list, or what one command does", |arg| {
        let Some(name) = arg.optional().map(|name| format!("/{}", name.trim_start_matches('/'))) else {
            return Ok(Command::Help);
        };
        let slash = Slash::named(&name).ok_or_else(|| format!("there is no command {name}"))?;
        Ok(Command::Explain(format!("{}: {}", slash.usage, slash.help)))
    }),
    slash("/quit", "leave the chat", |arg| arg.none(Command::Quit)),
];

/// The commands for finding faults. The help lists them, but the page does not suggest them.
const DIAGNOSTICS: &[&str] =
    &["/counters", "/crash", "/fingerprint", "/offline", "/online", "/peers", "/restart", "/trace"];

/// The names that people know from other chats.
const ALIASES: &[(&str, &str)] = &[
    ("/j", "/join"),
    ("/part", "/leave"),
    ("/close", "/leave"),
    ("/exit", "/quit"),
    ("/names", "/who"),
    ("/ignore", "/mute"),
    ("/query", "/msg"),
    ("/dm", "/msg"),
    ("/upload", "/share"),
    ("/save", "/get"),
    ("/?", "/help"),
];

/// Commands of IRC that have no equal here, each with what its user should know.
const EXPLAINED: &[(&str, &str)] = &[
    ("/whois", "/who lists the members with their keys, and /verify WHO shows a code that proves who somebody is"),
    (
        "/clear",
        "a chat always shows its room's history; /delete deletes a message of yours, and /leave closes the room",
    ),
];

impl Slash {
    /// Returns the command with this name, which begins with its slash.
    pub fn named(name: &str) -> Option<&'static Self> {
        let name = ALIASES.iter().find(|(alias, _)| alias.eq_ignore_ascii_case(name)).map_or(name, |(_, name)| name);
        COMMANDS.iter().find(|slash| slash.name().eq_ignore_ascii_case(name))
    }

    pub fn name(&self) -> &'static str {
        self.usage.split(' ').next().unwrap_or(self.usage)
    }

    pub fn is_suggested(&self) -> bool {
        !DIAGNOSTICS.contains(&self.name())
    }

    pub fn takes_room(&self) -> bool {
        self.usage.contains("ROOM")
    }
}

/// What follows a command's name.
struct Argument<'a> {
    name: &'a str,
    text: &'a str,
}

impl<'a> Argument<'a> {
    fn optional(&self) -> Option<&'a str> {
        Some(self.text).filter(|text| !text.is_empty())
    }

    fn required(&self, what: &str) -> Result<&'a str, String> {
        self.optional().ok_or_else(|| format!("{} needs {what}", self.name))
    }

    fn id(&self) -> Result<Option<String>, String> {
        match self.optional() {
            Some(id) if id.len() < 4 || !id.bytes().all(|digit| digit.is_ascii_hexdigit()) => {
                Err(format!("`{id}` is not 4 or more digits of a message's id"))
            }
            id => Ok(id.map(str::to_ascii_lowercase)),
        }
    }

    fn on_or_off(&self) -> Result<Option<bool>, String> {
        match &*self.text.to_ascii_lowercase() {
            "" => Ok(None),
            word @ ("on" | "off") => Ok(Some(word == "on")),
            _ => Err(format!("`{}` is neither on nor off", self.text)),
        }
    }

    /// Returns `command`, or fails if there is an argument.
    fn none(&self, command: Command) -> Result<Command, String> {
        if self.text.is_empty() { Ok(command) } else { Err(format!("{} takes no arguments", self.name)) }
    }
}

fn join(text: &str) -> Result<Command, String> {
    // `/join` also takes an invitation. A damaged one counts, too: `accept` says what is wrong with it.
    let is_to_team = matches!(via::invitation::to_team(text), Ok(Some(_)) | Err(_));
    let typed_room = || RoomName::parse_typed(text).map_err(|error| error.to_string());
    let is_invitation = is_to_team || via::invitation::names_relay(text) || typed_room()?.is_secret();
    if is_invitation {
        return Ok(Command::Private(PrivateAction::Accept(Some(text.to_owned().into()))));
    }
    Ok(Command::Join(typed_room()?))
}

fn create_private(text: &str) -> Result<Command, String> {
    let (rest, relay) = without_relay(text)?;
    let (label, lifetime) = label_and_lifetime(&rest)?;
    Ok(Command::Private(PrivateAction::Create(room(label)?, lifetime, relay)))
}

fn move_on(text: &str) -> Result<Command, String> {
    let moving = Moving::parse(text)?;
    Ok(Command::Private(PrivateAction::Move(moving)))
}

fn room(text: &str) -> Result<RoomName, String> {
    RoomName::parse_local(text).map_err(|error| error.to_string())
}

/// Splits a text into words, so that `--keep=7d` reads like `--keep 7d`.
fn option_words(text: &str) -> Vec<&str> {
    text.split(|c: char| c.is_whitespace() || c == '=').filter(|word| !word.is_empty()).collect()
}

/// Whether a word is this option, with or without hyphens. Phones turn two hyphens into a dash.
fn is_option(word: &str, name: &str) -> bool {
    word.trim_start_matches(['-', '–', '—']).eq_ignore_ascii_case(name)
}

/// Divides the argument of `/msg` after its first word. A list that is too long for one name is read like `bo, cy,di`.
fn split_addressee(argument: &str) -> (&str, &str) {
    let (who, text) = argument.split_once(char::is_whitespace).unwrap_or((argument, ""));
    match who.find(',') {
        Some(comma) if RoomName::direct(who).is_err() => argument.split_at(comma + 1),
        _ => (who, text),
    }
}

/// Takes `--via ADDRESS` out of a text.
fn without_relay(text: &str) -> Result<(String, Option<RelaySource>), String> {
    let mut words = option_words(text);
    let is_via = |word: &&str| is_option(word, "via");
    // A first word `via` without hyphens is the room's label.
    let begins_without_hyphen = text.starts_with(['v', 'V']);
    let is_label = |at: usize| at == 0 && begins_without_hyphen;
    let Some(at) = words.iter().rposition(is_via).filter(|at| !is_label(*at)) else {
        return Ok((text.to_owned(), None));
    };
    let typed_address = words.get(at + 1).ok_or("--via needs a relay's address")?;
    let relay = RelaySource::parse(typed_address)?;
    words.drain(at..=at + 1);
    Ok((words.join(" "), Some(relay)))
}

/// Reads `LABEL --keep TIME`, in either order.
fn label_and_lifetime(text: &str) -> Result<(&str, Option<Lifetime>), String> {
    let words = option_words(text);
    let is_keep = |word: &&str| is_option(word, "keep");
    let (label, time) = match &words[..] {
        [label, keep, time @ ..] if is_keep(keep) => (*label, time),
        [keep, time @ .., label] if is_keep(keep) && !time.is_empty() => (*label, time),
        // `--keep` lacks its time or the label. A bare `keep` is no error, because it may be the label.
        [keep, ..] if is_keep(keep) && !keep.eq_ignore_ascii_case("keep") => {
            return Err("--keep needs a time, and a label".to_owned());
        }
        _ => return Ok((text, None)),
    };
    Ok((label, Some(crate::base::units::lifetime(&time.join(" "))?)))
}

/// A typed line.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ParsedLine {
    /// An empty line.
    Nothing,
    /// A message to the current room.
    Text(String),
    /// A command.
    Command(Command),
    /// An invalid command, and what is wrong with it.
    Wrong(Problem),
}

impl ParsedLine {
    /// Returns what the line does, if anything.
    pub fn command(self) -> Result<Option<Command>, Problem> {
        match self {
            Self::Nothing => Ok(None),
            Self::Text(text) => Ok(Some(Command::Post(Post::text(text)))),
            Self::Command(command) => Ok(Some(command)),
            Self::Wrong(problem) => Err(problem),
        }
    }
}

/// Like [`read`], for the full-screen chat: `// comment` keeps both of its slashes, as does a text of several lines.
///
/// Line mode cannot make this exception, because there `// text` is how a script escapes `/ text`.
pub fn read_typed(line: String) -> ParsedLine {
    let is_comment = line.trim_start_matches('/').starts_with([' ', '\t', '!']);
    let may_be_code = is_comment || line.contains('\n');
    if line.starts_with("//") && may_be_code { ParsedLine::Text(line) } else { read(line) }
}

/// Parses a line. One that starts with a slash is a command, unless it looks like a path. Two slashes stand for one.
pub fn read(line: String) -> ParsedLine {
    let Some(rest) = line.strip_prefix('/') else {
        return if line.is_empty() { ParsedLine::Nothing } else { ParsedLine::Text(line) };
    };
    if rest.starts_with('/') {
        return ParsedLine::Text(rest.to_owned());
    }
    let rest = &*spaced(rest);
    let word = rest.split(char::is_whitespace).next().unwrap_or_default();
    let is_path = word.contains(|c: char| !c.is_ascii_alphabetic() && c != '?');
    let is_slash_before_text = word.is_empty() && !rest.trim().is_empty();
    if is_path || is_slash_before_text {
        return ParsedLine::Text(line);
    }
    match parse(rest) {
        Ok(command) => ParsedLine::Command(command),
        Err(problem) => ParsedLine::Wrong(problem),
    }
}

/// Puts back the space that `joinp/team` lacks. Without it, the line would pass for a path.
pub(crate) fn spaced(command: &str) -> Cow<'_, str> {
    match command.strip_prefix("join").filter(|room| room.starts_with("p/") || room.starts_with("dm/")) {
        Some(room) => format!("join {room}").into(),
        None => command.into(),
    }
}

fn parse(text: &str) -> Result<Command, Problem> {
    let (word, rest) = text.split_once(char::is_whitespace).unwrap_or((text, ""));
    let name = format!("/{}", word.to_ascii_lowercase());
    let Some(slash) = Slash::named(&name) else {
        let explained = EXPLAINED.iter().find(|(known, _)| *known == name);
        let usual_advice = if text.contains('\n') {
            "/help lists them; to send this as a message, put ``` before and after it"
        } else {
            "/help lists them, and // starts a message with a slash"
        };
        let advice = explained.map_or(usual_advice, |(_, advice)| advice);
        let message = format!("there is no command {name}; {advice}");
        return Err(Problem::new(Code::UnknownCommand, message));
    };
    let parsed = (slash.parse)(Argument { name: &name, text: rest.trim() });
    parsed.map_err(|why| {
        let offer = room_name::corrected(&format!("/{text}")).map(|(name, _)| format!("; try {name}"));
        Problem::new(Code::Usage, format!("{why}{}; usage: {}", offer.unwrap_or_default(), slash.usage))
    })
}

/// Whether a line has an invitation, a relay's address or a link code in it, perhaps with a typo. Such a line is kept
/// out of the input history.
pub fn has_secret(line: &str) -> bool {
    let is_accept = line.to_ascii_lowercase().starts_with("/accept") && secret::is_meant(line);
    is_accept
        || secret::has_relay_address(line)
        || secret::find(line).is_some()
        || secret::has_digits(line)
        || LinkCode::find(line).is_some()
}

/// Replaces each `:name:` in a post's text by its emoji. For posts that a front end builds without parsing a line.
pub fn with_emoji(mut post: Post) -> Post {
    if let Post::Text { text }
    | Post::Action { text }
    | Post::Reply { text, .. }
    | Post::Edit { text, .. }
    | Post::Reaction { emoji: text, .. } = &mut post
    {
        *text = emoji::expand(text);
    }
    post
}

/// Returns the text of a reply that says what its author does. An action itself cannot be a reply.
pub fn action_as_text(action: &str) -> String {
    format!("_{action}_")
}

/// Reads what follows `/team`. Without a room and an id, `hide` is about the selected message.
fn team_command(text: &str) -> Result<Command, String> {
    let words: Vec<&str> = text.split_whitespace().collect();
    match words.as_slice() {
        ["hide"] => Ok(Command::Post(Post::Hide { to: KEY_CHOSEN_LATER, hidden: true })),
        ["hide", "--off"] => Ok(Command::Post(Post::Hide { to: KEY_CHOSEN_LATER, hidden: false })),
        _ => crate::features::team::TeamAction::parse(text).map(Command::from),
    }
}

/// Returns the line that a user types for a post.
pub fn line(post: &Post) -> String {
    match post {
        // A text that would not be read back as itself needs its slash doubled.
        Post::Text { text } if text.starts_with('/') && read_typed(text.clone()) != ParsedLine::Text(text.clone()) => {
            format!("/{text}")
        }
        Post::Text { text } => text.clone(),
        Post::Action { text } => format!("/me {text}"),
        Post::Reply { text, .. } => format!("/reply {text}"),
        Post::Reaction { emoji, .. } | Post::Emoji { emoji, .. } => format!("/react {emoji}"),
        Post::Edit { text, .. } => format!("/edit {text}"),
        Post::Retraction { .. } => "/delete".to_owned(),
        Post::Pin { pinned, .. } => if *pinned { "/pin" } else { "/unpin" }.to_owned(),
        Post::Hide { hidden, .. } => if *hidden { "/team hide" } else { "/team hide --off" }.to_owned(),
        Post::Topic { text } => format!("/topic {}", if text.is_empty() { "-" } else { text }),
        _ => String::new(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn room(name: &str) -> RoomName {
        RoomName::parse(name).unwrap()
    }

    #[test]
    fn lines_are_messages_unless_they_start_with_a_slash() {
        let text = |text: &str| ParsedLine::Text(text.to_owned());
        for (line, expect) in [
            ("", ParsedLine::Nothing),
            ("hello", text("hello")),
            (" ", text(" ")),
            (" /join x", text(" /join x")),
            ("//join x", text("/join x")),
            ("///", text("//")),
            ("//usr/bin", text("/usr/bin")),
            ("/usr/bin is full", text("/usr/bin is full")),
            ("/swap.img", text("/swap.img")),
            ("// comment", text("// comment")),
            ("//go:build linux\npackage a", text("//go:build linux\npackage a")),
            ("/// comment", text("/// comment")),
            ("/* comment */", text("/* comment */")),
            ("/ is full", text("/ is full")),
            ("/quit", ParsedLine::Command(Command::Quit)),
        ] {
            assert_eq!(read_typed(line.to_owned()), expect, "{line:?}");
        }
        assert_eq!(read("// nick".to_owned()), text("/ nick"), "scripts double every slash at the start");
    }

    #[test]
    fn commands_are_understood() {
        for (line, expect) in [
            ("join General", Command::Join(room("general"))),
            ("JOIN   general  ", Command::Join(room("general"))),
            ("j general", Command::Join(room("general"))),
            ("leave", Command::Leave(None)),
            ("part rust", Command::Leave(Some(room("rust")))),
            ("exit", Command::Quit),
            ("help join", Command::Explain("/join ROOM: open a room, or switch to it if it is open".into())),
            ("react :+1:", Command::Post(Post::Reaction { to: KEY_CHOSEN_LATER, emoji: "👍".into() })),
            ("me waves  at all", Command::Post(Post::Action { text: "waves  at all".into() })),
            ("reply yes", Command::Post(Post::Reply { to: KEY_CHOSEN_LATER, text: "yes".into() })),
            ("react", Command::Post(Post::Reaction { to: KEY_CHOSEN_LATER, emoji: String::new() })),
            ("react 👍", Command::Post(Post::Reaction { to: KEY_CHOSEN_LATER, emoji: "👍".into() })),
            ("topic", Command::Topic),
            ("topic -", Command::Post(Post::Topic { text: String::new() })),
            ("topic whales and ships", Command::Post(Post::Topic { text: "whales and ships".into() })),
            ("search two words", Command::Search("two words".to_owned())),
            ("who", Command::Who),
            (
                "private team —keep 7 days",
                Command::Private(PrivateAction::Create(room("team"), "7d".parse().ok(), None)),
            ),
            ("private --keep=1w team", Command::Private(PrivateAction::Create(room("team"), "7d".parse().ok(), None))),
            ("typing", Command::Typing(None)),
            ("typing OFF", Command::Typing(Some(false))),
            ("mute", Command::Mute(None)),
            ("mute ana", Command::Mute(Some("ana".to_owned()))),
            ("unmute 0707", Command::Unmute("0707".to_owned())),
            ("rooms", Command::Rooms),
            ("peers ", Command::Peers(None)),
            ("counters", Command::Counters),
            ("connect /ip4/10.0.0.1/tcp/1", Command::Connect("/ip4/10.0.0.1/tcp/1".parse().unwrap())),
            ("history", Command::Lines(Page::Newest(50))),
            ("history 0", Command::Lines(Page::Newest(0))),
            ("history 3", Command::Lines(Page::Newest(3))),
            ("history 18446744073709551615", Command::Lines(Page::Newest(MAX_HISTORY))),
            ("fingerprint", Command::Fingerprint),
            ("nick Ann of Kent", Command::Nick("Ann of Kent".to_owned())),
            ("crash", Command::Crash(None)),
            ("crash x", Command::Crash(Some(room("x")))),
            ("restart\tx", Command::Restart(Some(room("x")))),
            ("help", Command::Help),
            ("quit", Command::Quit),
        ] {
            if let Command::Post(post) = &expect {
                assert_eq!(read(super::line(post)), ParsedLine::Command(expect.clone()), "it can be typed again");
            }
            assert_eq!(parse(line), Ok(expect), "{line:?}");
        }
    }

    #[test]
    fn invalid_command_is_explained() {
        for (line, code, expect) in [
            ("", "unknown-command", "/help"),
            ("jion x", "unknown-command", "no command /jion"),
            ("join", "usage", "usage: /join ROOM"),
            ("join a b", "usage", "space"),
            ("join a/b/c", "usage", "slash"),
            ("leave a b", "usage", "usage: /leave"),
            ("help jion", "usage", "no command /jion"),
            ("me", "usage", "usage: /me ACTION"),
            ("unmute", "usage", "usage: /unmute WHO"),
            ("connect", "usage", "usage: /connect ADDR"),
            ("connect 10.0.0:1", "usage", "/ip4/192.168.1.20"),
            ("history x", "usage", "usage: /history [N]"),
            ("history -1", "usage", "not a number"),
            ("nick ", "usage", "usage: /nick NAME"),
            ("crash a b", "usage", "space"),
            ("private team --keep", "usage", "from 1h"),
            ("private --keep=7d", "usage", "a label"),
            ("forget p/team-old --from bot", "usage", "distchat forget"),
            ("quit now", "usage", "usage: /quit"),
        ] {
            let complaint = parse(line).unwrap_err();
            assert_eq!(complaint.code.as_str(), code, "{line:?}");
            assert!(complaint.message.contains(expect), "{line:?}: {}", complaint.message);
        }
    }

    #[test]
    fn help_lists_every_command() {
        for Slash { usage, .. } in COMMANDS {
            let word = usage.trim_start_matches('/').split(' ').next().unwrap();
            let result = parse(word);
            assert!(!result.is_err_and(|problem| problem.code == Code::UnknownCommand), "{usage}");
        }
    }
}
