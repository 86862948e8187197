//! The room task: an actor that owns the history. In Elixir it would be a `GenServer`.
//!
//! Other code reaches the history only by sending a command to the task's mailbox, so there is no lock.

use anyhow::{Context, Result};
use tokio::sync::{mpsc, oneshot};

use crate::{
    history::{History, Message, Summary},
    terminal,
};

/// The mailbox holds this many commands. When it is full, senders wait.
const MAILBOX_SIZE: usize = 64;
/// A peer that lacks more messages than this gets the rest in later rounds of anti-entropy.
const MAX_MESSAGES_PER_ANSWER: usize = 1_000;

pub(crate) enum Command {
    Post { author: String, text: String, reply: oneshot::Sender<Message> },
    Merge { messages: Vec<Message> },
    Summarize { reply: oneshot::Sender<Summary> },
    FindMissing { summary: Summary, reply: oneshot::Sender<Vec<Message>> },
    ShowHistory,
    Crash,
}

pub(crate) type Mailbox = mpsc::Receiver<Command>;

/// Starts with an empty history, and handles one command after another until every [`Room`] has been dropped.
pub(crate) async fn run(mailbox: &mut Mailbox) {
    let mut history = History::default();
    while let Some(command) = mailbox.recv().await {
        match command {
            Command::Post { author, text, reply } => {
                let message = history.post(author, text);
                terminal::show_message(&message);
                send_reply(reply, message);
            }
            Command::Merge { messages } => {
                let added = history.merge(messages);
                for message in &added {
                    terminal::show_message(message);
                }
            }
            Command::Summarize { reply } => send_reply(reply, history.summary()),
            Command::FindMissing { summary, reply } => {
                let missing = history.missing_from(&summary, MAX_MESSAGES_PER_ANSWER);
                send_reply(reply, missing);
            }
            Command::ShowHistory => terminal::show_history(&history.messages()),
            #[expect(clippy::panic, reason = "the user wants to see the supervisor at work")]
            Command::Crash => panic!("you typed /crash"),
        }
    }
}

fn send_reply<T>(reply: oneshot::Sender<T>, value: T) {
    // This fails only if the caller no longer waits for the value.
    let _ = reply.send(value);
}

/// The handle of the room task. It stays valid when the task is restarted.
#[derive(Clone)]
pub(crate) struct Room {
    commands: mpsc::Sender<Command>,
}

impl Room {
    /// Returns a handle, and the mailbox in which its commands arrive.
    pub(crate) fn with_mailbox() -> (Self, Mailbox) {
        let (commands, mailbox) = mpsc::channel(MAILBOX_SIZE);
        (Self { commands }, mailbox)
    }

    /// Sends a command without waiting for a result, like `GenServer.cast`.
    pub(crate) async fn cast(&self, command: Command) -> Result<()> {
        self.commands.send(command).await.context("the room has stopped")
    }

    /// Sends a command and waits for its reply, like `GenServer.call`.
    pub(crate) async fn call<T>(&self, make_command: impl FnOnce(oneshot::Sender<T>) -> Command) -> Result<T> {
        let (reply, awaited_reply) = oneshot::channel();
        self.cast(make_command(reply)).await?;
        awaited_reply.await.context("the room stopped before it replied")
    }
}
