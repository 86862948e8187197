//! Finds the styles, quotes, lists, code and links in a text, for the front ends that draw them.
//!
//! The invariant: only markers are left out, and all other characters keep their order. What is not clearly meant as markup
//! stays as it was typed. The result is flat, so nothing nests, and each character is looked at a few times at most.

mod inline;
#[cfg(test)]
mod tests;

use serde::Serialize;

/// A text with more blocks and spans than this stays as it was typed.
pub const MAX_PARTS: usize = 1000;
const MAX_DEPTH: usize = 3;
const MAX_LANGUAGE_LEN: usize = 16;
const FENCE: &str = "```";

/// A part of a text that begins on a new row.
#[derive(Debug, PartialEq, Eq, Serialize)]
pub struct Block {
    pub kind: BlockKind,
    pub quoted: bool,
    /// An item's number as it was typed, or the language of code.
    pub label: String,
    /// How far an item is indented.
    pub depth: usize,
    pub spans: Vec<Span>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum BlockKind {
    Text,
    Code,
    Bullet,
    Number,
}

/// Text with the same styles throughout.
#[derive(Debug, PartialEq, Eq, Serialize)]
pub struct Span {
    pub text: String,
    /// From the outermost to the innermost.
    pub styles: Vec<SpanStyle>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum SpanStyle {
    Strike,
    Bold,
    Italic,
    Code,
    /// The text is also the target, which lacks its scheme if it begins with `www.`.
    Link,
}

impl Block {
    /// Returns a block that shows the text as it is.
    pub fn plain(text: &str) -> Self {
        let mut block =
            Self { kind: BlockKind::Text, quoted: false, label: String::new(), depth: 0, spans: Vec::new() };
        block.push(text, Vec::new());
        block
    }

    fn push(&mut self, text: &str, styles: Vec<SpanStyle>) {
        if text.is_empty() {
            return;
        }
        match self.spans.last_mut() {
            Some(last) if last.styles == styles && !styles.contains(&SpanStyle::Link) => last.text.push_str(text),
            _ => self.spans.push(Span { text: text.to_owned(), styles }),
        }
    }
}

/// Returns the blocks of a text, or `None` if it is shown as it is.
pub fn parse(text: &str) -> Option<Vec<Block>> {
    let has_list = has_list(text);
    let mut blocks = Vec::new();
    let mut rest = text;
    while let Some((before, code, after)) = fenced(rest) {
        push_lines(&mut blocks, before.strip_suffix('\n').unwrap_or(before), has_list);
        blocks.push(code_block(code));
        rest = after.strip_prefix('\n').unwrap_or(after);
    }
    push_lines(&mut blocks, rest, has_list);
    let is_plain = |block: &Block| {
        block.kind == BlockKind::Text && !block.quoted && block.spans.iter().all(|span| span.styles.is_empty())
    };
    let parts: usize = blocks.iter().map(|block| 1 + block.spans.len()).sum();
    if parts > MAX_PARTS || blocks.iter().all(is_plain) { None } else { Some(blocks) }
}

/// Whether a text has at least two list items, and is not a diff, whose removed lines look like items.
fn has_list(text: &str) -> bool {
    let mut items = text.lines().filter_map(|line| item(line.strip_prefix("> ").unwrap_or(line)));
    let has_several_items = items.nth(1).is_some();
    has_several_items && !text.lines().any(|line| line.starts_with("+ ") || line.starts_with("@@ "))
}

/// Splits a text into what stands before, within and after its first pair of fences.
fn fenced(text: &str) -> Option<(&str, &str, &str)> {
    let (before, rest) = text.split_once(FENCE)?;
    let content = rest.trim_start_matches('`');
    // Only a fence as long as the first one ends the block, if there is one. So code can have fences in it.
    let opening = "`".repeat(FENCE.len() + rest.len() - content.len());
    let (code, after) = content.split_once(&opening).or_else(|| content.split_once(FENCE))?;
    (!code.trim().is_empty()).then(|| (before, code, after.trim_start_matches('`')))
}

fn code_block(code: &str) -> Block {
    let is_language = |word: &str| {
        word.len() <= MAX_LANGUAGE_LEN && word.chars().all(|c| c.is_ascii_alphanumeric() || "+-#".contains(c))
    };
    // The first line names a language only if the closing fence has a line of its own. Otherwise it is code.
    let (label, code) = match code.split_once('\n') {
        Some((first, rest)) if first.is_empty() || (is_language(first) && rest.ends_with('\n')) => (first, rest),
        _ => ("", code),
    };
    Block { kind: BlockKind::Code, label: label.to_owned(), ..Block::plain(code.strip_suffix('\n').unwrap_or(code)) }
}

fn push_lines(blocks: &mut Vec<Block>, text: &str, has_list: bool) {
    if text.is_empty() {
        return;
    }
    for line in text.split('\n') {
        let in_quote = blocks.last().is_some_and(|last| last.quoted);
        let quote = match line.strip_prefix("> ") {
            // A line without a word, such as `> <`, may be an emoticon.
            Some(quote) if in_quote || quote.contains(char::is_alphanumeric) => Some(quote),
            None if in_quote && line == ">" => Some(""),
            _ => None,
        };
        let quoted = quote.is_some();
        let line = quote.unwrap_or(line);
        let (block, line) = match item(line) {
            Some(item) if has_list => item,
            _ => (Block::plain(""), line),
        };
        match blocks.last_mut() {
            Some(last) if last.kind == BlockKind::Text && block.kind == BlockKind::Text && last.quoted == quoted => {
                last.push("\n", Vec::new());
                inline::push_line(last, line);
            }
            _ => {
                let mut block = Block { quoted, ..block };
                inline::push_line(&mut block, line);
                blocks.push(block);
            }
        }
    }
}

/// If the line is an item of a list, returns its empty block and its text.
fn item(line: &str) -> Option<(Block, &str)> {
    let unindented = line.trim_start_matches([' ', '\t']);
    let (marker, text) = unindented.split_once(' ').filter(|(_, text)| !text.trim().is_empty())?;
    let is_number =
        |digits: &str| (1..=3).contains(&digits.len()) && digits.bytes().all(|digit| digit.is_ascii_digit());
    let (kind, label) = match marker {
        "-" | "*" | "•" => (BlockKind::Bullet, ""),
        _ if marker.strip_suffix(['.', ')']).is_some_and(is_number) => (BlockKind::Number, marker),
        _ => return None,
    };
    let indent: usize = line.strip_suffix(unindented)?.chars().map(|c| if c == '\t' { 4 } else { 1 }).sum();
    Some((Block { kind, label: label.to_owned(), depth: (indent / 2).min(MAX_DEPTH), ..Block::plain("") }, text))
}
