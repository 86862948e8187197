//! A verification's reports as the socket and `--json` have them: each problem is a code and a text.

use distchat_node::{Fingerprint, MessageId, RoomName, RoomReport, Verified};
use serde::{Deserialize, Serialize};

/// A step in verifying a history.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Step {
    /// Problems of the database itself.
    Store {
        problems: Vec<HistoryProblem>,
    },
    Progress {
        room: RoomName,
        done: u64,
        of: u64,
    },
    Room(VerifiedRoom),
}

/// The result of verifying one room.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct VerifiedRoom {
    pub room: RoomName,
    pub messages: u64,
    /// How many of the messages are valid.
    pub fine: u64,
    pub fingerprint: Fingerprint,
    pub problems: Vec<HistoryProblem>,
    /// How many further problems are not listed.
    pub(crate) untold: u64,
}

/// A problem found in a history.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct HistoryProblem {
    /// A code for programs.
    pub code: String,
    /// A text for people.
    pub message: String,
    /// The message concerned.
    pub id: Option<MessageId>,
}

impl From<distchat_node::Problem> for HistoryProblem {
    fn from(problem: distchat_node::Problem) -> Self {
        Self { code: problem.fault.code().to_owned(), message: problem.to_string(), id: problem.at.map(|key| key.id) }
    }
}

fn history_problems(problems: Vec<distchat_node::Problem>) -> Vec<HistoryProblem> {
    problems.into_iter().map(HistoryProblem::from).collect()
}

impl From<Verified> for Step {
    fn from(verified: Verified) -> Self {
        match verified {
            Verified::Store { problems } => Self::Store { problems: history_problems(problems) },
            Verified::Progress { room, done, of } => Self::Progress { room, done, of },
            Verified::Room(RoomReport { room, messages, fine, fingerprint, problems, untold }) => {
                Self::Room(VerifiedRoom {
                    room,
                    messages,
                    fine,
                    fingerprint,
                    problems: history_problems(problems),
                    untold,
                })
            }
        }
    }
}
