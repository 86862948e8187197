//! Turns text into HTML. Whatever a user has written goes through [`escaped`], [`formatted`] or [`address`].

use crate::base::escape::visible;
use crate::base::markup::{self, Block, BlockKind, Span, SpanStyle};

/// A second line of defence: no script runs, and nothing comes from the network. `'self'` does not cover local files in
/// every browser.
const POLICY: &str =
    "default-src 'none'; style-src 'self' file:; img-src 'self' file:; base-uri 'none'; form-action 'none'";

/// Returns a document up to its body. HTML lets the end tags be left out, so a page can grow by appending.
///
/// `root` leads from the page to the export's folder.
pub(super) fn head(title: &str, root: &str) -> String {
    let title = escaped(title);
    format!(
        r#"<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta http-equiv="Content-Security-Policy" content="{POLICY}">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="referrer" content="no-referrer">
<title>{title}</title>
<link rel="stylesheet" href="{root}style.css">
"#
    )
}

/// Returns a text for an element or a quoted attribute.
pub(super) fn escaped(text: &str) -> String {
    let mut html = String::with_capacity(text.len());
    for character in visible(text).chars() {
        match character {
            '&' => html.push_str("&amp;"),
            '<' => html.push_str("&lt;"),
            '>' => html.push_str("&gt;"),
            '"' => html.push_str("&quot;"),
            '\'' => html.push_str("&#39;"),
            _ => html.push(character),
        }
    }
    html
}

/// Returns a relative path as the target of a link.
pub(super) fn address(path: &str) -> String {
    let mut address = String::new();
    for byte in path.bytes() {
        if byte.is_ascii_alphanumeric() || b"/-_.".contains(&byte) {
            address.push(char::from(byte));
        } else {
            address += &format!("%{byte:02X}");
        }
    }
    address
}

/// Returns the text of a message with its styles, lists, code and links.
pub(super) fn formatted(text: &str) -> String {
    let blocks = markup::parse(text).unwrap_or_else(|| vec![Block::plain(text)]);
    blocks.iter().map(block_html).collect()
}

fn block_html(block: &Block) -> String {
    let content: String = block.spans.iter().map(span_html).collect();
    let item = |marker: &str| format!(r#"<p dir="auto" class="item d{}">{marker} {content}</p>"#, block.depth);
    let html = match block.kind {
        BlockKind::Text => format!(r#"<p dir="auto">{content}</p>"#),
        BlockKind::Code => format!("<pre>{content}</pre>"),
        BlockKind::Bullet => item("•"),
        BlockKind::Number => item(&escaped(&block.label)),
    };
    if block.quoted { format!("<blockquote>{html}</blockquote>") } else { html }
}

fn span_html(span: &Span) -> String {
    let rows: Vec<String> = span.text.replace('\t', "    ").split('\n').map(escaped).collect();
    let mut html = rows.join("\n");
    for style in span.styles.iter().rev() {
        html = match style {
            SpanStyle::Strike => format!("<s>{html}</s>"),
            SpanStyle::Bold => format!("<strong>{html}</strong>"),
            SpanStyle::Italic => format!("<em>{html}</em>"),
            SpanStyle::Code => format!("<code>{html}</code>"),
            SpanStyle::Link => link(&span.text, html),
        };
    }
    html
}

/// Only an address on the web becomes a link.
fn link(target: &str, html: String) -> String {
    let lower = target.to_ascii_lowercase();
    let has_scheme = lower.starts_with("https://") || lower.starts_with("http://");
    if !has_scheme && !lower.starts_with("www.") {
        return html;
    }
    let scheme = if has_scheme { "" } else { "https://" };
    format!(r#"<a href="{scheme}{}">{html}</a>"#, escaped(target))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_stays_text() {
        assert_eq!(escaped("<a b=\"c\" d='e'>&"), "&lt;a b=&quot;c&quot; d=&#39;e&#39;&gt;&amp;");
        assert!(!escaped("a\u{202e}b").contains('\u{202e}'));
        assert_eq!(formatted("`<i>`\nnext"), "<p dir=\"auto\"><code>&lt;i&gt;</code>\nnext</p>");
        assert_eq!(formatted("```\n</pre>\n```"), "<pre>&lt;/pre&gt;</pre>");
        assert_eq!(address("files/a #1?\"é.txt"), "files/a%20%231%3F%22%C3%A9.txt");
    }

    #[test]
    fn only_web_addresses_are_links() {
        assert_eq!(link("javascript:alert(1)", "x".to_owned()), "x");
        assert_eq!(link("www.example.org/\"", "x".to_owned()), r#"<a href="https://www.example.org/&quot;">x</a>"#);
    }
}
