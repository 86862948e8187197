//! The body of a request to a webhook.

use distchat_client::rpc::hooks::payload::{read, split};
use distchat_node::BotName;

const MAX: usize = 300;

/// A text stays in proportion to its payload. Its parts fit, are all the bot's, and lack nothing.
pub(super) fn run(bytes: &[u8]) {
    let Ok(text) = read(bytes, None) else { return };
    assert!(!text.trim().is_empty() && text.len() <= 8 * bytes.len());
    let bot: BotName = "ci".parse().unwrap();
    let parts = split(&bot, &text, MAX);
    assert!(parts.iter().all(|part| part.len() <= MAX));
    let kept: String = parts.iter().map(|part| part.strip_prefix(&bot.prefix()).unwrap()).collect();
    // Splitting adds fences, and takes word joiners out of code.
    let ignored = ['`', '\n', '\u{2060}'];
    assert_eq!(kept.replace(ignored, ""), text.replace(ignored, ""));
}
