//! Errors in a form that can be sent over the socket.

use std::borrow::Cow;
use std::fmt;

use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use distchat_node::{
    ConnectError, DeviceError, FileError, HomeError, PrivateError, RoomError, SearchError, VerifyError,
};
use serde::{Deserialize, Serialize};

use crate::base::hints::Hints;

/// The code for a request that the node cannot read. Its spelling is part of the released protocol.
pub(super) const INVALID_REQUEST: &str = "question";

/// Why a request failed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
#[error("{message}")]
pub struct Problem {
    /// A code for programs.
    pub code: Cow<'static, str>,
    /// A text for people: what is wrong and what to do about it.
    pub message: String,
}

impl Problem {
    pub fn new(code: &'static str, message: impl Into<String>) -> Self {
        Self { code: code.into(), message: message.into() }
    }

    /// Returns a problem without a text, which only sets a shell's exit code: a report has told the user.
    pub(crate) fn already_told(code: &'static str) -> Self {
        Self::new(code, "")
    }

    pub(crate) fn invalid_request(why: impl fmt::Display) -> Self {
        Self::new(INVALID_REQUEST, format!("invalid request: {why}"))
    }

    /// Returns the error for a command that needs a current room, when there is none.
    pub fn no_room(hints: Hints) -> Self {
        let advice = match hints {
            Hints::Controls => "choose or join one first",
            Hints::Slash | Hints::Shell => "/join ROOM opens one",
        };
        Self::new("room-not-open", format!("no room is open; {advice}"))
    }

    pub fn unknown_verb(verb: &str) -> Self {
        Self::invalid_request(format_args!("there is no operation `{verb}`"))
    }
}

impl IntoResponse for Problem {
    fn into_response(self) -> Response {
        let status = match &*self.code {
            "unauthorized" => StatusCode::UNAUTHORIZED,
            "forbidden" => StatusCode::FORBIDDEN,
            "no-such-file" | "file-not-here" | "room-not-open" => StatusCode::NOT_FOUND,
            "position-unchecked" => StatusCode::CONFLICT,
            "file-too-large" => StatusCode::PAYLOAD_TOO_LARGE,
            "rate-limit" | "too-many-guests" | "too-many-pages" | "too-many-uploads" => StatusCode::TOO_MANY_REQUESTS,
            _ => StatusCode::BAD_REQUEST,
        };
        (status, self.message).into_response()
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
    RoomError,
    SearchError,
    ConnectError,
    VerifyError,
    distchat_node::TeamError
);
