//! The markup of a message's text.

use distchat_client::base::markup::{MAX_PARTS, SpanStyle, parse};

/// Only markers may be left out, and only addresses of the web may become links.
pub(super) fn run(bytes: &[u8]) {
    let text = String::from_utf8_lossy(bytes);
    let Some(blocks) = parse(&text) else { return };
    let spans = || blocks.iter().flat_map(|block| &block.spans);
    assert!(blocks.len() + spans().count() <= MAX_PARTS);
    let mut kept = String::new();
    for block in &blocks {
        kept.push_str(&block.label);
        for span in &block.spans {
            kept.push_str(&span.text);
        }
    }
    let is_marker = |c: char| "*_~`>-• \n\t".contains(c);
    assert_eq!(kept.replace(is_marker, ""), text.replace(is_marker, ""));
    for link in spans().filter(|span| span.styles.contains(&SpanStyle::Link)).map(|span| span.text.to_lowercase()) {
        assert!(["http://", "https://", "www."].iter().any(|start| link.starts_with(start)), "{link}");
    }
}
