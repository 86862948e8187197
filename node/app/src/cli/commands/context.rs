//! What a command works with: the node, the options, the output, and the user's answers.

use distchat_client::base::stdio::output::OutputClosed;
use distchat_client::execute::review::{Entry, Facts, Verdict, review, target};
use distchat_client::execute::{self, Outcome, warnings};
use distchat_client::features::private::secret;
use distchat_client::features::team::rooms::TeamRooms;
use distchat_client::model::command::Command;
use distchat_client::model::policy::{Policy, WaitPolicy};
use distchat_client::model::question::{Consent, Question};
use distchat_client::model::report::Report;
use distchat_client::output::printer::Printer;
use distchat_client::rpc::{Client, Problem};
use distchat_node::{ByteSize, Code, RoomName};
use tokio::sync::mpsc;

use super::progress::ProgressDisplay;
use crate::cli::args::Args;
use crate::cli::terminal::answers::Answers;

/// By how many reports a command may be ahead of the reader of its output.
const MAX_QUEUED_REPORTS: usize = 64;

/// The node, options and output of a command.
pub(crate) struct Context {
    pub(crate) client: Client,
    pub(crate) args: Args,
    /// Set by a command that has replaced `client` and `args`, and is to run again with them.
    pub(crate) runs_again: bool,
    pub(super) printer: Printer,
    pub(super) policy: Policy,
    answers: Answers,
    /// Read at the start of a person's command. It stays empty for a script.
    teams: Box<TeamRooms>,
}

impl Context {
    pub(crate) fn new(client: Client, args: Args, printer: Printer) -> Self {
        let answers = Answers::new(args.json);
        let waiting = WaitPolicy::ToTheEnd { linger: args.linger, linger_is_given: args.linger_is_given };
        let policy = Policy::shell(answers.source(), waiting, printer.reader());
        Self { client, args, runs_again: false, printer, policy, answers, teams: Box::default() }
    }

    /// Carries out a command in a room, and fails if that room could not catch up.
    pub(super) async fn run(&mut self, room: Option<&RoomName>, command: Command) -> Result<(), Problem> {
        let outcome = self.execute(self.execution_in(room), command).await?;
        let sync_problem = outcome.behind;
        match sync_problem {
            Some(problem) => Err(problem),
            None => Ok(()),
        }
    }

    /// Returns the first argument of [`Self::execute`], for a command in this room.
    pub(super) fn execution_in(&self, room: Option<&RoomName>) -> execute::ExecutionContext {
        let mut execution = execute::ExecutionContext::new(self.client.clone(), room.cloned(), self.policy);
        execution.nick = self.args.session(&self.client).nick;
        execution.has_name = self.args.nick.is_some();
        execution.download_dir.clone_from(&self.args.download_dir);
        execution
    }

    /// Carries out a command, prints its reports, and asks its question. After a yes, carries out the command that
    /// belongs to this answer.
    pub(super) async fn execute(
        &mut self,
        execution: execute::ExecutionContext,
        mut command: Command,
    ) -> Result<Outcome, Problem> {
        loop {
            let (sender, reports) = mpsc::channel(MAX_QUEUED_REPORTS);
            let printing = Box::pin(self.print(reports, command.only_prints()));
            // Only a failure to print cancels the command. If the command itself fails, its reports are still printed.
            let running = async { Ok(execute::stream(execution.clone(), command, sender).await) };
            let (result, question) = tokio::try_join!(Box::pin(running), printing)?;
            let outcome = result?;
            let Some(question) = question else { return Ok(outcome) };
            self.confirm(&question).await?;
            // The first answer is the one for yes.
            match question.answers.into_iter().next() {
                Some(yes) => command = yes.command,
                None => return Ok(outcome),
            }
        }
    }

    /// Prints reports until their command has ended. Returns the question with which it has ended. With `needs_reader`, a
    /// closed stdout is a failure.
    async fn print(
        &mut self,
        mut reports: mpsc::Receiver<Report>,
        needs_reader: bool,
    ) -> Result<Option<Box<Question>>, Problem> {
        let mut progress = None;
        let mut question = None;
        while let Some(report) = reports.recv().await {
            if let Report::Indexing { done, of } = report {
                progress.get_or_insert_with(|| ProgressDisplay::new("indexing", of)).set(done, of);
                continue;
            }
            if let Report::Exporting(latest) = report {
                let bar = progress.get_or_insert_with(|| ProgressDisplay::new("exporting", latest.of));
                bar.set(latest.done, latest.of);
                if latest.bytes > 0 {
                    bar.set_label(&format!("exporting ({})", ByteSize(latest.bytes)));
                }
                continue;
            }
            progress = None;
            match report {
                Report::Question(asked) => question = Some(asked),
                report if needs_reader => self.say(&report).await?,
                report => self.say_if_read(&report).await?,
            }
        }
        Ok(question)
    }

