//! `distchat send`: sends messages from a script.

use std::time::Duration;

use clap::Args;
use distchat_client::exit::Failure;
use distchat_client::nearby::SEEN;
use distchat_client::outbox::{Finished, Outbox};
use distchat_client::private::report::Private;
use distchat_client::report::Report;
use distchat_client::rpc::Room;
use distchat_client::stdio::input::{ENDLESS, Input, LONGEST};
use distchat_client::{catch_up, clock, nearby, profile, session, units};
use distchat_node::{Key, MAX_BODY, Message, Page, Post, PostToken, RoomName};

use super::context::{Context, stdin};
use super::private::{destination, via, warnings};

/// How long a computer whose clock was never set waits for a peer, who tells it the time.
const CLOCK_WAIT: Duration = Duration::from_secs(3);

/// How many messages are searched for the name under which the user wrote last.
const LOOK_BACK: usize = 200;

/// Send a message to a room or a person.
///
/// Exit code 0 means that the message is saved on this computer. With --wait N, it also means that N other members have
/// saved it.
#[derive(Args, Clone, Debug, PartialEq, Eq)]
pub(crate) struct Send {
    /// The room: a name, TEAM/ROOM, p/LABEL for a private room, or dm/WHO for a person
    #[arg(value_name = "ROOM", value_parser = RoomName::parse_local)]
    pub(super) target: RoomName,

    /// The message, after `--` if it begins with a dash; without it, all of stdin is one message
    #[arg(value_name = "TEXT")]
    text: Vec<String>,

    /// Send each non-empty line of stdin as a message; one that is too long is skipped, and the exit code is 2
    #[arg(long, conflicts_with = "text")]
    pub(super) lines: bool,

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
    pub(super) fn reads_stdin(&self) -> bool {
        self.text.is_empty()
    }

    pub(super) async fn run(&self, context: &mut Context) -> Result<(), Failure> {
        let target = destination(context, &self.target).await?;
        Self { target, ..self.clone() }.send(context).await
    }

    async fn send(&self, context: &mut Context) -> Result<(), Failure> {
        if self.token.is_some() && !context.client.knows_tokens() {
            let why = "the distchat that is running is an older release, which ignores --token: restart it";
            return Err(Failure::unexpected(why.to_owned()));
        }
        let nick = context.args.session(&context.client).nick;
        let is_new = !context.is_stored(&self.target).await?;
        let room = profile::open_as(&context.client, &self.target, nick.as_deref()).await?;
        if !clock::is_set()
            && let Err(why) = catch_up::wait(&context.client, &self.target, CLOCK_WAIT).await
        {
            context.mention(&Report::Notice(format!("this computer's clock is not set, and {why}"))).await?;
        }
        self.warn_of_surprises(context, &room).await?;
        let mut skipped = 0;
        let last = if self.lines {
            self.send_lines(context, &mut skipped).await?
        } else {
            let text = if self.text.is_empty() { read_all(context).await? } else { self.text.join(" ") };
            warnings::of_text(context, &self.target, &text).await?;
            let said = room.post_once(Post::text(text), self.token).await?;
            self.report(context, said).await?
        };
        if self.wait > 0 {
            // The last message is enough: a receipt for it covers all earlier ones of the same author.
            self.wait(context, &room, last).await?;
        } else {
            via::linger(context, &self.target, last).await;
            if let Some(last) = last {
                via::deposit(context, &room, last).await?;
            }
            if self.target.is_conversation() {
                self.report_delivery(context, &room, last).await?;
            } else if is_new && !self.target.is_alias() {
                self.warn_if_alone(context, &room).await?;
            }
        }
        if skipped > 0 { Err(Failure::usage(format!("lines that were too long to send: {skipped}"))) } else { Ok(()) }
    }

    /// Says what the command does that its user may not expect. Scripts rely on it, so it is done all the same.
    async fn warn_of_surprises(&self, context: &mut Context, room: &Room) -> Result<(), Failure> {
        if self.text == ["-"] {
            context.notice("the message is a dash: to send stdin, leave out the `-`".to_owned()).await?;
        }
        if let Some(nick) = context.args.nick.clone().filter(|_| context.args.nick_is_new) {
            let before = room
                .clone()
                .with_earlier(false)
                .lines(Page::Newest(LOOK_BACK))
                .await?
                .into_iter()
                .rfind(|line| line.own);
            if before.is_none_or(|before| before.nick != nick.trim()) {
                let text = format!(
                    "this profile is now called {nick} in {}, also for later messages; --name PROFILE keeps a script apart",
                    self.target
                );
                context.notice(text).await?;
            }
        }
        Ok(())
    }

    /// Says where a direct message is, if the node ends now and the other author does not have it.
    async fn report_delivery(&self, context: &mut Context, room: &Room, last: Option<Key>) -> Result<(), Failure> {
        if context.client.attached_to().is_some() || last.is_none() || room.delivered().await? {
            return Ok(());
        }
        let (room, keys) = (self.target.clone(), context.client.carried(self.target.clone()).await?);
        let is_carried = last.is_some_and(|last| keys.contains(&last));
        let report = if is_carried { Private::Carried { room, keys } } else { Private::Undelivered(room) };
        context.mention(&Report::Private(report)).await
    }

    /// Says that a new room is empty: its name may be a typo.
    async fn warn_if_alone(&self, context: &mut Context, room: &Room) -> Result<(), Failure> {
        let seen = context.client.seen_rooms(SEEN).await?;
        if seen.iter().any(|seen| seen.name.as_ref() == Some(&self.target)) || room.delivered().await? {
            return Ok(());
        }
        let others = nearby::describe(&nearby::rooms(&context.client, &self.target).await);
        let others = others.map(|others| format!("; {others}")).unwrap_or_default();
        context.notice(format!("{}, and nobody else is in it{others}", warnings::new_room(&self.target))).await
    }

