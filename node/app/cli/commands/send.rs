//! `distchat send`: sends messages from a script.

use std::time::Duration;

use clap::Args;
use distchat_node::{MAX_BODY, Message, RoomName};

use super::Context;
use crate::cli::args;
use crate::client::execute;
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
        let mut said = Vec::new();
        if !self.text.is_empty() {
            said.push(self.say(context, &room, &self.text.join(" ")).await?);
        } else {
            self.say_stdin(context, &room, &mut said).await?;
        }
        if self.wait > 0 {
            return self.wait(context, &room, &said).await;
        }
        context.linger().await;
        Ok(())
    }

    async fn say(&self, context: &mut Context, room: &Room, text: &str) -> Result<Message, Failure> {
        let message = room.broadcast(text).await?;
        context.mention(&Report::Said { room: self.target.clone(), message: message.clone() }).await?;
        Ok(message)
    }

    /// Sends what comes on stdin, as far as possible.
    async fn say_stdin(&self, context: &mut Context, room: &Room, said: &mut Vec<Message>) -> Result<(), Failure> {
        let mut stdin =
            Stdin::start().map_err(|error| Failure::unexpected(format!("stdin cannot be read: {error}")))?;
        let mut text = String::new();
        while let Some(input) = stdin.next().await {
            let line = match input {
                Input::Line(line) => line,
                Input::Replaced => {
                    let message = "the input is not valid UTF-8: invalid bytes were replaced by \u{fffd}".to_owned();
                    context.mention(&Report::Error { code: "not-utf8".into(), message }).await?;
                    continue;
                }
                Input::TooLong(length) => return Err(too_long(length)),
                Input::Broken(message) => return Err(Failure::unexpected(message)),
            };
            if self.lines {
                if !line.is_empty() {
                    // The last message is enough: a receipt for it covers all earlier ones of the same author.
                    said.clear();
                    said.push(self.say(context, room, &line).await?);
                }
                continue;
            }
            if text.len() + line.len() > MAX_BODY {
                return Err(too_long(text.len() + line.len()));
            }
            text.push_str(&line);
            text.push('\n');
        }
        let text = text.trim_end_matches('\n');
        if !self.lines {
            said.push(self.say(context, room, text).await?);
        }
        Ok(())
    }

    async fn wait(&self, context: &mut Context, room: &Room, said: &[Message]) -> Result<(), Failure> {
        let Some(last) = said.last() else { return Ok(()) };
        match tokio::time::timeout(self.timeout, room.on_disks(last.key, self.wait)).await {
            Ok(Ok(receipt)) => {
                let room = self.target.clone();
                context.mention(&Report::OnDisks { room, message: last.id, receipt }).await
            }
            // The node has ended in the meantime, and there is no other.
            Ok(Err(problem)) => {
                Err(Failure::unconfirmed(format!("the message is stored here, and perhaps nowhere else: {problem}")))
            }
            Err(_) => {
                let receipts = room.receipts(&[last.key]).await?;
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

fn too_long(length: usize) -> Failure {
    Failure::usage(format!(
        "the message has at least {length} bytes, and the limit is {MAX_BODY}: send it in parts, or use --lines"
    ))
}
