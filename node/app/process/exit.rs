//! Exit codes, and the failures that lead to them.

/// The exit code for errors without a code of their own.
pub(crate) const UNEXPECTED: u8 = 1;
/// The exit code for an invalid option, wherever it was given.
pub(crate) const USAGE: u8 = 2;
/// The exit code if the profile is in use by a process that cannot be attached to.
pub(crate) const IN_USE: u8 = 3;
/// The exit code if an address cannot be listened on.
pub(crate) const ADDRESS: u8 = 6;
/// The exit code if fewer others than requested have a message on disk.
pub(crate) const UNCONFIRMED: u8 = 7;
/// The exit code if nothing matches the request.
pub(crate) const NOTHING: u8 = 8;
/// The exit code if a file or a history is damaged, or was changed by somebody.
pub(crate) const DAMAGED: u8 = 9;

/// Why the program ends early, and with which exit code.
#[derive(Debug)]
pub(crate) struct Failure {
    pub(crate) message: String,
    pub(crate) code: u8,
}

impl Failure {
    pub(crate) fn unexpected(message: String) -> Self {
        Self { message, code: UNEXPECTED }
    }

    /// The request cannot be carried out as it is.
    pub(crate) fn usage(message: String) -> Self {
        Self { message, code: USAGE }
    }

    /// Fewer others than requested have confirmed that they have the message.
    pub(crate) fn unconfirmed(message: String) -> Self {
        Self { message, code: UNCONFIRMED }
    }

    /// Nothing was found. The user has already been told.
    pub(crate) fn nothing() -> Self {
        Self { message: String::new(), code: NOTHING }
    }

    /// Something is damaged. The user has already been told.
    pub(crate) fn damaged() -> Self {
        Self { message: String::new(), code: DAMAGED }
    }

    /// The reader of stdout has closed the pipe. That is no error.
    pub(crate) fn unread() -> Self {
        Self { message: String::new(), code: 0 }
    }
}
