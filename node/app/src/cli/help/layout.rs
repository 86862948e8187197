//! Lays out paragraphs and lists for a terminal. The texts are ASCII, so a byte is a column.

const WIDTH: usize = 80;
/// In a list, a longer term gets a line of its own.
const WIDEST_TERM: usize = 20;
/// The width of the first column if each term has a line of its own.
const EMPTY_COLUMN: usize = 2;

/// A term, and what it means.
pub(super) type HelpRow = (String, String);

/// Wraps `text` after `start`, and indents the further lines as far.
fn wrap(start: &str, text: &str) -> String {
    let mut lines: Vec<String> = Vec::new();
    for word in text.split_whitespace() {
        match lines.last_mut() {
            Some(line) if start.len() + line.len() + 1 + word.len() <= WIDTH => line.extend([" ", word]),
            _ => lines.push(word.to_owned()),
        }
    }
    let indent = format!("\n{}", " ".repeat(start.len()));
    format!("{start}{}", lines.join(&indent)).trim_end().to_owned() + "\n"
}

/// Wraps each line of `text` as a paragraph.
pub(super) fn paragraphs(text: &str) -> String {
    text.lines().map(|line| wrap("", line)).collect()
}

/// Returns two columns. A term that is longer than `widest` gets a line of its own.
pub(super) fn columns(rows: &[HelpRow], widest: usize) -> String {
    let width =
        rows.iter().map(|(term, _)| term.len()).filter(|length| *length <= widest).max().unwrap_or(EMPTY_COLUMN);
    let first_column = |term: &str| format!("  {term:width$}  ");
    let row = |(term, meaning): &HelpRow| {
        if term.len() <= width || meaning.is_empty() {
            wrap(&first_column(term), meaning)
        } else {
            format!("  {term}\n{}", wrap(&first_column(""), meaning))
        }
    };
    rows.iter().map(row).collect()
}

/// Returns an empty line, the heading and the body, or nothing if the body is empty.
pub(super) fn section(heading: &str, body: &str) -> String {
    if body.is_empty() { String::new() } else { format!("\n{heading}:\n{body}") }
}

/// Returns a list of commands, options or codes as a section.
pub(super) fn list(heading: &str, rows: &[HelpRow]) -> String {
    section(heading, &columns(rows, WIDEST_TERM))
}

pub(super) fn row(&(term, meaning): &(&str, &str)) -> HelpRow {
    (term.to_owned(), meaning.to_owned())
}
