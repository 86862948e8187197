//! The name of a message's sender, made safe to show.

mod bot;

use distchat_node::Line;

use super::destination::Destination;
use super::escape;

const SHOWN_NICK_CHARS: usize = 32;

/// Returns a nick as it is shown. It is cut, because a body of 16 KiB may claim to be a nick.
pub(crate) fn name(nick: &str) -> String {
    escape::visible_start(nick, SHOWN_NICK_CHARS)
}

/// Like [`name`], but also escapes `<` and `>`. Otherwise a name could forge a text, or another author's line.
pub(crate) fn without_brackets(nick: &str) -> String {
    let nick = name(nick);
    if nick.contains(['<', '>']) { nick.replace('<', "\\u{3c}").replace('>', "\\u{3e}") } else { nick }
}

/// Puts a line's bot, if any, before the name of its author. The mark comes first, so that a name that is cut keeps it.
pub fn with_bot(line: &Line, author: String) -> String {
    match &line.bot {
        Some(bot) => format!("[bot] {} via {author}", without_brackets(bot.as_str())),
        None => author,
    }
}

/// Puts the sender before a text.
///
/// In a pipe, `text` must have passed [`escape::visible`] already: dropping an invisible character later could join a `>` and a
/// command.
pub(crate) fn attributed(line: &Line, author: String, text: &str, destination: Destination) -> String {
    if line.bot.is_none() {
        return format!("{author} {text}");
    }
    let sender = with_bot(line, author);
    let said = format!("{sender}: {text}");
    match destination {
        Destination::Screen => said,
        Destination::Pipe => bot::without_forged_sender(&said),
    }
}
