//! A command while it is carried out: what it has started from, and where its reports go.

use distchat_node::{AuthorId, Code, RoomName};
use tokio::sync::mpsc;

use crate::base::hints::Hints;
use crate::execute::{ExecutionContext, Outcome, profile};
use crate::features::private::former;
use crate::features::private::report::PrivateReport;
use crate::model::counts;
use crate::model::policy::{Policy, ResultReader};
use crate::model::question::Question;
use crate::model::report::Report;
use crate::rpc::{Client, Problem, Room};

pub(crate) struct Run {
    pub(super) context: ExecutionContext,
    pub(crate) outcome: Outcome,
    /// If set, reports are sent here instead of being collected in the outcome.
    stream: Option<mpsc::Sender<Report>>,
}

impl Run {
    pub(crate) fn new(context: ExecutionContext, stream: Option<mpsc::Sender<Report>>) -> Self {
        let outcome = Outcome { current: context.current.clone(), ..Outcome::default() };
        Self { context, outcome, stream }
    }

    pub(super) fn node(&self) -> Client {
        self.context.node.clone()
    }

    pub(super) fn policy(&self) -> Policy {
        self.context.policy
    }

    /// Returns the name of the current room.
    pub(super) fn current(&self) -> Result<RoomName, Problem> {
        self.context.current.clone().ok_or_else(|| Problem::no_room(self.policy().hints))
    }

    pub(super) fn named_or_current(&self, named: Option<RoomName>) -> Result<RoomName, Problem> {
        match named {
            Some(name) => Ok(name),
            None => self.current(),
        }
    }

    /// Returns the current room, which must be open.
    pub(super) fn room(&self) -> Result<Room, Problem> {
        self.room_named(&self.current()?)
    }

    /// Returns a room that must be open already.
    pub(super) fn room_named(&self, name: &RoomName) -> Result<Room, Problem> {
        // The list of open rooms may then be outdated, so it is left to the node to refuse a closed room.
        if !self.policy().keeps_rooms_open {
            return Ok(Room::new(self.node(), name.clone()));
        }
        let Some(room) = self.context.node.room(name) else {
            let advice = match self.policy().hints {
                Hints::Controls => "choose or join it first".to_owned(),
                Hints::Slash | Hints::Shell => format!("/join {name} opens it"),
            };
            return Err(Problem::new(Code::RoomNotOpen, format!("the room {name} is not open; {advice}")));
        };
        Ok(room.with_earlier(self.policy().is_for_people()))
    }

    /// Makes a room the current one. For a chat, this also opens it; a command in a shell ends here, and needs no open room.
    pub(super) async fn enter(&mut self, room: &RoomName, nick: Option<&str>) -> Result<(), Problem> {
        if self.policy().keeps_rooms_open {
            profile::open_as(&self.context.node, room, nick).await?;
        }
        self.outcome.entered = Some(room.clone());
        self.outcome.current = Some(room.clone());
        Ok(())
    }

    pub(super) async fn tell(&mut self, report: Report) {
        let report = self.counted_for_reader(report).await;
        match &self.stream {
            Some(stream) => {
                // If nobody listens any more, a change is finished all the same.
                let _ = stream.send(report).await;
            }
            None => self.outcome.reports.push(report),
        }
    }

    pub(super) async fn tell_private(&mut self, reports: Vec<PrivateReport>) {
        for report in reports {
            self.tell(Report::Private(report)).await;
        }
    }

    /// Says which of these people have left a team of the user.
    pub(super) async fn warn_of_former_colleagues(&mut self, authors: &[AuthorId]) {
        let departed = former::among(&self.context.node, authors).await;
        self.notices(departed.iter().map(former::notice).collect::<Vec<_>>()).await;
    }

    pub(super) async fn notice(&mut self, text: String) {
        self.tell(Report::Notice(text)).await;
    }

    pub(super) async fn notices(&mut self, texts: impl IntoIterator<Item = String>) {
        // The iterator need not be `Send`, so it is not held across an `await`.
        let texts: Vec<String> = texts.into_iter().collect();
        for text in texts {
            self.notice(text).await;
        }
    }

    /// Ends the command with a question.
    ///
    /// If it would hide the earlier reports, they move into its text. That loses nothing:
    /// before a question, a command reports only warnings.
    pub(super) async fn ask(&mut self, mut question: Question) -> Result<(), Problem> {
        if self.policy().question_hides_reports {
            let reports = std::mem::take(&mut self.outcome.reports);
            for warning in reports.into_iter().filter_map(|report| warning_text(report, self.policy().hints)) {
                question.text.push('\n');
                question.text.push_str(&warning);
            }
        }
        self.tell(Report::Question(question.into())).await;
        Ok(())
    }

    /// Corrects the numbers of messages in a report for people, who count only lines: see [`counts`].
    async fn counted_for_reader(&self, mut report: Report) -> Report {
        if self.policy().reader == ResultReader::People {
            Box::pin(counts::count_lines(&self.context.node, &mut report)).await;
        }
        report
    }
}

fn warning_text(report: Report, hints: Hints) -> Option<String> {
    match report {
        Report::Notice(text) => Some(text),
        Report::Private(private) => {
            let (_rows, notice) = private.text(hints);
            notice
        }
        _ => None,
    }
}
