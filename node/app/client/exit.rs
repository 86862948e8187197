//! The exit codes of the node's errors.

use distchat_node::DeviceError;

use super::rpc::{OpenError, Problem};
use crate::process::exit::{ADDRESS, DAMAGED, Failure, IN_USE, NOTHING, UNEXPECTED, USAGE};

impl From<Problem> for Failure {
    fn from(problem: Problem) -> Self {
        let code = match problem.code.as_ref() {
            "too-long" | "empty" | "bad-nick" | "no-words" | "too-many-words" => USAGE,
            "bad-label" | "bad-invitation" | "bad-key" | "not-private" | "ambiguous-person" | "blocked" | "usage" => {
                USAGE
            }
            "unknown-person" | "no-invitation" | "nothing-to-change" => NOTHING,
            "file-too-large" | "unreadable" | "file-exists" | "ambiguous-file" | "not-accepted" => USAGE,
            "in-profile" | "held-back" => USAGE,
            "not-public" | "any-network" | "not-moved" | "not-thinnable" => USAGE,
            "no-such-file" | "no-such-home" | "no-network" => NOTHING,
            "wrong-bytes" | "wrong-size" | "source-changed" => DAMAGED,
            "device-connected" | "bad-code" | "profile-used" | "retired" | "link-expired" | "link-refused" => USAGE,
            "link-not-found" | "no-link" | "no-such-device" => NOTHING,
            "bad-relay" | "too-many-relays" | "moved-on" => USAGE,
            "no-such-team" | "bad-room" | "team-room" | "not-a-member" | "already-member" | "not-allowed" => USAGE,
            "invitation-refused" | "team-limit" => USAGE,
            "team-waiting" | "team-behind" => return Self::unconfirmed(problem.message),
            "bad-cursor" | "token-reused" | "bad-hook" => USAGE,
            "no-proposal" | "no-such-hook" => NOTHING,
            "listen" => ADDRESS,
            "attach" | "web-in-use" => IN_USE,
            "unknown-address" | "no-such-room" => NOTHING,
            _ => UNEXPECTED,
        };
        Self { message: problem.message, code }
    }
}

impl From<DeviceError> for Failure {
    fn from(error: DeviceError) -> Self {
        match error {
            DeviceError::Start(code, message) => Self { message, code },
            error => Problem::from(error).into(),
        }
    }
}

impl From<OpenError> for Failure {
    fn from(error: OpenError) -> Self {
        match error {
            OpenError::Start(error) => Self { message: error.to_string(), code: error.exit_code() },
            OpenError::Attach(problem) => problem.into(),
        }
    }
}
