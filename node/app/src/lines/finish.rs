//! Leaving, after the chat's loop has ended: stops the node, and shows the remaining output.

use std::time::Duration;

use distchat_client::base::stdio::output::OutputClosed;
use distchat_client::execute::outbox::Outbox;
use distchat_client::features::files::deposit::{self, words};
use distchat_client::features::handover;
use distchat_client::model::report::Report;
use distchat_client::rpc::{Notification, Problem, Room};
use distchat_node::Update;
use futures::FutureExt;
use tokio::time::Instant;

use super::{Session, StopReason, await_if_some};

/// How long the node may take to stop while nothing else happens.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(10);
/// How long the node may take to list the conversations.
const CONTACTS_TIMEOUT: Duration = Duration::from_millis(500);
/// How long the rooms may take to say who has the messages.
const RECEIPTS_TIMEOUT: Duration = Duration::from_secs(2);
/// How long the node may take to confirm the last messages after a signal.
const SAVE_TIMEOUT: Duration = Duration::from_secs(2);
/// How long to wait for a slow reader after a signal has asked the program to end.
const READER_TIMEOUT: Duration = Duration::from_secs(3);

impl Session {
    /// Stops the node, and shows the remaining output.
    pub(super) async fn finish(mut self, stop: StopReason) -> Result<(), Problem> {
        let hurried = matches!(stop, StopReason::Signal);
        let has_lingered = matches!(stop, StopReason::Done);
        let mut has_reader = !matches!(stop, StopReason::Closed(_));
        let mut result = match stop {
            StopReason::Done => match self.unsent_code.or(self.failed_code) {
                // The message is empty, since each failure has been reported.
                Some(code) => Err(Problem::already_told(code)),
                None => Ok(()),
            },
            StopReason::Signal => match tokio::time::timeout(SAVE_TIMEOUT, self.outbox.finish_posts()).await {
                Ok(true) => Ok(()),
                _ => Err(Problem::unexpected("distchat was stopped before it had saved all messages".to_owned())),
            },
            StopReason::Closed(closed) => closed.into_result(),
            StopReason::Failed(message) => Err(Problem::unexpected(message)),
        };
        // Dropping the old outbox gives up the posts that are not yet acknowledged.
        self.outbox = Outbox::new(self.node.clone(), self.outbox.policy());
        self.receipts = None;
        // Show the held updates of conversations that are accepted by now. Only a running node can list them.
        if self.requests.is_enabled()
            && has_reader
            && let Ok(Ok(contacts)) = tokio::time::timeout(CONTACTS_TIMEOUT, self.node.contacts()).await
        {
            self.say_released(&contacts);
        }

        if has_lingered {
            // A room that does not answer must not keep the program from ending.
            tokio::time::timeout(RECEIPTS_TIMEOUT, self.warn_of_undelivered()).await.ok();
        }
        for status in deposit::left_behind(&self.node).await {
            self.printer.say(&Report::Notice(words::parting_warning(&status)));
        }

        let node = self.node.clone();
        // Becomes `None` once the node has stopped.
        let mut shutdown = Some(async move { node.shutdown().await }.boxed());
        let mut has_more_events = true;
        while shutdown.is_some() || has_more_events || (has_reader && self.printer.stdout.is_pending()) {
            let until = Instant::now() + if shutdown.is_some() { SHUTDOWN_TIMEOUT } else { READER_TIMEOUT };
            let has_output = has_reader && self.printer.stdout.is_pending();
            tokio::select! {
                () = await_if_some(&mut shutdown) => {}
                sent = self.printer.stdout.send(), if has_output => if let Err(closed) = sent {
                    has_reader = false;
                    result = result.and(closed.into_result());
                },
                event = self.events.next(), if has_more_events && !has_output => match event {
                    // A person who leaves does not need to be told that the rooms are left.
                    Some(Notification::Update(Update::Room { .. })) if self.printer.is_text() => {}
                    Some(Notification::Update(update)) if has_reader => self.say_unless_held(update),
                    Some(_) => {}
                    None => has_more_events = false,
                },
                () = self.signals.recv() => {
                    has_reader = false;
                    break;
                }
                // Without a signal, a slow reader may take as long as it likes.
                () = tokio::time::sleep_until(until), if hurried || !has_output => {
                    if has_output {
                        has_reader = false;
                    }
                    break;
                }
            }
        }

        let is_shutdown_unfinished = shutdown.is_some();
        if is_shutdown_unfinished {
            result =
                result.and(Err(Problem::unexpected("distchat ended before it had finished shutting down".to_owned())));
        }
        if has_reader {
            tokio::select! {
                finished = self.printer.stdout.finish() => result = result.and(finished.or_else(OutputClosed::into_result)),
                () = self.signals.recv() => {}
                () = tokio::time::sleep(READER_TIMEOUT), if hurried => {}
            }
        }
        result
    }

    async fn warn_of_undelivered(&mut self) {
        for info in self.node.rooms() {
            let room = Room::new(self.node.clone(), info.name);
            if let Some(warning) = handover::cut_short_warning(&room, self.options.linger).await {
                self.printer.say(&Report::Notice(warning));
            }
        }
    }
}
