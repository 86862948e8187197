//! Makes a text notify those whom its sender meant, although receivers see only text.
//!
//! A mention in Slack's own form is *explicit*, and stands between two marks until the whole text is rendered. Any other `@all`
//! may come from a commit message or a log. It gets a word joiner, which is not shown, and with which no release takes it for `@all`.

use std::collections::BTreeSet;

use distchat_node::{addressed, is_unspaced, links};

/// A noncharacter: Unicode reserves it for use within a program.
const MARK: char = '\u{fdd0}';
const SILENT_AT: &str = "@\u{2060}";
const ROOM_WORDS: [&str; 4] = ["all", "channel", "everyone", "here"];
const QUOTATION_MARKS: &str = "\"'“”„‘’‚«»‹›「」『』";
/// How many `@`s of a message a receiver looks up.
const MAX_MENTIONS: usize = 64;

pub(super) fn explicit(name: &str) -> String {
    format!("{MARK}@{}{MARK}", name.replace(['\n', '\r'], " "))
}

/// Keeps the sender's text from passing for an explicit mention.
pub(super) fn without_marks(text: &str) -> String {
    text.replace(MARK, "\u{fffd}")
}

/// Returns the text to post. Explicit mentions that a receiver could overlook are repeated on a first line.
pub(super) fn resolve(marked: &str, link_names: bool) -> String {
    let mut text = overlooked(marked).into_iter().collect::<Vec<_>>().join(" ");
    if !text.is_empty() {
        text.push('\n');
    }
    for (index, piece) in marked.split(MARK).enumerate() {
        let is_explicit = index % 2 == 1;
        if is_explicit || link_names {
            text.push_str(piece);
        } else {
            text.push_str(&silenced(piece));
        }
    }
    if link_names && let Some(mention) = room_mention_in_block_quote(&text) {
        return format!("{mention}\n{text}");
    }
    text
}

/// Tools set off their alerts as block quotes, in which a receiver counts no mention.
fn room_mention_in_block_quote(text: &str) -> Option<String> {
    let unquoted_lines: Vec<&str> = text.lines().map(|line| line.trim_start_matches("> ")).collect();
    let unquoted = unquoted_lines.join("\n");
    let mut mentions = ROOM_WORDS.iter().map(|word| format!("@{word}"));
    mentions.find(|mention| addressed(text, mention).is_empty() && !addressed(&unquoted, mention).is_empty())
}

/// Returns the explicit mentions that may stand in code, a quotation or a word, or after too many others.
fn overlooked(marked: &str) -> BTreeSet<&str> {
    let mut found = BTreeSet::new();
    let mut backticks = 0;
    let mut at_signs = 0;
    for line in marked.lines() {
        let is_quote = line.trim_start().starts_with('>');
        let pieces: Vec<&str> = line.split(MARK).collect();
        let first_quotation = pieces.iter().copied().position(has_quotation_mark).unwrap_or(0);
        let last_quotation = pieces.iter().copied().rposition(has_quotation_mark).unwrap_or(0);
        for (index, piece) in pieces.iter().copied().enumerate() {
            let is_explicit = index % 2 == 1;
            if is_explicit && let Some([before, _, after]) = pieces.get(index - 1..=index + 1) {
                let is_code = backticks % 2 == 1;
                let is_quoted = is_quote || (first_quotation..last_quotation).contains(&index);
                let follows_mention = before.is_empty() && index > 1;
                let begins_path = after.strip_prefix('/').is_some_and(|rest| rest.starts_with(is_letter));
                let is_in_word = follows_mention || begins_path || before.ends_with(is_letter) || continues_word(after);
                let is_in_italics = before.ends_with('_') || after.starts_with('_');
                if is_code || is_quoted || is_in_word || is_in_italics || at_signs >= MAX_MENTIONS {
                    found.insert(piece);
                }
            }
            backticks += piece.matches('`').count();
            at_signs += piece.matches('@').count();
        }
    }
    found
}

fn has_quotation_mark(text: &str) -> bool {
    text.contains(|c| QUOTATION_MARKS.contains(c))
}

fn is_letter(c: char) -> bool {
    c.is_alphanumeric() && !is_unspaced(c)
}

/// `@all-hands` is one word.
fn continues_word(after: &str) -> bool {
    after.strip_prefix('-').unwrap_or(after).starts_with(is_letter)
}

fn silenced(text: &str) -> String {
    let mut pieces = text.split('@');
    let mut silenced = pieces.next().unwrap_or_default().to_owned();
    for piece in pieces {
        let is_mail_address = silenced.ends_with(is_letter);
        let notifies_room = !is_mail_address && starts_with_room_word(piece);
        silenced.push_str(if notifies_room { SILENT_AT } else { "@" });
        silenced.push_str(piece);
    }
    silenced
}

fn starts_with_room_word(text: &str) -> bool {
    ROOM_WORDS.iter().any(|word| {
        let split = text.split_at_checked(word.len());
        split.is_some_and(|(start, after)| start.eq_ignore_ascii_case(word) && !continues_word(after))
    })
}

/// Takes the joiners out of code and links, which people copy, and which notify nobody. It needs a finished message, because
/// splitting a text can cut either.
pub(super) fn restore_code_and_links(message: &str) -> String {
    if !message.contains(SILENT_AT) {
        return message.to_owned();
    }
    let original = message.replace(SILENT_AT, "@");
    let links = links(&original);
    let room_mentions = ROOM_WORDS.iter().flat_map(|word| addressed(&original, &format!("@{word}")));
    let notifying: BTreeSet<usize> = room_mentions.map(|place| place.start).collect();
    let all_backticks = message.matches('`').count();
    let mut backticks = 0;
    // The offset in `original`.
    let mut at = 0;
    let mut restored = String::new();
    for piece in message.split_inclusive(SILENT_AT) {
        let Some(before) = piece.strip_suffix(SILENT_AT) else { return restored + piece };
        backticks += before.matches('`').count();
        at += before.len();
        // Release 0.6 finds code by counting backticks.
        let is_between_backticks = backticks % 2 == 1 && backticks < all_backticks;
        let is_code = is_between_backticks && !notifying.contains(&at);
        let is_link = links.iter().any(|link| link.contains(&at));
        restored.push_str(before);
        restored.push_str(if is_code || is_link { "@" } else { SILENT_AT });
        at += "@".len();
    }
    restored
}
