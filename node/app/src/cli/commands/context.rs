//! What a command works with: the node, the options, and the output.

use std::io::IsTerminal;
use std::time::Duration;

use distchat_client::exit::Failure;
use distchat_client::printer::Printer;
use distchat_client::private::secret;
use distchat_client::private::via::mailbox;
use distchat_client::report::Report;
use distchat_client::rpc::{Client, Room};
use distchat_client::session::{self, Keeper};
use distchat_client::stdio::input::{Input, LONGEST, Stdin};
use distchat_client::stdio::output::Closed;
use distchat_client::text::Wording;
use distchat_client::{counts, profile};
use distchat_node::{Config, RoomName, StateChange};

use crate::cli::args::Args;
use crate::cli::terminal::prompt::{self, Prompt};

/// The node, options and output of a command.
pub(crate) struct Context {
    pub(crate) client: Client,
    pub(crate) args: Args,
    pub(super) printer: Printer,
    /// A piped stdin, from the first question on. It reads ahead, so all questions share it.
    answers: Option<Stdin>,
}

impl Context {
    pub(crate) fn new(client: Client, args: Args, printer: Printer) -> Self {
        Self { client, args, printer, answers: None }
    }

    /// Tells the user something, and waits until the text is on its way. So a command never runs ahead of a slow
    /// reader.
    pub(super) async fn say(&mut self, report: &Report) -> Result<(), Failure> {
        self.tell(report).await.map_err(Failure::from)
    }

    /// Like [`Self::say`], for commands that do more than print: they continue even if nobody reads their output.
    pub(super) async fn mention(&mut self, report: &Report) -> Result<(), Failure> {
        match self.tell(report).await {
            Err(Closed::ByReader) => {
                // Discard it, since much more may follow.
                self.printer.stdout.forget();
                Ok(())
            }
            told => told.map_err(Failure::from),
        }
    }

    async fn tell(&mut self, report: &Report) -> Result<(), Closed> {
        // These may repeat what the user has typed.
        match report {
            Report::Notice(text) => self.printer.say(&Report::Notice(secret::hide(text))),
            Report::Error { code, message } => {
                self.printer.say(&Report::Error { code: code.clone(), message: secret::hide(message) });
            }
            _ if self.printer.wording() == Wording::Plain => {
                let recounted = Box::pin(counts::recount(&self.client, report)).await;
                self.printer.say(recounted.as_ref().unwrap_or(report));
            }
            _ => self.printer.say(report),
        }
        while self.printer.stdout.is_pending() {
            self.printer.stdout.send().await?;
        }
        Ok(())
    }

    /// Writes a notice to stderr.
    pub(super) async fn notice(&mut self, text: String) -> Result<(), Failure> {
        self.mention(&Report::Notice(text)).await
    }

    /// Asks a question, and fails with the text `otherwise` unless the answer is yes.
    pub(super) async fn confirm(&mut self, question: &str, otherwise: &str) -> Result<(), Failure> {
        let is_agreed = self.agrees(question).await?;
        require(is_agreed, otherwise)
    }

    /// Whether a person seems to be there, who can see a question and answer it.
    pub(super) fn is_watched(&self) -> bool {
        !self.args.json && crate::cli::terminal::job::is_typed()
    }

    /// Like [`Self::confirm`], but goes on if nobody answers, as for a script.
    pub(super) async fn confirm_if_answered(&mut self, prompt: Prompt<'_>, otherwise: &str) -> Result<(), Failure> {
        let answer = prompt.ask(async |text| self.notice(text).await).await?;
        require(answer.unwrap_or(true), otherwise)
    }

    /// Like [`Self::confirm`], but silence at a terminal means no.
    pub(super) async fn confirm_in_time(&mut self, prompt: Prompt<'_>, otherwise: &str) -> Result<(), Failure> {
        let is_agreed = self.agrees_in_time(prompt).await?;
        require(is_agreed, otherwise)
    }

