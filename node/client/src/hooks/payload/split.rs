//! Splits a text into a bot's messages.

use distchat_node::BotName;

const FENCE: &str = "```";

/// Returns messages of at most `max` bytes, which must be a few hundred at least. A part ends with a line if it can, or else with a
/// word. Code that goes on in the next part is closed, and opened again.
pub fn split(bot: &BotName, text: &str, max: usize) -> Vec<String> {
    let prefix = bot.prefix();
    let space = max - prefix.len() - 2 * (FENCE.len() + 2);
    let (mut parts, mut rest, mut is_code) = (Vec::new(), text, false);
    while !rest.is_empty() {
        let (part, after) = cut(rest, space);
        let opening = match is_code {
            true => "\n```\n",
            // Earlier releases see these markers only at the start of a line.
            false if [FENCE, "> ", "- ", "* ", "• ", "1. "].iter().any(|marker| part.starts_with(marker)) => "\n",
            false => "",
        };
        is_code = (is_code != (part.matches(FENCE).count() % 2 == 1)) && after.contains(FENCE);
        parts.push(format!("{prefix}{opening}{part}{}", if is_code { "\n```" } else { "" }));
        rest = after;
    }
    parts
}

fn cut(text: &str, space: usize) -> (&str, &str) {
    let (most, rest) = text.split_at(text.floor_char_boundary(space));
    let end = |blank| most.rfind(blank).filter(|at| !rest.is_empty() && *at > space / 2);
    let (part, rest) = text.split_at(end('\n').or_else(|| Some(end(' ')? + 1)).unwrap_or(most.len()));
    (part, rest.strip_prefix('\n').unwrap_or(rest))
}