    /// Tells the user something, and waits until the text is on its way. So a slow reader slows the command down, and a
    /// closed stdout ends it.
    pub(super) async fn say(&mut self, report: &Report) -> Result<(), Problem> {
        self.write(report).await.map_err(Problem::from)
    }

    /// Like [`Self::say`], for commands that do more than print: they continue even if nobody reads their output.
    pub(super) async fn say_if_read(&mut self, report: &Report) -> Result<(), Problem> {
        match self.write(report).await {
            Err(OutputClosed::ByReader) => {
                // Discard the unwritten text, since much more may follow.
                self.printer.stdout.forget();
                Ok(())
            }
            written => written.map_err(Problem::from),
        }
    }

    async fn write(&mut self, report: &Report) -> Result<(), OutputClosed> {
        // Notices and errors may repeat a secret that the user has typed.
        match report {
            Report::Notice(text) => self.printer.say(&Report::Notice(secret::hide(text))),
            Report::Error { code, message } => {
                self.printer.say(&Report::Error { code: *code, message: secret::hide(message) });
            }
            _ => self.printer.say(report),
        }
        while self.printer.stdout.is_pending() {
            self.printer.stdout.send().await?;
        }
        Ok(())
    }

    /// Writes a notice to stderr.
    pub(super) async fn notice(&mut self, text: String) -> Result<(), Problem> {
        self.say_if_read(&Report::Notice(text)).await
    }

    /// Asks a question, and returns whether the answer is yes.
    pub(super) async fn agrees(&mut self, question: &Question) -> Result<bool, Problem> {
        let printer = &mut self.printer;
        // A notice is one line, while a dialog's text may have paragraphs.
        let say = |text: &str| printer.say(&Report::Notice(secret::hide(&text.replace('\n', " "))));
        self.answers.agrees(question, say).await
    }

    /// Asks a question, and fails unless the answer is yes.
    pub(super) async fn confirm(&mut self, question: &Question) -> Result<(), Problem> {
        if self.agrees(question).await? {
            return Ok(());
        }
        let Some(prompt) = &question.prompt else { return Err(Problem::usage("nothing was done".to_owned())) };
        let is_only_for_people = matches!(prompt.consent, Consent::Withheld { .. });
        let advice = match prompt.has_yes_flag {
            true if is_only_for_people => ": to do it anyway, give --yes",
            true => ": answer y, or give --yes",
            false => "",
        };
        Err(Problem::usage(format!("{}{advice}", prompt.unchanged)))
    }

    /// Whether a person seems to be there, who can see a question and answer it.
    pub(super) fn has_person(&self) -> bool {
        self.answers.is_person()
    }

    /// Lets private rooms go by their titles, if a person reads the output.
    pub(super) async fn load_titles(&mut self) {
        if !self.has_person() {
            return;
        }
        let teams = Box::pin(TeamRooms::read(&self.client)).await;
        if let Some(teams) = teams {
            self.printer.set_teams(teams.clone());
            *self.teams = teams;
        }
    }

    /// Shows the warnings about the profile. If another program runs the node, that one has shown them.
    pub(crate) async fn warn_of_profile(&mut self) -> Result<(), Problem> {
        if self.client.attached_to().is_none() {
            for message in self.client.warnings() {
                self.say_if_read(&Report::Error { code: Code::Profile, message }).await?;
            }
        }
        Ok(())
    }

    /// Fails unless the user surely means the readers of a room, or says so when asked.
    pub(super) async fn review_target(&mut self, room: &RoomName) -> Result<(), Problem> {
        let Some(doubt) = Box::pin(target::doubt(&self.client, room, self.has_person())).await? else { return Ok(()) };
        self.review(Entry::Target(&doubt), room).await
    }