    /// Asks a question, and returns whether the answer is yes.
    pub(super) async fn agrees(&mut self, question: &str) -> Result<bool, Failure> {
        self.notice(format!("{question} [y/N]")).await?;
        if std::io::stdin().is_terminal() {
            return Ok(prompt::read_answer().await);
        }
        let mut answers = self.answers.take().map_or_else(|| stdin(LONGEST), Ok)?;
        let answer = answers.next().await;
        self.answers = Some(answers);
        Ok(matches!(answer, Some(Input::Line(line)) if prompt::is_yes(&line)))
    }

    /// Like [`Self::agrees`], but silence at a terminal means no.
    pub(super) async fn agrees_in_time(&mut self, prompt: Prompt<'_>) -> Result<bool, Failure> {
        if !std::io::stdin().is_terminal() {
            return self.agrees(prompt.question).await;
        }
        let answer = prompt.ask(async |text| self.notice(text).await).await?;
        Ok(answer.unwrap_or(false))
    }

    /// Gives a person who has no name their login name, and says so. For a command that brings them to new people.
    pub(super) async fn take_login_name(&mut self) -> Result<(), Failure> {
        let node = self.client.clone();
        // Another profile goes by its own name.
        let may_lack_name = self.args.nick.is_none() && node.profile() == Config::default().profile;
        let Some(login) = profile::login_name().filter(|_| may_lack_name && self.is_watched()) else { return Ok(()) };
        let has_posted_name = node.find_person(node.author().to_string()).await.is_ok_and(|own| own.nick.is_some());
        if has_posted_name || node.profile_state().await?.nick.is_some() {
            return Ok(());
        }
        node.change_state(StateChange::Nick(login.clone())).await?;
        self.notice(format!("you appear as {login}; /nick in the chat changes that")).await
    }

    /// Shows the warnings about the profile. If another program runs the node, that one has shown them.
    pub(crate) async fn warn(&mut self) -> Result<(), Failure> {
        if self.client.attached_to().is_none() {
            for message in self.client.warnings() {
                self.mention(&Report::Error { code: "profile".into(), message }).await?;
            }
        }
        Ok(())
    }

    /// Opens a room to read its history, which it must have here. This is only a visit: what a user only reads does not
    /// stay in their chats.
    pub(super) async fn open_stored(&mut self, name: &RoomName) -> Result<Room, Failure> {
        self.check_stored(name).await?;
        Ok(self.client.visit_room(name).await?)
    }

    pub(super) async fn is_stored(&self, name: &RoomName) -> Result<bool, Failure> {
        // Listing all rooms opens the periods of each.
        if name.is_private() && self.client.line_counts(Some(name.clone())).await.is_ok_and(|it| !it.is_empty()) {
            return Ok(true);
        }
        Ok(self.client.stored_rooms().await?.iter().any(|room| room.name == *name))
    }

    /// Fails unless the profile has this room.
    pub(super) async fn check_stored(&mut self, name: &RoomName) -> Result<(), Failure> {
        if !self.is_stored(name).await? {
            let message = format!("this profile has no room {name}: `distchat rooms` lists its rooms");
            self.say(&Report::Error { code: "no-such-room".into(), message }).await?;
            return Err(Failure::nothing());
        }
        Ok(())
    }

    /// Gives others time to fetch what was sent, if the node ends with this command.
    pub(super) async fn linger(&self) {
        self.linger_for(Keeper::MemberOrRelay).await;
    }

    pub(super) async fn linger_for(&self, keeper: Keeper) {
        if self.client.attached_to().is_none() {
            session::linger(self.client.clone(), self.args.linger, keeper).await;
        }
    }

    /// Gives a node that was started for this command time to fetch what its relays have kept.
    pub(super) async fn fetch_mail(&self) {
        if self.client.attached_to().is_none() {
            mailbox::exchange_within(&self.client, self.args.linger).await;
        }
    }

