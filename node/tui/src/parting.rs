//! What a user who quits is told about files that the relay does not have.

use std::io::Write;
use std::time::Duration;

use distchat_client::escape::visible;
use distchat_client::files::deposit::{self, words};
use distchat_client::report::Report;
use distchat_client::rpc::Client;
use distchat_node::FileStatus;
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

/// Warns of these files on stderr. Call it once the terminal is restored, so that the warnings stay on the screen.
pub(super) async fn warn_of(files: Vec<FileStatus>) {
    for status in files {
        let line = format!("* {}\n", visible(&words::parting_warning(&status)));
        let writing = tokio::task::spawn_blocking(move || std::io::stderr().write_all(line.as_bytes()));
        let is_written = matches!(timeout(TIME_LIMIT, writing).await, Ok(Ok(Ok(()))));
        if !is_written {
            // The terminal is gone, or stuck.
            return;
        }
    }
}
