//! `distchat send`: sends messages from a script.

use std::time::Duration;

use clap::Args;
use distchat_node::{Key, MAX_BODY, Message, Post, RoomName};

use super::Context;
use crate::cli::args;
use crate::client::execute;
use crate::client::outbox::{Finished, Outbox};
use crate::client::report::Report;
use crate::client::rpc::Room;
use crate::process::exit::Failure;
use crate::process::input::{Input, Stdin};

/// Send a message to a room.
///
/// Exit code 0 means that the message is on disk on this machine, and with --wait N also that N other members of the
/// room have confirmed that they have it on disk.
#[derive(Args, Clone, Debug, PartialEq, Eq)]
pub(crate) struct Send {
    /// The room to send to
    #[arg(value_name = "ROOM", value_parser = RoomName::parse)]
    target: RoomName,

    /// The message, after `--` if it begins with a dash; without it, all of stdin is one message
    #[arg(value_name = "TEXT")]
    text: Vec<String>,

    /// Send each line of stdin as a message
    #[arg(long, conflicts_with = "text")]
    lines: bool,

    /// Wait until N other members of the room have the message on disk
    #[arg(long, value_name = "N", default_value_t = 0)]
    wait: usize,

    /// Stop waiting after this many seconds, and exit with 7
    #[arg(long, value_name = "SECS", default_value = "30", value_parser = args::seconds)]
    timeout: Duration,
}

impl Send {
    pub(super) async fn run(&self, context: &mut Context) -> Result<(), Failure> {
        let nick = context.args.session(&context.client).nick;
        let room = execute::enter(&context.client, &self.target, nick.as_deref()).await?;
        let last = if self.lines {
            self.send_lines(context).await?
        } else {
            let text = if self.text.is_empty() { read_all(context).await? } else { self.text.join(" ") };
            let said = room.post(Post::text(text)).await?;
            self.report(context, said).await?
        };
        if self.wait > 0 {
            // The last message is enough: a receipt for it covers all earlier ones of the same author.
            return self.wait(context, &room, last).await;
        }
        context.linger().await;
        Ok(())
    }

    async fn report(&self, context: &mut Context, said: Option<Message>) -> Result<Option<Key>, Failure> {
        let Some(message) = said else { return Ok(None) };
        let key = message.key;
        context.mention(&Report::Said { room: self.target.clone(), message }).await?;
        Ok(Some(key))
    }

    /// Sends the lines of stdin up to the first failure, and reports each one that is stored. Returns the last of these.
    async fn send_lines(&self, context: &mut Context) -> Result<Option<Key>, Failure> {
        let (mut stdin, mut outbox) = (stdin()?, Outbox::new(context.client.clone()));
        let (mut reading, mut last, mut failure) = (true, None, None);
        loop {
            tokio::select! {
                biased;
                input = stdin.next(), if reading && !outbox.is_full() => match input {
                    None => reading = false,
                    Some(input) => match line(context, input).await {
                        Ok(Some(line)) if !line.is_empty() => outbox.post(0, self.target.clone(), Post::text(line)),
                        Ok(_) => {}
                        Err(error) => (reading, failure) = (false, Some(error)),
                    },
                },
                Some(Finished::Post { result, .. }) = outbox.next() => match result {
                    Ok(said) => last = self.report(context, said).await?,
                    Err(problem) => {
                        outbox.discard_waiting();
                        reading = false;
                        failure.get_or_insert(problem.into());
                    }
                },
                else => return failure.map_or(Ok(last), Err),
            }
        }
    }

    async fn wait(&self, context: &mut Context, room: &Room, last: Option<Key>) -> Result<(), Failure> {
        let Some(last) = last else { return Ok(()) };
        match tokio::time::timeout(self.timeout, room.on_disks(last, self.wait)).await {
            Ok(Ok(receipt)) => {
                let room = self.target.clone();
                context.mention(&Report::OnDisks { room, message: last.id, receipt }).await
            }
            // The node has ended in the meantime, and there is no other.
            Ok(Err(problem)) => {
                Err(Failure::unconfirmed(format!("the message is stored here, and perhaps nowhere else: {problem}")))
            }
            Err(_) => {
                let receipts = room.receipts(&[last]).await?;
                let on = receipts.into_iter().flatten().next().map_or(0, |receipt| receipt.on.len());
                let (waited, wanted) = (self.timeout.as_secs_f64(), self.wait);
                Err(Failure::unconfirmed(format!(
                    "after {waited} s, {on} of {wanted} other members have the message on disk; it is stored here, and \
                     others get it when they connect"
                )))
            }
        }
    }
}

fn stdin() -> Result<Stdin, Failure> {
    Stdin::start().map_err(|error| Failure::unexpected(format!("stdin cannot be read: {error}")))
}

/// Returns the line that an input is, if it is one.
async fn line(context: &mut Context, input: Input) -> Result<Option<String>, Failure> {
    match input {
        Input::Line(line) if line.len() > MAX_BODY => Err(too_long(line.len())),
        Input::Line(line) => Ok(Some(line)),
        Input::Replaced => {
            let message = "the input is not valid UTF-8: invalid bytes were replaced by \u{fffd}".to_owned();
            context.mention(&Report::Error { code: "not-utf8".into(), message }).await.map(|()| None)
        }
        Input::TooLong(length) => Err(too_long(length)),
        Input::Broken(message) => Err(Failure::unexpected(message)),
    }
}

/// Reads all of stdin as one message.
async fn read_all(context: &mut Context) -> Result<String, Failure> {
    let (mut stdin, mut text) = (stdin()?, String::new());
    while let Some(input) = stdin.next().await {
        let Some(line) = line(context, input).await? else { continue };
        if text.len() + line.len() > MAX_BODY {
            return Err(too_long(text.len() + line.len()));
        }
        text.push_str(&line);
        text.push('\n');
    }
    Ok(text.trim_end_matches('\n').to_owned())
}

fn too_long(length: usize) -> Failure {
    Failure::usage(format!(
        "the message has at least {length} bytes, and the limit is {MAX_BODY}: send it in parts, or use --lines"
    ))
}
