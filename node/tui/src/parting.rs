//! What a user who quits is told about messages and files that nobody else has.

use std::io::Write;
use std::time::Duration;

use distchat_client::base::escape::visible;
use distchat_client::features::files::deposit::{self, words};
use distchat_client::model::report::Report;
use distchat_client::rpc::Client;
use tokio::time::timeout;

use super::app::done::EffectResult;

/// How long the terminal may take to accept a warning. It must not prevent quitting.
const TIME_LIMIT: Duration = Duration::from_secs(5);

/// Says why the chat has not ended yet, if it waits for the relay.
pub(super) async fn explain_wait(node: Client) -> Option<EffectResult> {
    let files = deposit::left_behind(&node).await;
    let status = files.into_iter().find(deposit::is_under_way)?;
    let text = format!("leaving once the relay has {}; Ctrl-C leaves at once", status.file.name);
    Some(EffectResult::Transfer(vec![Report::Notice(text)]))
}

/// Returns a warning for what stays on this computer.
pub(super) async fn warnings(node: &Client) -> Vec<String> {
    let files = deposit::left_behind(node).await;
    let mut warnings: Vec<String> = files.iter().map(words::parting_warning).collect();
    if node.is_offline() {
        warnings.push("you were offline: others get what you have written when you are online together".to_owned());
    }
    warnings
}

/// Writes warnings to stderr. Call it once the terminal is restored, so that the warnings stay on the screen.
pub(super) async fn warn(warnings: Vec<String>) {
    for warning in warnings {
        let line = format!("* {}\n", visible(&warning));
        let writing = tokio::task::spawn_blocking(move || std::io::stderr().write_all(line.as_bytes()));
        let is_written = matches!(timeout(TIME_LIMIT, writing).await, Ok(Ok(Ok(()))));
        if !is_written {
            // The terminal is gone, or stuck.
            return;
        }
    }
}
