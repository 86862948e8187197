//! The exit code and the HTTP status of each problem.

use std::io::Write;

use axum::http::StatusCode;
use distchat_node::Code;
use distchat_node::relay::RelayError;

use crate::base::stdio::output::OutputClosed;
use crate::rpc::{OpenError, Problem};

/// The program's exit codes. Each stands for a class of problems.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u8)]
pub enum Exit {
    /// The reader of stdout has closed the pipe, which is no error.
    Done = 0,
    Other = 1,
    /// The request is wrong, or is refused.
    Usage = 2,
    /// The profile is in use by a process that cannot be attached to.
    InUse = 3,
    Key = 4,
    History = 5,
    /// An address cannot be listened on.
    Address = 6,
    /// The result is known to be incomplete.
    Incomplete = 7,
    /// Nothing matches the request.
    Nothing = 8,
    /// A file or a history is damaged, or was changed by somebody.
    Damaged = 9,
    DoctorWarnings = 10,
    DoctorErrors = 11,
}

impl From<Code> for Exit {
    fn from(code: Code) -> Self {
        match code {
            Code::Unread => Self::Done,
            Code::AlreadyMember
            | Code::AmbiguousFile
            | Code::AmbiguousPerson
            | Code::AnyNetwork
            | Code::BadCode
            | Code::BadCursor
            | Code::BadGroup
            | Code::BadHook
            | Code::BadInvitation
            | Code::BadKey
            | Code::BadLabel
            | Code::BadNick
            | Code::BadRelay
            | Code::BadRoom
            | Code::Blocked
            | Code::DeviceConnected
            | Code::Empty
            | Code::FileExists
            | Code::FileTooLarge
            | Code::HeldBack
            | Code::InProfile
            | Code::InvitationRefused
            | Code::LinkExpired
            | Code::LinkRefused
            | Code::MovedOn
            | Code::NoWords
            | Code::NotAMember
            | Code::NotAccepted
            | Code::NotAllowed
            | Code::NotMoved
            | Code::NotPrivate
            | Code::NotPublic
            | Code::NotThinnable
            | Code::NotUtf8
            | Code::ProfileUsed
            | Code::Retired
            | Code::TeamLimit
            | Code::TeamRoom
            | Code::TokenReused
            | Code::TooLong
            | Code::TooManyRelays
            | Code::TooManyWords
            | Code::Unreadable
            | Code::Usage
            | Code::WrongReader => Self::Usage,
            Code::Attach | Code::InUse | Code::WebInUse => Self::InUse,
            Code::Key => Self::Key,
            Code::History => Self::History,
            Code::Listen => Self::Address,
            Code::NoHolder | Code::TeamBehind | Code::TeamWaiting | Code::Unconfirmed => Self::Incomplete,
            Code::LinkNotFound
            | Code::NoInvitation
            | Code::NoLink
            | Code::NoNetwork
            | Code::NoProposal
            | Code::NoRelay
            | Code::NoSuchDevice
            | Code::NoSuchFile
            | Code::NoSuchHome
            | Code::NoSuchHook
            | Code::NoSuchMessage
            | Code::NoSuchProfile
            | Code::NoSuchRoom
            | Code::NoSuchTeam
            | Code::NothingFound
            | Code::NothingToAnswer
            | Code::NothingToChange
            | Code::UnknownAddress
            | Code::UnknownPerson => Self::Nothing,
            Code::Damaged | Code::SourceChanged | Code::WrongBytes | Code::WrongSize => Self::Damaged,
            Code::DoctorWarnings => Self::DoctorWarnings,
            Code::DoctorErrors => Self::DoctorErrors,
            Code::AddressOwn
            | Code::AddressUnsupported
            | Code::AnswerTooLong
            | Code::Backup
            | Code::BadRun
            | Code::Cancelled
            | Code::Clock
            | Code::Closed
            | Code::CopyDamaged
            | Code::Crashed
            | Code::DiskFull
            | Code::Failed
            | Code::FileNotHere
            | Code::FileQuota
            | Code::FileStore
            | Code::Forbidden
            | Code::ForeignConversation
            | Code::Gap
            | Code::HookState
            | Code::Input
            | Code::Interrupted
            | Code::InvalidRequest
            | Code::Later
            | Code::NoConversations
            | Code::NoReceipt
            | Code::NoUpload
            | Code::NodeGone
            | Code::Offline
            | Code::OnlyOnScreen
            | Code::PageTooLong
            | Code::PositionUnchecked
            | Code::Profile
            | Code::RateLimit
            | Code::Rebound
            | Code::RelayClock
            | Code::RoomCrashed
            | Code::RoomFailed
            | Code::RoomNotOpen
            | Code::RoomPaused
            | Code::Search
            | Code::SearchCrashed
            | Code::Service
            | Code::Store
            | Code::TooManyAddresses
            | Code::TooManyEntries
            | Code::TooManyFetches
            | Code::TooManyGuests
            | Code::TooManyMembers
            | Code::TooManyPages
            | Code::TooManyRequests
            | Code::TooManyRooms
            | Code::TooManyTransfers
            | Code::TooManyUploads
            | Code::Unauthorized
            | Code::UnknownCommand
            | Code::Unwritable
            | Code::WebState
            | Code::WrongTime => Self::Other,
            // Warnings end no command.
            Code::AddressesUnsaved
            | Code::AliasDiffers
            | Code::BlockOverruled
            | Code::ClockOff
            | Code::Clone
            | Code::ConversationsStopped
            | Code::CutUnsent
            | Code::DecisionFailed
            | Code::DecisionsUnsent
            | Code::DevicesAway
            | Code::DevicesUnsaved
            | Code::Disk
            | Code::FilesStopped
            | Code::Forked
            | Code::HidesUnsent
            | Code::HistoryDamaged
            | Code::HistoryMended
            | Code::HistoryReplaced
            | Code::HomesUnsaved
            | Code::HostChanged
            | Code::KeyRetired
            | Code::Lagged
            | Code::ListenFailed
            | Code::ListenerClosed
            | Code::MdnsOff
            | Code::MdnsUnsent
            | Code::MessageWithheld
            | Code::MoveUnmarked
            | Code::NameUnsent
            | Code::NetworkRestarted
            | Code::NetworkStopped
            | Code::OtherVersion
            | Code::PeerClockOff
            | Code::PeerRefused
            | Code::PeriodsFailed
            | Code::ProposalUnsent
            | Code::RelayBack
            | Code::RelayMail
            | Code::RelayRefused
            | Code::RelayUnreachable
            | Code::RetirementUnsent
            | Code::RoomLimit
            | Code::RunDirUnusable
            | Code::StateUnsaved
            | Code::TeamAlert
            | Code::TeamRemoved
            | Code::TitleUnsent
            | Code::TopicUnsent
            | Code::Unreachable => Self::Other,
        }
    }
}

