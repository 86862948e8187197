//! What a notification says.

use distchat_node::{AuthorId, BotName, Key, RoomName, Update};
use serde_json::{Value, json};

use super::throttle::Source;
use crate::base::escape::{visible, visible_start};
use crate::base::names::with_bot;
use crate::features::private::report::destination;
use crate::features::private::secret;
use crate::features::team::titles::Titles;

/// How many characters of a text a command gets. The event then fits into a pipe's buffer, so writing it cannot block.
const MAX_TEXT: usize = 1000;
const EXCERPT_CHARS: usize = 200;

#[derive(Debug)]
pub(super) struct NotifyEvent {
    pub(super) room: RoomName,
    pub(super) key: Key,
    pub(super) time: u64,
    pub(super) author: AuthorId,
    pub(super) bot: Option<BotName>,
    /// Whether the event is about a message. Otherwise it is about an invitation.
    pub(super) is_line: bool,
    /// Who and where, in one escaped line.
    pub(super) title: String,
    nick: String,
    reason: Value,
    text: String,
}

impl NotifyEvent {
    pub(super) fn of(update: Update) -> Option<Self> {
        match update {
            Update::Notification { room, line } => {
                let key = line.key;
                let author = line.author;
                let digits = if line.nick_shared { format!(" ({})", author.short()) } else { String::new() };
                let place = if room.is_conversation() { "to you".to_owned() } else { format!("in {room}") };
                let title = with_bot(&line, visible(&format!("{}{digits} {place}", line.nick)).into_owned());
                let reason = match line.concern {
                    Some(concern) => json!(concern),
                    None => json!("message"),
                };
                let text = line.display_text().into_owned();
                Some(Self {
                    room,
                    key,
                    time: key.time.millis(),
                    author,
                    bot: line.bot,
                    is_line: true,
                    title,
                    nick: line.nick,
                    reason,
                    text,
                })
            }
            Update::Invited(invitation) => {
                let key = invitation.key;
                let author = invitation.from.author;
                let nick = invitation.from.nick.clone().unwrap_or_else(|| author.short());
                let title = visible(&format!("{nick} invites you to {}", destination(&invitation))).into_owned();
                let room = invitation.via;
                let reason = json!("invitation");
                let text = title.clone();
                Some(Self {
                    room,
                    key,
                    time: key.time.millis(),
                    author,
                    bot: None,
                    is_line: false,
                    title,
                    nick,
                    reason,
                    text,
                })
            }
            _ => None,
        }
    }

    /// Names the room as people see it: `ana in acme/design` becomes `ana in acme/Design Team`.
    pub(super) fn show_room_title(&mut self, titles: &Titles) {
        let name = visible(self.room.as_str());
        if let Some(start) = self.title.strip_suffix(&*name) {
            self.title = format!("{start}{}", visible(titles.shown(&self.room)));
        }
    }

    pub(super) fn source(&self) -> Source {
        let room = self.is_line.then(|| self.room.clone());
        Source { author: self.author, is_bot: self.bot.is_some(), room }
    }

    pub(super) fn excerpt(&self) -> String {
        visible_start(&secret::hide(&self.text), EXCERPT_CHARS)
    }

    /// Returns one line of JSON.
    pub(super) fn json(&self, with_text: bool) -> String {
        let Self { room, key, time, author, title, nick, reason, text, .. } = self;
        let mut event = json!({
            "event": "notification", "reason": reason, "room": room, "id": key.id, "time_ms": time, "author": author, "nick": nick,
            "title": title,
        });
        if let Some(bot) = &self.bot {
            event["bot"] = bot.as_str().into();
        }
        if with_text {
            event["text"] = secret::hide(text).chars().take(MAX_TEXT).collect::<String>().into();
        }
        format!("{event}\n")
    }
}
