//! Splits a text into a bot's messages.

use distchat_node::BotName;

use super::mentions::restore_code_and_links;

const FENCE: &str = "```";

/// Returns messages of at most `max` bytes, which must be a few hundred at least. A part ends with a line if it can, or else with a
/// word. Code that goes on in the next part is closed, and opened again.
pub fn split(bot: &BotName, text: &str, max: usize) -> Vec<String> {
    let prefix = bot.prefix();
    // Leave space for an opening and a closing fence, each with up to two newlines.
    let space = max - prefix.len() - 2 * (FENCE.len() + 2);
    let mut parts = Vec::new();
    let mut rest = text;
    let mut is_code = false;
    while !rest.is_empty() {
        let (part, after) = cut(rest, space);
        let opening = match is_code {
            true => "\n```\n",
            // A marker belongs at the start of a line, and not directly after the bot's name.
            false if starts_with_marker(part) => "\n",
            false => "",
        };
        let has_unpaired_fence = part.matches(FENCE).count() % 2 == 1;
        let ends_in_code = is_code != has_unpaired_fence;
        // A fence that is never closed begins no code.
        is_code = ends_in_code && after.contains(FENCE);
        let closing = if is_code { "\n```" } else { "" };
        parts.push(restore_code_and_links(&format!("{prefix}{opening}{part}{closing}")));
        rest = after;
    }
    parts
}

/// Whether a text begins with markup that belongs at the start of a line.
pub(super) fn starts_with_marker(text: &str) -> bool {
    [FENCE, "> ", "- ", "* ", "• ", "1. "].iter().any(|marker| text.starts_with(marker))
}

/// Returns a first part of at most `space` bytes, and the rest. A line or word ends it only in the second half of that space.
fn cut(text: &str, space: usize) -> (&str, &str) {
    let (longest_part, rest) = text.split_at(text.floor_char_boundary(space));
    if rest.is_empty() {
        return (text, "");
    }
    let end = |blank| longest_part.rfind(blank).filter(|at| *at > space / 2);
    let length = if let Some(line_end) = end('\n') {
        line_end
    } else if let Some(word_end) = end(' ') {
        word_end + 1
    } else {
        longest_part.len()
    };
    let (part, rest) = text.split_at(length);
    (part, rest.strip_prefix('\n').unwrap_or(rest))
}
