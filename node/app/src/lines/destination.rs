//! The room that the input goes to, and the reasons why a line should not go there.

use std::collections::BTreeMap;

use distchat_client::execute::Outcome;
use distchat_client::features::private::report::PrivateReport;
use distchat_client::model::command::Command;
use distchat_client::model::question::alert::{self, Alert};
use distchat_client::model::report::Report;
use distchat_node::RoomName;

/// The current room. A line *tries to enter* if it is meant to switch rooms, and that may be refused.
#[derive(Default)]
pub(super) struct Destination {
    room: Option<RoomName>,
    /// Whether the running command tries to enter.
    is_entering: bool,
    has_failed_to_enter: bool,
    /// The refused `/join` of a public room. The user confirms it by entering it again.
    refused_join: Option<String>,
    /// The first room and the reason not to post there, until the user enters it.
    unchosen: Option<(RoomName, String)>,
    /// The rooms that others have left for a successor, each with its alert.
    moves: BTreeMap<RoomName, Alert>,
}

/// Whether this asks if a line was meant to open a group message. Line mode takes no answer.
fn offers_group(report: &Report) -> bool {
    let Report::Question(question) = report else { return false };
    question.answers.iter().any(|answer| matches!(answer.command, Command::OpenGroup(_)))
}

impl Destination {
    pub(super) fn room(&self) -> Option<&RoomName> {
        self.room.as_ref()
    }

    /// Refuses posts in a room until the user enters it, since they may be meant for one with fewer readers.
    pub(super) fn refuse_posts_in(&mut self, room: RoomName, reason: String) {
        self.unchosen = Some((room, reason));
    }

    /// Returns why nothing may be posted in the current room, if the user has not chosen it.
    pub(super) fn refusal_of_posts(&self) -> Option<String> {
        let (room, reason) = self.unchosen.as_ref()?;
        (self.room() == Some(room)).then(|| reason.clone())
    }

    /// Whether entering has failed. The lines that follow were meant for that room, and must not go to the current one.
    pub(super) fn has_failed_to_enter(&self) -> bool {
        self.has_failed_to_enter
    }

    pub(super) fn line_refused(&mut self, tries_to_enter: bool) {
        self.has_failed_to_enter |= tries_to_enter;
    }

    /// The user may have meant a team's room, so this counts as a failure to enter, too.
    pub(super) fn join_refused(&mut self, line: String) {
        self.refused_join = Some(line);
        self.has_failed_to_enter = true;
    }

    pub(super) fn repeats_refused_join(&self, line: &str) -> bool {
        self.refused_join.as_deref() == Some(line)
    }

    pub(super) fn command_started(&mut self, tries_to_enter: bool) {
        self.is_entering = tries_to_enter;
    }

    pub(super) fn command_ended(&mut self, outcome: &Outcome) {
        // Line mode takes no answer, so a question ends a command as an error does.
        let has_failed =
            outcome.reports.iter().any(|report| matches!(report, Report::Error { .. } | Report::Question(_)));
        if let Some(entered) = &outcome.entered {
            self.unchosen.take_if(|(room, _)| room == entered);
            self.has_failed_to_enter = false;
            self.refused_join = None;
        } else if (self.is_entering && has_failed) || outcome.reports.iter().any(offers_group) {
            self.has_failed_to_enter = true;
        }
        self.is_entering = false;
        self.room.clone_from(&outcome.current);
    }

    /// Notes that others have moved on from a room, or that the user has followed them or dismissed the move.
    pub(super) fn note_moves(&mut self, report: &Report) {
        match report {
            Report::Private(PrivateReport::MovedOn(moved)) => {
                let alert = alert::moved(moved.room.clone(), std::slice::from_ref(moved));
                self.moves.insert(moved.room.clone(), alert);
            }
            Report::Private(PrivateReport::Replaced { room, .. } | PrivateReport::Dismissed(room)) => {
                self.moves.remove(room);
            }
            _ => {}
        }
    }

    /// Returns the alert that others have moved on from the current room.
    pub(super) fn moved(&self) -> Option<&Alert> {
        self.moves.get(self.room.as_ref()?)
    }
}
