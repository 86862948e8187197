//! Errors in a form that can be sent over the socket.

use std::fmt;

use axum::response::{IntoResponse, Response};
use distchat_node::{
    Code, ConnectError, DeviceError, FileError, HomeError, PrivateError, RoomError, SearchError, VerifyError,
};
use serde::{Deserialize, Serialize};

use crate::base::hints::Hints;

/// Why a request or a command has failed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
#[error("{message}")]
pub struct Problem {
    /// A code for programs.
    pub code: Code,
    /// A text for people: what is wrong and what to do about it.
    pub message: String,
}

impl Problem {
    pub fn new(code: Code, message: impl Into<String>) -> Self {
        Self { code, message: message.into() }
    }

    /// Returns a problem without a text, which only sets a shell's exit code: a report has told the user.
    pub fn already_told(code: Code) -> Self {
        Self::new(code, "")
    }

    pub fn unexpected(message: String) -> Self {
        Self::new(Code::Failed, message)
    }

    /// The request cannot be carried out as it is.
    pub fn usage(message: String) -> Self {
        Self::new(Code::Usage, message)
    }

    /// The result is known to be incomplete.
    pub fn unconfirmed(message: String) -> Self {
        Self::new(Code::Unconfirmed, message)
    }

    pub(crate) fn invalid_request(why: impl fmt::Display) -> Self {
        Self::new(Code::InvalidRequest, format!("invalid request: {why}"))
    }

    /// Returns the error for a command that needs a current room, when there is none.
    pub fn no_room(hints: Hints) -> Self {
        let advice = match hints {
            Hints::Controls => "choose or join one first",
            Hints::Slash | Hints::Shell => "/join ROOM opens one",
        };
        Self::new(Code::RoomNotOpen, format!("no room is open; {advice}"))
    }

    pub fn unknown_verb(verb: &str) -> Self {
        Self::invalid_request(format_args!("there is no operation `{verb}`"))
    }
}

/// For a request whose result only adds to what the user is told.
pub trait OrLog<T> {
    /// Returns the result. After a failure, logs it and returns an empty one.
    fn or_log(self) -> T;
}

impl<T: Default> OrLog<T> for Result<T, Problem> {
    #[track_caller]
    fn or_log(self) -> T {
        let caller = std::panic::Location::caller();
        self.unwrap_or_else(|problem| {
            tracing::warn!(%problem, %caller, "a request has failed, so the user may be told less");
            T::default()
        })
    }
}

impl IntoResponse for Problem {
    fn into_response(self) -> Response {
        (self.status(), self.message).into_response()
    }
}

impl From<RoomError> for Problem {
    fn from(error: RoomError) -> Self {
        match &error {
            RoomError::Failed(room) => Self::new(error.code(), format!("{error}: `/restart {room}` starts it again")),
            _ => Self::new(error.code(), error.to_string()),
        }
    }
}

macro_rules! problem_from {
    ($($error:ty),+) => {$(
        impl From<$error> for Problem {
            fn from(error: $error) -> Self {
                Self::new(error.code(), error.to_string())
            }
        }
    )+};
}
problem_from!(
    DeviceError,
    FileError,
    HomeError,
    PrivateError,
    SearchError,
    ConnectError,
    VerifyError,
    distchat_node::TeamError
);
