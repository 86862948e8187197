//! Makes a text notify those whom its sender meant, although receivers see only text.
//!
//! A mention is *explicit* if it has Slack's own form, or begins a line of the payload's `text`. It stands between two marks until
//! the whole text is rendered. Any other `@all` may come from a commit message or a log. It is *silenced* by an invisible word
//! joiner after the `@`, so that no release takes it for a mention.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use distchat_node::{addressed, is_unspaced, links};

/// Stands before and after an explicit mention. Unicode reserves this character for use within a program.
const MARK: char = '\u{fdd0}';
const SILENT_AT: &str = "@\u{2060}";
const ROOM_WORDS: [&str; 4] = ["all", "channel", "everyone", "here"];
/// How many `@`s of a message a receiver looks up.
const MAX_MENTIONS: usize = 64;

pub(super) fn explicit(name: &str) -> String {
    format!("{MARK}@{}{MARK}", name.replace(['\n', '\r'], " "))
}

/// Makes each mention of the whole room explicit that begins a line, as in `@channel prod is down`.
pub(super) fn explicit_at_line_starts(text: &str) -> String {
    let mut places = room_mentions(text);
    places.retain(|place| begins_line(text, place.start) && !begins_host_name(text, place.end));
    places.sort_by_key(|place| place.start);
    let mut marked = text.to_owned();
    // From the end, so that a mark moves no place that is still to come.
    for place in places.into_iter().rev() {
        marked.insert(place.end, MARK);
        marked.insert(place.start, MARK);
    }
    marked
}

/// Returns the mentions of the whole room that would notify a receiver: those outside of code, quotations and links.
fn room_mentions(text: &str) -> Vec<Range<usize>> {
    ROOM_WORDS.iter().flat_map(|word| addressed(text, &format!("@{word}"))).collect()
}

fn begins_line(text: &str, at: usize) -> bool {
    let before = text.get(..at).unwrap_or_default().trim_end_matches([' ', '\t']);
    before.is_empty() || before.ends_with('\n')
}

/// As in `@all.example.com`.
fn begins_host_name(text: &str, word_end: usize) -> bool {
    let after = text.get(word_end..).unwrap_or_default();
    after.strip_prefix('.').is_some_and(|rest| rest.starts_with(is_letter))
}

/// Keeps the sender's text from passing for an explicit mention.
pub(super) fn without_marks(text: &str) -> String {
    text.replace(MARK, "\u{fffd}")
}

/// Returns the text to post. Explicit mentions that a receiver could overlook are repeated on a first line.
///
/// `link_names` is Slack's option with which a plain `@channel` notifies, too. Nothing is silenced then.
pub(super) fn resolve(marked: &str, link_names: bool) -> String {
    let mut text = String::new();
    // Each explicit mention, and its first offset in `text`.
    let mut first_places = BTreeMap::new();
    for (index, piece) in marked.split(MARK).enumerate() {
        let is_explicit = index % 2 == 1;
        if is_explicit {
            first_places.entry(piece).or_insert(text.len());
        }
        if is_explicit || link_names {
            text.push_str(piece);
        } else {
            text.push_str(&silenced(piece));
        }
    }
    let repeated = overlooked(&text, first_places).join(" ");
    if !repeated.is_empty() {
        text = format!("{repeated}\n{text}");
    }
    let quoted = if link_names { mentions_in_block_quotes(&text).join(" ") } else { String::new() };
    if quoted.is_empty() { text } else { format!("{quoted}\n{text}") }
}

/// Finds the mentions that stand only in block quotes. Tools set off their alerts in this way, but a receiver counts no
/// mention there.
fn mentions_in_block_quotes(text: &str) -> Vec<String> {
    let unquoted_lines: Vec<&str> = text.lines().map(|line| line.trim_start_matches("> ")).collect();
    let unquoted = unquoted_lines.join("\n");
    let mut found = Vec::new();
    for after_at in unquoted.split('@').skip(1).take(MAX_MENTIONS) {
        let name = leading_name(after_at);
        let mention = format!("@{name}");
        let is_only_quoted = addressed(text, &mention).is_empty() && !addressed(&unquoted, &mention).is_empty();
        if !name.is_empty() && is_only_quoted && !found.contains(&mention) {
            found.push(mention);
        }
    }
    found
}

/// Returns the first word, without the punctuation that follows it.
fn leading_name(text: &str) -> &str {
    let is_in_name = |c: char| c.is_alphanumeric() || "_-.#".contains(c);
    let word = text.split(|c| !is_in_name(c)).next().unwrap_or_default();
    word.trim_end_matches(['-', '.', '#'])
}

/// Returns the mentions that do not count at their place: in code, a quotation or a word, or after too many others.
fn overlooked<'a>(text: &str, places: BTreeMap<&'a str, usize>) -> Vec<&'a str> {
    let lookup_end = text.match_indices('@').nth(MAX_MENTIONS).map_or(text.len(), |(at, _)| at);
    let mut found = Vec::new();
    for (mention, start) in places {
        let is_looked_up = start < lookup_end;
        if !is_looked_up || !counts_at(text, mention, start) {
            found.push(mention);
        }
    }
    found
}

fn counts_at(text: &str, mention: &str, start: usize) -> bool {
    let place = start..start + mention.len();
    let after = text.get(place.end..).unwrap_or_default();
    addressed(text, mention).contains(&place) && !continues_word(after)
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

/// Takes the joiners out of code and links, since people copy those, and a mention there notifies nobody.
///
/// Call it after a text was split into messages, because the split can cut code or a link in two.
pub(super) fn restore_code_and_links(message: &str) -> String {
    if !message.contains(SILENT_AT) {
        return message.to_owned();
    }
    let original = message.replace(SILENT_AT, "@");
    let links = links(&original);
    let notifying: BTreeSet<usize> = room_mentions(&original).iter().map(|place| place.start).collect();
    let all_backticks = message.matches('`').count();
    let mut backticks = 0;
    // The offset in `original`.
    let mut at = 0;
    let mut restored = String::new();
    for piece in message.split_inclusive(SILENT_AT) {
        let Some(before) = piece.strip_suffix(SILENT_AT) else { return restored + piece };
        backticks += before.matches('`').count();
        at += before.len();
        // A quotation notifies nobody either, but is no code.
        let is_between_backticks = backticks % 2 == 1 && backticks < all_backticks;
        let is_code = is_between_backticks && !notifying.contains(&at);
        let is_link = links.iter().any(|link| link.contains(&at));
        restored.push_str(before);
        restored.push_str(if is_code || is_link { "@" } else { SILENT_AT });
        at += "@".len();
    }
    restored
}