    /// Fails unless the user surely means a text for this room, or says so when asked.
    pub(super) async fn review_text(&mut self, room: &RoomName, text: &str) -> Result<(), Problem> {
        self.review(Entry::Text(text), room).await
    }

    /// Returns why a text needs `--yes`, for a command that cannot ask.
    pub(super) fn doubt_about_text(&self, room: &RoomName, text: &str) -> Option<String> {
        match review(Entry::Text(text), &Facts::new(Some(room), &self.teams), self.policy) {
            Verdict::GoOn => None,
            Verdict::Ask(question) => Some(question.text),
            Verdict::Refuse(problem) => Some(problem.message),
        }
    }

    async fn review(&mut self, entry: Entry<'_>, room: &RoomName) -> Result<(), Problem> {
        match review(entry, &Facts::new(Some(room), &self.teams), self.policy) {
            Verdict::GoOn => Ok(()),
            Verdict::Ask(question) => Box::pin(self.confirm(&question)).await,
            Verdict::Refuse(problem) => Err(problem),
        }
    }

    /// Says what a chat would show as the alerts of a room.
    pub(super) async fn warn_of_alerts(&mut self, room: &RoomName) -> Result<(), Problem> {
        let warnings = Box::pin(warnings::of_alerts(&self.client, room)).await;
        if !warnings.is_empty() {
            // The command may have brought a room of the same name.
            self.load_titles().await;
        }
        for warning in warnings {
            self.notice(warning).await?;
        }
        Ok(())
    }

    /// Stops the node if it runs in this process, and waits until all output has been written.
    pub(crate) async fn close(mut self) -> Result<(), Problem> {
        self.client.shutdown().await;
        self.printer.stdout.finish().await.map_err(Problem::from)
    }
}

#[cfg(test)]
mod tests {
    use std::ffi::OsString;
    use std::io::{ErrorKind, Write};

    use distchat_node::Node;

    use super::*;
    use crate::cli::args;
    use distchat_client::base::stdio::diagnostics::Diagnostics;
    use distchat_client::base::stdio::output::SessionOutput;
    use distchat_client::output::printer::OutputFormat;
    use distchat_client::rpc::FrontEnd;
    use distchat_samples::room_name;

    /// A pipe whose reader has gone.
    struct ClosedPipe;

    impl Write for ClosedPipe {
        fn write(&mut self, _bytes: &[u8]) -> std::io::Result<usize> {
            Err(ErrorKind::BrokenPipe.into())
        }

        fn flush(&mut self) -> std::io::Result<()> {
            Ok(())
        }
    }

    /// Returns a command, and a context whose output nobody reads.
    async fn unread(line: &str) -> (Context, crate::cli::commands::Verb) {
        let line = line.split(' ').map(OsString::from).collect::<Vec<_>>();
        let args = args::of(&args::parse(&line).unwrap()).unwrap();
        let verb = args.verb.clone().unwrap();
        let config = Node::builder().memory(true).offline(true);
        let client = Client::start(config, FrontEnd::Command).await.unwrap();
        let mut printer = Printer::to(
            SessionOutput::to(ClosedPipe).unwrap(),
            OutputFormat::Json { all_events: false },
            Diagnostics::kept(1).0,
        );
        printer.stdout.push("somebody reads this, and goes");
        printer.stdout.finish().await.unwrap_err();
        printer.stdout.forget();
        (Context::new(client, args, printer), verb)
    }

    #[tokio::test]
    async fn send_waits_for_receipts_with_closed_stdout() {
        let (mut context, verb) = unread("distchat --json send general --wait 1 --timeout 0.01 hello").await;
        let failure = verb.run(&mut context).await.unwrap_err();
        assert_eq!(failure.code, Code::Unconfirmed, "{failure:?}");
        let room = context.client.open_room(&room_name("general")).await.unwrap();
        assert_eq!(room.lines(distchat_node::Page::Newest(10)).await.unwrap().len(), 1);
        assert!(!context.printer.stdout.is_pending());
        assert_eq!(context.close().await.unwrap_err().code, Code::Unread);
    }

    #[tokio::test]
    async fn verify_finishes_with_closed_stdout() {
        let (mut context, verb) = unread("distchat --json verify").await;
        let room = context.client.open_room(&room_name("general")).await.unwrap();
        room.post(distchat_node::Post::text("hello")).await.unwrap();
        verb.run(&mut context).await.unwrap();
        context.client.shutdown().await;
    }
}