    async fn report(&self, context: &mut Context, said: Option<Message>) -> Result<Option<Key>, Failure> {
        let Some(message) = said else { return Ok(None) };
        let key = message.key;
        context.mention(&Report::Posted { room: self.target.clone(), line: Box::new(message.into()) }).await?;
        Ok(Some(key))
    }

    /// Sends the lines of stdin, and reports each one that is stored. Returns the last of these. A line that is too long is
    /// skipped, and any other failure ends it.
    async fn send_lines(&self, context: &mut Context, skipped: &mut u64) -> Result<Option<Key>, Failure> {
        let (mut stdin, mut outbox) = (stdin(ENDLESS)?, Outbox::new(context.client.clone()));
        let (mut reading, mut number, mut last, mut failure) = (true, 0, None, None);
        loop {
            tokio::select! {
                biased;
                input = stdin.next(), if reading && !outbox.is_full() => {
                    number += u64::from(input != Some(Input::Replaced));
                    match input.map(within_limit) {
                        None => reading = false,
                        Some(Input::Line(line)) if line.is_empty() => {}
                        Some(Input::Line(line)) => {
                            warnings::of_text(context, &self.target, &line).await?;
                            outbox.post(number, self.target.clone(), Post::text(line));
                        }
                        Some(Input::Replaced) => {
                            if let Err(error) = warn_of_replaced(context).await {
                                (reading, failure) = (false, Some(error));
                            }
                        }
                        Some(Input::TooLong(length)) => {
                            *skipped += 1;
                            let message = format!("line {number} was not sent: it has {length} bytes, and the limit is {MAX_BODY}");
                            context.mention(&Report::Error { code: "too-long".into(), message }).await?;
                        }
                        Some(Input::Endless(limit)) => {
                            let why = format!("line {number} has more than {limit} bytes, so the rest of the input is not read");
                            (reading, failure) = (false, Some(Failure::usage(why)));
                        }
                        Some(Input::Broken(why)) => (reading, failure) = (false, Some(Failure::unexpected(why))),
                    }
                },
                Some(Finished::Post { number, result, .. }) = outbox.next() => match result {
                    // The limit of a conversation is lower.
                    Err(problem) if problem.code == "too-long" => {
                        *skipped += 1;
                        let message = format!("line {number} was not sent: {problem}");
                        context.mention(&Report::Error { code: problem.code, message }).await?;
                    }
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
        let confirmed = session::handing_over(&context.client, self.timeout, room.on_disks(last, self.wait));
        match tokio::time::timeout(self.timeout, confirmed).await {
            Ok(Ok(receipt)) => {
                context.mention(&Report::OnDisks { room: self.target.clone(), message: last.id, receipt }).await?;
                via::deposit(context, room, last).await.map(drop)
            }
            // The node has ended in the meantime, and there is no other.
            Ok(Err(problem)) => {
                Err(Failure::unconfirmed(format!("the message is stored here, and perhaps nowhere else: {problem}")))
            }
            Err(_) => {
                let receipts = room.receipts(vec![last]).await?;
                let on = receipts.into_iter().flatten().next().map_or(0, |receipt| receipt.on.len());
                let relay = if via::deposit(context, room, last).await? { " and at the relay" } else { "" };
                let (waited, wanted) = (self.timeout.as_secs_f64(), self.wait);
                Err(Failure::unconfirmed(format!(
                    "after {waited} s, {on} of {wanted} other members have the message on disk; it is stored here{relay}, and \
                     others get it when they connect"
                )))
            }
        }
    }
}

fn token(text: &str) -> Result<PostToken, &'static str> {
    let is_valid = matches!(text.len(), 32 | 64) && text.bytes().all(|byte| byte.is_ascii_hexdigit());
    text.get(..32).filter(|_| is_valid).ok_or("a token has 32 hex digits, or is a message's id")?.to_owned().try_into()
}

/// Stdin lets lines pass that are a little longer than a message.
fn within_limit(input: Input) -> Input {
    match input {
        Input::Line(line) if line.len() > MAX_BODY => Input::TooLong(line.len()),
        input => input,
    }
}

async fn warn_of_replaced(context: &mut Context) -> Result<(), Failure> {
    let message = "the input is not valid UTF-8: invalid bytes were replaced by \u{fffd}".to_owned();
    context.mention(&Report::Error { code: "not-utf8".into(), message }).await
}

/// Reads all of stdin as one message.
async fn read_all(context: &mut Context) -> Result<String, Failure> {
    let (mut stdin, mut text) = (stdin(LONGEST)?, String::new());
    while let Some(input) = stdin.next().await {
        match within_limit(input) {
            Input::Line(line) if text.len() + line.len() > MAX_BODY => {
                return Err(too_long(text.len() + line.len(), ", or use --lines"));
            }
            Input::Line(line) => text.extend([&line, "\n"]),
            Input::Replaced => warn_of_replaced(context).await?,
            Input::TooLong(length) | Input::Endless(length) => return Err(too_long(length, "")),
            Input::Broken(why) => return Err(Failure::unexpected(why)),
        }
    }
    Ok(text.trim_end_matches('\n').to_owned())
}

fn too_long(length: usize, advice: &str) -> Failure {
    Failure::usage(format!(
        "the message has at least {length} bytes, and the limit is {MAX_BODY}: send it in parts{advice}"
    ))
}
