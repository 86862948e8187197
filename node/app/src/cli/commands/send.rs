//! `distchat send`: sends messages from a script.

use std::time::Duration;

use clap::Args;
use distchat_client::base::stdio::input::{ENDLESS, LONGEST, StdinEvent};
use distchat_client::base::units;
use distchat_client::execute;
use distchat_client::execute::outbox::{Finished, Outbox};
use distchat_client::execute::slash::room_name;
use distchat_client::model::command::{Command, DeliveryWait};
use distchat_client::model::report::Report;
use distchat_client::rpc::Problem;
use distchat_node::{Code, Key, Line, MAX_BODY, Post, PostToken, RoomName};

use super::Context;
use crate::cli::terminal::stdin;

/// Send a message to a room or a person.
///
/// Exit code 0 means that another computer or the relay has the message, that distchat keeps running, or that nobody else
/// is in the room. With 7, it is saved only here: do not send it again. With --wait N, 0 means that N other members have
/// saved it.
#[derive(Args, Clone, Debug, PartialEq, Eq)]
pub(crate) struct Send {
    /// The room: a name, TEAM/ROOM, p/LABEL for a private room, dm/WHO for a person, or dm/WHO,WHO for colleagues
    #[arg(value_name = "ROOM", value_parser = room_name::parse)]
    pub(super) target: RoomName,

    /// The message, after `--` if it begins with a dash; without it, or with `-`, all of stdin is one message
    #[arg(value_name = "TEXT")]
    text: Vec<String>,

    /// Send each non-empty line of stdin as a message; one that is too long, is not valid text or needs --yes is skipped, and the exit code is 2
    #[arg(long)]
    pub(super) lines: bool,

    /// Send it even if the room is a new public one or may be mistaken for another, or if the text has an invitation, a
    /// link code or a command; TEXT must then be in quotes
    #[arg(long)]
    pub(super) yes: bool,

    /// Send only once, even if the command is repeated: 32 hex digits, or the id of the message that you answer; the
    /// same token with another text exits with 2
    #[arg(long, value_name = "HEX", value_parser = token, conflicts_with = "lines")]
    token: Option<PostToken>,

    /// Wait until N other members have saved the message; only those connected to this computer count
    #[arg(long, value_name = "N", default_value_t = 0)]
    wait: usize,

    /// Stop waiting after this many seconds, and exit with 7
    #[arg(long, value_name = "SECS", default_value = "30", value_parser = units::seconds)]
    timeout: Duration,
}

impl Send {
    fn reads_stdin(&self) -> bool {
        self.text.is_empty() || self.text == ["-"]
    }

    /// Opens the room before it reads stdin, so that a wrong name is refused before the message is typed.
    pub(super) async fn run(&self, context: &mut Context) -> Result<(), Problem> {
        check_quoted(&self.text, self.yes)?;
        if self.lines && !self.reads_stdin() {
            return Err(Problem::usage("--lines reads stdin, so it cannot be used with a TEXT".to_owned()));
        }
        let execution = execute::ExecutionContext { token: self.token, ..context.execution_in(None) };
        let opened = context.execute(execution.clone(), Command::WriteTo(self.target.clone())).await?;
        // The node's name for a conversation may differ from the typed one.
        let room = opened.current.unwrap_or_else(|| self.target.clone());
        let execution = execute::ExecutionContext { current: Some(room.clone()), ..execution };
        let mut skipped = 0;
        let last = if self.lines {
            send_lines(context, &room, self.yes, &mut skipped).await?
        } else {
            let text = if self.reads_stdin() { read_all().await? } else { self.text.join(" ") };
            if !self.yes {
                context.review_text(&room, &text).await?;
            }
            context.execute(execution.clone(), Command::Post(Post::text(text))).await?.posted
        };
        let delivery =
            DeliveryWait { last, is_new_room: opened.is_new_room, receipts: self.wait, timeout: self.timeout };
        context.execute(execution, Command::Deliver(delivery)).await?;
        if skipped > 0 { Err(Problem::usage(format!("lines that were not sent: {skipped}"))) } else { Ok(()) }
    }
}

/// Refuses a `--yes` that may be a word of the text, as in `apt install --yes jq`.
pub(super) fn check_quoted(words: &[String], has_yes: bool) -> Result<(), Problem> {
    if has_yes && words.len() > 1 {
        return Err(Problem::usage("--yes may be a word of the text: put the text in quotes".to_owned()));
    }
    Ok(())
}

async fn report_posted(
    context: &mut Context,
    room: &RoomName,
    posted: Option<Box<Line>>,
) -> Result<Option<Key>, Problem> {
    let Some(message) = posted else { return Ok(None) };
    let key = message.key;
    context.say_if_read(&Report::Posted { room: room.clone(), line: message }).await?;
    Ok(Some(key))
}

