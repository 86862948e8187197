//! What the page gets back for a command.
//!
//! The page words the fields that end in `_parts`.

use distchat_client::base::clock::Clock;
use distchat_client::base::hints::Hints;
use distchat_client::base::notice::Notice;
use distchat_client::features::private::PrivateAction;
use distchat_client::features::private::report::PrivateReport;
use distchat_client::features::team::rooms::TeamRooms;
use distchat_client::features::team::{self, TeamReport};
use distchat_client::model::command::{Agreed, Command};
use distchat_client::model::question;
use distchat_client::model::report::{OutputLine, Report};
use distchat_client::output::text::TextView;
use distchat_node::RoomName;
use serde::Serialize;

use crate::lines::{HexKey, Hit, escaped};

/// What came of an input.
#[derive(Default, Serialize)]
pub(crate) struct Output {
    /// Nothing was done yet. The page repeats the call with the user's reply.
    pub(super) question: Option<Question>,
    /// Whether the user gets the input back unsent, because they have chosen to do something else first.
    pub(super) gives_back: bool,
    /// The line that was posted.
    pub(crate) posted: Option<HexKey>,
    pub(super) entered: Option<RoomName>,
    /// Whether the room of the input was left.
    pub(super) left: bool,
    /// A new invitation to a team.
    pub(super) invitation: Option<String>,
    /// Rows of output, as a terminal gets them.
    pub(super) data: Vec<String>,
    /// Lines that the user can go to.
    pub(super) hits: Vec<Hit>,
    pub(super) notice_parts: Vec<Notice>,
    /// A notice that names the commands to type next. It is kept apart, because a dialog has buttons for them instead.
    #[serde(skip)]
    pub(super) advice: Option<Notice>,
    pub(super) form: Form,
}

/// How the page shows the rows and the notices.
#[derive(Clone, Copy, Default, Serialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Form {
    /// Rows are shown in a dialog. If there are no rows, the notices are toasts.
    #[default]
    Dialog,
    /// The rows are among the notices.
    Toasts,
    /// They stay until the user dismisses them.
    Banners,
    /// The page's lists show what has changed, so there are no rows.
    NoticesOnly,
}

#[derive(Serialize)]
pub(super) struct Question {
    title: &'static str,
    text_parts: Vec<Notice>,
    /// The labels by which the page replies.
    answers: Vec<String>,
    answer_parts: Vec<Notice>,
    /// The keys of those whom an answer invites to a new room. The page sends them back with the answer.
    invitees: Vec<String>,
}

impl Form {
    pub(super) fn of(command: &Command) -> Self {
        match command {
            Command::Private(PrivateAction::Accept(_) | PrivateAction::Block(_) | PrivateAction::Unblock(_)) => {
                Self::NoticesOnly
            }
            Command::Private(PrivateAction::Verify(..)) => Self::Toasts,
            Command::Team(action) | Command::Agreed(Agreed::Team(action))
                if matches!(**action, team::TeamAction::Remove { .. }) =>
            {
                Self::Banners
            }
            _ => Self::Dialog,
        }
    }
}

impl Output {
    pub(super) fn asking(question: &question::Question, teams: &TeamRooms) -> Self {
        let question = Question {
            title: question.title,
            text_parts: question.text.lines().map(|line| teams.read_notice(&escaped(line))).collect(),
            answers: question.answers.iter().map(|answer| escaped(&answer.full_label())).collect(),
            answer_parts: question.answers.iter().map(|answer| teams.read_notice(&escaped(&answer.label))).collect(),
            invitees: question.invitees(),
        };
        Self { question: Some(question), ..Self::default() }
    }

    /// Returns an output that only says something. The text must be escaped.
    pub(super) fn saying(text: &str) -> Self {
        Self { notice_parts: vec![Notice::read(text)], ..Self::default() }
    }

    /// Adds reports as text.
    pub(super) fn render(&mut self, reports: &[Report], teams: &TeamRooms, hints: Hints) {
        // A dialog with rows would cover the room that was just entered.
        let shows_rows = !matches!(self.form, Form::NoticesOnly) && self.entered.is_none();
        let mut view = TextView::new(Clock::local()).with_hints(hints);
        view.set_teams(teams.clone());
        for report in reports {
            if let Some(invitation) = team_invitation(report) {
                self.invitation = Some(invitation.to_owned());
            }
            for line in view.render_with_raw_notices(report) {
                match line {
                    OutputLine::Data(row) if shows_rows => self.add_row(row, teams),
                    OutputLine::Data(_) => {}
                    OutputLine::Notice(text) => self.add_notice(text.trim_start_matches("* "), report, teams),
                }
            }
        }
    }

    fn add_row(&mut self, row: String, teams: &TeamRooms) {
        if matches!(self.form, Form::Toasts) {
            self.notice_parts.push(teams.read_notice(&row));
        }
        self.data.push(row);
    }

    fn add_notice(&mut self, text: &str, report: &Report, teams: &TeamRooms) {
        let is_joined = matches!(report, Report::Private(PrivateReport::Joined(_)));
        let is_renamed = matches!(report, Report::Team(report) if matches!(**report, TeamReport::Renamed { .. }));
        let is_advice = is_joined || is_renamed || team_invitation(report).is_some();
        if is_advice && self.advice.is_none() {
            self.advice = Some(teams.read_notice(text));
        } else {
            self.notice_parts.push(teams.read_notice(text));
        }
    }

    /// Makes the advice the first notice. Whoever types commands wants it.
    pub(crate) fn with_advice_as_notice(mut self) -> Self {
        if let Some(advice) = self.advice.take() {
            self.notice_parts.insert(0, advice);
        }
        self
    }
}

fn team_invitation(report: &Report) -> Option<&str> {
    let Report::Team(report) = report else { return None };
    report.invitation()
}