    /// Gives a node that was started for this command time to find others.
    pub(super) async fn await_peers(&self) {
        const POLL_INTERVAL: Duration = Duration::from_millis(50);
        if self.client.attached_to().is_none() {
            let found = async {
                while self.client.peers().is_empty() {
                    tokio::time::sleep(POLL_INTERVAL).await;
                }
                // Other nodes answer at about the same time.
                tokio::time::sleep(self.args.linger.min(Duration::from_secs(1))).await;
            };
            let _ = tokio::time::timeout(self.args.linger, found).await;
        }
    }

    /// Stops the node if it runs in this process, and waits until all output has been written.
    pub(crate) async fn close(mut self) -> Result<(), Failure> {
        self.client.shutdown().await;
        self.printer.stdout.finish().await.map_err(Failure::from)
    }
}

fn require(is_agreed: bool, otherwise: &str) -> Result<(), Failure> {
    is_agreed.then_some(()).ok_or_else(|| Failure::usage(format!("{otherwise}: answer y, or give --yes")))
}

/// Starts reading stdin, up to a line of more than `limit` bytes.
pub(super) fn stdin(limit: usize) -> Result<Stdin, Failure> {
    Stdin::start(limit).map_err(|error| Failure::unexpected(format!("stdin cannot be read: {error}")))
}

#[cfg(test)]
mod tests {
    use std::ffi::OsString;
    use std::io::{ErrorKind, Write};

    use super::*;
    use crate::cli::args;
    use distchat_client::exit::UNCONFIRMED;
    use distchat_client::printer::View;
    use distchat_client::rpc::FrontEnd;
    use distchat_client::stdio::diagnostics::Diagnostics;
    use distchat_client::stdio::output::Output;
    use distchat_samples::room_name;

    /// A pipe whose reader has gone.
    struct Unread;

    impl Write for Unread {
        fn write(&mut self, _bytes: &[u8]) -> std::io::Result<usize> {
            Err(ErrorKind::BrokenPipe.into())
        }

        fn flush(&mut self) -> std::io::Result<()> {
            Ok(())
        }
    }

    /// Returns a command, and a desk whose output nobody reads.
    async fn unread(line: &str) -> (Context, crate::cli::commands::Verb) {
        let line = line.split(' ').map(OsString::from).collect::<Vec<_>>();
        let args = args::of(&args::parse(&line).unwrap()).unwrap();
        let verb = args.verb.clone().unwrap();
        let config = Config { memory: true, offline: true, ..Config::default() };
        let client = Client::start(config, FrontEnd::Command).await.unwrap();
        let mut printer =
            Printer::to(Output::to(Unread).unwrap(), View::Json { all_events: false }, Diagnostics::kept(1).0);
        printer.stdout.push("somebody reads this, and goes");
        printer.stdout.finish().await.unwrap_err();
        printer.stdout.forget();
        (Context::new(client, args, printer), verb)
    }

    #[tokio::test]
    async fn send_waits_for_receipts_with_closed_stdout() {
        let (mut context, verb) = unread("distchat --json send general --wait 1 --timeout 0.01 hello").await;
        let failure = verb.run(&mut context).await.unwrap_err();
        assert_eq!(failure.code, UNCONFIRMED, "{failure:?}");
        let room = context.client.open_room(&room_name("general")).await.unwrap();
        assert_eq!(room.lines(distchat_node::Page::Newest(10)).await.unwrap().len(), 1);
        assert!(!context.printer.stdout.is_pending());
        assert_eq!(context.close().await.unwrap_err().code, 0);
    }

    #[tokio::test]
    async fn verify_finishes_with_closed_stdout() {
        let (mut context, verb) = unread("distchat --json verify").await;
        context
            .client
            .open_room(&room_name("general"))
            .await
            .unwrap()
            .post(distchat_node::Post::text("hello"))
            .await
            .unwrap();
        verb.run(&mut context).await.unwrap();
        context.client.shutdown().await;
    }
}