impl Problem {
    pub(super) fn status(&self) -> StatusCode {
        match self.code {
            Code::Unauthorized => StatusCode::UNAUTHORIZED,
            Code::Forbidden => StatusCode::FORBIDDEN,
            Code::FileNotHere | Code::RoomNotOpen => StatusCode::NOT_FOUND,
            Code::PositionUnchecked => StatusCode::CONFLICT,
            Code::FileTooLarge => StatusCode::PAYLOAD_TOO_LARGE,
            Code::RateLimit | Code::TooManyGuests | Code::TooManyPages | Code::TooManyUploads => {
                StatusCode::TOO_MANY_REQUESTS
            }
            code if Exit::from(code) == Exit::Nothing => StatusCode::NOT_FOUND,
            _ => StatusCode::BAD_REQUEST,
        }
    }
}

impl From<OpenError> for Problem {
    fn from(error: OpenError) -> Self {
        match error {
            OpenError::Start(error) => Self { message: error.for_command_line(), code: error.code() },
            OpenError::Attach(problem) => problem,
        }
    }
}

impl From<RelayError> for Problem {
    fn from(error: RelayError) -> Self {
        let code = match error {
            RelayError::Public(_) | RelayError::Limit(_) => Code::Usage,
            RelayError::InUse(_) => Code::InUse,
            RelayError::Listen { .. } => Code::Listen,
            RelayError::Missing(_) => Code::NoRelay,
            _ => Code::Failed,
        };
        Self { message: error.to_string(), code }
    }
}

impl OutputClosed {
    /// Returns what the end of the output means for a program that has done its work.
    pub fn into_result(self) -> Result<(), Problem> {
        if matches!(self, Self::ByReader) { Ok(()) } else { Err(self.into()) }
    }
}

impl From<OutputClosed> for Problem {
    fn from(closed: OutputClosed) -> Self {
        match closed {
            OutputClosed::ByReader => Self::already_told(Code::Unread),
            OutputClosed::Failed(error) => Self::unexpected(format!("cannot write to stdout: {error}")),
        }
    }
}

/// Writes a text to stdout at once. It is no error if the reader has closed the pipe, as `head` does. Blocks.
pub fn print(text: &str) -> Result<(), Problem> {
    let mut stdout = std::io::stdout().lock();
    stdout
        .write_all(text.as_bytes())
        .and_then(|()| stdout.flush())
        .or_else(|error| OutputClosed::from(error).into_result())
}
