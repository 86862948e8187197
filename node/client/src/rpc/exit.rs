//! Exit codes, and the failures that lead to them.

use std::io::Write;

use distchat_node::DeviceError;
use distchat_node::relay::RelayError;

use crate::base::stdio::output::OutputClosed;
use crate::rpc::{OpenError, Problem};

/// The exit code for errors without a code of their own.
pub(crate) const UNEXPECTED: u8 = 1;
/// The exit code for an invalid option, wherever it was given.
pub const USAGE: u8 = 2;
/// The exit code if the profile is in use by a process that cannot be attached to.
pub const IN_USE: u8 = 3;
/// The exit code if an address cannot be listened on.
pub const ADDRESS: u8 = 6;
/// The exit code if fewer others than requested have a message on disk.
pub const UNCONFIRMED: u8 = 7;
/// The exit code if nothing matches the request.
pub const NOTHING: u8 = 8;
/// The exit code if a file or a history is damaged, or was changed by somebody.
pub const DAMAGED: u8 = 9;

/// Why the program ends early, and with which exit code.
#[derive(Debug)]
pub struct Failure {
    pub message: String,
    pub code: u8,
}

impl Failure {
    pub fn unexpected(message: String) -> Self {
        Self { message, code: UNEXPECTED }
    }

    /// The request cannot be carried out as it is.
    pub fn usage(message: String) -> Self {
        Self { message, code: USAGE }
    }

    /// Fewer others than requested have confirmed that they have the message.
    pub fn unconfirmed(message: String) -> Self {
        Self { message, code: UNCONFIRMED }
    }

    /// Something is damaged. The user has already been told.
    pub fn damaged() -> Self {
        Self { message: String::new(), code: DAMAGED }
    }

    /// The reader of stdout has closed the pipe. That is no error.
    pub fn unread() -> Self {
        Self { message: String::new(), code: 0 }
    }
}

impl From<Problem> for Failure {
    fn from(problem: Problem) -> Self {
        let code = match problem.code.as_ref() {
            "too-long" | "empty" | "bad-nick" | "no-words" | "too-many-words" => USAGE,
            "bad-label" | "bad-invitation" | "bad-key" | "not-private" | "ambiguous-person" | "blocked" | "usage" => {
                USAGE
            }
            "unknown-person" | "no-invitation" | "nothing-to-change" => NOTHING,
            "file-too-large" | "unreadable" | "file-exists" | "ambiguous-file" | "not-accepted" => USAGE,
            "in-profile" | "held-back" | "wrong-reader" => USAGE,
            "not-public" | "any-network" | "not-moved" | "not-thinnable" => USAGE,
            "no-such-file" | "no-such-home" | "no-network" => NOTHING,
            "wrong-bytes" | "wrong-size" | "source-changed" => DAMAGED,
            "device-connected" | "bad-code" | "profile-used" | "retired" | "link-expired" | "link-refused" => USAGE,
            "link-not-found" | "no-link" | "no-such-device" => NOTHING,
            "bad-relay" | "too-many-relays" | "moved-on" => USAGE,
            "no-such-team" | "bad-room" | "team-room" | "not-a-member" | "already-member" | "not-allowed" => USAGE,
            "invitation-refused" | "team-limit" | "bad-group" => USAGE,
            "team-waiting" | "team-behind" | "unconfirmed" | "no-holder" => UNCONFIRMED,
            "bad-cursor" | "token-reused" | "bad-hook" => USAGE,
            "no-proposal" | "no-such-hook" => NOTHING,
            "listen" => ADDRESS,
            "attach" | "web-in-use" => IN_USE,
            "unknown-address" | "no-such-room" | "nothing-found" => NOTHING,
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
            OpenError::Start(error) => Self { message: error.for_command_line(), code: error.exit_code() },
            OpenError::Attach(problem) => problem.into(),
        }
    }
}

impl From<RelayError> for Failure {
    fn from(error: RelayError) -> Self {
        let code = match error {
            RelayError::Public(_) | RelayError::Limit(_) => USAGE,
            RelayError::InUse(_) => IN_USE,
            RelayError::Listen { .. } => ADDRESS,
            RelayError::Missing(_) => NOTHING,
            _ => UNEXPECTED,
        };
        Self { message: error.to_string(), code }
    }
}

impl OutputClosed {
    /// Returns what the end of the output means for a program that has done its work.
    pub fn into_result(self) -> Result<(), Failure> {
        if matches!(self, Self::ByReader) { Ok(()) } else { Err(self.into()) }
    }
}

impl From<OutputClosed> for Failure {
    fn from(closed: OutputClosed) -> Self {
        match closed {
            OutputClosed::ByReader => Self::unread(),
            OutputClosed::Failed(error) => Self::unexpected(format!("cannot write to stdout: {error}")),
        }
    }
}

/// Writes a text to stdout at once. It is no error if the reader has closed the pipe, as `head` does. Blocks.
pub fn print(text: &str) -> Result<(), Failure> {
    let mut stdout = std::io::stdout().lock();
    stdout
        .write_all(text.as_bytes())
        .and_then(|()| stdout.flush())
        .or_else(|error| OutputClosed::from(error).into_result())
}