/// Sends the lines of stdin, and reports each one that is stored. Returns the key of the last stored line. A line that is
/// too long, undecodable or doubtful is counted in `skipped`. Any other failure ends the reading, and is returned once the
/// outbox is empty.
async fn send_lines(
    context: &mut Context,
    room: &RoomName,
    has_yes: bool,
    skipped: &mut u64,
) -> Result<Option<Key>, Problem> {
    let mut stdin = stdin(ENDLESS)?;
    let mut outbox = Outbox::new(context.client.clone(), context.policy);
    let mut reading = true;
    let mut number = 0;
    let mut last = None;
    let mut failure = None;
    loop {
        tokio::select! {
            biased;
            input = stdin.next(), if reading && !outbox.is_full() => {
                number += 1;
                match input.map(within_limit) {
                    None => reading = false,
                    Some(StdinEvent::Line(line)) if line.is_empty() => {}
                    Some(StdinEvent::Line(line)) => {
                        // The next line of stdin is a message, and cannot be an answer.
                        let doubt = if has_yes { None } else { context.doubt_about_text(room, &line) };
                        if let Some(doubt) = doubt {
                            *skipped += 1;
                            let message = format!("line {number} was not sent: {doubt}; --yes sends such lines, too");
                            context.say_if_read(&Report::Error { code: Code::HeldBack, message }).await?;
                        } else {
                            outbox.post(number, room.clone(), Post::text(line));
                        }
                    }
                    Some(StdinEvent::Undecodable(error)) => {
                        *skipped += 1;
                        let message = format!("line {number} was not sent: {error}");
                        context.say_if_read(&Report::Error { code: Code::NotUtf8, message }).await?;
                    }
                    Some(StdinEvent::TooLong(length)) => {
                        *skipped += 1;
                        let message = format!("line {number} was not sent: it has {length} bytes, and the limit is {MAX_BODY}");
                        context.say_if_read(&Report::Error { code: Code::TooLong, message }).await?;
                    }
                    Some(StdinEvent::Endless(limit)) => {
                        let why = format!("line {number} has more than {limit} bytes, so the rest of the input is not read");
                        reading = false;
                        failure = Some(Problem::usage(why));
                    }
                    Some(StdinEvent::Broken(why)) => {
                        reading = false;
                        failure = Some(Problem::unexpected(why));
                    }
                }
            },
            Some(finished) = outbox.next() => match finished {
                // A line can pass the check above and fail here, since a conversation has a lower limit.
                Finished::Post { number, result: Err(problem), .. } if problem.code == Code::TooLong => {
                    *skipped += 1;
                    let message = format!("line {number} was not sent: {problem}");
                    context.say_if_read(&Report::Error { code: problem.code, message }).await?;
                }
                Finished::Post { result: Ok(posted), .. } => last = report_posted(context, room, posted).await?,
                Finished::Post { result: Err(problem), .. } => {
                    outbox.discard_waiting();
                    reading = false;
                    failure.get_or_insert(problem);
                }
                Finished::Mentions(notices) => {
                    for notice in notices {
                        context.notice(notice).await?;
                    }
                }
                Finished::Command { .. } | Finished::Transfer(_) => {}
            },
            else => break,
        }
    }
    match failure {
        Some(failure) => Err(failure),
        None => Ok(last),
    }
}

/// Parses `--token`. Of a message's id, the first half is the token.
fn token(text: &str) -> Result<PostToken, &'static str> {
    const TOKEN_DIGITS: usize = 32;
    const ID_DIGITS: usize = 64;

    let is_valid = matches!(text.len(), TOKEN_DIGITS | ID_DIGITS) && text.bytes().all(|byte| byte.is_ascii_hexdigit());
    match text.get(..TOKEN_DIGITS) {
        Some(digits) if is_valid => digits.to_owned().try_into(),
        _ => Err("a token has 32 hex digits, or is a message's id"),
    }
}

/// Applies the exact limit of a message. The reader of stdin has a slightly higher one.
fn within_limit(input: StdinEvent) -> StdinEvent {
    match input {
        StdinEvent::Line(line) if line.len() > MAX_BODY => StdinEvent::TooLong(line.len()),
        input => input,
    }
}

/// Reads all of stdin as one message.
async fn read_all() -> Result<String, Problem> {
    let mut stdin = stdin(LONGEST)?;
    let mut text = String::new();
    while let Some(input) = stdin.next().await {
        match within_limit(input) {
            StdinEvent::Line(line) if text.len() + line.len() > MAX_BODY => {
                return Err(too_long(text.len() + line.len(), ", or use --lines"));
            }
            StdinEvent::Line(line) => text.extend([&line, "\n"]),
            StdinEvent::Undecodable(error) => {
                let number = text.lines().count() + 1;
                let message =
                    format!("nothing was sent, because of line {number}: {error}; convert the input to UTF-8");
                return Err(Problem::new(Code::NotUtf8, message));
            }
            StdinEvent::TooLong(length) | StdinEvent::Endless(length) => return Err(too_long(length, "")),
            StdinEvent::Broken(why) => return Err(Problem::unexpected(why)),
        }
    }
    Ok(text.trim_end_matches('\n').to_owned())
}

fn too_long(length: usize, advice: &str) -> Problem {
    Problem::usage(format!(
        "the message has at least {length} bytes, and the limit is {MAX_BODY}: send it in parts{advice}"
    ))
}
